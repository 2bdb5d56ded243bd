//! A transfer step by step: whom it asks next, what the service has not come to yet, and when another one, or none,
//! takes its place. [PBFT-TOCS02]

use super::catch_up::remembering;
use super::transfer::{Asked, is_chunk, is_later_piece, lagging, watch};
use crate::support::{Cluster, hint, id, vow};
use bytes::Bytes;
use synod_kernel::frame::Frame;
use synod_kernel::process::{Completion, KeyRange};
use synod_kernel::{Effect, Input, Message, Process, Seq, Task, View};
use synod_protocols::pbft::{Checkpoint, Commit, Hint, Replica, Rule, Timer, Vow};

/// The checkpoint that replica 3 of [`lagging`] fetches.
const STATE: Seq = Seq::new(20);

/// Whom it asked for this, in order.
fn whom(asked: &Asked, wanted: impl Fn(&KeyRange) -> bool) -> Vec<u16> {
    asked.borrow().iter().filter(|(_, range)| wanted(range)).map(|(peer, _)| *peer).collect()
}

fn is_first(range: &KeyRange) -> bool {
    *range == KeyRange::all()
}

fn is_later(range: &KeyRange) -> bool {
    !is_first(range)
}

/// What a peer was asked for last.
fn last_asked(asked: &Asked, peer: u16) -> KeyRange {
    asked.borrow().iter().rfind(|(to, _)| *to == peer).unwrap().1.clone()
}

/// A piece of the state, as a peer reads it.
fn piece(cluster: &Cluster, from: u16, range: KeyRange) -> Message<Replica> {
    let read = Task::ReadChunk { to: id(3), seq: STATE, range };
    match cluster.nodes[usize::from(from)].service.clone().perform(read) {
        Some(Completion::ChunkRead { range, chunk: Some(chunk), .. }) => {
            Message::Hint(Hint::Chunk { seq: STATE, range, chunk: Some(chunk) })
        }
        other => panic!("the piece is kept: {other:?}"),
    }
}

fn has_nothing() -> Message<Replica> {
    Message::Hint(Hint::Chunk { seq: STATE, range: KeyRange::all(), chunk: None })
}

/// Proof of the checkpoint that replica 0 took last.
fn stable(cluster: &Cluster, seq: u64) -> Message<Replica> {
    let state = cluster.nodes[0].service.durable.digest();
    Message::Hint(Hint::Stable(cluster.certificate(&[0, 1, 2], Checkpoint { seq: Seq::new(seq), state })))
}

/// The decision about a request that was alone in its batch.
fn decided(cluster: &Cluster, number: u64) -> Message<Replica> {
    let batch = cluster.batch(&[number]);
    let commit = Commit { view: View::new(0), seq: Seq::new(number), digest: batch.digest() };
    Message::Hint(Hint::Decided { certificate: cluster.certificate(&[0, 1, 2], commit), batch, more: false })
}

fn executes(cluster: &Cluster) -> bool {
    cluster.nodes[3].last.iter().any(|effect| matches!(effect, Effect::Ask(Task::Execute { .. })))
}

fn waits_for_pieces(cluster: &Cluster) -> bool {
    cluster.nodes[3].timers.keys().any(|timer| matches!(timer, Timer::Piece(..) | Timer::Transfer(_)))
}

/// What replica 3 asked for was lost, and it asks again.
fn ask_again(cluster: &mut Cluster) {
    let owed: Vec<Timer> = cluster.nodes[3].timers.keys().copied().collect();
    owed.into_iter().filter(|timer| matches!(timer, Timer::Piece(..))).for_each(|timer| cluster.fire(3, timer));
    cluster.fire_first(3, |timer| matches!(timer, Timer::Transfer(_)));
    cluster.deliver_all();
}

