//! What the replicated state has to be: the counters, the rights of the clients, and the change that is under way.

use super::timers::Timers;
use super::{Verdict, ensure};
use crate::plan::{ADMINISTRATOR, CLIENTS, GUEST, Plan, SESSION, SUSPECT, client_id};
use crate::service::{ADD, COUNTERS, GET, shown};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use synod_kernel::change::{Endorsement, consent_statement};
use synod_kernel::{Batch, ClientId, Digest, Executed, ExecutionOutcome, Request, RequestKey, Seq};
use synod_state::governance::{Denial, Rights, SystemAnswer, SystemOperation};
use synod_state::{ReplyBody, Resolution, plain};

/// What a client may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Standing {
    Unknown,
    Revoked,
    Nothing,
    Reader,
    Writer,
}

/// The state after a batch.
#[derive(Clone, Copy)]
pub(crate) struct State {
    pub(super) counters: [u64; COUNTERS as usize],
    clients: [Standing; CLIENTS],
}

/// What is known of a successor that somebody has made.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Proposal {
    /// The epoch that it is to end.
    pub(crate) epoch: usize,
    pub(crate) proposed_ms: u64,
    pub(crate) last_seq: Seq,
    pub(crate) is_approved: bool,
    pub(crate) can_migrate: bool,
}

/// The end of an epoch.
#[derive(Clone, Copy)]
pub(crate) struct Switch {
    pub(crate) successor: Digest,
    pub(crate) seq: Seq,
}

/// The model.
pub(crate) struct Model {
    /// The state after each batch, from the first state on.
    pub(crate) history: Vec<State>,
    state: State,
    pub(crate) timers: Timers,
    /// The batch and the result of each request that was executed.
    pub(crate) executions: BTreeMap<RequestKey, (Seq, Option<Bytes>)>,
    pub(crate) proposals: BTreeMap<Digest, Proposal>,
    announced: Option<Digest>,
    /// The successors whose migration has failed.
    spent: BTreeSet<Digest>,
    /// By epoch.
    pub(crate) switches: Vec<Switch>,
    /// How many requests were ordered whose clients lacked the right.
    pub(crate) refusals: u64,
    /// How many requests were ordered again in a later epoch than that of their execution.
    pub(crate) repetitions: u64,
}

impl State {
    pub(crate) fn may_read(&self, client: usize) -> bool {
        matches!(self.clients[client], Standing::Reader | Standing::Writer)
    }

    pub(crate) fn shown(&self, counter: u8) -> Bytes {
        shown(self.counters[usize::from(counter)])
    }
}

impl Standing {
    fn of(rights: &Rights) -> Self {
        let everything = [Bytes::new()];
        match (rights.read == everything, rights.write == everything) {
            (true, true) => Self::Writer,
            (true, false) => Self::Reader,
            (false, _) => Self::Nothing,
        }
    }
}

fn number(client: ClientId) -> usize {
    (0..CLIENTS).find(|number| client_id(*number) == client).expect("only the planned clients can sign")
}

impl Model {
    pub(super) fn new(plan: &Plan) -> Self {
        let mut state = State { counters: Default::default(), clients: [Standing::Writer; CLIENTS] };
        state.clients[GUEST] = Standing::Unknown;
        if let Some(past) = &plan.past {
            state.counters = past.counters;
            for (client, rights) in &past.grants {
                state.clients[*client] = rights.as_ref().map_or(Standing::Revoked, Standing::of);
            }
        }
        let (executions, proposals, switches) = Default::default();
        Self {
            history: vec![state],
            state,
            timers: Timers::new(plan),
            executions,
            proposals,
            announced: None,
            spent: BTreeSet::new(),
            switches,
            refusals: 0,
            repetitions: 0,
        }
    }

    pub(crate) fn epoch(&self) -> usize {
        self.switches.len()
    }

    /// Whether replicas take the requests of a client now.
    pub(crate) fn is_listed(&self, client: usize) -> bool {
        !matches!(self.state.clients[client], Standing::Unknown | Standing::Revoked)
    }

    pub(super) fn execute(&mut self, plan: &Plan, seq: Seq, batch: &Batch, outcomes: &[Executed]) -> Verdict {
        let epoch = self.epoch();
        for (request, outcome) in batch.requests().iter().zip(outcomes) {
            let key = request.key();
            ensure!(self.epoch() == epoch, ExactlyOnce, "{key:?} is executed behind the switch in batch {seq}");
            let start = self.switches.last().map(|switch| switch.seq);
            match outcome.fate {
                ExecutionOutcome::Executed => self.apply(plan, request, outcome)?,
                ExecutionOutcome::Repeated => self.repetitions += u64::from(Some(outcome.seq) <= start),
                ExecutionOutcome::Refused | ExecutionOutcome::Deferred if plan.clocks().any(|it| it == key.client) => {}
                ExecutionOutcome::Refused | ExecutionOutcome::Deferred => {
                    self.refusals += u64::from(!self.is_listed(number(key.client)));
                }
            }
        }
        let is_whole = outcomes.len() == batch.requests().len() || self.epoch() > epoch;
        ensure!(is_whole, ExactlyOnce, "requests of batch {seq} have no outcome");
        self.history.push(self.state);
        Ok(())
    }

