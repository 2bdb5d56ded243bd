//! Reads files again that nobody needs at the moment, to learn that they are damaged while there is still another copy
//! of what they hold: in the memory of the running replica.
//!
//! These are the checkpoints, and the segments of the log that are not written any more. They are read a piece at a
//! time, and whoever asks for the pieces decides how fast. Nothing is written. While a file is read it may be removed,
//! or used for something else. So what looks damaged is read once more from its beginning, under the same name.
//!
//! A round ends with the records of a state on disk, in the order of their keys. Reading them mends what parity can.

use crate::checkpoint::{self, CheckpointError};
use crate::executor::on_disk::NewestOnDisk;
use crate::log::{self, LogError};
use crate::records::ReadGuard;
use crate::{Disk, DiskError, Failure, Identity};
use std::collections::VecDeque;
use std::fmt;
use std::sync::PoisonError;
use synod_kernel::Seq;

/// Bytes of keys and values that are read at once from a state on disk.
const RECORD_PIECE_BYTES: usize = 256 << 10;

/// Reads through the files of a folder, again and again.
pub struct Inspector<D: Disk> {
    disk: D,
    identity: Identity,
    /// The owner of the log, which names its epoch.
    log: Identity,
    /// The files that are still to be read in this round, the current one first; `None` between two rounds.
    names: Option<VecDeque<String>>,
    current: Option<File<D::File>>,
    /// Whether the current file looked damaged and is being read once more.
    is_suspect: bool,
    /// The newest state on disk, and the key from which it is still to be read in this round.
    records: Option<(NewestOnDisk, ReadGuard)>,
    next_key: Option<Vec<u8>>,
}

enum File<F> {
    Checkpoint(checkpoint::Inspection<F>),
    Segment(Box<log::Inspection<F>>),
}

/// What was seen by reading on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Inspected {
    /// So many bytes are as they were written.
    Intact(usize),
    /// A file is damaged.
    Damaged(Damage),
    /// All files were read.
    Finished,
}

/// A file that is not as it was written, or cannot be read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Damage {
    /// The name of the file.
    pub file: String,
    /// The checkpoint that it is, if it is one.
    pub checkpoint: Option<Seq>,
    /// What is wrong with it.
    pub reason: String,
}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} is damaged: {}", self.file, self.reason)
    }
}

/// Why a file cannot be read to its end.
enum ReadFailure {
    /// It does not exist any more.
    Gone,
    Damaged(String),
}

impl<D: Disk> Inspector<D> {
    /// Will read the files of this owner.
    pub fn new(disk: D, identity: Identity) -> Self {
        Self {
            disk,
            identity,
            log: identity,
            names: None,
            current: None,
            is_suspect: false,
            records: None,
            next_key: None,
        }
    }

    pub(crate) fn with_log_of(self, log: Option<Identity>) -> Self {
        Self { log: log.unwrap_or(self.log), ..self }
    }

    pub(crate) fn with_records(self, records: Option<(NewestOnDisk, ReadGuard)>) -> Self {
        Self { records, ..self }
    }

    /// The files of records that were mended from their parity since anybody last asked.
    pub fn take_repaired(&self) -> Vec<String> {
        self.records.as_ref().map(|(_, guard)| guard.take_repaired()).unwrap_or_default()
    }

