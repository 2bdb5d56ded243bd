//! Reads small files with bounded memory, and writes files durably.
//!
//! After a crash, a file written here is either complete or absent, because its content is durable before it gets its
//! name. The log and the checkpoints have their own rules, in the storage crate.

use super::error::{FileError, FileProblem};
use super::text;
use std::fs::{self, DirBuilder, File, Permissions, TryLockError};
use std::io::{self, Read};
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::Path;
use std::time::{Duration, Instant};
use tempfile::NamedTempFile;
use zeroize::Zeroizing;

/// How long to wait for the lock of a folder, and the pause between two attempts.
pub(super) const LOCK_WAIT_MAX: Duration = Duration::from_secs(5);
const LOCK_PAUSE: Duration = Duration::from_millis(5);
/// The ending of a file that is still being written.
const UNFINISHED: &str = ".unfinished";
/// Random letters in the name of an unfinished file that several programs may write at once.
const RANDOM_LETTERS: usize = 12;

/// Reads text of at most `maximum` bytes from an open file, which must be no secret.
pub(super) fn read_text(file: &mut File, path: &Path, what: &'static str, maximum: u64) -> Result<String, FileError> {
    let content = read_bytes(file, path, what, maximum)?;
    text::decode(&content).map_err(|error| undecodable(path, error))
}

/// Reads a secret text of at most `maximum` bytes from an open file or pipe, whatever its mode is. `what` says in an
/// error what was expected.
///
/// # Errors
/// If it is longer, or no text, or has too many values to be parsed in bounded memory, as keyrings and shares are.
pub fn read_secret(
    file: &mut File,
    path: &Path,
    what: &'static str,
    maximum: u64,
) -> Result<Zeroizing<String>, FileError> {
    let content = read_bytes(file, path, what, maximum)?;
    let text = text::decode_secret(&content).map_err(|error| undecodable(path, error))?;
    super::parser_memory::check(&text).map_err(|problem| FileError::new(path, problem))?;
    Ok(text)
}

fn undecodable(path: &Path, error: text::TextError) -> FileError {
    FileError::new(path, FileProblem::Syntax { message: error.to_string() })
}

fn read_bytes(file: &mut File, path: &Path, what: &'static str, maximum: u64) -> Result<Zeroizing<Vec<u8>>, FileError> {
    let fail = |source| FileError::system(path, what, "read it", source);
    let bytes = file.metadata().map_err(fail)?.len();
    if bytes > maximum {
        return Err(FileError::new(path, FileProblem::TooLarge { bytes, maximum }));
    }
    // Pipes and some files report a length of 0. One byte beyond the maximum shows that they are too long.
    let bytes = if bytes == 0 { maximum + 1 } else { bytes };
    // The content may be a secret. So it is erased when dropped, and never reallocated, which would leave a copy in
    // memory.
    let mut content = Zeroizing::new(Vec::with_capacity(usize::try_from(bytes).unwrap_or_default()));
    let read = file.take(bytes).read_to_end(&mut content).map_err(fail)? as u64;
    if read > maximum {
        return Err(FileError::new(path, FileProblem::TooLarge { bytes: read, maximum }));
    }
    Ok(content)
}

/// Opens a file for reading. Reports a path that exists but is not a regular file as such, rather than as missing:
/// reading from a pipe would block, and a link to a file system that is not mounted must not count as a file that was
/// never written.
pub fn open(path: &Path, what: &'static str) -> Result<File, FileError> {
    let fail = |source| FileError::system(path, what, "open it", source);
    let refuse = |place: String, why| FileError::new(path, FileProblem::Value { place, why });
    match fs::metadata(path) {
        Ok(metadata) if metadata.is_file() => File::open(path).map_err(fail),
        Ok(metadata) => {
            let kind = if metadata.is_dir() { "a folder" } else { "a device, a pipe or a socket" };
            Err(refuse(format!("it is {kind}"), "a file has to be there; put the right one back"))
        }
        Err(error) => match fs::read_link(path) {
            Ok(target) if error.kind() == io::ErrorKind::NotFound => {
                let place = format!("it is a link to {}", target.display());
                Err(refuse(place, "nothing is there; check that what it leads to is mounted"))
            }
            _ => Err(fail(error)),
        },
    }
}

/// Writes a new file with the permission bits `mode`, durably. Fails if the name is taken.
pub(super) fn write_new(path: &Path, mode: u32, content: &(impl AsRef<[u8]> + ?Sized)) -> Result<(), FileError> {
    let fail = |source: io::Error| FileError::system(path, "its folder", "write it", source);
    let unfinished = unfinished_alone(path, mode).map_err(fail)?;
    let whole = filled(unfinished, content.as_ref()).map_err(fail)?;
    match whole.persist_noclobber(path).map_err(io::Error::from) {
        Ok(_) => sync_parent(path).map_err(fail),
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Err(FileError::new(path, FileProblem::Occupied)),
        Err(error) => Err(fail(error)),
    }
}

/// Replaces a damaged file, with the permission bits `mode`, durably.
pub(super) fn write_anew(path: &Path, mode: u32, content: &(impl AsRef<[u8]> + ?Sized)) -> Result<(), FileError> {
    replace(path, mode, content.as_ref()).map_err(|source| FileError::system(path, "its folder", "write it", source))
}

