//! The description of an attack, for users who list the attacks and for the tests that check what it claims.

use core::fmt;

/// The description of an attack.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Description {
    /// One word or a few, with hyphens. It is unique.
    pub name: &'static str,
    /// What the corrupted replicas, or the lying clients, do.
    pub tells: &'static str,
    /// Why the attack fails as long as there are no more faulty replicas than the cluster tolerates.
    pub withstood: &'static str,
    /// The simulator's rules that the attack breaks with one faulty replica too many. None for an attack that only
    /// costs time.
    pub breaks: &'static [&'static str],
    /// Its sources: keys of papers, with sections.
    pub sources: &'static [&'static str],
    /// The rows of `crates/laboratory/lab/faults.md` that it covers.
    pub rows: &'static [&'static str],
    /// The protocols that it works on.
    pub protocols: Protocols,
}

/// The protocols that an attack works on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocols {
    /// All, because the attack does not look inside messages.
    Every,
    /// These, because the attack knows their messages.
    Only(&'static [&'static str]),
}

impl Protocols {
    /// Whether the attack works on this protocol.
    pub fn includes(&self, protocol: &str) -> bool {
        match self {
            Self::Every => true,
            Self::Only(names) => names.contains(&protocol),
        }
    }
}

impl fmt::Display for Protocols {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Every => f.write_str("every protocol"),
            Self::Only(names) => f.write_str(&names.join(", ")),
        }
    }
}
