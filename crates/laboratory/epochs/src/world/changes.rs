//! Who governs: the administrator applies the planned changes, and a rogue tries others.
//!
//! All of the rogue's successors were proposed before the administrator's. Those that may win are as planned, so a run
//! goes on as planned, whichever wins.

use super::{End, Event, MILLISECOND, World, epoch_of};
use crate::checker::Verdict;
use crate::dice::Dice;
use crate::plan::{ADMINISTRATOR, CHANGES, GUEST, ROGUE, SUSPECT, WORKER};
use crate::plan::{Shape, alone, client_id, draw_rights, register};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::fmt;
use synod_governance::{Action, Denial, SystemAnswer, SystemOperation};
use synod_handover::Question;
use synod_kernel::Signature;
use synod_kernel::change::{Endorsement, Successor, consent_statement, has_signed};

/// The pause between two requests for consent.
const CONSENT_PAUSE: u64 = 250 * MILLISECOND;
/// The requests that the rogue spends on one successor.
const ROGUE_REQUESTS: u32 = 5;

/// What a client has done about changes.
#[derive(Default)]
pub(super) struct Campaign {
    attempt: Option<Attempt>,
}

/// The work on one successor.
struct Attempt {
    /// Names the questions for consent.
    ticket: u64,
    /// The epoch that it is to end.
    epoch: usize,
    successor: Successor,
    is_announced: bool,
    consents: BTreeMap<u16, Endorsement>,
    asks_from: u64,
    requests: u32,
    /// Whether a switch was tried before the consents were there.
    has_rushed: bool,
    /// Whether a switch was tried after that.
    has_tried: bool,
}

impl Campaign {
    pub(super) fn note_consent(&mut self, ticket: u64, consent: Endorsement) {
        let Some(attempt) = self.attempt.as_mut().filter(|attempt| attempt.ticket == ticket) else { return };
        let draft = &attempt.successor.draft;
        let entry = draft.descriptor.replicas.get(usize::from(consent.position));
        if entry.is_some_and(|it| has_signed(&it.voting_key, &consent_statement(&draft.digest()), &consent.signature)) {
            attempt.consents.insert(consent.position, consent);
        }
    }
}

impl fmt::Display for Campaign {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(Attempt { epoch, is_announced, consents, .. }) = &self.attempt else {
            return f.write_str("no change");
        };
        write!(f, "a change of epoch {epoch}, announced {is_announced}, consents {:?}", consents.keys())
    }
}

impl World {
    /// The turn of the administrator or the rogue.
    pub(super) fn govern(&mut self, client: usize) -> Verdict {
        let user = &mut self.users[client];
        let epoch = epoch_of(&user.chain);
        let is_rogue = client != ADMINISTRATOR;
        if !user.pending.is_empty() {
            return Ok(());
        }
        // The rogue may go on with a successor whose epoch is over.
        user.campaign.attempt.take_if(|it| if is_rogue { it.requests >= ROGUE_REQUESTS } else { it.epoch < epoch });
        let has_attempt = user.campaign.attempt.is_some();
        if self.dice.percent(if is_rogue { 5 } else { 20 }) {
            let operation = match self.plan.shapes[epoch].government.is_joint() {
                true if is_rogue => Some(self.draw_intrigue()),
                true => Some(self.draw_ballot(client)),
                false => alone(self.draw_administration()),
            };
            return operation.map_or(Ok(()), |operation| self.submit(client, operation.encoded()));
        }
        let eagerness = self.eagerness(client);
        if !has_attempt && epoch < CHANGES && self.dice.percent(eagerness) {
            self.propose(client, epoch);
            if !is_rogue {
                self.canvass(client, epoch)?;
            }
        }
        let Some(operation) = self.next_operation(client) else { return Ok(()) };
        self.submit(client, operation.encoded())?;
        if matches!(operation, SystemOperation::Switch { .. }) && !is_rogue { self.crowd() } else { Ok(()) }
    }

