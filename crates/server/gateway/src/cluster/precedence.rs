//! Lets an operation that the store has postponed go ahead of the gateway's other operations.
//!
//! The store postpones a large operation if its client has had its share of the batch. The next attempt is a new
//! request, which a faulty primary could put behind the gateway's other operations again and again. So an operation
//! that has been postponed for long is sent while no other operation is under way.

use super::executor::POSTPONED;
use crate::backend::BackendError;
use std::time::Duration;
use synod_etcd::Answer;
use tokio::sync::{Mutex, RwLock};
use tokio::time::Instant;

/// For how long an operation is sent together with others. A burst of large operations ends sooner in that way, because
/// many of them fit into one batch.
const PATIENCE: Duration = Duration::from_secs(5);

/// Decides when an attempt may be sent. Both locks serve their callers in the order in which they have come.
#[derive(Default)]
pub(super) struct Precedence {
    /// Attempts share this lock, except for those that are sent alone.
    under_way: RwLock<()>,
    /// Only one postponed operation waits for that lock, so that other operations get a turn between two of them.
    postponed: Mutex<()>,
}

impl Precedence {
    /// Makes attempts until one is not postponed. The caller bounds the wait by its timeout.
    pub(super) async fn until_executed<F>(&self, attempt: impl Fn() -> F) -> Result<Answer, BackendError>
    where
        F: Future<Output = Result<Answer, BackendError>>,
    {
        let begun = Instant::now();
        while begun.elapsed() < PATIENCE {
            let _shared = self.under_way.read().await;
            let answer = attempt().await?;
            if answer != POSTPONED {
                return Ok(answer);
            }
        }
        let _turn = self.postponed.lock().await;
        let _alone = self.under_way.write().await;
        // Operations whose callers have left can still be under way, and so can those of other programs with this key.
        loop {
            let answer = attempt().await?;
            if answer != POSTPONED {
                return Ok(answer);
            }
        }
    }
}

#[cfg(test)]
mod tests;
