//! Passes the owner, the group, the mode and the access control list of a file on to its successor.

use rustix::fs::{XattrFlags, fremovexattr, fsetxattr, getxattr};
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};
use std::path::Path;

/// The extended attribute in which Linux keeps an access control list, and the bytes of an attribute, at most.
pub(super) const ACCESS_LIST: &str = "system.posix_acl_access";
const ATTRIBUTE_BYTES_MAX: usize = 64 << 10;

/// Who may do what with a file.
pub(super) struct Rights {
    owner: u32,
    group: u32,
    mode: u32,
    access_list: Option<Vec<u8>>,
}

impl Rights {
    pub(super) fn of(path: &Path) -> io::Result<Self> {
        let metadata = fs::metadata(path)?;
        let mut buffer = vec![0; ATTRIBUTE_BYTES_MAX];
        let access_list = getxattr(path, ACCESS_LIST, &mut buffer[..]).ok().map(|bytes| buffer[..bytes].to_vec());
        Ok(Self { owner: metadata.uid(), group: metadata.gid(), mode: metadata.mode() & 0o777, access_list })
    }

    /// Gives a file the owner and the group.
    pub(super) fn give_owner(&self, file: &File) -> io::Result<()> {
        let own = file.metadata()?;
        // A file that only its owner can use does not need its group, which that owner may be unable to give.
        let lacks_group = own.gid() != self.group && self.mode & 0o077 != 0;
        // A filter of system calls may refuse even a call that changes nothing.
        if own.uid() == self.owner && !lacks_group {
            return Ok(());
        }
        fchown(file, Some(self.owner), Some(self.group))
    }

    /// Opens a file to those whom the mode and the access control list admit.
    pub(super) fn give_access(&self, file: &File) -> io::Result<()> {
        match &self.access_list {
            Some(list) => fsetxattr(file, ACCESS_LIST, list, XattrFlags::empty())?,
            // The file may have inherited a list from its folder.
            None => fremovexattr(file, ACCESS_LIST).unwrap_or_default(),
        }
        // Some file systems have one mode for all files, and refuse to set any.
        if file.metadata()?.mode() & 0o777 == self.mode {
            return Ok(());
        }
        file.set_permissions(Permissions::from_mode(self.mode))
    }
}
