//! How many pieces a peer gets, in one status interval and in the long run.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::pbft::catch_up::fixture::{PEER, SEQ, replica};
use alloc::vec;
use synod_kernel::{Effect, Message};

/// What is asked for when this is done: where pieces of state begin that the service is to read.
fn reads(replica: &mut Replica, does: impl Fn(&mut Replica, &mut Out)) -> Vec<Bytes> {
    let mut out = Out::default();
    does(replica, &mut out);
    let reads = |effect| match effect {
        Effect::Ask(Task::ReadChunk { range, .. }) => Some(range.from().clone()),
        _ => None,
    };
    out.take().into_iter().filter_map(reads).collect()
}

fn later() -> KeyRange {
    KeyRange::new(Bytes::from_static(b"later"), None).unwrap()
}

/// The service has read this chunk of a state of so many bytes.
fn piece(range: KeyRange, chunk: &Bytes, state_bytes: usize) -> Piece {
    Piece { seq: SEQ, range, chunk: Some(chunk.clone()), state_bytes, full_bytes: 512 << 10 }
}

/// How often the peer gets this chunk until it has to wait.
fn pieces(replica: &mut Replica, range: &KeyRange, chunk: &Bytes, state_bytes: usize) -> usize {
    let mut pieces = 0;
    while !reads(replica, |it, out| it.on_fetch_chunk(PEER, SEQ, range.clone(), out)).is_empty() {
        replica.on_chunk_read(PEER, piece(range.clone(), chunk, state_bytes), &mut Out::default());
        pieces += 1;
    }
    pieces
}

/// A status interval passes, before which the peer has given up the piece that it waits for.
fn pass_interval(replica: &mut Replica) {
    replica.pieces.wanted.clear();
    replica.renew_allowances(&mut Out::default());
}

/// With its range, this counts as a mebibyte.
fn mebibyte() -> Bytes {
    Bytes::from(vec![0; (1 << 20) - later().from().len()])
}

#[test]
fn one_piece_is_read_for_a_peer_and_then_the_next() {
    let (mut replica, ..) = replica(4);
    assert_eq!(reads(&mut replica, |it, out| it.on_fetch_chunk(PEER, SEQ, KeyRange::all(), out)), [Bytes::new()]);
    assert_eq!(reads(&mut replica, |it, out| it.on_fetch_chunk(PEER, SEQ, later(), out)), [] as [Bytes; 0]);
    let next = reads(&mut replica, |it, out| it.on_chunk_read(PEER, piece(KeyRange::all(), &Bytes::new(), 0), out));
    assert_eq!(next, [Bytes::from_static(b"later")]);
}

#[test]
fn who_has_used_up_its_share_gets_its_piece_in_the_next_interval() {
    let (mut replica, ..) = replica(4);
    replica.pieces.throttle.charge(PEER, throttle::IDLE_BYTES);
    assert_eq!(reads(&mut replica, |it, out| it.on_fetch_chunk(PEER, SEQ, later(), out)), [] as [Bytes; 0]);
    assert_eq!(reads(&mut replica, Replica::renew_allowances), [Bytes::from_static(b"later")]);
}

#[test]
fn nothing_is_read_where_no_checkpoint_is() {
    for seq in [3, 8] {
        let (mut replica, ..) = replica(4);
        let mut out = Out::default();
        replica.on_fetch_chunk(PEER, Seq::new(seq), later(), &mut out);
        let answer = Hint::Chunk { seq: Seq::new(seq), range: later(), chunk: None };
        assert_eq!(out.take(), [Effect::Send { to: Target::One(PEER), message: Message::Hint(answer) }]);
    }
}

/// How many pieces of a mebibyte a peer gets in the interval after one with so many batches of so many bytes.
fn pieces_after(replica: &mut Replica, batches: usize, bytes: usize) -> usize {
    (0..batches).for_each(|_| replica.pieces.throttle.note_batch(bytes));
    pass_interval(replica);
    pieces(replica, &later(), &mebibyte(), 1 << 30)
}

