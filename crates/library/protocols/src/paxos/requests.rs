//! Clients' requests and the answers to them. What the state machine did before it does not do again, so a request may
//! be ordered twice, and nothing but time is lost.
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
        self.owner().filter(|&owner| owner != self.config.id() && !self.misses_leader())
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
            Address::Replica(_) => return out.applied(Rule::IgnoreNotLeader),
        };
        if self.requests.admit(&request, path, asked, out) != Arrival::New {
            return;
        }
        if self.is_leader() {
            self.requests.enqueue(key);
            return self.propose(out);
        }
        self.requests.enter(&key, Stage::Recalling);
        self.requests.recall(key, Purpose::Arrival, out);
    }

    /// The service said what became of a request.
    pub(super) fn on_recalled(&mut self, request: &Request, outcome: Recalled, out: &mut Out) {
        let key = request.key();
        if self.requests.note_recalled(request, out).is_none() {
            // The request has completed meanwhile.
            return out.applied(Rule::IgnoreUnwanted);
        }
        match outcome {
            Recalled::Executed(outcome) | Recalled::Over(outcome) => {
                let asked = self.requests.asked(&key);
                self.requests.complete(&outcome, |_| {});
                if asked == Asked::Here {
                    self.answers.answer_recalled(request, outcome, self.view(), &self.config, out);
                }
            }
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

    /// This replica leads from now on: it proposes what waits and is not proposed already.
    pub(super) fn lead_requests(&mut self, out: &mut Out) {
        let (open, ours) = (self.slots.range(self.executed.next()..).map(|(_, slot)| slot), self.latest);
        // What was accepted in a slot need not be what is chosen there, and nobody proposes again what this replica
        // alone accepted in an older ballot, if its own promise was left out.
        let batches = open.filter_map(|slot| match (&slot.chosen, &slot.accepted) {
            (Some((_, chosen)), _) => Some(chosen),
            (None, Some((ballot, accepted))) if Some(*ballot) == ours => Some(accepted),
            (None, _) => None,
        });
        let proposed: BTreeSet<RequestKey> = batches.flat_map(Batch::requests).map(Request::key).collect();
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
        let of_outcome = |outcome: &Executed| (outcome.fate, self.requests.asked(&outcome.request));
        let executions: Vec<(ExecutionOutcome, Asked)> = outcomes.iter().map(of_outcome).collect();
        outcomes.iter().for_each(|outcome| self.requests.complete(outcome, |_| {}));
        let (leads, view) = (self.is_leader(), self.view());
        if !leads && executions.iter().all(|(_, asked)| *asked == Asked::Elsewhere) {
            // Whoever asks here later is answered from what the service remembers.
            return;
        }
        let replies = sign_answers(outcomes, view, &self.config);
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
