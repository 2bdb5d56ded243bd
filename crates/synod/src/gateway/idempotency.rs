//! Executes a call at most once for each key of idempotency, also across restarts.
//!
//! Each key has a file, which is made and synced before the operation is sent. Making it fails if it exists, so even
//! two gateways with one folder cannot both send the operation. The reply is appended afterwards. A file without a
//! whole reply stands for an unknown outcome, and is never a reason to send the operation again.
//!
//! ```text
//! file = the digest of the request's body, then: status u16, body, and the digest of these two
//! ```

use super::reply::Reply;
use hyper::StatusCode;
use std::collections::HashMap;
use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::{Duration, SystemTime};
use synod_kernel::Digest;
use tokio::task::spawn_blocking;

/// How long a key is remembered, at least, and how often older ones are removed.
const KEPT: Duration = Duration::from_secs(24 * 3600);
const SWEEP: Duration = Duration::from_secs(600);
/// Bytes of all files from which on new keys are refused. A file takes whole blocks.
const BYTES_MAX: u64 = 4 << 30;
const BLOCK_BYTES: u64 = 4 << 10;

/// The keys that a gateway remembers.
#[derive(Clone)]
pub(super) struct Journal(Arc<Shared>);

struct Shared {
    folder: PathBuf,
    bytes: AtomicU64,
    /// A repetition waits here for the call that is under way.
    turns: Mutex<HashMap<PathBuf, Weak<tokio::sync::Mutex<()>>>>,
}

/// What is known of a key.
enum Claim {
    New(File),
    /// The contents of its file.
    Known(Vec<u8>),
}

impl Journal {
    pub(super) fn open(folder: &Path) -> io::Result<Self> {
        DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
        File::open(folder.join(".."))?.sync_all()?;
        let shared = Shared { folder: folder.to_owned(), bytes: AtomicU64::new(0), turns: Mutex::default() };
        Ok(Self(Arc::new(shared)))
    }

    /// Awaits `call` unless this key was used before, and otherwise repeats the reply.
    pub(super) async fn once(&self, key: &[u8], operation: Digest, call: impl Future<Output = Reply>) -> Reply {
        let path = self.path(key);
        let _turn = self.turn(&path).lock_owned().await;
        let (shared, claimed) = (self.0.clone(), path.clone());
        let mut file = match blocking(move || shared.claim(&claimed, operation)).await {
            Ok(Claim::New(file)) => file,
            Ok(Claim::Known(contents)) => return repeated(&contents, operation),
            // An earlier call may have this key.
            Err(error) if path.try_exists().unwrap_or(true) => {
                return Reply::unknown(&format!("what is known of this key cannot be read: {error}"));
            }
            Err(error) => {
                return Reply::refusal(StatusCode::SERVICE_UNAVAILABLE, &format!("the key cannot be kept: {error}"));
            }
        };
        let reply = call.await;
        let record = [&reply.status.as_u16().to_le_bytes()[..], &reply.body].concat();
        self.0.bytes.fetch_add(record.len() as u64, Ordering::Relaxed);
        let is_kept = reply.may_have_effect();
        let end = move || {
            if is_kept { file.write_all(&[&record[..], &check(&record).0].concat()) } else { fs::remove_file(path) }
        };
        if let Err(error) = blocking(end).await {
            tracing::warn!(
                "a repetition of a call will have an unknown outcome, because its reply was not kept: {error}"
            );
        }
        reply
    }

    /// Whether a call with this key may have been begun.
    pub(super) fn knows(&self, key: &[u8]) -> bool {
        let path = self.path(key);
        self.turn(&path).try_lock().is_err() || path.try_exists().unwrap_or(true)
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
        loop {
            let shared = self.0.clone();
            if let Err(error) = blocking(move || shared.sweep(SystemTime::now() - KEPT)).await {
                tracing::warn!("cannot remove old keys of idempotency from {}: {error}", self.0.folder.display());
            }
            tokio::time::sleep(SWEEP).await;
        }
    }
}

impl Shared {
    fn claim(&self, path: &Path, operation: Digest) -> io::Result<Claim> {
        if self.bytes.load(Ordering::Relaxed) >= BYTES_MAX && !path.try_exists()? {
            return Err(io::Error::other("the keys of one day and their answers have reached 4 GiB"));
        }
        let mut file = match OpenOptions::new().write(true).create_new(true).open(path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => return fs::read(path).map(Claim::Known),
            file => file?,
        };
        self.bytes.fetch_add(BLOCK_BYTES, Ordering::Relaxed);
        let synced = file.write_all(&operation.0).and_then(|()| File::open(&self.folder)?.sync_all());
        // Nothing was sent, so the key may be used again.
        synced.inspect_err(|_| drop(fs::remove_file(path))).map(|()| Claim::New(file))
    }

    /// Removes the keys that were written last before this time, and counts the others.
    fn sweep(&self, oldest: SystemTime) -> io::Result<()> {
        let mut bytes = 0;
        for entry in fs::read_dir(&self.folder)? {
            let entry = entry?;
            // A key whose call has failed may be gone by now.
            let Ok(about) = entry.metadata() else { continue };
            if about.modified()? >= oldest || fs::remove_file(entry.path()).is_err() {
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

fn check(record: &[u8]) -> Digest {
    Digest::of("synod reply of a gateway v1", record)
}

/// The reply to a call whose key has a file with these contents.
fn repeated(contents: &[u8], operation: Digest) -> Reply {
    let (first, rest) = contents.split_first_chunk::<32>().unzip();
    // After a power cut a file can have its length without its bytes.
    if first.is_some_and(|first| *first != operation.0 && *first != [0; 32]) {
        return Reply::refusal(StatusCode::CONFLICT, "this key of idempotency was used for another operation");
    }
    let whole = rest.and_then(<[u8]>::split_last_chunk::<32>).filter(|(record, digest)| check(record).0 == **digest);
    let reply = whole.and_then(|(record, _)| {
        let (status, body) = record.split_first_chunk()?;
        Some(Reply { status: StatusCode::from_u16(u16::from_le_bytes(*status)).ok()?, body: body.to_vec().into() })
    });
    let cause =
        "a call with this key was begun, and its end is not known; read the state to learn whether it took effect";
    reply.unwrap_or_else(|| Reply::unknown(cause))
}

#[cfg(all(test, feature = "testing"))]
mod tests;
