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
//! *Liars cannot hold a read up.* Once all correct replicas have answered, M is at most what one of them has told.
//!
//! The paper's clients take q equal answers from any state, without M. That is safe, too, but a single write in flight,
//! or a single faulty replica and a slow one, make the answers differ. f+1 equal answers without M are not: replicas
//! that lag, and a liar that agrees with them, show an old state.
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

use super::replica::Replica;
use super::speculation::round::Certified;
use synod_kernel::{Seq, View};

impl Replica {
    /// The highest number up to which something may have been decided with the help of this replica. None if it may
    /// have forgotten that.
    pub(crate) fn prepared_up_to(&self) -> Option<Seq> {
        if self.is_asking() || self.past.is_forgotten() {
            return None;
        }
        let is_void = |seq: Seq, view: View| self.is_active() && view < self.view() && seq > self.view.max_s();
        let prepared = self.slots.range(..).rev().find(|(seq, slot)| {
            let views = [slot.prepared().map(Certified::view), slot.accepted().map(|accepted| accepted.view)];
            views.into_iter().flatten().any(|view| !is_void(*seq, view))
        });
        Some(prepared.map_or(self.slots.low(), |(seq, _)| seq))
    }
}
