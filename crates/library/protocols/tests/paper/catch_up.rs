//! Decisions, votes and batches that are shown to replicas that lag, and what one peer can make a replica send.
//! [PBFT-TOCS02]

use crate::support::{CLIENT, Cluster, hint, id, vow};
use bytes::Bytes;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use synod_kernel::allowance::{Rationed, UsedUp};
use synod_kernel::descriptor::Parameters;
use synod_kernel::process::{Completion, KeyRange};
use synod_kernel::{Address, Batch, Effect, Encode, Input, Message, Process, Seq, Task, View};
use synod_protocols::pbft::{Commit, Hint, Prepare, Progress, Replica, Rule, Timer, Vow};

/// A checkpoint every 4 batches and a window of 8, with a history.
pub fn remembering() -> Cluster {
    let parameters = Parameters { checkpoint_interval: 4, window: 8, pipeline: 4, ..Parameters::default() };
    Cluster::with_history(4, 1, parameters, 64 << 20)
}

#[test]
fn pbft_tocs_a_replica_that_lags_by_many_checkpoints_learns_decisions() {
    let mut cluster = remembering();
    cluster.isolate(3);
    cluster.run(1..=122);
    cluster.heal();
    cluster.tick(2);
    cluster.assert_executed([3], &(1..=122).collect::<Vec<_>>());
    assert!((122..150).contains(&cluster.applied(3, Rule::LearnDecision)), "each is shown about once");
    assert_eq!(cluster.applied(3, Rule::StartTransfer), 0);
    assert_eq!(cluster.status(3).checkpoint, cluster.status(0).checkpoint, "its window moved along");
    cluster.run(123..=125);
    assert!(cluster.applied(3, Rule::Prepared) > 0, "it votes again");
    cluster.assert_executed(0..4, &(1..=125).collect::<Vec<_>>());
}

#[test]
fn pbft_tocs_a_history_is_bounded_and_a_replica_behind_it_fetches_the_state() {
    let parameters = Parameters { checkpoint_interval: 4, window: 8, pipeline: 4, ..Parameters::default() };
    let mut cluster = Cluster::with_history(4, 1, parameters, 20 << 10);
    cluster.isolate(3);
    cluster.run(1..=122);
    cluster.heal();
    cluster.tick(4);
    cluster.assert_executed([3], &(1..=122).collect::<Vec<_>>());
    assert_eq!((cluster.applied(3, Rule::StartTransfer), cluster.applied(3, Rule::FinishTransfer)), (1, 1));
}

#[test]
fn pbft_tocs_a_replica_that_the_primary_keeps_in_the_dark_stays_near() {
    let mut cluster = remembering();
    cluster.lose(|from, to, _| (from, to) == (0, 3));
    // The view has its trial after 91 status intervals.
    for number in 1..=4 * 90 {
        cluster.run([number]);
        if number % 4 == 0 {
            cluster.tick(1);
        }
        let behind = cluster.status(0).executed.get() - cluster.status(3).executed.get();
        assert!(behind <= 12, "{behind} batches behind at {number}");
    }
    assert_eq!(cluster.applied(3, Rule::StartTransfer), 0);
    assert!((0..4).all(|at| cluster.applied(at, Rule::LeaveView) == 0));
}

/// Replica 3 has a request that it does not see executed, and says that the primary is to blame.
fn blames(cluster: &mut Cluster, claims: &[(u16, u64)]) -> usize {
    for &(from, ordered) in claims {
        let (stable, ordered) = (Seq::default(), Seq::new(ordered));
        let progress = Progress { active: true, stable, ordered, ..Progress::default() };
        cluster.deliver_now(from, 3, &Message::Hint(Hint::Progress(progress)));
    }
    cluster.time_out([3]);
    cluster.applied(3, Rule::Suspect)
}

