//! The clients: each runs the real logic of a client, keeps a chain of its own, and follows it to later epochs.

use super::changes::Campaign;
use super::reads::Read;
use super::{End, Event, Frame, HandoverFrame, MILLISECOND, World, epoch_of};
use crate::checker::{Rule, Verdict, ensure};
use crate::instance::receive;
use crate::plan::{CHANGES, CLIENTS, GUEST, ROGUE, SUSPECT, WORKER};
use crate::service::counters::DUMP;
use crate::service::store::draw_lease_operation;
use crate::service::{COUNTERS, Service};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;
use synod_client_logic::{
    AnswerComparison, Client, ClientEffect, ClientInput, ClientTimer, Destination, Outcome, Path, Ticket, Timeouts,
};
use synod_governance::SystemOperation;
use synod_handover::{Answer, Question};
use synod_kernel::change::{Chain, Link};
use synod_kernel::plain;
use synod_kernel::signature::Author;
use synod_kernel::{ClientId, Encode, ReplicaId, SessionId};
use synod_sim::checkers::Observation;
use synod_state::Refusal;
use synod_testkit::symbolic::Referee;

/// The pause between two surveys of a client, at least.
const SURVEY_PAUSE: u64 = 30 * MILLISECOND;
/// Requests that a client sends at once, most of them with large results: more than a pipeline takes one by one.
const BURST: u8 = 8;

/// A client.
pub(super) struct User {
    pub(super) id: ClientId,
    pub(super) chain: Chain,
    logic: Client,
    pub(super) comparison: AnswerComparison,
    /// The first operation of each request that has not ended, and the epoch in which it was submitted.
    pub(super) pending: BTreeMap<Ticket, (Bytes, usize)>,
    timers: BTreeMap<ClientTimer, u64>,
    pub(super) read: Option<Read>,
    pub(super) campaign: Campaign,
    surveys_from: u64,
    /// Whether it has submitted a request after the last change and the last fault.
    has_sent_last: bool,
}

impl User {
    pub(super) fn new(id: ClientId, session: SessionId, chain: Chain, referee: &Referee) -> Self {
        let signer = Arc::new(referee.signer(Author::Client(id)));
        let [widen, result, widest, deadline] = [100, 50, 800, 3_000].map(Duration::from_millis);
        let timeouts = Timeouts { widen, result, widest, deadline };
        let logic = Client::new(*chain.current().scope(), signer, session, timeouts);
        let (pending, timers, campaign) = Default::default();
        let comparison = AnswerComparison::new(chain.current().scope().membership);
        Self {
            id,
            chain,
            logic,
            comparison,
            pending,
            timers,
            read: None,
            campaign,
            surveys_from: 0,
            has_sent_last: false,
        }
    }

    pub(super) fn is_finished(&self) -> bool {
        self.has_sent_last && self.pending.is_empty()
    }
}

impl fmt::Display for User {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "epoch {}, waits for {:?}, {}", self.chain.epoch(), self.pending.keys(), self.campaign)
    }
}

impl World {
    /// Gives a correct replica that has just started its own client, for its leases and its reports of the time.
    pub(super) fn start_own_client(&mut self, host: usize) {
        let chain = self.hosts[host].chain.clone();
        let Some((_, member)) = self.plan.seat(epoch_of(&chain), host) else { return };
        let session = self.new_session(member.clock());
        self.users[CLIENTS + host] = User::new(member.clock(), session, chain, &self.referee);
    }

