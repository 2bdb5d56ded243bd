//! Copies the evidence that a protocol finds into files, which outlast its log.
//!
//! Each file is written by a thread of its own, so there are at most as many threads as replicas. The writer waits for
//! them when its epoch ends, which is before the next epoch removes the log. No failure here stops the replica.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::Duration;
use synod_folders::{EvidenceFolder, ReplicaFolder};
use synod_handover::evidence::{EvidenceFile, EvidenceId};
use synod_kernel::ReplicaId;

/// The pause before a write that has failed is tried again.
const RETRY: Duration = Duration::from_secs(10);

/// Keeps the evidence of one epoch. Dropping it waits until each file is durable or has failed a last time.
pub(super) struct EvidenceWriter {
    folder: Arc<ReplicaFolder>,
    /// Each thread, and what tells it by being dropped that the epoch ends.
    writers: Vec<(JoinHandle<()>, Sender<Infallible>)>,
}

impl EvidenceWriter {
    /// For the newest epoch in this folder.
    pub(super) fn new(folder: Arc<ReplicaFolder>) -> Self {
        Self { folder, writers: Vec::new() }
    }

    /// Begins to write the file with this encoded evidence.
    pub(super) fn keep(&mut self, culprit: ReplicaId, evidence: Vec<u8>) {
        let folder = self.folder.clone();
        let (end, ended) = mpsc::channel();
        let id = EvidenceId { epoch: folder.chain().epoch(), position: culprit.get() };
        match thread::Builder::new().name("evidence".to_owned()).spawn(move || write(&folder, id, evidence, &ended)) {
            Ok(writer) => self.writers.push((writer, end)),
            Err(error) => tracing::warn!("evidence {id} is only in the log, because no thread can be started: {error}"),
        }
    }
}

impl Drop for EvidenceWriter {
    fn drop(&mut self) {
        for (writer, end) in self.writers.drain(..) {
            drop(end);
            if writer.join().is_err() {
                tracing::error!("the thread that writes evidence panicked");
            }
        }
    }
}

fn write(replica: &ReplicaFolder, id: EvidenceId, evidence: Vec<u8>, ended: &Receiver<Infallible>) {
    let folder = EvidenceFolder::of(replica.path());
    let file = EvidenceFile::new(replica.chain(), evidence.into()).render();
    let mut kept = folder.keep(id, &file);
    if let Err(error) = &kept {
        tracing::warn!("{error}; evidence {id} is only in the log until this file can be written");
    }
    // The end of the epoch cuts the pause short, and leaves one more attempt.
    let mut is_last = false;
    while kept.is_err() && !is_last {
        is_last = ended.recv_timeout(RETRY) == Err(RecvTimeoutError::Disconnected);
        kept = folder.keep(id, &file);
    }
    match kept {
        Ok(()) => tracing::info!("evidence {id} is kept in {}", folder.path(id).display()),
        Err(error) => tracing::warn!("{error}; this replica loses evidence {id} when its epoch ends"),
    }
}
