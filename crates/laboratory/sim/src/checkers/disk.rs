//! Disk usage is bounded: the log of a replica never takes more than a formula over the parameters of its cluster
//! allows, and there are never more files than that needs, whatever it receives and however long it runs.
//!
//! The size of records is measured like that of memory ([`super::memory`]): a batch counts as its digest. This checker
//! adds up what is written to the log, and counts the files on the disk.

use super::{Rule, Violation};
use synod_kernel::ReplicaId;

/// Checkpoints during which a large base is written, at most. A restart loses that work, so the chain of checkpoints
/// can grow by this many files.
const FILES_OF_RESTART: u64 = 32;

/// The size of the log of each replica.
#[derive(Clone, Debug)]
pub struct Disks {
    logs: Vec<Extent>,
    /// How often each replica has started.
    starts: Vec<u64>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Extent {
    weight: u64,
    /// Records since the log was replaced, or since the replica restarted.
    appended: u64,
}

impl Disks {
    /// The checker before anything was written, for this many replicas.
    pub fn new(replicas: usize) -> Self {
        Self { logs: vec![Extent::default(); replicas], starts: vec![0; replicas] }
    }

    /// A record of this size was appended to the log.
    pub fn written(&mut self, at: ReplicaId, weight: u64) {
        let log = &mut self.logs[at.index()];
        log.weight += weight;
        log.appended += 1;
    }

    /// The log was replaced by records of this total size.
    pub fn replaced(&mut self, at: ReplicaId, weight: u64) {
        self.logs[at.index()] = Extent { weight, appended: 0 };
    }

    /// The replica started with this many records in its log, of this total size.
    pub fn recovered(&mut self, at: ReplicaId, records: usize, weight: u64) {
        self.logs[at.index()] = Extent { weight, appended: records as u64 };
        self.starts[at.index()] += 1;
    }

    /// Checks the size of the log.
    ///
    /// # Errors
    /// If it is above `max`.
    pub fn weigh(&self, at: ReplicaId, max: u64) -> Result<(), Violation> {
        let Extent { weight, .. } = self.logs[at.index()];
        if weight <= max {
            return Ok(());
        }
        let sentence = format!("the log of replica {at} takes {weight} bytes, and at most {max} are allowed");
        Err(Violation::of(Rule::BoundedDisk, sentence))
    }

    /// Checks the number of files on the disk, of which up to `others` need not contain records of the log.
    ///
    /// # Errors
    /// If there are more than that, one for each record since the log was replaced, and the files that restarts add.
    pub fn count(&self, at: ReplicaId, files: u64, others: u64) -> Result<(), Violation> {
        let restarts = self.starts[at.index()].saturating_sub(1);
        let max = (self.logs[at.index()].appended + restarts * FILES_OF_RESTART).saturating_add(others);
        if files <= max {
            return Ok(());
        }
        let sentence = format!("there are {files} files on the disk of replica {at}, and at most {max} are allowed");
        Err(Violation::of(Rule::BoundedDisk, sentence))
    }
}

#[cfg(test)]
mod tests;