/// Replica 3 is silent for a while and hears then that there is a newer state than the one it fetches.
fn others_go_on(cluster: &mut Cluster, last: u64) {
    cluster.isolate(3);
    cluster.run(23..=last);
    cluster.heal();
    cluster.lose(|_, _, message| matches!(hint(message), Some(Hint::FetchChunk { .. })));
    cluster.tick(1);
    assert_eq!(cluster.applied(3, Rule::StartTransfer), 1, "newer states are not chased");
}

#[test]
fn pbft_tocs_peers_are_asked_in_a_circle_from_the_next_one_on() {
    let mut cluster = Cluster::new(4, 1);
    cluster.isolate(1);
    cluster.run(1..=22);
    cluster.heal();
    let asked = watch(&mut cluster, |_, _, _| false);
    cluster.tick(4);
    assert_eq!(whom(&asked, is_first), [2, 3, 0]);
}

#[test]
fn pbft_tocs_nobody_gives_the_first_piece_twice() {
    let mut cluster = lagging();
    cluster.node(3).holds = |task| matches!(task, Task::StoreChunk { .. });
    let asked = watch(&mut cluster, |_, _, _| false);
    cluster.tick(4);
    assert_eq!((whom(&asked, |_| true), cluster.nodes[3].held.len()), (vec![0, 1, 2], 3));
    let timers = &cluster.nodes[3].timers;
    assert!(!timers.keys().any(|timer| matches!(timer, Timer::Piece(..))), "nobody owes anything: {timers:?}");
    cluster.resume(3);
    cluster.deliver_all();
    assert_eq!(cluster.applied(3, Rule::FinishTransfer), 1);
}

#[test]
fn pbft_tocs_who_gave_most_is_asked_first_however_late_it_came() {
    let mut cluster = lagging();
    cluster.node(3).holds = |task| matches!(task, Task::StoreChunk { .. });
    let asked = watch(&mut cluster, |from, _, hint| from != 2 && matches!(hint, Hint::Chunk { .. }));
    cluster.tick(4);
    cluster.fire(3, Timer::Piece(STATE, id(0)));
    let late = piece(&cluster, 0, KeyRange::all());
    cluster.deliver_now(0, 3, &late);
    let little = Some(Bytes::from_static(b"little"));
    cluster.deliver_now(1, 3, &Message::Hint(Hint::Chunk { seq: STATE, range: KeyRange::all(), chunk: little }));
    cluster.do_held(3);
    assert_eq!(whom(&asked, is_later), [0, 2, 1]);
}

#[test]
fn pbft_tocs_a_late_piece_is_taken_once() {
    let mut cluster = lagging();
    let asked = watch(&mut cluster, |_, _, hint| is_later_piece(hint));
    cluster.tick(4);
    let late = piece(&cluster, 0, last_asked(&asked, 0));
    cluster.fire(3, Timer::Piece(STATE, id(0)));
    (0..2).for_each(|_| cluster.deliver_now(0, 3, &late));
    assert_eq!((cluster.applied(3, Rule::TakeLatePiece), cluster.applied(3, Rule::IgnoreUnwanted)), (1, 1));
}

/// [`lagging`], with a replica that tells what it has of each range.
fn lagging_with_base() -> Cluster {
    let mut cluster = lagging();
    cluster.node(3).service.fingerprints = Some(Bytes::from_static(b"what it has"));
    cluster
}

#[test]
fn fingerprints_go_to_the_peers_and_do_not_come_back() {
    let mut cluster = lagging_with_base();
    let asked = watch(&mut cluster, |_, _, hint| {
        let Hint::Chunk { range, .. } = hint else { return false };
        assert!(range.fingerprints().is_empty() && Replica::frame_for(hint) == Frame::DeltaHint);
        false
    });
    cluster.tick(4);
    assert_eq!(cluster.applied(3, Rule::FinishTransfer), 1);
    assert!(asked.borrow().iter().all(|(_, range)| range.fingerprints() == b"what it has"));
}

