//! How long one phase of the protocol takes among the backups, which no primary can influence.
//!
//! A backup that waits for the primary pings all replicas, once in a status interval. A phase takes the round trip to a
//! peer, and a sync of the log on both sides. What counts is the slowest member of the fastest strong quorum, so faulty
//! replicas cannot make a phase look longer than it is among the correct ones. [PRIME-11]

use super::monitor::Observation;
use crate::pbft::message::Hint;
use crate::pbft::replica::{Out, Replica};
use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;
use core::time::Duration;
use synod_kernel::allowance::Rationed;
use synod_kernel::{Membership, ReplicaId, Target};

/// The number of pings that are remembered.
const REMEMBERED: usize = 8;

/// The latest pings of this replica.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct RoundTrips {
    /// When the last ping was sent, which also names it.
    sent: Option<Duration>,
    /// What a phase takes with each peer that has answered the last ping.
    answers: BTreeMap<ReplicaId, Duration>,
    /// What a phase took at each earlier ping; the longest possible time if no quorum answered.
    phases: VecDeque<Duration>,
}

impl RoundTrips {
    /// The time of a phase, which a quarter of the pings exceed. None without answers.
    fn phase(&self) -> Option<Duration> {
        let mut phases = Vec::from(self.phases.clone());
        phases.sort_unstable();
        let phase = *phases.iter().rev().nth(phases.len() / 4)?;
        if phase == Duration::MAX { None } else { Some(phase) }
    }

    /// The time of a phase by the last ping alone. None until a strong quorum has answered it.
    fn last_phase(&self, members: &Membership) -> Option<Duration> {
        let mut answers: Vec<Duration> = self.answers.values().copied().collect();
        answers.sort_unstable();
        // This replica is itself a member of the quorum, so the quorum needs one answer less than its size.
        answers.get(members.strong().saturating_sub(2)).copied()
    }
}

fn microseconds(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}

impl Replica {
    /// Pings the others, unless the last ping is recent. Its answers may take a status interval or a view timeout.
    pub(crate) fn ping(&mut self, out: &mut Out) {
        let now = self.time.now;
        let trips = &mut self.round_trips;
        let is_recent = |pause: Duration| trips.sent.is_some_and(|sent| now < sent + pause);
        // The time stays at zero if the driver has no clock.
        if now.is_zero() || is_recent(self.config.status_interval()) {
            return;
        }
        let phase = trips.last_phase(self.config.membership());
        // A new ping voids the answers that are on their way. Without this wait, a phase that takes longer than a
        // status interval would never be measured.
        if phase.is_none() && is_recent(self.config.view_timeout(0)) {
            return;
        }
        if trips.sent.is_some() {
            trips.phases.push_front(phase.unwrap_or(Duration::MAX));
            trips.phases.truncate(REMEMBERED);
        }
        trips.sent = Some(now);
        trips.answers.clear();
        self.monitor.observe(Observation::Phase(trips.phase()));
        out.hint(Target::Others, Hint::Ping(microseconds(now)));
    }

    /// A peer pings this replica.
    pub(crate) fn on_ping(&mut self, from: ReplicaId, ping: u64, out: &mut Out) {
        if self.help.allows(from, Rationed::Inquiries) {
            self.help.send(from, Rationed::Inquiries, Hint::Pong { ping, sync: microseconds(self.time.sync) }, out);
        }
    }

    /// A peer answers a ping, and says how many microseconds its syncs take.
    pub(crate) fn on_pong(&mut self, from: ReplicaId, ping: u64, sync: u64) {
        let Some(sent) = self.round_trips.sent else { return };
        // The answer to an earlier ping would be timed from the last one, and make the peer look faster than it is.
        if microseconds(sent) != ping {
            return;
        }
        let round_trip = self.time.now - sent;
        let phase = round_trip + self.time.sync + Duration::from_micros(sync);
        self.round_trips.answers.entry(from).or_insert(phase);
        // The next ping goes out only with the next wait. Without this, the first wait could be of any length.
        if self.round_trips.phases.is_empty() {
            let phase = self.round_trips.last_phase(self.config.membership());
            self.monitor.observe(Observation::Phase(phase));
        }
    }
}
