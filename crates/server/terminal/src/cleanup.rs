//! Removes unfinished files and temporary folders when a signal ends a command.
//!
//! This is for commands that do not wait for [`Interrupts`] themselves. The process still dies of its signal, so a
//! shell sees no difference: it ends its script, and restores its terminal.

use crate::failure::{Cause, Failure};
use crate::interrupts::{INTERRUPTED, Interrupts};
use crate::temporary;
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::{fs, io, process, thread};

/// How often to try to remove a folder, in which the command may still be creating and removing files.
const ATTEMPTS_MAX: usize = 100;

static REGISTRY: Mutex<Registry> = Mutex::new(Registry { is_watching: false, paths: Vec::new() });

struct Registry {
    /// Whether a thread waits for the signals.
    is_watching: bool,
    /// One path for each [`Cleanup`].
    paths: Vec<PathBuf>,
}

/// While this exists, SIGINT, SIGTERM and SIGHUP remove a file or a temporary folder before they end the process.
#[derive(Debug)]
pub struct Cleanup(PathBuf);

impl Cleanup {
    /// Has a signal remove what is at this path.
    ///
    /// # Errors
    /// If the system gives no signal handlers, or no thread.
    pub fn on_signal(path: &Path) -> Result<Self, Failure> {
        let mut registry = registry();
        if !registry.is_watching {
            watch()?;
            registry.is_watching = true;
        }
        registry.paths.push(path.to_owned());
        Ok(Self(path.to_owned()))
    }
}

impl Drop for Cleanup {
    fn drop(&mut self) {
        registry().paths.retain(|path| *path != self.0);
    }
}

fn registry() -> MutexGuard<'static, Registry> {
    REGISTRY.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Starts the thread that waits for a signal.
fn watch() -> Result<(), Failure> {
    let refused = |error: io::Error| Failure::new(Cause::Disk, format_args!("cannot wait for signals: {error}"));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build().map_err(refused)?;
    let entered = runtime.enter();
    let mut interrupts = Interrupts::new()?;
    drop(entered);
    let wait = move || end(runtime.block_on(interrupts.next()));
    thread::Builder::new().name("cleanup".to_owned()).spawn(wait).map_err(refused)?;
    Ok(())
}

/// Cleans up, and dies of the signal with this name.
fn end(name: &str) {
    // The lock is never released. So a command that misses its files waits for the end, and reports no error.
    let registry = registry();
    // The newest goes first, because the command may still rename an unfinished file to an earlier path.
    for path in registry.paths.iter().rev() {
        for _ in 0..ATTEMPTS_MAX {
            let removed = if path.is_dir() { temporary::remove(path) } else { fs::remove_file(path) };
            if removed.is_ok() {
                break;
            }
        }
    }
    let number = match name {
        "SIGTERM" => SIGTERM,
        "SIGHUP" => SIGHUP,
        _ => SIGINT,
    };
    // This returns only for a signal that it does not know.
    let _ = signal_hook::low_level::emulate_default_handler(number);
    process::exit(INTERRUPTED);
}
