//! A primary earns time by work that rightly comes before the request that a backup waits for, and by nothing else.

use crate::support::{CLIENT, Cluster, OTHER_CLIENT};
use bytes::Bytes;
use synod_kernel::descriptor::Parameters;
use synod_kernel::signature::Author;
use synod_kernel::{Address, Batch, ClientId, Input, Request, RequestId, SessionId, Task, View};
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

#[test]
fn the_primary_is_excused_while_a_batch_is_executed_and_for_half_as_long_again() {
    let mut cluster = waiting();
    assert!(!execute(&mut cluster, CLIENT, 2, 1, 20));
    assert!(!pass(&mut cluster, 10));
    assert!(pass(&mut cluster, 30));
}

/// After how many costly batches of another client the backups suspect the primary. Each is followed by an idle second.
fn excused_batches(bytes: usize) -> Option<u64> {
    let mut cluster = waiting();
    (1..20).find(|number| execute(&mut cluster, OTHER_CLIENT, 1 + number, bytes, 1) || pass(&mut cluster, 1))
}

#[test]
fn the_work_of_an_accomplice_excuses_the_primary_for_what_was_under_way_and_for_one_turn() {
    // The time that the last excused batch has earned covers one more batch.
    assert_eq!(excused_batches(1), Some(2 + 3));
    assert_eq!(excused_batches(LARGE), Some(PIPELINE + 3));
}

#[test]
fn clients_that_take_turns_keep_a_request_waiting_without_blame() {
    let mut cluster = waiting();
    for number in 2..30 {
        assert!(!execute(&mut cluster, OTHER_CLIENT, 100 + number, 1, 1));
        assert!(!execute(&mut cluster, CLIENT, number, 1, 1));
    }
}

#[test]
fn a_batch_that_was_executed_before_excuses_nothing() {
    for (request, is_excused) in [(2, false), (3, true)] {
        let mut cluster = Cluster::new(4, 1);
        cluster.run([2]);
        cluster.lose_forwards(true);
        cluster.crash(0);
        (1..4).for_each(|at| cluster.submit(at, 1));
        let proposal = cluster.pre_prepare(0, 0, 2, Batch::new(vec![cluster.request(request)]));
        for at in 1..4 {
            cluster.node(at).holds = |task| !matches!(task, Task::Recall { .. });
            cluster.deliver_now(0, at, &proposal);
        }
        cluster.deliver_all();
        cluster.elapse(900);
        (1..4).for_each(|at| cluster.resume(at));
        cluster.time_out([1, 2, 3]);
        assert_eq!(cluster.applied(1, Rule::GrantTime) > 0, is_excused);
    }
}

#[test]
fn large_requests_earn_the_time_to_send_them() {
    for (batches, is_excused) in [(7, false), (8, true)] {
        let mut cluster = waiting();
        (2..2 + batches).for_each(|number| assert!(!execute(&mut cluster, CLIENT, number, LARGE, 0)));
        assert_eq!(!pass(&mut cluster, 1), is_excused);
    }
}

#[test]
fn a_checkpoint_excuses_the_primary_only_if_the_window_is_full() {
    for (executed, is_excused) in [(7, false), (8, true)] {
        let mut cluster = waiting();
        (0..4).for_each(|at| cluster.node(at).holds = |task| matches!(task, Task::Checkpoint { .. }));
        cluster.run(2..2 + executed);
        assert_eq!(!pass(&mut cluster, 20), is_excused);
        assert_eq!(cluster.status(1).view == View::new(0), is_excused);
    }
}

#[test]
fn checkpoints_excuse_the_primary_only_as_long_as_it_passes_over_no_client() {
    let parameters =
        Parameters { checkpoint_interval: 4, window: 8, pipeline: PIPELINE, batch_bytes: 1, ..Parameters::default() };
    let clusters = |client| [Cluster::new(4, 1), Cluster::speculative(parameters)].map(|it| (made_to_wait(it), client));
    for (mut cluster, client) in [CLIENT, OTHER_CLIENT].into_iter().flat_map(clusters) {
        let is_suspected = (1..10).any(|window| {
            (0..4).for_each(|at| cluster.node(at).holds = |task| matches!(task, Task::Checkpoint { .. }));
            for number in 8 * window..8 * (window + 1) {
                let request = request_of(&cluster, client, number, 1);
                cluster.step(0, Input::Request { from: Address::Client(client), request });
                cluster.deliver_all();
            }
            let suspects = pass(&mut cluster, 1);
            (0..4).for_each(|at| cluster.resume(at));
            cluster.deliver_all();
            suspects
        });
        assert_eq!(is_suspected, client == OTHER_CLIENT);
    }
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
fn an_accomplice_whose_own_request_waits_longest_does_not_excuse_passing_over_another_client() {
    let mut cluster = Cluster::new(4, 1);
    cluster.lose_forwards(true);
    let request = request_of(&cluster, OTHER_CLIENT, 100, 1);
    (1..4).for_each(|at| {
        cluster.step(at, Input::Request { from: Address::Client(OTHER_CLIENT), request: request.clone() })
    });
    cluster.elapse(1);
    (1..4).for_each(|at| cluster.submit(at, 1));
    assert!((2..10).any(|number| execute(&mut cluster, OTHER_CLIENT, number, 1, 1) || pass(&mut cluster, 1)));
}

#[test]
fn old_requests_earn_nothing_however_large_they_are() {
    let mut cluster = Cluster::with(4, 1, Parameters::default());
    let old = Batch::new(vec![request_of(&cluster, CLIENT, 2, LARGE)]);
    cluster.lose_forwards(true);
    cluster.crash(0);
    for seq in 1..=20 {
        let proposal = cluster.pre_prepare(0, 0, seq, old.clone());
        (1..4).for_each(|at| cluster.deliver_now(0, at, &proposal));
        cluster.deliver_all();
        (1..4).for_each(|at| cluster.submit(at, 1));
    }
    assert_eq!(cluster.status(1).executed.get(), 20);
    assert!(pass(&mut cluster, 1));
}
