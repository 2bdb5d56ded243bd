//! What the gateway sees of the replicas, under the names that etcd has for its peers and leaders.

use super::buckets;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::Registry;
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use synod_kernel::{Membership, ReplicaId, View};
use synod_net::status::NodeStatus;

type Peer = [(&'static str, String); 1];

/// The outcomes of the questions that a gateway asks each replica about its status.
#[derive(Debug)]
pub(crate) struct Probes {
    round_trips: Family<Peer, Histogram, fn() -> Histogram>,
    failures: Family<Peer, Counter>,
    view_changes: Counter,
    views: Mutex<Views>,
}

#[derive(Debug)]
struct Views {
    members: Membership,
    /// The view in which each replica last said that it works.
    said: BTreeMap<ReplicaId, View>,
    /// The newest view that f+1 replicas have reached, so that no faulty replica makes one up.
    vouched: Option<View>,
}

impl Views {
    fn among(members: Membership) -> Self {
        Self { members, said: BTreeMap::new(), vouched: None }
    }
}

impl Probes {
    pub(crate) fn new(members: Membership) -> Self {
        let round_trips = Family::new_with_constructor(buckets as fn() -> Histogram);
        Self {
            round_trips,
            failures: Family::default(),
            view_changes: Counter::default(),
            views: Mutex::new(Views::among(members)),
        }
    }

    /// Begins anew for the replicas of another epoch. A position may name another replica now, or none.
    pub(crate) fn begin_epoch(&self, members: Membership) {
        self.round_trips.clear();
        self.failures.clear();
        *self.views.lock().unwrap_or_else(PoisonError::into_inner) = Views::among(members);
    }

    /// Counts a question that has taken so long, with its answer if there is one.
    pub(crate) fn note(&self, replica: ReplicaId, status: Option<&NodeStatus>, after: Duration) {
        let peer = [("To", format!("replica-{}", replica.get()))];
        self.failures.get_or_create(&peer).inc_by(status.is_none().into());
        let Some(NodeStatus { protocol, .. }) = status else { return };
        self.round_trips.get_or_create(&peer).observe(after.as_secs_f64());
        if protocol.is_in_view() {
            self.note_view(replica, protocol.view);
        }
    }

    fn note_view(&self, replica: ReplicaId, view: View) {
        let mut views = self.views.lock().unwrap_or_else(PoisonError::into_inner);
        views.said.insert(replica, view);
        let mut said: Vec<View> = views.said.values().copied().collect();
        said.sort_unstable();
        let reached = said.into_iter().nth_back(views.members.weak() - 1);
        if reached > views.vouched {
            self.view_changes.inc_by(views.vouched.is_some().into());
            views.vouched = reached;
        }
    }

    pub(crate) fn register(&self, registry: &mut Registry) {
        let help = "How long a replica took to tell the gateway its status";
        registry.register("etcd_network_peer_round_trip_time_seconds", help, self.round_trips.clone());
        let help = "Questions about its status that a replica did not answer";
        registry.register("etcd_network_peer_sent_failures", help, self.failures.clone());
        let help = "New views, and so new primaries, that the gateway has seen";
        registry.register("etcd_server_leader_changes_seen", help, self.view_changes.clone());
    }
}

#[cfg(test)]
mod tests;
