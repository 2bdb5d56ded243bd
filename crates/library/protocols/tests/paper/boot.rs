//! C3: a replica may die between any two effects, and what it promised before binds it afterwards.

use super::new_view::before_new_view;
use super::view_change::asks_for;
use crate::support::{Cluster, vow};
use synod_kernel::{Message, Record, Seq, View};
use synod_protocols::pbft::{Fact, Prepare, Rule, Timer, Vow};

/// Runs a scenario, and at every step of it crashes the replica whose step it is after every prefix of its effects,
/// reboots it from what is on disk, and lets the scenario go on. The checkers of the cluster see every promise.
fn crash_everywhere(start: &Cluster, end: impl Fn(&mut Cluster, u16)) -> usize {
    let (mut cluster, mut crashes) = (start.clone(), 0);
    loop {
        let mut before = cluster.clone();
        let Some((at, input)) = before.next_input() else { return crashes };
        before.clone().reboot_faithfully(at);
        if let Some(input) = input {
            let effects = before.clone().effects_of(at, input);
            for prefix in 0..=effects.len() {
                let mut branch = before.clone();
                let mut completions = branch.perform(at, effects[..prefix].to_vec());
                completions.clear();
                branch.reboot(at);
                branch.deliver_all();
                end(&mut branch, at);
                crashes += 1;
            }
        }
        cluster.deliver_one();
    }
}

#[test]
fn pbft_c3_vows_bind_after_a_crash_anywhere_in_the_normal_case() {
    let mut cluster = Cluster::new(4, 1);
    cluster.run(1..=3);
    cluster.submit(0, 4);
    let crashes = crash_everywhere(&cluster, |branch, _| {
        branch.submit_all(4);
        branch.submit_all(5);
        branch.tick(4);
        branch.assert_executed(0..4, &[1, 2, 3, 4, 5]);
    });
    assert!(crashes > 90, "{crashes} crashes");
}

#[test]
fn pbft_c3_vows_bind_after_a_crash_anywhere_in_a_view_change() {
    let mut cluster = Cluster::new(4, 1);
    cluster.lose(|_, to, message| to != 1 && matches!(vow(message), Some(Vow::Commit(_))));
    cluster.run(1..=2);
    cluster.heal();
    cluster.crash(0);
    for at in 1..4 {
        cluster.submit(at, 3);
    }
    for at in 1..4 {
        cluster.fire_first(at, |timer| matches!(timer, Timer::Request(..)));
    }
    let crashes = crash_everywhere(&cluster, |branch, _| {
        branch.tick(4);
        for round in 0..4 {
            if (1..4).all(|at| branch.executed(at).contains(&3)) {
                break;
            }
            branch.submit_all(3);
            for at in 1..4 {
                branch.fire_first(at, |timer| matches!(timer, Timer::NewView(_)) && round > 0);
            }
            branch.time_out(1..4);
            branch.tick(4);
        }
        branch.assert_executed(1..4, &[1, 2, 3]);
    });
    assert!(crashes > 90, "{crashes} crashes");
}

#[test]
fn pbft_c3_no_crash_makes_a_backup_prepare_twice() {
    let mut cluster = Cluster::new(4, 1);
    cluster.corrupt.insert(0);
    cluster.crash(0);
    let proposal = cluster.pre_prepare(0, 0, 1, cluster.batch(&[1]));
    let other = cluster.pre_prepare(0, 0, 1, cluster.batch(&[2]));
    (1..4).for_each(|at| cluster.inject(0, at, &proposal));
    crash_everywhere(&cluster, |branch, at| {
        branch.deliver_now(0, at, &other);
        branch.deliver_all();
        branch.deliver_now(0, at, &proposal);
        branch.deliver_all();
    });
}

#[test]
fn pbft_c3_a_certificate_without_its_commit_is_made_good() {
    let mut cluster = Cluster::new(4, 1);
    cluster.lose(|_, _, message| matches!(vow(message), Some(Vow::Commit(_))));
    cluster.run([1]);
    for at in 0..4 {
        let records = &mut cluster.node(at).records;
        records.retain(|record| !matches!(record, synod_kernel::Record::Vow(Vow::Commit(_))));
    }
    cluster.heal();
    (0..4).for_each(|at| cluster.reboot(at));
    assert!((0..4).all(|at| cluster.vows(at).iter().any(|vow| matches!(vow, Vow::Commit(_)))), "without being asked");
    cluster.deliver_all();
    cluster.tick(3);
    cluster.assert_executed(0..4, &[1]);
}

#[test]
fn pbft_c3_all_may_lose_power_at_once() {
    let mut cluster = Cluster::new(4, 1);
    cluster.run(1..=7);
    for at in 0..4 {
        cluster.crash(at);
    }
    (0..4).for_each(|at| cluster.reboot(at));
    cluster.deliver_all();
    cluster.tick(3);
    cluster.assert_executed(0..4, &[1, 2, 3, 4, 5, 6, 7]);
    cluster.run(8..=20);
    cluster.assert_executed(0..4, &(1..=20).collect::<Vec<_>>());
}

