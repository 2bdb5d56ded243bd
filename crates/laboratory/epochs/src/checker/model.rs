//! What the replicated state has to be: the counters, the rights of the clients, and the change that is under way.

use super::agenda::{Agenda, Cast};
use super::data::{self, Data};
use super::history::{Agreed, Undone};
use super::leases::is_job_of_clock;
use super::roster::{Roster, Standing};
use super::timers::Timers;
use super::{Verdict, ensure, results_of, shares};
use crate::plan::{CONSPIRATORS, PARTIES, PUPPET, Plan, SESSION, TRAITOR, number};
use crate::service::{COUNTERS, Service};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use synod_governance::{Action, Denial, SystemAnswer, SystemOperation};
use synod_kernel::change::{Endorsement, consent_statement};
use synod_kernel::{ClientId, Digest, Executed, ExecutionOutcome, Request, RequestKey, Seq};

/// The state after a batch.
#[derive(Clone, Copy)]
pub(crate) struct State {
    pub(crate) counters: [u64; COUNTERS as usize],
    pub(super) clients: [Standing; PARTIES],
}

/// What is known of a successor that somebody has made.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Proposal {
    /// The epoch that it is to end.
    pub(crate) epoch: usize,
    pub(crate) proposed_ms: u64,
    pub(crate) last_seq: Seq,
    /// Whether the successor is approved as it is, and has the format, the registry and the voters that it needs.
    pub(crate) is_lawful: bool,
    pub(crate) can_migrate: bool,
    /// Whether each of the successor's correct replicas holds all the keys that it names for that replica.
    pub(crate) can_start: bool,
    /// Whether the successor has a key that has left the cluster.
    pub(crate) revives_a_key: bool,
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
    pub(crate) states: Vec<State>,
    pub(crate) data: Data,
    pub(crate) roster: Roster,
    pub(crate) agenda: Agenda,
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
    /// What else has happened, for the counts of a run.
    events: Vec<&'static str>,
}

impl State {
    pub(crate) fn may_read(&self, client: usize) -> bool {
        self.clients[client].may_read()
    }
}

impl Model {
    pub(super) fn new(plan: &Plan) -> Self {
        let (executions, proposals, switches, agenda) = Default::default();
        let mut model = Self {
            states: Vec::new(),
            data: Data::new(plan),
            roster: Roster::new(plan),
            agenda,
            timers: Timers::new(plan),
            executions,
            proposals,
            announced: None,
            spent: BTreeSet::new(),
            switches,
            refusals: 0,
            repetitions: 0,
            events: Vec::new(),
        };
        model.remember();
        model
    }