    pub(super) fn on_turn(&mut self, client: usize) -> Verdict {
        let pause = self.dice.between(MILLISECOND, 200 * MILLISECOND);
        self.after(pause, Event::Turn(client));
        let epoch = epoch_of(&self.users[client].chain);
        if !self.has_quorum(End::Client(client), epoch) {
            self.survey(client);
        }
        if client == WORKER {
            self.continue_backup()?;
            self.ask_for_large_results(epoch)?;
        }
        let user = &self.users[client];
        // With format 1 the signature of a client that the descriptor does not list is invalid.
        let cannot_sign = client == GUEST && user.chain.current().contents().governance.is_none();
        if user.has_sent_last || cannot_sign {
            return Ok(());
        }
        if self.is_healed() && self.checker.model.epoch() == CHANGES {
            self.users[client].has_sent_last = true;
            return self.submit_load(client);
        }
        if self.plan.service.has_declarations(self.plan.shapes[epoch].service) {
            self.use_prefixes(client)?;
        }
        if client <= ROGUE {
            return self.govern(client);
        }
        if client == WORKER && self.dice.percent(5) {
            self.begin_backup()?;
        } else if self.dice.percent(45) {
            self.begin_read(client)?;
        } else if self.users[client].pending.len() < 2 {
            self.submit_load(client)?;
        }
        Ok(())
    }

    /// Large results take time to hash, so only some seeds have them, once in each epoch. Another client has requests
    /// in the same batches.
    fn ask_for_large_results(&mut self, epoch: usize) -> Verdict {
        if self.plan.service != Service::Counters || self.seed % 8 != 5 || self.bursts > epoch {
            return Ok(());
        }
        self.bursts = epoch + 1;
        for position in 0..BURST {
            // Only a request that writes shows whether it has taken effect once, however often it was postponed.
            let write = self.plan.service.write(position % COUNTERS, 0);
            let operations = match position % 4 {
                3 => vec![write],
                _ => vec![Bytes::from_static(&[DUMP]), write],
            };
            self.submit_by_any_path(WORKER, operations)?;
            self.submit_load(ROGUE)?;
        }
        Ok(())
    }

    /// Has the clients submit something now, so that requests and backups stand around a switch.
    pub(super) fn crowd(&mut self) -> Verdict {
        if self.dice.percent(30) {
            self.begin_backup()?;
        }
        for client in ROGUE + 1..=SUSPECT {
            if self.users[client].pending.len() < 3 && !self.users[client].has_sent_last {
                self.submit_load(client)?;
                self.begin_read(client)?;
            }
        }
        Ok(())
    }

    fn submit_load(&mut self, client: usize) -> Verdict {
        let service = self.plan.service;
        let counter = self.draw_counter();
        let has_leases = service.is_etcd(self.plan.shapes[epoch_of(&self.users[client].chain)].service);
        let operation = match self.dice.below(8) {
            0 | 1 => service.read(counter),
            2..=5 if has_leases => draw_lease_operation(counter, &mut self.dice),
            _ => self.draw_write(),
        };
        self.submit_by_any_path(client, vec![operation])
    }

    pub(super) fn submit_by_any_path(&mut self, client: usize, operations: Vec<Bytes>) -> Verdict {
        // Requests for early answers also go to epochs that give none, as those do that are sent across a switch.
        let patience = Duration::from_millis(50);
        let early = if client == 0 { Path::Prepared(patience) } else { Path::Speculative(patience) };
        let path = if self.dice.percent(60) { early } else { Path::Signed };
        self.submit_with(client, operations, path)
    }

    pub(super) fn submit(&mut self, client: usize, operation: Bytes) -> Verdict {
        self.submit_with(client, vec![operation], Path::Signed)
    }

    pub(super) fn submit_with(&mut self, client: usize, operations: Vec<Bytes>, path: Path) -> Verdict {
        let user = &mut self.users[client];
        let mut effects = Vec::new();
        let destination = self.dice.pick(&[Destination::Primary, Destination::All]);
        let operation = operations[0].clone();
        if let Ok(ticket) = user.logic.submit_by(path, operations, destination, &mut effects) {
            user.pending.insert(ticket, (operation, epoch_of(&user.chain)));
        }
        self.act(client, effects)
    }

    fn survey(&mut self, client: usize) {
        let user = &mut self.users[client];
        if self.now >= user.surveys_from {
            user.surveys_from = self.now + SURVEY_PAUSE;
            let question = Question::Survey { epoch: user.chain.epoch(), wants_states: false };
            for entry in &user.chain.current().clone().contents().replicas {
                self.put_question(End::Client(client), [0; 32], 0, &entry.address, &question);
            }
        }
    }

