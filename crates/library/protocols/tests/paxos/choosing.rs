//! Choosing a value: what acceptors promise and accept, and what a new leader proposes. [PAXOS-01 §2.2, §3]

use crate::cluster::{Cluster, hint, id};
use synod_kernel::{Batch, Message, Seq};
use synod_protocols::paxos::{Accepted, Ballot, Hint, Promise, Rule, Vow};

fn promise(ballot: u64, accepted: &[(u64, u64, &Batch)]) -> Message<synod_protocols::paxos::Replica> {
    let accepted = accepted.iter().map(|&(ballot, seq, value)| Accepted {
        ballot: Ballot::new(ballot),
        seq: Seq::new(seq),
        value: value.digest(),
    });
    let accepted = accepted.collect();
    Message::Vow(Vow::Promise(Promise { ballot: Ballot::new(ballot), checkpoint: Seq::new(0), accepted }))
}

#[test]
fn paxos_2_2_an_acceptor_accepts_nothing_below_its_promise() {
    let mut cluster = Cluster::new(3);
    let (one, other) = (cluster.batch(&[1]), cluster.batch(&[2]));
    cluster.accept(2, 1, 1, one.clone());
    cluster.prepare(2, 4);
    cluster.accept(2, 3, 1, other.clone());
    assert_eq!(cluster.accepted(2, 1).unwrap().value, one.digest());
    assert_eq!(cluster.applied(2, Rule::IgnoreOldBallot), 1);
    // The ballot that was promised is what counts, and not the one of the last acceptance.
    cluster.accept(2, 4, 1, other.clone());
    assert_eq!(
        cluster.accepted(2, 1),
        Some(Accepted { ballot: Ballot::new(4), seq: Seq::new(1), value: other.digest() })
    );
}

#[test]
fn paxos_2_2_a_promise_tells_what_was_accepted_last_and_is_not_taken_back() {
    let mut cluster = Cluster::new(3);
    let (one, other) = (cluster.batch(&[1]), cluster.batch(&[2]));
    cluster.accept(2, 0, 1, one);
    cluster.accept(2, 1, 1, other.clone());
    cluster.prepare(2, 4);
    cluster.prepare(2, 3);
    cluster.prepare(2, 4);
    let told: Vec<Vow> = cluster.vows(2).filter(|vow| matches!(vow, Vow::Promise(_))).skip(1).cloned().collect();
    let Message::Vow(expected) = promise(4, &[(1, 1, &other)]) else { unreachable!() };
    let expected = match expected {
        Vow::Promise(promise) => {
            let accepted = vec![Accepted { ballot: Ballot::new(1), ..promise.accepted[0] }];
            Vow::Promise(Promise { accepted, ..promise })
        }
        Vow::Accepted(_) => unreachable!(),
    };
    assert!(told.iter().all(|vow| *vow == expected) && !told.is_empty(), "{told:?}");
}

#[test]
fn paxos_2_2_an_acceptor_accepts_one_value_in_one_ballot() {
    let mut cluster = Cluster::new(3);
    let (one, other) = (cluster.batch(&[1]), cluster.batch(&[2]));
    cluster.accept(2, 1, 1, one.clone());
    cluster.accept(2, 1, 1, other);
    assert_eq!(cluster.accepted(2, 1).unwrap().value, one.digest());
    assert_eq!(cluster.applied(2, Rule::IgnoreConflict), 1);
}

#[test]
fn paxos_2_2_ballots_belong_to_one_proposer() {
    let mut cluster = Cluster::new(3);
    let value = cluster.batch(&[1]);
    cluster.deliver_now(1, 2, &Message::Hint(Hint::Prepare(Ballot::new(3))));
    cluster.deliver_now(1, 2, &Message::Hint(Hint::Accept { ballot: Ballot::new(3), seq: Seq::new(1), value }));
    assert_eq!(cluster.applied(2, Rule::IgnoreNotOwner), 2);
    assert_eq!(cluster.accepted(2, 1), None);
}

/// Replica 0 led and is gone. Replicas 1 and 2 accepted this in ballots of its.
fn inheritance(of_one: &[(u64, u64)], of_two: &[(u64, u64)]) -> Cluster {
    let mut cluster = Cluster::new(3);
    cluster.crash(0);
    for (at, accepted) in [(1, of_one), (2, of_two)] {
        for &(ballot, seq) in accepted {
            // What was proposed is told by its number: ballot and slot.
            let value = cluster.batch(&[100 * (ballot + 1) + seq]);
            cluster.accept(at, ballot, seq, value);
        }
    }
    cluster.tick_until(|cluster| cluster.leader().is_some());
    cluster.tick(2);
    cluster
}

