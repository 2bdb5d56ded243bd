//! The keyring in the folder of a client.
//!
//! A program that once had a secret or a prefix keeps it, whatever happens to the file. And a file that is there but
//! cannot be read never counts as no keyring. A program that starts compares the file with the prefixes
//! that the client's key notes. So no accident with the file has a value written in the clear.

use crate::keyring::Keyring;
use crate::text::MAX_FILE_BYTES;
use std::fs::{self, File, Metadata, OpenOptions, Permissions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use synod_folders::{CLIENT_KEY, ClientFolder, FileError, FileProblem, KEYRING_FILE, KeyringDemand, durable};
use synod_kernel::Digest;

/// The file of a keyring, locked against other commands that change it.
#[derive(Debug)]
pub struct KeyringFile {
    folder: PathBuf,
    _lock: File,
}

/// The keyring of a program that runs for long. It takes up what commands add to the file.
#[derive(Debug)]
pub struct WatchedKeyring {
    path: PathBuf,
    state: Mutex<Watched>,
}

#[derive(Debug)]
struct Watched {
    keyring: Arc<Keyring>,
    /// The version of the file that was read last; none if there was no file.
    read: Option<Version>,
    /// The version of the file that was last found to be unusable, and was logged.
    refused: Option<Version>,
    /// Whether the file was last found to be lost, which was logged.
    is_lost: bool,
}

/// Differs whenever the content, the owner or the mode of a file has changed: its inode, its length and the time of its
/// last change. A file that cannot be looked at has zeros.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Version(u64, u64, i64, i64);

impl Keyring {
    /// The keyring of a client. It is empty if the client encrypts nothing.
    ///
    /// # Errors
    /// If the file cannot be used, or does not fit what the client's key says about it.
    pub fn of(folder: &ClientFolder) -> Result<Self, FileError> {
        let path = folder.path().join(KEYRING_FILE);
        let refuse = |place: &str, why| {
            Err(FileError { path: path.clone(), problem: FileProblem::Value { place: place.to_owned(), why } })
        };
        let keyring = read_if_there(&path)?;
        let Some(demanded) = folder.encrypted_prefixes() else {
            // Earlier releases would use such a folder, and a loss of the file would go unnoticed.
            if !keyring.generations().is_empty() {
                return refuse("client.key does not demand it", "give this file to `synod keyring import`");
            }
            return Ok(keyring);
        };
        let encrypted = keyring.names_of_active_prefixes();
        if keyring.generations().is_empty() || demanded.iter().any(|prefix| !encrypted.contains(prefix)) {
            let why = "import the newest copy or recover the newest shares, and run `synod keyring activate`";
            return refuse("it does not encrypt all prefixes that this client has encrypted before", why);
        }
        Ok(keyring)
    }

    /// How a client's key names the prefixes that are encrypted. A digest has one length, and needs no quoting.
    fn names_of_active_prefixes(&self) -> Vec<String> {
        let active = self.generations().iter().filter(|generation| generation.is_active);
        let digests = active.map(|generation| Digest::of("synod keyring prefix v1", generation.prefix.as_bytes()));
        let mut names: Vec<String> = digests.map(|digest| hex::encode(&digest.as_bytes()[..8])).collect();
        names.dedup();
        names
    }

    /// The keyring in a folder, for a program that only reads values. It is empty if there is no file.
    ///
    /// # Errors
    /// If the file is there, and cannot be used.
    pub fn in_folder(folder: &Path) -> Result<Self, FileError> {
        read_if_there(&folder.join(KEYRING_FILE))
    }

    /// Reads a keyring that was handed over. Its mode is not checked, because many media keep none.
    ///
    /// # Errors
    /// If the file cannot be used.
    pub fn read_copy(path: &Path) -> Result<Self, FileError> {
        let text = zeroize::Zeroizing::new(synod_folders::read_small_text(path, "the keyring", MAX_FILE_BYTES)?);
        parse(path, &text)
    }
}

impl KeyringFile {
    /// Locks the keyring in the folder of a client. The keyring need not be there.
    ///
    /// # Errors
    /// If the folder has no key of a client, or cannot be locked.
    pub fn lock(folder: &Path) -> Result<Self, FileError> {
        synod_folders::read_key(&folder.join(CLIENT_KEY))?;
        // Without the lock, one of two commands could lose the other's secret after it has encrypted values.
        let lock = durable::lock_parent(&folder.join(KEYRING_FILE)).ok_or_else(|| {
            let why = "try again when other commands have ended, or use a file system that has locks";
            let problem = FileProblem::Value { place: "it cannot be locked".to_owned(), why };
            FileError { path: folder.to_owned(), problem }
        })?;
        Ok(Self { folder: folder.to_owned(), _lock: lock })
    }

    /// The keyring; an empty one if there is no file.
    ///
    /// # Errors
    /// If the file is there, and cannot be used.
    pub fn read(&self) -> Result<Keyring, FileError> {
        Keyring::in_folder(&self.folder)
    }

    /// Replaces the file durably, and notes in the client's key that no program may use it without this keyring.
    ///
    /// # Errors
    /// If the system refuses, or the folder is another user's.
    pub fn write(&self, keyring: &Keyring) -> Result<(), FileError> {
        let path = self.folder.join(KEYRING_FILE);
        let key = self.folder.join(CLIENT_KEY);
        let next = path.with_extension("next");
        let fail =
            |source| FileError { path: path.clone(), problem: FileProblem::System { action: "write it", source } };
        // Whatever can be refused is tried before a running gateway gets to see the file.
        let prepared = write_like(&next, &keyring.to_text(), &key).map_err(fail);
        let demand = prepared.and_then(|()| KeyringDemand::open(&key)).inspect_err(|_| drop(fs::remove_file(&next)))?;
        durable::rename(&next, &path).map_err(fail)?;
        demand.note(&keyring.names_of_active_prefixes())
    }
}

/// Writes a new file durably, which those users can read who can read the client's key.
fn write_like(path: &Path, text: &str, key: &Path) -> io::Result<()> {
    let key = fs::metadata(key)?;
    // An interrupted command may have left the file. If it stays, its creation fails.
    let _ = fs::remove_file(path);
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?;
    if file.metadata()?.uid() != key.uid() {
        return Err(io::Error::other("client.key is another user's, so run this command as that user"));
    }
    // Root can give a key to a service through its group.
    if key.mode() & 0o040 != 0 {
        fchown(&file, None, Some(key.gid()))?;
        file.set_permissions(Permissions::from_mode(0o640))?;
    }
    file.write_all(text.as_bytes())?;
    file.sync_all()
}

impl WatchedKeyring {
    /// Reads the keyring of a client, which may get one only later.
    ///
    /// # Errors
    /// As [`Keyring::of`].
    pub fn open(folder: &ClientFolder) -> Result<Self, FileError> {
        Ok(Self::new(folder.path(), Keyring::of(folder)?))
    }

    /// Begins with this keyring, and adds what the file in this folder has.
    pub fn new(folder: &Path, keyring: Keyring) -> Self {
        let state = Watched { keyring: Arc::new(keyring), read: None, refused: None, is_lost: false };
        Self { path: folder.join(KEYRING_FILE), state: Mutex::new(state) }
    }

    /// All that the file has had so far. This does not look at the file.
    pub fn known(&self) -> Arc<Keyring> {
        self.state().keyring.clone()
    }

    /// All that the file has had, up to this moment. So a command that has changed the file holds for every later call.
    /// None while the file is there and cannot be used, because it may name further prefixes.
    pub fn current(&self) -> Option<Arc<Keyring>> {
        let version = match fs::metadata(&self.path) {
            Ok(metadata) => Some(Version::of(&metadata)),
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            Err(_) => Some(Version::default()),
        };
        let mut state = self.state();
        let is_lost = version.is_none() && !state.keyring.generations().is_empty();
        if is_lost && !state.is_lost {
            tracing::error!(
                "{} is missing; this program keeps its secrets, but will not start again until `synod keyring import` \
                 or `synod keyring recover` has brought the file back",
                self.path.display()
            );
        }
        state.is_lost = is_lost;
        if version.is_none() || version == state.read {
            return Some(state.keyring.clone());
        }
        // A file that was refused is tried again, because the cause may have been a passing error of the system.
        match self.merged_with_file(&state.keyring) {
            Ok(merged) => {
                let count = merged.generations().len();
                tracing::info!("the keyring has {count} {}", if count == 1 { "generation" } else { "generations" });
                state.keyring = Arc::new(merged);
                state.read = version;
                Some(state.keyring.clone())
            }
            Err(why) => {
                if state.refused != version {
                    state.refused = version;
                    tracing::error!("{why}; no values are written until this file is repaired");
                }
                None
            }
        }
    }

    fn merged_with_file(&self, known: &Keyring) -> Result<Keyring, FileError> {
        let mut merged = read(&self.path)?;
        merged.merge(known).map_err(|error| malformed(&self.path, error))?;
        Ok(merged)
    }

    fn state(&self) -> MutexGuard<'_, Watched> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Version {
    fn of(metadata: &Metadata) -> Self {
        Self(metadata.ino(), metadata.len(), metadata.ctime(), metadata.ctime_nsec())
    }
}

fn read(path: &Path) -> Result<Keyring, FileError> {
    parse(path, &synod_folders::read_secret_text(path, "the keyring", MAX_FILE_BYTES)?)
}

fn read_if_there(path: &Path) -> Result<Keyring, FileError> {
    match read(path) {
        Err(FileError { problem: FileProblem::Missing { .. }, .. }) => Ok(Keyring::default()),
        read => read,
    }
}

fn parse(path: &Path, text: &str) -> Result<Keyring, FileError> {
    Keyring::parse(text).map_err(|error| malformed(path, error))
}

fn malformed(path: &Path, why: impl ToString) -> FileError {
    FileError { path: path.to_owned(), problem: FileProblem::Syntax { message: why.to_string() } }
}

#[cfg(test)]
mod tests;
