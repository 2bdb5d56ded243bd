//! The thread that makes states durable, so that neither hashing nor the disk delays the executor.
//!
//! States are saved one after the other, in order. A few of them may wait; beyond that the executor waits, and then
//! everything behind it. A failed save is never retried and ends the replica, unless it only found no space: then
//! nothing has changed, the last checkpoint still serves, and the state is saved as soon as there is space.
//!
//! The thread has a low priority, so that votes do not wait for it. If it falls a window behind, the protocol waits,
//! and leaves it the processor.
//!
//! A large full checkpoint is written in parts, each after a state was saved and reported. After an erasure, the thread
//! moves expired records while no state waits, with pauses.
//!
//! The thread also replaces checkpoints that turned out to be damaged.

use super::executor_thread::{Returned, Work};
use super::reader_thread::{lower_priority, report_repairs};
use crate::disk_space::DiskSpace;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};
use synod_kernel::Seq;
use synod_net::metrics::{Metrics, Stage};
use synod_storage::checkpoint::CheckpointError;
use synod_storage::{Damage, Disk, ExecutorError, Save, Saved, Saver};

/// States that wait to be saved, at most. Another one is being saved, and the executor may hold one more.
const WAITING_MAX: usize = 2;
/// After it has moved some expired records, the thread leaves the disk and the processor alone for so many times as
/// long.
const MOVING_PAUSE: u32 = 3;

/// What the thread is to do.
pub(super) enum Order {
    /// Save a state, which was requested at that time.
    Save(Instant, Save),
    /// Replace a damaged checkpoint.
    Replace(Damage),
}

/// Sends orders to the thread, which ends when this is dropped.
pub(super) type Saves = Arc<mpsc::SyncSender<Order>>;

/// Starts the thread for the data folder `path`. It reports to `done` each state that is durable, and its own end. Once
/// `stop` is set, it saves no further state.
pub(super) fn start<D>(
    mut saver: Saver<D>,
    path: PathBuf,
    done: mpsc::Sender<Work>,
    stop: Arc<AtomicBool>,
    metrics: Arc<Metrics>,
    space: Arc<DiskSpace>,
) -> io::Result<(Saves, JoinHandle<Returned>)>
where
    D: Disk + 'static,
    D::File: 'static,
    D::Lock: 'static,
{
    let (saves, waiting) = mpsc::sync_channel(WAITING_MAX);
    let meter = metrics.stage(Stage::Save);
    let thread = thread::Builder::new().name("checkpoints".to_owned()).spawn(move || {
        lower_priority();
        let done = Listener(done);
        let mut may_move = false;
        loop {
            let order = if may_move { move_expired(&mut saver, &waiting, &stop, &space)? } else { None };
            let Some(order) = order.or_else(|| waiting.recv().ok()) else { break };
            if stop.load(Ordering::Relaxed) {
                break;
            }
            let (since, mut save) = match order {
                Order::Save(since, save) => (since, save),
                Order::Replace(damage) => {
                    replace(&mut saver, &damage, &path, &metrics)?;
                    continue;
                }
            };
            let begun = meter.waited(since, Instant::now());
            let Some(saved) = save_when_there_is_space(&mut saver, &mut save, &space)? else { break };
            let saved_at = meter.worked(begun);
            metrics.save_checkpoint_seconds.observe(saved_at.duration_since(begun).as_secs_f64());
            // Sending fails only when the executor has ended.
            let _ = done.0.send(Work::Saved(saved));
            // The state is reported first, so that the protocol waits neither for parity nor for a part of the next
            // base.
            let disk = space.report();
            if !disk.is_full && !save.is_awaited() {
                if disk.is_nearly_full {
                    saver.protect()?;
                } else {
                    saver.renew()?;
                }
                meter.worked(saved_at);
            }
            may_move = !disk.is_full && !disk.is_nearly_full && !save.is_awaited();
            report_repairs(saver.take_repaired(), &path, &metrics);
        }
        Returned::Ok(Box::new(saver))
    })?;
    Ok((Arc::new(saves), thread))
}

/// Moves expired records until there are none to move before the next checkpoint. Returns an order that comes
/// meanwhile.
fn move_expired<D: Disk>(
    saver: &mut Saver<D>,
    waiting: &mpsc::Receiver<Order>,
    stop: &AtomicBool,
    space: &DiskSpace,
) -> Result<Option<Order>, ExecutorError> {
    let mut pause = Duration::ZERO;
    let order = loop {
        match waiting.recv_timeout(pause) {
            Ok(order) => break Some(order),
            Err(RecvTimeoutError::Disconnected) => break None,
            Err(RecvTimeoutError::Timeout) => {}
        }
        let begun = Instant::now();
        if stop.load(Ordering::Relaxed) || space.report().is_nearly_full || !saver.move_expired()? {
            break None;
        }
        space.erasure.note_moving(true);
        pause = MOVING_PAUSE * begun.elapsed();
    };
    space.erasure.note_moving(false);
    Ok(order)
}

/// Writes the newest checkpoint anew, in place of one that is damaged.
fn replace<D: Disk>(
    saver: &mut Saver<D>,
    damage: &Damage,
    path: &Path,
    metrics: &Metrics,
) -> Result<(), ExecutorError> {
    let path = path.display();
    match damage.checkpoint.map_or(Ok(false), |seq| saver.replace(seq)) {
        Ok(true) => tracing::warn!(
            "{path}: {damage}; the newest checkpoint was written anew, and nothing is lost; \
             check the disk, its cables and the memory of this machine"
        ),
        // It was removed meanwhile, because nobody needs it any more.
        Ok(false) => return Ok(()),
        Err(ExecutorError::Checkpoint(CheckpointError::Disk(error))) if error.is_for_want_of_room() => {
            tracing::warn!("{path}: {damage}; it could not be written anew: {error}");
        }
        Err(error) => return Err(error),
    }
    metrics.damaged_files.inc();
    Ok(())
}

/// Saves a state, and waits for space if necessary. Returns `None` if the replica ends meanwhile: its log has what is
/// needed to take the checkpoint again.
fn save_when_there_is_space<D: Disk>(
    saver: &mut Saver<D>,
    save: &mut Save,
    space: &DiskSpace,
) -> Result<Option<Saved>, ExecutorError> {
    loop {
        let is_short = space.report().is_nearly_full;
        let saved = if is_short { saver.save_compactly(save.clone()) } else { saver.save(save.clone()) };
        match saved {
            Err(ExecutorError::Checkpoint(CheckpointError::Disk(error))) if error.is_for_want_of_room() => {
                if !space.find_space_for_checkpoint() {
                    return Ok(None);
                }
                // The protocol may have discarded checkpoints during the wait, which this save would still keep.
                saver.make_room(save, Seq::new(space.keep_from.load(Ordering::Relaxed)))?;
            }
            saved => return saved.map(Some),
        }
    }
}

/// The executor's queue. When this is dropped, for whatever reason, the executor is told that no more states will be
/// saved.
struct Listener(mpsc::Sender<Work>);

impl Drop for Listener {
    fn drop(&mut self) {
        let _ = self.0.send(Work::End);
    }
}
