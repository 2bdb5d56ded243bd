//! Logs which replicas are missing: without a strong quorum nothing can be ordered.

use std::sync::Arc;
use synod_kernel::ReplicaId;
use synod_kernel::descriptor::Cluster;
use synod_net::transport::Connectivity;

/// Logs how many of the required replicas are connected, and which are missing: at the start, and whenever that
/// changes. Never returns.
pub(super) async fn announce(connectivity: Connectivity, own: ReplicaId, cluster: Arc<Cluster>) {
    let mut said = None;
    loop {
        // Subscribing comes before looking, so that no change between the two is missed.
        let mut changed = connectivity.subscribe();
        let mut connected = connectivity.connected();
        connected.push(own);
        if said.as_ref() != Some(&connected) {
            tell(&cluster, &connected, said.as_ref().map_or(0, Vec::len));
            said = Some(connected);
        }
        if changed.changed().await.is_err() {
            return;
        }
    }
}

fn tell(cluster: &Cluster, connected: &[ReplicaId], before: usize) {
    let needed = cluster.scope().membership.strong();
    let count = connected.len();
    if count < needed {
        let missing = cluster.scope().membership.replicas().filter(|id| !connected.contains(id));
        let address = |id: ReplicaId| &cluster.contents().replicas[id.index()].address;
        let missing = missing.map(|id| format!("replica {id} at {}", address(id))).collect::<Vec<_>>().join(", ");
        tracing::info!(
            "waiting: {count} of {needed} needed replicas are connected, this one included; missing {missing}"
        );
    } else if before < needed {
        tracing::info!("ready: {count} replicas are connected, this one included, and {needed} are needed");
    }
}
