//! Tells a person how far a long command has come.

use crate::stderr::tell;
use std::fmt::Display;
use std::io::{self, IsTerminal};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

/// From one line to the next. A command that is quicker says nothing.
pub(crate) const APART: Duration = Duration::from_secs(2);

/// Lines about the progress of one command, on standard error.
pub(crate) struct ProgressLines {
    /// When the next line is due. `None` if nobody watches.
    due: Option<Instant>,
}

impl ProgressLines {
    pub(crate) fn new() -> Self {
        // Cron mails whatever a job writes to standard error, so only a person is told that all is well.
        Self { due: io::stderr().is_terminal().then(|| Instant::now() + APART) }
    }

    /// Whether a person reads the lines.
    pub(crate) fn is_watched(&self) -> bool {
        self.due.is_some()
    }

    /// Prints this line, unless the last one is recent.
    pub(crate) fn tell(&mut self, line: impl Display) {
        if self.take_turn(Instant::now()) {
            tell!("{line}");
        }
    }

    fn take_turn(&mut self, now: Instant) -> bool {
        let is_due = self.due.is_some_and(|due| due <= now);
        if is_due {
            self.due = Some(now + APART);
        }
        is_due
    }
}

/// Runs work that prints nothing and cannot count its steps, and tells a person meanwhile what the command is `doing`.
pub(crate) fn during<T>(doing: &str, work: impl FnOnce() -> T) -> T {
    if !ProgressLines::new().is_watched() {
        return work();
    }
    let begun = Instant::now();
    thread::scope(|scope| {
        // The sender is dropped when the work ends or panics.
        let (_working, ended) = mpsc::channel::<()>();
        scope.spawn(move || {
            while ended.recv_timeout(APART) == Err(RecvTimeoutError::Timeout) {
                tell!("{doing}: {} s so far", begun.elapsed().as_secs());
            }
        });
        work()
    })
}

#[cfg(test)]
mod tests;
