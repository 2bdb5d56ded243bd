//! Tells the operator and the replica's own client how far the replica is with an erasure.
//!
//! The replicated state has the rules for the sessions, and the executor purges the files. Both need batches, which
//! nobody else orders in an idle cluster.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Instant;
use synod_governance::SCRUB_DELAY;
use synod_storage::Erasing;

/// What is left to do of an erasure, and since when.
#[derive(Debug, Default)]
pub(crate) struct ErasureProgress {
    left: Mutex<Option<(Erasing, Instant)>>,
    /// Whether the replica fetches a state. No purge begins meanwhile, and requests would only move its target.
    is_fetching: AtomicBool,
    /// Whether the saver is moving expired records. Further checkpoints would not hasten that.
    is_moving: AtomicBool,
}

impl ErasureProgress {
    /// Takes what the executor says of the data folder `data`. Returns whether that is news.
    pub(crate) fn note(&self, erasing: Option<Erasing>, data: &Path) -> bool {
        let mut known = self.left.lock().unwrap_or_else(PoisonError::into_inner);
        if known.map(|(before, _)| before) == erasing {
            return false;
        }
        *known = erasing.map(|erasing| (erasing, Instant::now()));
        drop(known);
        match erasing {
            Some(Erasing::Sessions(seq)) => tracing::info!("batch {seq} has erased a value; the sessions forget it"),
            Some(Erasing::Files(_)) => tracing::info!("the files are written anew, to be rid of an erased value"),
            None => tell_of_end(data),
        }
        true
    }

    /// Takes how many entries the state has that the replica fetches; 0 if it fetches none.
    pub(crate) fn note_transfer(&self, entries: u64) {
        self.is_fetching.store(entries > 0, Ordering::Relaxed);
    }

    /// Takes whether the saver has expired records to move before the next checkpoint.
    pub(crate) fn note_moving(&self, is_moving: bool) {
        self.is_moving.store(is_moving, Ordering::Relaxed);
    }

    /// Whether the sessions or the files of this replica may still have an erased value.
    pub(crate) fn is_pending(&self) -> bool {
        self.get().is_some()
    }

    /// What needs requests of the replica's client now.
    pub(crate) fn due(&self) -> Option<Erasing> {
        let (erasing, since) = self.get()?;
        let is_due = match erasing {
            _ if self.is_fetching.load(Ordering::Relaxed) => false,
            Erasing::Sessions(_) => since.elapsed() >= SCRUB_DELAY,
            Erasing::Files(_) => !self.is_moving.load(Ordering::Relaxed),
        };
        is_due.then_some(erasing)
    }

    fn get(&self) -> Option<(Erasing, Instant)> {
        *self.left.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Names the damaged files, which only an operator may remove, because they can be the last copy of a state.
fn tell_of_end(data: &Path) {
    tracing::info!("the erasure is finished: the sessions, the log and the checkpoints are rid of the value");
    let path = data.join(crate::replica::DAMAGED_FOLDER);
    if path.exists() {
        tracing::warn!("{} may still have the erased value; remove it if the cluster is healthy", path.display());
    }
}
