//! Purges the files of a replica after an erasure, by having all of them written anew.
//!
//! From some batch on, the state has [no trace](synod_governance::Erasure::scrubbed) of the value. A purge begins when
//! no earlier checkpoint has to be kept and no transfer is under way, so whatever is written from then on is clean:
//!
//! * The next compaction of the log takes a new file, and removes all other segments and the spares.
//! * A state in memory gets a new base. A draft of a base, or a copy to the disk, that was begun earlier is given up.
//! * All records *expire*. Merges move them as they do when they clean, and the saver moves more while it is idle.
//! * No state is kept for a peer if it [is superseded](is_superseded).
//!
//! Each of these steps comes with a checkpoint, so the executor's driver has to bring checkpoints about. The purge has
//! ended when no earlier file is left. Only that is durable, in the name of an empty file, so after a crash the purge
//! begins anew.
//!
//! A folder that was unused when it was opened, and has held only clean states since, has nothing to purge but its log.

use super::{Executor, ExecutorError};
use crate::checkpoint::{CheckpointError, number_of, numbered};
use crate::log::{Log, Wipe};
use crate::{Disk, DiskError};
use synod_governance::SystemTables;
use synod_kernel::Seq;
use synod_state::StateMachine;
use synod_state::map::Snapshot;
use synod_state::map::stored::InStore;

/// What the name of the marker begins with. The batch of the purge follows.
const MARKER: &str = "purged-";
/// The file with which a driver may set space aside in the folder. It holds no data.
pub const RESERVE_FILE: &str = "reserve";

/// Where a replica still has traces of an erased value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Erasing {
    /// In the sessions, and in the replica's files. The value was erased in this batch.
    Sessions(Seq),
    /// In the replica's files. The states from this batch on have no trace.
    Files(Seq),
}

/// The executor's part of the purges. Each is known by the batch from which on the states are clean.
#[derive(Debug, Default)]
pub(super) struct Purges {
    finished: Option<Seq>,
    pub(super) current: Option<Seq>,
    /// The purge for which only the log is left to do.
    rewritten: Option<Seq>,
    /// No file has anything of a state before this batch. It is 0 unless the folder was unused when it was opened.
    earliest_held: Seq,
    /// `None` until the log is named.
    log: Option<Wipe>,
}

/// Whether a state, or a file that it needs, has traces of an erased value that the newest checkpoint no longer has.
pub fn is_superseded(state: &Snapshot, newest: &Snapshot) -> bool {
    scrubbed(state) < scrubbed(newest) || state.map().has_expired_records() && !newest.map().has_expired_records()
}

fn scrubbed(state: &Snapshot) -> Option<Seq> {
    SystemTables::of(state.map()).erasure()?.scrubbed()
}

impl Purges {
    /// Reads the marker in a folder whose newest checkpoint is at `executed`. A replica that has lost its state forgets
    /// the last purge, because a faulty peer may offer it an earlier state.
    pub(super) fn open(disk: &impl Disk, executed: Seq) -> Result<Self, DiskError> {
        let finished = markers(disk)?.into_iter().max().filter(|seq| *seq <= executed);
        remove_markers(disk, finished)?;
        let is_unused = disk.list()?.iter().all(|name| name.ends_with(".lock") || name == RESERVE_FILE);
        let earliest_held = Seq::new(if is_unused { u64::MAX } else { 0 });
        Ok(Self { finished, earliest_held, ..Self::default() })
    }

    /// Notes that the files may get something of the state after this batch.
    pub(super) fn note_held(&mut self, seq: Seq) {
        self.earliest_held = self.earliest_held.min(seq);
    }

    fn finish(&mut self, disk: &impl Disk, seq: Seq) -> Result<(), DiskError> {
        // No file that was removed may come back once the marker is there.
        disk.sync_dir()?;
        disk.create(&numbered(MARKER, seq.get()))?;
        disk.sync_dir()?;
        self.finished = Some(seq);
        self.current = self.current.filter(|current| *current > seq);
        self.rewritten = None;
        remove_markers(disk, self.finished)
    }
}

