//! The acceptor: what it promises, and what it accepts. [PAXOS-01 §2.2]
//!
//! It keeps, durably and before anybody hears of it, the highest ballot it promised, and for each slot the value of
//! the highest ballot it accepted. What it tells is a matter of record, so a crash cannot make it say something else.

use super::ballot::Ballot;
use super::message::{Accepted, Fact, Hint, Promise, Vow};
use super::replica::{Out, Replica};
use super::rule::Rule;
use synod_kernel::{Batch, ReplicaId, Seq, Target};

/// Ballots that the log tells of, at most.
const BALLOTS_MAX: usize = 8;

impl Replica {
    /// 1a: a candidate asks for a promise.
    pub(super) fn on_prepare(&mut self, from: ReplicaId, ballot: Ballot, out: &mut Out) {
        if ballot.owner(self.config.membership()) != from {
            return out.applied(Rule::IgnoreNotOwner);
        }
        self.hear_of(ballot, out);
        if Some(ballot) < self.promised {
            // So the candidate hears of the higher ballot.
            self.tell_progress(Target::One(from), out);
            return out.applied(Rule::IgnoreOldBallot);
        }
        self.hear_owner(from);
        if Some(ballot) > self.promised {
            self.promise(ballot, out);
            self.tell_promise(from, out);
        }
        // Whoever asks again is told the same again.
        if let Some(promise) = self.promise.clone().filter(|promise| promise.ballot == ballot) {
            out.vow(Target::One(from), Vow::Promise(promise));
        }
    }

    /// 1b: from now on nothing is accepted in lower ballots. [PAXOS-01 §2.2] P1a
    pub(super) fn promise(&mut self, ballot: Ballot, out: &mut Out) -> Promise {
        out.applied(Rule::Promise);
        let remembered = self.slots.range(self.discarded.next()..);
        let accepted = remembered.filter_map(|(&seq, _)| self.accepted(seq)).collect();
        let promise = Promise { ballot, checkpoint: self.discarded, accepted };
        self.join(ballot);
        self.promise = Some(promise.clone());
        self.bound_log(out);
        promise
    }

    /// Accepts nothing in lower ballots any more.
    pub(super) fn join(&mut self, ballot: Ballot) {
        self.ballots += usize::from(Some(ballot) > self.promised);
        self.promised = self.promised.max(Some(ballot));
    }

    /// Writes the log anew when it tells of too many ballots: there may be no checkpoint for a long time, and in each
    /// ballot everything above the last one is promised and accepted again.
    fn bound_log(&mut self, out: &mut Out) {
        if self.ballots > BALLOTS_MAX {
            self.compact(out);
        }
    }

    /// 2a: a leader asks for acceptance.
    pub(super) fn on_accept(&mut self, from: ReplicaId, ballot: Ballot, seq: Seq, value: Batch, out: &mut Out) {
        if ballot.owner(self.config.membership()) != from {
            return out.applied(Rule::IgnoreNotOwner);
        }
        self.hear_of(ballot, out);
        if Some(ballot) < self.promised {
            self.tell_progress(Target::One(from), out);
            return out.applied(Rule::IgnoreOldBallot);
        }
        self.hear_owner(from);
        // Where it has forgotten what it accepted it might contradict that.
        if !self.is_kept(seq) || seq <= self.discarded {
            return out.applied(Rule::IgnoreOutsideWindow);
        }
        if let Some(accepted) = self.accept(ballot, seq, value, out) {
            out.vow(Target::One(from), Vow::Accepted(accepted));
        }
    }

    /// 2b: accepts a value, durably. Nothing, if this acceptor has accepted another one in this ballot.
    /// [PAXOS-01 §2.2] P1a
    pub(super) fn accept(&mut self, ballot: Ballot, seq: Seq, value: Batch, out: &mut Out) -> Option<Accepted> {
        let slot = self.slots.entry(seq).or_default();
        let (digest, before) = (value.digest(), slot.accepted.as_ref());
        if before.is_some_and(|(of, value)| *of == ballot && value.digest() != digest) {
            out.applied(Rule::IgnoreConflict);
            return None;
        }
        out.applied(Rule::Accept);
        if before.is_none_or(|(_, value)| value.digest() != digest) {
            out.remember(Fact::Value(value.clone()));
        }
        slot.accepted = Some((ballot, value));
        self.join(ballot);
        self.bound_log(out);
        Some(Accepted { ballot, seq, value: digest })
    }

    /// A candidate asks for a value that this acceptor reported.
    pub(super) fn on_fetch_value(&mut self, from: ReplicaId, wanted: Accepted, out: &mut Out) {
        let slot = self.slots.get(&wanted.seq);
        let kept = slot.and_then(|slot| slot.accepted.as_ref()).map(|(_, value)| value.clone());
        // It may have been accepted again, in a later ballot. If it is forgotten, it is chosen, and can be learned.
        match kept.filter(|value| value.digest() == wanted.value) {
            Some(value) => out.hint(Target::One(from), Hint::Value(value)),
            None => out.applied(Rule::IgnoreUnwanted),
        }
    }
}
