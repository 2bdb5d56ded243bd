//! Key files: one secret seed in hexadecimal digits, below a comment that says what it is for.
//!
//! They are written so that only their owner can read them, and refused if other users could have read them. The seed
//! is erased from memory when it is dropped. Git ignores the folder of every key that is written or read here.
//!
//! A key may be readable by its owner and, if the owner is root, by the group: the rule that PostgreSQL has for the
//! keys of its servers. Administrators give a key to a service in this way, as Kubernetes does with secrets that it
//! mounts for a pod with an `fsGroup`. The groups of other owners are often shared by all users of a machine.

use super::error::{FileError, FileProblem};
use super::{NEXT_FOLDER, durable, git};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use synod_kernel::ed25519::SecretKey;
use zeroize::Zeroizing;

/// 32 random bytes from which an Ed25519 key is derived.
pub type SecretSeed = Zeroizing<[u8; 32]>;

/// Bytes of a key file, at most. Release 1.1.0 has added a line to that of a client for each of its generations.
const MAX_BYTES: u64 = 128 << 10;
/// The text before the public key in the comment.
const PUBLIC: &str = ", public key ";

/// This line in a client's key says that the client encrypts values. Programs that cannot do so do not know the line,
/// and so refuse the key.
const NEEDS_KEYRING: &str = "needs keyring.toml";
/// Each further line begins with this, and then has the id of a generation that has to be in the keyring.
const ENCRYPTS: &str = "encrypts ";

/// What a key file says.
pub(super) struct KeyFile {
    pub(super) seed: SecretSeed,
    /// The public key in the comment, if there is one. If the key is not the expected one, it shows whether the file is
    /// damaged or holds another key.
    pub(super) label: Option<[u8; 32]>,
    /// The ids of the generations that have to be in the keyring; none if the key needs no keyring.
    pub(super) encrypted: Option<Vec<String>>,
}

/// Writes a key file. `what` describes the key, e.g. `voting key of replica 0`. The comment also has the public key, so
/// that the file can be matched with a descriptor without showing the secret.
///
/// # Errors
/// If the file exists already, or the system refuses.
pub fn write_key(path: &Path, what: &str, seed: &SecretSeed) -> Result<(), FileError> {
    keep_out_of_git(path).map_err(|source| FileError::system(path, "its folder", "write it", source))?;
    let public = hex::encode(SecretKey::from_seed(seed).public().to_bytes());
    // The seed is only borrowed, and the string is allocated once at its full length, so no copy escapes the erasure.
    let digits = Zeroizing::new(hex::encode(seed.as_slice()));
    let content = Zeroizing::new(format!("# synod secret, keep private: {what}{PUBLIC}{public}\n{}\n", *digits));
    durable::write_new(path, 0o600, &content)
}

/// Reads a key file.
///
/// # Errors
/// If the file is missing or malformed, or if users other than the owner can read or write it; the group may read a
/// file that root owns.
pub fn read_key(path: &Path) -> Result<SecretSeed, FileError> {
    read_labelled_key(path).map(|(seed, _)| seed)
}

/// Reads a key file, and the public key in its comment, if there is one.
pub(super) fn read_labelled_key(path: &Path) -> Result<(SecretSeed, Option<[u8; 32]>), FileError> {
    read_key_file(path).map(|file| (file.seed, file.label))
}

/// Reads a small text file that holds a secret. `what` says in an error what kind of file was expected.
///
/// # Errors
/// If the file is missing, longer than `max_bytes` or no text, or if others have more access to it than to a key.
pub fn read_secret_text(path: &Path, what: &'static str, max_bytes: u64) -> Result<Zeroizing<String>, FileError> {
    let mut file = durable::open(path, what)?;
    let metadata = file.metadata().map_err(|source| FileError::system(path, what, "read it", source))?;
    let mode = metadata.mode() & 0o777;
    if is_exposed(mode, metadata.uid()) {
        return Err(FileError::new(path, FileProblem::Exposed { mode }));
    }
    durable::read_secret(&mut file, path, what, max_bytes)
}

