//! An old copy of a log gets back the acceptances that a client relies on, and no report holds a start up.

use super::amnesia::{has_forgotten, start};
use super::early_answers::{ask, kinds, request};
use super::speculation::parameters;
use crate::support::{Cluster, hint, vow};
use synod_kernel::AnswerKind::Speculative;
use synod_kernel::descriptor::Parameters;
use synod_kernel::process::Memory;
use synod_kernel::{Batch, Message, Seq, View};
use synod_protocols::pbft::{Acceptance, Checkpoint, Hint, Prepare, Replica, Rule, Timer, ViewChange, Vow};

const NONCE: u64 = 11;

/// All replicas have answered request 1 and none has voted. Then the log of one is replaced by an earlier copy.
fn with_old_copy_at(at: u16) -> Cluster {
    let mut cluster = Cluster::speculative(parameters());
    let copy = cluster.node(at).records.clone();
    ask(&mut cluster, 0, Speculative, 1);
    assert!((0..4).all(|at| kinds(&cluster, at) == [Speculative]));
    cluster.crash(at);
    cluster.node(at).records = copy;
    cluster
}

fn reports(cluster: &Cluster, at: u16) -> Vec<Acceptance> {
    cluster.would_send_view_change(at).unwrap().reports().accepted.clone()
}

fn invention(cluster: &Cluster, seq: u64) -> Message<Replica> {
    let accepted = vec![Acceptance { view: View::new(0), seq: Seq::new(seq), digest: cluster.batch(&[9]).digest() }];
    Message::Hint(Hint::Accepted { nonce: NONCE, accepted })
}

#[test]
fn a_believed_batch_is_back_in_the_log_before_the_replica_takes_part() {
    for at in [0, 2] {
        let mut cluster = with_old_copy_at(at);
        start(&mut cluster, at, Memory::Kept, NONCE);
        cluster.deliver_now(3, at, &invention(&cluster, 1));
        while cluster.status(at).state == "starting" {
            assert!(cluster.deliver_one());
        }
        assert_eq!((reports(&cluster, at).len(), reports(&cluster, at)), (1, reports(&cluster, 1)));
        assert!(!has_forgotten(&cluster, at));
    }
}

#[test]
fn a_null_request_comes_back_although_the_primary_may_not_offer_one() {
    let mut cluster = Cluster::speculative(parameters());
    cluster.crash(2);
    start(&mut cluster, 2, Memory::Kept, NONCE);
    let accepted = vec![Acceptance { view: View::new(0), seq: Seq::new(1), digest: Batch::null().digest() }];
    for peer in [1, 3] {
        cluster.deliver_now(peer, 2, &Message::Hint(Hint::Accepted { nonce: NONCE, accepted: accepted.clone() }));
    }
    cluster.deliver_all();
    assert_eq!(reports(&cluster, 2), accepted);
}

#[test]
fn what_one_peer_reports_is_not_taken_and_delays_nothing() {
    let mut cluster = with_old_copy_at(2);
    start(&mut cluster, 2, Memory::Kept, NONCE);
    cluster.deliver_now(3, 2, &invention(&cluster, 2));
    cluster.deliver_all();
    assert_eq!((cluster.status(2).state.as_str(), reports(&cluster, 2)), ("normal", reports(&cluster, 1)));
}

#[test]
fn all_replicas_begin_after_a_power_cut_whatever_is_lost_or_silent() {
    let is_report = |hint: &Hint| matches!(hint, Hint::Accepted { .. });
    let is_batch = |hint: &Hint| matches!(hint, Hint::Body(_));
    // Their reports are lost.
    for is_lost in [is_report, is_batch, |_: &Hint| false] {
        let mut cluster = with_old_copy_at(2);
        (0..4).for_each(|at| cluster.crash(at));
        cluster.lose(move |_, _, message| hint(message).is_some_and(is_lost));
        (0..3).for_each(|at| start(&mut cluster, at, Memory::Kept, NONCE));
        cluster.tick(6);
        assert!((0..3).all(|at| cluster.status(at).state == "normal" && !has_forgotten(&cluster, at)));
    }
}