#[test]
fn a_replica_behind_others_blames_the_primary_only_at_the_limit() {
    let mut cluster = Cluster::new(4, 1);
    cluster.lose(|_, _, _| true);
    cluster.lose_forwards(true);
    cluster.submit(3, 1);
    cluster.elapse(1000);
    assert_eq!(blames(&mut cluster.clone(), &[]), 1, "nobody has executed it");
    assert_eq!(blames(&mut cluster.clone(), &[(1, 1_000)]), 1, "one may lie");
    let two = [(1, 1_000), (2, 900)];
    for _ in 0..4 {
        assert_eq!(blames(&mut cluster, &two), 0, "one of them is correct");
        cluster.elapse(1000);
    }
    assert_eq!(blames(&mut cluster, &two), 1, "no lag extends the limit");
}

#[test]
fn pbft_tocs_who_lags_asks_one_peer_after_the_other_for_what_is_decided() {
    let mut cluster = remembering();
    cluster.isolate(3);
    cluster.run(1..=40);
    cluster.heal();
    let asked = Rc::new(RefCell::new(BTreeMap::<u16, usize>::new()));
    let noted = asked.clone();
    cluster.lose(move |from, to, message| {
        let is_stuck = matches!(hint(message), Some(Hint::Progress(Progress { stuck: true, .. })));
        if is_stuck && from == 3 {
            *noted.borrow_mut().entry(to).or_default() += 1;
        }
        to == 3 && !matches!(hint(message), Some(Hint::Progress(_)))
    });
    cluster.tick(1);
    asked.borrow_mut().clear();
    cluster.tick(6);
    assert_eq!(*asked.borrow(), BTreeMap::from([(0, 2), (1, 2), (2, 2)]), "a liar costs one interval in three");
    cluster.heal();
    cluster.tick(2);
    cluster.assert_executed([3], &(1..=40).collect::<Vec<_>>());
}

#[test]
fn pbft_tocs_a_batch_is_asked_for_again_and_garbage_does_not_help() {
    let mut cluster = Cluster::new(4, 1);
    // Replica 3 hears how everybody votes, but not about what, and those it asks first say nothing.
    cluster.lose(|from, to, message| match (vow(message), hint(message)) {
        (Some(Vow::PrePrepare(_)), _) => to == 3,
        (_, Some(Hint::Body(_))) => from != 0,
        (_, Some(Hint::Proposal(_) | Hint::Decided { .. })) => to == 3,
        _ => false,
    });
    cluster.run([1]);
    assert_eq!(cluster.executed(3), [], "it knows that something was decided");
    for liar in 0..3 {
        let garbage = Message::Hint(Hint::Body(cluster.batch(&[9])));
        cluster.deliver_now(liar, 3, &garbage);
    }
    assert_eq!(cluster.executed(3), []);
    cluster.tick(2);
    cluster.assert_executed([3], &[1]);
}

/// What a step makes a replica send, in bytes.
fn sent(effects: &[Effect<Replica>]) -> usize {
    let bytes = |effect: &Effect<Replica>| match effect {
        Effect::Send { message, .. } => message.to_bytes().len(),
        _ => 0,
    };
    effects.iter().map(bytes).sum()
}

/// A cluster that has decided large batches.
fn heavy() -> Cluster {
    let parameters = Parameters { checkpoint_interval: 100, window: 200, pipeline: 4, ..Parameters::default() };
    let mut cluster = Cluster::with(4, 1, parameters);
    for number in 1..=20 {
        order_large_request(&mut cluster, number);
    }
    assert_eq!(cluster.status(0).executed, Seq::new(20));
    cluster
}

fn stuck() -> Message<Replica> {
    let (stable, ordered) = (Seq::default(), Seq::default());
    Message::Hint(Hint::Progress(Progress { active: true, stable, ordered, stuck: true, ..Progress::default() }))
}