/// The ids of the generations that a client's key names for its keyring. None if the key needs no keyring.
///
/// # Errors
/// If the key cannot be read.
pub fn demanded_generations(path: &Path) -> Result<Option<Vec<String>>, FileError> {
    Ok(read_key_file(path)?.encrypted)
}

/// The text of a client's key with the line by which no program may use it without a keyring. None if it has that line.
///
/// # Errors
/// If the key cannot be read.
pub fn with_demand_of_keyring(path: &Path) -> Result<Option<Zeroizing<String>>, FileError> {
    if demanded_generations(path)?.is_some() {
        return Ok(None);
    }
    let text = read_secret_text(path, "a key file", MAX_BYTES)?;
    let comment = "\n# This client encrypts values. Programs that cannot do so refuse the next line.\n";
    Ok(Some(Zeroizing::new([text.trim_end(), comment, NEEDS_KEYRING, "\n"].concat())))
}

pub(super) fn read_key_file(path: &Path) -> Result<KeyFile, FileError> {
    let content = read_secret_text(path, "a key file", MAX_BYTES)?;
    let refuse = |why| FileError::new(path, FileProblem::BadKeyFile { why });
    if content.trim().is_empty() {
        return Err(refuse("it is empty"));
    }
    let (comments, lines): (Vec<&str>, Vec<&str>) =
        content.lines().map(str::trim).filter(|line| !line.is_empty()).partition(|line| line.starts_with('#'));
    let misplaced = || refuse("it must have one line of digits besides comments");
    let (digits, encrypted) = match &lines[..] {
        [digits] => (digits, None),
        [digits, NEEDS_KEYRING, demands @ ..] => {
            let ids = demands.iter().map(|line| line.strip_prefix(ENCRYPTS).map(str::to_owned));
            (digits, Some(ids.collect::<Option<Vec<String>>>().ok_or_else(misplaced)?))
        }
        _ => return Err(misplaced()),
    };
    let seed = parse_hex(digits).map(Zeroizing::new);
    let seed = seed.ok_or_else(|| refuse("64 lowercase hexadecimal digits are a key"))?;
    let label = comments.iter().find_map(|comment| parse_hex(comment.rsplit_once(PUBLIC)?.1));
    // An earlier release may have made the folder. One that is mounted read-only has to work as well.
    let _ = keep_out_of_git(path);
    Ok(KeyFile { seed, label, encrypted })
}

/// Makes git ignore the folder that a key belongs to, with the data and the keyring that may be there.
fn keep_out_of_git(key: &Path) -> io::Result<()> {
    let folder = durable::parent(key);
    // Keys that wait for a rotation belong to the folder around theirs, which is removed when they have left it.
    let is_waiting =
        folder.ends_with(NEXT_FOLDER) && folder.with_file_name(key.file_name().unwrap_or_default()).exists();
    git::ignore_folder(if is_waiting { durable::parent(folder) } else { folder })
}

/// Parses a key, a digest or a signature: exactly `2 * N` lowercase hexadecimal digits. Returns `None` for any other
/// text, so that each value has exactly one spelling. Allocates nothing, so a secret leaves no copy on the heap.
pub fn parse_hex<const N: usize>(digits: &str) -> Option<[u8; N]> {
    if digits.bytes().any(|digit| digit.is_ascii_uppercase()) {
        return None;
    }
    let mut bytes = [0; N];
    hex::decode_to_slice(digits, &mut bytes).ok()?;
    Some(bytes)
}

/// Whether a file with these permission bits is accessible to users who must not read it.
fn is_exposed(mode: u32, owner: u32) -> bool {
    const ROOT: u32 = 0;
    let allowed = if owner == ROOT { 0o740 } else { 0o700 };
    mode & !allowed != 0
}

#[cfg(test)]
mod tests;
