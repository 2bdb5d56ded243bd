//! Which change is proposed against culprits.

use super::*;

#[test]
fn a_culprit_is_removed_only_if_the_cluster_keeps_its_f() {
    let proposed = |size, faults, culprits: &[u16]| removal(Protocol::Pbft, size, faults, culprits);
    assert_eq!(proposed(4, 1, &[2]).as_deref(), Some("--replace 2=new-2.card"));
    assert_eq!(proposed(5, 1, &[2]).as_deref(), Some("--remove 2"));
    assert_eq!(proposed(8, 2, &[0, 7]).as_deref(), Some("--remove 0 --replace 7=new-7.card"));
    assert_eq!(removal(Protocol::Paxos, 4, 1, &[2]).as_deref(), Some("--remove 2"));
}

#[test]
fn no_change_is_proposed_without_a_culprit_or_to_a_cluster_that_cannot_change() {
    assert_eq!(removal(Protocol::Pbft, 5, 1, &[]), None);
    assert_eq!(removal(Protocol::GuardedPaxos, 5, 1, &[2]), None);
}