#[test]
fn pbft_c3_all_may_lose_power_in_a_view_change() {
    let mut cluster = Cluster::new(4, 1);
    cluster.run(1..=6);
    cluster.lose(|_, _, message| matches!(vow(message), Some(Vow::NewView(_) | Vow::ViewChange(_))));
    cluster.crash(0);
    cluster.submit_all(7);
    cluster.time_out(1..4);
    cluster.heal();
    (1..4).for_each(|at| cluster.reboot(at));
    cluster.deliver_all();
    cluster.tick(3);
    cluster.submit_all(7);
    cluster.tick(2);
    cluster.assert_executed(1..4, &[1, 2, 3, 4, 5, 6, 7]);
    for at in 1..4 {
        assert_eq!(cluster.status(at).view, View::new(1));
    }
}

#[test]
fn pbft_c3_a_rebooted_primary_proposes_at_unused_sequence_numbers() {
    let mut cluster = Cluster::deep(4, 1);
    cluster.lose(|_, _, message| matches!(vow(message), Some(Vow::PrePrepare(_))));
    (1..=2).for_each(|number| cluster.submit(0, number));
    cluster.reboot(0);
    cluster.heal();
    cluster.submit_all(3);
    cluster.tick(3);
    cluster.assert_executed(0..4, &[1, 2, 3]);
    assert_eq!(cluster.applied(0, Rule::Propose), 3);
    assert_eq!(cluster.status(0).executed, Seq::new(3));
}

#[test]
fn pbft_c3_the_state_may_be_durable_and_its_announcement_not() {
    let mut cluster = Cluster::new(4, 1);
    cluster.lose(|_, _, message| matches!(vow(message), Some(Vow::Checkpoint(_))));
    cluster.run(1..=4);
    for at in 0..4 {
        let records = &mut cluster.node(at).records;
        records.retain(|record| !matches!(record, synod_kernel::Record::Vow(Vow::Checkpoint(_))));
    }
    cluster.heal();
    (0..4).for_each(|at| cluster.reboot(at));
    cluster.deliver_all();
    for at in 0..4 {
        assert_eq!(cluster.status(at).checkpoint, Seq::new(4));
    }
}

#[test]
fn pbft_c3_checkpoints_that_are_not_stable_yet_are_said_again() {
    let mut cluster = Cluster::new(4, 1);
    cluster.lose(|_, _, message| matches!(vow(message), Some(Vow::Checkpoint(_))));
    cluster.run(1..=8);
    cluster.reboot_faithfully(2);
    assert_eq!(cluster.vows(2).iter().filter(|vow| matches!(vow, Vow::Checkpoint(_))).count(), 2);
}

#[test]
fn pbft_c3_an_accepted_proposal_needs_not_come_again() {
    let mut cluster = Cluster::new(4, 1);
    cluster.lose(|_, _, message| matches!(vow(message), Some(Vow::Prepare(_))));
    cluster.run([1]);
    cluster.reboot(3);
    let statement = Prepare { view: View::new(0), seq: Seq::new(1), digest: cluster.batch(&[1]).digest() };
    for from in [1, 2] {
        let vote = Message::Vow(Vow::Prepare(cluster.sign(from, statement)));
        cluster.deliver_now(from, 3, &vote);
    }
    assert_eq!(cluster.applied(3, Rule::Prepared), 1);
}

#[test]
fn pbft_c3_what_prepared_last_is_in_the_view_change_message() {
    let mut cluster = Cluster::new(4, 1);
    cluster.lose(|_, _, message| matches!(vow(message), Some(Vow::Commit(_))));
    cluster.run([1]);
    cluster.time_out(1..4);
    cluster.reboot_faithfully(3);
    let view_change = cluster.would_send_view_change(3).unwrap();
    assert_eq!(view_change.prepared()[0].statement().view, View::new(1));
}

/// The log is written anew when a view is entered, and the crash may come before.
#[test]
fn pbft_c3_a_view_that_was_asked_for_and_began_is_entered() {
    let (mut cluster, _) = before_new_view();
    let Message::Vow(left) = asks_for(&cluster, 3, 1) else { unreachable!("it is a vow") };
    cluster.heal();
    cluster.time_out(1..4);
    let began =
        cluster.nodes[3].records.iter().find(|record| matches!(record, Record::Fact(Fact::NewView(_)))).cloned();
    cluster.node(3).records = vec![Record::Vow(left), began.unwrap()];
    cluster.reboot(3);
    assert_eq!((cluster.status(3).state.as_str(), cluster.status(3).view), ("normal", View::new(1)));
}
