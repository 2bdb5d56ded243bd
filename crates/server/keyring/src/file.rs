//! The keyring in the folder of a client.
//!
//! The client's key says that the folder needs its keyring. So a file that is lost or cannot be read never counts as no
//! keyring. Both files are only ever replaced as a whole, so a kill or a full disk leaves the old one or the new one.

use crate::inherited::InheritedGeneration;
use crate::memory::Memory;
use crate::text::MAX_FILE_BYTES;
use std::fs::{self, File, OpenOptions, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};
use synod_etcd::encryption::GenerationId;
use synod_folders::{CLIENT_KEY, FileError, FileProblem, KEYRING_FILE, durable};

const BRING_BACK: &str = "bring it back with `synod keyring trust`, or from shares with `synod keyring recover`";
const GET_OR_GIVE_UP: &str = "get it with `synod keyring trust` or `synod keyring recover`; if that secret is lost for \
                              good, so are its values, and you can remove its line from client.key";

/// The file of a keyring, which need not be there.
#[derive(Clone, Debug)]
pub struct KeyringFile {
    path: PathBuf,
    key_path: PathBuf,
}

/// Differs whenever the content, the owner or the mode of a file has changed: its inode, its length and the time of its
/// last change. A file that cannot be looked at has zeros.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Version(u64, u64, i64, i64);

impl KeyringFile {
    /// The keyring in the folder of a client.
    pub fn in_folder(folder: &Path) -> Self {
        Self { path: folder.join(KEYRING_FILE), key_path: folder.join(CLIENT_KEY) }
    }

    /// Where the file is.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// What the folder remembers, for a program that writes values. It is empty if the client encrypts nothing.
    ///
    /// # Errors
    /// If the file cannot be used, or lacks what the client's key demands of it.
    pub fn read(&self) -> Result<Memory, FileError> {
        // The key is written last, so the keyring that is read after it has all that it demands.
        let demanded = synod_folders::demanded_generations(&self.key_path)?;
        let found = self.read_if_there()?;
        if demanded.is_some() && found.is_none() {
            return Err(self.unfit("it is missing, and this client encrypts values", BRING_BACK));
        }
        let mut memory = found.unwrap_or_default();
        for digits in demanded.unwrap_or_default() {
            let id = synod_folders::parse_hex(&digits).map(GenerationId);
            if let Some(generation) = id.and_then(|id| memory.inherited.find(id)) {
                // An earlier copy of the file must not bring a replaced secret back.
                let active = InheritedGeneration { is_active: true, ..generation.clone() };
                memory.inherited.insert(active).map_err(|error| self.malformed(error))?;
            } else if id.is_some_and(|id| !memory.declares(id)) {
                let place = format!("it lacks the secret {digits}, with which this client has encrypted before");
                return Err(self.unfit(&place, GET_OR_GIVE_UP));
            }
        }
        Ok(memory)
    }

    /// What the file has, even if that is less than the client's key demands. It is empty if there is no file.
    ///
    /// # Errors
    /// If the file is there, and cannot be used.
    pub fn read_whatever_is_there(&self) -> Result<Memory, FileError> {
        Ok(self.read_if_there()?.unwrap_or_default())
    }

    fn read_if_there(&self) -> Result<Option<Memory>, FileError> {
        match synod_folders::read_secret_text(&self.path, "the keyring", MAX_FILE_BYTES) {
            Ok(text) => Memory::parse(&text).map(Some).map_err(|error| self.malformed(error)),
            Err(FileError { problem: FileProblem::Missing { .. }, .. }) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Changes the keyring durably, and notes in the client's key that no program may use it without one. Returns the
    /// result. A file that cannot be read may have secrets that exist nowhere else, so it is never replaced.
    ///
    /// # Errors
    /// If `change` fails, the system refuses, or the folder is another user's.
    pub fn change<E: From<FileError>>(&self, change: impl FnOnce(&mut Memory) -> Result<(), E>) -> Result<Memory, E> {
        // Without the lock, one of two programs could lose what the other has added.
        let _lock = self.lock()?;
        let found = self.read_if_there()?;
        let is_new = found.is_none();
        let mut memory = found.unwrap_or_default();
        change(&mut memory)?;
        if is_new && memory.is_empty() {
            return Ok(memory);
        }
        let text = memory.to_text();
        if text.len() as u64 > MAX_FILE_BYTES {
            let problem = FileProblem::TooLarge { bytes: text.len() as u64, maximum: MAX_FILE_BYTES };
            return Err(FileError { path: self.path.clone(), problem }.into());
        }
        let key = synod_folders::with_demand_of_keyring(&self.key_path)?;
        self.replace(&self.path, &text)?;
        if let Some(key) = key {
            self.replace(&self.key_path, &key)?;
        }
        Ok(memory)
    }

    /// Adds what a program has learnt from the store.
    ///
    /// # Errors
    /// As [`KeyringFile::change`].
    pub fn save(&self, learnt: &Memory) -> Result<(), FileError> {
        let catch_up = |memory: &mut Memory| {
            memory.catch_up_with(learnt).map_err(|error| self.malformed(error))?;
            memory.stop_awaiting();
            Ok(())
        };
        self.change(catch_up).map(drop)
    }

    pub(crate) fn version(&self) -> Version {
        let version = |it: fs::Metadata| Version(it.ino(), it.len(), it.ctime(), it.ctime_nsec());
        fs::metadata(&self.path).map(version).unwrap_or_default()
    }

    pub(crate) fn malformed(&self, why: impl ToString) -> FileError {
        FileError { path: self.path.clone(), problem: FileProblem::Syntax { message: why.to_string() } }
    }

    fn unfit(&self, place: &str, why: &'static str) -> FileError {
        FileError { path: self.path.clone(), problem: FileProblem::Value { place: place.to_owned(), why } }
    }

    fn lock(&self) -> Result<File, FileError> {
        let why = "try again when other commands have ended, or use a file system that has locks";
        durable::lock_parent(&self.path).ok_or_else(|| self.unfit("its folder cannot be locked", why))
    }

    /// Replaces a file durably by one that those users can read who can read the client's key.
    fn replace(&self, path: &Path, text: &str) -> Result<(), FileError> {
        let next = path.with_extension("next");
        let replaced = write_like(&next, text, &self.key_path).and_then(|()| durable::rename(&next, path));
        replaced.map_err(|source| {
            // The next attempt tries again.
            let _ = fs::remove_file(&next);
            FileError { path: path.to_owned(), problem: FileProblem::System { action: "write it", source } }
        })
    }
}

/// Writes a new file durably, with the owner and the readers of `key`.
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