    /// In how many of a hundred turns a client proposes a change. The administrator's change supersedes the rogue's, so
    /// the rogue gets some time to collect consents. In every third run, it also has time for several successors.
    fn eagerness(&self, client: usize) -> usize {
        let has_rival = self.users[ROGUE].campaign.attempt.as_ref().is_some_and(|attempt| attempt.is_announced);
        if client != ADMINISTRATOR || self.is_healed() {
            30
        } else if self.seed % 3 == 1 {
            usize::from(!has_rival)
        } else if has_rival {
            8
        } else {
            30
        }
    }

    fn draw_administration(&mut self) -> Action {
        let rights = draw_rights(&mut self.dice);
        let client = client_id(self.dice.pick(&[ADMINISTRATOR, SUSPECT, SUSPECT, GUEST, GUEST]));
        match self.dice.below(5) {
            0 => Action::Revoke { client },
            1 | 2 => Action::Grant { client, rights },
            _ => register(GUEST, rights),
        }
    }

    fn propose(&mut self, client: usize, epoch: usize) {
        let (successor, proposal) = self.make_successor(client, epoch);
        let ticket = self.ticket();
        // An unlawful successor must never be announced, so the rogue spends only one request on it.
        let requests = if proposal.is_lawful { 0 } else { ROGUE_REQUESTS - 1 };
        self.users[client].campaign.attempt = Some(Attempt {
            ticket,
            epoch,
            successor,
            is_announced: false,
            consents: BTreeMap::new(),
            asks_from: 0,
            requests,
            has_rushed: false,
            has_tried: false,
        });
        self.prepare(client, epoch + 1);
    }

    /// The operators make the new keys of an epoch, and start its newcomers with the chain of this client.
    fn prepare(&mut self, client: usize, epoch: usize) {
        if epoch <= self.prepared {
            return;
        }
        self.prepared = epoch;
        for (_, member) in self.plan.newcomers(epoch).collect::<Vec<_>>() {
            self.hosts[member.host].rotations = member.rotations;
            let keys = self.keys(member.host);
            if let Some(process) = &mut self.hosts[member.host].process {
                process.coordinator.use_keys(keys);
            } else if member.rotations == 0 {
                self.start_newcomer(member.host, client);
            }
        }
    }

    /// An operator starts a host for the first time, mostly with the chain of this client.
    pub(super) fn start_newcomer(&mut self, host: usize, client: usize) {
        if !std::mem::replace(&mut self.hosts[host].has_started, true) {
            if self.dice.percent(70) {
                self.hosts[host].chain = self.users[client].chain.clone();
            }
            self.after(0, Event::Boot(host));
        }
    }

    /// Asks for the consents that are missing, and returns the request that is due.
    fn next_operation(&mut self, client: usize) -> Option<SystemOperation> {
        let attempt = self.users[client].campaign.attempt.as_mut()?;
        let next = attempt.epoch + 1;
        let is_rogue = client != ADMINISTRATOR;
        if !attempt.is_announced {
            attempt.requests += 1;
            return Some(SystemOperation::Announce(Box::new(attempt.successor.clone())));
        }
        let is_consented = attempt.consents.len() >= self.plan.shapes[next].strong()
            && self.plan.newcomers(next).all(|(position, _)| attempt.consents.contains_key(&position));
        let rushes = is_rogue && !attempt.has_rushed && !attempt.consents.is_empty() && self.dice.percent(25);
        if is_consented || rushes {
            attempt.requests += 1;
            let mut consents: Vec<Endorsement> = attempt.consents.values().copied().collect();
            // Any client may order a switch, so the administrator's first try stands for one that has overheard it.
            if !attempt.has_tried {
                spoil(&mut consents, &self.plan.shapes[next], &mut self.dice);
            }
            attempt.has_rushed |= !is_consented;
            attempt.has_tried |= is_consented;
            return Some(SystemOperation::Switch { successor: attempt.successor.draft.digest(), consents });
        }
        if self.now >= attempt.asks_from {
            attempt.asks_from = self.now + CONSENT_PAUSE;
            let members = (0..).zip(&self.plan.shapes[next].members);
            let missing = members.filter(|(position, _)| !attempt.consents.contains_key(position));
            let addresses: Vec<String> = missing.map(|(_, member)| member.address()).collect();
            let ticket = attempt.ticket;
            let question = Question::Consent(Box::new(attempt.successor.clone()));
            for address in &addresses {
                self.put_question(End::Client(client), [0; 32], ticket, address, &question);
            }
        }
        None
    }

