//! What descriptors of format 6 add: the edition, which chooses the replicated rules.
//!
//! A replica replays its log with the program that it has now, so a release must give every old operation its old
//! result. New rules therefore hold only in an epoch whose descriptor names an edition that has them.

use crate::{Decode, Encode, Malformed, Reader, Writer};
use core::fmt;
use core::str::FromStr;

/// A set of replicated rules. No successor of a descriptor can go back to an earlier edition, or to none.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Edition {
    /// The rules of release 1.0.
    E2027,
    /// The rules of release 2.0.
    E2028,
}

/// A year that names no edition which this program knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnknownEdition;

impl Edition {
    /// The edition that the manual recommends.
    pub const NEWEST: Self = Self::E2028;

    /// The year that names the edition.
    pub fn year(self) -> u16 {
        match self {
            Self::E2027 => 2027,
            Self::E2028 => 2028,
        }
    }

    /// The edition that a year names.
    ///
    /// # Errors
    /// If this program knows no edition of that year.
    pub fn of_year(year: u16) -> Result<Self, UnknownEdition> {
        [Self::E2027, Self::E2028].into_iter().find(|edition| edition.year() == year).ok_or(UnknownEdition)
    }
}

impl UnknownEdition {
    /// The error message, which names the known editions.
    pub const WHY: &str = "this program knows only the editions 2027 and 2028";
}

impl fmt::Display for Edition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.year().fmt(f)
    }
}

impl FromStr for Edition {
    type Err = UnknownEdition;

    fn from_str(text: &str) -> Result<Self, UnknownEdition> {
        Self::of_year(text.parse().map_err(|_| UnknownEdition)?)
    }
}

impl fmt::Display for UnknownEdition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(Self::WHY)
    }
}

impl core::error::Error for UnknownEdition {}

impl Encode for Edition {
    fn encode(&self, writer: &mut Writer) {
        self.year().encode(writer);
    }
}

impl Decode for Edition {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
        Self::of_year(u16::decode(reader)?).map_err(|_| Malformed::Inconsistent(UnknownEdition::WHY))
    }
}
