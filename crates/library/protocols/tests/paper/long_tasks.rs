//! A batch or a checkpoint that takes every service long is no reason to suspect the primary.

use crate::support::Cluster;
use synod_kernel::{Task, View};
use synod_protocols::pbft::Rule;

/// Status intervals in a view timeout.
const TIMEOUT: usize = 4;

/// So many view timeouts pass, and the backups' timers for requests fire. Returns whether a backup suspects.
fn pass(cluster: &mut Cluster, timeouts: usize) -> bool {
    for _ in 0..timeouts {
        cluster.tick(TIMEOUT);
        cluster.time_out([1, 2, 3]);
    }
    (1..4).any(|at| cluster.applied(at, Rule::Suspect) > 0)
}

/// A cluster whose backups wait for request 1, which the primary does not get.
fn waiting() -> Cluster {
    let mut cluster = Cluster::new(4, 1);
    cluster.lose_forwards(true);
    (1..4).for_each(|at| cluster.submit(at, 1));
    cluster
}

/// The primary has a request executed that takes the backups so many view timeouts.
fn execute_slowly(cluster: &mut Cluster, request: u64, timeouts: usize) -> bool {
    (1..4).for_each(|at| cluster.node(at).holds = |task| !matches!(task, Task::Recall { .. }));
    cluster.submit(0, request);
    cluster.deliver_all();
    let suspects = pass(cluster, timeouts);
    (1..4).for_each(|at| cluster.resume(at));
    suspects
}

#[test]
fn the_primary_is_excused_while_a_batch_is_executed_and_for_as_long_again() {
    let mut cluster = waiting();
    assert!(!execute_slowly(&mut cluster, 2, 20));
    assert!(!pass(&mut cluster, 19));
    assert!(pass(&mut cluster, 1));
}

#[test]
fn one_long_batch_after_the_other_does_not_let_a_primary_ignore_a_request_for_ever() {
    let mut cluster = waiting();
    assert_eq!((2..20).position(|request| execute_slowly(&mut cluster, request, 2)), Some(8));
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
