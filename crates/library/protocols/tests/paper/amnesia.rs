//! A replica that has lost its log: it contradicts nothing that it signed, hides nothing that was decided, and votes
//! again. The cluster of these tests remembers every promise, also of a replica that does not.

use super::reads::frontier;
use super::speculation::new_view;
use crate::support::{Cluster, hint, vow};
use synod_kernel::process::Memory;
use synod_kernel::{Input, Message, Process, Record, Seq, View};
use synod_protocols::pbft::{Checkpoint, Hint, Inquiry, Prepare, Replica, Rule, Suspect, Timer, ViewChange, Vow};

/// Starts a replica with the records that it has, and tells it what is known of them.
pub fn start(cluster: &mut Cluster, at: u16, memory: Memory, nonce: u64) {
    let mut core = Replica::new(cluster.config(at));
    assert!(core.resume(memory, nonce));
    let node = cluster.node(at);
    (node.core, node.up) = (core, true);
    node.timers.clear();
    node.service.reboot();
    let records = node.records.clone();
    let (executed, state) = (node.service.durable.seq, node.service.durable.digest());
    cluster.step(at, Input::Start { records, executed, state });
}

/// The log of a replica is gone, and perhaps its state.
pub fn lose_log(cluster: &mut Cluster, at: u16, loses_state: bool) {
    cluster.crash(at);
    cluster.node(at).records.clear();
    if loses_state {
        cluster.node(at).service = Default::default();
    }
    start(cluster, at, Memory::Lost, 7);
}

pub fn has_forgotten(cluster: &Cluster, at: u16) -> bool {
    cluster.nodes[usize::from(at)].core.has_forgotten()
}

fn is_vote(message: &Message<Replica>) -> bool {
    matches!(vow(message), Some(Vow::Prepare(_) | Vow::Commit(_)))
}

#[test]
fn a_replica_without_its_log_comes_back_and_is_needed_again() {
    for (n, f) in [(4, 1), (5, 1), (7, 2)] {
        let clusters = |loses_state| [(Cluster::new(n, f), loses_state), (Cluster::ballots(n, f), loses_state)];
        for (mut cluster, loses_state) in [false, true].into_iter().flat_map(clusters) {
            cluster.run(1..=7);
            cluster.tick(15);
            lose_log(&mut cluster, n - 1, loses_state);
            assert!(has_forgotten(&cluster, n - 1));
            assert_eq!(frontier(&cluster, n - 1), None, "it answers no reads");
            cluster.deliver_all();
            cluster.tick(6);
            assert!(!has_forgotten(&cluster, n - 1), "{n} {loses_state}: {:#?}", cluster.summary());
            assert!(frontier(&cluster, n - 1) >= Some(7));
            // As many as may be missing are missing, so its votes are needed.
            (0..f).for_each(|at| cluster.crash(at));
            for number in 8..=12 {
                cluster.submit_all(number);
                cluster.time_out(f..n);
                cluster.fire_shortest();
                cluster.tick(2);
            }
            cluster.assert_executed(f..n, &(1..=12).collect::<Vec<_>>());
        }
    }
}

#[test]
fn a_replica_that_cannot_ask_is_silent() {
    let mut cluster = Cluster::new(4, 1);
    cluster.run(1..=3);
    cluster.isolate(2);
    lose_log(&mut cluster, 2, false);
    cluster.run(4..=6);
    cluster.tick(15);
    assert!(cluster.vows(2).is_empty());
    // One of the three others is not enough to begin the view that it waits for, nor are two.
    cluster.heal();
    cluster.crash(3);
    cluster.tick(3);
    assert!(cluster.vows(2).is_empty() && has_forgotten(&cluster, 2));
    cluster.reboot(3);
    cluster.tick(6);
    assert!(!has_forgotten(&cluster, 2));
    cluster.run(7..=9);
    cluster.assert_executed(0..4, &[1, 2, 3, 4, 5, 6, 7, 8, 9]);
}

#[test]
fn an_older_copy_of_a_log_is_found_out() {
    let mut cluster = Cluster::new(4, 1);
    cluster.run(1..=2);
    let copy = (cluster.nodes[0].records.clone(), cluster.nodes[0].service.clone());
    // The primary proposes more, which the copy does not know.
    cluster.run(3..=3);
    cluster.tick(15);
    cluster.crash(0);
    let node = cluster.node(0);
    (node.records, node.service) = copy;
    start(&mut cluster, 0, Memory::Kept, 8);
    assert!(!has_forgotten(&cluster, 0), "nobody has told it");
    cluster.submit(0, 4);
    cluster.deliver_all();
    cluster.tick(6);
    assert!(cluster.nodes[0].notes.iter().any(|note| note.sentence.contains("older copy")));
    cluster.run(4..=6);
    cluster.tick(2);
    cluster.assert_executed(0..4, &[1, 2, 3, 4, 5, 6]);
    assert!((0..4).all(|at| cluster.status(at).accused.is_empty()), "nobody is accused for having forgotten");
}

