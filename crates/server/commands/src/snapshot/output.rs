//! Puts a snapshot where a command line says. A file gets its name only when it is whole and durable.
//!
//! Until then it is `NAME.partial`. The next attempt keeps the longest such file as `NAME.earlier`, and fetches only
//! what differs from it. An earlier snapshot is replaced by a file with its owner, mode and access control list. Where
//! no such file can take its place, the whole new snapshot is copied over it. Streams and empty files are written
//! directly.

use crate::ceremony::text::unusable;
use crate::failure::Failure;
use crate::files::{Place, Sink, Target, open_existing, unwritable};
use crate::output::typed;
use crate::stderr::tell;
use rustix::fs::{XattrFlags, fremovexattr, fsetxattr, getxattr};
use std::fs::{self, File, OpenOptions, Permissions};
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};
use synod_client::snapshot::{Earlier, KIND};
use synod_folders::durable;
use tempfile::NamedTempFile;

/// The extended attribute in which Linux keeps an access control list, and the bytes of an attribute, at most.
const ACCESS_LIST: &str = "system.posix_acl_access";
const ATTRIBUTE_BYTES_MAX: usize = 64 << 10;

/// A snapshot that is being written. Only its owner can read a new file.
pub(super) struct Output {
    /// The snapshot's path as the command line has it.
    given: PathBuf,
    sink: Sink,
    ending: Ending,
}

/// Why a whole snapshot is not in its place.
enum Unfinished {
    /// What was there is still there.
    Harmless(io::Error),
    /// The earlier snapshot is partly overwritten.
    Damaging(io::Error),
}

impl From<io::Error> for Unfinished {
    fn from(error: io::Error) -> Self {
        Self::Harmless(error)
    }
}

/// How the bytes get from the sink to their place.
enum Ending {
    /// They are there already.
    InPlace,
    /// The sink is renamed to this path.
    Rename(PathBuf),
    /// The sink is copied over the snapshot at this path.
    Copy(PathBuf),
}

impl Output {
    /// Begins a snapshot. It replaces an earlier snapshot, and no other file.
    pub(super) fn create(target: &Target) -> Result<Self, Failure> {
        let given = target.path().to_owned();
        let begun = match target.place() {
            Place::Standard | Place::Stream | Place::Empty => Ok((target.open()?, Ending::InPlace)),
            Place::Free(path) | Place::Taken(path) if is_being_written(path) => {
                return Err(unusable(&given, "another program is writing it; wait for that, or choose another name"));
            }
            Place::Free(path) => partial(path).map(|file| (Sink::new(file), Ending::Rename(path.clone()))),
            Place::Taken(path) if is_snapshot(path) => replacement(path),
            Place::Taken(_) => return Err(unusable(&given, "it exists and is no snapshot; choose another name")),
        };
        let (sink, ending) = begun.map_err(|error| unwritable(&given, &error))?;
        Ok(Self { given, sink, ending })
    }

    /// What an earlier attempt has left, if anything.
    pub(super) fn earlier(&self) -> Option<Earlier> {
        Earlier::open(&beside(self.ending.path()?, "earlier"))
    }

    /// Whether the next attempt will find what this one has written.
    pub(super) fn is_resumable(&self) -> bool {
        self.ending.path().is_some_and(|path| beside(path, "partial").exists())
    }

    /// Appends bytes. After a failure all unfinished files are gone, because the disk may be full.
    pub(super) fn write(&mut self, bytes: &[u8]) -> Result<(), Failure> {
        self.sink.write(bytes).inspect_err(|_| self.clear()).map_err(|error| unwritable(&self.given, &error))
    }

    /// Puts the snapshot in its place, durably.
    pub(super) fn finish(mut self) -> Result<(), Failure> {
        let finished = self.sink.finish().map_err(Unfinished::Harmless).and_then(|()| match &self.ending {
            Ending::InPlace => Ok(()),
            Ending::Copy(path) => overwrite(path, self.sink.file()),
            Ending::Rename(path) => match durable::rename(&beside(path, "partial"), path) {
                // The file is mounted by itself, as into a container.
                Err(error) if error.kind() == io::ErrorKind::ResourceBusy => overwrite(path, self.sink.file()),
                renamed => Ok(renamed?),
            },
        });
        match finished {
            Ok(()) => self.clear(),
            Err(Unfinished::Harmless(error)) => {
                self.clear();
                return Err(unwritable(&self.given, &error));
            }
            Err(Unfinished::Damaging(error)) => return Err(self.keep_after(&error)),
        }
        Ok(())
    }

    /// Keeps the new snapshot after its copy has damaged the earlier one, and says where it is.
    fn keep_after(&self, error: &io::Error) -> Failure {
        // If the sink has no name, a file of that name is what an earlier attempt has left.
        let has_name = self.sink.file().metadata().is_ok_and(|sink| sink.nlink() > 0);
        let partial = self.ending.path().filter(|_| has_name).map(|path| beside(path, "partial"));
        let kept = partial.or_else(|| named_copy(self.sink.file()).ok());
        let place = kept.map(|path| format!(", and the whole new one is {}", typed(path))).unwrap_or_default();
        unwritable(&self.given, error).and(format_args!("the earlier snapshot there IS DAMAGED{place}"))
    }

