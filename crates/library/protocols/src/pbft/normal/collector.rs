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
/// factor.
const AGAIN: u32 = 4;

/// The last request of a peer to bypass the collector.
#[derive(Clone, Copy, Debug, Hash)]
struct Bypass {
    /// For how many status intervals the request holds.
    lasts: u32,
    /// How many status intervals have passed since the request.
    age: u32,
}

/// Who gets votes directly.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Collector {
    /// The peers that have asked lately to bypass the collector.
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
            // The peer gets the votes already, so it is not the collector that it waits for. The bypass is only
            // renewed.
            Some(last) if last.age < last.lasts => last.lasts,
            Some(last) => BYPASS_MAX.min(last.lasts * AGAIN),
        };
        self.bypassing.insert(peer, Bypass { lasts, age: 0 });
    }

    fn pass_interval(&mut self) {
        for bypass in self.bypassing.values_mut() {
            bypass.age += 1;
        }
        // A bypass is remembered for a while after its end, so that the next one can be longer.
        self.bypassing.retain(|_, bypass| bypass.age < bypass.lasts + AGAIN);
    }
}

impl Replica {
    /// Sends a PREPARE or COMMIT to those who count it.
    pub(super) fn send_vote(&self, vow: Vow, out: &mut Out) {
        if !self.config.collects() {
            out.vow(Target::Others, vow);
            return;
        }
        // The vote is logged even if it is sent to nobody: the COMMIT of the primary may leave only in a certificate.
        out.bind(vow.clone());
        let primary = self.config.primary(self.view());
        for id in self.config.membership().replicas() {
            let counts_votes = id == primary || self.collector.is_bypassed_by(id);
            if counts_votes && id != self.config.id() {
                out.vow(Target::One(id), vow.clone());
            }
        }
    }

    /// Sends a certificate to all, if this replica is the collector.
    pub(super) fn send_if_collector(&self, certificate: impl FnOnce() -> Hint, out: &mut Out) {
        if self.config.collects() && self.is_active_primary() {
            out.applied(Rule::Collect);
            out.hint(Target::Others, certificate());
        }
    }

    /// Counts the votes of the other replicas in a certificate. `to_vow` says of which phase they are.
    pub(crate) fn on_collected<S: Statement>(
        &mut self,
        certificate: &Certificate<S>,
        to_vow: fn(Signed<S>) -> Vow,
        out: &mut Out,
    ) {
        if !self.config.collects() {
            out.applied(Rule::IgnoreUnwanted);
            return;
        }
        let own = self.config.id();
        let others = certificate.signers().filter(|id| *id != own);
        for vote in others.filter_map(|id| certificate.vote_of(id)) {
            let vow = to_vow(vote);
            // A backup may see the vote of another backup only here, and needs it to show that peer an old copy of its
            // log.
            self.latest_votes.note(&vow);
            self.on_vote(vow, out);
        }
    }

    /// A status interval has passed: asks to bypass the collector if a vote has been in vain for all that time.
    pub(crate) fn watch_collector(&mut self, out: &mut Out) {
        if !self.config.collects() {
            return;
        }
        self.collector.pass_interval();
        let ordered = self.execution.ordered();
        // `awaited` is from the end of the previous interval, so a vote that was cast a moment ago is not overdue.
        let is_overdue = self.collector.awaited > ordered;
        let mut unordered = self.slots.range(ordered.next()..);
        let last_voted = unordered.rfind(|(_, slot)| slot.prepare_of(self.config.id()).is_some());
        self.collector.awaited = last_voted.map_or(ordered, |(seq, _)| seq);
        if is_overdue && self.is_active() && !self.is_active_primary() {
            out.applied(Rule::Bypass);
            out.hint(Target::Others, Hint::Bypass);
        }
    }
}

#[cfg(test)]
mod tests;
