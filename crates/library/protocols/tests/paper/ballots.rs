//! Byzantine Paxos: how a leader comes by its ballot. [BPCON-11 §5] What comes after is PBFT's, and so are its tests.

use crate::support::{Cluster, id, vow};
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;
use synod_kernel::{Message, View};
use synod_protocols::pbft::{Hint, Rule, Suspect, Timer, Vow};

/// Who sends view-change messages to whom while the test goes on.
fn view_changes(cluster: &mut Cluster) -> Rc<RefCell<BTreeSet<(u16, u16)>>> {
    let seen = Rc::new(RefCell::new(BTreeSet::new()));
    let notes = seen.clone();
    cluster.lose(move |from, to, message| {
        if matches!(vow(message), Some(Vow::ViewChange(_))) {
            notes.borrow_mut().insert((from, to));
        }
        false
    });
    seen
}

#[test]
fn bpcon_5_the_next_leader_asks_everybody_and_is_answered_alone() {
    for (n, f) in [(4, 1), (5, 1), (7, 2)] {
        let mut cluster = Cluster::ballots(n, f);
        cluster.run(1..=3);
        cluster.crash(0);
        let seen = view_changes(&mut cluster);
        cluster.submit_all(4);
        cluster.time_out(1..n);
        cluster.assert_executed(1..n, &[1, 2, 3, 4]);
        let asked = (2..n).chain([0]).map(|to| (1, to));
        let answered = (2..n).map(|from| (from, 1));
        assert_eq!(*seen.borrow(), asked.chain(answered).collect(), "1a to all, 1b to the leader");
        for at in 1..n {
            assert_eq!((cluster.status(at).view, cluster.applied(at, Rule::EnterView)), (View::new(1), 1));
        }
    }
}

#[test]
fn bpcon_5_who_is_not_asked_goes_on_voting_until_its_timeout() {
    let mut cluster = Cluster::ballots(4, 1);
    cluster.cut(1, 2);
    cluster.cut(1, 3);
    for from in [0, 2, 3] {
        let suspicion = Message::Hint(Hint::Suspect(cluster.sign(from, Suspect { view: View::new(0) })));
        (0..4).filter(|to| *to != from).for_each(|to| cluster.deliver_now(from, to, &suspicion));
    }
    // Replica 1 asks, and only replica 0 hears it.
    cluster.deliver_all();
    assert_eq!((cluster.status(1).view, cluster.status(0).view), (View::new(1), View::new(1)));
    for at in [2, 3] {
        assert_eq!((cluster.status(at).view, cluster.applied(at, Rule::AwaitBallot)), (View::new(0), 1));
        assert!(cluster.fire_first(at, |timer| *timer == Timer::NewView(View::new(1))), "its timeout expires");
        assert_eq!(cluster.status(at).view, View::new(1));
    }
    cluster.heal();
    cluster.tick(4);
    cluster.run(1..=2);
    cluster.assert_executed(0..4, &[1, 2]);
}

#[test]
fn bpcon_5_a_leader_that_does_not_ask_loses_its_turn() {
    let mut cluster = Cluster::ballots(7, 2);
    cluster.run(1..=2);
    cluster.crash(0);
    cluster.crash(1);
    cluster.submit_all(3);
    cluster.time_out(2..7);
    for _ in 0..4 {
        cluster.fire_shortest();
        cluster.tick(2);
    }
    cluster.assert_executed(2..7, &[1, 2, 3]);
    assert_eq!(cluster.status(2).view, View::new(2));
}

#[test]
fn bpcon_5_f_suspicions_entitle_nobody_to_a_ballot() {
    let mut cluster = Cluster::ballots(7, 2);
    for from in [1, 2] {
        let suspicion = Message::Hint(Hint::Suspect(cluster.sign(from, Suspect { view: View::new(0) })));
        cluster.positions().filter(|to| *to != from).for_each(|to| cluster.deliver_now(from, to, &suspicion));
    }
    cluster.deliver_all();
    for at in cluster.positions() {
        assert_eq!((cluster.status(at).view, cluster.applied(at, Rule::AwaitBallot)), (View::new(0), 0), "{}", id(at));
    }
}
