//! Limits how many commands use a client's folder at once. A replica accepts 64 connections of one client; another one
//! replaces an existing connection, whose command then has to reconnect. A hundred commands at once would do little
//! else than reconnect.
//!
//! A turn is a lock on one of several files in the folder. The system releases it however the process ends. The limit
//! is not enforced: if the folder cannot be written, or no lock becomes free in time, the command goes on without a
//! turn.

use std::fs::{File, TryLockError};
use std::path::Path;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Commands at once: well below the replicas' limit, because copies of the folder may be used on other machines.
const TURNS: usize = 32;
/// How long to wait before trying again.
const PAUSE: Duration = Duration::from_millis(20);

/// A turn, held until it is dropped.
#[derive(Debug)]
pub(super) struct Turn {
    #[allow(dead_code, reason = "held, not read")]
    lock: Option<File>,
}

impl Turn {
    /// Waits for a turn, for `timeout` at most.
    pub(super) async fn take(folder: &Path, timeout: Duration) -> Self {
        let until = Instant::now() + timeout;
        loop {
            match look(folder) {
                Some(turn) => return turn,
                None if Instant::now() >= until => return Self { lock: None },
                None => sleep(PAUSE).await,
            }
        }
    }
}

/// Takes a free turn; `None` if all are taken. If no file can be locked at all, returns a turn without a lock, so that
/// nobody waits in vain.
fn look(folder: &Path) -> Option<Turn> {
    let mut is_taken = false;
    for number in 0..TURNS {
        let Ok(file) = File::create(folder.join(format!("turn-{number}.lock"))) else { continue };
        match file.try_lock() {
            Ok(()) => return Some(Turn { lock: Some(file) }),
            Err(TryLockError::WouldBlock) => is_taken = true,
            Err(TryLockError::Error(_)) => {}
        }
    }
    (!is_taken).then_some(Turn { lock: None })
}

#[cfg(test)]
mod tests;
