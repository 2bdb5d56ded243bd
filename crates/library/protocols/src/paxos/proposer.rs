//! The proposer: how a replica comes to lead, and what it proposes. [PAXOS-01 §2.2, §3]
//!
//! Phase 1 is done once for all slots: its owner asks a majority what they accepted, and proposes in each slot the
//! value of the highest ballot among those, or a no-op where there is none below others. After that it proposes what
//! clients ask, a slot each, and phase 2 is all it takes. When batches leave is as everywhere: see decision 0006.
//!
//! Any majority will do. A promise may tell of what cannot be had, because its author is gone, or of slots that this
//! replica does not keep yet, because its disk is slow: it is left out as long as the others are a majority.

use super::ballot::Ballot;
use super::message::{Accepted, Chosen, Hint, Promise, Vow};
use super::replica::{Candidacy, Out, Replica, Role, Slot};
use super::rule::Rule;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use synod_kernel::request::MAX_BATCH_REQUESTS;
use synod_kernel::{Batch, Digest, ReplicaId, Seq, Target};

/// Proposals that are repeated in one status interval, at most, and their bytes, about.
const REPEAT_MAX: usize = 64;
const REPEAT_BYTES_MAX: usize = 8 << 20;

/// What follows from a majority of promises.
struct Inheritance {
    /// Whose promises they are.
    supporters: BTreeSet<ReplicaId>,
    /// Everything up to here is chosen, and known.
    base: Seq,
    /// What was accepted in the highest ballot in each slot above.
    newest: BTreeMap<Seq, Accepted>,
}

impl Inheritance {
    /// Of the values that were accepted in a slot, the one of the highest ballot wins. [PAXOS-01 §2.2] P2c
    ///
    /// All slots up to `base` are chosen, and none of the promises knows of more.
    fn of(promises: &BTreeMap<ReplicaId, &Promise>, base: Seq) -> Self {
        let mut newest = BTreeMap::new();
        for &accepted in promises.values().flat_map(|promise| &promise.accepted).filter(|accepted| accepted.seq > base)
        {
            let best = newest.entry(accepted.seq).or_insert(accepted);
            if accepted.ballot > best.ballot {
                *best = accepted;
            }
        }
        Self { supporters: promises.keys().copied().collect(), base, newest }
    }

    /// The last slot in which anything was accepted.
    fn last(&self) -> Seq {
        self.newest.last_key_value().map_or(self.base, |(&seq, _)| seq)
    }
}

impl Replica {
    /// 1a: asks for promises in the next ballot of our own, which is durable before anybody hears of it, and so never
    /// used again.
    pub(super) fn stand(&mut self, out: &mut Out) {
        let members = *self.config.membership();
        let Some(ballot) = Ballot::next(self.latest, self.config.id(), &members) else { return };
        out.applied(Rule::Prepare);
        self.tell_candidacy(ballot, out);
        self.hear_of(ballot, out);
        let mut candidacy = Candidacy::default();
        // Without its log its own promise would leave out what it has accepted.
        if self.amnesia.is_none() {
            let own = self.promise(ballot, out);
            out.bind(Vow::Promise(own.clone()));
            candidacy.take(self.config.id(), own);
        }
        out.hint(Target::Others, Hint::Prepare(ballot));
        self.role = Role::Candidate(candidacy);
        (self.silence, self.idle) = (0, 0);
        self.try_lead(out);
    }

    /// 1b: an acceptor promises.
    pub(super) fn on_promise(&mut self, from: ReplicaId, promise: Promise, out: &mut Out) {
        match &mut self.role {
            Role::Candidate(candidacy) if Some(promise.ballot) == self.latest => {
                candidacy.take(from, promise);
                self.try_lead(out);
            }
            Role::Candidate(_) | Role::Follower | Role::Leader { .. } => out.applied(Rule::IgnoreUnwanted),
        }
    }

    /// The value that an acceptor reported, if it is here.
    fn reported_value(&self, accepted: &Accepted) -> Option<Batch> {
        let here = self.slots.get(&accepted.seq).and_then(|slot| slot.accepted.as_ref()).map(|(_, value)| value);
        let fetched = match &self.role {
            Role::Candidate(candidacy) => candidacy.values.get(&accepted.value),
            Role::Follower | Role::Leader { .. } => None,
        };
        let known = here.filter(|value| value.digest() == accepted.value).or(fetched).cloned();
        known.or_else(|| Some(Batch::null()).filter(|null| null.digest() == accepted.value))
    }

    /// Whether this replica can act on a promise: it knows everything that is chosen according to it, and keeps the
    /// slots that it tells of. Otherwise it has to learn, or its disk to write a checkpoint.
    fn is_in_reach(&self, promise: &Promise) -> bool {
        let last = promise.accepted.last().map_or(promise.checkpoint, |accepted| accepted.seq);
        promise.checkpoint <= self.learned && (last <= self.learned || self.is_kept(last))
    }