#[test]
fn an_answer_to_other_fingerprints_is_not_held_against_its_sender() {
    let mut cluster = lagging_with_base();
    watch(&mut cluster, |_, _, hint| matches!(hint, Hint::Chunk { .. }));
    cluster.tick(4);
    let range = KeyRange::all().with_fingerprints(Bytes::from_static(b"what it had before a restart")).as_answered();
    cluster.deliver_now(
        0,
        3,
        &Message::Hint(Hint::Chunk { seq: STATE, range, chunk: Some(Bytes::from_static(b"delta")) }),
    );
    assert_eq!((cluster.applied(3, Rule::IgnoreUnwanted), cluster.applied(3, Rule::LeavePeer)), (1, 0));
}

#[test]
fn pbft_tocs_few_pieces_of_one_peer_wait_for_the_service() {
    let mut cluster = lagging();
    let asked = watch(&mut cluster, |_, _, hint| is_later_piece(hint));
    cluster.tick(4);
    cluster.node(3).holds = |task| matches!(task, Task::StoreChunk { .. });
    // The others are silent, and all is to come from replica 0.
    [1, 2].into_iter().for_each(|peer| cluster.fire(3, Timer::Piece(STATE, id(peer))));
    for _ in 0..2 {
        let next = piece(&cluster, 0, last_asked(&asked, 0));
        cluster.deliver_now(0, 3, &next);
    }
    let times = |asked: &Asked| whom(asked, is_later).into_iter().filter(|peer| *peer == 0).count();
    assert_eq!((times(&asked), cluster.nodes[3].held.len()), (2, 2), "two of its pieces wait");
    cluster.resume(3);
    assert_eq!(times(&asked), 3);
}

#[test]
fn pbft_tocs_who_fetches_a_state_executes_until_it_is_installed() {
    let mut cluster = lagging();
    let decided = decided(&cluster, 1);
    cluster.lose(|_, _, message| hint(message).is_some_and(is_later_piece));
    cluster.tick(4);
    let mut fetching = cluster.clone();
    fetching.deliver_now(0, 3, &decided);
    assert!(executes(&fetching), "perhaps decisions are faster");
    cluster.heal();
    cluster.node(3).holds = |task| matches!(task, Task::Install { .. });
    ask_again(&mut cluster);
    assert_eq!(cluster.nodes[3].held.len(), 1);
    cluster.deliver_now(0, 3, &decided);
    assert!(!executes(&cluster), "the old state is being replaced");
    cluster.resume(3);
    cluster.tick(2);
    cluster.assert_executed([3], &(1..=22).collect::<Vec<_>>());
}

#[test]
fn pbft_tocs_nothing_more_is_taken_or_waited_for_once_all_is_there() {
    let mut cluster = lagging();
    // Replica 2 is silent from the first piece on: the others are enough.
    let asked = watch(&mut cluster, |from, _, hint| from == 2 && matches!(hint, Hint::Chunk { .. }));
    cluster.node(3).holds = |task| matches!(task, Task::Install { .. });
    cluster.tick(4);
    assert_eq!((cluster.nodes[3].held.len(), whom(&asked, is_first)), (1, vec![0, 1, 2]));
    assert!(!waits_for_pieces(&cluster), "{:?}", cluster.nodes[3].timers);
    cluster.step(3, Input::Timeout(Timer::Transfer(STATE)));
    assert_eq!((cluster.applied(3, Rule::IgnoreStaleTimer), waits_for_pieces(&cluster)), (1, false));
}