    pub(super) fn on_answer(&mut self, client: usize, from: End, epoch: usize, frame: Frame) -> Verdict {
        let End::Host(host) = from else { return Ok(()) };
        let own = epoch_of(&self.users[client].chain);
        let seat = if epoch == own { self.plan.seat(own, host) } else { None };
        let sender = seat.map(|(position, _)| ReplicaId::new(position));
        match (frame, sender) {
            (Frame::Answer(HandoverFrame { ticket, bytes, .. }), _) => match plain::decode(bytes) {
                Ok(Answer::Report(report)) => return report.link.map_or(Ok(()), |link| self.on_link(client, link)),
                Ok(Answer::Consent(consent)) => self.users[client].campaign.note_consent(ticket, consent.endorsement),
                Ok(Answer::Vouchers(vouchers)) => self.on_vouchers(host, ticket, vouchers),
                Ok(
                    Answer::Objection(_)
                    | Answer::Chunk(_)
                    | Answer::ClientKeys { .. }
                    | Answer::Withheld(_)
                    | Answer::Evidence(_),
                )
                | Err(_) => {}
            },
            _ if epoch > own && client < CLIENTS => self.survey(client),
            (Frame::Reply(bytes), Some(from)) => {
                if let Some(reply) = receive(bytes, self.users[client].chain.current().scope(), &self.referee) {
                    let outvoted = self.users[client].comparison.hear_reply(from, &reply);
                    self.check_outvoted(client, &outvoted)?;
                    return self.feed(client, ClientInput::Reply { from, reply });
                }
            }
            (Frame::Told(bytes), Some(from)) => return self.on_told(client, from, bytes),
            _ => {}
        }
        Ok(())
    }

    /// A client has counted a wrong answer against each of these replicas of its epoch.
    pub(super) fn check_outvoted(&mut self, client: usize, outvoted: &[ReplicaId]) -> Verdict {
        let epoch = epoch_of(&self.users[client].chain);
        for replica in outvoted {
            let host = self.plan.shapes[epoch].members[replica.index()].host;
            ensure!(!self.is_correct(host), Agreement, "client {client} counts a wrong answer of correct host {host}");
            self.count("wrong answers noticed");
        }
        Ok(())
    }

    fn on_link(&mut self, client: usize, link: Link) -> Verdict {
        if self.users[client].chain.extend(link).is_err() {
            return Ok(());
        }
        self.checker.follows(&self.plan, &self.users[client].chain)?;
        if epoch_of(&self.users[client].chain) < epoch_of(&self.longest) {
            self.count("links followed by clients that slept through an epoch");
        }
        self.enter(client)
    }

    /// A client goes on in the newest epoch of its chain.
    pub(super) fn enter(&mut self, client: usize) -> Verdict {
        let user = &mut self.users[client];
        let mut effects = Vec::new();
        user.read = None;
        user.comparison = AnswerComparison::new(user.chain.current().scope().membership);
        user.logic.enter(*user.chain.current().scope(), &mut effects);
        let epoch = user.chain.epoch();
        self.note(End::Client(client), "links followed by clients", format_args!("to epoch {epoch}"));
        self.act(client, effects)
    }

    pub(super) fn on_wake(&mut self, client: usize, timer: ClientTimer, ticket: u64) -> Verdict {
        if self.users[client].timers.get(&timer) != Some(&ticket) {
            return Ok(());
        }
        self.users[client].timers.remove(&timer);
        self.feed(client, ClientInput::Timeout(timer))
    }

    fn feed(&mut self, client: usize, input: ClientInput) -> Verdict {
        if client >= CLIENTS && self.hosts[client - CLIENTS].running().is_none() {
            return Ok(());
        }
        let mut effects = Vec::new();
        self.users[client].logic.step(input, &mut effects);
        self.act(client, effects)
    }