#[test]
fn a_log_that_is_whole_is_never_taken_for_an_older_copy() {
    let mut cluster = Cluster::new(4, 1);
    let mut nonce = 1;
    for number in 1..=14 {
        // Some votes are lost, so that replicas hold different ones when they restart.
        cluster.lose(move |from, to, message| is_vote(message) && u64::from(from + 2 * to) % 5 == number % 5);
        cluster.submit_all(number);
        cluster.time_out(0..4);
        for at in 0..4 {
            nonce += 1;
            cluster.crash(at);
            start(&mut cluster, at, Memory::Kept, nonce);
            cluster.deliver_all();
            assert!(!has_forgotten(&cluster, at), "{at} at {number}");
        }
        cluster.heal();
        cluster.tick(2);
    }
    cluster.assert_executed(0..4, &(1..=14).collect::<Vec<_>>());
}

#[test]
fn all_may_restart_at_once() {
    let mut cluster = Cluster::new(4, 1);
    cluster.run(1..=5);
    (0..4).for_each(|at| cluster.crash(at));
    (0..4).for_each(|at| start(&mut cluster, at, Memory::Kept, 20 + u64::from(at)));
    cluster.deliver_all();
    cluster.tick(1);
    cluster.run(6..=8);
    cluster.assert_executed(0..4, &[1, 2, 3, 4, 5, 6, 7, 8]);
}

/// Replicas 0 and 2 and a liar decide request 1, of which replica 1 learns nothing. Then replica 2 loses its log, and a
/// view begins for it, in which no vote arrives.
fn decided_by_one_that_forgets(loses: fn(&Message<Replica>) -> bool) -> Cluster {
    let mut cluster = Cluster::new(4, 1);
    cluster.corrupt.insert(3);
    cluster.lose(|_, to, message| to == 1 && is_vote(message));
    cluster.run([1]);
    cluster.assert_executed([0, 2, 3], &[1]);
    cluster.assert_executed([1], &[]);
    // Nobody tells replica 1, until the view is old enough to be left.
    cluster.lose(|_, to, _| to == 1);
    cluster.tick(20);
    let is_decision = |message: &Message<Replica>| matches!(hint(message), Some(Hint::Decided { .. }));
    cluster.lose(move |_, _, message| is_vote(message) || is_decision(message) || loses(message));
    lose_log(&mut cluster, 2, true);
    cluster.deliver_all();
    cluster.tick(2);
    assert!((0..3).all(|at| cluster.status(at).view == View::new(1)), "{:#?}", cluster.summary());
    cluster
}

/// The view is left at once, without replica 0, and the liar says that nothing was prepared. Then all votes arrive.
fn leave_without_the_witness(cluster: &mut Cluster) {
    cluster.isolate(0);
    let lie = ViewChange::new(View::new(2), None, Vec::new(), &cluster.scope.membership).unwrap();
    let lie = cluster.justify(3, lie);
    (1..3).for_each(|at| cluster.deliver_now(3, at, &lie));
    cluster.deliver_all();
    cluster.heal();
    cluster.isolate(0);
}

#[test]
fn what_was_decided_is_in_the_view_change_of_the_one_that_had_forgotten_it() {
    let mut cluster = decided_by_one_that_forgets(|_| false);
    assert!(!has_forgotten(&cluster, 2), "it has what the view started with");
    leave_without_the_witness(&mut cluster);
    assert_eq!(cluster.status(2).view, View::new(2));
    assert_eq!(cluster.status(1).state, "normal", "the view has begun: {:#?}", cluster.summary());
    cluster.submit_all(2);
    cluster.tick(2);
    cluster.heal();
    cluster.tick(4);
    cluster.assert_executed([0, 1, 2], &[1, 2]);
}

#[test]
fn a_replica_sends_no_view_change_before_it_has_what_it_had_forgotten() {
    let brings_batch = |message: &Message<Replica>| {
        matches!(hint(message), Some(Hint::Body(_))) || matches!(vow(message), Some(Vow::PrePrepare(_)))
    };
    let mut cluster = decided_by_one_that_forgets(brings_batch);
    assert!(has_forgotten(&cluster, 2), "the batch is missing");
    leave_without_the_witness(&mut cluster);
    assert_eq!(cluster.status(1).state, "view-change", "two view-change messages begin no view");
    assert!(!cluster.vows(2).iter().any(|vow| matches!(vow, Vow::ViewChange(_))));
    cluster.heal();
    cluster.tick(15);
    cluster.assert_executed([0, 1, 2], &[1]);
}