#[test]
fn pbft_tocs_a_piece_that_comes_twice_is_installed_once() {
    let mut cluster = lagging();
    let asked = watch(&mut cluster, |_, _, hint| is_later_piece(hint));
    cluster.tick(4);
    cluster.node(3).holds = |task| matches!(task, Task::StoreChunk { .. } | Task::Install { .. });
    let wanted = last_asked(&asked, 2);
    // What replica 2 is late with is asked of replica 0 as well, and both pieces come, and a third one.
    cluster.fire(3, Timer::Piece(STATE, id(2)));
    for peer in [0, 1, 0] {
        let next = piece(&cluster, peer, last_asked(&asked, peer));
        cluster.deliver_now(peer, 3, &next);
    }
    assert_eq!(last_asked(&asked, 0), wanted);
    let late = piece(&cluster, 2, wanted);
    let mut without = cluster.clone();
    (0..3).for_each(|_| without.do_held(3));
    without.deliver_now(2, 3, &late);
    assert!(matches!(without.nodes[3].held.make_contiguous(), [Task::Install { .. }]), "{:?}", without.nodes[3].held);
    cluster.deliver_now(2, 3, &late);
    assert_eq!(cluster.nodes[3].held.len(), 4);
    (0..4).for_each(|_| cluster.do_held(3));
    assert!(matches!(cluster.nodes[3].held.make_contiguous(), [Task::Install { .. }]), "{:?}", cluster.nodes[3].held);
    cluster.deliver_now(2, 3, &late);
    assert_eq!(cluster.nodes[3].held.len(), 1, "and nothing is stored any more");
    cluster.resume(3);
    cluster.tick(2);
    cluster.assert_executed([3], &(1..=22).collect::<Vec<_>>());
}

#[test]
fn pbft_tocs_who_gets_there_without_the_state_gives_it_up() {
    let mut cluster = remembering();
    cluster.isolate(3);
    cluster.run(1..=20);
    cluster.heal();
    cluster.lose(|_, to, message| {
        to == 3 && hint(message).is_some_and(|hint| is_later_piece(hint) || matches!(hint, Hint::Decided { .. }))
    });
    cluster.tick(4);
    assert_eq!((cluster.status(3).state.as_str(), cluster.nodes[3].service.is_fetching()), ("transfer", true));
    cluster.lose(|_, _, message| is_chunk(message));
    while cluster.executed(3).len() < 20 {
        cluster.tick(1);
    }
    // It notices when it looks how far the transfer is, or how far itself.
    for timer in [Timer::Transfer(STATE), Timer::Status] {
        let mut cluster = cluster.clone();
        assert_eq!(cluster.status(3).state, "transfer");
        cluster.fire(3, timer);
        assert_eq!((cluster.status(3).state.as_str(), cluster.nodes[3].service.is_fetching()), ("normal", false));
        assert!(!waits_for_pieces(&cluster), "{:?}", cluster.nodes[3].timers);
        assert_eq!(cluster.applied(3, Rule::FinishTransfer), 0);
    }
}

#[test]
fn pbft_tocs_an_installed_state_is_where_a_replica_is() {
    let mut cluster = Cluster::new(4, 1);
    cluster.isolate(3);
    cluster.run(1..=20);
    cluster.heal();
    cluster.tick(4);
    assert_eq!((cluster.applied(3, Rule::FinishTransfer), cluster.status(3).executed), (1, STATE));
}

#[test]
fn pbft_tocs_decisions_that_are_known_follow_the_state_at_once() {
    let mut cluster = Cluster::new(4, 1);
    cluster.run(1..=6);
    cluster.nodes[0].service = Default::default();
    cluster.reboot(0);
    cluster.lose(|_, to, message| to == 0 && !is_chunk(message));
    for number in [5, 6] {
        let decided = decided(&cluster, number);
        cluster.deliver_now(1, 0, &decided);
    }
    cluster.tick(2);
    cluster.assert_executed([0], &[1, 2, 3, 4, 5, 6]);
}

#[test]
fn pbft_tocs_a_newer_state_that_was_heard_of_is_fetched_next() {
    let mut cluster = lagging();
    cluster.lose(|_, _, message| matches!(hint(message), Some(Hint::FetchChunk { .. })));
    cluster.tick(4);
    others_go_on(&mut cluster, 28);
    cluster.lose(|_, to, message| to == 3 && !is_chunk(message));
    ask_again(&mut cluster);
    assert_eq!((cluster.applied(3, Rule::FinishTransfer), cluster.status(3).executed), (1, STATE));
    cluster.tick(2);
    assert_eq!(cluster.status(3).executed, Seq::new(28));
}

