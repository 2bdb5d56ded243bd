//! Memory for long answers: ranges in several pieces, and the events of a revision that changes very many keys.
//!
//! These may take gigabytes, so they have a pool of their own, and never take the [room](crate::memory) of other calls.

use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;
use tonic::Status;

/// Bytes of one answer, at most: gRPC's clients take no longer message.
pub(crate) const ANSWER_BYTES_MAX: usize = i32::MAX as usize;
/// An answer with more bytes is a long one.
pub(crate) const SHORT_BYTES_MAX: usize = 4 << 20;
/// How long an answer waits for room, if it can wait.
const PATIENCE: Duration = Duration::from_secs(60);
/// Bytes that one permit stands for.
const UNIT: usize = 1 << 10;

/// The memory that all long answers share.
#[derive(Clone, Debug)]
pub(crate) struct Pool {
    permits: Arc<Semaphore>,
    bytes: usize,
}

/// A part of the pool, until this is dropped.
#[derive(Debug, Default)]
pub(crate) struct Share(Option<OwnedSemaphorePermit>);

impl Pool {
    pub(crate) fn new(bytes: usize) -> Self {
        Self { permits: Arc::new(Semaphore::new(bytes / UNIT)), bytes }
    }

    /// Adds bytes to a share, or fails at once. Answers that grow must not wait, or they could all wait for each other.
    pub(crate) fn add(&self, share: &mut Share, bytes: usize) -> Result<(), Status> {
        let more = self.permits.clone().try_acquire_many_owned(permits(bytes)).map_err(|_| self.is_full())?;
        match &mut share.0 {
            Some(taken) => taken.merge(more),
            None => share.0 = Some(more),
        }
        Ok(())
    }

    /// Waits for a share whose size is known.
    pub(crate) async fn wait_for(&self, bytes: usize) -> Result<Share, Status> {
        if bytes > self.bytes {
            return Err(self.is_full());
        }
        let taken = timeout(PATIENCE, self.permits.clone().acquire_many_owned(permits(bytes))).await;
        taken.ok().and_then(Result::ok).map(|taken| Share(Some(taken))).ok_or_else(|| self.is_full())
    }

    /// Whether so many bytes fit once nobody else has a share.
    pub(crate) fn could_hold(&self, bytes: usize) -> bool {
        bytes <= self.bytes
    }

    pub(crate) fn is_full(&self) -> Status {
        let most = self.bytes >> 20;
        Status::resource_exhausted(format!(
            "etcdserver: too many requests: the long answers of a gateway take at most {most} MiB together; try again, \
             or ask for fewer keys"
        ))
    }
}

fn permits(bytes: usize) -> u32 {
    u32::try_from(bytes.div_ceil(UNIT)).unwrap_or(u32::MAX)
}

/// The refusal of an answer beyond [`ANSWER_BYTES_MAX`].
pub(crate) fn too_long() -> Status {
    Status::resource_exhausted(
        "synod: the answer is too large: a message of gRPC has at most 2 GiB; ask for fewer keys",
    )
}