#[test]
fn a_view_that_a_liar_invents_does_not_count() {
    let mut cluster = Cluster::new(7, 2);
    cluster.corrupt.insert(6);
    cluster.run(1..=3);
    cluster.tick(8);
    cluster.lose(|from, _, message| from == 6 && matches!(hint(message), Some(Hint::Inquiry(_))));
    lose_log(&mut cluster, 5, false);
    let lie = Inquiry::Tell { nonce: 7, view: View::new(1 << 40), is_sure: true, held: Vec::new() };
    cluster.deliver_now(6, 5, &Message::Hint(Hint::Inquiry(lie)));
    cluster.deliver_all();
    cluster.tick(13);
    assert!(!has_forgotten(&cluster, 5));
    assert!(cluster.status(5).view < View::new(5));
}

#[test]
fn liars_cannot_have_view_after_view() {
    let mut cluster = Cluster::new(4, 1);
    cluster.corrupt.insert(3);
    for round in 0..300 {
        // One correct replica that leaves its view and the liar are enough for all to leave.
        let (at, view) = (u16::try_from(round % 3).unwrap(), cluster.status(0).view);
        let ask = Inquiry::Ask { nonce: round, view, wanted: view.next() };
        cluster.deliver_now(3, at, &Message::Hint(Hint::Inquiry(ask)));
        let suspicion = cluster.sign(3, Suspect { view });
        (0..3).for_each(|at| cluster.deliver_now(3, at, &Message::Hint(Hint::Suspect(suspicion.clone()))));
        cluster.deliver_all();
        cluster.tick(1);
    }
    let view = cluster.status(0).view;
    // Two, whichever replicas are asked, and then a trial and the view that the liar would lead.
    assert!(View::new(2) <= view && view <= View::new(4), "{view}");
    cluster.run(1..=3);
    cluster.assert_executed(0..3, &[1, 2, 3]);
}

#[test]
fn a_log_that_lacks_one_of_its_last_votes_is_found_out() {
    let mut cluster = Cluster::new(4, 1);
    cluster.run(1..=3);
    cluster.tick(15);
    cluster.crash(2);
    let is_lost = |record: &Record<Replica>| match record {
        Record::Vow(Vow::Commit(vote)) => vote.statement().seq == Seq::new(2),
        _ => false,
    };
    let before = cluster.nodes[2].records.len();
    cluster.node(2).records.retain(|record| !is_lost(record));
    assert_eq!(cluster.nodes[2].records.len(), before - 1);
    start(&mut cluster, 2, Memory::Kept, 9);
    cluster.deliver_all();
    assert!(cluster.nodes[2].notes.iter().any(|note| note.sentence.contains("older copy")));
    cluster.tick(6);
    cluster.run(4..=6);
    cluster.assert_executed(0..4, &[1, 2, 3, 4, 5, 6]);
}

#[test]
fn a_copy_from_before_a_view_change_message_is_found_out_by_the_view_that_began_with_it() {
    let mut cluster = Cluster::new(4, 1);
    cluster.run(1..=2);
    let copy = cluster.nodes[2].records.clone();
    // Replica 3 hears nothing of the next view, which begins with a view-change message of replica 2.
    cluster.isolate(3);
    cluster.submit(1, 3);
    cluster.submit(2, 3);
    for at in 1..3 {
        cluster.crash(0);
        cluster.fire_first(at, |timer| matches!(timer, Timer::Request(..)));
        cluster.node(0).up = true;
    }
    cluster.deliver_all();
    cluster.tick(2);
    assert_eq!(cluster.status(1).view, View::new(1), "{:#?}", cluster.summary());
    cluster.crash(2);
    cluster.node(2).records = copy;
    start(&mut cluster, 2, Memory::Kept, 10);
    cluster.deliver_all();
    assert!(has_forgotten(&cluster, 2), "{:#?}", cluster.summary());
}

#[test]
fn a_folder_made_anew_does_not_pass_for_a_new_replica() {
    let mut cluster = Cluster::new(4, 1);
    cluster.run(1..=2);
    cluster.crash(0);
    cluster.node(0).records.clear();
    cluster.node(0).service = Default::default();
    start(&mut cluster, 0, Memory::Kept, 12);
    cluster.deliver_all();
    assert!(cluster.nodes[0].notes.iter().any(|note| note.sentence.contains("older copy")));
}

/// Replicas 0 and 3 tell this one that they suspect the first leader.
fn suspect_first_leader(cluster: &mut Cluster, to: u16) {
    for from in [0, 3] {
        let suspicion = Message::Hint(Hint::Suspect(cluster.sign(from, Suspect { view: View::new(0) })));
        cluster.deliver_now(from, to, &suspicion);
    }
}

