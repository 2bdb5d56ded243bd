//! Progress: one leader at a time, and another one if it is gone. [PAXOS-01 §2.4]

use crate::cluster::{Cluster, hint, id};
use synod_kernel::{Input, Message, Seq};
use synod_protocols::paxos::{Accepted, Ballot, Chosen, Hint, Promise, Rule, Vow};

#[test]
fn paxos_2_4_a_silent_leader_is_replaced_and_nothing_is_lost() {
    let mut cluster = Cluster::new(3);
    cluster.run(0, 1..=5);
    cluster.crash(0);
    cluster.submit(2, 6);
    cluster.tick_until(|cluster| cluster.leader() == Some(1));
    cluster.tick(3);
    cluster.assert_executed(1..3, &[1, 2, 3, 4, 5, 6]);
    assert_eq!(cluster.node(2).replies.len(), 1, "whom the client asked answers");
}

/// No interval passes: nobody has to miss it first.
#[test]
fn paxos_2_4_a_leader_that_ends_is_replaced_at_once() {
    let mut cluster = Cluster::new(3);
    cluster.run(0, 1..=2);
    assert!(cluster.hand_over(2), "it does not lead");
    assert!(!cluster.hand_over(0));
    cluster.deliver_all();
    assert_eq!(cluster.leader(), Some(1));
    cluster.submit(0, 3);
    assert!(cluster.hand_over(0));
    cluster.crash(0);
    cluster.deliver_all();
    cluster.assert_executed(1..3, &[1, 2, 3]);
}

/// It is the first in turn, but the others have forgotten what they accepted before their checkpoint.
#[test]
fn paxos_2_4_who_lacks_a_checkpoint_lets_others_go_first() {
    let mut cluster = Cluster::new(3);
    cluster.isolate(1);
    cluster.run(0, 1..=4);
    cluster.heal();
    cluster.crash(0);
    cluster.lose(|_, to, message| to == 1 && matches!(hint(message), Some(Hint::Learned { .. } | Hint::Chunk { .. })));
    cluster.submit(2, 5);
    cluster.tick_until(|cluster| cluster.leader() == Some(2));
    assert_eq!((cluster.status(2).checkpoint, cluster.applied(1, Rule::Prepare)), (Seq::new(4), 0));
}

/// Nobody else has heard of the last slot, and the one that has lost the state in which its window got there.
#[test]
fn paxos_2_4_what_only_the_leader_accepted_long_ago_is_proposed_again() {
    let mut cluster = Cluster::new(3);
    (1..3).for_each(|at| cluster.slow_down(at));
    cluster.run(0, 1..=16);
    cluster.isolate(0);
    cluster.submit(0, 17);
    cluster.crash(0);
    cluster.lose_state(0);
    cluster.reboot(0);
    cluster.heal();
    cluster.lose(|from, to, message| match hint(message) {
        Some(Hint::Prepare(_)) => from != 0,
        Some(Hint::Learned { .. } | Hint::Chosen(_) | Hint::Chunk { .. }) => to == 0,
        _ => false,
    });
    cluster.submit(0, 17);
    cluster.tick_until(|cluster| cluster.leader() == Some(0));
    cluster.heal();
    (1..3).for_each(|at| cluster.save(at));
    cluster.tick(3);
    cluster.assert_executed(0..3, &(1..=17).collect::<Vec<_>>());
}

#[test]
fn paxos_2_4_who_is_cut_off_opens_no_ballots() {
    for deaf in [false, true] {
        let mut cluster = Cluster::new(5);
        if deaf {
            (0..4).for_each(|from| cluster.cut(from, 4));
        } else {
            cluster.isolate(4);
        }
        cluster.tick(200);
        assert_eq!((0..5).map(|at| cluster.applied(at, Rule::Prepare)).sum::<usize>(), 0);
        cluster.heal();
        cluster.run(0, 1..=3);
        cluster.assert_executed(0..5, &[1, 2, 3]);
    }
}

#[test]
fn paxos_2_4_a_leader_that_hears_no_majority_resigns() {
    let mut cluster = Cluster::new(3);
    cluster.cut(1, 0);
    cluster.cut(2, 0);
    cluster.submit(0, 1);
    cluster.tick_until(|cluster| cluster.leader() == Some(1));
    cluster.run(1, [2]);
    cluster.heal();
    cluster.tick(3);
    cluster.assert_executed(0..3, &[1, 2]);
    assert_eq!(cluster.applied(0, Rule::Resign), 1);
}

#[test]
fn paxos_2_4_a_leader_that_gets_nowhere_resigns() {
    let mut cluster = Cluster::new(3);
    cluster.lose(|from, _, message| from == 0 && matches!(hint(message), Some(Hint::Accept { .. })));
    cluster.submit(0, 1);
    cluster.tick_until(|cluster| cluster.leader() == Some(1));
    cluster.tick(3);
    cluster.assert_executed(0..3, &[1]);
}

#[test]
fn paxos_2_4_a_leader_that_restarts_leads_in_its_old_ballot_no_more() {
    let mut cluster = Cluster::new(3);
    cluster.run(0, 1..=2);
    cluster.reboot(0);
    cluster.submit(0, 3);
    assert_eq!(cluster.applied(0, Rule::Propose), 2);
    cluster.tick_until(|cluster| cluster.leader().is_some());
    cluster.tick(3);
    cluster.assert_executed(0..3, &[1, 2, 3]);
    assert!(cluster.status(0).view.get() > 0);
}