#[test]
fn paxos_2_2_the_value_of_the_highest_ballot_wins() {
    for (of_one, of_two) in [([(0, 1)], [(3, 1)]), ([(3, 1)], [(0, 1)])] {
        let cluster = inheritance(&of_one, &of_two);
        cluster.assert_executed(1..3, &[401]);
    }
}

#[test]
fn paxos_3_holes_are_filled_with_no_ops_and_nothing_behind_one_is_executed_before() {
    let cluster = inheritance(&[(0, 3)], &[(0, 1)]);
    cluster.assert_executed(1..3, &[101, 103]);
    let leader = cluster.leader().unwrap();
    assert_eq!((cluster.applied(leader, Rule::ProposeNoOp), cluster.status(leader).executed), (1, Seq::new(3)));

    let mut cluster = Cluster::new(3);
    cluster.lose(|_, to, message| {
        to == 2 && matches!(hint(message), Some(Hint::Chosen(chosen)) if chosen.accepted.seq == Seq::new(2))
    });
    cluster.run(0, 1..=3);
    cluster.assert_executed([2], &[1]);
}

#[test]
fn paxos_2_2_acceptances_of_different_ballots_do_not_add_up() {
    let mut cluster = Cluster::new(5);
    let value = cluster.batch(&[1]);
    cluster.lose(|_, _, message| matches!(hint(message), Some(Hint::Accept { .. })));
    cluster.submit(0, 1);
    let accepted = |ballot| Accepted { ballot: Ballot::new(ballot), seq: Seq::new(1), value: value.digest() };
    let say = |ballot| Message::Vow(Vow::Accepted(accepted(ballot)));
    cluster.deliver_now(1, 0, &say(0));
    cluster.deliver_now(2, 0, &say(5));
    cluster.deliver_now(1, 0, &say(0));
    assert_eq!(cluster.applied(0, Rule::Choose), 0);
    cluster.deliver_now(3, 0, &say(0));
    assert_eq!(cluster.applied(0, Rule::Choose), 1);
}

#[test]
fn paxos_2_2_a_leader_goes_by_what_a_majority_promised_and_half_is_none() {
    let mut cluster = Cluster::asleep(4, 0);
    cluster.lose(|_, _, message| matches!(message, Message::Vow(Vow::Promise(_))));
    (0..4).for_each(|at| cluster.reboot(at));
    cluster.deliver_all();
    assert_eq!(cluster.leader(), None);
    cluster.deliver_now(1, 0, &promise(0, &[]));
    cluster.deliver_now(1, 0, &promise(0, &[]));
    assert_eq!(cluster.leader(), None);
    cluster.deliver_now(2, 0, &promise(0, &[]));
    assert_eq!(cluster.leader(), Some(0));
    assert_eq!(id(0).get(), 0);
}

#[test]
fn paxos_2_2_numbers_that_nobody_honest_says_make_nobody_panic() {
    let mut cluster = Cluster::new(3);
    let value = cluster.batch(&[1]);
    let last = u64::MAX;
    let seq = Seq::new(last);
    let messages = [
        Hint::Learn { after: seq },
        Hint::Accept { ballot: Ballot::new(last), seq, value: value.clone() },
        Hint::Accept { ballot: Ballot::new(0), seq, value },
        Hint::Prepare(Ballot::new(last)),
    ];
    for at in 1..3 {
        for from in (0..3).filter(|&from| from != at) {
            messages.iter().for_each(|hint| cluster.deliver_now(from, at, &Message::Hint(hint.clone())));
        }
    }
    cluster.crash(0);
    cluster.tick(50);
    // There is no ballot left: this is what one liar can do to a cluster that only expects crashes.
    assert_eq!(cluster.leader(), None);
}

#[test]
fn only_a_leader_that_is_idle_fills_the_interval_with_no_ops() {
    let mut cluster = Cluster::new(3);
    cluster.submit(0, 1);
    cluster.fill_interval(0);
    cluster.deliver_all();
    cluster.fill_interval(1);
    cluster.deliver_all();
    assert_eq!(cluster.status(1).executed, Seq::new(1));
    for checkpoint in [4, 8, 12].map(Seq::new) {
        cluster.fill_interval(0);
        cluster.fill_interval(0);
        cluster.deliver_all();
        assert!(cluster.positions().map(|at| cluster.status(at)).all(|it| it.checkpoint == checkpoint));
        assert_eq!(cluster.status(0).executed, checkpoint);
    }
    cluster.run(0, [2]);
    cluster.assert_executed(0..3, &[1, 2]);
}

#[test]
fn an_inquiry_is_answered_by_the_leader_without_a_slot() {
    let mut cluster = Cluster::new(3);
    let leader = cluster.leader().unwrap();
    let executed = cluster.status(leader).executed;
    cluster.run(leader, [0]);
    assert_eq!(cluster.node(leader).replies.len(), 1);
    assert_eq!(cluster.status(leader).executed, executed);
}
