//! Says which release of synod a descriptor needs.

use std::fmt;
use synod_kernel::descriptor::Descriptor;

/// The first two numbers of a version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Release {
    major: u64,
    minor: u64,
}

impl Release {
    /// The release with the version that a replica has reported. A number that cannot be read counts as 0.
    pub(super) fn of(version: &str) -> Self {
        let mut numbers = version.split('.').map(|number| number.parse().unwrap_or_default());
        Self { major: numbers.next().unwrap_or_default(), minor: numbers.next().unwrap_or_default() }
    }

    /// The first release that reads a descriptor. None before format 4.
    pub(super) fn that_reads(descriptor: &Descriptor) -> Option<Self> {
        match descriptor.format() {
            ..=3 => None,
            4 => Some(Self { major: 0, minor: 7 }),
            5 => Some(Self { major: 0, minor: 8 }),
            6.. => Some(Self { major: 1, minor: 0 }),
        }
    }
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.0", self.major, self.minor)
    }
}
