//! Lets another thread ask that a compaction of the log leave none of its earlier bytes behind.
//!
//! A segment is reused without being overwritten, so a record that was discarded can stay in its file for long.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use synod_kernel::Seq;

/// The requests to one log, each of which is known by a batch. Clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Wipe(Arc<Batches>);

#[derive(Debug, Default)]
struct Batches {
    requested: AtomicU64,
    done: AtomicU64,
}

impl Wipe {
    /// Makes the next compaction wipe the log, unless a compaction has done so for this batch.
    pub(crate) fn request(&self, seq: Seq) {
        self.0.requested.fetch_max(seq.get(), Ordering::SeqCst);
    }

    /// Whether a compaction that began after this request has ended.
    pub(crate) fn is_done(&self, seq: Seq) -> bool {
        self.0.done.load(Ordering::SeqCst) >= seq.get()
    }

    /// The request that a compaction has to carry out if it begins now.
    pub(super) fn pending(&self) -> Option<Seq> {
        Some(Seq::new(self.0.requested.load(Ordering::SeqCst))).filter(|seq| !self.is_done(*seq))
    }

    /// Notes that the compaction which carried out the request for `seq` has ended.
    pub(super) fn note_done(&self, seq: Seq) {
        self.0.done.store(seq.get(), Ordering::SeqCst);
    }
}
