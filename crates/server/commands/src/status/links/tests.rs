//! Circles in clusters in which some replicas are not connected.
#![allow(clippy::unwrap_used)]

use super::*;

/// A cluster in which all replicas are connected, except these pairs; only the first of each pair denies the
/// connection.
fn links(size: u16, faults: Faults, broken: &[(u16, u16)]) -> Links {
    let membership = Membership::new(size, faults).unwrap();
    let peers = |id: ReplicaId| {
        let others = membership.replicas().filter(move |peer| *peer != id);
        others.filter(|peer| !broken.contains(&(id.get(), peer.get()))).collect()
    };
    Links::new(&membership, &membership.replicas().map(peers).collect::<Vec<_>>())
}

/// The strength and the members of a replica's circle, if all replicas vote.
fn circle(links: &Links, primary: u16) -> (usize, Vec<u16>) {
    let circle = links.circle(ReplicaId::new(primary), links.membership.replicas());
    let members = links.membership.replicas().filter(|id| circle.contains(*id));
    (circle.strength, members.map(ReplicaId::get).collect())
}

#[test]
fn whoever_cannot_be_reached_is_left_out() {
    let whole = links(4, Faults::Byzantine(1), &[]);
    assert_eq!(circle(&whole, 2), (4, vec![0, 1, 2, 3]));
    let one_is_deaf = links(4, Faults::Byzantine(1), &[(3, 0), (3, 1), (3, 2)]);
    assert_eq!(circle(&one_is_deaf, 0), (3, vec![0, 1, 2]));
    assert_eq!(circle(&one_is_deaf, 3), (1, vec![3]));
    let voters = [0, 1].map(ReplicaId::new);
    assert_eq!(one_is_deaf.circle(ReplicaId::new(0), voters.into_iter()).strength, 2);
    assert_eq!(one_is_deaf.circle(ReplicaId::new(2), voters.into_iter()).strength, 0, "it does not vote");
}

#[test]
fn two_halves_that_hear_the_primary_only_are_no_quorum() {
    let between = [(1, 3), (1, 4), (2, 3), (2, 4)];
    assert_eq!(circle(&links(5, Faults::Byzantine(1), &between), 0).0, 3, "of the four that are needed");
    assert_eq!(circle(&links(5, Faults::Crash(2), &between), 0).0, 5, "who does not lie is heard through the leader");
}

#[test]
fn a_link_that_is_down_here_and_there_does_no_harm() {
    let pairs = [(1, 2), (3, 4), (5, 6)];
    assert_eq!(circle(&links(7, Faults::Byzantine(2), &pairs), 0), (6, (0..7).collect()));
    let ring: Vec<(u16, u16)> = (0..100).map(|id| (id, (id + 1) % 100)).collect();
    assert_eq!(circle(&links(100, Faults::Byzantine(33), &ring), 0).0, 96);
}
