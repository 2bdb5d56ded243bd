//! A faulty replica cannot raise the alert about changes of the leader.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_kernel::Faults;

#[test]
fn a_view_counts_once_when_more_than_f_replicas_have_reached_it() {
    let probes = Probes::new(Membership::new(4, Faults::Byzantine(1)).unwrap());
    let changes_after = |replica, view| {
        probes.note_view(ReplicaId::new(replica), View::new(view));
        probes.view_changes.get()
    };
    let said = [(0, 3, 0), (1, 3, 0), (3, 90, 0), (3, 99, 0), (0, 4, 1), (1, 4, 1), (3, 0, 1), (3, 99, 1), (2, 5, 2)];
    for (replica, view, changes) in said {
        assert_eq!(changes_after(replica, view), changes, "replica {replica} in view {view}");
    }
}