#[test]
fn the_busier_the_cluster_the_fewer_pieces_but_more_than_clients_write() {
    let (mut replica, ..) = replica(5);
    assert_eq!(pieces_after(&mut replica, 0, 0), 64);
    assert_eq!(pieces_after(&mut replica, 1, 0), 32);
    assert_eq!(pieces_after(&mut replica, 1_000, 0), 1);
    assert_eq!(pieces_after(&mut replica, 40, 1 << 20), 21);
    assert_eq!(pieces_after(&mut replica, 2, 1 << 20), 2);
    assert_eq!(pieces_after(&mut replica, 1_000, 1 << 20), 64);
    assert_eq!(pieces_after(&mut replica, 0, 0), 64, "only the last interval counts");
}

#[test]
fn a_delta_counts_like_a_full_piece() {
    let (mut replica, ..) = replica(5);
    let range = later().with_fingerprints(Bytes::from_static(b"what it has"));
    assert_eq!(pieces(&mut replica, &range, &Bytes::from_static(b"delta"), 1 << 30), 128);
}

#[test]
fn deltas_of_small_pieces_do_not_each_count_like_the_whole_state() {
    let (mut replica, ..) = replica(4);
    let range = later().with_fingerprints(Bytes::from_static(b"what it has"));
    let state_bytes = 100_000;
    for _ in 0..1000 {
        let delta = piece(range.clone(), &Bytes::from_static(b"delta"), state_bytes);
        replica.on_chunk_read(PEER, Piece { full_bytes: 100, ..delta }, &mut Out::default());
    }
    assert!(replica.pieces.allows(PEER));
}

#[test]
fn in_an_idle_hour_a_peer_gets_three_states_at_once_three_more_and_the_usual_allowance() {
    let (mut replica, ..) = replica(4);
    let chunk = mebibyte();
    let mut got = 0;
    for interval in 0..4 * 3600 {
        got += pieces(&mut replica, &later(), &chunk, 100 << 20);
        assert!(interval != 3 || (308..=309).contains(&got), "{got} MiB in the first second");
        pass_interval(&mut replica);
    }
    assert!((1507..=1509).contains(&got), "{got} MiB");
}

#[test]
fn a_peer_in_debt_gets_as_much_as_is_ordered() {
    let (mut replica, ..) = replica(4);
    assert!(pieces(&mut replica, &later(), &mebibyte(), 0) <= 8);
    for _ in 0..3 * 1024 {
        replica.pieces.note_batch(&Batch::null());
    }
    assert_eq!(pieces(&mut replica, &later(), &mebibyte(), 0), 3);
}

/// How often the peer is told that there is no such checkpoint until it has to wait.
fn refusals(replica: &mut Replica, range: &KeyRange) -> usize {
    let mut refusals = 0;
    while replica.pieces.allows(PEER) && refusals < 10_000 {
        replica.on_fetch_chunk(PEER, SEQ.next(), range.clone(), &mut Out::default());
        refusals += 1;
    }
    refusals
}

#[test]
fn a_question_for_a_checkpoint_that_is_not_here_costs_a_small_piece() {
    let (mut replica, ..) = replica(4);
    assert_eq!(refusals(&mut replica, &later()), (8 << 20) / PIECE_BYTES_MIN);
    assert!(replica.pieces.allows(ReplicaId::new(2)), "another peer has its own allowance");
}

#[test]
fn the_ends_of_a_range_are_charged_because_the_answer_repeats_them() {
    let (mut replica, ..) = replica(4);
    let end = |byte| Bytes::from(vec![byte; 2048]);
    let range = KeyRange::new(end(1), Some(end(2))).unwrap();
    let chunk = Bytes::from(vec![0; 4096]);
    assert_eq!(pieces(&mut replica, &range, &chunk, 0), (8 << 20) / 8192);
}
