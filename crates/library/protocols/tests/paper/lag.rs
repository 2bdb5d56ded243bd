//! A replica that lags says so, a restart does not make it lag again, and its peers tell what it has to wait for.

use super::catch_up::remembering;
use crate::support::{CLIENT, Cluster, hint, id};
use synod_kernel::allowance::Rationed;
use synod_kernel::process::Memory;
use synod_kernel::{Address, Digest, Input, Message, Process, Seq};
use synod_protocols::pbft::{Hint, Progress, Replica, Rule};

/// Replica 3 gets nothing but the reports of its peers, and their answers to its inquiries.
fn starve(cluster: &mut Cluster) {
    let is_report = |hint: &Hint| matches!(hint, Hint::Progress(_) | Hint::Inquiry(_));
    cluster.lose(move |_, to, message| to == 3 && !hint(message).is_some_and(is_report));
}

#[test]
fn a_replica_that_restarts_needs_no_decision_again_that_it_has_reported() {
    let mut cluster = remembering();
    cluster.isolate(3);
    cluster.run(1..=3);
    cluster.heal();
    cluster.tick(2);
    assert_eq!(cluster.applied(3, Rule::LearnDecision), 3);
    cluster.isolate(3);
    cluster.reboot(3);
    assert_eq!(cluster.status(3).executed, Seq::new(3));
}

#[test]
fn a_replica_that_is_a_second_behind_says_that_it_is_catching_up() {
    let mut cluster = remembering();
    cluster.tick(6);
    starve(&mut cluster);
    cluster.run(1..=3);
    cluster.tick(4);
    assert_eq!(cluster.status(3).state, "normal", "every replica of a busy cluster is a little behind");
    cluster.tick(2);
    assert_eq!(cluster.status(3).state, "catching-up");
    cluster.heal();
    cluster.tick(1);
    assert_eq!(cluster.status(3).state, "normal");
}

#[test]
fn a_replica_that_has_missed_batches_is_catching_up_from_its_start() {
    let mut cluster = remembering();
    cluster.isolate(3);
    cluster.run(1..=3);
    cluster.heal();
    starve(&mut cluster);
    let mut started = Replica::new(cluster.config(3));
    assert!(started.resume(Memory::Kept, 7));
    cluster.node(3).core = started;
    cluster.step(3, Input::Start { records: Vec::new(), executed: Seq::default(), state: Digest::ZERO });
    cluster.deliver_all();
    assert_eq!(cluster.status(3).state, "catching-up");
}

#[test]
fn one_liar_cannot_make_a_replica_seem_to_lag() {
    let mut cluster = remembering();
    cluster.cut(1, 3);
    let boast = Progress { active: true, ordered: Seq::new(1000), ..Progress::default() };
    cluster.deliver_now(1, 3, &Message::Hint(Hint::Progress(boast)));
    cluster.tick(8);
    assert_eq!(cluster.status(3).state, "normal");
}

#[test]
fn a_replica_tells_which_allowance_a_peer_has_used_up_until_some_is_paid_back() {
    let mut cluster = remembering();
    cluster.run(1..=3);
    cluster.isolate(3);
    let stuck = Message::Hint(Hint::Progress(Progress { active: true, stuck: true, ..Progress::default() }));
    while cluster.applied(0, Rule::DeferHelp) == 0 {
        assert!(cluster.node(0).core.used_up().len() <= 1);
        cluster.deliver_now(3, 0, &stuck);
        cluster.deliver_all();
    }
    let used_up: Vec<_> = cluster.node(0).core.used_up().iter().map(|it| (it.peer, it.what)).collect();
    assert_eq!(used_up, [(id(3), Rationed::Decisions)]);
    cluster.tick(1);
    assert_eq!(cluster.node(0).core.used_up(), []);
}

#[test]
fn the_client_of_a_replica_waits_when_its_bytes_are_used_up_and_is_served_again_after_that_wait() {
    static OPERATION: [u8; 60_000] = [0; 60_000];
    let mut cluster = Cluster::with_replica_client();
    let is_executed = |cluster: &mut Cluster, number| {
        let request = cluster.request_with(number, &OPERATION);
        cluster.step(0, Input::Request { from: Address::Client(CLIENT), request });
        cluster.deliver_all();
        cluster.executed(0).contains(&number)
    };
    let refused = (1..200).find(|number| !is_executed(&mut cluster, *number));
    assert_eq!(refused, Some(141), "140 such requests fill the burst of 8 MiB");
    let used_up: Vec<_> = cluster.node(0).core.used_up().iter().map(|it| (it.what, it.wait_seconds)).collect();
    assert_eq!(used_up, [(Rationed::Requests, 1)]);
    cluster.tick(4);
    assert!(is_executed(&mut cluster, 141));
}

#[test]
fn reports_log_each_decision_only_once() {
    let mut cluster = remembering();
    cluster.run(1..=3);
    cluster.tick(1);
    let records = cluster.nodes[3].records.len();
    cluster.tick(3);
    assert_eq!(cluster.nodes[3].records.len(), records);
}
