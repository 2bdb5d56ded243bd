//! Reads a snapshot of etcd 3.4 to 3.7, or the database in a member's folder.
//!
//! A snapshot is the database followed by its SHA-256. The records are those of `server/storage/schema` in etcd 3.7,
//! and the revision is found as `restore` in its `server/storage/mvcc/kvstore.go` finds it.

use crate::bolt::{Bucket, Database};
use crate::fit::{Impossible, fit};
use crate::found::{Found, Import, Source, User};
use crate::keys::Keys;
use crate::messages::{self, KeyValue};
use bytes::Bytes;
use prost::Message;
use sha2::{Digest, Sha256};
use std::fs::{File, TryLockError};
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::path::Path;
use synod_state::map::MerkleMap;

const CHECKSUM_BYTES: u64 = 32;
/// The length of every database is a multiple of this. etcd tells by the remainder whether a checksum follows.
const SECTOR_BYTES: u64 = 512;

/// Why a file cannot be imported.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    /// The system cannot read it.
    #[error("{0}")]
    System(#[from] io::Error),
    /// It is a folder, a pipe or a device.
    #[error("this is not a regular file; name a file of `etcdctl snapshot save`")]
    NotRegular,
    /// An etcd is writing to it.
    #[error("an etcd is running with this file; import a file of `etcdctl snapshot save` instead")]
    InUse,
    /// It is something else.
    #[error("this is neither a snapshot nor a database of etcd; a snapshot of synod needs `snapshot restore`")]
    Foreign,
    /// It is of a later release.
    #[error("the file is in a format newer than that of etcd 3.7; import from the running etcd instead")]
    Newer,
    /// Its end is missing.
    #[error("the file is cut off")]
    CutOff,
    /// Its SHA-256 is not the one at its end.
    #[error("the file is damaged: it does not match the checksum at its end")]
    Checksum,
    /// It is not well-formed.
    #[error("the file is damaged: {0}")]
    Damaged(&'static str),
    /// It is well-formed, but no etcd has such contents.
    #[error("the file is damaged: {0}")]
    Impossible(#[from] Impossible),
}

/// Reads a file that no etcd has open. The keys go into a clone of the map `empty`.
///
/// # Errors
/// If the file cannot be read, or is not a whole database of etcd.
pub fn read_file(path: &Path, empty: &MerkleMap) -> Result<Import, FileError> {
    if !path.metadata()?.is_file() {
        return Err(FileError::NotRegular);
    }
    let file = File::open(path)?;
    // etcd locks its database. On a file system without locks nobody can tell whether it runs.
    if matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock)) {
        return Err(FileError::InUse);
    }
    read_database(file, empty)
}

/// The same for the bytes of such a file.
///
/// # Errors
/// If they are not a whole database of etcd.
pub fn read_database(mut file: impl Read + Seek, empty: &MerkleMap) -> Result<Import, FileError> {
    let length = file.seek(SeekFrom::End(0))?;
    // A database has whole sectors, and a snapshot has its checksum after them.
    let rest = length % SECTOR_BYTES;
    let length = length - rest;
    if length == 0 {
        return Err(FileError::Foreign);
    }
    // A file of another kind is called that, whatever its length is.
    Database::open(&mut file, length)?;
    let source = match rest {
        0 => Source::Database,
        CHECKSUM_BYTES => verify(&mut file, length).map(|()| Source::Snapshot)?,
        _ => return Err(FileError::CutOff),
    };
    let mut database = Database::open(file, length)?;
    let mut found = Found { revision: 1, keys: Keys::within(empty), ..Found::default() };
    read_meta(&mut database, &mut found)?;
    read_keys(&mut database, &mut found)?;
    read_records(&mut database, &mut found)?;
    Ok(fit(found, source)?)
}

fn verify(file: &mut (impl Read + Seek), length: u64) -> Result<(), FileError> {
    file.rewind()?;
    let mut database = BufReader::with_capacity(1 << 16, file.take(length));
    let mut hash = Sha256::new();
    while let piece @ [_, ..] = database.fill_buf()? {
        hash.update(piece);
        let bytes = piece.len();
        database.consume(bytes);
    }
    let mut checksum = [0; 32];
    file.read_exact(&mut checksum)?;
    if hash.finalize()[..] == checksum { Ok(()) } else { Err(FileError::Checksum) }
}

