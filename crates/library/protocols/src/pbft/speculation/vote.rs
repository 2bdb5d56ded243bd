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
    /// Whether somebody waits for the round, or its time is over.
    is_wanted: bool,
    /// Whether somebody waits for the round of the batch that is offered next.
    is_next_wanted: bool,
    /// Whether the timer runs.
    is_timed: bool,
}

impl Rounds {
    /// The next round is to start as soon as it may, if somebody waits.
    pub(crate) fn want_if(&mut self, somebody_waits: bool) {
        if somebody_waits {
            self.is_wanted = true;
        }
    }

    /// Somebody waits for a request that is not offered yet.
    pub(crate) fn want_next(&mut self) {
        self.is_next_wanted = true;
    }

    /// A batch is offered, for whose round its own clients may wait.
    pub(crate) fn note_offer(&mut self, somebody_waits: bool) {
        self.want_if(self.is_next_wanted || somebody_waits);
        self.is_next_wanted = false;
    }
}

impl Replica {
    /// The batches that the primary has offered since its last vote, ascending.
    fn open_batches(&self) -> Vec<(Seq, Digest)> {
        let next = self.next_free();
        let first = self.floor().next().min(next);
        let mut open = Vec::new();
        // A round has consecutive numbers, so this goes back from the last offer until a number is missing or closed.
        let mut following = next;
        for (seq, slot) in self.slots.range(first..next).rev().take(MAX_ROUND) {
            let is_closed = slot.prepare_of(self.config.id()).is_some() || slot.committed().is_some();
            if seq.next() != following || is_closed {
                break;
            }
            let Some(batch) = slot.accepted_in(self.view()) else { break };
            open.push((seq, batch));
            following = seq;
        }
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
        let is_due = self.rounds.is_timed;
        self.rounds.is_timed = false;
        self.rounds.want_if(is_due);
        self.propose(out);
    }

    /// The primary starts a round if one is due, and otherwise makes sure that one will be.
    pub(crate) fn start_round(&mut self, out: &mut Out) {
        if !self.config.speculates() {
            return;
        }
        let open = self.open_batches();
        let Some(&(first, _)) = open.first() else { return };
        let Some(&(last, _)) = open.last() else { return };
        // Only a commit frees the bytes of the pipeline.
        self.rounds.want_if(!self.has_bytes_left(last));

        // A round never crosses a checkpoint, because the watermarks could then allow a vote on only a part of it.
        let is_full = open.len() == MAX_ROUND || self.config.is_checkpoint(last);
        // A round that is not full waits for the round before it, or clients could cause more votes than in PBFT.
        let is_due = self.rounds.is_wanted && self.unprepared(first.minus(1)).next().is_none();
        if is_full || is_due {
            let batches = open.into_iter().map(|(_, batch)| batch).collect();
            self.propose_round(last, batches, out);
        } else if !self.rounds.is_wanted && !self.rounds.is_timed {
            self.rounds.is_timed = true;
            out.arm(Timer::Round, self.config.round_delay());
        }
    }

    /// The primary signs and sends its proposal of the round of these batches, which ends at `last`.
    fn propose_round(&mut self, last: Seq, batches: Vec<Digest>, out: &mut Out) {
        self.rounds.is_wanted = false;
        if self.rounds.is_timed {
            self.rounds.is_timed = false;
            out.disarm(Timer::Round);
        }
        let view = self.view();
        let round = Round::new(last, batches).expect("some batches, and no more than a round may have");
        let vote = self.config.sign(Prepare { view, seq: last, digest: round.digest() });
        out.applied(Rule::StartRound);
        // The vote names only the digest, so after a restart the primary could not show the round without this record.
        out.remember(Fact::Round { view, round: round.clone() });
        // The vote leaves inside a hint, where the gate does not see it, so it has to be logged here.
        out.bind(Vow::Prepare(vote.clone()));
        out.hint(Target::Others, Hint::Round { vote: vote.clone(), round: round.clone() });
        self.slots.open_round(view, round);
        self.slots.at(last).set_proposal(vote);
        self.note_own_prepare();
        self.advance(last, out);
    }

    /// The primary or a peer shows a round that the primary has started. The round also offers its batches, because an
    /// offer may have been lost.
    pub(crate) fn on_round(&mut self, vote: &Signed<Prepare>, round: Round, out: &mut Out) {
        let view = vote.statement().view;
        let last = round.last();
        // The numbers of a round are consecutive, so all of them may be offered if both ends may.
        for end in [round.first(), last] {
            if let Err(rule) = self.check_offer(vote.signer(), view, end) {
                out.applied(rule);
                return;
            }
        }
        if self.config.is_primary(view) {
            out.applied(Rule::IgnoreRelayed);
            return;
        }
        for (seq, batch) in round.batches() {
            let crosses_checkpoint = seq < last && self.config.is_checkpoint(seq);
            if crosses_checkpoint || self.config.refuses_offer_of(batch) {
                out.applied(Rule::IgnoreBadBatch);
                return;
            }
        }
        self.latest_votes.note(&Vow::Prepare(vote.clone()));
        // The vote is counted before the round is logged, so that a second round for this number changes no slot.
        if !self.count_prepare(vote.clone(), out) {
            return;
        }
        // Each backup may pass the round on, and only the first copy is logged.
        if self.slots.at(last).round() != Some(&round) {
            out.remember(Fact::Round { view, round: round.clone() });
            self.slots.open_round(view, round.clone());
        }
        self.accept_proposal(vote, out);
        for (seq, batch) in round.batches() {
            let is_wanted = self.slots.get(seq).is_some_and(|slot| slot.proposed() == Some(batch));
            if is_wanted && !self.batches.contains(batch) {
                // If each backup lacks another batch, none can vote, and the primary may be withholding them.
                out.hint(Target::Others, Hint::Fetch(batch));
            }
            self.postpone_if_beyond(seq);
            self.accept(seq, out);
        }
        self.advance(last, out);
    }
}