#[test]
fn pbft_tocs_a_state_that_only_f_may_have_is_given_up_for_a_newer_one() {
    let mut cluster = lagging();
    cluster.lose(|_, _, message| matches!(hint(message), Some(Hint::FetchChunk { .. })));
    cluster.tick(4);
    let mut alone = cluster.clone();
    others_go_on(&mut cluster, 34);
    cluster.deliver_now(0, 3, &has_nothing());
    assert_eq!(cluster.applied(3, Rule::StartTransfer), 1, "two may have it, and one of them tells the truth");
    cluster.deliver_now(1, 3, &has_nothing());
    assert_eq!(cluster.applied(3, Rule::StartTransfer), 2);
    let is_old = |timer: &&Timer| matches!(timer, Timer::Piece(STATE, _) | Timer::Transfer(STATE));
    assert_eq!(cluster.nodes[3].timers.keys().find(is_old), None);
    // While there is no newer one, everybody is asked again.
    [0, 1].into_iter().for_each(|peer| alone.deliver_now(peer, 3, &has_nothing()));
    let asked = watch(&mut alone, |_, _, _| false);
    alone.fire(3, Timer::Transfer(STATE));
    assert_eq!(
        (whom(&asked, is_first), alone.nodes[3].timers.contains_key(&Timer::Transfer(STATE))),
        (vec![0, 1], true)
    );
}

#[test]
fn pbft_tocs_who_lied_about_a_state_is_not_asked_for_the_next() {
    let mut cluster = lagging();
    cluster.lose(|_, _, message| matches!(hint(message), Some(Hint::FetchChunk { .. })));
    cluster.tick(4);
    others_go_on(&mut cluster, 34);
    let lie = Some(Bytes::from_static(b"not the state"));
    cluster.deliver_now(0, 3, &Message::Hint(Hint::Chunk { seq: STATE, range: KeyRange::all(), chunk: lie }));
    let asked = watch(&mut cluster, |_, _, _| false);
    cluster.deliver_now(1, 3, &has_nothing());
    assert_eq!((cluster.applied(3, Rule::StartTransfer), whom(&asked, is_first)), (2, vec![1, 2]));
}

/// A replica finds out that its state was wrong long ago while it fetches one for another reason.
#[test]
fn pbft_tocs_nothing_is_executed_on_a_state_that_is_known_to_be_wrong() {
    let mut cluster = Cluster::new(4, 1);
    cluster.run(1..=3);
    cluster.spoil(3);
    cluster.lose(|_, to, message| to == 3 && matches!(vow(message), Some(Vow::Checkpoint(_))));
    cluster.run(4..=6);
    let long_ago = stable(&cluster, 4);
    cluster.isolate(3);
    cluster.run(7..=22);
    cluster.heal();
    cluster.lose(|_, _, message| match hint(message) {
        Some(Hint::Stable(certificate)) => certificate.statement().seq < STATE,
        Some(hint) => matches!(hint, Hint::Chunk { .. }),
        None => false,
    });
    cluster.tick(4);
    assert_eq!((cluster.status(3).state.as_str(), cluster.applied(3, Rule::Diverged)), ("transfer", 0));
    let decided = decided(&cluster, 7);
    let mut unaware = cluster.clone();
    unaware.deliver_now(0, 3, &decided);
    assert!(executes(&unaware));
    (0..2).for_each(|_| cluster.deliver_now(0, 3, &long_ago));
    cluster.deliver_now(0, 3, &decided);
    assert_eq!((executes(&cluster), cluster.applied(3, Rule::Diverged)), (false, 2));
    assert_eq!(cluster.applied(3, Rule::StartTransfer), 1, "it fetches a newer one already");
    // A still newer one takes its place, and is needed as much.
    others_go_on(&mut cluster, 34);
    [0, 1].into_iter().for_each(|peer| cluster.deliver_now(peer, 3, &has_nothing()));
    assert_eq!(cluster.applied(3, Rule::StartTransfer), 2);
    cluster.deliver_now(0, 3, &decided);
    assert!(!executes(&cluster));
    cluster.heal();
    ask_again(&mut cluster);
    cluster.tick(4);
    cluster.assert_executed([3], &(1..=34).collect::<Vec<_>>());
}

