//! What a peer may have in one status interval, to the byte, and what is counted.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::pbft::{Config, Suspect};
use alloc::sync::Arc;
use alloc::vec;
use bytes::Bytes;
use synod_kernel::descriptor::Parameters;
use synod_kernel::signature::Author;
use synod_kernel::{
    Address, ClientId, Digest, Domain, Effect, Epoch, Faults, Input, Membership, Message, Process, Request, RequestId,
    Scope, SessionId, Signed, View,
};
use synod_testkit::symbolic::Referee;

const CLIENT: ClientId = ClientId::new([7; 32]);
const PEER: ReplicaId = ReplicaId::new(1);
/// A checkpoint, and where the replica is.
const SEQ: Seq = Seq::new(4);

/// The first of so many, which has executed four batches.
fn replica(size: u16) -> (Replica, Referee, Domain) {
    let membership = Membership::new(size, Faults::Byzantine(1)).unwrap();
    let domain = Domain { cluster: Digest::ZERO, epoch: Epoch::new(0) };
    let parameters = Parameters { checkpoint_interval: 4, window: 8, pipeline: 4, ..Parameters::default() };
    let referee = Referee::new(1, membership, [CLIENT]);
    let signer = Arc::new(referee.signer(Author::Replica(ReplicaId::new(0))));
    let mut replica = Replica::new(Config::of(Scope { domain, membership, window: 8 }, parameters, signer));
    replica.execution.restart_after(SEQ);
    (replica, referee, domain)
}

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

#[test]
fn peers_share_what_all_may_have() {
    for (size, share) in [(4, 16 << 20), (13, 4 << 20), (49, 2 << 20)] {
        for (missing, may) in [(1, true), (0, false)] {
            let (mut replica, ..) = replica(size);
            replica.help.charge(PEER, share - ANSWER_BYTES - missing);
            assert_eq!(replica.help.has_share(PEER), may, "{missing} bytes are left of {share}");
            assert!(replica.help.has_share(ReplicaId::new(2)));
        }
    }
}

/// What a peer says that has come to the checkpoint.
fn progress() -> Progress {
    Progress { active: true, stable: SEQ, ordered: SEQ, stuck: true, ..Progress::default() }
}

/// A peer on the way misses everything since the checkpoint. What it is sent, in bytes, and what that counts for.
fn answered(replica: &mut Replica) -> (Vec<usize>, usize) {
    replica.help.forget_spent();
    let mut out = Out::default();
    replica.on_progress(PEER, progress(), &mut out);
    let size = |effect| match effect {
        Effect::Send { message, .. } => Some(message.to_bytes().len()),
        _ => None,
    };
    let counted = replica.help.spent.get(&PEER).copied().unwrap_or_default();
    (out.take().into_iter().filter_map(size).collect(), counted)
}

#[test]
fn votes_and_the_batches_that_go_with_them_are_counted() {
    let (mut replica, referee, domain) = replica(4);
    assert_eq!(answered(&mut replica), (vec![], 0));
    let signer = referee.signer(Author::Client(CLIENT));
    let operations = vec![Bytes::from(vec![1; 10_000])];
    let request = Request::sign(SessionId::new(1), RequestId::new(1), operations, &domain, &signer).unwrap();
    replica.step(Input::Request { from: Address::Client(CLIENT), request }, &mut Out::default());
    let (sent, proposed) = answered(&mut replica);
    assert!(sent.len() == 1 && (sent[0]..sent[0] + 2_000).contains(&proposed), "{proposed} for {sent:?}");
    replica.vow_checkpoint(Seq::new(8), Digest::ZERO, &mut Out::default());
    let (sent, counted) = answered(&mut replica);
    assert!(sent.len() == 2 && counted > proposed, "{counted} for {sent:?}");
}

#[test]
fn proofs_and_view_changes_are_counted_to_the_byte() {
    let (mut replica, referee, domain) = replica(4);
    let hint = Hint::Fetch(Digest::ZERO);
    let bytes = hint.to_bytes().len();
    replica.help.send(PEER, hint, &mut Out::default());
    assert_eq!(replica.help.spent[&PEER], bytes + ANSWER_BYTES);
    // Two suspect the primary, and the view is left.
    for id in [1, 2].map(ReplicaId::new) {
        let vote = Signed::sign(Suspect { view: View::new(0) }, &domain, &referee.signer(Author::Replica(id)));
        replica.on_suspect(vote, &mut Out::default());
    }
    let view_change = replica.own_view_change().unwrap().to_bytes().len();
    assert_eq!(answered(&mut replica).1, view_change + ANSWER_BYTES);
}

#[test]
fn one_piece_is_read_for_a_peer_and_then_the_next() {
    let (mut replica, ..) = replica(4);
    assert_eq!(reads(&mut replica, |it, out| it.on_fetch_chunk(PEER, SEQ, KeyRange::all(), out)), [Bytes::new()]);
    assert_eq!(reads(&mut replica, |it, out| it.on_fetch_chunk(PEER, SEQ, later(), out)), [] as [Bytes; 0]);
    let next = reads(&mut replica, |it, out| it.on_chunk_read(PEER, SEQ, KeyRange::all(), None, out));
    assert_eq!(next, [Bytes::from_static(b"later")]);
}

#[test]
fn who_has_used_up_its_share_gets_its_piece_in_the_next_interval() {
    let (mut replica, ..) = replica(4);
    replica.help.charge(PEER, SHARED_BYTES);
    replica.help.throttle.charge(PEER, throttle::IDLE_BYTES);
    assert_eq!(reads(&mut replica, |it, out| it.on_fetch_chunk(PEER, SEQ, later(), out)), [] as [Bytes; 0]);
    let mut out = Out::default();
    replica.on_progress(PEER, progress(), &mut out);
    assert_eq!(out.take(), [Effect::Applied(Rule::DeferHelp)]);
    assert_eq!(reads(&mut replica, Replica::renew_shares), [Bytes::from_static(b"later")]);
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
    (0..batches).for_each(|_| replica.help.throttle.note_batch(bytes));
    replica.help.wanted.clear();
    replica.renew_shares(&mut Out::default());
    let (piece, mut pieces) = (Bytes::from(vec![0; 1 << 20]), 0);
    while !reads(replica, |it, out| it.on_fetch_chunk(PEER, SEQ, later(), out)).is_empty() {
        replica.on_chunk_read(PEER, SEQ, later(), Some(piece.clone()), &mut Out::default());
        pieces += 1;
    }
    pieces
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
    assert!(replica.help.has_share(PEER), "pieces take nothing from the share for decisions");
}

#[test]
fn a_delta_counts_like_a_full_piece() {
    let (mut replica, ..) = replica(5);
    let (range, mut pieces) = (later().with_fingerprints(Bytes::from_static(b"what it has")), 0);
    while !reads(&mut replica, |it, out| it.on_fetch_chunk(PEER, SEQ, range.clone(), out)).is_empty() {
        replica.on_chunk_read(PEER, SEQ, range.clone(), Some(Bytes::from_static(b"delta")), &mut Out::default());
        pieces += 1;
    }
    assert_eq!(pieces, 128);
}