/// Replaces a file that other programs may replace at the same time, durably.
pub(super) fn replace_shared(path: &Path, mode: u32, content: &str) -> Result<(), FileError> {
    let fail = |source: io::Error| FileError::system(path, "its folder", "write it", source);
    let unfinished = unfinished(path, mode, RANDOM_LETTERS).map_err(fail)?;
    replace_by(unfinished, path, content.as_bytes()).map_err(fail)
}

/// Locks the folder of a file until the result is dropped, with the same `flock` as the client in Go. None if the file
/// system has no locks, or their holder stalls.
pub fn lock_parent(path: &Path) -> Option<File> {
    let folder = File::open(parent(path)).ok()?;
    let begun = Instant::now();
    loop {
        match folder.try_lock() {
            Ok(()) => return Some(folder),
            Err(TryLockError::WouldBlock) if begun.elapsed() < LOCK_WAIT_MAX => std::thread::sleep(LOCK_PAUSE),
            Err(_) => return None,
        }
    }
}

/// Reads a small text file in any encoding of Unicode. `what` says in an error what kind of file was expected.
///
/// # Errors
/// If the file is missing, longer than `max_bytes`, no text, or one of synod's secrets.
pub fn read_small_text(path: &Path, what: &'static str, max_bytes: u64) -> Result<String, FileError> {
    read_text(&mut open(path, what)?, path, what, max_bytes)
}

/// Reads a TOML file as [`read_small_text`] does, in bounded memory. Returns its text, too.
///
/// # Errors
/// If the file cannot be read, or is no `T`. The error names the line.
pub fn read_toml<T: serde::de::DeserializeOwned>(
    path: &Path,
    what: &'static str,
    max_bytes: u64,
) -> Result<(T, String), FileError> {
    let text = read_small_text(path, what, max_bytes)?;
    crate::parser_memory::check(&text).map_err(|problem| FileError::new(path, problem))?;
    match toml::from_str(&text) {
        Ok(content) => Ok((content, text)),
        Err(error) => {
            Err(FileError::new(path, FileProblem::Syntax { message: crate::text::toml_complaint(&text, &error) }))
        }
    }
}

/// Writes a new text file that everybody may read, durably.
///
/// # Errors
/// If the file exists, or the system refuses.
pub fn write_text(path: &Path, content: &str) -> Result<(), FileError> {
    write_new(path, 0o644, content)
}

/// Moves a file over another one, or removes it if there is no target, durably.
pub(super) fn move_or_remove(path: &Path, target: Option<&Path>) -> Result<(), FileError> {
    let done = target.map_or_else(|| fs::remove_file(path).and_then(|()| sync_parent(path)), |to| rename(path, to));
    done.map_err(|source| FileError::system(path, "a file", "move or remove it", source))
}

/// Writes a file with the permission bits `mode`, durably, in place of any file of that name.
///
/// # Errors
/// If the content cannot be read, or the system refuses.
pub fn replace(path: &Path, mode: u32, content: impl Read) -> io::Result<()> {
    replace_by(unfinished_alone(path, mode)?, path, content)
}

/// Gives a file another name, durably, in place of any file of that name. Its content has to be durable already.
///
/// # Errors
/// If the system refuses.
pub fn rename(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to)?;
    sync_parent(to)?;
    if from.parent() == to.parent() { Ok(()) } else { sync_parent(from) }
}

fn replace_by(unfinished: NamedTempFile, path: &Path, content: impl Read) -> io::Result<()> {
    filled(unfinished, content)?.persist(path)?;
    sync_parent(path)
}

fn filled(mut unfinished: NamedTempFile, mut content: impl Read) -> io::Result<NamedTempFile> {
    io::copy(&mut content, unfinished.as_file_mut())?;
    unfinished.as_file().sync_all()?;
    Ok(unfinished)
}

/// Creates `NAME.unfinished`, in place of what a crash has left. With random names, each crash would leave one more
/// copy of a key or of a whole state, which nothing removes.
fn unfinished_alone(path: &Path, mode: u32) -> io::Result<NamedTempFile> {
    let mut left = path.as_os_str().to_owned();
    left.push(UNFINISHED);
    // If the file stays, its creation fails.
    let _ = fs::remove_file(left);
    unfinished(path, mode, 0)
}

pub(crate) fn unfinished(path: &Path, mode: u32, random_letters: usize) -> io::Result<NamedTempFile> {
    tempfile::Builder::new()
        .prefix(path.file_name().unwrap_or_default())
        .rand_bytes(random_letters)
        .suffix(UNFINISHED)
        .permissions(Permissions::from_mode(mode))
        .tempfile_in(parent(path))
}

/// Creates a folder that only its owner can access, durably. It may exist if it is empty.
///
/// # Errors
/// If it exists and is not empty, or the system refuses.
pub fn create_folder(path: &Path) -> Result<(), FileError> {
    let fail = |source: io::Error| FileError::system(path, "the folder around it", "make this folder", source);
    match DirBuilder::new().mode(0o700).create(path) {
        Ok(()) => sync_parent(path).map_err(fail),
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
            let is_empty = fs::read_dir(path).map_err(fail)?.next().is_none();
            if is_empty { Ok(()) } else { Err(FileError::new(path, FileProblem::Occupied)) }
        }
        Err(error) => Err(fail(error)),
    }
}

/// Makes the name of a file durable, or its removal.
///
/// # Errors
/// If the system refuses.
pub fn sync_parent(path: &Path) -> io::Result<()> {
    File::open(parent(path))?.sync_all()
}

pub(super) fn parent(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

#[cfg(test)]
mod tests;
