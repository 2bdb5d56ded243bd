//! Whether enough replicas are there to order a write, and whether their disks are full, by what each says of itself.
//!
//! An open socket says nothing of a frozen process, so each replica is asked for its status all the time, and none
//! waits for another. There is a quorum if a strong quorum says that it takes part, and f+1 of these have not been
//! between two views for long. While the correct replicas work they are enough for both, so faulty replicas cannot take
//! the quorum away. They cannot make one up either: it takes f+1 correct replicas that are there, and one that is in a
//! view.

use crate::metrics::Probes;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use synod_client::Client;
use synod_kernel::{Membership, ReplicaId, ReplicaState};
use synod_net::status::NodeStatus;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep};

/// A replica that does not answer for so long is not there. The same time vouches for a quorum that has ordered a
/// request.
pub(super) const SILENCE_MAX: Duration = Duration::from_secs(3);
/// From an answer to the next question.
const POLL: Duration = Duration::from_millis(500);
/// The same while there is no quorum, when calls wait for one.
const HURRIED_POLL: Duration = Duration::from_millis(100);
/// How long a view change may take before it counts as an outage.
const VIEW_CHANGE_MAX: Duration = Duration::from_secs(5);

/// What the replicas have said last.
pub(super) struct Presence {
    heard: Mutex<Heard>,
    has_quorum: watch::Sender<bool>,
    are_disks_full: watch::Sender<bool>,
    returns: Notify,
    pub(super) probes: Probes,
}

struct Heard {
    /// The replicas of the current epoch.
    members: Membership,
    /// The status of each replica that has answered its latest probe.
    reports: BTreeMap<ReplicaId, ReplicaHealth>,
    /// When a request was last executed.
    ordered_at: Option<Instant>,
}

/// What one replica says about itself in its status.
#[derive(Clone, Copy, Debug)]
struct ReplicaHealth {
    /// Whether it may vote, and is connected to a strong quorum.
    takes_part: bool,
    /// Since when it is between two views.
    changes_view: Option<Instant>,
    is_full: bool,
    uptime: Duration,
}

impl Presence {
    pub(super) fn new(members: Membership) -> Self {
        Self {
            heard: Mutex::new(Heard { members, reports: BTreeMap::new(), ordered_at: None }),
            has_quorum: watch::Sender::new(false),
            are_disks_full: watch::Sender::new(false),
            returns: Notify::new(),
            probes: Probes::new(members),
        }
    }

    /// Forgets what the replicas of the last epoch have said. Nobody may poll them any more.
    pub(super) fn begin_epoch(&self, members: Membership) {
        let mut heard = self.heard();
        heard.members = members;
        heard.reports = BTreeMap::new();
        set(&self.has_quorum, false);
        self.probes.begin_epoch(members);
    }

    /// The replicas of the epoch that it knows.
    pub(super) fn members(&self) -> Membership {
        self.heard().members
    }

    /// The replicas that have answered their latest probe.
    pub(super) fn answering(&self) -> Vec<ReplicaId> {
        self.heard().reports.keys().copied().collect()
    }

    /// The positions of the replicas that say that they take part.
    pub(super) fn present(&self) -> Vec<u16> {
        self.heard().reports.iter().filter(|(_, report)| report.takes_part).map(|(id, _)| id.get()).collect()
    }

    /// Whether the replicas say that they can order a write, or have just done so: under load a status may be late.
    pub(super) fn has_quorum(&self) -> bool {
        let say_so = *self.has_quorum.borrow();
        say_so || self.heard().ordered_at.is_some_and(|at| at.elapsed() < SILENCE_MAX)
    }

    /// Waits until they say so.
    pub(super) async fn quorum(&self) {
        // Fails only if the sender is gone, and `self` holds it.
        let _ = self.has_quorum.subscribe().wait_for(|has_quorum| *has_quorum).await;
    }

    /// A request was executed just now.
    pub(super) fn has_ordered(&self) {
        self.heard().ordered_at = Some(Instant::now());
    }

    /// Whether so many disks are full that the replicas take nothing that may grow the state.
    pub(super) fn are_disks_full(&self) -> bool {
        *self.are_disks_full.borrow()
    }

