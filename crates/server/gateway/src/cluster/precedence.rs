//! Lets an operation that the store has postponed go ahead of the gateway's other operations.
//!
//! The store postpones a large operation if its client has had its share of the batch. The next attempt is a new
//! request, which a faulty primary could put behind the gateway's other operations again and again. So an operation
//! that has been postponed for long is sent while no other operation is under way.

use super::Verdict;
use super::executor::POSTPONED;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Mutex, OwnedRwLockReadGuard, RwLock};
use tokio::time::Instant;

/// For how long an operation is sent together with others. A burst of large operations ends sooner in that way, because
/// many of them fit into one batch.
const PATIENCE: Duration = Duration::from_secs(5);

/// Decides when a request may be sent. Both locks serve their callers in the order in which they have come.
#[derive(Default)]
pub(super) struct Precedence {
    /// Requests share this lock, except for those that go ahead.
    under_way: Arc<RwLock<()>>,
    /// Only one postponed operation waits for that lock, so that other operations get a turn between two of them.
    postponed: Mutex<()>,
}

impl Precedence {
    /// Waits until an ordinary request may be sent. It counts as under way until this is dropped.
    pub(super) async fn share(&self) -> OwnedRwLockReadGuard<()> {
        self.under_way.clone().read_owned().await
    }

    /// Makes attempts until one is not postponed: first as ordinary requests, which [share](Precedence::share) the
    /// way, and then ahead of those. The caller bounds the wait by its timeout.
    pub(super) async fn until_executed<O, A>(&self, ordinary: impl Fn() -> O, ahead: impl Fn() -> A) -> Verdict
    where
        O: Future<Output = Verdict>,
        A: Future<Output = Verdict>,
    {
        let begun = Instant::now();
        while begun.elapsed() < PATIENCE {
            let answer = ordinary().await?;
            if answer != POSTPONED {
                return Ok(answer);
            }
        }
        let _turn = self.postponed.lock().await;
        let _alone = self.under_way.write().await;
        // Operations whose callers have left can still be under way, and so can those of other programs with this key.
        loop {
            let answer = ahead().await?;
            if answer != POSTPONED {
                return Ok(answer);
            }
        }
    }
}

#[cfg(test)]
mod tests;