    /// A request of a client has a result.
    pub(super) fn on_system_answer(&mut self, client: usize, operation: &Bytes, result: &Bytes) {
        // The worker's system operations only serve its backups.
        if client == WORKER {
            return;
        }
        let Some(operation) = SystemOperation::parse(operation) else { return };
        let answer = SystemAnswer::parse(result);
        let what = match (&operation, &answer) {
            (_, None) => "system operations passed to the service under format 1",
            (_, Some(SystemAnswer::Denied(denial))) => name_of(*denial),
            (SystemOperation::Announce(_), _) => "announcements",
            (SystemOperation::Switch { .. }, _) if client == ADMINISTRATOR => "switches of the administrator",
            (SystemOperation::Switch { .. }, _) => "switches to a rival",
            (SystemOperation::Revoke { .. }, _) => "revocations",
            (SystemOperation::Register { .. } | SystemOperation::Grant { .. } | SystemOperation::Clients { .. }, _) => {
                "registrations and grants"
            }
            (_, Some(_)) => "operations of joint governance",
        };
        self.note(End::Client(client), what, "");
        let Some(attempt) = &mut self.users[client].campaign.attempt else { return };
        if matches!(operation, SystemOperation::Announce(_)) && answer == Some(SystemAnswer::Done) {
            attempt.is_announced = true;
        } else if answer == Some(SystemAnswer::Denied(Denial::NotAnnounced)) {
            attempt.is_announced = false;
        }
    }
}

/// Perhaps leaves out some consents, repeats one, or makes up those that are missing.
fn spoil(consents: &mut Vec<Endorsement>, successor: &Shape, dice: &mut Dice) {
    let Some(&first) = consents.first() else { return };
    let members = successor.members.len();
    match dice.below(7) {
        0 => drop(consents.remove(dice.below(consents.len()))),
        1 => consents.truncate(successor.strong() - 1),
        2 => *consents = vec![first; members],
        3 => {
            *consents =
                (0..).take(members).map(|position| Endorsement { position, signature: Signature([7; 64]) }).collect()
        }
        _ => {}
    }
}

fn name_of(denial: Denial) -> &'static str {
    match denial {
        Denial::NoSuccessor => "denied: no valid successor",
        Denial::Expired => "denied: expired",
        Denial::Superseded | Denial::NotAnnounced => "denied: superseded",
        Denial::TooFewConsents => "denied: too few consents",
        Denial::MigrationFailed => "denied: the migration panics",
        Denial::NotAllowed | Denial::NamedByOperators => "denied: not allowed",
        Denial::Malformed
        | Denial::KeyTaken
        | Denial::BadKey
        | Denial::NameTaken
        | Denial::TooManyClients
        | Denial::NoSuchClient => "denied: a wrong key or client",
        Denial::NeedsVotes
        | Denial::NoSuchProposal
        | Denial::TooManyBallots
        | Denial::OtherEpoch
        | Denial::NoFurtherAdministrator
        | Denial::SuspensionSpent
        | Denial::SuspensionUnspent
        | Denial::NotSuspended => "denied: by joint governance",
        Denial::BudgetSpent | Denial::NoAuditor | Denial::OtherBudgets | Denial::OperatorShares => {
            "denied: under a retention"
        }
    }
}
