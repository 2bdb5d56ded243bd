//! Decides which connections may start a handshake, and when.
//!
//! Handshakes take processor time, and strangers pay nothing for it, so the rate of handshakes is limited for each
//! source address and for all together. A connection that exceeds the rate waits; if it would wait too long, it is
//! refused at once. The number of handshakes that are waiting or in progress is limited, too. When all slots are
//! taken, the oldest connection from the source with the most is dropped, so a crowd from one source does not keep out
//! others.
//!
//! The addresses of members have slots and rates of their own, with the same limits, which strangers cannot use up.

use super::bucket::Bucket;
use super::limits::Limits;
use std::collections::{BTreeMap, VecDeque};
use std::net::{IpAddr, Ipv6Addr};
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::Instant;

/// Source addresses whose rates are tracked, at most. Further ones are limited by the common rate only.
const SOURCES_MAX: usize = 4096;

/// The handshakes from members' addresses, and those from all others.
#[derive(Debug)]
pub(super) struct Strangers {
    members: HandshakeLimiter,
    others: HandshakeLimiter,
}

/// What happens to a new connection.
#[derive(Debug)]
pub(super) enum Admission {
    /// It may start its handshake after this time, and must stop when the receiver is notified.
    After(Duration, oneshot::Receiver<()>),
    /// It is refused, because it would have to wait too long.
    TooFast,
}

/// The slots and the rate limits for the handshakes of one group of addresses.
#[derive(Debug)]
struct HandshakeLimiter {
    slots_max: usize,
    wait_max: Duration,
    rate_of_source: u32,
    all: Bucket,
    sources: BTreeMap<IpAddr, Bucket>,
    cleaned: Instant,
    /// The handshakes that are waiting or in progress, oldest first. Dropping a sender tells its connection to stop.
    slots: VecDeque<(IpAddr, oneshot::Sender<()>)>,
}

impl Strangers {
    /// Starts without handshakes.
    pub(super) fn new(limits: &Limits, now: Instant) -> Self {
        let rate = limits.handshakes_per_second;
        let limiter = |rate_of_source| HandshakeLimiter {
            slots_max: limits.handshakes_max.max(1),
            wait_max: limits.handshake_timeout,
            rate_of_source,
            all: Bucket::new(rate, now),
            sources: BTreeMap::new(),
            cleaned: now,
            slots: VecDeque::new(),
        };
        // All members may be behind one address, so there is no lower limit for each address.
        Self { members: limiter(rate), others: limiter(limits.handshakes_per_source) }
    }

    /// Asks for a slot for a connection from the address of a member.
    pub(super) fn admit_member(&mut self, from: IpAddr, now: Instant) -> Admission {
        self.members.admit(source_of(from), now)
    }

    /// Asks for a slot for a connection from any other address.
    pub(super) fn admit(&mut self, from: IpAddr, now: Instant) -> Admission {
        self.others.admit(source_of(from), now)
    }

    /// Stops the oldest handshake, one of a stranger if possible, to free a file descriptor. Returns false if there is
    /// none.
    pub(super) fn evict(&mut self) -> bool {
        self.others.evict() || self.members.evict()
    }
}

/// Groups IPv6 addresses by their /64 prefix, because a single customer has at least that many addresses.
fn source_of(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => IpAddr::V6(Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 64))),
        IpAddr::V4(address) => IpAddr::V4(address),
    }
}

impl HandshakeLimiter {
    fn admit(&mut self, source: IpAddr, now: Instant) -> Admission {
        self.clean(now);
        let known = self.sources.contains_key(&source);
        let own = if known || self.sources.len() < SOURCES_MAX {
            Some(self.sources.entry(source).or_insert_with(|| Bucket::new(self.rate_of_source, now)))
        } else {
            None
        };
        // The rates are only looked at here. If refused connections used them up, a flood would lock others out long
        // after it has ended.
        let wait = own.as_ref().map_or(Duration::ZERO, |own| own.wait(now)).max(self.all.wait(now));
        if wait > self.wait_max {
            return Admission::TooFast;
        }
        if let Some(own) = own {
            own.take(now);
        }
        self.all.take(now);
        self.forget_the_gone();
        if self.slots.len() >= self.slots_max {
            self.evict();
        }
        let (slot, evicted) = oneshot::channel();
        self.slots.push_back((source, slot));
        Admission::After(wait, evicted)
    }

    fn forget_the_gone(&mut self) {
        self.slots.retain(|(_, slot)| !slot.is_closed());
    }

    /// Now and then removes sources whose rates are unused, because new entries would be the same.
    fn clean(&mut self, now: Instant) {
        if self.sources.len() >= SOURCES_MAX / 2 && now >= self.cleaned + Duration::from_secs(1) {
            self.cleaned = now;
            self.sources.retain(|_, bucket| !bucket.is_full(now));
        }
    }

    /// Stops the oldest handshake from the source that has the most.
    fn evict(&mut self) -> bool {
        self.forget_the_gone();
        let mut counts = BTreeMap::new();
        for (source, _) in &self.slots {
            *counts.entry(*source).or_insert(0) += 1;
        }
        let most = counts.into_iter().max_by_key(|(_, count): &(IpAddr, usize)| *count);
        let oldest = most.and_then(|(most, _)| self.slots.iter().position(|(source, _)| *source == most));
        oldest.and_then(|oldest| self.slots.remove(oldest)).is_some()
    }
}

#[cfg(test)]
mod tests;
