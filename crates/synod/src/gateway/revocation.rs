//! Tells a key that the replicas refuse for good from a key that they refuse for a moment.
//!
//! Replicas that restart together refuse a new client until they have replayed its registration.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// How long a refusal has to last until callers are told to give up.
const FINAL_AFTER: Duration = Duration::from_secs(30);
const LOOK: Duration = Duration::from_secs(1);

/// Whether the gateway's key counts as revoked. Clones share that.
#[derive(Clone, Default)]
pub(super) struct Revocation(Arc<AtomicBool>);

impl Revocation {
    pub(super) fn is_final(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    /// Never returns.
    pub(super) async fn watch(self, is_refused: impl Fn() -> bool) {
        let mut admitted = Instant::now();
        loop {
            if !is_refused() {
                admitted = Instant::now();
            }
            self.0.store(admitted.elapsed() >= FINAL_AFTER, Ordering::Relaxed);
            sleep(LOOK).await;
        }
    }
}
