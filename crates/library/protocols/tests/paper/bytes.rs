//! A window that is bounded in bytes. Ten large batches fill an interval here, and the reach is three of them.

use crate::support::{CLIENT, Cluster, vow};
use synod_kernel::descriptor::Parameters;
use synod_kernel::{Address, Batch, Effect, Input, Message, Record, Seq, View};
use synod_protocols::pbft::{Commit, Fact, Hint, Prepare, Replica, Rule, Timer, ViewChange, Vow};

const LARGE: &[u8] = &[7; 3000];

fn parameters() -> Parameters {
    Parameters { checkpoint_interval: 16, window: 32, pipeline: 4, batch_bytes: 2048, ..Parameters::default() }
}

/// The clusters in which replica 0 lies.
fn with_lying_primary() -> [Cluster; 2] {
    Cluster::bounded(parameters()).map(|mut cluster| {
        cluster.corrupt.insert(0);
        cluster.isolate(0);
        cluster
    })
}

/// The first primary proposes the large request with this number at that sequence number, to all backups.
fn propose(cluster: &mut Cluster, seq: u64) {
    let message = cluster.pre_prepare(0, 0, seq, Batch::new(vec![cluster.request_with(seq, LARGE)]));
    (1..4).for_each(|backup| cluster.deliver_now(0, backup, &message));
}

/// Replica 1 is shown that a small batch is decided at this sequence number.
fn learn_small_decision(cluster: &mut Cluster, seq: u64) {
    let batch = cluster.batch(&[seq]);
    let decided = Commit { view: View::default(), seq: Seq::new(seq), digest: batch.digest() };
    let certificate = cluster.certificate(&[0, 2, 3], decided);
    cluster.deliver_now(2, 1, &Message::Hint(Hint::Decided { certificate, batch, more: false }));
}

fn logged_batches(cluster: &Cluster) -> usize {
    cluster.nodes[1].records.iter().filter(|record| matches!(record, Record::Fact(Fact::Body(_)))).count()
}

#[test]
fn a_lying_primary_cannot_fill_the_window_behind_a_gap() {
    let [plain, speculative] = with_lying_primary();
    for (mut cluster, held) in [(plain, 2), (speculative, 2), (Cluster::with(4, 1, parameters()), 63)] {
        cluster.corrupt.insert(0);
        (2..=64).for_each(|seq| propose(&mut cluster, seq));
        assert_eq!(logged_batches(&cluster), held);
    }
}

#[test]
fn backups_take_no_batch_in_an_interval_that_has_all_its_bytes() {
    for mut cluster in with_lying_primary() {
        for seq in 1..=16 {
            propose(&mut cluster, seq);
            cluster.deliver_all();
        }
        assert_eq!((cluster.executed(1).len(), logged_batches(&cluster)), (10, 10));
    }
}

#[test]
fn a_batch_that_was_beyond_the_reach_is_fetched_as_soon_as_it_is_within() {
    for mut cluster in with_lying_primary() {
        propose(&mut cluster, 4);
        assert_eq!(logged_batches(&cluster), 0);
        learn_small_decision(&mut cluster, 1);
        let is_fetch = |it: &Effect<Replica>| matches!(it, Effect::Send { message: Message::Hint(Hint::Fetch(_)), .. });
        assert!(cluster.nodes[1].last.iter().any(is_fetch));
    }
}

#[test]
fn batches_that_were_shown_to_one_backup_and_never_decided_leave_its_memory_and_its_log() {
    for mut cluster in with_lying_primary() {
        for seq in 1..=15 {
            let message = cluster.pre_prepare(0, 0, seq, Batch::new(vec![cluster.request_with(seq, LARGE)]));
            cluster.deliver_now(0, 1, &message);
            learn_small_decision(&mut cluster, seq);
        }
        assert_eq!(logged_batches(&cluster), 15 + 5, "the first ten were dropped with the log");
    }
}

#[test]
fn a_backup_votes_for_a_batch_that_it_has_ordered_already_because_others_may_need_its_vote() {
    for mut cluster in with_lying_primary() {
        learn_small_decision(&mut cluster, 1);
        let message = cluster.pre_prepare(0, 0, 1, cluster.batch(&[1]));
        cluster.deliver_now(0, 1, &message);
        assert!(cluster.vows(1).iter().any(|vow| matches!(vow, Vow::Prepare(_))));
    }
}

#[test]
fn a_new_view_carries_a_prepared_batch_over_into_a_full_interval() {
    for mut cluster in with_lying_primary() {
        for seq in 1..=9 {
            propose(&mut cluster, seq);
            cluster.deliver_all();
        }
        let is_late_commit = |vow: &Vow| matches!(vow, Vow::Commit(vote) if vote.statement().seq.get() > 10);
        cluster.lose(move |_, _, message| vow(message).is_some_and(is_late_commit));
        (10..=12).for_each(|seq| propose(&mut cluster, seq));
        cluster.deliver_all();
        assert_eq!(cluster.executed(1).len(), 10);
        cluster.heal();
        cluster.isolate(0);
        cluster.submit_all(13);
        cluster.time_out(1..4);
        cluster.assert_executed(1..4, &Vec::from_iter(1..=13));
    }
}

#[test]
fn a_forgotten_batch_that_a_liar_names_at_another_number_keeps_no_correct_replica_out_of_a_new_view() {
    let [mut cluster, _] = with_lying_primary();
    let forgotten = Batch::new(vec![cluster.request_with(9, LARGE)]);
    let prepare =
        |view, seq, batch: &Batch| Prepare { view: View::new(view), seq: Seq::new(seq), digest: batch.digest() };
    let report = |cluster: &Cluster, from, view, seq, batch: &Batch| {
        let prepared = vec![cluster.certificate(&[0, 1, 3], prepare(view, seq, batch))];
        cluster.justify(from, ViewChange::new(View::new(2), None, prepared, &cluster.scope.membership).unwrap())
    };
    // Replica 1 has prepared that batch at the first number, where view 1 has decided another one.
    let decided = cluster.batch(&[1]);
    let reports = [(0, 0, 2, &forgotten), (1, 0, 1, &forgotten), (3, 1, 1, &decided)];
    for (from, view, seq, batch) in reports {
        let message = report(&cluster, from, view, seq, batch);
        cluster.deliver_now(from, 2, &message);
    }
    cluster.deliver_now(3, 2, &Message::Hint(Hint::Body(decided)));
    assert_eq!(cluster.applied(2, Rule::SendNewView), 1);
}

#[test]
fn a_correct_primary_fills_each_full_interval_with_null_requests_and_keeps_its_view() {
    for mut cluster in Cluster::bounded(parameters()) {
        for number in 1..=35 {
            let request = cluster.request_with(number, LARGE);
            cluster.step(0, Input::Request { from: Address::Client(CLIENT), request });
        }
        cluster.deliver_all();
        cluster.assert_executed(0..4, &Vec::from_iter(1..=35));
        let status = cluster.status(3);
        assert_eq!(
            (status.view, status.checkpoint.get(), cluster.applied(3, Rule::ExecuteNull)),
            (View::new(0), 48, 18)
        );
    }
}

#[test]
fn a_batch_beyond_the_reach_is_not_asked_for_while_there_is_no_room_for_it() {
    for mut cluster in with_lying_primary() {
        propose(&mut cluster, 4);
        let effects = cluster.effects_of(1, Input::Timeout(Timer::Status));
        assert!(!effects.iter().any(|it| matches!(it, Effect::Send { message: Message::Hint(Hint::Fetch(_)), .. })));
    }
}
