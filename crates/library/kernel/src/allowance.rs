//! How much one replica may make another do, beyond what the ordered batches need.
//!
//! Help, pieces of state, handover connections and the requests of a replica's own client all count against an
//! [`Allowance`]. Each peer has allowances of its own, so a faulty one uses up only what is its own. Each kind of work
//! has its own, too, or a peer that needs one kind for a long time could never get another.
//!
//! Nothing is renewed at once, and a debt is carried over. So in any period a peer gets at most the burst, the rate for
//! that period, and one answer. A correct peer can use an allowance up, too, so a replica reports each that is
//! [`UsedUp`].

use crate::id::ReplicaId;
use crate::wire;
use core::time::Duration;

/// How much may be used at once, and how much in the long run, in a unit that the user of an allowance chooses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Rate {
    /// What may be used after a long pause.
    pub burst: u64,
    /// What is paid back in a second. It is not zero.
    pub per_second: u64,
}

impl Rate {
    /// The bytes of one kind of answers. The burst holds a full pipeline of batches.
    pub const ANSWERS: Self = Self { burst: 8 << 20, per_second: 256 << 10 };
    /// How many whole states a peer may fetch from one replica at once, and again in each further hour.
    const STATES: u64 = 3;

    /// The bytes of the pieces of a state that has this size.
    pub fn of_state(bytes: usize) -> Self {
        let states = Self::STATES.saturating_mul(bytes as u64);
        Self { burst: Self::ANSWERS.burst.saturating_add(states), per_second: Self::ANSWERS.per_second + states / 3600 }
    }

    /// So many times this rate and its burst.
    #[must_use]
    pub const fn times(self, factor: u64) -> Self {
        Self { burst: factor * self.burst, per_second: factor * self.per_second }
    }

    /// How long it takes to pay this amount back.
    pub fn time_for(self, amount: usize) -> Duration {
        self.time_for_units(amount as u64)
    }

    fn time_for_units(self, amount: u64) -> Duration {
        let nanoseconds = (u128::from(amount) * 1_000_000_000).div_ceil(self.per_second.into());
        Duration::from_nanos(nanoseconds.try_into().unwrap_or(u64::MAX))
    }
}

/// What a peer has used of one kind of work, and has not paid back. It begins with nothing used.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Allowance {
    /// How long it takes to pay everything back.
    debt: Duration,
}

impl Allowance {
    /// Whether the peer may have one more answer, however large that is.
    pub fn is_left(self, rate: Rate) -> bool {
        self.debt < rate.time_for_units(rate.burst)
    }

    /// How long it takes until the peer has paid back all that exceeds the burst.
    pub fn wait(self, rate: Rate) -> Duration {
        self.debt.saturating_sub(rate.time_for_units(rate.burst))
    }

    /// The peer has used this amount.
    pub fn charge(&mut self, rate: Rate, amount: usize) {
        self.debt = self.debt.saturating_add(rate.time_for(amount));
    }

    /// This much time has passed. Time in which the peer owes nothing is not saved up.
    pub fn pass_time(&mut self, elapsed: Duration) {
        self.debt = self.debt.saturating_sub(elapsed);
    }

    /// Whether the peer owes nothing, so that this is no different from a new allowance.
    pub fn is_whole(self) -> bool {
        self.debt.is_zero()
    }
}

/// What a replica has an allowance for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Rationed {
    /// Further copies of decisions, with their batches.
    Decisions,
    /// Repeated votes where nothing is decided.
    Votes,
    /// Further copies of batches that a peer asks for by their digests, or that go with a repeated proposal.
    Batches,
    /// The proofs of views and checkpoints, and evidence.
    Proofs,
    /// The answers to inquiries and pings.
    Inquiries,
    /// Pieces of state.
    State,
    /// Views that begin because a replica has lost its log.
    Views,
    /// The answers on handover connections.
    Handover,
    /// The requests of the peer's own client.
    Requests,
}

/// An allowance of which nothing is left.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct UsedUp {
    /// Whose allowance it is.
    pub peer: ReplicaId,
    /// What the allowance is for.
    pub what: Rationed,
    /// How long the peer has to wait for more, in whole seconds and rounded up.
    pub wait_seconds: u32,
}

impl UsedUp {
    /// The allowance of a peer that has to wait so long. None if it need not wait.
    pub fn after(peer: ReplicaId, what: Rationed, wait: Duration) -> Option<Self> {
        let wait_seconds = u32::try_from(wait.as_nanos().div_ceil(1_000_000_000)).unwrap_or(u32::MAX);
        (wait_seconds > 0).then_some(Self { peer, what, wait_seconds })
    }
}

wire!(enum Rationed("kind of allowance") {
    0 => Decisions,
    1 => Votes,
    2 => Batches,
    3 => Proofs,
    4 => Inquiries,
    5 => State,
    6 => Views,
    7 => Handover,
    8 => Requests,
});
wire!(struct UsedUp { peer, what, wait_seconds });

#[cfg(test)]
mod tests;