fn is_for_ballot_1(timer: &Timer) -> bool {
    *timer == Timer::NewView(View::new(1))
}

/// Otherwise it could promise ballots that only a liar knows of, and nobody could tell it after it has lost its log.
#[test]
fn nobody_gives_up_a_ballot_that_no_strong_quorum_has_left_for() {
    for is_asked in [false, true] {
        let mut cluster = Cluster::ballots(4, 1);
        cluster.crash(0);
        cluster.crash(3);
        suspect_first_leader(&mut cluster, 2);
        if is_asked {
            suspect_first_leader(&mut cluster, 1);
            cluster.deliver_all();
        }
        assert!(cluster.fire_first(2, is_for_ballot_1));
        assert!(!cluster.fire_first(2, is_for_ballot_1));
        assert_eq!((cluster.status(2).view, cluster.applied(2, Rule::Suspect)), (View::new(1), 1), "{is_asked}");
    }
}

#[test]
fn a_replica_may_find_its_first_ballot_while_it_waits_to_be_asked_for_it() {
    let mut cluster = Cluster::ballots(4, 1);
    lose_log(&mut cluster, 2, false);
    suspect_first_leader(&mut cluster, 2);
    cluster.deliver_all();
    assert_eq!(cluster.status(2).view, View::new(1));
    assert!(cluster.fire_first(2, is_for_ballot_1));
    cluster.tick(21);
    assert!(!has_forgotten(&cluster, 2));
}

/// These peers tell replica 3 that they are in view 0, in answer to the question with this nonce.
fn tell_view_0(cluster: &mut Cluster, peers: std::ops::Range<u16>, nonce: u64) {
    for from in peers {
        let answer = Inquiry::Tell { nonce, view: View::new(0), is_sure: true, held: Vec::new() };
        cluster.deliver_now(from, 3, &Message::Hint(Hint::Inquiry(answer)));
    }
}

/// Replica 3 has lost its log and its state, and hears only what a test delivers.
fn alone_without_log() -> Cluster {
    let mut cluster = Cluster::new(4, 1);
    cluster.isolate(3);
    lose_log(&mut cluster, 3, true);
    cluster
}

#[test]
fn the_first_view_takes_a_strong_quorum_of_answers_to_the_question_of_this_start() {
    let mut cluster = alone_without_log();
    tell_view_0(&mut cluster, 0..3, 6);
    assert_eq!(cluster.status(3).view, View::new(0), "these answer an earlier question");
    tell_view_0(&mut cluster, 0..2, 7);
    assert_eq!(cluster.status(3).view, View::new(0), "two are too few");
    tell_view_0(&mut cluster, 2..3, 7);
    assert_eq!(cluster.status(3).view, View::new(1));
}

/// Replica 3 finds its first view, and enters it. One of the messages that begin that view is this one.
fn enter_first_view(cluster: &mut Cluster, view_change: ViewChange) {
    tell_view_0(cluster, 0..3, 7);
    let empty = ViewChange::new(View::new(1), None, Vec::new(), &cluster.scope.membership).unwrap();
    let message = new_view(cluster, [empty.clone(), view_change, empty]);
    cluster.deliver_now(1, 3, &Message::Hint(Hint::NewView(message)));
    assert_eq!(cluster.applied(3, Rule::EnterView), 1);
}

#[test]
fn a_replica_has_not_recovered_without_the_checkpoint_that_its_view_began_with() {
    let mut cluster = alone_without_log();
    cluster.run(1..=4);
    let stable = cluster.certificate(&[0, 1, 2], Checkpoint { seq: Seq::new(4), state: cluster.status(0).digest });
    let view_change = ViewChange::new(View::new(1), Some(stable), Vec::new(), &cluster.scope.membership).unwrap();
    enter_first_view(&mut cluster, view_change);
    assert!(has_forgotten(&cluster, 3));
}

#[test]
fn a_replica_answers_no_read_until_it_has_taken_over_the_certificates_that_its_view_began_with() {
    let mut cluster = alone_without_log();
    let batch = cluster.batch(&[1]);
    let vote = Prepare { view: View::new(0), seq: Seq::new(1), digest: batch.digest() };
    let prepared = vec![cluster.certificate(&[0, 1, 2], vote)];
    let members = cluster.scope.membership;
    enter_first_view(&mut cluster, ViewChange::new(View::new(1), None, prepared.clone(), &members).unwrap());
    assert_eq!((has_forgotten(&cluster, 3), frontier(&cluster, 3)), (true, None));
    cluster.deliver_now(1, 3, &Message::Hint(Hint::Body(batch)));
    assert_eq!(cluster.would_send_view_change(3), ViewChange::new(View::new(2), None, prepared, &members).ok());
}