#[test]
fn paxos_2_4_one_replica_alone_leads_at_once_also_after_a_restart() {
    let mut cluster = Cluster::new(1);
    cluster.run(0, 1..=6);
    cluster.reboot(0);
    cluster.run(0, 7..=8);
    cluster.assert_executed([0], &[1, 2, 3, 4, 5, 6, 7, 8]);
}

#[test]
fn paxos_2_4_leaders_that_work_raise_no_timeout() {
    let mut cluster = Cluster::new(3);
    for round in 0..12 {
        let before = cluster.leader().unwrap();
        cluster.isolate(before);
        let mut intervals = 0;
        while !cluster.positions().any(|at| at != before && cluster.nodes[usize::from(at)].core.is_leader()) {
            cluster.tick(1);
            intervals += 1;
            assert!(intervals < 60, "nobody leads after {round} changes without a request");
        }
        cluster.tick(2);
        cluster.heal();
        cluster.tick(2);
    }
    cluster.assert_executed(0..3, &[]);
}

#[test]
fn paxos_3_whoever_waits_for_its_disk_keeps_no_more_than_others_and_leads_later() {
    let mut cluster = Cluster::new(3);
    cluster.slow_down(1);
    cluster.run(0, 1..=19);
    cluster.crash(0);
    // What is open lies more than two windows above its checkpoint.
    cluster.tick(100);
    assert!(cluster.applied(1, Rule::Prepare) > 0);
    // It promises again and again, and everybody understands it.
    cluster.prepare(1, 3 * 500 + 2);
    cluster.deliver_all();
    assert_eq!((cluster.applied(1, Rule::Lead), cluster.accepted(1, 17)), (0, None));
    cluster.save(1);
    cluster.submit(2, 20);
    cluster.tick_until(|cluster| (1..3).all(|at| cluster.executed(at).len() == 20));
}

/// Replica 1 asks for promises, and has that of replica 0, which tells of this and is not heard again. Then it has an
/// honest one.
fn leads_without(checkpoint: u64, accepted: &[u64]) {
    let mut cluster = Cluster::new(3);
    cluster.crash(0);
    cluster.lose(|_, _, message| matches!(message, Message::Vow(Vow::Promise(_))));
    while cluster.applied(1, Rule::Prepare) == 0 {
        cluster.tick(1);
    }
    let ballot = Ballot::new(cluster.status(1).view.get());
    let value = cluster.batch(&[1]).digest();
    let promise = |checkpoint: u64, accepted: &[u64]| {
        let accepted = accepted.iter().map(|&seq| Accepted { ballot: Ballot::new(0), seq: Seq::new(seq), value });
        let (checkpoint, accepted) = (Seq::new(checkpoint), accepted.collect());
        Message::Vow(Vow::Promise(Promise { ballot, checkpoint, accepted }))
    };
    cluster.deliver_now(0, 1, &promise(checkpoint, accepted));
    assert_eq!(cluster.leader(), None, "it may be chosen");
    cluster.deliver_now(2, 1, &promise(0, &[]));
    assert_eq!(cluster.leader(), Some(1), "a majority knows nothing of it");
    assert_eq!(cluster.nodes[1].core.supporters().iter().map(|id| id.get()).collect::<Vec<_>>(), [1, 2]);
}

#[test]
fn paxos_2_2_a_promise_that_tells_of_what_cannot_be_had_is_not_waited_for() {
    leads_without(0, &[1]);
    leads_without(1000, &[]);
    leads_without(1000, &[1001]);
}

#[test]
fn paxos_2_3_a_new_leader_proposes_what_was_accepted_in_a_slot_where_something_else_was_chosen() {
    let mut cluster = Cluster::new(3);
    cluster.crash(0);
    cluster.submit(1, 1);
    let (lost, chosen) = (cluster.batch(&[1]), cluster.batch(&[2]));
    cluster.accept(1, 0, 1, lost);
    // It learns what was chosen there, and its service takes its time.
    let accepted = Accepted { ballot: Ballot::new(2), seq: Seq::new(1), value: chosen.digest() };
    let learned =
        Hint::Learned { chosen: Chosen { accepted, acceptors: vec![id(0), id(2)] }, value: chosen, more: false };
    let effects = cluster.effects_of(1, Input::Deliver { from: id(2), message: Message::Hint(learned) });
    let completions = cluster.perform(1, effects);
    cluster.tick_until(|cluster| cluster.leader() == Some(1));
    completions.into_iter().for_each(|completion| cluster.step(1, Input::Done(completion)));
    cluster.tick(3);
    cluster.assert_executed([1], &[2, 1]);
}

/// Status intervals until a leader is replaced, so many after a time in which no ballot got anywhere.
fn timeout_after(calm: usize) -> usize {
    let mut cluster = Cluster::new(3);
    cluster.crash(0);
    cluster.submit(1, 1);
    // Acceptors promise, and what they accept is lost.
    cluster.lose(|_, _, message| matches!(message, Message::Vow(Vow::Accepted(_))));
    cluster.tick(2_000);
    cluster.heal();
    cluster.tick_until(|cluster| cluster.leader().is_some());
    cluster.tick(calm);
    cluster.reboot(0);
    let leader = cluster.leader().unwrap();
    cluster.crash(leader);
    let mut intervals = 0;
    while cluster.leader().is_none() {
        cluster.tick(1);
        intervals += 1;
    }
    intervals
}

#[test]
fn paxos_2_4_the_backoff_shrinks_where_there_is_a_leader_and_nothing_to_do() {
    let (at_once, later) = (timeout_after(0), timeout_after(5_000));
    assert!(at_once > 10 * later, "after {at_once} intervals, and long after {later}");
}
