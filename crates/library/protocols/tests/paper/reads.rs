//! What a replica must have executed before it answers a read that is not ordered. [PBFT-OSDI99 §5.1.3]

use crate::support::{Cluster, vow};
use synod_kernel::{Process, Seq, View};
use synod_protocols::pbft::{Rule, Vow};

pub fn frontier(cluster: &Cluster, at: u16) -> Option<u64> {
    cluster.nodes[usize::from(at)].core.frontier().map(Seq::get)
}

#[test]
fn pbft_5_1_3_what_is_prepared_counts_before_it_is_decided_and_after_a_restart() {
    let mut cluster = Cluster::new(4, 1);
    cluster.lose(|_, _, message| matches!(vow(message), Some(Vow::Commit(_))));
    (1..=3).for_each(|number| cluster.submit(0, number));
    cluster.deliver_all();
    assert!(cluster.positions().all(|at| cluster.executed(at).is_empty()));
    let prepared = frontier(&cluster, 1);
    assert!(prepared > Some(0) && cluster.positions().all(|at| frontier(&cluster, at) == prepared), "{prepared:?}");
    cluster.crash(1);
    cluster.reboot(1);
    assert_eq!(frontier(&cluster, 1), prepared);
}

/// Otherwise reads would wait for a batch that nobody proposes again.
#[test]
fn pbft_5_1_3_what_a_new_view_leaves_out_does_not_count() {
    let mut cluster = Cluster::new(4, 1);
    // Only replica 2 learns that the batch is prepared, and nobody hears of that when the view changes.
    cluster.lose(|_, to, message| match vow(message) {
        Some(Vow::Prepare(_)) => to != 2,
        Some(Vow::Commit(_)) => true,
        _ => false,
    });
    cluster.submit(0, 1);
    cluster.deliver_all();
    assert_eq!([1, 2].map(|at| frontier(&cluster, at)), [Some(0), Some(1)]);
    cluster.isolate(2);
    cluster.hand_over(0);
    cluster.deliver_all();
    assert_eq!(cluster.status(1).view, View::new(1));
    cluster.heal();
    cluster.lose(|_, _, message| matches!(vow(message), Some(Vow::Prepare(_) | Vow::Commit(_))));
    cluster.tick(4);
    assert_eq!((cluster.status(2).view, cluster.status(2).state.as_str()), (View::new(1), "normal"));
    assert_eq!(frontier(&cluster, 2), Some(0));
}

/// The primary has request 1 prepared with this number, and says no more.
fn propose_at(seq: u64) -> Cluster {
    let mut cluster = Cluster::new(4, 1);
    cluster.crash(0);
    let proposal = cluster.pre_prepare(0, 0, seq, cluster.batch(&[1]));
    (1..4).for_each(|at| cluster.deliver_now(0, at, &proposal));
    cluster
}

/// Status intervals after which the view timeout has passed for certain.
fn timeout_intervals(cluster: &Cluster) -> usize {
    (cluster.parameters.view_timeout_ms / cluster.parameters.status_interval_ms) as usize + 2
}

#[test]
fn a_primary_that_leaves_a_gap_is_replaced_although_no_request_waits() {
    let mut cluster = propose_at(2);
    cluster.deliver_all();
    assert_eq!((frontier(&cluster, 1), cluster.executed(1)), (Some(2), vec![]));
    cluster.tick(timeout_intervals(&cluster) - 2);
    assert_eq!(cluster.status(1).view, View::new(0));
    cluster.tick(1);
    assert_eq!(cluster.status(1).view, View::new(1));
    cluster.assert_executed(1..4, &[1]);
}

#[test]
fn a_primary_under_which_a_prepared_batch_does_not_commit_is_replaced() {
    let mut cluster = propose_at(1);
    cluster.lose(|_, _, message| matches!(vow(message), Some(Vow::Commit(vote)) if vote.statement().view.get() == 0));
    cluster.deliver_all();
    cluster.tick(timeout_intervals(&cluster));
    cluster.assert_executed(1..4, &[1]);
}

#[test]
fn a_primary_cannot_keep_a_gap_open_by_filling_it_slowly() {
    let mut cluster = propose_at(8);
    cluster.deliver_all();
    // Each of these batches comes before the cluster has stood still for a view timeout.
    for seq in 1..=6 {
        cluster.tick(3);
        let proposal = cluster.pre_prepare(0, 0, seq, cluster.batch(&[1 + seq]));
        (1..4).for_each(|at| cluster.deliver_now(0, at, &proposal));
        cluster.deliver_all();
    }
    cluster.tick(1);
    assert_eq!(cluster.status(1).view, View::new(0));
    cluster.tick(1);
    assert_eq!(cluster.status(1).view, View::new(1));
}

#[test]
fn a_slow_service_is_no_reason_to_suspect_the_primary() {
    let mut cluster = Cluster::new(4, 1);
    (1..4).for_each(|at| cluster.node(at).holds = |_| true);
    cluster.submit(0, 1);
    cluster.deliver_all();
    assert_eq!((frontier(&cluster, 1), cluster.executed(1)), (Some(1), vec![]));
    cluster.tick(3 * timeout_intervals(&cluster));
    assert!(cluster.positions().all(|at| cluster.applied(at, Rule::Suspect) == 0));
}