    /// A majority of promises whose values are all here, and what follows from it. Fails with values to ask for, and
    /// who has them, if there are any.
    fn backed(&self, candidacy: &Candidacy) -> Result<Inheritance, Vec<(ReplicaId, Accepted)>> {
        let mut promises: BTreeMap<ReplicaId, &Promise> =
            candidacy.promises.iter().map(|(&id, promise)| (id, promise)).collect();
        promises.retain(|_, promise| self.is_in_reach(promise));
        let mut lacking = Vec::new();
        while promises.len() >= self.config.membership().strong() {
            let inheritance = Inheritance::of(&promises, self.learned);
            let missing = inheritance.newest.values().filter(|accepted| self.reported_value(accepted).is_none());
            let missing: BTreeSet<(Seq, Digest)> = missing.map(|accepted| (accepted.seq, accepted.value)).collect();
            if missing.is_empty() {
                return Ok(inheritance);
            }
            promises.retain(|&author, promise| {
                let is_missing = |accepted: &&Accepted| missing.contains(&(accepted.seq, accepted.value));
                let named = || promise.accepted.iter().filter(is_missing);
                let wanted = named().filter(|accepted| !candidacy.asked.contains(&(author, accepted.value)));
                lacking.extend(wanted.take(REPEAT_MAX).map(|&accepted| (author, accepted)));
                named().next().is_none()
            });
        }
        Err(lacking)
    }

    /// 2a: with promises of a majority, everything that they tell of, and everything that is chosen below, this replica
    /// leads. [PAXOS-01 §2.2]
    pub(super) fn try_lead(&mut self, out: &mut Out) {
        let (Role::Candidate(candidacy), Some(ballot)) = (&self.role, self.latest) else { return };
        let inheritance = match self.backed(candidacy) {
            Ok(backed) => backed,
            Err(lacking) => return self.fetch_values(lacking, out),
        };
        out.applied(Rule::Lead);
        let values = self.inherited(&inheritance);
        self.tell_lead(ballot, &values, out);
        self.supporters.clone_from(&inheritance.supporters);
        self.role = Role::Leader { proposed: inheritance.last().max(self.learned) };
        self.tells_execution = true;
        for (seq, value) in values {
            if value.is_null() {
                out.applied(Rule::ProposeNoOp);
            }
            self.propose_at(ballot, seq, value, out);
        }
        self.make_up(ballot, out);
        self.tell_progress(Target::Others, out);
        self.lead_requests(out);
        self.prove_ballot(ballot, out);
    }

    fn fetch_values(&mut self, lacking: Vec<(ReplicaId, Accepted)>, out: &mut Out) {
        let Role::Candidate(candidacy) = &mut self.role else { return };
        for (author, accepted) in lacking {
            candidacy.asked.insert((author, accepted.value));
            out.hint(Target::One(author), Hint::FetchValue(accepted));
        }
    }

    /// A ballot that decides nothing looks like one that failed, and its owner waits twice as long before the next. So
    /// a leader that replaced another and has nothing to propose begins with a no-op.
    fn prove_ballot(&mut self, ballot: Ballot, out: &mut Out) {
        let Role::Leader { proposed } = self.role else { return };
        let is_idle = proposed <= self.learned && self.learned < self.checkpoint.plus(self.config.window());
        if is_idle && self.attempts > 0 {
            let seq = self.learned.next();
            self.role = Role::Leader { proposed: seq };
            out.applied(Rule::ProposeNoOp);
            self.propose_at(ballot, seq, Batch::null(), out);
        }
    }

    /// What has to be proposed in each slot where something may be chosen, or that lies below such a one: a no-op
    /// where nobody accepted anything. [PAXOS-01 §3]
    fn inherited(&self, inheritance: &Inheritance) -> Vec<(Seq, Batch)> {
        let mut values = Vec::new();
        let mut seq = inheritance.base;
        while seq < inheritance.last() {
            seq = seq.next();
            let newest = inheritance.newest.get(&seq);
            let value = newest.map(|accepted| self.reported_value(accepted).expect("nothing is missing"));
            values.push((seq, value.unwrap_or_else(Batch::null)));
        }
        values
    }

    /// A value that was asked for.
    pub(super) fn on_value(&mut self, value: Batch, out: &mut Out) {
        let Role::Candidate(candidacy) = &mut self.role else { return out.applied(Rule::IgnoreUnwanted) };
        let digest = value.digest();
        let mut reported = candidacy.promises.values().flat_map(|promise| &promise.accepted);
        if !reported.any(|accepted| accepted.value == digest) {
            return out.applied(Rule::IgnoreUnwanted);
        }
        candidacy.values.insert(digest, value);
        self.try_lead(out);
    }

    /// 2a: proposes a value, one for each slot and ballot, and accepts it. The others hear of it at once: what binds
    /// us is the ballot, and that is durable.
    fn propose_at(&mut self, ballot: Ballot, seq: Seq, value: Batch, out: &mut Out) {
        if let Some((chosen, _)) = self.slots.get(&seq).and_then(|slot| slot.chosen.clone()) {
            return out.hint(Target::Others, Hint::Chosen(chosen));
        }
        out.hint(Target::Others, Hint::Accept { ballot, seq, value: value.clone() });
        let own = self.accept(ballot, seq, value, out).expect("a leader proposes one value for each slot");
        out.bind(Vow::Accepted(own));
        self.slots.entry(seq).or_default().acceptors = [self.config.id()].into();
        self.choose(own, out);
    }

