//! The revision of the store.

use core::fmt;
use synod_kernel::wire;

/// The number of changes to the store, plus one: an empty store is at revision 1. Revision 0 stands for an absent key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Revision(u64);

impl Revision {
    /// The revision of a key that is absent.
    pub const ABSENT: Self = Self(0);
    /// The revision of an empty store.
    pub const FIRST: Self = Self(1);

    /// The revision with this number.
    pub const fn new(number: u64) -> Self {
        Self(number)
    }

    /// The number of the revision.
    pub const fn get(self) -> u64 {
        self.0
    }

    /// The next revision.
    pub(crate) const fn next(self) -> Self {
        Self(self.0.checked_add(1).expect("a revision counted one by one never reaches u64::MAX"))
    }
}

impl fmt::Display for Revision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

wire!(struct Revision(number));
