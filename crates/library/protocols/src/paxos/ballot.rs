//! Ballots: the numbers under which replicas propose. [PAXOS-01 §2.2]
//!
//! Ballot b belongs to replica b mod n, so no two proposers ever share one, and the rest of the kernel, which speaks of
//! views, can say who leads. [PAXOS-98 §2.2] There are 2^64 of them, and each election uses up n at most.

use synod_kernel::{Membership, ReplicaId, View, wire};

/// The number of a ballot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Ballot(u64);

impl Ballot {
    /// The ballot with this number.
    pub const fn new(number: u64) -> Self {
        Self(number)
    }

    /// Its number.
    pub const fn get(self) -> u64 {
        self.0
    }

    /// The ballot as clients and operators know it.
    pub const fn view(self) -> View {
        View::new(self.0)
    }

    /// The only replica that proposes in it.
    pub fn owner(self, members: &Membership) -> ReplicaId {
        members.primary(self.view())
    }

    /// How many ballots after `latest` the next one of this replica comes: 1 for the replica whose turn it is, n for
    /// the owner of `latest` itself.
    pub fn turn(latest: Option<Self>, id: ReplicaId, members: &Membership) -> u64 {
        let size = u64::from(members.size());
        let next_owner = match latest {
            Some(latest) => (latest.0 % size + 1) % size,
            None => 0,
        };
        let replicas_before = (u64::from(id.get()) + size - next_owner) % size;
        replicas_before + 1
    }

    /// The first ballot of this replica after `latest`; none if the numbers are used up, which no honest replica brings
    /// about.
    pub fn next(latest: Option<Self>, id: ReplicaId, members: &Membership) -> Option<Self> {
        let turn = Self::turn(latest, id, members);
        match latest {
            Some(latest) => latest.0.checked_add(turn).map(Self),
            None => Some(Self(turn - 1)),
        }
    }
}

impl core::fmt::Display for Ballot {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        self.0.fmt(f)
    }
}

wire!(struct Ballot(number));

#[cfg(test)]
mod tests;
