//! The folder with a file for each key of idempotency.
//!
//! A file appears whole and durably before its request is sent, and the reply is appended afterwards. Only the holder
//! of a key's [`Claim`] touches its file, also among several gateways with one folder.

mod record;

pub(super) use record::{Fingerprint, Record, StoredCall};

use super::reply::Reply;
use std::collections::HashMap;
use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::{Duration, SystemTime};
use synod_folders::durable;
use synod_kernel::Digest;
use tokio::sync::{OwnedMutexGuard, OwnedSemaphorePermit, Semaphore};
use tokio::task::spawn_blocking;
use tokio::time::timeout;

/// Claims at a time, at most. Each has one or two open files, which fit beside the connections into the usual 1,024.
const CLAIMS_MAX: usize = 192;
/// How long a call waits for the calls with its key that are under way, and then for a place among the claims.
const TURN_MAX: Duration = Duration::from_secs(60);
/// How long a key is remembered, at least, and how often older ones are removed.
const KEPT: Duration = Duration::from_secs(24 * 3600);
const SWEEP: Duration = Duration::from_secs(600);
/// How long a key without a reply is remembered. Its caller is likely to come back.
const UNANSWERED_KEPT: Duration = Duration::from_secs(30 * 24 * 3600);
/// The size of a block on the disk. A file takes whole blocks.
const BLOCK_BYTES: u64 = 4 << 10;

/// The keys that a gateway remembers.
#[derive(Clone)]
pub(super) struct Journal(Arc<Shared>);

struct Shared {
    folder: PathBuf,
    bytes: AtomicU64,
    /// New keys are refused once all files together have this many bytes.
    bytes_max: u64,
    /// A repetition waits here for the call that is under way.
    turns: Mutex<HashMap<PathBuf, Weak<tokio::sync::Mutex<()>>>>,
    places: Arc<Semaphore>,
}

/// The sole right to use a key, until this is dropped.
pub(super) struct Claim(Arc<Locked>);

struct Locked {
    shared: Arc<Shared>,
    path: PathBuf,
    _lock: Lock,
    _turn: OwnedMutexGuard<()>,
    _place: OwnedSemaphorePermit,
}

impl Journal {
    pub(super) fn open(folder: &Path, bytes_max: u64) -> io::Result<Self> {
        DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
        File::open(folder.join(".."))?.sync_all()?;
        let turns = Mutex::default();
        let places = Arc::new(Semaphore::new(CLAIMS_MAX));
        let shared = Shared { folder: folder.to_owned(), bytes: AtomicU64::new(0), bytes_max, turns, places };
        Ok(Self(Arc::new(shared)))
    }

    /// The reply that is kept for this call, if there is one. This works on a full disk, too.
    pub(super) async fn reply(&self, key: &[u8], call: &Fingerprint) -> Option<Reply> {
        let path = self.path(key);
        Record::parse(&blocking(move || fs::read(path)).await.ok()?, call).into_reply()
    }

    /// Waits until no call of this gateway uses the key. Fails with `WouldBlock` if the key is still in use then.
    /// Fails with another error if too many other keys stay in use.
    pub(super) async fn claim(&self, key: &[u8]) -> io::Result<Claim> {
        let shared = self.0.clone();
        let path = self.path(key);
        let turn = timeout(TURN_MAX, self.turn(&path).lock_owned()).await.map_err(|_| io::ErrorKind::WouldBlock)?;
        let Ok(Ok(place)) = timeout(TURN_MAX, shared.places.clone().acquire_owned()).await else {
            return Err(io::Error::other("too many calls with keys are under way"));
        };
        blocking(move || {
            let lock = Lock::take(&path)?;
            Ok(Claim(Arc::new(Locked { shared, path, _lock: lock, _turn: turn, _place: place })))
        })
        .await
    }

    /// The space that the files take, about.
    pub(super) fn bytes(&self) -> u64 {
        self.0.bytes.load(Ordering::Relaxed)
    }

    pub(super) fn bytes_max(&self) -> u64 {
        self.0.bytes_max
    }

    /// Whether a call with this key may have been begun.
    pub(super) fn knows(&self, key: &[u8]) -> bool {
        let path = self.path(key);
        self.turn(&path).try_lock().is_err() || [lock_of(&path), path].iter().any(|it| it.try_exists().unwrap_or(true))
    }

    fn path(&self, key: &[u8]) -> PathBuf {
        self.0.folder.join(hex::encode(Digest::of("synod key of idempotency v1", key).0))
    }

    fn turn(&self, path: &Path) -> Arc<tokio::sync::Mutex<()>> {
        let mut turns = self.0.turns.lock().unwrap_or_else(PoisonError::into_inner);
        turns.retain(|_, turn| turn.strong_count() > 0);
        let turn = turns.get(path).and_then(Weak::upgrade).unwrap_or_default();
        turns.insert(path.to_owned(), Arc::downgrade(&turn));
        turn
    }

    /// Removes old keys now and then. Never returns.
    pub(super) async fn expire(&self) {
        // The first sweep only counts, so that callers who have waited for this gateway still find their keys.
        let mut now = SystemTime::UNIX_EPOCH;
        loop {
            let shared = self.0.clone();
            if let Err(error) = blocking(move || shared.sweep(now)).await {
                tracing::warn!("cannot remove old keys of idempotency from {}: {error}", self.0.folder.display());
            }
            tokio::time::sleep(SWEEP).await;
            now = SystemTime::now();
        }
    }
}

