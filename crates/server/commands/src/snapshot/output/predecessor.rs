//! Keeps the snapshot that has a name, if the one that takes the name is no substitute for it.
//!
//! Only a backup of the same cluster that is not older is such a substitute, or the same first state. A refusal would
//! be as safe, but then the nightly backup would fail after each restore.

use crate::files::{Partial, beside};
use crate::output::typed;
use crate::stderr::tell;
use std::fs::File;
use std::io;
use std::iter;
use std::path::Path;
use synod_client::snapshot::{Header, Reader};
use synod_folders::{durable, git};
use synod_kernel::Digest;

/// Snapshots of one cluster that are kept beside one name, at most.
const KEPT_MAX: usize = 100;

/// Renames the file at `path`, if there is one that must not be replaced by `successor`, and tells the user.
pub(super) fn keep_unless_superseded(path: &Path, successor: &Partial) -> io::Result<()> {
    if !path.try_exists()? {
        return Ok(());
    }
    let (ending, what) = match (header_of(path)?, header_of(successor.path())?) {
        (Some(Header::Backup(old)), Some(Header::Backup(new))) if old.first.digest() == new.first.digest() => {
            if old.certificate.name.seq <= new.certificate.name.seq {
                return Ok(());
            }
            (short(&old.first.digest()), "a backup from before this cluster went back to an older state")
        }
        (Some(Header::First(old)), Some(Header::First(new))) if old.origin == new.origin => return Ok(()),
        (Some(Header::Backup(old)), _) => (short(&old.first.digest()), "a backup of another cluster"),
        (Some(Header::First(old)), _) => (short(&old.origin.state), "the first state of a cluster"),
        (None, _) => ("unknown".to_owned(), "damaged, or of a later release"),
    };
    let numbered = (2..=KEPT_MAX).map(|number| format!("{ending}.{number}"));
    let mut names = iter::once(ending.clone()).chain(numbered).map(|ending| beside(path, &ending));
    let Some(kept) = names.find(|name| name.symlink_metadata().is_err()) else {
        return Err(io::Error::other(format!("it is {what}, and {KEPT_MAX} such files are kept beside it already")));
    };
    git::ignore_file(&kept)?;
    durable::rename(path, &kept)?;
    tell!("{} was {what}.\nIt is kept as {}.", typed(path), typed(&kept));
    Ok(())
}

/// What a file claims to hold, if this program can understand that.
fn header_of(path: &Path) -> io::Result<Option<Header>> {
    Ok(Reader::new(File::open(path)?).ok().map(|reader| reader.header().clone()))
}

fn short(name: &Digest) -> String {
    hex::encode(&name.as_bytes()[..4])
}