fn markers(disk: &impl Disk) -> Result<Vec<Seq>, DiskError> {
    Ok(disk.list()?.iter().filter_map(|name| number_of(name, MARKER)).map(Seq::new).collect())
}

fn remove_markers(disk: &impl Disk, kept: Option<Seq>) -> Result<(), DiskError> {
    for seq in markers(disk)? {
        if Some(seq) != kept {
            disk.remove(&numbered(MARKER, seq.get()))?;
            disk.sync_dir()?;
        }
    }
    Ok(())
}

impl<M: StateMachine, D: Disk> Executor<M, D> {
    /// Names the log of this epoch. No purge ends without it.
    pub fn purge_with(&mut self, log: &Log<D>) {
        self.purges.log = Some(log.wipe());
    }

    /// Notes the earliest state that was fetched into this folder outside the protocol, wholly or in part. Call this
    /// before [`Executor::adopt`], and before a protocol starts.
    pub fn note_fetched(&mut self, earliest: Option<Seq>) {
        if let Some(earliest) = earliest {
            self.purges.note_held(earliest);
        }
    }

    /// Where this replica still has traces of an erased value, if it has any.
    ///
    /// # Errors
    /// As [`Executor::read`].
    pub fn erasing(&self) -> Result<Option<Erasing>, CheckpointError> {
        let erasure = self.read(|service| service.system_tables().erasure())?;
        Ok(erasure.and_then(|erasure| match erasure.scrubbed() {
            None => Some(Erasing::Sessions(erasure.seq)),
            Some(seq) => (Some(seq) > self.purges.finished).then_some(Erasing::Files(seq)),
        }))
    }

    /// A state is durable, and the stored chunks of earlier states are gone unless a transfer is under way. `rewritten`
    /// is the purge before which the saver has no file any more.
    pub(super) fn go_on_purging(&mut self, newest: &Snapshot, rewritten: Option<Seq>) -> Result<(), ExecutorError> {
        let purges = &mut self.purges;
        if let Some(clean) = scrubbed(newest).filter(|clean| Some(*clean) > purges.finished) {
            if clean <= purges.earliest_held {
                purges.rewritten = Some(clean);
            } else if self.incoming.is_none() && clean <= self.keep_from {
                // A transfer or an earlier checkpoint could bring the value back into the new files.
                purges.current = Some(clean);
            }
        }
        if purges.current.is_some() && purges.current == rewritten {
            purges.rewritten = rewritten;
        }
        if let Some((log, seq)) = purges.log.as_ref().zip(purges.current.max(purges.rewritten)) {
            log.request(seq);
        }
        self.end_purge_if_done()?;
        if self.purges.current.is_none() {
            return Ok(());
        }
        let is_old = |seq: &Seq| self.durable.get(seq).is_some_and(|state| is_superseded(state, newest));
        self.served.retain(|_, served| !served.iter().any(is_old));
        self.trim();
        Ok(())
    }

    /// Ends the purge for which the states are rewritten, if the log is, too.
    pub(super) fn end_purge_if_done(&mut self) -> Result<(), ExecutorError> {
        let Some(seq) = self.purges.rewritten else { return Ok(()) };
        let is_log_clean = match &self.purges.log {
            Some(log) => log.is_done(seq),
            // An unused folder has no log until one is named.
            None => seq <= self.purges.earliest_held,
        };
        if !is_log_clean {
            return Ok(());
        }
        match self.purges.finish(&self.disk, seq) {
            // It is tried again later.
            Err(error) if error.is_for_want_of_room() => Ok(()),
            finished => Ok(finished.map_err(CheckpointError::Disk)?),
        }
    }
}

#[cfg(test)]
mod tests;
