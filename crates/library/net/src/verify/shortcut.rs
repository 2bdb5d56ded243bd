//! The fast path that bypasses the verification threads, for small frames that have no other frame ahead of them.
//!
//! Waking a thread takes longer than checking a vote. So the protocol's thread verifies such frames itself, each just
//! before it is needed: a vote that has become needless by then is not verified at all. It does so only for a part of
//! its time. Further frames wait in the lanes of the verification threads.

use super::pool::{Content, Job, Queued};
use crate::transport::Bucket;
use std::sync::{Mutex, PoisonError};
use synod_kernel::Signature;
use tokio::sync::mpsc;
use tokio::time::Instant;

/// Bytes of a frame that may take the fast path, at most.
const FRAME_BYTES_MAX: usize = 1024;
/// Frames that wait for the protocol's thread, at most.
const WAITING_MAX: usize = 16;
/// Signatures in a second, at most: about a fifth of the thread's time.
const CHECKS_PER_SECOND: u32 = 10_000;

/// The queue of the fast path, and the limit on the rate of signatures that it accepts.
pub(super) struct Shortcut {
    frames: mpsc::Sender<Queued>,
    checks: Mutex<Bucket>,
}

impl Shortcut {
    pub(super) fn new() -> (Self, mpsc::Receiver<Queued>) {
        let (frames, waiting) = mpsc::channel(WAITING_MAX);
        (Self { frames, checks: Mutex::new(Bucket::new(CHECKS_PER_SECOND, Instant::now())) }, waiting)
    }

    /// Reserves a slot in the queue for this frame, if it is small and the protocol's thread has time for it.
    pub(super) fn admit(&self, job: &Job, now: Instant) -> Option<mpsc::Permit<'_, Queued>> {
        // The frame is not decoded yet, so a message is charged for as many signatures as fit into it.
        let checks_max = match job.content {
            _ if job.body.len() > FRAME_BYTES_MAX => return None,
            Content::Request => 1,
            Content::Message => u32::try_from(job.body.len() / size_of::<Signature>()).ok()?.max(1),
        };
        let mut checks = self.checks.lock().unwrap_or_else(PoisonError::into_inner);
        let permit = self.frames.try_reserve().ok()?;
        if !checks.wait(now).is_zero() {
            return None;
        }
        checks.take_many(checks_max, now);
        Some(permit)
    }
}
