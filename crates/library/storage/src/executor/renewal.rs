//! Replaces a large full checkpoint by a new one, a little at a time.
//!
//! Writing a large state takes seconds. If no changes were saved meanwhile, the protocol would wait for its
//! checkpoints. So changes are saved as always, and after each save some of the next full checkpoint is written:
//! entries of the newest state, in the order of their keys. Of what was written earlier, only the changes are written
//! again. It is complete when the last key was reached, and then it is the full checkpoint of the newest state.

use crate::checkpoint::{CheckpointError, CheckpointStore, Draft};
use crate::{Disk, DiskFile};
use synod_state::map::Snapshot;

/// A full checkpoint that is being written.
pub(super) struct Renewal<F> {
    draft: Draft<F>,
    /// The draft has every entry of this state whose key is below `reached`.
    state: Snapshot,
    reached: Vec<u8>,
}

impl<F: DiskFile> Renewal<F> {
    /// Begins before the first key of a state.
    pub(super) fn begin<D: Disk<File = F>>(
        store: &mut CheckpointStore<D>,
        state: Snapshot,
    ) -> Result<Self, CheckpointError> {
        Ok(Self { draft: store.begin_draft()?, state, reached: Vec::new() })
    }

    /// Writes what has changed, and further entries of some `bytes`. `newest` is the state that was saved last. Returns
    /// `None` when the checkpoint is complete, and has replaced that one.
    pub(super) fn go_on<D: Disk<File = F>>(
        mut self,
        store: &mut CheckpointStore<D>,
        newest: &Snapshot,
        bytes: u64,
    ) -> Result<Option<Self>, CheckpointError> {
        // Keys from `reached` on are not in the draft yet, and will be written with their newest values.
        let changes = self.state.diff(newest).take_while(|(key, _)| *key < self.reached);
        store.extend_draft(&mut self.draft, changes)?;
        let mut entries = newest.range(&self.reached, None);
        let mut written = 0;
        let part = std::iter::from_fn(|| {
            if written >= bytes {
                return None;
            }
            let (key, value) = entries.next()?;
            written += (key.len() + value.len()) as u64;
            Some((key, Some(value)))
        });
        store.extend_draft(&mut self.draft, part)?;
        match entries.next() {
            Some((next, _)) => Ok(Some(Self { draft: self.draft, state: newest.clone(), reached: next.to_vec() })),
            None => store.finish_draft(self.draft, newest.root().0).map(|()| None),
        }
    }
}