    /// Reads the next piece, of some ten kilobytes. After the end of a round the next one begins.
    pub fn read_on(&mut self) -> Inspected {
        let Some(names) = &self.names else {
            return match self.disk.list() {
                Ok(names) => {
                    self.names = Some(names.into());
                    self.next_key = Some(Vec::new());
                    Inspected::Intact(0)
                }
                Err(error) => {
                    self.names = Some(VecDeque::new());
                    Inspected::Damaged(Damage { file: error.file, checkpoint: None, reason: error.failure.to_string() })
                }
            };
        };
        let Some(file) = names.front().cloned() else {
            return self.read_records().unwrap_or_else(|| {
                self.names = None;
                Inspected::Finished
            });
        };
        match self.read(&file) {
            Ok(Some(bytes)) => return Inspected::Intact(bytes),
            Err(ReadFailure::Damaged(_)) if !self.is_suspect => {
                // The file may have been removed or reused while it was read, so it is read once more.
                self.current = None;
                self.is_suspect = true;
                return Inspected::Intact(0);
            }
            Ok(None) | Err(ReadFailure::Gone) => self.leave(),
            Err(ReadFailure::Damaged(reason)) => {
                self.leave();
                let checkpoint = checkpoint::sequence_of(&file).map(Seq::new);
                return Inspected::Damaged(Damage { file, checkpoint, reason });
            }
        }
        Inspected::Intact(0)
    }

    /// Reads the next entries of the state on disk; `None` if there are none.
    fn read_records(&mut self) -> Option<Inspected> {
        let (from, (shown, guard)) = self.next_key.take().zip(self.records.as_ref())?;
        let (seq, state) = shown.lock().unwrap_or_else(PoisonError::into_inner).clone()?;
        let mut bytes = 0;
        let is_beyond = |(key, value): &synod_state::map::Entry<'_>| {
            let is_beyond = bytes >= RECORD_PIECE_BYTES;
            bytes += key.len() + value.len();
            is_beyond
        };
        let (file, reason) = match guard.run(|| state.scan(&from, None).find(is_beyond)) {
            Ok(next) => {
                self.next_key = next.map(|(key, _)| key.into_owned());
                return Some(Inspected::Intact(bytes));
            }
            Err(CheckpointError::Damaged { file, offset }) => (file, ReadFailure::reason_at(offset)),
            Err(error) => (crate::RECORDS_PREFIX.to_owned(), error.to_string()),
        };
        Some(Inspected::Damaged(Damage { file, checkpoint: Some(seq), reason }))
    }

    /// Goes on to the next file.
    fn leave(&mut self) {
        self.current = None;
        self.is_suspect = false;
        if let Some(names) = &mut self.names {
            names.pop_front();
        }
    }

    /// Opens a file, or reads its next piece; `None` if there is nothing more to read.
    fn read(&mut self, name: &str) -> Result<Option<usize>, ReadFailure> {
        match &mut self.current {
            Some(File::Checkpoint(file)) => Ok(file.read_on()?),
            Some(File::Segment(file)) => Ok(file.read_on()?),
            None => {
                let checkpoint = checkpoint::Inspection::open(&self.disk, self.identity, name)?;
                self.current = match checkpoint {
                    Some(file) => Some(File::Checkpoint(file)),
                    None => log::Inspection::open(&self.disk, self.log, name)?.map(Box::new).map(File::Segment),
                };
                Ok(self.current.is_some().then_some(0))
            }
        }
    }
}

impl From<DiskError> for ReadFailure {
    fn from(error: DiskError) -> Self {
        if error.failure == Failure::NotFound { Self::Gone } else { Self::Damaged(error.failure.to_string()) }
    }
}

impl From<CheckpointError> for ReadFailure {
    fn from(error: CheckpointError) -> Self {
        match error {
            CheckpointError::Disk(error) => error.into(),
            CheckpointError::Damaged { offset, .. } => Self::at(offset),
            other => Self::Damaged(other.to_string()),
        }
    }
}

impl From<LogError> for ReadFailure {
    fn from(error: LogError) -> Self {
        match error {
            LogError::Disk(error) => error.into(),
            LogError::Damaged { offset, .. } => Self::at(offset),
            other => Self::Damaged(other.to_string()),
        }
    }
}

impl ReadFailure {
    fn at(offset: u64) -> Self {
        Self::Damaged(Self::reason_at(offset))
    }

    fn reason_at(offset: u64) -> String {
        format!("at offset {offset} it is not as it was written")
    }
}

#[cfg(test)]
mod tests;
