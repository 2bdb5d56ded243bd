//! Work and lag put the suspicion of a primary off, and nothing puts it off beyond the limit.

use crate::support::{CLIENT, Cluster, OTHER_CLIENT};
use bytes::Bytes;
use synod_kernel::descriptor::Parameters;
use synod_kernel::signature::Author;
use synod_kernel::{Address, ClientId, Input, Request, RequestId, SessionId, Task, View};
use synod_protocols::pbft::{Rule, Timer};

/// The bytes of a request that makes a batch large, and the batches that may be under way at any time.
const LARGE: usize = 1 << 19;
const PIPELINE: u64 = 4;

/// So many seconds pass, and the backups' timers for requests fire when they are due. Returns whether one suspects.
fn pass(cluster: &mut Cluster, seconds: u64) -> bool {
    for _ in 0..seconds {
        cluster.elapse(1000);
        cluster.tick(4);
        for at in 1..4 {
            let timers = cluster.node(at).timers.iter_mut().filter(|(timer, _)| matches!(timer, Timer::Request(..)));
            let left = |(timer, left): (&Timer, &mut std::time::Duration)| {
                *left = left.saturating_sub(std::time::Duration::from_secs(1));
                left.is_zero().then_some(*timer)
            };
            timers.filter_map(left).collect::<Vec<Timer>>().into_iter().for_each(|timer| cluster.fire(at, timer));
        }
        cluster.deliver_all();
    }
    (1..4).any(|at| cluster.applied(at, Rule::Suspect) > 0)
}

/// A cluster whose backups wait for request 1, which the primary does not get.
fn waiting() -> Cluster {
    made_to_wait(Cluster::new(4, 1))
}

fn made_to_wait(mut cluster: Cluster) -> Cluster {
    cluster.lose_forwards(true);
    (1..4).for_each(|at| cluster.submit(at, 1));
    cluster
}

fn request_of(cluster: &Cluster, client: ClientId, number: u64, bytes: usize) -> Request {
    let (operations, signer) = (vec![Bytes::from(vec![0; bytes])], cluster.signer(Author::Client(client)));
    Request::sign(SessionId::new(1), RequestId::new(number), operations, &cluster.scope.domain, &signer).unwrap()
}

/// The primary has a request executed that takes the backups so many seconds. Returns whether one suspects.
fn execute(cluster: &mut Cluster, client: ClientId, number: u64, bytes: usize, seconds: u64) -> bool {
    (1..4).for_each(|at| cluster.node(at).holds = |task| !matches!(task, Task::Recall { .. }));
    let request = request_of(cluster, client, number, bytes);
    cluster.step(0, Input::Request { from: Address::Client(client), request });
    cluster.deliver_all();
    let suspects = pass(cluster, seconds);
    (1..4).for_each(|at| cluster.resume(at));
    cluster.deliver_all();
    suspects
}

/// After how many seconds a backup suspects the primary, which does this in each of them.
fn tenure(cluster: &mut Cluster, mut act: impl FnMut(&mut Cluster, u64)) -> Option<u64> {
    (1..30).find(|second| {
        act(cluster, *second);
        pass(cluster, 1)
    })
}

#[test]
fn a_primary_that_does_nothing_is_suspected_after_one_view_timeout() {
    assert_eq!(tenure(&mut waiting(), |_, _| {}), Some(1));
}

#[test]
fn a_primary_that_executes_other_requests_is_suspected_at_the_limit_whatever_they_cost() {
    for (client, bytes) in [(CLIENT, 1), (OTHER_CLIENT, 1), (OTHER_CLIENT, LARGE)] {
        let mut cluster = waiting();
        let suspected = (1..30).find(|second| execute(&mut cluster, client, 1 + second, bytes, 1));
        assert_eq!(suspected, Some(5));
    }
}

#[test]
fn checkpoints_excuse_the_primary_only_while_the_window_is_full_and_only_up_to_the_limit() {
    for (executed, seconds) in [(7, 1), (8, 5)] {
        let mut cluster = waiting();
        (0..4).for_each(|at| cluster.node(at).holds = |task| matches!(task, Task::Checkpoint { .. }));
        cluster.run(2..2 + executed);
        assert_eq!(tenure(&mut cluster, |_, _| {}), Some(seconds));
    }
}

#[test]
fn an_operation_that_outlasts_the_limit_costs_one_view_and_lengthens_no_timeout() {
    let mut cluster = waiting();
    cluster.node(0).holds = |task| !matches!(task, Task::Recall { .. });
    assert!(execute(&mut cluster, OTHER_CLIENT, 2, 1, 60));
    cluster.resume(0);
    cluster.deliver_all();
    assert_eq!(cluster.status(2).view, View::new(1), "the next primary is not blamed for what it has inherited");
    assert!(cluster.executed(2).contains(&1));

    cluster.crash(1);
    [0, 2, 3].into_iter().for_each(|at| cluster.submit(at, 3));
    pass(&mut cluster, 1);
    assert_eq!(cluster.status(2).view, View::new(2));
}

