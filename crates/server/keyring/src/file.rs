//! The keyring in the folder of a client.
//!
//! A program that once had a secret or a prefix keeps it, whatever happens to the file. And a file that is there but
//! cannot be read never counts as no keyring. A program compares what it has with the active generations that the
//! client's key notes. So no accident with the file has a value written in the clear, or with a secret that was
//! replaced.

use crate::keyring::{Generation, Keyring};
use crate::text::MAX_FILE_BYTES;
use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions, Permissions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use synod_folders::{CLIENT_KEY, ClientFolder, FileError, FileProblem, KEYRING_FILE, KeyringDemand, durable};

const GET_THE_NEWEST: &str = "import the newest copy or recover the newest shares";
const GET_OR_GIVE_UP: &str = "import the newest copy or recover the newest shares; if that secret is lost for good, so \
                              are its values, and you can remove its line from client.key";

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
    key_path: PathBuf,
    state: Mutex<Watched>,
}

#[derive(Debug)]
struct Watched {
    keyring: Arc<Keyring>,
    /// What the folder had when it was last read.
    read: Option<Found>,
    /// What the folder had when it was last found to be unusable, which was logged.
    refused: Option<Found>,
    /// Whether the file was last found to be lost, which was logged.
    is_lost: bool,
}

/// What a folder has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Found {
    /// It has this version of a keyring.
    Keyring(Version),
    /// It has no keyring, and this version of the client's key. That would tell of a keyring that has come and gone.
    OnlyKey(Version),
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
        let keyring = read_if_there(&path)?;
        let has_generations = !keyring.generations().is_empty();
        match folder.demanded_generations() {
            // Earlier releases would use such a folder, and a loss of the file would go unnoticed.
            None if has_generations => {
                Err(unfit(&path, "client.key does not demand it", "give this file to `synod keyring import`"))
            }
            None => Ok(keyring),
            Some(_) if !has_generations => Err(unfit(&path, "it has no secrets", GET_THE_NEWEST)),
            Some(demanded) => {
                keyring.expect_active(demanded, &path)?;
                Ok(keyring)
            }
        }
    }

    /// Refuses this keyring, which belongs at `path`, unless the generations with these ids are active in it.
    fn expect_active(&self, demanded: &[String], path: &Path) -> Result<(), FileError> {
        let by_id: BTreeMap<String, &Generation> = self.generations().iter().map(|it| (it.id(), it)).collect();
        if let Some(id) = demanded.iter().find(|id| !by_id.contains_key(*id)) {
            let place = format!("it lacks the secret {id}, with which this client has encrypted before");
            return Err(unfit(path, &place, GET_OR_GIVE_UP));
        }
        if let Some(waiting) = demanded.iter().map(|id| by_id[id]).find(|generation| !generation.is_active) {
            let place = format!("{waiting:?}, with which this client has encrypted before, is not active");
            return Err(unfit(path, &place, "run `synod keyring activate`"));
        }
        Ok(())
    }

    fn ids_of_active_generations(&self) -> Vec<String> {
        self.generations().iter().filter(|generation| generation.is_active).map(Generation::id).collect()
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
        let text = durable::read_carried_secret(path, "the keyring", MAX_FILE_BYTES)?;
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
        demand.note(&keyring.ids_of_active_generations())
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
        Self { path: folder.join(KEYRING_FILE), key_path: folder.join(CLIENT_KEY), state: Mutex::new(state) }
    }

    /// All that the file has had so far. This does not look at the file.
    pub fn known(&self) -> Arc<Keyring> {
        self.state().keyring.clone()
    }

    /// All that the file has had, up to this moment. So a command that has changed the file holds for every later call.
    /// None while the file is there and cannot be used, or while a generation that the client's key notes is missing,
    /// because further prefixes may have to be encrypted.
    pub fn current(&self) -> Option<Arc<Keyring>> {
        let found = match Version::at(&self.path) {
            Some(version) => Found::Keyring(version),
            None => Found::OnlyKey(Version::at(&self.key_path).unwrap_or_default()),
        };
        let mut state = self.state();
        let has_file = matches!(found, Found::Keyring(_));
        let is_lost = !has_file && !state.keyring.generations().is_empty();
        if is_lost && !state.is_lost {
            tracing::error!(
                "{} is missing; this program keeps its secrets, but will not start again until `synod keyring import` \
                 or `synod keyring recover` has brought the file back",
                self.path.display()
            );
        }
        state.is_lost = is_lost;
        if state.read == Some(found) {
            return Some(state.keyring.clone());
        }
        // A file that was refused is tried again, because the cause may have been a passing error of the system.
        match self.merged_with_file(&state.keyring) {
            Ok(merged) => {
                if has_file {
                    let count = merged.generations().len();
                    tracing::info!("the keyring has {count} {}", if count == 1 { "generation" } else { "generations" });
                }
                state.keyring = Arc::new(merged);
                state.read = Some(found);
                Some(state.keyring.clone())
            }
            Err(why) => {
                if state.refused != Some(found) {
                    state.refused = Some(found);
                    tracing::error!("{why}; no values are written until this file is repaired");
                }
                None
            }
        }
    }

    fn merged_with_file(&self, known: &Keyring) -> Result<Keyring, FileError> {
        // Commands write the key last, so the keyring that is read after it has all that it notes. A program has never
        // needed the key after its start, and so goes on if the key cannot be read.
        let demanded = KeyringDemand::read(&self.key_path).unwrap_or_default();
        let mut merged = read_if_there(&self.path)?;
        merged.merge(known).map_err(|error| malformed(&self.path, error))?;
        merged.expect_active(&demanded, &self.path)?;
        Ok(merged)
    }

    fn state(&self) -> MutexGuard<'_, Watched> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Version {
    /// None if there is no such file.
    fn at(path: &Path) -> Option<Self> {
        match fs::metadata(path) {
            Ok(metadata) => Some(Self(metadata.ino(), metadata.len(), metadata.ctime(), metadata.ctime_nsec())),
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            Err(_) => Some(Self::default()),
        }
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

fn unfit(path: &Path, place: &str, why: &'static str) -> FileError {
    FileError { path: path.to_owned(), problem: FileProblem::Value { place: place.to_owned(), why } }
}

fn malformed(path: &Path, why: impl ToString) -> FileError {
    FileError { path: path.to_owned(), problem: FileProblem::Syntax { message: why.to_string() } }
}

#[cfg(test)]
mod tests;