#[test]
fn reports_that_come_after_the_start_still_count() {
    let mut cluster = with_old_copy_at(2);
    cluster.lose(|_, _, message| matches!(hint(message), Some(Hint::Accepted { .. } | Hint::Offer { .. })));
    start(&mut cluster, 2, Memory::Kept, NONCE);
    cluster.deliver_all();
    (0..4).for_each(|_| cluster.fire(2, Timer::Status));
    assert_eq!((cluster.status(2).state.as_str(), reports(&cluster, 2)), ("normal", Vec::new()));
    cluster.lose(|_, _, message| matches!(hint(message), Some(Hint::Offer { .. })));
    cluster.deliver_all();
    assert_eq!((cluster.applied(2, Rule::TakeLateOffer), reports(&cluster, 2)), (1, reports(&cluster, 1)));
}

#[test]
fn a_replica_answers_early_only_within_the_window_of_its_last_vote() {
    let mut cluster = Cluster::speculative(parameters());
    cluster.lose(|_, to, message| to == 3 && matches!(vow(message), Some(Vow::Checkpoint(_))));
    cluster.run(1..=32);
    cluster.heal();
    let stable = cluster.certificate(&[0, 1, 2], Checkpoint { seq: Seq::new(32), state: cluster.status(0).digest });
    cluster.deliver_now(0, 3, &Message::Hint(Hint::Stable(stable)));
    (0..4).for_each(|at| cluster.node(at).replies.clear());
    ask(&mut cluster, 0, Speculative, 33);
    assert_eq!((kinds(&cluster, 2), kinds(&cluster, 3)), (vec![Speculative], Vec::new()));
    assert_eq!(reports(&cluster, 3), reports(&cluster, 2));
}

#[test]
fn a_replica_answers_early_in_a_new_view_only_after_its_first_vote() {
    let mut cluster = Cluster::speculative(parameters());
    cluster.hand_over(0);
    cluster.deliver_all();
    let (view, batch) = (cluster.status(3).view, Batch::new(vec![request(&cluster, Speculative, 1)]));
    assert_eq!(view, View::new(1));
    cluster.deliver_now(1, 3, &Message::Hint(Hint::Offer { view, seq: Seq::new(1), batch }));
    assert_eq!((cluster.applied(3, Rule::Accept), kinds(&cluster, 3)), (1, Vec::new()));
    ask(&mut cluster, 1, Speculative, 1);
    assert!((0..4).all(|at| kinds(&cluster, at) == [Speculative]));
}

#[test]
fn a_batch_that_the_view_began_with_comes_back_even_beyond_the_bounds_in_bytes() {
    let [_, mut cluster] = Cluster::bounded(Parameters { pipeline: 4, batch_bytes: 2048, ..parameters() });
    let (members, view, seq) = (cluster.scope.membership, View::new(1), Seq::new(6));
    let batch = Batch::new(vec![cluster.request_with(1, &[7; 3000])]);
    let prepared = cluster.certificate(&[0, 1, 3], Prepare { view: View::new(0), seq, digest: batch.digest() });
    for from in [0, 3] {
        let message = cluster.justify(from, ViewChange::new(view, None, vec![prepared.clone()], &members).unwrap());
        cluster.deliver_now(from, 1, &message);
    }
    cluster.deliver_now(3, 1, &Message::Hint(Hint::Body(batch.clone())));
    // Replica 2 enters the view and orders nothing, so the batch stays beyond its reach.
    cluster.lose(|_, to, message| to != 2 || !matches!(vow(message), Some(Vow::NewView(_))));
    cluster.deliver_all();
    assert_eq!(cluster.applied(2, Rule::EnterView), 1);
    cluster.crash(2);
    start(&mut cluster, 2, Memory::Kept, NONCE);
    let acceptance = Acceptance { view, seq, digest: batch.digest() };
    for from in [1, 3] {
        cluster.deliver_now(from, 2, &Message::Hint(Hint::Accepted { nonce: NONCE, accepted: vec![acceptance] }));
    }
    cluster.lose(|_, _, message| {
        !matches!(hint(message), Some(Hint::Inquiry(_) | Hint::Accepted { .. } | Hint::Fetch(_) | Hint::Body(_)))
    });
    cluster.tick(2);
    assert_eq!(cluster.status(2).state, "normal");
    assert!(reports(&cluster, 2).contains(&acceptance));
}
