//! Leadership transfer: when a primary shuts down, the next view starts before any timer fires.

use crate::support::{Cluster, hint, vow};
use synod_kernel::View;
use synod_protocols::pbft::{Hint, Vow};

/// PBFT, and Byzantine Paxos, where the next leader asks for its ballot.
fn both() -> [Cluster; 2] {
    [Cluster::new(4, 1), Cluster::ballots(4, 1)]
}

#[test]
fn a_primary_that_ends_is_replaced_at_once() {
    for mut cluster in both() {
        cluster.run(1..=2);
        assert!(!cluster.hand_over(0), "it leads");
        cluster.deliver_all();
        assert!(cluster.positions().all(|at| cluster.status(at).view == View::new(1)));
        assert!(cluster.hand_over(0), "another one leads");
        cluster.crash(0);
        cluster.submit(1, 3);
        cluster.deliver_all();
        cluster.assert_executed(1..4, &[1, 2, 3]);
    }
}

/// The client sent its request to the primary alone, whose proposal is lost.
#[test]
fn a_request_that_only_the_old_primary_has_is_handed_to_the_new_one() {
    for mut cluster in both() {
        cluster.lose(|_, _, message| matches!(vow(message), Some(Vow::PrePrepare(_))));
        cluster.submit(0, 1);
        cluster.deliver_all();
        cluster.heal();
        assert!(!cluster.hand_over(0));
        cluster.deliver_all();
        assert!(cluster.hand_over(0));
        cluster.crash(0);
        cluster.deliver_all();
        cluster.assert_executed(1..4, &[1]);
    }
}

#[test]
fn what_the_primary_said_in_vain_it_says_again() {
    let mut cluster = Cluster::new(7, 2);
    cluster.lose(|_, _, message| matches!(hint(message), Some(Hint::Suspect(_))));
    assert!(!cluster.hand_over(0));
    cluster.deliver_all();
    assert!(!cluster.hand_over(0));
    cluster.heal();
    cluster.tick(1);
    assert!(cluster.positions().all(|at| cluster.status(at).view == View::new(1)));
}

#[test]
fn nobody_waits_for_a_backup_or_for_a_replica_that_is_alone() {
    let mut cluster = Cluster::new(4, 1);
    assert!(cluster.hand_over(2));
    cluster.deliver_all();
    assert_eq!(cluster.status(2).view, View::new(0));
    assert!(Cluster::new(1, 0).hand_over(0));
}

/// f liars say that they are about to end. None of them is the primary.
#[test]
fn a_backup_cannot_end_the_view_of_a_correct_primary() {
    let mut cluster = Cluster::new(7, 2);
    for liar in [5, 6] {
        let suspicion = super::view_change::suspicion(&cluster, liar);
        cluster.positions().filter(|&at| at != liar).for_each(|at| cluster.inject(liar, at, &suspicion));
    }
    cluster.deliver_all();
    assert!(cluster.positions().all(|at| cluster.status(at).view == View::new(0)));
}