/// The bytes that replica 0 sends to a peer that repeats this message until it gets no answer.
fn sent_until_silence(cluster: &mut Cluster, peer: u16, message: &Message<Replica>) -> usize {
    let input = Input::Deliver { from: id(peer), message: message.clone() };
    (0..2_000).map(|_| sent(&cluster.effects_of(0, input.clone()))).take_while(|bytes| *bytes > 0).sum()
}

#[test]
fn pbft_tocs_a_peer_that_repeats_itself_gets_its_allowance_and_no_more() {
    let mut cluster = heavy();
    let digest = cluster.nodes[1].service.batches[4].1.digest();
    for message in [stuck(), Message::Hint(Hint::Fetch(digest))] {
        let at_once = sent_until_silence(&mut cluster, 3, &message);
        assert!((8 << 20..11 << 20).contains(&at_once), "{at_once} bytes with the first copies");
        assert!(sent_until_silence(&mut cluster, 2, &message) > 8 << 20, "allowances are apart");
        let mut later = 0;
        for _ in 0..40 {
            cluster.fire(0, Timer::Status);
            later += sent_until_silence(&mut cluster, 3, &message);
        }
        assert!((2 << 20..3 << 20).contains(&later), "{later} bytes in ten seconds");
    }
}

#[test]
fn pbft_tocs_a_peer_without_allowance_still_gets_each_later_decision_once() {
    let mut cluster = heavy();
    sent_until_silence(&mut cluster, 3, &stuck());
    let progress = Progress { active: true, ordered: Seq::new(11), stuck: true, ..Progress::default() };
    let later = sent_until_silence(&mut cluster, 3, &Message::Hint(Hint::Progress(progress)));
    assert_eq!(later / 200_000, 9, "the first answers have had eleven of the twenty batches");
}

#[test]
fn pbft_tocs_a_peer_that_asks_for_pieces_without_end_has_a_bounded_number_read() {
    let mut cluster = Cluster::new(4, 1);
    cluster.run(1..=4);
    let seq = cluster.status(0).checkpoint;
    let piece = Bytes::from(vec![0; 512 << 10]);
    let mut reads = 0;
    for _ in 0..1_000 {
        let message = Message::Hint(Hint::FetchChunk { seq, range: KeyRange::all() });
        let effects = cluster.effects_of(0, Input::Deliver { from: id(3), message });
        let is_read = |effect: &&Effect<Replica>| matches!(effect, Effect::Ask(Task::ReadChunk { .. }));
        if effects.iter().any(|effect| is_read(&effect)) {
            reads += 1;
            let (to, range, chunk) = (id(3), KeyRange::all(), Some(piece.clone()));
            cluster.effects_of(
                0,
                Input::Done(Completion::ChunkRead {
                    to,
                    seq,
                    range,
                    chunk,
                    state_bytes: 1 << 30,
                    full_bytes: 512 << 10,
                }),
            );
        }
    }
    assert_eq!(reads, 171, "pieces of half a mebibyte: a third of the 256 MiB that an idle cluster gives");
}

#[test]
fn pbft_tocs_a_report_of_progress_may_claim_anything() {
    let mut cluster = Cluster::new(4, 1);
    cluster.run(1..=3);
    for (view, number) in [(0, u64::MAX), (u64::MAX, 0), (u64::MAX, u64::MAX)] {
        let progress = Progress {
            view: View::new(view),
            active: true,
            stable: Seq::new(number),
            ordered: Seq::new(number),
            stuck: true,
            ..Progress::default()
        };
        cluster.deliver_now(3, 0, &Message::Hint(Hint::Progress(progress)));
    }
    cluster.deliver_all();
    cluster.run([4]);
    cluster.assert_executed(0..4, &[1, 2, 3, 4]);
}