    /// Waits until that is true.
    pub(super) async fn disks_fill(&self) {
        // Fails only if the sender is gone, and `self` holds it.
        let _ = self.are_disks_full.subscribe().wait_for(|are_full| *are_full).await;
    }

    /// Hears of full disks under numbers that no replica has, so that no later status takes that back.
    #[cfg(test)]
    pub(super) fn fill_disks(&self) {
        let members = self.members();
        let full = ReplicaHealth { takes_part: false, changes_view: None, is_full: true, uptime: Duration::ZERO };
        for number in members.size()..=members.size() + members.tolerated() {
            self.hear(ReplicaId::new(number), Some(full), Instant::now());
        }
    }

    /// Waits until a replica has come back or has started anew, since this returned last.
    pub(super) async fn returned(&self) {
        self.returns.notified().await;
    }

    /// Keeps asking one replica. Never returns.
    pub(super) async fn poll(self: Arc<Self>, client: Client, replica: ReplicaId) {
        loop {
            let asked = Instant::now();
            let status = client.status(replica).await;
            self.probes.note(replica, status.as_ref().ok(), asked.elapsed());
            let report = match status {
                Ok(status) => {
                    let is_full = client.disk(replica).await.is_some_and(|disk| disk.is_full);
                    Some(ReplicaHealth { is_full, ..ReplicaHealth::of(&status, &self.members(), Instant::now()) })
                }
                Err(_) => None,
            };
            self.hear(replica, report, Instant::now());
            let has_quorum = *self.has_quorum.borrow();
            sleep(if has_quorum { POLL } else { HURRIED_POLL }).await;
        }
    }

    fn heard(&self) -> MutexGuard<'_, Heard> {
        self.heard.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes the word of a replica; none if it is silent.
    fn hear(&self, replica: ReplicaId, report: Option<ReplicaHealth>, now: Instant) {
        let Heard { members, reports, .. } = &mut *self.heard();
        let before = reports.remove(&replica);
        if let Some(report) = report {
            // A replica can restart between two polls without ever being silent, and only its uptime shows that.
            if before.is_none_or(|before| before.uptime > report.uptime) {
                self.returns.notify_one();
            }
            // The time of the first such report is kept, or a view change that never ends would always look new.
            let since = before.and_then(|before| before.changes_view);
            let changes_view = report.changes_view.map(|now| since.unwrap_or(now));
            reports.insert(replica, ReplicaHealth { changes_view, ..report });
        }
        let present = || reports.iter().filter(|(_, report)| report.takes_part);
        let in_view = present().filter(|(_, report)| report.changes_view.is_none_or(|at| now < at + VIEW_CHANGE_MAX));
        let has_quorum = present().count() >= members.strong() && in_view.count() >= members.weak();
        set(&self.has_quorum, has_quorum);
        let full: Vec<u16> = reports.iter().filter(|(_, report)| report.is_full).map(|(id, _)| id.get()).collect();
        // It takes f+1 full disks, so that faulty replicas alone cannot have writes refused.
        let are_full = full.len() > usize::from(members.tolerated());
        if set(&self.are_disks_full, are_full) {
            match are_full {
                true => tracing::warn!("the disks of replicas {full:?} are full: writes are refused, reads go on"),
                false => tracing::info!("the disks of the replicas have space again: writes are taken"),
            }
        }
    }
}

/// Returns whether that is a change. Only then does it wake anybody.
fn set(flag: &watch::Sender<bool>, value: bool) -> bool {
    flag.send_if_modified(|flag| std::mem::replace(flag, value) != value)
}

impl ReplicaHealth {
    fn of(status: &NodeStatus, members: &Membership, now: Instant) -> Self {
        use ReplicaState::{Recovering, Starting, TransferAndViewChange, ViewChange};
        let state = status.protocol.replica_state();
        let peers = status.usage.peers.iter().filter(|link| link.inbound && link.outbound).count();
        Self {
            takes_part: !matches!(state, Some(Starting | Recovering)) && peers + 1 >= members.strong(),
            changes_view: matches!(state, Some(ViewChange | TransferAndViewChange)).then_some(now),
            is_full: false,
            uptime: Duration::from_micros(status.usage.uptime_microseconds),
        }
    }
}

#[cfg(test)]
mod tests;
