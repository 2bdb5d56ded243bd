//! While the service is slow, the primary proposes smaller batches, and fewer of them at a time.

use crate::support::Cluster;
use std::ops::Range;
use synod_kernel::Task;
use synod_kernel::descriptor::Parameters;

/// A cluster whose primary's service executes nothing by itself, and whose pipeline has four batches.
fn held() -> Cluster {
    let mut cluster = Cluster::with(4, 1, Parameters { pipeline: 4, ..Parameters::default() });
    cluster.node(0).holds = |task| matches!(task, Task::Execute { .. });
    cluster
}

fn submit(cluster: &mut Cluster, numbers: Range<u64>) {
    numbers.for_each(|number| cluster.submit(0, number));
    cluster.deliver_all();
}

/// How many requests each batch has that waits for the primary's service.
fn waiting(cluster: &mut Cluster) -> Vec<usize> {
    let requests = |task: &Task| match task {
        Task::Execute { batch, .. } => batch.requests().len(),
        other => panic!("{other:?} is not held"),
    };
    cluster.node(0).held.iter().map(requests).collect()
}

/// The primary's service executes its next batch in so many milliseconds.
fn execute(cluster: &mut Cluster, milliseconds: u64) {
    cluster.elapse(milliseconds);
    cluster.do_held(0);
    cluster.deliver_all();
}

/// The service has taken this long for a batch of 120 requests and has no other batch. Then 128 requests come.
fn after_a_batch_of(milliseconds: u64) -> Cluster {
    let mut cluster = held();
    submit(&mut cluster, 1..122);
    assert_eq!(waiting(&mut cluster), [1, 120]);
    execute(&mut cluster, 0);
    execute(&mut cluster, milliseconds);
    submit(&mut cluster, 122..250);
    cluster
}

#[test]
fn a_service_that_keeps_up_gets_all_that_waits() {
    assert_eq!(waiting(&mut after_a_batch_of(250)), [1, 127]);
}

#[test]
fn a_slow_service_gets_two_batches_that_take_a_status_interval_each() {
    assert_eq!(waiting(&mut after_a_batch_of(750)), [1, 40]);
}

#[test]
fn batches_do_not_shrink_below_32_requests() {
    assert_eq!(waiting(&mut after_a_batch_of(60_000)), [1, 32]);
}

#[test]
fn batches_double_when_the_service_is_fast_again() {
    let mut cluster = after_a_batch_of(750);
    execute(&mut cluster, 0);
    assert_eq!(waiting(&mut cluster), [40, 80]);
}

#[test]
fn batches_keep_their_size_while_they_take_most_of_a_status_interval() {
    let mut cluster = after_a_batch_of(750);
    execute(&mut cluster, 200);
    assert_eq!(waiting(&mut cluster), [40, 40]);
}
