//! The acceptor: what it promises, and what it accepts. [PAXOS-01 §2.2]
//!
//! An acceptor keeps the highest ballot that it has promised, and for each slot the value that it has accepted in the
//! highest ballot. Both are durable before a peer hears of them, so a crash cannot make the acceptor contradict itself.

use super::ballot::Ballot;
use super::message::{Accepted, Fact, Hint, Promise, Vow};
use super::replica::{Out, Replica};
use super::rule::Rule;
use synod_kernel::{Batch, ReplicaId, Seq, Target};

/// The most ballots that have records in the log.
const BALLOTS_MAX: usize = 8;

impl Replica {
    /// 1a: a candidate asks for a promise.
    pub(super) fn on_prepare(&mut self, from: ReplicaId, ballot: Ballot, out: &mut Out) {
        if ballot.owner(self.config.membership()) != from {
            out.applied(Rule::IgnoreNotOwner);
            return;
        }
        self.observe_ballot(ballot, out);
        if Some(ballot) < self.promised {
            // The progress message names the higher ballot, which makes the candidate resign.
            self.send_progress(Target::One(from), out);
            out.applied(Rule::IgnoreOldBallot);
            return;
        }
        self.note_message_from(from);
        if Some(ballot) > self.promised {
            self.promise(ballot, out);
            self.tell_promise(from, out);
        }
        // A promise is a vow, so a candidate that asks again gets the same one, even if more was accepted meanwhile.
        // There is none to repeat if this acceptor has entered the ballot by accepting a value.
        if let Some(promise) = &self.last_promise
            && promise.ballot == ballot
        {
            out.vow(Target::One(from), Vow::Promise(promise.clone()));
        }
    }

    /// 1b: from now on nothing is accepted in lower ballots. [PAXOS-01 §2.2] P1a
    pub(super) fn promise(&mut self, ballot: Ballot, out: &mut Out) -> Promise {
        out.applied(Rule::Promise);
        // The promise names `discarded` and not `checkpoint`: the votes up to there are gone even if the disk has lost
        // that state. Slots that are known to be chosen are reported too, because the candidate may not know of them.
        let remembered = self.slots.range(self.discarded.next()..);
        let accepted = remembered.filter_map(|(&seq, _)| self.accepted(seq)).collect();
        let promise = Promise { ballot, checkpoint: self.discarded, accepted };
        self.raise_promised(ballot);
        self.last_promise = Some(promise.clone());
        self.bound_log(out);
        promise
    }

    /// Accepts nothing below this ballot any more.
    pub(super) fn raise_promised(&mut self, ballot: Ballot) {
        if Some(ballot) > self.promised {
            self.promised = Some(ballot);
            self.ballots_in_log += 1;
        }
    }

    /// Rewrites the log when it holds too many ballots: there may be no checkpoint for a long time, and in each
    /// ballot everything above the last one is promised and accepted again.
    fn bound_log(&mut self, out: &mut Out) {
        if self.ballots_in_log > BALLOTS_MAX {
            self.compact(out);
        }
    }

    /// 2a: a leader asks for acceptance.
    pub(super) fn on_accept(&mut self, from: ReplicaId, ballot: Ballot, seq: Seq, value: Batch, out: &mut Out) {
        if ballot.owner(self.config.membership()) != from {
            out.applied(Rule::IgnoreNotOwner);
            return;
        }
        self.observe_ballot(ballot, out);
        if Some(ballot) < self.promised {
            // The progress message names the higher ballot, which makes the leader resign.
            self.send_progress(Target::One(from), out);
            out.applied(Rule::IgnoreOldBallot);
            return;
        }
        self.note_message_from(from);
        // Up to `discarded` this acceptor has forgotten its votes, so a new vote could contradict one of them.
        if !self.is_in_window(seq) || seq <= self.discarded {
            out.applied(Rule::IgnoreOutsideWindow);
            return;
        }
        if let Some(accepted) = self.accept(ballot, seq, value, out) {
            out.vow(Target::One(from), Vow::Accepted(accepted));
        }
    }

    /// 2b: accepts a value. Returns the vote, which the caller has to log, or nothing if this acceptor has accepted
    /// another value in this ballot. [PAXOS-01 §2.2] P1a
    pub(super) fn accept(&mut self, ballot: Ballot, seq: Seq, value: Batch, out: &mut Out) -> Option<Accepted> {
        let slot = self.slots.entry(seq).or_default();
        let digest = value.digest();
        let is_same_ballot = slot.accepted.as_ref().is_some_and(|(earlier, _)| *earlier == ballot);
        let is_same_value = slot.accepted.as_ref().is_some_and(|(_, earlier)| earlier.digest() == digest);
        if is_same_ballot && !is_same_value {
            out.applied(Rule::IgnoreConflict);
            return None;
        }
        out.applied(Rule::Accept);
        // A vote has only the digest, so a new value goes into the log before the vote does.
        if !is_same_value {
            out.remember(Fact::Value(value.clone()));
        }
        slot.accepted = Some((ballot, value));
        // This acceptor may have missed the ballot's phase 1. It must still accept nothing in lower ballots any more.
        self.raise_promised(ballot);
        self.bound_log(out);
        Some(Accepted { ballot, seq, value: digest })
    }

    /// A candidate asks for a value that this acceptor reported.
    pub(super) fn on_fetch_value(&mut self, from: ReplicaId, wanted: Accepted, out: &mut Out) {
        // The ballot is not compared, because the value may have been accepted again in a later one. If the slot was
        // forgotten at a checkpoint, it is decided, and the candidate can learn it instead.
        match self.accepted_value(wanted.seq, wanted.value) {
            Some(value) => out.hint(Target::One(from), Hint::Value(value.clone())),
            None => out.applied(Rule::IgnoreUnwanted),
        }
    }
}
