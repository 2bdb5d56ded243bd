//! The proposer: how a replica comes to lead, and what it proposes. [PAXOS-01 §2.2, §3]
//!
//! Phase 1 is done once for all slots. The owner of the ballot asks a majority what they have accepted. In each slot it
//! proposes the value that was accepted in the highest ballot, and it fills the gaps with no-ops. After that it
//! proposes batches of requests, for which phase 2 alone is needed. Decision 0006 says when a batch is proposed.
//!
//! Any majority will do. A promise may report a value that cannot be fetched, because its author is down, or a slot
//! beyond this replica's window, because our disk is slow. Such a promise is left out if the others are a majority.

use super::ballot::Ballot;
use super::message::{Accepted, Chosen, Hint, Promise, Vow};
use super::replica::{Candidacy, Out, Replica, Role};
use super::rule::Rule;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use synod_kernel::request::MAX_BATCH_REQUESTS;
use synod_kernel::{Batch, Digest, ReplicaId, Seq, Target};

/// The most proposals that are repeated in one status interval, and the most values that a peer is asked for at once.
const REPEAT_MAX: usize = 64;
/// No further proposal is repeated in a status interval once the repeated ones exceed this many bytes.
const REPEAT_BYTES_MAX: usize = 8 << 20;

/// What follows from a majority of promises.
struct Inheritance {
    /// Whose promises they are.
    supporters: BTreeSet<ReplicaId>,
    /// This replica has learned all slots up to this one.
    base: Seq,
    /// For each slot above `base`, the vote with the highest ballot that the promises report.
    newest: BTreeMap<Seq, Accepted>,
}