#[test]
fn pbft_tocs_lost_votes_are_repeated() {
    for kind in 0..3 {
        let mut cluster = Cluster::new(4, 1);
        cluster.lose(move |_, _, message| match vow(message) {
            Some(Vow::PrePrepare(_)) => kind == 0,
            Some(Vow::Prepare(_)) => kind == 1,
            Some(Vow::Commit(_)) => kind == 2,
            _ => false,
        });
        cluster.run(1..=3);
        cluster.assert_executed(0..4, &[]);
        cluster.heal();
        cluster.tick(3);
        cluster.assert_executed(0..4, &[1, 2, 3]);
        assert!((0..4).all(|at| cluster.applied(at, Rule::LeaveView) == 0));
    }
}

#[test]
fn pbft_tocs_a_batch_nobody_named_is_not_kept() {
    let mut cluster = Cluster::new(4, 1);
    let batch = Message::Hint(Hint::Body(cluster.batch(&[5])));
    let records = cluster.nodes[1].records.len();
    cluster.deliver_now(3, 1, &batch);
    assert_eq!(cluster.nodes[1].records.len(), records);
    assert_eq!(cluster.applied(1, Rule::IgnoreUnwanted), 1);
}

/// It may be named at every sequence number of two windows, and a liar sends fifty bytes for the empty one.
#[test]
fn pbft_tocs_a_batch_that_is_here_changes_nothing_again() {
    let mut cluster = Cluster::new(4, 1);
    cluster.lose(|_, _, _| true);
    let batch = cluster.batch(&[5]);
    let message = cluster.pre_prepare(0, 0, 1, batch.clone());
    cluster.deliver_now(0, 1, &message);
    let null = cluster.sign(0, Prepare { view: View::new(0), seq: Seq::new(2), digest: Batch::null().digest() });
    cluster.deliver_now(0, 1, &Message::Hint(Hint::Proposal(null)));
    for batch in [batch, Batch::null()] {
        cluster.deliver_now(3, 1, &Message::Hint(Hint::Body(batch)));
        assert_eq!(cluster.nodes[1].last, [Effect::Applied(Rule::IgnoreUnwanted)]);
    }
}

#[test]
fn pbft_tocs_who_is_helped_asks_for_more_at_once() {
    let parameters = Parameters { checkpoint_interval: 100, window: 200, pipeline: 4, ..Parameters::default() };
    let mut cluster = Cluster::with(4, 1, parameters);
    cluster.isolate(3);
    cluster.run(1..=80);
    cluster.heal();
    cluster.tick(1);
    cluster.assert_executed([3], &(1..=80).collect::<Vec<_>>());
}

/// Replica 0 proves to a peer that request `number` is decided at the same sequence number.
fn hand_over_decision(cluster: &mut Cluster, to: u16, number: u64) {
    let batch = cluster.batch(&[number]);
    let statement = Commit { view: View::new(0), seq: Seq::new(number), digest: batch.digest() };
    let certificate = cluster.certificate(&[0, 1, 2], statement);
    cluster.deliver_now(0, to, &Message::Hint(Hint::Decided { certificate, batch, more: false }));
}

#[test]
fn a_peer_that_hands_decisions_over_one_at_a_time_does_not_hold_a_new_view_up() {
    let mut cluster = Cluster::with(4, 1, Parameters::default());
    cluster.lose(|_, to, message| [1, 2].contains(&to) && matches!(vow(message), Some(Vow::Commit(_))));
    cluster.run(1..=40);
    cluster.heal();
    cluster.hand_over(0);
    cluster.deliver_all();
    cluster.isolate(0);
    // Only one correct replica is ahead, so the progress reports prove nothing.
    cluster.assert_executed([1, 2], &[]);
    for number in 1..=2 {
        hand_over_decision(&mut cluster, 1, number);
        hand_over_decision(&mut cluster, 2, number);
        cluster.tick(1);
    }
    cluster.assert_executed(1..4, &(1..=40).collect::<Vec<_>>());
}