    /// 2b: an acceptor accepted something.
    pub(super) fn on_accepted(&mut self, from: ReplicaId, accepted: Accepted, out: &mut Out) {
        // Only what was accepted in one and the same ballot counts together. [PAXOS-01 §2.2]
        if !self.is_leader() || Some(accepted.ballot) != self.latest || self.accepted(accepted.seq) != Some(accepted) {
            return out.applied(Rule::IgnoreUnwanted);
        }
        self.slots.entry(accepted.seq).or_default().acceptors.insert(from);
        self.choose(accepted, out);
    }

    /// A value that a majority accepted in one ballot is chosen. [PAXOS-01 §2.2]
    fn choose(&mut self, accepted: Accepted, out: &mut Out) {
        let majority = self.config.membership().strong();
        let Some(slot) = self.slots.get_mut(&accepted.seq) else { return };
        let (Some((_, value)), None) = (&slot.accepted, &slot.chosen) else { return };
        if slot.acceptors.len() < majority {
            return;
        }
        out.applied(Rule::Choose);
        let chosen = Chosen { accepted, acceptors: slot.acceptors.iter().copied().collect() };
        slot.chosen = Some((chosen.clone(), value.clone()));
        out.hint(Target::Others, Hint::Chosen(chosen));
        self.execute_ready(out);
    }

    /// Whether another batch may leave: a large one as far as the pipeline allows, a small one when nothing else is
    /// in flight. (decision 0006)
    fn may_propose(&self, proposed: Seq) -> bool {
        let in_flight = proposed.get().saturating_sub(self.learned.get());
        let has_capacity = proposed < self.checkpoint.plus(self.config.window()) && in_flight < self.config.pipeline();
        has_capacity && (in_flight == 0 || self.requests.has_large_batch(self.config.batch_bytes()))
    }

    /// The leader proposes what waits.
    pub(super) fn propose(&mut self, out: &mut Out) {
        while let (Role::Leader { proposed }, Some(ballot)) = (&self.role, self.latest) {
            let last = (*proposed).max(self.learned);
            if !self.may_propose(last) {
                return;
            }
            let Some(batch) = self.requests.next_batch(MAX_BATCH_REQUESTS, self.config.batch_bytes()) else { return };
            let seq = last.next();
            self.role = Role::Leader { proposed: seq };
            out.applied(Rule::Propose);
            self.propose_at(ballot, seq, batch, out);
        }
    }

    /// The leader proposes no-ops up to the next checkpoint, unless requests wait or values are in flight.
    pub(super) fn propose_no_ops_if_idle(&mut self, out: &mut Out) {
        let (&Role::Leader { proposed }, Some(ballot)) = (&self.role, self.latest) else { return };
        let (mut seq, is_idle) = (self.learned, proposed <= self.learned && self.requests.count() == 0);
        while is_idle && seq < self.checkpoint.plus(self.config.window()) {
            seq = seq.next();
            self.role = Role::Leader { proposed: seq };
            out.applied(Rule::ProposeNoOp);
            self.propose_at(ballot, seq, Batch::null(), out);
            if self.config.is_checkpoint(seq) {
                return;
            }
        }
    }

    /// Nothing was learned for a while: asks those again who have not accepted.
    pub(super) fn repeat_proposals(&self, out: &mut Out) {
        let (true, Some(latest)) = (self.is_leader(), self.latest) else { return };
        let open = self.slots.range(self.learned.next()..).filter(|(_, slot)| slot.chosen.is_none());
        let ours = |(&seq, slot): (&Seq, &Slot)| match &slot.accepted {
            Some((ballot, value)) if *ballot == latest => Some((seq, value.clone(), slot.acceptors.clone())),
            Some(_) | None => None,
        };
        let mut bytes = 0;
        for (seq, value, acceptors) in open.filter_map(ours).take(REPEAT_MAX) {
            let silent = self.config.membership().replicas().filter(|id| !acceptors.contains(id));
            for id in silent {
                out.hint(Target::One(id), Hint::Accept { ballot: latest, seq, value: value.clone() });
                bytes += crate::decisions::weight(&value);
            }
            if bytes > REPEAT_BYTES_MAX {
                return;
            }
        }
    }

    /// Asks again those who have not promised, and for values that have not come.
    pub(super) fn repeat_prepare(&mut self, out: &mut Out) {
        let (Role::Candidate(candidacy), Some(ballot)) = (&mut self.role, self.latest) else { return };
        candidacy.asked.clear();
        let silent = self.config.membership().replicas().filter(|id| !candidacy.promises.contains_key(id));
        silent.filter(|id| *id != self.config.id()).for_each(|id| out.hint(Target::One(id), Hint::Prepare(ballot)));
        self.try_lead(out);
    }
}
