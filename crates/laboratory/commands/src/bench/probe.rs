//! Measures how long this disk takes to make one block durable, before the load and during it. During the load a sync
//! also waits for a processor, as the syncs of the replicas do, and so takes longer than on an idle machine.

use crate::failure::{Cause, Failure};
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};
use synod_storage::log::BLOCK_BYTES;

/// Size of the test file in blocks. They are overwritten in order, again and again.
const BLOCKS: u64 = 400;
/// Syncs in one measurement, at most.
const TIMES_MAX: u64 = 100_000;
/// How long the measurement before the load may take.
const TIME_MAX: Duration = Duration::from_millis(500);
/// Pause between two syncs during the load, so that they do not disturb it.
const PAUSE: Duration = Duration::from_millis(20);

/// The result of one measurement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Probe {
    /// The median time of one write and its `fdatasync`, in microseconds.
    pub(super) p50_us: u64,
}

/// A folder that is probably on the same disk as the replicas: the parent of the client's folder if it also holds
/// theirs, else the current folder.
pub(super) fn near(client: &Path) -> PathBuf {
    let beside = client.canonicalize().ok().and_then(|client| client.parent().map(Path::to_owned));
    let beside = beside.filter(|folder| folder.join("replica-0").join("data").is_dir());
    beside.or_else(|| std::env::current_dir().ok()).unwrap_or_else(|| PathBuf::from("."))
}

/// The measurements before and during the load.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Probes {
    /// Before the load.
    pub(super) before: Probe,
    /// During the load.
    pub(super) beside: Probe,
}

/// A thread that syncs a block now and then while the load runs.
pub(super) struct Beside {
    stop: Sender<()>,
    thread: JoinHandle<io::Result<Vec<Duration>>>,
    folder: PathBuf,
}

impl Probe {
    /// Measures on an idle machine: writes and syncs one block after the other in a temporary file in `folder`.
    pub(super) fn run(folder: &Path) -> Result<Self, Failure> {
        let measured = measure(folder, |begun| begun.elapsed() < TIME_MAX);
        measured.map(Self::of).map_err(|error| failed(folder, &error))
    }

    fn of(mut times: Vec<Duration>) -> Self {
        times.sort_unstable();
        let median = times.get(times.len() / 2).copied().unwrap_or_default();
        Self { p50_us: u64::try_from(median.as_micros()).unwrap_or(u64::MAX) }
    }
}

impl Beside {
    /// Starts the thread.
    pub(super) fn start(folder: &Path) -> Result<Self, Failure> {
        let (stop, stopped) = mpsc::channel();
        let measured = folder.to_owned();
        let goes_on = move |_: Instant| stopped.recv_timeout(PAUSE) == Err(RecvTimeoutError::Timeout);
        let thread = thread::Builder::new().name("probe".to_owned()).spawn(move || measure(&measured, goes_on));
        let thread = thread.map_err(|error| failed(folder, &error))?;
        Ok(Self { stop, thread, folder: folder.to_owned() })
    }

    /// Stops the thread and returns its measurement.
    pub(super) fn end(self) -> Result<Probe, Failure> {
        // The thread may have ended with an error, which `join` returns.
        let _ = self.stop.send(());
        let measured = self.thread.join().unwrap_or_else(|_| Err(io::Error::other("its thread panicked")));
        measured.map(Probe::of).map_err(|error| failed(&self.folder, &error))
    }
}

fn failed(folder: &Path, error: &io::Error) -> Failure {
    Failure::new(Cause::Disk, format_args!("{}: cannot measure its fsync: {error}", folder.display()))
}

/// Times writes of one block, each with its sync, as long as `goes_on` returns true. The file is filled beforehand, as
/// the log fills its segments, so that a sync need not allocate space.
fn measure(folder: &Path, goes_on: impl Fn(Instant) -> bool) -> io::Result<Vec<Duration>> {
    let file = tempfile::tempfile_in(folder)?;
    let block = [0x5a; BLOCK_BYTES];
    let blocks = vec![0; BLOCK_BYTES * usize::try_from(BLOCKS).map_err(io::Error::other)?];
    file.write_all_at(&blocks, 0)?;
    file.sync_all()?;
    let begun = Instant::now();
    let mut times = Vec::new();
    let mut number = 0;
    loop {
        times.push(sync_one(&file, &block, number % BLOCKS)?);
        number += 1;
        if number == TIMES_MAX || !goes_on(begun) {
            return Ok(times);
        }
    }
}

fn sync_one(file: &File, block: &[u8], position: u64) -> io::Result<Duration> {
    let begun = Instant::now();
    file.write_all_at(block, position * block.len() as u64)?;
    file.sync_data()?;
    Ok(begun.elapsed())
}