    fn act(&mut self, client: usize, effects: Vec<ClientEffect>) -> Verdict {
        for effect in effects {
            match effect {
                ClientEffect::Send { to, request, .. } => {
                    self.users[client].comparison.expect_replies(request.key());
                    let epoch = epoch_of(&self.users[client].chain);
                    let frame = Frame::Request(self.users[client].id, request.to_bytes().into());
                    self.send_to_member(End::Client(client), epoch, to.index(), frame);
                }
                ClientEffect::Arm { timer, after } => {
                    let ticket = self.ticket();
                    self.users[client].timers.insert(timer, ticket);
                    self.after(
                        u64::try_from(after.as_micros()).unwrap_or(u64::MAX),
                        Event::Wake { client, timer, ticket },
                    );
                }
                ClientEffect::Disarm(timer) => drop(self.users[client].timers.remove(&timer)),
                ClientEffect::Done { ticket, outcome } => self.on_outcome(client, ticket, outcome)?,
            }
        }
        Ok(())
    }

    /// A request of a replica's own client has ended. System operations come from its reporter, and all others from its
    /// clock for leases.
    fn on_own_outcome(&mut self, host: usize, operation: &Bytes, outcome: Outcome) -> Verdict {
        let mut heard = Vec::new();
        if let Outcome::Committed { seq, results, certificate } = outcome {
            let request = certificate.answer().request;
            let result = results.first();
            match certificate.signers().len() {
                0 => self.checker.believed(request, seq, result.cloned())?,
                _ => self.checker.acknowledged(request, seq, result)?,
            }
            heard = results;
        }
        match SystemOperation::parse(operation) {
            Some(_) => self.on_reporters_results(host, &heard),
            None => self.on_clock_results(host, &heard),
        }
    }

    fn on_outcome(&mut self, client: usize, ticket: Ticket, outcome: Outcome) -> Verdict {
        let user = &mut self.users[client];
        if outcome == Outcome::Unknown {
            let mut effects = Vec::new();
            user.logic.retry(ticket, &mut effects).map_err(|error| (Rule::Assertions, error.to_string()))?;
            return self.act(client, effects);
        }
        let Some((operation, submitted_in)) = user.pending.remove(&ticket) else { return Ok(()) };
        if let Outcome::Committed { certificate, .. } = &outcome {
            self.checker.specification.observe(epoch_of(&user.chain), Observation::Believed(certificate.clone()))?;
        }
        if let Some(host) = client.checked_sub(CLIENTS) {
            return self.on_own_outcome(host, &operation, outcome);
        }
        match outcome {
            Outcome::Committed { seq, results, certificate } if certificate.signers().len() == 0 => {
                self.count("requests acknowledged speculatively");
                self.checker.believed(certificate.answer().request, seq, results.first().cloned())?;
            }
            Outcome::Committed { seq, results, certificate } => {
                self.count("requests acknowledged");
                if submitted_in < epoch_of(&self.users[client].chain) {
                    self.count("requests acknowledged across a switch");
                }
                self.checker.acknowledged(certificate.answer().request, seq, results.first())?;
                if let Some(result) = results.first() {
                    self.on_system_answer(client, &operation, result);
                }
                if self.plan.is_inherited(client) {
                    self.count("requests of inherited clients acknowledged");
                }
                self.on_ordered(&operation, seq)?;
            }
            // That is the answer to an operation beyond the client's rights, which the model has checked.
            Outcome::Rejected(Refusal::ResultForgotten { .. }) if self.plan.may_be_refused(client) => {}
            Outcome::Rejected(Refusal::ResultForgotten { seq }) if self.may_be_scrubbed(seq) => {}
            // Replicas keep a large result only in their memory, which a crash or a switch clears.
            Outcome::Rejected(Refusal::ResultForgotten { .. }) if operation[..] == [DUMP] => {}
            Outcome::Rejected(_) | Outcome::Unavailable | Outcome::Unknown => {
                ensure!(
                    self.plan.may_be_refused(client),
                    ExactlyOnce,
                    "a request of client {client} ends as {outcome:?}"
                );
            }
        }
        Ok(())
    }
}
