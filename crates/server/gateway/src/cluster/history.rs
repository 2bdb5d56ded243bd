//! Notices that the cluster answers from before what it has answered already, as after all replicas were put back to
//! older copies.
//!
//! Each answer is compared with what was proved *before its question was sent*, by batch and by revision, so answers
//! may arrive in any order. Only what f+1 replicas vouch for counts, so no faulty replica can raise the mark or fall
//! short of it. The mark is shared with the other programs of the client's folder, and with the next start, through
//! [`NewestFile`].

use crate::backend::BackendError;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use synod_etcd::Answer;
use synod_folders::{NewestFile, Proved};
use synod_kernel::Seq;
use tokio::sync::watch;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

/// How often the file is brought up to date, and read.
const SAVE: Duration = Duration::from_secs(1);

/// The cluster has lost what it had acknowledged.
#[derive(Clone, Debug, thiserror::Error)]
#[error(
    "the cluster has fallen behind batch {} and revision {}, which were proved to this client: acknowledged writes are \
     lost, as when all replicas are restored from old copies; {} records that. Stop all clients, and follow \
     \"The cluster has fallen behind\" in the manual",
    .proved.seq().get(),
    .proved.revision(),
    .file.display()
)]
pub struct FallenBehind {
    proved: Proved,
    file: PathBuf,
}

/// How far the cluster was proved to have come.
pub(super) struct History {
    /// Wakes its receivers only when the cluster falls behind.
    proved: watch::Sender<Proved>,
    file: NewestFile,
    /// Whether answers have proved more since the file was written.
    is_unsaved: AtomicBool,
}

impl History {
    pub(super) fn new(file: NewestFile) -> Self {
        Self { proved: watch::Sender::new(file.read()), file, is_unsaved: AtomicBool::new(false) }
    }

    /// What the answer to a question that is sent now has to reach.
    pub(super) fn begin(&self) -> Result<Proved, BackendError> {
        let proved = *self.proved.borrow();
        if proved.is_behind() { Err(BackendError::Behind) } else { Ok(proved) }
    }

    /// Explains that the cluster is behind, if it is.
    pub(super) fn check(&self) -> Result<(), FallenBehind> {
        let proved = *self.proved.borrow();
        if proved.is_behind() { Err(FallenBehind { proved, file: self.file.path().to_owned() }) } else { Ok(()) }
    }

    /// Takes the answers to a request that was ordered at `seq`. `before` is from [`History::begin`].
    pub(super) fn executed<'a>(
        &self,
        before: Proved,
        seq: Seq,
        answers: impl IntoIterator<Item = &'a Answer>,
    ) -> Result<(), BackendError> {
        if before.admits_execution(seq) { self.read(before, seq, answers) } else { self.fall_behind() }
    }

    /// Takes answers that were read from a state which includes the batch at `seq`.
    pub(super) fn read<'a>(
        &self,
        before: Proved,
        seq: Seq,
        answers: impl IntoIterator<Item = &'a Answer>,
    ) -> Result<(), BackendError> {
        if seq < before.seq() {
            return self.fall_behind();
        }
        let mut newest = before.revision();
        // An answer without a revision, such as a refusal, can only be judged by its batch.
        for revision in answers.into_iter().filter_map(Answer::revision) {
            let revision = revision.get().unsigned_abs();
            if revision < before.revision() {
                return self.fall_behind();
            }
            newest = newest.max(revision);
        }
        if self.add(Proved::new(seq, newest)) {
            self.is_unsaved.store(true, Ordering::Relaxed);
        }
        self.begin().map(drop)
    }

    /// Waits until the cluster is behind.
    pub(super) async fn falls_behind(&self) {
        // Fails only if the sender is gone, and `self` holds it.
        let _ = self.proved.subscribe().wait_for(|proved| proved.is_behind()).await;
    }

    /// Keeps the file up to date until the cluster is behind, and then says so.
    pub(super) async fn keep(self: Arc<Self>) {
        loop {
            tokio::select! {
                () = sleep(SAVE) => {}
                () = self.falls_behind() => {}
            }
            if let Err(behind) = self.check() {
                return tracing::error!("all calls are refused, because {behind}");
            }
            let history = self.clone();
            // Fails only when the runtime ends.
            let _ = spawn_blocking(move || history.save()).await;
        }
    }

    /// Writes what is new to the file, and learns what other programs have written there. Without news it writes
    /// nothing, so a file that the operator has removed stays away.
    pub(super) fn save(&self) {
        // The flag is cleared before the mark is read, so an answer that comes in between is saved the next time.
        let is_unsaved = self.is_unsaved.swap(false, Ordering::Relaxed);
        if let Ok(proved) = self.begin() {
            self.add(if is_unsaved { self.file.add(proved) } else { self.file.read() });
        }
    }

    fn fall_behind(&self) -> Result<(), BackendError> {
        if let Ok(proved) = self.begin() {
            // First, so that no client hears of it while a new start would not know.
            self.add(self.file.add(proved.found_behind()));
        }
        Err(BackendError::Behind)
    }

    /// Returns whether that is news.
    fn add(&self, new: Proved) -> bool {
        let mut is_news = false;
        self.proved.send_if_modified(|proved| {
            let before = std::mem::replace(proved, proved.and(new));
            is_news = before != *proved;
            before.is_behind() != proved.is_behind()
        });
        is_news
    }
}

#[cfg(test)]
mod tests;
