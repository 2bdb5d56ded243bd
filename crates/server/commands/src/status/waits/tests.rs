//! A replica that is held back counts as absent and is named. One liar cannot say that of one that takes part.

use super::*;
use crate::status::releases::others_taking_part;
use synod_kernel::{Digest, Faults, Membership, Seq, Status, View};

const LAST: ReplicaId = ReplicaId::new(3);

/// Four connected replicas, of which the last has this state and is 20 batches behind.
fn cluster(state: ReplicaState) -> Assessment {
    let word = |state: ReplicaState, executed| {
        Ok(Status {
            state: state.to_string(),
            view: View::default(),
            executed: Seq::new(executed),
            checkpoint: Seq::default(),
            digest: Digest::ZERO,
            pending: 0,
            accused: Vec::new(),
        })
    };
    let mut words = vec![word(ReplicaState::Normal, 30); 3];
    words.push(word(state, 10));
    let members = Membership::new(4, Faults::Byzantine(1)).expect("four tolerate one");
    let others = |id| members.replicas().filter(|other| *other != id).collect();
    Assessment::new(&members, 256, words, &members.replicas().map(others).collect::<Vec<_>>())
}

/// These replicas say that the last one has used up this allowance.
fn said_by(replicas: &[u16], what: Rationed) -> Waits {
    let mut waits = Waits::default();
    for &from in replicas {
        waits.note(ReplicaId::new(from), &[UsedUp { peer: LAST, what, wait_seconds: 145 + u32::from(from) }]);
    }
    waits
}

#[test]
fn a_replica_that_catches_up_counts_as_absent() {
    assert_eq!(others_taking_part(&cluster(ReplicaState::Normal), ReplicaId::new(2)), 3);
    let assessment = cluster(ReplicaState::CatchingUp);
    assert_eq!(others_taking_part(&assessment, ReplicaId::new(2)), 2);
    assert_eq!(assessment.tolerates(), 0);
    let warnings = Waits::default().warnings(&assessment);
    assert_eq!(warnings, ["CATCHING UP: replica 3 is 20 batches behind, and counts as absent meanwhile"]);
}

#[test]
fn the_wait_for_a_view_is_named_only_for_a_replica_that_recovers() {
    let waits = said_by(&[0, 1, 2], Rationed::Views);
    assert_eq!(waits.listed(&cluster(ReplicaState::Transfer)), []);
    let expected = "WAITING: replica 3 has used up its allowance for view changes on request at replicas 0, 1 and 2, \
                    and gets more in about 145 s. Restarting it does not shorten the wait";
    assert_eq!(waits.warnings(&cluster(ReplicaState::Recovering)), [expected]);
}

#[test]
fn one_replica_cannot_claim_a_wait_of_a_peer_that_takes_part() {
    let shown = |by: &[u16], state| said_by(by, Rationed::Decisions).listed(&cluster(state)).len();
    assert_eq!(shown(&[0], ReplicaState::Normal), 0);
    assert_eq!(shown(&[0, 1], ReplicaState::Normal), 1);
    assert_eq!(shown(&[0], ReplicaState::CatchingUp), 1);
}
