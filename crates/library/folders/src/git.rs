//! Keeps secrets and stored values out of git, through which operators exchange their cards and signatures.
//!
//! Whatever writes such a file calls this module first. A folder of synod's own always gets a `.gitignore`, which
//! moves with the folder and also holds in a repository that is made later. A file in a folder of the user's is named
//! twice, see gitignore(5). Only the `.gitignore` beside it outranks all exceptions that the user has made. But that is
//! versioned, so a checkout or a stash can take it away and leave the file, and then the repository's `info/exclude`
//! holds. No rule affects a file that git tracks already.

use std::ffi::OsStr;
use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

const FILE: &str = ".gitignore";

/// The rules list what may go in, so that they also cover the files of later releases. `own.card` is only a copy.
const FOLDER_RULES: &str = "\
# synod keeps secrets or stored values in this folder. Only these files are public.
*
!*.card
!*.signature
!*.approval
own.card
";

/// Makes git ignore all that is in a folder of synod's own, except cards, signatures and approvals.
///
/// # Errors
/// If the rules are not there yet, and cannot be written.
pub fn ignore_folder(folder: &Path) -> io::Result<()> {
    add_rules(&folder.join(FILE), FOLDER_RULES.as_bytes())
}

/// Makes git ignore a file that is about to be written into a work tree, also while it is `NAME.partial`.
///
/// # Errors
/// If its folder is missing, or if the rules are not there yet and cannot be written.
pub fn ignore_file(path: &Path) -> io::Result<()> {
    let folder = super::durable::parent(path).canonicalize()?;
    let Some(work_tree) = folder.ancestors().find(|folder| folder.join(".git").exists()) else { return Ok(()) };
    let inner_folder = folder.strip_prefix(work_tree).expect("it is an ancestor");
    let name = Path::new(path.file_name().unwrap_or_default());
    add_rules(&folder.join(FILE), &rules_for(name))?;
    let info = common_folder(work_tree)?.join("info");
    fs::create_dir_all(&info)?;
    add_rules(&info.join("exclude"), &rules_for(&inner_folder.join(name)))
}

/// The rules for a file with this relative path.
fn rules_for(path: &Path) -> Vec<u8> {
    let name = pattern(path.as_os_str().as_bytes());
    [&b"# synod has written secrets or stored values here.\n/"[..], &name, b"\n/", &name, b".partial*\n"].concat()
}

/// The folder with what all work trees of a repository share. See gitrepository-layout(5).
fn common_folder(work_tree: &Path) -> io::Result<PathBuf> {
    let path_in = |line: &[u8]| PathBuf::from(OsStr::from_bytes(line.trim_ascii()));
    let mut folder = work_tree.join(".git");
    // In a linked work tree and in a submodule, a file names the real folder.
    if folder.is_file() {
        let line = fs::read(&folder)?;
        let unknown = || io::Error::other(format!("{} names no folder of git", folder.display()));
        folder = work_tree.join(path_in(line.strip_prefix(b"gitdir:").ok_or_else(unknown)?));
    }
    let common = folder.join("commondir");
    if common.exists() {
        folder = folder.join(path_in(&fs::read(common)?));
    }
    Ok(folder)
}

/// The pattern that matches a file with this path.
fn pattern(name: &[u8]) -> Vec<u8> {
    let mut pattern = Vec::new();
    for byte in name {
        match byte {
            b'\\' | b'*' | b'?' | b'[' | b' ' => pattern.extend([b'\\', *byte]),
            // A pattern ends with its line, so only a wildcard can stand for these.
            b'\n' | b'\r' => pattern.push(b'?'),
            _ => pattern.push(*byte),
        }
    }
    pattern
}

/// Appends rules to a file of rules, unless it has them. The error names that file.
fn add_rules(path: &Path, rules: &[u8]) -> io::Result<()> {
    append_unless_there(path, rules)
        .map_err(|error| io::Error::new(error.kind(), format!("{} has to keep it out of git: {error}", path.display())))
}

fn append_unless_there(path: &Path, rules: &[u8]) -> io::Result<()> {
    let present = match fs::symlink_metadata(path) {
        Ok(metadata) if metadata.is_file() => fs::read(path)?,
        // Git follows no link here, and whoever has pushed one could lead it to a key.
        Ok(_) => return Err(io::Error::other("it is no regular file")),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
        Err(error) => return Err(error),
    };
    if present.windows(rules.len()).any(|window| window == rules) {
        return Ok(());
    }
    // The last line may lack its end.
    let separator: &[u8] = if present.is_empty() { b"" } else { b"\n" };
    // Appending loses nothing that another program adds at the same time.
    let mut file = OpenOptions::new().append(true).create(true).open(path)?;
    file.write_all(&[separator, rules].concat())?;
    file.sync_all()
}

#[cfg(test)]
mod tests;
