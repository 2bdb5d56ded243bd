//! A replica is ready only if the others can count on it.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::disk_space::DiskSpace;
use crate::status::Sources;
use synod_kernel::{Digest, Faults, Seq, Status, View};
use synod_storage::SyncCounter;
use tokio::sync::watch;

/// The pages of a replica that needs no connections, and whose protocol is in this state.
fn admin(state: ReplicaState) -> Admin {
    let id = ReplicaId::new(0);
    let membership = Membership::new(1, Faults::Byzantine(0)).unwrap();
    let connectivity = Connectivity::new(&membership);
    let metrics = Arc::new(Metrics::default());
    let status = watch::Sender::new(Status {
        state: state.to_string(),
        view: View::default(),
        executed: Seq::default(),
        checkpoint: Seq::default(),
        digest: Digest::ZERO,
        pending: 0,
        accused: Vec::new(),
    });
    let reporter = StatusReporter::new(Sources {
        id,
        membership,
        status: status.subscribe(),
        connectivity: connectivity.clone(),
        metrics: metrics.clone(),
        disk: DiskSpace::unknown(&metrics),
        allowances: Arc::default(),
        log_syncs: SyncCounter::default(),
        checkpoint_syncs: SyncCounter::default(),
    });
    Admin::new(id, membership, reporter, connectivity, metrics)
}

#[test]
fn a_replica_that_starts_lags_or_recovers_is_not_ready() {
    let codes = [
        (ReplicaState::Normal, 200),
        (ReplicaState::ViewChange, 200),
        (ReplicaState::Starting, 503),
        (ReplicaState::CatchingUp, 503),
        (ReplicaState::Transfer, 503),
        (ReplicaState::TransferAndViewChange, 503),
        (ReplicaState::Recovering, 503),
    ];
    for (state, code) in codes {
        assert_eq!(admin(state).page("/readyz").code, code, "{state}");
    }
}

#[test]
fn a_replica_that_diverges_says_so_even_if_it_lags_too() {
    for state in [ReplicaState::Normal, ReplicaState::CatchingUp] {
        let admin = admin(state);
        admin.metrics.recent_state_differences.set(8);
        let Page { code, body, .. } = admin.page("/readyz");
        assert!(code == 503 && body.contains("diverging"), "{body}");
    }
}
