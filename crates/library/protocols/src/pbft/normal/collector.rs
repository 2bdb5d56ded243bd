//! The primary collects the votes and sends the certificates, so that a batch takes 5n messages and not 2n². [SBFT-19]
//!
//! A certificate is taken apart, and its votes are counted like any others. So this decides only how votes travel, and
//! safety does not depend on it. The price is two more message delays.
//!
//! A faulty primary may withhold certificates, from all backups or from some. A backup that has waited for a whole
//! status interval asks everybody to bypass the collector, and gets their votes directly for a while. If all ask, the
//! cluster votes as PBFT does. A faulty backup that always asks gets n more messages, as many as it does in PBFT.

use crate::pbft::message::{Hint, Vow};
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::Rule;
use alloc::collections::BTreeMap;
use synod_kernel::{Certificate, ReplicaId, Seq, Signed, Statement, Target};

/// Status intervals for which a replica that has asked gets votes directly, at first and at most: half a second and
/// twenty seconds by default. A single slow moment must not make a large cluster vote as PBFT does for long. Finding
/// out again takes two intervals, so a collector that always withholds costs a fortieth of the time in the end.
const BYPASS_MIN: u32 = 2;
const BYPASS_MAX: u32 = 80;
/// If a peer asks again within this many intervals after its bypass has ended, the next bypass is longer by this
/// factor. A request during a bypass only renews it: the peer has the votes, so the collector is not what it waits for.
const AGAIN: u32 = 4;

/// The last request of a peer to bypass the collector.
#[derive(Clone, Copy, Debug, Hash)]
struct Bypass {
    /// For how many status intervals it holds.
    lasts: u32,
    /// How many have passed.
    age: u32,
}

/// Who gets votes directly.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Collector {
    /// The peers that have asked for that lately.
    bypassing: BTreeMap<ReplicaId, Bypass>,
    /// The last number for which this replica had voted at the end of the last status interval.
    awaited: Seq,
}

impl Collector {
    fn is_bypassed_by(&self, peer: ReplicaId) -> bool {
        self.bypassing.get(&peer).is_some_and(|bypass| bypass.age < bypass.lasts)
    }

    /// A peer asks to get votes directly. What it lacks by now, it asks for with its next progress report.
    pub(crate) fn bypass_for(&mut self, peer: ReplicaId) {
        let lasts = match self.bypassing.get(&peer) {
            None => BYPASS_MIN,
            Some(last) if last.age < last.lasts => last.lasts,
            Some(last) => BYPASS_MAX.min(last.lasts * AGAIN),
        };
        self.bypassing.insert(peer, Bypass { lasts, age: 0 });
    }

    fn pass_interval(&mut self) {
        self.bypassing.retain(|_, bypass| {
            bypass.age += 1;
            bypass.age < bypass.lasts + AGAIN
        });
    }
}

impl Replica {
    /// Sends a PREPARE or COMMIT to those who count it.
    pub(super) fn cast(&self, vow: Vow, out: &mut Out) {
        if !self.config.collects() {
            return out.vow(Target::Others, vow);
        }
        out.bind(vow.clone());
        let primary = self.config.primary(self.view());
        let counts = |id: &ReplicaId| *id != self.config.id() && (*id == primary || self.collector.is_bypassed_by(*id));
        self.config.membership().replicas().filter(counts).for_each(|id| out.vow(Target::One(id), vow.clone()));
    }

    /// Sends a certificate to all, if this replica is the collector.
    pub(super) fn publish(&self, certificate: impl FnOnce() -> Hint, out: &mut Out) {
        if self.config.collects() && self.is_active_primary() {
            out.applied(Rule::Collect);
            out.hint(Target::Others, certificate());
        }
    }

    /// Counts the votes of others in a certificate. `vow` says of which phase they are.
    pub(crate) fn on_collected<S: Statement>(
        &mut self,
        certificate: &Certificate<S>,
        vow: fn(Signed<S>) -> Vow,
        out: &mut Out,
    ) {
        if !self.config.collects() {
            return out.applied(Rule::IgnoreUnwanted);
        }
        let own = self.config.id();
        for vote in certificate.signers().filter(|id| *id != own).filter_map(|id| certificate.vote_of(id)).map(vow) {
            self.latest_votes.note(&vote);
            self.on_vote(vote, out);
        }
    }

    /// A status interval has passed: asks to bypass the collector if a vote has been in vain for all that time.
    pub(crate) fn watch_collector(&mut self, out: &mut Out) {
        if !self.config.collects() {
            return;
        }
        self.collector.pass_interval();
        let (own, ordered) = (self.config.id(), self.execution.ordered());
        let voted = self.slots.range(ordered.next()..).rev().find(|(_, slot)| slot.prepare_of(own).is_some());
        let awaited = core::mem::replace(&mut self.collector.awaited, voted.map_or(ordered, |(seq, _)| seq));
        if awaited > ordered && self.is_active() && !self.is_active_primary() {
            out.applied(Rule::Bypass);
            out.hint(Target::Others, Hint::Bypass);
        }
    }
}

#[cfg(test)]
mod tests;