    fn apply(&mut self, plan: &Plan, request: &Request, outcome: &Executed) -> Verdict {
        let (key, operation) = (request.key(), request.operations().next().unwrap_or_default());
        let result = match plain::decode::<Resolution>(outcome.result.clone()).expect("a result is decodable").body {
            ReplyBody::Executed(results) => results.into_iter().next(),
            ReplyBody::Refused(_) => None,
        };
        let earlier = self.executions.insert(key, (outcome.seq, result.clone()));
        ensure!(earlier.is_none(), ExactlyOnce, "{key:?} is executed twice");
        if plan.clocks().any(|clock| clock == key.client) {
            let shape = &plan.shapes[self.epoch()];
            return self.timers.apply(shape, key.client, &operation, result);
        }
        let client = number(key.client);
        ensure!(self.is_listed(client), Rights, "{key:?} of client {client} is executed, which is not registered");
        // Clients leave a session in which they are refused, so their outcomes would not show a session from the past.
        let is_expected = key.session == SESSION || client >= SUSPECT;
        ensure!(is_expected, ExactlyOnce, "client {client} was driven out of its session, and sends {key:?}");
        let [kind @ (ADD | GET), counter] = operation[..] else {
            return match SystemOperation::parse(&operation).zip(result.as_ref().and_then(SystemAnswer::parse)) {
                Some((done, SystemAnswer::Done)) => self.govern(plan, (client, outcome.seq), done),
                Some((SystemOperation::Switch { successor, .. }, SystemAnswer::Denied(Denial::MigrationFailed))) => {
                    ensure!(self.spent.insert(successor), Legitimacy, "a migration that has failed is run again");
                    Ok(())
                }
                _ => Ok(()),
            };
        };
        if self.state.clients[client] != Standing::Writer && !(kind == GET && self.state.may_read(client)) {
            self.refusals += 1;
            ensure!(result.is_none(), Rights, "{key:?} of client {client} has a result beyond its rights");
            return Ok(());
        }
        self.state.counters[usize::from(counter)] += u64::from(kind == ADD);
        let expected = self.state.shown(counter);
        ensure!(result.as_ref() == Some(&expected), ExactlyOnce, "{key:?} returns {result:?}, not {expected:?}");
        Ok(())
    }

    /// The replicas have carried out a system operation.
    fn govern(&mut self, plan: &Plan, (sender, seq): (usize, Seq), operation: SystemOperation) -> Verdict {
        let (client, standing) = match operation {
            SystemOperation::Announce(successor) => return self.announce(successor.draft.digest(), seq),
            SystemOperation::Switch { successor, consents } => {
                return self.switch(plan, Switch { successor, seq }, &consents);
            }
            SystemOperation::Clients { .. } => return Ok(()),
            SystemOperation::Propose { .. }
            | SystemOperation::Vote { .. }
            | SystemOperation::Withdraw { .. }
            | SystemOperation::Suspend { .. }
            | SystemOperation::Expire { .. }
            | SystemOperation::Agenda { .. } => unreachable!("no client of the simulator sends these"),
            SystemOperation::Register { keys, rights, .. } => (ClientId::new(keys[0].key), Standing::of(&rights)),
            SystemOperation::Grant { client, rights } => (client, Standing::of(&rights)),
            SystemOperation::Revoke { client } => (client, Standing::Revoked),
        };
        let client = number(client);
        ensure!(sender == ADMINISTRATOR && client != ADMINISTRATOR, Rights, "client {sender} changes client {client}");
        ensure!(
            self.state.clients[client] != Standing::Revoked,
            Rights,
            "client {client} is back after its revocation"
        );
        self.state.clients[client] = standing;
        Ok(())
    }

    fn announce(&mut self, successor: Digest, seq: Seq) -> Verdict {
        let proposal = self.proposals[&successor];
        let earlier = self.announced.filter(|it| *it != successor).map(|it| self.proposals[&it].proposed_ms);
        let is_valid = proposal.is_approved && proposal.epoch == self.epoch() && seq <= proposal.last_seq;
        ensure!(is_valid, Legitimacy, "{proposal:?} is announced at {seq}");
        ensure!(earlier < Some(proposal.proposed_ms), Legitimacy, "{proposal:?} is announced after a later change");
        self.announced = Some(successor);
        Ok(())
    }

    fn switch(&mut self, plan: &Plan, switch: Switch, consents: &[Endorsement]) -> Verdict {
        let (Switch { successor, seq }, next) = (switch, self.epoch() + 1);
        let proposal = self.proposals[&successor];
        let is_valid = self.announced.take() == Some(successor) && seq <= proposal.last_seq && proposal.can_migrate;
        ensure!(is_valid, Legitimacy, "the replicas switch to {proposal:?} at {seq}");
        let shape = &plan.shapes[next];
        let is_genuine = |consent: &&Endorsement| {
            let member = shape.members.get(usize::from(consent.position));
            let key = member.map(|member| crate::plan::Owner::Voting(member.host, member.rotations).secret());
            key.is_some_and(|key| key.sign(&consent_statement(&successor)) == consent.signature)
        };
        let given: BTreeSet<u16> = consents.iter().filter(is_genuine).map(|consent| consent.position).collect();
        let is_enough = given.len() >= shape.strong() && plan.newcomers(next).all(|(it, _)| given.contains(&it));
        ensure!(is_enough, Legitimacy, "the replicas switch to epoch {next} with the consents of {given:?}");
        for client in (shape.clients..GUEST).filter(|client| !plan.is_inherited(*client)) {
            self.state.clients[client] = Standing::Revoked;
        }
        self.switches.push(switch);
        Ok(())
    }
}
