//! Notices that a state in memory has become much smaller than its files, so that the saver writes a new base.
//!
//! Changes alone would lead to a base only after many further writes, and a store in which nobody writes would keep the
//! space of its deleted keys for ever.

use super::saver::{Save, size};
use crate::Disk;
use crate::checkpoint::CheckpointStore;
use synod_state::map::stored::InStore;

/// A state has shrunk when it has lost a quarter of its size, and this many bytes besides.
const SLACK_BYTES: u64 = 8 << 20;
/// Checkpoints after which the saver gives up, because the disk seems to have no room for a base.
const CHECKPOINTS_MAX: u32 = 64;

/// How large the state has been, and whether its files are being replaced.
pub(super) struct Shrinking {
    /// The largest size of the state since it has last shrunk.
    largest_bytes: u64,
    /// The first checkpoint of the smaller state, as long as earlier files are left.
    since: Option<u64>,
    checkpoints_left: u32,
}

impl Shrinking {
    /// Begins with the files of an earlier process, which take up to twice the size of their state.
    pub(super) fn of<D: Disk>(store: &CheckpointStore<D>) -> Self {
        Self { largest_bytes: store.newest_bytes() / 2, since: None, checkpoints_left: 0 }
    }

    /// Looks at the state that is saved next, and returns whether it has shrunk.
    pub(super) fn note(&mut self, save: &Save) -> bool {
        let bytes = size(&save.state);
        let has_shrunk = self.largest_bytes > bytes + bytes / 3 + SLACK_BYTES && !save.state.map().is_stored();
        if has_shrunk {
            *self = Self { largest_bytes: bytes, since: Some(save.seq.get()), checkpoints_left: CHECKPOINTS_MAX };
        }
        self.largest_bytes = self.largest_bytes.max(bytes);
        has_shrunk
    }

    /// The checkpoint from which on a base is wanted.
    pub(super) fn since(&self) -> Option<u64> {
        self.since
    }

    /// Counts a checkpoint that was saved, and returns whether further checkpoints are needed.
    pub(super) fn goes_on<D: Disk>(&mut self, store: &CheckpointStore<D>) -> bool {
        self.checkpoints_left = self.checkpoints_left.saturating_sub(1);
        let is_left = |since: &u64| self.checkpoints_left > 0 && store.sequences().any(|sequence| sequence < *since);
        self.since = self.since.filter(is_left);
        self.since.is_some()
    }
}