impl Claim {
    /// What is known of the key, if it has a file.
    pub(super) async fn read(&self, call: Fingerprint) -> io::Result<Option<Record>> {
        self.blocking(move |Locked { path, .. }| {
            let contents = match fs::read(path) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
                contents => contents?,
            };
            let record = Record::parse(&contents, &call);
            if let Record::Unanswered { bytes, .. } = record {
                // A crash may have left half a reply, or may have come before the name of the file was durable.
                let file = OpenOptions::new().write(true).open(path)?;
                file.set_len(bytes as u64)?;
                durable::sync_parent(path)?;
                // A key must not expire while its caller keeps asking.
                file.set_modified(SystemTime::now())?;
            }
            Ok(Some(record))
        })
        .await
    }

    /// Stores a call durably, in place of an earlier call that can never be executed.
    pub(super) async fn store(&self, call: StoredCall) -> io::Result<()> {
        self.blocking(move |Locked { shared, path, .. }| {
            if shared.bytes.load(Ordering::Relaxed) >= shared.bytes_max {
                return Err(io::Error::other("the keys of one day have filled their space; see `Gateway::key_space`"));
            }
            let contents = call.to_file();
            shared.bytes.fetch_add((contents.len() as u64).next_multiple_of(BLOCK_BYTES), Ordering::Relaxed);
            durable::replace(path, 0o600, &contents[..])
        })
        .await
    }

    /// Keeps the reply to the stored call. Nobody waits for its sync, because the replicas still have the answer.
    pub(super) async fn keep(&self, reply: &Reply) -> io::Result<()> {
        let appended = record::appended(reply);
        let append = move |Locked { shared, path, .. }: &Locked| {
            shared.bytes.fetch_add(appended.len() as u64, Ordering::Relaxed);
            let mut file = OpenOptions::new().append(true).open(path)?;
            file.write_all(&appended).map(|()| file)
        };
        let file = self.blocking(append).await?;
        spawn_blocking(move || file.sync_data());
        Ok(())
    }

    /// Leaves the key unused, because its call has changed nothing and never will.
    pub(super) async fn release(&self) -> io::Result<()> {
        self.blocking(|Locked { shared, path, .. }| {
            if !path.try_exists()? {
                return Ok(());
            }
            let freed = fs::metadata(path)?.len().next_multiple_of(BLOCK_BYTES);
            fs::remove_file(path)?;
            // Another gateway may have made the file since the last sweep, so it may not have been counted.
            let _ = shared.bytes.try_update(Ordering::Relaxed, Ordering::Relaxed, |it| Some(it.saturating_sub(freed)));
            durable::sync_parent(path)
        })
        .await
    }

    /// Runs blocking work. The claim lasts until the work has ended, even if this future is dropped.
    async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Locked) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let locked = self.0.clone();
        blocking(move || work(&locked)).await
    }
}

/// Keeps other processes and the sweep away from the file of a key. The system releases it if this process crashes.
struct Lock {
    path: PathBuf,
    _file: File,
}

impl Lock {
    fn take(key_file: &Path) -> io::Result<Self> {
        let path = lock_of(key_file);
        let file = File::create(&path)?;
        file.try_lock()?;
        // The last holder has removed this file, so a third process could lock a new one.
        if file.metadata()?.nlink() == 0 {
            return Err(io::ErrorKind::WouldBlock.into());
        }
        Ok(Self { path, _file: file })
    }
}

impl Drop for Lock {
    fn drop(&mut self) {
        // A file that stays is used again, or swept after a day.
        let _ = fs::remove_file(&self.path);
    }
}

/// Removes the file of a key unless a call uses it, or may still want it. Returns whether it was removed.
fn remove_expired(path: &Path, now: SystemTime) -> io::Result<bool> {
    // If a full disk has no room for the lock, no call can claim the key either.
    let lock = Lock::take(path);
    if lock.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock) {
        return Ok(false);
    }
    let kept = if record::is_unanswered(&fs::read(path)?) { UNANSWERED_KEPT } else { KEPT };
    if fs::metadata(path)?.modified()? + kept >= now { Ok(false) } else { fs::remove_file(path).map(|()| true) }
}

fn lock_of(path: &Path) -> PathBuf {
    path.with_extension("lock")
}

impl Shared {
    /// Removes the keys that have expired by this time, and counts the others.
    fn sweep(&self, now: SystemTime) -> io::Result<()> {
        let mut bytes = 0;
        for entry in fs::read_dir(&self.folder)? {
            let entry = entry?;
            // A key whose call has failed may be gone by now.
            let Ok(about) = entry.metadata() else { continue };
            if about.modified()? + KEPT >= now || !remove_expired(&entry.path(), now).unwrap_or(false) {
                bytes += about.len().max(1).next_multiple_of(BLOCK_BYTES);
            }
        }
        self.bytes.store(bytes, Ordering::Relaxed);
        Ok(())
    }
}

async fn blocking<T: Send + 'static>(work: impl FnOnce() -> io::Result<T> + Send + 'static) -> io::Result<T> {
    spawn_blocking(work).await.map_err(io::Error::other)?
}

#[cfg(all(test, feature = "testing"))]
mod tests;
