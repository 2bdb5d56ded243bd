//! Clients' requests and the answers to them. The service executes a request at most once, so ordering a request twice
//! costs only time.
//!
//! A replica that does not lead asks its service whether a request is old, and otherwise forwards it to the leader,
//! again and ever more rarely until it is executed. The leader answers, and so does the replica that the client asked
//! itself.

use super::replica::{Out, Replica};
use super::rule::Rule;
use crate::clients::{Arrival, Asked, OrderedAgain, Path, Purpose, Stage, sign_answers};
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use synod_kernel::{Address, Batch, Executed, ExecutionOutcome, Recalled, ReplicaId, Request, RequestKey};

impl Replica {
    /// The replica that leads, as far as this one knows, if it is another one.
    pub(super) fn leader(&self) -> Option<ReplicaId> {
        let owner = self.owner()?;
        if owner == self.config.id() || self.misses_leader() { None } else { Some(owner) }
    }

    /// A client's request, from the client or forwarded by another replica.
    pub(super) fn on_request(&mut self, from: Address, request: Request, out: &mut Out) {
        let key = request.key();
        let asked = if from == Address::Client(key.client) { Asked::Here } else { Asked::Elsewhere };
        if self.answers.answer_again(&request, asked, self.view(), &self.config, out) {
            return;
        }
        let path = match from {
            Address::Client(_) if asked == Asked::Here => Path::Sent,
            Address::Client(_) => Path::Relayed,
            Address::Replica(other) if self.is_leader() => Path::Forwarded(other),
            Address::Replica(_) => {
                out.applied(Rule::IgnoreNotLeader);
                return;
            }
        };
        if self.requests.admit(&request, path, asked, out) != Arrival::New {
            return;
        }
        if self.is_leader() && !key.is_inquiry() {
            self.requests.enqueue(key);
            self.propose(out);
            return;
        }
        // A follower forwards only new requests, and the service alone answers an inquiry. `on_recalled` goes on.
        self.requests.enter(&key, Stage::Recalling);
        self.requests.recall(key, Purpose::Arrival, out);
    }

    /// The service said what became of a request.
    pub(super) fn on_recalled(&mut self, request: &Request, outcome: Recalled, out: &mut Out) {
        let key = request.key();
        if self.requests.note_recalled(request, out).is_none() {
            // The request has completed meanwhile.
            out.applied(Rule::IgnoreUnwanted);
            return;
        }
        match outcome {
            Recalled::Executed(outcome) | Recalled::Over(outcome) => {
                // This is read first, because completing the request forgets who has asked.
                let asked = self.requests.asked(&key);
                self.requests.complete(&outcome, |_| {});
                if asked == Asked::Here {
                    self.answers.answer_recalled(request, outcome, self.view(), &self.config, out);
                }
            }
            // The request has moved on while the service was asked, for example into the queue of a new leader.
            Recalled::Unknown if self.requests.stage(&key) != Some(Stage::Recalling) => {}
            Recalled::Unknown if self.is_leader() => {
                self.requests.enqueue(key);
                self.propose(out);
            }
            Recalled::Unknown => {
                self.requests.enter(&key, Stage::Idle);
                if let Some(leader) = self.leader() {
                    out.forward(leader, request.clone());
                }
            }
        }
    }

    /// This replica leads from now on: it proposes the waiting requests that are not in a slot already.
    pub(super) fn propose_waiting_requests(&mut self, out: &mut Out) {
        let mut proposed: BTreeSet<RequestKey> = BTreeSet::new();
        for (_, slot) in self.slots.range(self.executed.next()..) {
            let batch = match (&slot.chosen, &slot.accepted) {
                // The chosen value counts, because it may differ from the value that was accepted here.
                (Some((_, chosen)), _) => chosen,
                (None, Some((ballot, accepted))) if Some(*ballot) == self.latest => accepted,
                // A value of an older ballot is left if this replica alone has accepted it, and its own promise was not
                // used. Nobody proposes that value again, so its requests have to be queued.
                (None, _) => continue,
            };
            proposed.extend(batch.requests().iter().map(Request::key));
        }
        self.requests.enqueue_all(&proposed);
        self.propose(out);
    }

    /// A status interval has passed: forwards requests that wait to the leader again.
    pub(super) fn remind_leader(&mut self, out: &mut Out) {
        self.requests.drop_abandoned(self.config.repetition_intervals());
        if let Some(leader) = self.leader() {
            self.requests.remind(leader, |stage| stage == Stage::Idle, None, out);
        }
    }

    /// Answers the requests of a batch that was executed, with one signature, and stops waiting for them.
    pub(super) fn answer_batch(&mut self, batch: Option<&Batch>, outcomes: Vec<Executed>, out: &mut Out) {
        // This is read first, because completing a request forgets who has asked.
        let of_outcome = |outcome: &Executed| (outcome.fate, self.requests.asked(&outcome.request));
        let executions: Vec<(ExecutionOutcome, Asked)> = outcomes.iter().map(of_outcome).collect();
        for outcome in &outcomes {
            self.requests.complete(outcome, |_| {});
        }
        let leads = self.is_leader();
        if !leads && executions.iter().all(|(_, asked)| *asked == Asked::Elsewhere) {
            // Nothing needs to be signed. A client that asks here later is answered from what the service remembers.
            return;
        }
        let replies = sign_answers(outcomes, self.view(), &self.config);
        let requests = batch.map_or(&[][..], Batch::requests);
        for ((reply, (execution, asked)), request) in replies.into_iter().zip(executions).zip(requests) {
            if !leads && asked == Asked::Elsewhere {
                continue;
            }
            if execution == ExecutionOutcome::Executed {
                self.answers.keep(request, reply.clone());
                out.reply(reply);
            } else {
                let again = OrderedAgain { request, execution, asked };
                self.answers.answer_ordered_again(again, reply, &self.config, out);
            }
        }
    }
}