#[test]
fn such_a_peer_keeps_a_replica_neither_from_the_decisions_of_others_nor_from_their_state() {
    let parameters = Parameters { checkpoint_interval: 32, window: 64, ..Parameters::default() };
    for (history_bytes, intervals, transfers) in [(64 << 20, 3, 0), (0, 24, 1)] {
        let mut cluster = Cluster::with_history(4, 1, parameters, history_bytes);
        cluster.isolate(3);
        cluster.run(1..=96);
        cluster.heal();
        cluster.lose(|from, _, message| from == 0 && matches!(hint(message), Some(Hint::Progress(_))));
        for number in 1..=intervals {
            hand_over_decision(&mut cluster, 3, number);
            cluster.tick(1);
        }
        cluster.assert_executed([3], &(1..=96).collect::<Vec<_>>());
        assert_eq!(cluster.applied(3, Rule::FinishTransfer), transfers);
    }
}

/// Replica 0 has the request with this number and 200,000 bytes ordered.
fn order_large_request(cluster: &mut Cluster, number: u64) {
    static OPERATION: [u8; 200_000] = [7; 200_000];
    let request = cluster.request_with(number, &OPERATION);
    cluster.step(0, Input::Request { from: Address::Client(CLIENT), request });
    cluster.deliver_all();
}

#[test]
fn a_peer_in_debt_gets_a_further_copy_of_a_batch_when_as_many_bytes_were_ordered() {
    let mut cluster = Cluster::new(4, 1);
    order_large_request(&mut cluster, 1);
    let fetch = Message::Hint(Hint::Fetch(cluster.nodes[1].service.batches[0].1.digest()));
    sent_until_silence(&mut cluster, 3, &fetch);
    order_large_request(&mut cluster, 2);
    assert_eq!(sent_until_silence(&mut cluster, 3, &fetch) / 200_000, 1);
}

#[test]
fn a_peer_in_debt_for_pieces_of_state_waits_less_when_batches_were_ordered() {
    let mut cluster = Cluster::new(4, 1);
    let chunk = Some(Bytes::from(vec![0; (8 << 20) + 300_000]));
    let read = Completion::ChunkRead {
        to: id(3),
        seq: Seq::new(4),
        range: KeyRange::all(),
        chunk,
        state_bytes: 0,
        full_bytes: 0,
    };
    cluster.effects_of(0, Input::Done(read));
    assert_eq!(cluster.node(0).core.used_up(), [UsedUp { peer: id(3), what: Rationed::State, wait_seconds: 2 }]);
    order_large_request(&mut cluster, 1);
    order_large_request(&mut cluster, 2);
    assert_eq!(cluster.node(0).core.used_up(), []);
}

/// Replica 3 repeats this report until replica 0 no longer answers, which has to be before it has sent 8 MiB.
fn assert_proofs_end(cluster: &mut Cluster, progress: Progress) {
    let input = Input::Deliver { from: id(3), message: Message::Hint(Hint::Progress(progress)) };
    let mut total = 0;
    loop {
        let bytes = sent(&cluster.effects_of(0, input.clone()));
        if bytes == 0 {
            break;
        }
        total += bytes;
        assert!(total <= 8 << 20, "there is no end to it");
    }
    assert!(total > 1 << 20, "{total} bytes");
}

#[test]
fn a_peer_that_claims_an_earlier_view_without_end_is_shown_the_view_only_within_its_allowance() {
    let mut cluster = Cluster::new(4, 1);
    cluster.run(1..=3);
    cluster.hand_over(0);
    cluster.deliver_all();
    assert_eq!(cluster.applied(0, Rule::EnterView), 1);
    assert_proofs_end(&mut cluster, Progress { active: true, ..Progress::default() });
}

#[test]
fn a_peer_that_claims_an_earlier_checkpoint_without_end_is_shown_proofs_only_within_its_allowance() {
    let mut cluster = remembering();
    cluster.run(1..=16);
    let progress = Progress { active: true, ordered: Seq::new(16), stuck: true, ..Progress::default() };
    assert_proofs_end(&mut cluster, progress);
}
