//! The signals that ask a process to end.

use crate::replica::ShutdownHandle;
use std::future::pending;
use std::{fs, io, process, thread};
use tokio::signal::unix::{Signal, SignalKind, signal};

/// The exit code after a second signal: the one that a shell reports for a process ended by SIGINT.
pub const INTERRUPTED: i32 = 130;

/// The system gives no signal handlers, or no thread that waits for them.
#[derive(Debug, thiserror::Error)]
#[error("cannot wait for signals: {0}")]
pub struct SignalError(#[from] io::Error);

/// Receives SIGINT, SIGTERM and SIGHUP, which then no longer end the process by themselves.
#[derive(Debug)]
pub struct Interrupts {
    interrupt: Signal,
    terminate: Signal,
    /// SIGHUP: the terminal was closed. `None` if the process was started to ignore that, as by `nohup`.
    hangup: Option<Signal>,
}

impl Interrupts {
    /// Installs the signal handlers.
    ///
    /// # Errors
    /// [`SignalError`].
    ///
    /// # Panics
    /// Outside a tokio runtime with I/O enabled.
    pub fn new() -> Result<Self, SignalError> {
        // If /proc is not available, SIGHUP keeps its default effect.
        let heeds_hangup = fs::read_to_string("/proc/self/status").is_ok_and(|status| !ignores_hangup(&status));
        Ok(Self {
            interrupt: signal(SignalKind::interrupt())?,
            terminate: signal(SignalKind::terminate())?,
            hangup: heeds_hangup.then(|| signal(SignalKind::hangup())).transpose()?,
        })
    }

    /// Waits for the next signal and returns its name. Cancel-safe.
    pub async fn next(&mut self) -> &'static str {
        let hangup = async {
            match &mut self.hangup {
                Some(hangup) => hangup.recv().await,
                None => pending().await,
            }
        };
        tokio::select! {
            _ = self.interrupt.recv() => "SIGINT",
            _ = self.terminate.recv() => "SIGTERM",
            _ = hangup => "SIGHUP",
        }
    }
}

/// The first signal shuts a replica down in an orderly way, the second ends the process at once.
///
/// # Errors
/// [`SignalError`].
pub fn end_on_signals(handle: ShutdownHandle) -> Result<(), SignalError> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
    let mut interrupts = runtime.block_on(async { Interrupts::new() })?;
    let wait = move || {
        runtime.block_on(async {
            let name = interrupts.next().await;
            tracing::info!("{name}: ending; a second signal ends without waiting");
            handle.trigger();
            // Closing a terminal can raise SIGHUP more than once; that does not mean that the user wants to end at
            // once.
            while interrupts.next().await == "SIGHUP" {}
            process::exit(INTERRUPTED);
        });
    };
    thread::Builder::new().name("signals".to_owned()).spawn(wait)?;
    Ok(())
}

/// Whether SIGHUP is ignored: the lowest bit of `SigIgn`, see proc_pid_status(5). Processes inherit that.
fn ignores_hangup(status: &str) -> bool {
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    ignored.is_some_and(|mask| u64::from_str_radix(mask.trim(), 16).is_ok_and(|mask| mask & 1 != 0))
}

#[cfg(test)]
mod tests;
