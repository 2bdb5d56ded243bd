//! Learning what is chosen, also long after it was. [PAXOS-01 §2.3] [PAXOS-98 §3.3.2]

use crate::cluster::{Cluster, hint, id};
use bytes::Bytes;
use std::cell::Cell;
use synod_kernel::process::KeyRange;
use synod_kernel::{Completion, Effect, Input, Message, Seq};
use synod_protocols::paxos::{HISTORY_BYTES, Hint, Rule};

fn lag(history_bytes: usize) -> Cluster {
    let mut cluster = Cluster::with_history(3, history_bytes);
    cluster.isolate(2);
    cluster.run(0, 1..=30);
    cluster.heal();
    cluster.tick(12);
    cluster.assert_executed(0..3, &(1..=30).collect::<Vec<_>>());
    cluster
}

#[test]
fn paxos_2_3_who_was_away_for_a_while_learns_from_a_peer() {
    let cluster = lag(HISTORY_BYTES);
    assert_eq!(cluster.applied(2, Rule::StartTransfer), 0);
}

#[test]
fn paxos_2_3_who_was_away_for_longer_fetches_a_state() {
    let cluster = lag(0);
    assert_eq!(cluster.applied(2, Rule::FinishTransfer), 1);
    assert_eq!(cluster.status(2).checkpoint, Seq::new(28));
}

#[test]
fn a_state_is_fetched_with_fingerprints() {
    let mut cluster = Cluster::with_history(3, 0);
    cluster.node(2).service.fingerprints = Some(Bytes::from_static(b"what it has"));
    cluster.isolate(2);
    cluster.run(0, 1..=30);
    cluster.heal();
    cluster.lose(move |_, _, message| match hint(message) {
        Some(Hint::FetchChunk { range, .. }) => !range.has_base(),
        Some(Hint::Chunk { range, .. }) => !range.fingerprints().is_empty(),
        _ => false,
    });
    cluster.tick_until(|cluster| cluster.applied(2, Rule::FinishTransfer) > 0);
}

#[test]
fn one_piece_at_a_time_is_read_for_a_peer() {
    let (mut cluster, seq, range) = (Cluster::new(3), Seq::new(4), KeyRange::all());
    let reads = |cluster: &mut Cluster, from| {
        let message = Message::Hint(Hint::FetchChunk { seq, range: KeyRange::all() });
        let effects = cluster.effects_of(0, Input::Deliver { from: id(from), message });
        effects.iter().filter(|effect| matches!(effect, Effect::Ask(_))).count()
    };
    assert_eq!([2, 2, 1].map(|from| reads(&mut cluster, from)), [1, 0, 1]);
    cluster.step(
        0,
        Input::Done(Completion::ChunkRead { to: id(2), seq, range, chunk: None, state_bytes: 0, full_bytes: 0 }),
    );
    assert_eq!(reads(&mut cluster, 2), 1);
}

#[test]
fn paxos_2_3_a_leader_learns_what_it_missed_before_it_leads() {
    let mut cluster = Cluster::new(3);
    cluster.isolate(1);
    cluster.run(0, 1..=30);
    cluster.heal();
    cluster.crash(0);
    cluster.submit(1, 31);
    cluster.tick_until(|cluster| cluster.executed(1).len() == 31 && cluster.executed(2).len() == 31);
}

#[test]
fn paxos_3_the_log_is_as_long_as_what_came_after_the_last_checkpoint() {
    let mut cluster = Cluster::new(3);
    cluster.run(0, 1..=400);
    for at in 0..3 {
        assert!(cluster.node(at).records.len() < 30);
    }
}

#[test]
fn paxos_3_a_request_is_executed_once_whoever_orders_it_again() {
    let mut cluster = Cluster::new(3);
    cluster.run(0, 1..=3);
    cluster.reboot(0);
    cluster.tick_until(|cluster| cluster.leader() == Some(1));
    cluster.run(1, [2]);
    cluster.tick(3);
    cluster.run(0, [1]);
    cluster.assert_executed(0..3, &[1, 2, 3]);
    let answers = |at: usize| cluster.nodes[at].replies.iter().map(|reply| reply.answer().request.id.get());
    assert_eq!((answers(1).collect::<Vec<_>>(), answers(0).last()), (vec![2], Some(1)));
}

#[test]
fn paxos_2_3_a_state_is_fetched_from_disks_that_take_longer_than_a_peer_is_waited_for_at_first() {
    let mut cluster = Cluster::with_history(3, 0);
    cluster.isolate(2);
    cluster.run(0, 1..=30);
    cluster.heal();
    // A peer has a piece ready when it was asked for it ten times without a break, which takes twenty intervals.
    let asked = Cell::new((0, 0));
    cluster.lose(move |_, to, message| {
        let Some(Hint::FetchChunk { .. }) = hint(message) else { return false };
        let (peer, times) = asked.get();
        let times = if peer == to { times + 1 } else { 1 };
        asked.set((to, times % 10));
        times < 10
    });
    cluster.tick_until(|cluster| cluster.applied(2, Rule::FinishTransfer) > 0);
}
