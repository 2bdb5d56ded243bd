//! How much happens in the runs of a campaign.

use crate::names::UnknownName;
use std::fmt;
use std::str::FromStr;

/// How much happens in a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Workload {
    /// Everything at once: some hundred operations, and most faults, within two seconds.
    #[default]
    Dense,
    /// Like a cluster that runs for months: about an operation a second and a fault a minute, for half an hour.
    Steady,
}

impl Workload {
    /// All of them.
    pub const ALL: [Self; 2] = [Self::Dense, Self::Steady];

    /// The name that is typed and printed.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Dense => "dense",
            Self::Steady => "steady",
        }
    }
}

impl fmt::Display for Workload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl FromStr for Workload {
    type Err = UnknownName;

    fn from_str(name: &str) -> Result<Self, UnknownName> {
        Self::ALL.into_iter().find(|workload| workload.name() == name).ok_or_else(|| UnknownName {
            kind: "load",
            name: name.to_owned(),
            known: Self::ALL.map(Self::name).to_vec(),
        })
    }
}