impl Inheritance {
    /// Of the values that were accepted in a slot, the one of the highest ballot wins. [PAXOS-01 §2.2] P2c
    ///
    /// All slots up to `base` are chosen, and none of the promises has a later checkpoint.
    fn of(promises: &BTreeMap<ReplicaId, &Promise>, base: Seq) -> Self {
        let mut newest = BTreeMap::new();
        let reported = promises.values().flat_map(|promise| &promise.accepted);
        for &accepted in reported.filter(|accepted| accepted.seq > base) {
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
    /// 1a: asks for promises in the next ballot of our own.
    pub(super) fn start_ballot(&mut self, out: &mut Out) {
        let members = *self.config.membership();
        let Some(ballot) = Ballot::next(self.latest, self.config.id(), &members) else { return };
        out.applied(Rule::Prepare);
        self.tell_candidacy(ballot, out);
        self.observe_ballot(ballot, out);
        let mut candidacy = Candidacy::default();
        // A replica that has lost its log does not count its own promise, which would leave out what it has accepted.
        if self.amnesia.is_none() {
            let own = self.promise(ballot, out);
            // The gate holds *prepare* back until this record is durable, so the ballot is not reused after a crash.
            out.bind(Vow::Promise(own.clone()));
            candidacy.add_promise(self.config.id(), own);
        }
        out.hint(Target::Others, Hint::Prepare(ballot));
        self.role = Role::Candidate(candidacy);
        self.silence = 0;
        self.stalled_intervals = 0;
        // In a cluster of one replica, the candidate's own promise is a majority.
        self.try_lead(out);
    }

    /// 1b: an acceptor promises.
    pub(super) fn on_promise(&mut self, from: ReplicaId, promise: Promise, out: &mut Out) {
        match &mut self.role {
            Role::Candidate(candidacy) if Some(promise.ballot) == self.latest => {
                candidacy.add_promise(from, promise);
                self.try_lead(out);
            }
            Role::Candidate(_) | Role::Follower | Role::Leader { .. } => out.applied(Rule::IgnoreUnwanted),
        }
    }

    /// The value that an acceptor has reported by its digest, if this replica has it.
    fn reported_value(&self, accepted: &Accepted) -> Option<Batch> {
        if let Some(value) = self.accepted_value(accepted.seq, accepted.value) {
            return Some(value.clone());
        }
        if let Role::Candidate(candidacy) = &self.role
            && let Some(fetched) = candidacy.values.get(&accepted.value)
        {
            return Some(fetched.clone());
        }
        // Every replica knows the no-op, so it need not be fetched.
        let no_op = Batch::null();
        if no_op.digest() == accepted.value { Some(no_op) } else { None }
    }

    /// Whether this replica can act on a promise now.
    fn is_usable(&self, promise: &Promise) -> bool {
        // A promise reports no votes up to its checkpoint, so the values there have to be learned first.
        let has_learned_checkpoint = promise.checkpoint <= self.learned;
        // A leader accepts what it proposes, which it may do only within its window. A checkpoint moves the window.
        let last = promise.accepted.last().map_or(promise.checkpoint, |accepted| accepted.seq);
        let can_propose_all = last <= self.learned || self.is_in_window(last);
        has_learned_checkpoint && can_propose_all
    }

    /// The slots and digests of the values that this replica would have to propose, and lacks.
    fn missing_values(&self, inheritance: &Inheritance) -> BTreeSet<(Seq, Digest)> {
        let missing = inheritance.newest.values().filter(|accepted| self.reported_value(accepted).is_none());
        missing.map(|accepted| (accepted.seq, accepted.value)).collect()
    }

    /// Looks for a majority of promises for which this replica has all the values to propose, and returns what follows
    /// from that majority. If there is none, the error lists the values to fetch, each with an acceptor that has it.
    fn find_majority(&self, candidacy: &Candidacy) -> Result<Inheritance, Vec<(ReplicaId, Accepted)>> {
        let usable = candidacy.promises.iter().filter(|(_, promise)| self.is_usable(promise));
        let mut promises: BTreeMap<ReplicaId, &Promise> = usable.map(|(&author, promise)| (author, promise)).collect();
        let mut to_fetch = Vec::new();
        while promises.len() >= self.config.membership().strong() {
            let inheritance = Inheritance::of(&promises, self.learned);
            let missing = self.missing_values(&inheritance);
            if missing.is_empty() {
                return Ok(inheritance);
            }
            let is_missing = |accepted: &Accepted| missing.contains(&(accepted.seq, accepted.value));
            for (&author, promise) in &promises {
                let was_asked = |accepted: &Accepted| candidacy.asked.contains(&(author, accepted.value));
                let wanted = promise.accepted.iter().filter(|accepted| is_missing(accepted) && !was_asked(accepted));
                to_fetch.extend(wanted.take(REPEAT_MAX).map(|&accepted| (author, accepted)));
            }
            // The acceptors that have a missing value may be down, so the search goes on without their promises. Each
            // round removes at least one promise.
            promises.retain(|_, promise| !promise.accepted.iter().any(is_missing));
        }
        Err(to_fetch)
    }

    /// Ends phase 1 if a majority of promises allows it, and otherwise fetches the values that are missing for that.
    pub(super) fn try_lead(&mut self, out: &mut Out) {
        let Role::Candidate(candidacy) = &self.role else { return };
        let Some(ballot) = self.latest else { return };
        match self.find_majority(candidacy) {
            Ok(inheritance) => self.lead(ballot, &inheritance, out),
            Err(to_fetch) => self.fetch_values(to_fetch, out),
        }
    }

    /// 2a: becomes the leader, and proposes again whatever may have been chosen in earlier ballots. [PAXOS-01 §2.2]
    fn lead(&mut self, ballot: Ballot, inheritance: &Inheritance, out: &mut Out) {
        out.applied(Rule::Lead);
        // The fetched values belong to the candidacy, so they are taken before the role changes.
        let values = self.inherited_values(inheritance);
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
        self.finish_recovery(ballot, out);
        self.send_progress(Target::Others, out);
        self.propose_waiting_requests(out);
        self.propose_first_no_op(ballot, out);
    }

    fn fetch_values(&mut self, to_fetch: Vec<(ReplicaId, Accepted)>, out: &mut Out) {
        let Role::Candidate(candidacy) = &mut self.role else { return };
        for (author, accepted) in to_fetch {
            candidacy.asked.insert((author, accepted.value));
            out.hint(Target::One(author), Hint::FetchValue(accepted));
        }
    }

    /// A ballot that decides nothing looks like one that failed, and its owner waits twice as long before the next. So
    /// a leader that replaced another and has nothing to propose begins with a no-op.
    fn propose_first_no_op(&mut self, ballot: Ballot, out: &mut Out) {
        let Role::Leader { proposed } = self.role else { return };
        let is_idle = proposed <= self.learned && self.learned < self.checkpoint.plus(self.config.window());
        if is_idle && self.attempts > 0 {
            self.propose_no_op(ballot, self.learned.next(), out);
        }
    }

    /// The leader proposes a no-op in its next free slot, `seq`.
    fn propose_no_op(&mut self, ballot: Ballot, seq: Seq, out: &mut Out) {
        self.role = Role::Leader { proposed: seq };
        out.applied(Rule::ProposeNoOp);
        self.propose_at(ballot, seq, Batch::null(), out);
    }

    /// The values that a new leader has to propose, up to the last slot that a promise reports. [PAXOS-01 §3]
    fn inherited_values(&self, inheritance: &Inheritance) -> Vec<(Seq, Batch)> {
        let mut values = Vec::new();
        let mut seq = inheritance.base;
        while seq < inheritance.last() {
            seq = seq.next();
            let value = match inheritance.newest.get(&seq) {
                Some(accepted) => self.reported_value(accepted).expect("nothing is missing"),
                // No earlier ballot can choose a value here, and a gap would keep later slots from being executed.
                None => Batch::null(),
            };
            values.push((seq, value));
        }
        values
    }

    /// An acceptor sends a value that this candidate has asked for.
    pub(super) fn on_value(&mut self, value: Batch, out: &mut Out) {
        let Role::Candidate(candidacy) = &mut self.role else {
            out.applied(Rule::IgnoreUnwanted);
            return;
        };
        let digest = value.digest();
        // Only reported values are kept, which bounds the memory of a candidacy.
        let mut reported = candidacy.promises.values().flat_map(|promise| &promise.accepted);
        if !reported.any(|accepted| accepted.value == digest) {
            out.applied(Rule::IgnoreUnwanted);
            return;
        }
        candidacy.values.insert(digest, value);
        self.try_lead(out);
    }

    /// 2a: proposes a value in a slot, and accepts it. The caller proposes at most one value for each slot and ballot.
    fn propose_at(&mut self, ballot: Ballot, seq: Seq, value: Batch, out: &mut Out) {
        // A new leader may know the decision of a slot behind a gap. That slot needs no further vote.
        if let Some((chosen, _)) = self.chosen(seq) {
            out.hint(Target::Others, Hint::Chosen(chosen.clone()));
            return;
        }
        // The proposal comes before our own vote, so that it does not wait for that sync. This is safe because a leader
        // that crashes never proposes in this ballot again.
        out.hint(Target::Others, Hint::Accept { ballot, seq, value: value.clone() });
        let own = self.accept(ballot, seq, value, out).expect("a leader proposes one value for each slot");
        out.bind(Vow::Accepted(own));
        // Votes from an earlier ballot of this replica must not count in this one.
        self.slots.entry(seq).or_default().acceptors = [self.config.id()].into();
        self.choose(own, out);
    }

    /// 2b: an acceptor accepted something.
    pub(super) fn on_accepted(&mut self, from: ReplicaId, accepted: Accepted, out: &mut Out) {
        // Only what was accepted in one and the same ballot counts together. [PAXOS-01 §2.2]
        let is_our_ballot = self.is_leader() && Some(accepted.ballot) == self.latest;
        let is_our_proposal = is_our_ballot && self.accepted(accepted.seq) == Some(accepted);
        if !is_our_proposal {
            out.applied(Rule::IgnoreUnwanted);
            return;
        }
        self.slots.entry(accepted.seq).or_default().acceptors.insert(from);
        self.choose(accepted, out);
    }

    /// A value that a majority accepted in one ballot is chosen. [PAXOS-01 §2.2]
    fn choose(&mut self, accepted: Accepted, out: &mut Out) {
        let majority = self.config.membership().strong();
        let Some(slot) = self.slots.get_mut(&accepted.seq) else { return };
        if slot.chosen.is_some() {
            return;
        }
        let Some((_, value)) = &slot.accepted else { return };
        if slot.acceptors.len() < majority {
            return;
        }
        out.applied(Rule::Choose);
        let chosen = Chosen { accepted, acceptors: slot.acceptors.iter().copied().collect() };
        slot.chosen = Some((chosen.clone(), value.clone()));
        // Our own vote may not be durable yet. The gate holds this message and the clients' answers back until it is.
        out.hint(Target::Others, Hint::Chosen(chosen));
        self.execute_ready(out);
    }

    /// Whether another batch may be proposed: a large one as far as the pipeline allows, a small one when nothing else
    /// is in flight. (decision 0006)
    fn may_propose(&self, proposed: Seq) -> bool {
        let in_flight = proposed.get().saturating_sub(self.learned.get());
        let has_capacity = proposed < self.checkpoint.plus(self.config.window()) && in_flight < self.config.pipeline();
        has_capacity && (in_flight == 0 || self.requests.has_large_batch(self.config.batch_bytes()))
    }

    /// The leader proposes what waits.
    pub(super) fn propose(&mut self, out: &mut Out) {
        while let Role::Leader { proposed } = self.role
            && let Some(ballot) = self.latest
        {
            // This replica may have learned slots beyond its last proposal from a peer.
            let last = proposed.max(self.learned);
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
        let Role::Leader { proposed } = self.role else { return };
        let Some(ballot) = self.latest else { return };
        let is_idle = proposed <= self.learned && self.requests.count() == 0;
        if !is_idle {
            return;
        }
        let mut seq = self.learned;
        while seq < self.checkpoint.plus(self.config.window()) {
            seq = seq.next();
            self.propose_no_op(ballot, seq, out);
            if self.config.is_checkpoint(seq) {
                return;
            }
        }
    }

    /// The leader sends its undecided proposals again to the acceptors whose votes are missing.
    pub(super) fn repeat_proposals(&self, out: &mut Out) {
        if !self.is_leader() {
            return;
        }
        let Some(ballot) = self.latest else { return };
        let mut repeated = 0;
        let mut bytes = 0;
        for (&seq, slot) in self.slots.range(self.learned.next()..) {
            let Some((accepted_in, value)) = &slot.accepted else { continue };
            // A value that this replica has accepted in an earlier ballot is no proposal of the current one.
            if *accepted_in != ballot || slot.chosen.is_some() {
                continue;
            }
            let silent = self.config.membership().replicas().filter(|id| !slot.acceptors.contains(id));
            for id in silent {
                out.hint(Target::One(id), Hint::Accept { ballot, seq, value: value.clone() });
                bytes += crate::decisions::weight(value);
            }
            repeated += 1;
            if repeated == REPEAT_MAX || bytes > REPEAT_BYTES_MAX {
                return;
            }
        }
    }

    /// The candidate asks again for the promises and the values that have not come.
    pub(super) fn repeat_prepare(&mut self, out: &mut Out) {
        let Role::Candidate(candidacy) = &mut self.role else { return };
        let Some(ballot) = self.latest else { return };
        for id in self.config.membership().replicas() {
            if id != self.config.id() && !candidacy.promises.contains_key(&id) {
                out.hint(Target::One(id), Hint::Prepare(ballot));
            }
        }
        // `try_lead` fetches only the values that were not asked for yet.
        candidacy.asked.clear();
        self.try_lead(out);
    }
}
