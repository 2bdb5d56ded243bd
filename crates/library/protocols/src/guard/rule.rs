//! The rules of the guard by name, beside those of the replica that it guards.

use crate::paxos;
use crate::rules::rules;
use core::fmt;

rules! {
    /// A rule that was applied. Those of Paxos have the names that they have there.
    #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum Rule {
        /// One of Paxos itself.
        Core(paxos::Rule),
        /// A ballot far above all that are known.
        RefuseDistantBallot,
        /// Another replica has its turn, or this one has had too many that brought nothing.
        RefuseEarlyBallot,
        /// A proposal without the promises that it rests on: they are asked for.
        FetchMandate,
        /// A proposal waits until others have seen the same.
        HoldProposal,
        /// Everybody who is there has seen it, or waiting for the others has an end.
        ReleaseProposal,
        /// Somebody signed two statements that exclude each other.
        Accuse,
        /// Somebody who did says something.
        IgnoreConvicted,
        /// Something that is not its author's to say, or that nobody needs.
        IgnoreUnwanted,
    }
}

impl Rule {
    /// The names of all rules, those of Paxos included.
    pub fn names() -> impl Iterator<Item = &'static str> {
        let own = Self::NAMES.iter().filter(|name| **name != "Core");
        paxos::Rule::NAMES.iter().chain(own).copied()
    }
}

impl AsRef<str> for Rule {
    fn as_ref(&self) -> &str {
        self.name()
    }
}

impl fmt::Debug for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Core(rule) => rule.fmt(f),
            other => f.write_str(other.name()),
        }
    }
}
