//! Damage is noticed: a log that lost records before its end is refused, and never taken for a shorter log.
//!
//! A crash can tear only what was written last: the records that waited for a sync, or the last synced ones if none
//! waited. Everything that was synced before must be there, or the log must be refused. This checker counts records as
//! they are written, and is shown what can be read from a damaged copy of the disk.

use super::{Rule, Violation};
use synod_kernel::ReplicaId;

/// How much of each log a crash can tear.
#[derive(Clone, Debug)]
pub struct Damage {
    replicas: Vec<Extent>,
}

/// Records of a log, counted from its start.
#[derive(Clone, Copy, Debug, Default)]
struct Extent {
    written: usize,
    synced: usize,
    /// The number of records that were synced before the last sync.
    synced_before: usize,
}

impl Damage {
    /// The checker before anything was written, for this many replicas.
    pub fn new(replicas: usize) -> Self {
        Self { replicas: vec![Extent::default(); replicas] }
    }

    /// A record was written to the log.
    pub fn written(&mut self, at: ReplicaId) {
        self.replicas[at.index()].written += 1;
    }

    /// Everything written to the log so far was synced.
    pub fn synced(&mut self, at: ReplicaId) {
        let extent = &mut self.replicas[at.index()];
        if extent.written > extent.synced {
            extent.synced_before = extent.synced;
            extent.synced = extent.written;
        }
    }

    /// The log was replaced by this many records. Either all of them are there, or the log has no valid start.
    pub fn replaced(&mut self, at: ReplicaId, records: usize) {
        self.replicas[at.index()] = Extent { written: records, synced: records, synced_before: records };
    }

    /// The replica restarted with this many records. How they were synced is not known any more.
    pub fn recovered(&mut self, at: ReplicaId, records: usize) {
        self.replicas[at.index()] = Extent { written: records, synced: records, synced_before: 0 };
    }

    /// A copy of the disk was damaged. `before` was in the log before that, `after` can still be read.
    ///
    /// # Errors
    /// If there are other records, or a record is missing that a crash cannot tear.
    pub fn noticed(&self, at: ReplicaId, before: &[Vec<u8>], after: &[Vec<u8>]) -> Result<(), Violation> {
        let synced_before = self.replicas[at.index()].synced_before;
        // If the log was being replaced during a crash, this may be the old log or the new one.
        let due = if synced_before <= before.len() { synced_before } else { 0 };
        let violation = |sentence| Err(Violation::of(Rule::NoticedDamage, sentence));
        if !before.starts_with(after) {
            return violation(format!(
                "replica {at} would start from records that it never wrote, after damage to its log"
            ));
        }
        if after.len() < due {
            let left = after.len();
            let all = before.len();
            return violation(format!(
                "replica {at} would start from {left} of {all} records, after damage to its log; no crash can tear the \
                 first {due}"
            ));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