#[test]
fn a_postponed_request_keeps_its_age() {
    let mut cluster = waiting();
    cluster.nodes.iter_mut().for_each(|node| node.service.postponed = Some(1));
    let postpone_again = |cluster: &mut Cluster, _| {
        cluster.elapse(1);
        (0..4).for_each(|at| cluster.submit(at, 1));
        cluster.deliver_all();
    };
    assert_eq!(tenure(&mut cluster, postpone_again), Some(5));
}

#[test]
fn a_postponed_request_that_its_client_gives_up_is_forgotten_before_the_limit() {
    let mut cluster = waiting();
    cluster.nodes.iter_mut().for_each(|node| node.service.postponed = Some(1));
    cluster.submit(0, 1);
    cluster.deliver_all();
    assert_eq!(cluster.status(1).pending, 1);
    assert!(!pass(&mut cluster, 20));
    assert_eq!(cluster.status(1).pending, 0);
}

#[test]
fn a_postponed_request_comes_before_the_later_requests_of_its_client() {
    let mut cluster = Cluster::with(4, 1, Parameters { pipeline: 1, batch_bytes: 1, ..Parameters::default() });
    cluster.nodes.iter_mut().for_each(|node| node.service.postponed = Some(1));
    cluster.run([1]);
    cluster.nodes.iter_mut().for_each(|node| node.service.postponed = None);
    // Request 2 is proposed at once, and the others wait for it.
    [2, 3, 4, 1].into_iter().for_each(|number| cluster.submit(0, number));
    cluster.deliver_all();
    cluster.assert_executed(0..4, &[2, 1, 3, 4]);
}

#[test]
fn a_new_primary_gets_all_that_waits_at_once() {
    let mut cluster = Cluster::new(4, 1);
    cluster.lose_forwards(true);
    (1..=3).for_each(|number| cluster.submit(3, number));
    cluster.lose_forwards(false);
    cluster.hand_over(0);
    cluster.deliver_all();
    cluster.assert_executed(0..4, &[1, 2, 3]);
}

/// A cluster in which each request is a batch, and whose primary's service does nothing.
fn with_a_stuck_service() -> Cluster {
    let mut cluster = Cluster::with(4, 1, Parameters { pipeline: PIPELINE, batch_bytes: 1, ..Parameters::default() });
    cluster.node(0).holds = |_| true;
    cluster
}

#[test]
fn the_primary_runs_at_most_a_pipeline_ahead_of_its_service() {
    let mut cluster = with_a_stuck_service();
    cluster.run(1..=6);
    cluster.assert_executed(1..4, &[1, 2, 3, 4]);
    cluster.resume(0);
    cluster.deliver_all();
    cluster.assert_executed(0..4, &[1, 2, 3, 4, 5, 6]);
}

#[test]
fn a_request_that_two_backups_forward_does_not_wait_for_the_primarys_service() {
    let mut cluster = with_a_stuck_service();
    cluster.submit(1, 1);
    cluster.deliver_all();
    cluster.tick(2);
    cluster.assert_executed(1..4, &[]);
    cluster.submit(2, 1);
    cluster.deliver_all();
    cluster.assert_executed(1..4, &[1]);
}

#[test]
fn another_client_cannot_fill_the_room_of_a_client_with_its_requests() {
    let mut cluster = Cluster::new(4, 1);
    cluster.node(1).holds = |_| true;
    for number in 1..=200 {
        let request = cluster.request(number);
        cluster.step(1, Input::Request { from: Address::Client(OTHER_CLIENT), request });
    }
    let pending = cluster.status(1).pending;
    cluster.submit(1, 201);
    assert_eq!(cluster.status(1).pending, pending + 1);
}

#[test]
fn a_postponed_request_does_not_keep_out_another_one_with_its_key() {
    let mut cluster = Cluster::new(4, 1);
    cluster.nodes.iter_mut().for_each(|node| node.service.postponed = Some(1));
    cluster.run([1]);
    cluster.nodes.iter_mut().for_each(|node| node.service.postponed = None);
    let request = cluster.request_with(1, b"another body");
    cluster.step(1, Input::Request { from: Address::Client(CLIENT), request });
    cluster.deliver_all();
    cluster.assert_executed(0..4, &[1]);
}

#[test]
fn nobody_waits_for_a_postponed_request_that_was_displaced_by_one_without_room() {
    let mut cluster = waiting();
    cluster.nodes.iter_mut().for_each(|node| node.service.postponed = Some(1));
    cluster.run([1]);
    // Fifteen of these requests fill the client's room, and one more takes its reserved place.
    for number in (2..=17).chain([1]) {
        let request = request_of(&cluster, CLIENT, number, LARGE);
        cluster.step(1, Input::Request { from: Address::Client(CLIENT), request });
    }
    assert_eq!(cluster.applied(1, Rule::IgnoreFlood), 1);
    for number in 2..=17 {
        execute(&mut cluster, CLIENT, number, 1, 0);
    }
    assert!(!pass(&mut cluster, 10));
}
