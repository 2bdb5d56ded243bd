//! Reads the files of the repository. Git decides which those are, so nothing that it ignores is checked or published.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::{Command, Stdio};
use std::{fs, io};

/// Every file that version control knows or would take, by its path from the root.
pub(crate) fn read(root: &Path) -> io::Result<BTreeMap<String, Vec<u8>>> {
    let mut git = Command::new("git");
    // The checkout of a machine that only tests may belong to another user.
    git.args(["-c", "safe.directory=*", "ls-files", "-co", "--exclude-standard"]).current_dir(root);
    let listed = git.stderr(Stdio::inherit()).output()?;
    if !listed.status.success() {
        return Err(io::Error::other("git cannot list the files; run this in a clone of the repository"));
    }
    let listed = String::from_utf8(listed.stdout).map_err(io::Error::other)?;
    let read = |path: &str| Some((path.to_owned(), fs::read(root.join(path)).ok()?));
    Ok(listed.lines().filter_map(read).collect())
}
