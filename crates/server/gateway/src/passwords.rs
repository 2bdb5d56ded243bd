//! Hashes passwords: slowly, so that who steals the hashes guesses slowly, and few at a time, so that logins leave the
//! processors to others. Users take turns, so whoever guesses the password of one delays no other.

use crate::responses::refused;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::{Mutex, PoisonError, Weak};
use std::thread::available_parallelism;
use synod_etcd::Error;
use tokio::sync::Semaphore;
use tonic::Status;

/// How slowly: 2 to the power of this rounds, as in etcd. Its clients wait two seconds for a login.
pub(crate) const COST: u32 = 10;
/// Logins of one user that wait, at most: some twenty seconds of work. Further ones are refused.
const WAITING_MAX: usize = 256;
/// Bytes of a password that the hash function takes, at most.
pub(crate) const PASSWORD_BYTES_MAX: usize = 72;

pub(crate) struct Passwords {
    turns: Arc<Semaphore>,
    /// How many turns there are, and how many of them one user may have or wait for.
    width: usize,
    /// Where the logins of each user wait, by the hash of its password, as long as there are any.
    queues: Mutex<BTreeMap<Bytes, Weak<Semaphore>>>,
}

impl Default for Passwords {
    fn default() -> Self {
        let processors = available_parallelism().map_or(1, usize::from);
        let width = (processors / 2).max(1);
        Self { turns: Arc::new(Semaphore::new(width)), width, queues: Mutex::default() }
    }
}

impl Passwords {
    /// The hash of a new password, with a salt of its own.
    pub(crate) async fn hash(&self, password: String) -> Result<Bytes, Status> {
        if password.len() > PASSWORD_BYTES_MAX {
            return Err(Status::invalid_argument(format!("synod: a password has at most {PASSWORD_BYTES_MAX} bytes")));
        }
        let hash = self.in_turn(move || bcrypt::hash(password, COST)).await?;
        hash.map(Bytes::from).map_err(|error| Status::internal(format!("synod: cannot hash the password: {error}")))
    }

    /// Checks the password that a user has given.
    pub(crate) async fn is_right(&self, password: String, hash: Bytes) -> Result<bool, Status> {
        let queue = self.queue_of(&hash).ok_or_else(|| refused(Error::TooManyRequests))?;
        let _first = queue.acquire().await.expect("nobody closes it");
        let is_right = move || {
            let hash = str::from_utf8(&hash).unwrap_or_default();
            // The hash function would ignore what follows.
            password.len() <= PASSWORD_BYTES_MAX && bcrypt::verify(password, hash).unwrap_or(false)
        };
        self.in_turn(is_right).await
    }

    /// The queue of the user with this hash, unless it is full.
    fn queue_of(&self, hash: &Bytes) -> Option<Arc<Semaphore>> {
        let mut queues = self.queues.lock().unwrap_or_else(PoisonError::into_inner);
        queues.retain(|_, queue| queue.strong_count() > 0);
        let known = queues.entry(hash.clone()).or_default();
        let queue = known.upgrade().unwrap_or_else(|| Arc::new(Semaphore::new(self.width)));
        *known = Arc::downgrade(&queue);
        (Arc::strong_count(&queue) <= WAITING_MAX).then_some(queue)
    }

    async fn in_turn<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> Result<T, Status> {
        let turn = self.turns.clone().acquire_owned().await.expect("nobody closes it");
        let work = tokio::task::spawn_blocking(move || {
            // It takes a processor also if nobody waits for it any more.
            let _turn = turn;
            work()
        });
        work.await.map_err(|_| Status::unavailable("etcdserver: server stopped"))
    }
}

#[cfg(test)]
mod tests;
