//! Notices that the cluster answers from before what it has answered already, as after all replicas were put back to
//! older copies.
//!
//! Each answer is compared with what was proved before its question was sent, so answers may arrive in any order. The
//! mark is shared with the other programs of the client's folder, and with the next start, through [`NewestFile`].

use super::CallError;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;
use synod_client_logic::Outcome;
use synod_folders::{ClientFolder, NewestFile, Proved};
use synod_kernel::Seq;
use tokio::sync::mpsc;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

/// The file is written at most once in this time.
const SAVES_APART: Duration = Duration::from_secs(1);

/// How far the cluster was proved to have come. Clones share it.
#[derive(Clone, Debug)]
pub(crate) struct History(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    mark: Mutex<Mark>,
    file: NewestFile,
    /// Wakes the task that writes the file.
    news: mpsc::Sender<()>,
}

#[derive(Debug)]
struct Mark {
    proved: Proved,
    /// Without news nothing is written, so a file that the operator has removed stays away.
    is_unsaved: bool,
}

impl History {
    /// Reads the folder's file, and keeps it up to date on the current runtime.
    pub(crate) fn open(folder: &ClientFolder) -> Self {
        let file = NewestFile::of(folder);
        let (news, awaited) = mpsc::channel(1);
        let shared = Arc::new(Shared { mark: Mutex::new(Mark { proved: file.read(), is_unsaved: false }), file, news });
        tokio::spawn(keep(Arc::downgrade(&shared), awaited));
        Self(shared)
    }

    /// What the answer to a question that is sent now has to reach. Fails once the cluster has fallen behind.
    pub(crate) fn begin(&self) -> Result<Proved, CallError> {
        let proved = self.0.mark().proved;
        if proved.is_behind() { Err(CallError::FallenBehind { batch: proved.seq().get() }) } else { Ok(proved) }
    }

    /// Takes the outcome of a request that was signed after [`History::begin`] had returned `before`.
    pub(crate) fn ordered(&self, before: Proved, outcome: &Outcome) -> Result<(), CallError> {
        match outcome {
            Outcome::Committed { seq, .. } => self.executed(before, *seq),
            Outcome::Rejected(_) | Outcome::Unavailable | Outcome::Unknown => Ok(()),
        }
    }

    /// Takes an answer that was read from a state which includes the batch at `seq`.
    pub(crate) fn read(&self, before: Proved, seq: Seq) -> Result<(), CallError> {
        if seq < before.seq() { self.fall_behind(before) } else { self.add(Proved::new(seq, 0)) }
    }

    fn executed(&self, before: Proved, seq: Seq) -> Result<(), CallError> {
        if before.admits_execution(seq) { self.add(Proved::new(seq, 0)) } else { self.fall_behind(before) }
    }

    fn fall_behind(&self, before: Proved) -> Result<(), CallError> {
        let refusal = self.add(before.found_behind());
        // No caller may hear of the loss while a new start would not know of it.
        self.0.save();
        refusal
    }

    fn add(&self, new: Proved) -> Result<(), CallError> {
        let mut mark = self.0.mark();
        let both = mark.proved.and(new);
        if !mark.proved.is_behind() && both != mark.proved {
            *mark = Mark { proved: both, is_unsaved: true };
            // If the channel is full, the task is woken already.
            let _ = self.0.news.try_send(());
        }
        drop(mark);
        self.begin().map(drop)
    }
}

impl Shared {
    fn mark(&self) -> MutexGuard<'_, Mark> {
        self.mark.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Writes what is new to the file, and learns what other programs have written there.
    fn save(&self) {
        let mut mark = self.mark();
        if mark.is_unsaved {
            // The lock is held meanwhile, so that an older mark never replaces a newer one.
            *mark = Mark { proved: self.file.add(mark.proved), is_unsaved: false };
        }
    }
}

impl Drop for Shared {
    fn drop(&mut self) {
        self.save();
    }
}

/// Saves the news until the last clone of the client is dropped.
async fn keep(shared: Weak<Shared>, mut news: mpsc::Receiver<()>) {
    while news.recv().await.is_some() {
        sleep(SAVES_APART).await;
        let Some(shared) = shared.upgrade() else { return };
        // Fails only when the runtime ends.
        let _ = spawn_blocking(move || shared.save()).await;
    }
}

#[cfg(all(test, feature = "testing"))]
mod tests;
