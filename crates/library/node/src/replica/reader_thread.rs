//! The thread that reads the replica's files again while it runs.
//!
//! Disks lose data without a word, and a replica would learn of it at its next start, when it is too late. So every
//! checkpoint, and what is finished of the log, is read from the disk and verified once a day. It is read slowly, at a
//! low priority, so that nothing else waits for it. A damaged checkpoint is saved anew by the thread that saves them,
//! because the whole state is in memory. A damaged record of a state on disk is mended from parity, or else makes the
//! replica fetch its range. The log is written anew by the protocol when its next checkpoint is stable.

use super::saver_thread::{Order, Saves};
use std::convert::Infallible;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Weak};
use std::time::Duration;
use std::{io, iter, thread};
use synod_net::metrics::Metrics;
use synod_storage::{Disk, Inspected, Inspector};

/// The first round begins after this time at the latest, so that a replica which restarts every day is read, too.
const FIRST_PAUSE_MAX: Duration = Duration::from_secs(60 * 60);

/// How often and how fast a replica reads its files again, to learn of damage in time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InspectionOptions {
    /// The time from the end of one round to the next. The first round begins within an hour of the start.
    pub interval: Duration,
    /// Bytes that are read in a second, at most.
    pub bytes_per_second: u32,
}

impl Default for InspectionOptions {
    fn default() -> Self {
        Self { interval: Duration::from_secs(24 * 60 * 60), bytes_per_second: 4 << 20 }
    }
}

/// The thread ends soon after this is dropped.
pub(super) type Reading = mpsc::Sender<Infallible>;

/// Starts the thread for the files in the data folder `path`.
pub(super) fn start<D>(
    inspector: Inspector<D>,
    path: PathBuf,
    options: InspectionOptions,
    saves: &Saves,
    metrics: Arc<Metrics>,
) -> io::Result<Reading>
where
    D: Disk + 'static,
    D::File: 'static,
{
    let (reading, ended) = mpsc::channel();
    let reader = Reader { inspector, path, options, saves: Arc::downgrade(saves), metrics, ended };
    thread::Builder::new().name("reader".to_owned()).spawn(move || reader.run())?;
    Ok(reading)
}

struct Reader<D: Disk> {
    inspector: Inspector<D>,
    path: PathBuf,
    options: InspectionOptions,
    /// The thread that saves checkpoints does not wait for this one to end.
    saves: Weak<mpsc::SyncSender<Order>>,
    metrics: Arc<Metrics>,
    ended: mpsc::Receiver<Infallible>,
}

impl<D: Disk> Reader<D> {
    fn run(mut self) {
        lower_priority();
        for pause in pauses(self.options.interval) {
            if !self.pause(pause) {
                break;
            }
            forget_cached(&self.path);
            if !self.read_all() {
                break;
            }
        }
    }

    /// Waits. False if the replica ends.
    fn pause(&self, time: Duration) -> bool {
        self.ended.recv_timeout(time) == Err(RecvTimeoutError::Timeout)
    }

    /// Reads all files once. False if the replica ends.
    fn read_all(&mut self) -> bool {
        loop {
            match self.inspector.read_on() {
                Inspected::Intact(bytes) => {
                    report_repairs(self.inspector.take_repaired(), &self.path, &self.metrics);
                    self.metrics.inspected_bytes.inc_by(bytes as u64);
                    let seconds = bytes as f64 / f64::from(self.options.bytes_per_second.max(1));
                    if !self.pause(Duration::from_secs_f64(seconds)) {
                        return false;
                    }
                }
                Inspected::Damaged(damage) if damage.checkpoint.is_some() => {
                    let Some(saves) = self.saves.upgrade() else { return false };
                    // If that thread has ended, the replica ends.
                    let _ = saves.send(Order::Replace(damage));
                }
                Inspected::Damaged(damage) => {
                    tracing::warn!(
                        "{}: {damage}; check the disk, its cables and the memory of this machine. The log is \
                         written anew at the next stable checkpoint; a start before that puts it right if little of \
                         it is lost",
                        self.path.display()
                    );
                    self.metrics.damaged_files.inc();
                }
                Inspected::Finished => return true,
            }
        }
    }
}

/// The pause before each round.
fn pauses(interval: Duration) -> impl Iterator<Item = Duration> {
    iter::once(interval.min(FIRST_PAUSE_MAX)).chain(iter::repeat(interval))
}

/// Logs and counts the files of records that were mended when they were read.
pub(super) fn report_repairs(files: Vec<String>, folder: &Path, metrics: &Metrics) {
    for file in files {
        tracing::warn!("{} was damaged, and is repaired from its parity; check the disk", folder.join(file).display());
        metrics.damaged_files.inc();
    }
}

/// Lets everything else go first.
pub(super) fn lower_priority() {
    // On other systems this would lower the priority of the whole process.
    #[cfg(target_os = "linux")]
    let _ = rustix::process::nice(5);
}

/// Asks the system to forget what it has in memory of these files, so that the disk itself is read.
fn forget_cached(folder: &Path) {
    #[cfg(target_os = "linux")]
    for entry in std::fs::read_dir(folder).into_iter().flatten().flatten() {
        if entry.file_type().is_ok_and(|kind| kind.is_file())
            && let Ok(file) = std::fs::File::open(entry.path())
        {
            let _ = rustix::fs::fadvise(&file, 0, None, rustix::fs::Advice::DontNeed);
        }
    }
    #[cfg(not(target_os = "linux"))]
    let _ = folder;
}

#[cfg(test)]
mod tests;
