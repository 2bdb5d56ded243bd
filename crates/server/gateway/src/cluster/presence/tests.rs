//! When the words of four replicas make a quorum, and what one of them cannot decide.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_kernel::{Digest, Faults, Seq, Status, View};
use synod_net::status::PeerLink;
use synod_net::status::Usage;

/// The state that a replica reports, and to how many others it is connected. None if it is silent.
type Word = Option<(&'static str, u16)>;

const NORMAL: Word = Some(("normal", 3));
const CHANGING: Word = Some(("view-change", 3));
const LIES: [Word; 6] = [None, NORMAL, CHANGING, Some(("recovering", 3)), Some(("normal", 0)), Some(("other", 3))];

fn four() -> Presence {
    Presence::new(Membership::new(4, Faults::Byzantine(1)).unwrap())
}

fn report(presence: &Presence, (state, peers): (&str, u16), now: Instant) -> ReplicaHealth {
    let (view, executed, checkpoint, digest) = (View::default(), Seq::default(), Seq::default(), Digest::ZERO);
    let protocol = Status { state: state.to_owned(), view, executed, checkpoint, digest, pending: 0, accused: vec![] };
    let link = |peer| PeerLink { replica: ReplicaId::new(peer), inbound: true, outbound: peer < peers };
    let usage = Usage { peers: (0..3).map(link).collect(), ..Usage::default() };
    ReplicaHealth::of(&NodeStatus { protocol, usage }, &presence.members(), now)
}

/// Whether there is a quorum after the replicas have said the same for so many seconds.
fn has_quorum(words: [Word; 4], seconds: u64) -> bool {
    let (presence, begun) = (four(), Instant::now());
    for second in 0..=seconds {
        let now = begun + Duration::from_secs(second);
        for (replica, word) in presence.members().replicas().zip(words) {
            presence.hear(replica, word.map(|word| report(&presence, word, now)), now);
        }
    }
    presence.has_quorum()
}

#[test]
fn a_faulty_replica_cannot_take_the_quorum_away() {
    for lie in LIES {
        assert!(has_quorum([lie, Some(("normal", 2)), NORMAL, NORMAL], 9), "{lie:?}");
        assert!(has_quorum([lie, CHANGING, NORMAL, NORMAL], 9), "one has left the view early, and {lie:?}");
        assert!(has_quorum([lie, CHANGING, CHANGING, CHANGING], 4), "a short view change, and {lie:?}");
    }
}

#[test]
fn a_faulty_replica_cannot_make_a_quorum_up() {
    for lie in LIES {
        for away in [None, Some(("starting", 3)), Some(("recovering", 3)), Some(("normal", 1))] {
            assert!(!has_quorum([lie, away, away, NORMAL], 0), "{lie:?} and {away:?}");
        }
        assert!(!has_quorum([lie, None, CHANGING, CHANGING], 5), "it answers and does not vote: {lie:?}");
    }
}

#[test]
fn a_request_that_was_just_executed_counts_for_more_than_silence() {
    let presence = four();
    presence.has_ordered();
    assert!(presence.has_quorum());
    presence.heard().ordered_at = Instant::now().checked_sub(SILENCE_MAX);
    assert!(!presence.has_quorum());
}

#[test]
fn it_takes_two_full_disks_to_refuse_writes() {
    let (presence, now) = (four(), Instant::now());
    let full = Some(ReplicaHealth { is_full: true, ..report(&presence, ("normal", 3), now) });
    for (replica, word, are_full) in [(0, full, false), (0, full, false), (1, full, true), (0, None, false)] {
        presence.hear(ReplicaId::new(replica), word, now);
        assert_eq!(presence.are_disks_full(), are_full);
    }
}

#[test]
fn a_new_epoch_needs_a_quorum_of_its_own_replicas() {
    let (presence, now) = (four(), Instant::now());
    let normal = Some(report(&presence, ("normal", 3), now));
    (0..4).for_each(|replica| presence.hear(ReplicaId::new(replica), normal, now));
    presence.begin_epoch(Membership::new(7, Faults::Byzantine(2)).unwrap());
    for replica in 2..7 {
        assert!(!presence.has_quorum(), "before replica {replica} has answered");
        presence.hear(ReplicaId::new(replica), normal, now);
    }
    assert!(presence.has_quorum());
}
