//! C3: a replica may die between any two effects, and what it promised before binds it afterwards.

use crate::cluster::Cluster;
use synod_kernel::{Record, Seq};
use synod_protocols::paxos::{Accepted, Ballot, Fact, Vow};

/// Runs a scenario, and at every step of it crashes the replica whose step it is after every prefix of its effects,
/// reboots it from what is on disk, and lets the scenario go on. The checkers of the cluster see every promise.
fn crash_everywhere(start: &Cluster, end: impl Fn(&mut Cluster)) -> usize {
    let (mut cluster, mut crashes) = (start.clone(), 0);
    loop {
        let mut before = cluster.clone();
        let Some((at, input)) = before.next_input() else { return crashes };
        if let Some(input) = input {
            let effects = before.clone().effects_of(at, input);
            for prefix in 0..=effects.len() {
                let mut branch = before.clone();
                branch.perform(at, effects[..prefix].to_vec()).clear();
                branch.reboot(at);
                branch.deliver_all();
                end(&mut branch);
                crashes += 1;
            }
        }
        cluster.deliver_one();
    }
}

#[test]
fn paxos_c3_vows_bind_after_a_crash_anywhere_in_the_normal_case() {
    let mut cluster = Cluster::new(3);
    cluster.run(0, 1..=3);
    cluster.submit(0, 4);
    let crashes = crash_everywhere(&cluster, |branch| {
        (0..3).for_each(|at| branch.submit(at, 4));
        branch.submit(2, 5);
        branch.tick_until(|branch| (0..3).all(|at| branch.executed(at).len() == 5));
    });
    assert!(crashes > 25, "{crashes} crashes");
}

#[test]
fn paxos_c3_vows_bind_after_a_crash_anywhere_in_an_election() {
    let mut cluster = Cluster::new(5);
    cluster.run(0, 1..=2);
    cluster.crash(0);
    cluster.submit(2, 3);
    // Up to the moment in which the next one stands.
    while cluster.status(1).view.get() == 0 {
        if !cluster.deliver_one() {
            (1..5).for_each(|at| cluster.fire(at));
        }
    }
    let crashes = crash_everywhere(&cluster, |branch| {
        branch.submit(2, 3);
        branch.tick_until(|branch| (1..5).all(|at| branch.executed(at).len() == 3));
    });
    assert!(crashes > 25, "{crashes} crashes");
}

#[test]
fn paxos_c3_all_may_lose_power_at_once() {
    let mut cluster = Cluster::new(3);
    cluster.run(0, 1..=7);
    (0..3).for_each(|at| cluster.crash(at));
    (0..3).for_each(|at| cluster.reboot(at));
    cluster.tick_until(|cluster| (0..3).all(|at| cluster.executed(at).len() == 7));
    cluster.submit(0, 8);
    cluster.tick_until(|cluster| (0..3).all(|at| cluster.executed(at).len() == 8));
}

#[test]
fn paxos_an_acceptor_that_lost_its_state_knows_that_it_has_forgotten_votes() {
    let mut cluster = Cluster::new(3);
    // Chosen by the first two, and forgotten at their first checkpoint.
    cluster.isolate(2);
    cluster.run(0, 1..=4);
    (0..2).for_each(|at| cluster.crash(at));
    cluster.lose_state(1);
    cluster.heal();
    cluster.reboot(1);
    // These two are a majority, and neither knows what was chosen: nothing else may be.
    cluster.submit(2, 5);
    cluster.tick(100);
    cluster.assert_executed([1, 2], &[]);
    assert_eq!(cluster.leader(), None);
    cluster.reboot(0);
    cluster.tick_until(|cluster| (0..3).all(|at| cluster.executed(at) == [1, 2, 3, 4, 5]));
}

#[test]
fn paxos_an_acceptor_accepts_nothing_where_it_has_forgotten_its_votes() {
    let mut cluster = Cluster::new(3);
    cluster.run(0, 1..=4);
    let other = cluster.batch(&[9]);
    cluster.accept(1, 0, 6, other.clone());
    assert!(cluster.accepted(1, 6).is_some(), "in the same ballot it accepts what comes later");
    cluster.crash(1);
    cluster.lose_state(1);
    cluster.reboot(1);
    cluster.accept(1, 0, 3, other);
    assert_eq!(cluster.accepted(1, 3), None, "it accepted something else there in this ballot, and does not know");
}

#[test]
fn paxos_a_replica_that_crashed_before_its_log_was_cut_writes_down_what_it_will_forget() {
    let mut cluster = Cluster::new(3);
    cluster.run(0, 1..=3);
    let uncut = cluster.node(1).records.clone();
    cluster.run(0, [4]);
    cluster.crash(1);
    cluster.node(1).records = uncut;
    cluster.reboot(1);
    let settled = Record::Fact(Fact::Settled(Seq::new(4)));
    assert_eq!(cluster.node(1).records.last(), Some(&settled), "the checkpoint may be lost next time");
}

/// No checkpoint comes for a long time, and leaders follow one another: some ask for promises, some are heard only when
/// they propose.
#[test]
fn paxos_the_log_does_not_grow_with_ballots_that_choose_nothing() {
    let mut cluster = Cluster::new(3);
    cluster.isolate(2);
    let (mut longest, value) = (0, cluster.batch(&[1]));
    for ballot in 1..=100 {
        if ballot % 2 == 0 {
            cluster.prepare(2, 3 * ballot);
        } else {
            cluster.accept(2, 3 * ballot, 1, value.clone());
            let accepted = Accepted { ballot: Ballot::new(3 * ballot), seq: Seq::new(1), value: value.digest() };
            assert!(cluster.nodes[2].records.contains(&Record::Vow(Vow::Accepted(accepted))));
        }
        longest = longest.max(cluster.nodes[2].records.len());
        if ballot % 5 == 0 {
            cluster.reboot(2);
            assert_eq!(cluster.status(2).view, Ballot::new(3 * ballot).view());
        }
    }
    assert!((9..=14).contains(&longest), "{longest} records");
}