    /// What has happened in governance, once for each time.
    pub(crate) fn events(&self) -> impl Iterator<Item = &'static str> {
        self.events
            .iter()
            .chain(&self.roster.events)
            .chain(&self.agenda.events)
            .chain(&self.data.leases.events)
            .chain(&self.data.prefixes.events)
            .copied()
    }

    pub(crate) fn epoch(&self) -> usize {
        self.switches.len()
    }

    /// Whether replicas take the requests of a client now.
    pub(crate) fn is_listed(&self, client: usize) -> bool {
        self.roster.standing(client).is_served()
    }

    /// Follows a batch. `undone` has what an undo has written in it, which the checker of the history has judged.
    pub(super) fn execute(&mut self, plan: &Plan, now: u64, agreed: &Agreed<'_>, undone: &Undone) -> Verdict {
        let &Agreed { epoch, seq, batch, outcomes, .. } = agreed;
        self.events.extend(shares::check(plan, agreed)?);
        for (request, outcome) in batch.requests().iter().zip(outcomes) {
            let key = request.key();
            ensure!(self.epoch() == epoch, ExactlyOnce, "{key:?} is executed behind the switch in batch {seq}");
            self.data.leases.pass(now, epoch, &self.roster);
            let start = self.switches.last().map(|switch| switch.seq);
            match outcome.fate {
                ExecutionOutcome::Executed => {
                    self.apply(plan, request, outcome)?;
                    for step in undone.get(&key).into_iter().flatten() {
                        for change in &step.changes {
                            self.data.restore(change);
                        }
                        for lease in &step.ended {
                            self.data.leases.remove(*lease);
                        }
                    }
                }
                ExecutionOutcome::Repeated => self.repetitions += u64::from(Some(outcome.seq) <= start),
                ExecutionOutcome::Refused | ExecutionOutcome::Deferred => {
                    let client = number(key.client).filter(|client| !self.is_listed(*client));
                    self.refusals += u64::from(client.is_some());
                    self.events.extend((client == Some(TRAITOR)).then_some("requests of a dismissed operator refused"));
                }
            }
        }
        let is_whole = outcomes.len() == batch.requests().len() || self.epoch() > epoch;
        ensure!(is_whole, ExactlyOnce, "requests of batch {seq} have no outcome");
        self.data.leases.pass(now, epoch, &self.roster);
        self.remember();
        Ok(())
    }

    fn remember(&mut self) {
        let clients = std::array::from_fn(|client| self.roster.standing(client));
        self.states.push(State { counters: self.data.counters, clients });
    }

    fn apply(&mut self, plan: &Plan, request: &Request, outcome: &Executed) -> Verdict {
        let key = request.key();
        let operation = request.operations().next().unwrap_or_default();
        let results = results_of(outcome);
        let result = results.first();
        let earlier = self.executions.insert(key, (outcome.seq, result.cloned()));
        ensure!(earlier.is_none(), ExactlyOnce, "{key:?} is executed twice");
        let Some(client) = number(key.client) else {
            for (at, operation) in request.operations().enumerate() {
                self.apply_of_clock(plan, key.client, &operation, results.get(at))?;
            }
            return Ok(());
        };
        let is_gone = plan.is_dismissed(self.epoch()) && CONSPIRATORS.contains(&client);
        ensure!(!is_gone, Dismissal, "{key:?} of client {client} is executed after its operator has left");
        ensure!(self.is_listed(client), Rights, "{key:?} of client {client} is executed, which is not registered");
        // Clients leave a session in which they are refused, so their outcomes would not show a session from the past.
        let is_expected = key.session == SESSION || plan.may_be_refused(client);
        ensure!(is_expected, ExactlyOnce, "client {client} was driven out of its session, and sends {key:?}");
        if let Some(operation) = SystemOperation::parse(&operation) {
            let answer = result.and_then(SystemAnswer::parse);
            return answer.map_or(Ok(()), |answer| self.govern(plan, client, outcome.seq, operation, &answer));
        }
        let standing = self.roster.standing(client);
        let has_other_rights = standing == Standing::Nothing && !self.roster.is_suspended(client);
        for (at, operation) in request.operations().enumerate() {
            let result = results.get(at);
            let executed =
                data::Executed { client: Some(client), standing, has_other_rights, operation: &operation, result };
            self.apply_to_prefixes(plan, &executed)?;
            if !self.data.apply(&plan.shapes[self.epoch()], &executed)? {
                self.refusals += 1;
                self.events.extend((client == TRAITOR).then_some("writes of the faulty operator refused"));
                self.events.extend(self.roster.is_suspended(client).then_some("requests of suspended clients refused"));
            }
        }
        Ok(())
    }

    fn apply_to_prefixes(&mut self, plan: &Plan, executed: &data::Executed<'_>) -> Verdict {
        let epoch = self.epoch();
        if !plan.service.has_declarations(plan.shapes[epoch].service) {
            return Ok(());
        }
        self.data.prefixes.apply(epoch, executed)
    }

    /// The client of a replica may vote on timers and leases and tell the time, and nothing else.
    fn apply_of_clock(&mut self, plan: &Plan, clock: ClientId, operation: &Bytes, result: Option<&Bytes>) -> Verdict {
        let shape = &plan.shapes[self.epoch()];
        let member = shape.members.iter().find(|member| member.clock() == clock);
        ensure!(member.is_some(), Rights, "a request of {clock} is executed, whose replica is no member");
        match (SystemOperation::parse(operation), result.and_then(SystemAnswer::parse)) {
            (None, _) if plan.service == Service::Counters => {
                return self.timers.apply(shape, clock, operation, result.cloned());
            }
            (None, _) if !is_job_of_clock(operation) => {
                self.data.apply(shape, &data::Executed::without_client(Standing::Nothing, operation, result))?;
            }
            (None, _) => {
                let result = result.cloned().unwrap_or_default();
                if let Some(lease) = self.data.leases.apply_of_clock(shape, clock, operation, &result)? {
                    self.data.end(lease);
                }
            }
            (Some(SystemOperation::Expire { now_ms }), _) if shape.government.is_joint() => {
                self.agenda.expire(shape, clock, now_ms);
            }
            // The checker of the history judges what comes of a report.
            (Some(report @ (SystemOperation::Report { .. } | SystemOperation::Tick(_))), _)
                if shape.government.retention.is_some()
                    && matches!(report, SystemOperation::Tick(_)) == shape.government.edition.is_some() =>
            {
                let is_liar = member.is_some_and(|member| plan.liars.contains(&member.host));
                self.events.push(if is_liar { "reports of liars" } else { "reports of correct replicas" });
            }
            (Some(SystemOperation::Scrub { .. }), _) if shape.government.edition.is_some() => {}
            (Some(SystemOperation::Audit(_)), _) if shape.government.retention.is_some() => {}
            (Some(operation), answer) => {
                let is_denied = matches!(answer, Some(SystemAnswer::Denied(_)));
                ensure!(is_denied, Ballots, "the client of a replica gets {answer:?} for {operation:?}");
            }
        }
        Ok(())
    }

    /// The replicas have answered a system operation.
    fn govern(
        &mut self,
        plan: &Plan,
        sender: usize,
        seq: Seq,
        operation: SystemOperation,
        answer: &SystemAnswer,
    ) -> Verdict {
        let is_done = *answer == SystemAnswer::Done;
        let action = match operation {
            SystemOperation::Announce(it) if is_done => return self.announce(it.draft.digest(), seq),
            SystemOperation::Switch { successor, consents } if is_done => {
                return self.switch(plan, Switch { successor, seq }, &consents);
            }
            SystemOperation::Switch { successor, .. } => return self.deny_switch(successor, answer),
            SystemOperation::Report { .. } | SystemOperation::Tick(_) | SystemOperation::Scrub { .. } => {
                let is_denied = matches!(answer, SystemAnswer::Denied(_));
                ensure!(is_denied, Rights, "client {sender} is no replica, and gets {answer:?} for a report");
                return Ok(());
            }
            SystemOperation::Announce(_)
            | SystemOperation::Clients { .. }
            | SystemOperation::Agenda { .. }
            | SystemOperation::Seal
            | SystemOperation::Names { .. }
            | SystemOperation::Audit(_) => {
                return Ok(());
            }
            SystemOperation::Register { name, keys, rights } => Action::Register { name, keys, rights },
            SystemOperation::Grant { client, rights } => Action::Grant { client, rights },
            SystemOperation::Revoke { client } => Action::Revoke { client },
            SystemOperation::Propose { .. }
            | SystemOperation::Vote { .. }
            | SystemOperation::Withdraw { .. }
            | SystemOperation::Suspend { .. }
            | SystemOperation::Expire { .. } => return self.govern_jointly(plan, sender, operation, answer),
        };
        if is_done {
            let shape = &plan.shapes[self.epoch()];
            let is_right =
                self.roster.decides_alone(shape, sender) && self.roster.allows(shape, &action) != Some(false);
            ensure!(is_right, Rights, "client {sender} alone decides {action:?}");
            self.roster.carry_out(plan, &action);
            self.events.extend((sender == PUPPET).then_some("decisions of the faulty operator's second client"));
        }
        Ok(())
    }

    fn govern_jointly(
        &mut self,
        plan: &Plan,
        operator: usize,
        operation: SystemOperation,
        answer: &SystemAnswer,
    ) -> Verdict {
        let current = self.epoch();
        let roster = &self.roster;
        let shape = &plan.shapes[current];
        let has_vote = shape.government.is_joint() && shape.government.operators.contains(&operator);
        let cast = |expires_ms| Cast { shape, roster, operator, expires_ms, answer };
        let decided = match operation {
            SystemOperation::Propose { epoch, action, expires_ms } if has_vote && epoch.get() == current as u64 => {
                self.agenda.propose(&cast(expires_ms), action)?
            }
            SystemOperation::Vote { proposal, expires_ms } if has_vote => {
                self.agenda.vote(&cast(expires_ms), current, &proposal)?
            }
            SystemOperation::Withdraw { proposal } if has_vote => {
                self.agenda.withdraw(operator, current, &proposal);
                None
            }
            SystemOperation::Suspend { client } if has_vote => {
                return self.roster.suspend(shape, operator, client, answer);
            }
            operation => {
                let is_denied = matches!(answer, SystemAnswer::Denied(_));
                ensure!(is_denied, Ballots, "client {operator} gets {answer:?} for {operation:?}");
                let is_late = has_vote && matches!(operation, SystemOperation::Propose { .. });
                self.events.extend(is_late.then_some("proposals for another epoch"));
                None
            }
        };
        if let Some(action) = &decided {
            self.roster.carry_out(plan, action);
            if shape.government.has_newest_edition() {
                self.agenda.end_rivals(plan, action);
            }
        }
        if let Some(Action::Execute { operations }) = decided {
            let results = if let SystemAnswer::Executed { results } = answer { &results[..] } else { &[] };
            ensure!(results.len() == operations.len(), Ballots, "a decision is carried out with {answer:?}");
            for (operation, result) in operations.iter().zip(results.iter().map(Some)) {
                let executed = data::Executed::without_client(Standing::Writer, operation, result);
                self.apply_to_prefixes(plan, &executed)?;
                self.data.apply(shape, &executed)?;
            }
            self.events.push("writes by vote");
        }
        Ok(())
    }

    fn deny_switch(&mut self, successor: Digest, answer: &SystemAnswer) -> Verdict {
        if *answer == SystemAnswer::Denied(Denial::MigrationFailed) {
            ensure!(self.spent.insert(successor), Legitimacy, "a migration that has failed is run again");
        } else if *answer == SystemAnswer::Denied(Denial::TooFewConsents) && !self.proposals[&successor].can_start {
            self.events.push("switches with an exchanged key denied for want of consent");
        }
        Ok(())
    }

    fn announce(&mut self, successor: Digest, seq: Seq) -> Verdict {
        let proposal = self.proposals[&successor];
        let earlier = self.announced.filter(|it| *it != successor).map(|it| self.proposals[&it].proposed_ms);
        let is_valid = proposal.is_lawful && proposal.epoch == self.epoch() && seq <= proposal.last_seq;
        ensure!(is_valid, Legitimacy, "{proposal:?} is announced at {seq}");
        ensure!(earlier < Some(proposal.proposed_ms), Legitimacy, "{proposal:?} is announced after a later change");
        self.announced = Some(successor);
        Ok(())
    }

    fn switch(&mut self, plan: &Plan, switch: Switch, consents: &[Endorsement]) -> Verdict {
        let Switch { successor, seq } = switch;
        let next = self.epoch() + 1;
        let proposal = self.proposals[&successor];
        let is_valid = self.announced.take() == Some(successor) && seq <= proposal.last_seq && proposal.can_migrate;
        ensure!(is_valid, Legitimacy, "the replicas switch to {proposal:?} at {seq}");
        ensure!(!proposal.revives_a_key, Dismissal, "the replicas switch to a descriptor with a key that has left");
        ensure!(proposal.can_start, Start, "the replicas switch to a descriptor with which one of them cannot start");
        let shape = &plan.shapes[next];
        let is_genuine = |consent: &&Endorsement| {
            let member = shape.members.get(usize::from(consent.position));
            let key = member.map(|member| crate::plan::Owner::Voting(member.host, member.rotations).secret());
            key.is_some_and(|key| key.sign(&consent_statement(&successor)) == consent.signature)
        };
        let given: BTreeSet<u16> = consents.iter().filter(is_genuine).map(|consent| consent.position).collect();
        let is_enough = given.len() >= shape.strong() && plan.newcomers(next).all(|(it, _)| given.contains(&it));
        ensure!(is_enough, Legitimacy, "the replicas switch to epoch {next} with the consents of {given:?}");
        let before = &plan.shapes[next - 1].government;
        let after = &shape.government;
        let is_dismissal = before.has_traitor() && !after.has_traitor();
        let events = [
            (!before.is_joint() && after.is_joint(), "adoptions of joint governance"),
            (before.is_joint() && !after.is_joint(), "ends of joint governance"),
            (is_dismissal && before.is_joint(), "dismissals of an operator that has a vote"),
            (is_dismissal && !before.is_joint(), "dismissals of an operator that decides alone"),
            (before.retention.is_none() && after.retention.is_some(), "adoptions of a retention"),
            (
                before.edition < after.edition && before.retention.is_some(),
                "adoptions of the edition under a retention",
            ),
            (before.edition < after.edition && before.retention.is_none(), "other adoptions of the edition"),
            (before.edition < after.edition && before.edition.is_some(), "changes to the second edition"),
        ];
        self.events.extend(events.into_iter().filter(|(is_so, _)| *is_so).map(|(_, event)| event));
        let had_leases = plan.service.is_etcd(plan.shapes[next - 1].service);
        let is_import = !had_leases && plan.service.is_etcd(shape.service);
        self.events.extend(is_import.then_some("migrations to etcd's data model"));
        self.roster.switch(plan, next);
        self.agenda.end_epoch();
        self.switches.push(switch);
        Ok(())
    }
}