#[test]
fn pbft_tocs_checkpoints_of_a_wrong_state_are_forgotten_with_it() {
    let mut cluster = Cluster::new(4, 1);
    cluster.run(1..=3);
    cluster.spoil(3);
    cluster.lose(|_, to, message| {
        to == 3 && (matches!(vow(message), Some(Vow::Checkpoint(_))) || matches!(hint(message), Some(Hint::Stable(_))))
    });
    cluster.run([4]);
    let first = stable(&cluster, 4);
    cluster.run(5..=9);
    let second = stable(&cluster, 8);
    cluster.node(3).holds = |task| matches!(task, Task::Checkpoint { .. });
    (0..2).for_each(|_| cluster.deliver_now(0, 3, &first));
    assert_eq!((cluster.applied(3, Rule::Diverged), cluster.applied(3, Rule::StartTransfer)), (2, 1));
    cluster.deliver_all();
    assert_eq!((cluster.applied(3, Rule::FinishTransfer), cluster.nodes[3].held.len()), (1, 1));
    cluster.deliver_now(0, 3, &second);
    assert_eq!(cluster.applied(3, Rule::Diverged), 2, "the checkpoint at 8 is being taken again");
    cluster.resume(3);
    assert_eq!((cluster.status(3).checkpoint, cluster.applied(3, Rule::Diverged)), (Seq::new(8), 2));
}

/// The service may be ready for a transfer when it has already been given up, and another one of the same state begun.
#[test]
fn pbft_tocs_a_transfer_begins_when_the_service_is_ready_for_it_and_not_for_another() {
    let mut cluster = remembering();
    cluster.run(1..=3);
    cluster.spoil(3);
    cluster.isolate(3);
    cluster.run(4..=16);
    cluster.heal();
    let is_slow = |task: &Task| {
        matches!(task, Task::BeginTransfer { .. } | Task::EndTransfer | Task::Checkpoint { .. } | Task::Discard { .. })
    };
    cluster.node(3).holds = is_slow;
    cluster.lose(|_, to, message| to == 3 && matches!(hint(message), Some(Hint::Decided { .. })));
    cluster.tick(4);
    assert_eq!(cluster.status(3).state, "transfer");
    // It gets there without, and its own checkpoint shows that something is wrong.
    cluster.heal();
    while cluster.status(3).executed < Seq::new(16) {
        cluster.tick(1);
    }
    cluster.fire(3, Timer::Status);
    assert_eq!(cluster.status(3).state, "normal");
    let last = cluster.nodes[3].held.iter().rposition(|task| matches!(task, Task::Checkpoint { .. })).unwrap();
    let checkpoint = cluster.node(3).held.remove(last).unwrap();
    cluster.node(3).held.push_front(checkpoint);
    cluster.do_held(3);
    assert_eq!((cluster.status(3).state.as_str(), cluster.applied(3, Rule::StartTransfer)), ("transfer", 2));
    let asked = watch(&mut cluster, |_, _, _| false);
    cluster.do_held(3);
    assert_eq!(whom(&asked, |_| true), [], "that was about the first");
    cluster.node(3).held.retain(|task| !matches!(task, Task::Checkpoint { .. }));
    cluster.resume(3);
    cluster.deliver_all();
    assert_eq!((whom(&asked, is_first), cluster.applied(3, Rule::FinishTransfer)), (vec![0, 1, 2], 1));
}
