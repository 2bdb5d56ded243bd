//! When the primary starts a round of votes for the batches that it has offered, and what backups do with it.
//!
//! A round starts when it is full, or reaches a checkpoint. It also starts after a short time, when a read or a watch
//! waits, when a client wants other answers, and when the pipeline has no bytes left; but then only once the round
//! before it is prepared. So no client makes replicas vote more often than they do without speculation.

use super::round::Round;
use crate::pbft::message::{Fact, Hint, Vow};
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::{Rule, Timer};
use crate::pbft::statement::Prepare;
use alloc::vec::Vec;
use synod_kernel::descriptor::MAX_ROUND;
use synod_kernel::{Digest, Seq, Signed, Target};

/// Why the primary's next round is due.
#[derive(Clone, Copy, Debug, Default, Hash)]
pub(crate) struct Rounds {
    /// Whether somebody waits for it, or its time is over.
    is_wanted: bool,
    /// Whether somebody waits for the round of the batch that is offered next.
    is_next_wanted: bool,
    /// Whether the timer runs.
    is_timed: bool,
}

impl Rounds {
    /// The next round is to start as soon as it may, if somebody waits.
    pub(crate) fn want_if(&mut self, somebody_waits: bool) {
        self.is_wanted |= somebody_waits;
    }

    /// Somebody waits for a request that is not offered yet.
    pub(crate) fn want_next(&mut self) {
        self.is_next_wanted = true;
    }

    /// A batch is offered, for whose round its own clients may wait.
    pub(crate) fn note_offer(&mut self, somebody_waits: bool) {
        self.is_wanted |= core::mem::take(&mut self.is_next_wanted) || somebody_waits;
    }
}

impl Replica {
    /// The batches that the primary has offered since its last vote, ascending.
    fn open_batches(&self) -> Vec<(Seq, Digest)> {
        let (own, view, next) = (self.config.id(), self.view(), self.next_free());
        let latest = self.slots.range(self.floor().next().min(next)..next).rev().zip(1..);
        let open = latest.map_while(|((seq, slot), back)| {
            let is_open = seq.plus(back) == next && slot.prepare_of(own).is_none() && slot.committed().is_none();
            Some((seq, slot.accepted_in(view).filter(|_| is_open)?))
        });
        let mut open: Vec<(Seq, Digest)> = open.take(MAX_ROUND).collect();
        open.reverse();
        open
    }

    /// Whether this replica is the primary, and has offered batches whose round nobody has asked for.
    pub(crate) fn puts_round_off(&self) -> bool {
        self.rounds.is_timed && !self.rounds.is_wanted && self.is_active_primary()
    }

    /// Somebody waits for offered batches to be committed.
    pub(crate) fn hurry_round(&mut self, out: &mut Out) {
        self.rounds.want_if(self.puts_round_off());
        self.propose(out);
    }

    /// The time for which a round may be put off is over.
    pub(crate) fn on_round_timeout(&mut self, out: &mut Out) {
        let is_due = core::mem::take(&mut self.rounds.is_timed);
        self.rounds.want_if(is_due);
        self.propose(out);
    }

    /// The primary starts a round if one is due, and otherwise makes sure that one will be.
    pub(crate) fn start_round(&mut self, out: &mut Out) {
        let open = if self.config.speculates() { self.open_batches() } else { Vec::new() };
        let (Some(&(first, _)), Some(&(last, _))) = (open.first(), open.last()) else { return };
        let is_full = open.len() == MAX_ROUND || self.config.is_checkpoint(last);
        self.rounds.is_wanted |= !self.has_bytes_left(last);
        if !(is_full || self.rounds.is_wanted && self.unprepared(first.minus(1)).next().is_none()) {
            if !self.rounds.is_wanted && !core::mem::replace(&mut self.rounds.is_timed, true) {
                out.arm(Timer::Round, self.config.round_delay());
            }
            return;
        }
        self.rounds.is_wanted = false;
        if core::mem::take(&mut self.rounds.is_timed) {
            out.disarm(Timer::Round);
        }
        let (view, batches) = (self.view(), open.into_iter().map(|(_, batch)| batch).collect());
        let round = Round::new(last, batches).expect("some batches, and no more than a round may have");
        let vote = self.config.sign(Prepare { view, seq: last, digest: round.digest() });
        out.applied(Rule::StartRound);
        out.remember(Fact::Round { view, round: round.clone() });
        out.bind(Vow::Prepare(vote.clone()));
        out.hint(Target::Others, Hint::Round { vote: vote.clone(), round: round.clone() });
        self.slots.open(view, round);
        self.slots.at(last).accept(vote);
        self.note_own_prepare();
        self.advance(last, out);
    }

    /// The primary has started a round, which it or a peer shows. That offers the batches, too: an offer may have been
    /// lost.
    pub(crate) fn on_round(&mut self, vote: &Signed<Prepare>, round: Round, out: &mut Out) {
        let (view, first, last) = (vote.statement().view, round.first(), round.last());
        if let Err(rule) = self.check_offer(vote.signer(), view, first).and(self.check_offer(vote.signer(), view, last))
        {
            return out.applied(rule);
        }
        if self.config.is_primary(view) {
            return out.applied(Rule::IgnoreRelayed);
        }
        let is_bad = |(seq, batch)| self.config.refuses_offer_of(batch) || seq < last && self.config.is_checkpoint(seq);
        if round.batches().any(is_bad) {
            return out.applied(Rule::IgnoreBadBatch);
        }
        self.latest_votes.note(&Vow::Prepare(vote.clone()));
        if !self.count_prepare(vote.clone(), out) {
            return;
        }
        if self.slots.at(last).round() != Some(&round) {
            out.remember(Fact::Round { view, round: round.clone() });
            self.slots.open(view, round.clone());
        }
        self.accept_proposal(vote, out);
        for (seq, batch) in round.batches() {
            let is_wanted = self.slots.get(seq).is_some_and(|slot| slot.proposed() == Some(batch));
            if is_wanted && !self.batches.contain(batch) {
                // If each backup lacks another batch, none can vote, and the primary may be withholding them.
                out.hint(Target::Others, Hint::Fetch(batch));
            }
            self.postpone_if_beyond(seq);
            self.accept(seq, out);
        }
        self.advance(last, out);
    }
}
