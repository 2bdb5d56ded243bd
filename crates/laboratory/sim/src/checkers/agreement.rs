//! Agreement: honest replicas execute the same batch at every sequence number, in order and without gaps, also across
//! restarts.
//!
//! An execution counts once everything that the replica had written by then is durable. If a crash comes first, the
//! replica forgets its own vote and what it executed because of that vote, and nobody has seen either.

use super::{Rule, Violation};
use synod_kernel::{Batch, ReplicaId, Seq};

/// What honest replicas executed.
#[derive(Clone, Debug)]
pub struct Agreement {
    /// The agreed order from sequence number 1, and which replica executed each batch first.
    order: Vec<(Batch, ReplicaId)>,
    /// The last batch that each replica's state includes.
    executed: Vec<u64>,
}

/// Whether an execution extends the agreed order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Novelty {
    /// No replica had executed this sequence number before.
    New,
    /// Another replica had.
    Known,
}

impl Agreement {
    /// The checker before anything happened, for this many replicas.
    pub fn new(replicas: usize) -> Self {
        Self { order: Vec::new(), executed: vec![0; replicas] }
    }

    /// An honest replica executes a batch.
    ///
    /// # Errors
    /// If there is a gap before it.
    pub fn execute(&mut self, at: ReplicaId, seq: Seq) -> Result<(), Violation> {
        let before = self.executed[at.index()];
        if seq.get() != before + 1 {
            let sentence = format!("replica {at} executed {seq} when the last one it had executed was {before}");
            return Err(Violation::of(Rule::Agreement, sentence));
        }
        self.executed[at.index()] = seq.get();
        Ok(())
    }

    /// A crash can no longer undo that an honest replica executed this batch. Called in the order of execution.
    ///
    /// # Errors
    /// If another batch was executed at this sequence number.
    pub fn bind(&mut self, at: ReplicaId, seq: Seq, batch: &Batch) -> Result<Novelty, Violation> {
        let position = usize::try_from(seq.get() - 1).expect("sequence numbers are counted up one by one");
        match self.order.get(position) {
            Some((agreed, first)) if agreed.digest() != batch.digest() => {
                let sentence =
                    format!("at {seq} replica {at} executed {batch:?}, and replica {first} had executed {agreed:?}");
                Err(Violation::of(Rule::Agreement, sentence))
            }
            Some(_) => Ok(Novelty::Known),
            None => {
                // The first replica to execute `seq` has executed every number before it, or has installed a state of
                // one that did, so the order has no gaps.
                assert!(position == self.order.len(), "the first execution of {seq} left a hole in the order");
                self.order.push((batch.clone(), at));
                Ok(Novelty::New)
            }
        }
    }

    /// The state of an honest replica is now the one after `seq`: after a restart, a rollback or a state transfer.
    ///
    /// # Errors
    /// If no honest replica ever executed that far.
    pub fn resume(&mut self, at: ReplicaId, seq: Seq) -> Result<(), Violation> {
        let known = self.order.len() as u64;
        self.executed[at.index()] = seq.get().min(known);
        if seq.get() <= known {
            return Ok(());
        }
        let sentence = format!("replica {at} has a state after {seq}, and no honest replica executed beyond {known}");
        Err(Violation::of(Rule::Agreement, sentence))
    }

    /// The agreed order, from sequence number 1.
    pub fn order(&self) -> impl ExactSizeIterator<Item = &Batch> {
        self.order.iter().map(|(batch, _)| batch)
    }

    /// The batch at this sequence number of the agreed order, if the order is known that far.
    pub fn batch(&self, seq: Seq) -> Option<&Batch> {
        let position = usize::try_from(seq.get().checked_sub(1)?).ok()?;
        self.order.get(position).map(|(batch, _)| batch)
    }

    /// The last batch that the state of this replica includes.
    pub fn executed(&self, at: ReplicaId) -> Seq {
        Seq::new(self.executed[at.index()])
    }
}

#[cfg(test)]
mod tests;
