//! Writes to standard error, which receives everything that is not a result.
//!
//! A line that cannot be written never ends the process. The reader may be gone, the disk may be full, or the terminal
//! may be closed; `eprintln!` would panic. Such a line is dropped and counted, and the next line that can be written is
//! preceded by the count. A replica also does not wait long for a slow reader: a pager, or a terminal after Ctrl-S,
//! reads nothing until its user continues, and a blocking write would stop the replica for as long.
//!
//! `tracing-appender` would lose lines. It queues them for a thread, so a process that aborts or dies of a signal loses
//! its last lines, which say why. It also does not count the lines whose write fails.

use crate::logging::LogFormat;
use crate::output::{Layout, escaped};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use std::fmt::Display;
use std::io::{self, ErrorKind, Stderr, Write};
use std::os::fd::AsFd;
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// How long a replica waits until a line can be written; not at all if the line before was dropped.
const WRITE_TIMEOUT: Duration = Duration::from_millis(200);
/// Bytes that can be written without blocking to a pipe that poll reports as writable: `PIPE_BUF` of Linux, see
/// pipe(7).
const PIECE_BYTES: usize = 4096;

static LINES: LazyLock<Mutex<Lines<Stderr>>> = LazyLock::new(|| Mutex::new(Lines::new(io::stderr(), None)));

fn lines() -> MutexGuard<'static, Lines<Stderr>> {
    LINES.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Writes one or more lines. Replaces `eprintln!`.
#[macro_export]
macro_rules! tell {
    ($($argument:tt)*) => { $crate::stderr::line(format_args!($($argument)*)) };
}
pub use tell;

/// Writes one or more lines, [`escaped`]. Formats `text` before taking the lock, so that a slow `Display` delays nobody
/// else.
pub fn line(text: impl Display) {
    let text = escaped(format!("{text}\n").as_bytes(), Layout::Lines);
    lines().write(text.as_bytes());
}

/// From now on, drops lines that cannot be written in time, and reports dropped lines in this format. For processes
/// that run a replica.
pub fn go_on_without_readers(format: LogFormat) {
    let mut lines = lines();
    lines.timeout = Some(WRITE_TIMEOUT);
    lines.format = format;
}

/// The writer, with the count of dropped lines.
struct Lines<W> {
    output: W,
    /// How long to wait until a line can be written; `None` to wait forever.
    timeout: Option<Duration>,
    format: LogFormat,
    /// Lines dropped since the last one that was written.
    left_out: u64,
    /// Whether the last line was written only in part.
    is_torn: bool,
}

impl<W: Write + AsFd> Lines<W> {
    fn new(output: W, timeout: Option<Duration>) -> Self {
        Self { output, timeout, format: LogFormat::Text, left_out: 0, is_torn: false }
    }

    fn write(&mut self, line: &[u8]) {
        let end: &[u8] = if self.is_torn { b"\n" } else { b"" };
        let text = [end, self.note().as_bytes(), line].concat();
        let timeout = if self.left_out > 0 { self.timeout.map(|_| Duration::ZERO) } else { self.timeout };
        let deadline = timeout.map(|timeout| Instant::now() + timeout);
        let mut rest = &text[..];
        while !rest.is_empty() {
            let piece = &rest[..rest.len().min(PIECE_BYTES)];
            let written = if self.is_writable(deadline) { self.output.write(piece) } else { Ok(0) };
            match written {
                Ok(count) if count > 0 => rest = &rest[count..],
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                // Another process that shares standard error made it non-blocking, and filled it between our poll and
                // our write.
                Err(error) if error.kind() == ErrorKind::WouldBlock && !is_over(deadline) => {}
                Ok(_) | Err(_) => {
                    self.left_out += 1;
                    self.is_torn |= rest.len() < text.len();
                    return;
                }
            }
        }
        self.left_out = 0;
        self.is_torn = false;
    }

    /// The report of dropped lines; empty if there are none.
    fn note(&self) -> String {
        match (self.left_out, self.format) {
            (0, _) => String::new(),
            (count, LogFormat::Text) => format!("lines that could not be written here: {count}\n"),
            (count, LogFormat::Json) => format!("{}\n", serde_json::json!({ "left_out": count, "place": "stderr" })),
        }
    }

    /// Waits until a write would not block, or would return an error.
    fn is_writable(&self, deadline: Option<Instant>) -> bool {
        let mut polled = [PollFd::new(&self.output, PollFlags::OUT)];
        loop {
            let left = deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
            let left = left.and_then(|left| Timespec::try_from(left).ok());
            match poll(&mut polled, left.as_ref()) {
                Ok(ready) => return ready > 0,
                Err(Errno::INTR) => {}
                // Some files, such as the terminals of some systems, do not support poll; then the write simply blocks.
                Err(_) => return true,
            }
        }
    }
}

fn is_over(deadline: Option<Instant>) -> bool {
    deadline.is_some_and(|deadline| Instant::now() >= deadline)
}

#[cfg(test)]
mod tests;
