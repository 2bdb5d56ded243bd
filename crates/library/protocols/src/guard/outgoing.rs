//! Signs the messages of the wrapped replica, adds the promises that justify them, and remembers its votes like those
//! of others.

use super::message::{Fact, Hint, Vow};
use super::replica::{Guarded, MANDATES_MAX, Out, PaxosLike};
use super::rule::Rule;
use super::statement::{Asked, Mandate, Promised, Proposed, Voted};
use crate::paxos::{self, Accepted};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use synod_kernel::{Certificate, Effect, Message, Outbox, Record, ReplicaId, Signed, Target, Task};

impl<P: PaxosLike> Guarded<P> {
    /// Turns the effects of a step of the core into effects of the guard, in their order.
    pub(super) fn relay_effects(&mut self, mut of_core: Outbox<P>, out: &mut Out<P>) {
        for effect in of_core.take() {
            self.relay_effect(effect, out);
        }
    }

    fn relay_effect(&mut self, effect: Effect<P>, out: &mut Out<P>) {
        match effect {
            Effect::Persist(record) => {
                let record = self.sign_record(record);
                if let Record::Vow(vow) = &record {
                    self.note_own(vow);
                }
                out.append([Effect::Persist(record)]);
            }
            Effect::Compact(records) => {
                let mut kept: Vec<Record<Self>> = records.into_iter().map(|record| self.sign_record(record)).collect();
                // The core knows nothing of the evidence, which has to outlast the compaction.
                kept.extend(self.evidence.values().map(|evidence| Record::Fact(Fact::Evidence(evidence.clone()))));
                out.compact(kept);
            }
            Effect::Send { to, message: Message::Vow(vow) } => {
                let message = Message::Vow(self.sign_vow(vow));
                out.append([Effect::Send { to, message }]);
            }
            Effect::Send { to, message: Message::Hint(hint) } => self.relay_hint(to, hint, out),
            Effect::Forward { to, request } => out.forward(to, request),
            Effect::Reply { reply, .. } => out.reply(reply),
            Effect::Arm { timer, after } => out.arm(timer, after),
            Effect::Disarm(timer) => out.disarm(timer),
            Effect::Ask(task) => {
                if let Task::Execute { seq, .. } = &task {
                    self.slots.execute(*seq, self.config.window());
                }
                out.assign(task);
            }
            Effect::Applied(rule) => {
                out.applied(Rule::Core(rule));
                // The core names this rule before its first proposal, so the mandate is sent before the proposals.
                if rule == paxos::Rule::Lead {
                    self.show_mandate(out);
                }
            }
            Effect::Note(note) => out.note(note),
        }
    }

    fn sign_vow(&mut self, vow: paxos::Vow) -> Vow {
        // The core logs a vow and then sends it, and one signature serves for both.
        if let Some(last) = &self.last_vow
            && last.plain() == vow
        {
            return last.clone();
        }
        let signed = match vow {
            paxos::Vow::Promise(promise) => Vow::Promise(self.sign(Promised(promise))),
            paxos::Vow::Accepted(accepted) => Vow::Accepted(self.sign(Voted(accepted))),
        };
        self.last_vow = Some(signed.clone());
        signed
    }

    fn sign_record(&mut self, record: Record<P>) -> Record<Self> {
        match record {
            Record::Vow(vow) => Record::Vow(self.sign_vow(vow)),
            Record::Fact(fact) => Record::Fact(Fact::Core(fact)),
        }
    }

    /// Keeps a vow of the core, because our own promise belongs in our mandate, and our own vote in certificates.
    pub(super) fn note_own(&mut self, vow: &Vow) {
        match vow {
            Vow::Promise(promise) => {
                let ballot = promise.statement().0.ballot;
                self.ballots.prove(self.owner(ballot), ballot);
                if self.owner(ballot) == self.config.id() {
                    // The core begins a new ballot, in which the promises for its earlier ballots do not count.
                    self.promises = BTreeMap::from([(self.config.id(), promise.clone())]);
                }
            }
            Vow::Accepted(vote) => {
                // The guard does not accuse its own core. If the core contradicts itself, the others will notice.
                let _ = self.slots.vote(vote.clone(), self.config.window());
            }
        }
    }

    /// The core leads from here on: shows the others the promises that justify its proposals, and no other promises,
    /// because those might not allow the proposals.
    fn show_mandate(&mut self, out: &mut Out<P>) {
        let supporters = self.core.supporters();
        // A core that the caller of `step_by` drives may name no supporters. Then all promises are shown.
        let counts = |id: &ReplicaId| supporters.is_empty() || supporters.contains(id);
        let promises: Vec<Signed<Promised>> =
            self.promises.iter().filter(|(id, _)| counts(id)).map(|(_, promise)| promise.clone()).collect();
        let Some(ballot) = promises.first().map(|promise| promise.statement().0.ballot) else { return };
        if let Ok(mandate) = Mandate::new(ballot, promises, self.config.membership()) {
            let mandate = self.sign(mandate);
            self.keep_mandate(mandate.clone());
            out.hint(Target::Others, Hint::Mandate(mandate));
        }
    }

    /// Keeps the first mandate of each of the latest ballots.
    pub(super) fn keep_mandate(&mut self, mandate: Signed<Mandate>) {
        self.mandates.entry(mandate.statement().ballot()).or_insert(mandate);
        while self.mandates.len() > MANDATES_MAX {
            self.mandates.pop_first();
        }
    }

    fn relay_hint(&mut self, to: Target, hint: paxos::Hint, out: &mut Out<P>) {
        match hint {
            paxos::Hint::Prepare(ballot) => out.hint(to, Hint::Prepare(self.sign(Asked(ballot)))),
            paxos::Hint::Accept { ballot, seq, value } => {
                let proposal = self.sign(Proposed(Accepted { ballot, seq, value: value.digest() }));
                out.hint(to, Hint::Accept { proposal, value });
            }
            paxos::Hint::Chosen(chosen) => {
                if let Some(proof) = self.slots.proof(chosen.accepted, self.config.membership()) {
                    self.decide(&proof);
                    out.hint(to, Hint::Chosen(proof));
                }
            }
            // Without its certificate a decision is not sent, and the peer has to fetch a state instead.
            paxos::Hint::Learned { chosen, value, more } => {
                if let Some(proof) = self.slots.proof(chosen.accepted, self.config.membership()) {
                    out.hint(to, Hint::Learned { proof, value, more });
                }
            }
            hint @ (paxos::Hint::Progress(_)
            | paxos::Hint::Learn { .. }
            | paxos::Hint::AskLatest { .. }
            | paxos::Hint::Latest { .. }
            | paxos::Hint::FetchValue(_)
            | paxos::Hint::Value(_)
            | paxos::Hint::FetchChunk { .. }
            | paxos::Hint::Chunk { .. }) => out.hint(to, Hint::Plain(hint)),
        }
    }

    /// A certificate proves that a value is chosen, and thereby that its ballot exists and works.
    pub(super) fn decide(&mut self, proof: &Certificate<Voted>) {
        let ballot = proof.statement().0.ballot;
        self.ballots.prove(self.owner(ballot), ballot);
        self.ballots.decide(self.owner(ballot), ballot);
        self.slots.keep(proof.clone(), self.config.window());
    }
}