fn read_meta(database: &mut Database<impl Read + Seek>, found: &mut Found) -> Result<(), FileError> {
    let bucket = database.bucket("meta")?.ok_or(FileError::Foreign)?;
    database.scan(&bucket, |(key, value)| {
        match key {
            // A compaction removes the record of the latest change if that was a deletion.
            b"finishedCompactRev" | b"scheduledCompactRev" => found.revision = found.revision.max(place(value)?.0),
            // Releases before 3.6 do not write this, unless they were downgraded.
            b"storageVersion" if !matches!(value, [b'3', b'.', b'5'..=b'7', b'.', ..]) => {
                return Err(FileError::Newer);
            }
            _ => {}
        }
        Ok(())
    })
}

/// Reads the keys. Their bucket has every change since the last compaction, in the order of the revisions.
fn read_keys(database: &mut Database<impl Read + Seek>, found: &mut Found) -> Result<(), FileError> {
    let bucket = database.bucket("key")?.ok_or(FileError::Foreign)?;
    database.scan(&bucket, |(key, value)| {
        let (revision, kind) = place(key)?;
        let kv = decode::<KeyValue>(value)?;
        found.revision = found.revision.max(revision);
        match kind {
            // `etcdutl snapshot restore --bump-revision` writes an empty record.
            Change::Put if value.is_empty() => {}
            Change::Put if kv.mod_revision != revision => {
                return Err(FileError::Damaged("a key is stored under another revision than its own"));
            }
            Change::Put => found.keys.insert(kv),
            Change::Deletion => found.keys.remove(&kv.key),
        }
        Ok(())
    })
}

/// Reads leases, users, roles and alarms. etcd makes all these buckets when it first starts.
fn read_records(database: &mut Database<impl Read + Seek>, found: &mut Found) -> Result<(), FileError> {
    let [leases, auth, users, roles, alarms] = ["lease", "auth", "authUsers", "authRoles", "alarm"]
        .map(|name| -> Result<Bucket, _> { database.bucket(name)?.ok_or(FileError::Damaged("a bucket is missing")) });
    database.scan(&leases?, |(_, value)| {
        let messages::Lease { id, ttl } = decode(value)?;
        found.leases.insert(id, ttl);
        Ok(())
    })?;
    database.scan(&auth?, |entry| {
        match entry {
            (b"authEnabled", [flag @ (0 | 1)]) => found.auth.is_enabled = *flag == 1,
            (b"authEnabled", _) => return Err(FileError::Damaged("authentication is neither enabled nor disabled")),
            _ => {}
        }
        Ok(())
    })?;
    database.scan(&users?, |(name, value)| {
        let messages::User { password, roles, options } = decode(value)?;
        let password = (!options.no_password).then_some(password);
        found.auth.users.insert(Bytes::copy_from_slice(name), User { password, roles });
        Ok(())
    })?;
    database.scan(&roles?, |(name, value)| {
        found.auth.roles.insert(Bytes::copy_from_slice(name), decode::<messages::Role>(value)?.permissions);
        Ok(())
    })?;
    database.scan(&alarms?, |(alarm, _)| {
        found.alarms.insert(decode::<messages::Alarm>(alarm)?.kind);
        Ok(())
    })
}

enum Change {
    Put,
    Deletion,
}

/// Reads the place of a change: its revision, `_`, its number within the revision, and `t` for a deletion.
fn place(bytes: &[u8]) -> Result<(i64, Change), FileError> {
    match bytes.split_first_chunk().map(|(revision, rest)| (i64::from_be_bytes(*revision), rest)) {
        Some((revision @ 0.., [b'_', _, _, _, _, _, _, _, _])) => Ok((revision, Change::Put)),
        Some((revision @ 0.., [b'_', _, _, _, _, _, _, _, _, b't'])) => Ok((revision, Change::Deletion)),
        _ => Err(FileError::Damaged("a revision is not well-formed")),
    }
}

/// The result has copies of the bytes, so it does not keep the page in memory.
fn decode<M: Message + Default>(record: &[u8]) -> Result<M, FileError> {
    M::decode(record).map_err(|_| FileError::Damaged("a record is not well-formed"))
}
