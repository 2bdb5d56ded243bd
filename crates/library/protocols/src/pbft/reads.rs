//! Reads that are not ordered, and linearizable all the same. [PBFT-OSDI99 §5.1.3]
//!
//! # The rules
//! 1. A client asks all replicas. Each answers from a state that has everything which it had *prepared* when the
//!    question came, and names the last batch in it. It shows only states that nothing can undo.
//! 2. The client takes M, the q-th smallest of the numbers told, where q is a strong quorum. It believes a result that
//!    f+1 replicas give from states at or above M.
//!
//! # Why it is safe
//! *A read sees every write that was acknowledged before it began.* A batch is executed only after a strong quorum has
//! prepared it. Any q answers include one of a correct replica from that quorum, which had prepared the batch before
//! the question came, and so told a number that is not lower. The q smallest numbers are such answers, and M is the
//! highest of them. Among f+1 replicas that give a result there is a correct one, and its state is at M or above.
//!
//! *A later read sees no earlier state.* A correct replica has executed what the first read saw, so a strong quorum had
//! prepared it, and the argument above holds for it as well.
//!
//! *Nobody sees what is decided otherwise later.* A replica counts its own votes before they are durable. If it showed
//! what it executed because of them, and lost them with its power, others could decide another batch there. So it waits
//! until its log is durable up to the point at which it gave the batch to the service, as it does with its replies.
//!
//! *Faulty replicas cannot hold a read up.* Once all correct replicas have answered, M is at most the number that one
//! of them has named.
//!
//! The paper's clients take q equal answers from any state, without M. That is safe, too, but a single write in flight,
//! or a single faulty replica and a slow one, make the answers differ. To take f+1 equal answers without M is not safe:
//! replicas that lag, and a faulty replica that agrees with them, show an old state.
//!
//! # What counts as prepared
//! Everything up to the stable checkpoint, and what this replica has a prepared certificate for. There is one
//! exception, or a read could wait for ever: a certificate of an earlier view for a number above all proposals that
//! began this view. If that batch had been decided, it would be among them, so it never was, and never will be.
//!
//! Where replicas speculate, a write is acknowledged as soon as all have accepted it. So what a replica has accepted
//! counts, too, with the same exception. Reads are still answered from committed states only: they wait for the next
//! round of votes, which the primary starts at once when a read waits there.
//!
//! A replica that may have forgotten what it prepared answers nobody. With checkpoints and certificates fetched from
//! the others it is like any other again: see [`amnesia`](super::catch_up::amnesia).

use super::normal::slot::Slot;
use super::replica::Replica;
use super::speculation::round::Certified;
use synod_kernel::{Seq, View};

impl Replica {
    /// The highest number up to which something may have been decided with the help of this replica. None if the
    /// replica may have forgotten votes.
    pub(crate) fn prepared_up_to(&self) -> Option<Seq> {
        if self.is_checking_log() || self.past.is_forgotten() {
            return None;
        }
        for (seq, slot) in self.slots.range(..).rev() {
            if self.may_have_helped_decide(seq, slot) {
                return Some(seq);
            }
        }
        Some(self.slots.low())
    }

    /// Whether this replica has prepared or accepted a batch at this number that may be decided.
    fn may_have_helped_decide(&self, seq: Seq, slot: &Slot) -> bool {
        let prepared_in = slot.prepared().map(Certified::view);
        let accepted_in = slot.accepted().map(|accepted| accepted.view);
        let still_counts = |view: View| !self.is_dropped_by_new_view(seq, view);
        prepared_in.is_some_and(still_counts) || accepted_in.is_some_and(still_counts)
    }

    /// Whether the current view has begun without the batch that was proposed at this number in `view`. Had that batch
    /// been decided, O would reach up to it.
    fn is_dropped_by_new_view(&self, seq: Seq, view: View) -> bool {
        self.is_active() && view < self.view() && seq > self.view.max_s()
    }
}