    fn clear(&self) {
        let Some(path) = self.ending.path() else { return };
        // A file that stays only takes space.
        ["partial", "earlier"].into_iter().for_each(|ending| drop(fs::remove_file(beside(path, ending))));
    }
}

impl Drop for Output {
    fn drop(&mut self) {
        if let Some(path) = self.ending.path().filter(|_| self.sink.file().metadata().is_ok_and(|it| it.len() == 0)) {
            drop(fs::remove_file(beside(path, "partial")));
        }
    }
}

impl Ending {
    fn path(&self) -> Option<&Path> {
        match self {
            Self::InPlace => None,
            Self::Rename(path) | Self::Copy(path) => Some(path),
        }
    }
}

/// Creates and locks the unfinished file for a path.
fn partial(path: &Path) -> io::Result<File> {
    let (partial, earlier) = (beside(path, "partial"), beside(path, "earlier"));
    let length = |path| fs::metadata(path).map(|metadata| metadata.len()).ok();
    match length(&partial) {
        None => {}
        own if own > length(&earlier) => fs::rename(&partial, &earlier)?,
        Some(_) => fs::remove_file(&partial)?,
    }
    let file = OpenOptions::new().read(true).write(true).create_new(true).mode(0o600).open(&partial)?;
    // Some network file systems have no locks.
    let _ = file.try_lock();
    Ok(file)
}

/// Begins the successor of the snapshot at a path, which has to be ours or open to our writes.
fn replacement(path: &Path) -> io::Result<(Sink, Ending)> {
    let is_ours = fs::metadata(path)?.uid() == rustix::process::geteuid().as_raw();
    let writable = match open_existing(path) {
        Err(error) if !is_ours => return Err(error),
        opened => opened.map(drop),
    };
    match (partial(path), writable) {
        (Ok(file), _) if take_rights(&file, path).is_ok() => Ok((Sink::new(file), Ending::Rename(path.to_owned()))),
        (Ok(file), Ok(())) => Ok((Sink::new(file), Ending::Copy(path.to_owned()))),
        (Ok(file), Err(_)) => {
            tell!("{} can be neither written nor given to its group, so only you can read its successor", typed(path));
            Ok((Sink::new(file), Ending::Rename(path.to_owned())))
        }
        (Err(_), writable) => {
            Ok((Sink::new(writable.and_then(|()| tempfile::tempfile())?), Ending::Copy(path.to_owned())))
        }
    }
}

/// Gives a file the owner, group, access control list and mode of another.
fn take_rights(file: &File, of: &Path) -> io::Result<()> {
    let (other, mut list) = (fs::metadata(of)?, vec![0; ATTRIBUTE_BYTES_MAX]);
    fchown(file, Some(other.uid()), Some(other.gid()))?;
    match getxattr(of, ACCESS_LIST, &mut list[..]) {
        Ok(bytes) => fsetxattr(file, ACCESS_LIST, &list[..bytes], XattrFlags::empty())?,
        // The other file has none, but ours may have inherited one from the folder.
        Err(_) => fremovexattr(file, ACCESS_LIST).unwrap_or_default(),
    }
    file.set_permissions(Permissions::from_mode(other.mode() & 0o777))
}

/// Copies a file over another. What makes the file longer is written first, so that a full disk leaves the old content
/// whole, unless the file system also needs space to overwrite.
fn overwrite(path: &Path, mut source: &File) -> Result<(), Unfinished> {
    let mut file = &open_existing(path)?;
    let (old, new) = (file.metadata()?.len(), source.metadata()?.len());
    let mut copy = |start, bytes| {
        source.seek(SeekFrom::Start(start))?;
        file.seek(SeekFrom::Start(start))?;
        io::copy(&mut source.take(bytes), &mut file).and_then(|_| file.sync_data())
    };
    if let Err(error) = copy(old, new.saturating_sub(old)) {
        return Err(file.set_len(old).map_or_else(Unfinished::Damaging, |()| error.into()));
    }
    copy(0, old).and_then(|()| file.set_len(new)).and_then(|()| file.sync_all()).map_err(Unfinished::Damaging)
}

/// Copies a temporary file that has no name into one that has a name, and stays.
fn named_copy(mut source: &File) -> io::Result<PathBuf> {
    let mut copy = NamedTempFile::with_prefix("synod-snapshot-")?;
    source.rewind()?;
    io::copy(&mut source, &mut copy)?;
    copy.as_file().sync_all()?;
    Ok(copy.into_temp_path().keep()?)
}

fn is_being_written(path: &Path) -> bool {
    File::open(beside(path, "partial")).is_ok_and(|file| matches!(file.try_lock(), Err(fs::TryLockError::WouldBlock)))
}

fn is_snapshot(path: &Path) -> bool {
    let mut kind = [0; KIND.len()];
    path.is_file() && File::open(path).and_then(|mut file| file.read_exact(&mut kind)).is_ok() && kind == KIND
}

fn beside(path: &Path, ending: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(format!(".{ending}"));
    name.into()
}

#[cfg(test)]
mod tests;
