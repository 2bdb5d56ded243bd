//! Liars can neither make a client ask without end nor keep a change secret.
#![allow(clippy::unwrap_used)]

use super::*;
use std::future::ready;
use synod_kernel::frame::{Frame, HEADER_BYTES};
use synod_kernel::{Digest, Domain, Epoch, Faults};

fn changes(replicas: u16, faults: Faults) -> Changes {
    let domain = Domain { cluster: Digest::ZERO, epoch: Epoch::new(0) };
    let header = Header { domain, protocol: 1 };
    Changes::new(header, Membership::new(replicas, faults).unwrap())
}

fn hear(changes: &Changes, told: &[(u16, u64)]) {
    told.iter().for_each(|(replica, seq)| changes.hear(ReplicaId::new(*replica), Seq::new(*seq)));
}

/// Whether a client that has asked in this batch would ask again now.
async fn is_news(changes: &Changes, since: u64) -> bool {
    tokio::select! {
        biased;
        () = changes.since(Seq::new(since)) => true,
        () = ready(()) => false,
    }
}

#[tokio::test]
async fn liars_with_high_numbers_cause_no_questions() {
    let changes = changes(7, Faults::Byzantine(2));
    hear(&changes, &[(0, 10), (1, 10), (2, 10), (3, 9), (4, 8)]);
    for lie in [11, 1000, u64::MAX] {
        hear(&changes, &[(5, lie), (6, lie)]);
        assert!(is_news(&changes, 10).await, "somebody else may have been first in the batch");
        assert!(!is_news(&changes, 11).await);
    }
    hear(&changes, &[(3, 11)]);
    assert!(is_news(&changes, 11).await);
}

#[tokio::test]
async fn silent_liars_delay_nothing() {
    let changes = changes(7, Faults::Byzantine(2));
    // Two liars tell that nothing has changed, and two correct replicas are slow.
    hear(&changes, &[(0, 0), (1, 0), (2, 4), (3, 4), (4, 5), (5, 5)]);
    assert!(!is_news(&changes, 5).await);
    hear(&changes, &[(6, 5)]);
    assert!(is_news(&changes, 5).await);
}

#[tokio::test]
async fn where_replicas_only_crash_one_is_enough() {
    let changes = changes(3, Faults::Crash(1));
    assert!(!is_news(&changes, 0).await, "nobody has told anything");
    hear(&changes, &[(2, 5)]);
    assert!(is_news(&changes, 5).await && !is_news(&changes, 6).await);
}

#[test]
fn changes_can_stay_secret_unless_a_strong_quorum_tells() {
    let changes = changes(4, Faults::Byzantine(1));
    let connectivity = Connectivity::new(&changes.membership);
    (0..4).for_each(|id| connectivity.outbound_began(ReplicaId::new(id)));
    hear(&changes, &[(0, 5), (1, 5)]);
    assert!(!changes.is_complete(&connectivity), "one of them may lie, and the others have said nothing");
    hear(&changes, &[(2, 0)]);
    assert!(changes.is_complete(&connectivity));
    connectivity.outbound_ended(ReplicaId::new(1));
    assert!(!changes.is_complete(&connectivity), "it cannot tell now");
    connectivity.outbound_began(ReplicaId::new(1));
    assert!(changes.is_complete(&connectivity));
    changes.on_up(ReplicaId::new(1), &SendQueue::dropping(1000, 10));
    assert!(!changes.is_complete(&connectivity), "it may run another release now");
}

#[tokio::test]
async fn each_connection_is_asked_once_somebody_wants_to_know() {
    let (changes, replica) = (changes(4, Faults::Byzantine(1)), ReplicaId::new(1));
    let [early, late] = [(); 2].map(|()| SendQueue::dropping(1000, 10));
    changes.on_up(replica, &early);
    assert!(early.is_empty());
    changes.want([&early]);
    changes.want([&early]);
    changes.on_up(replica, &late);
    for queue in [early, late] {
        let mut batch = Vec::new();
        queue.next_batch(usize::MAX, &mut batch).await.unwrap();
        assert_eq!(
            (batch.len(), batch[0].len(), batch[0][3 + HEADER_BYTES]),
            (1, 4 + HEADER_BYTES, Frame::Follow as u8)
        );
    }
}
