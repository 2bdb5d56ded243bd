//! Whatever a peer asks for without end, it gets its allowance and no more, and the other kinds of help stay open.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::pbft::Suspect;
use crate::pbft::catch_up::fixture::{CLIENT, PEER, SEQ, replica};
use crate::pbft::message::{Inquiry, Progress};
use alloc::vec;
use bytes::Bytes;
use synod_kernel::signature::Author;
use synod_kernel::{Address, Batch, Effect, Input, Message, Process, Request, RequestId, SessionId, Signed, View};

const KINDS: [Rationed; 5] =
    [Rationed::Decisions, Rationed::Votes, Rationed::Batches, Rationed::Proofs, Rationed::Inquiries];
const OPERATION_BYTES: usize = 10_000;

/// What a peer says that has come to the checkpoint.
fn stuck() -> Hint {
    Hint::Progress(Progress { active: true, stable: SEQ, ordered: SEQ, stuck: true, ..Progress::default() })
}

/// The bytes that the peer is sent for this hint.
fn answer(replica: &mut Replica, hint: &Hint) -> usize {
    let mut out = Out::default();
    replica.step(Input::Deliver { from: PEER, message: Message::Hint(hint.clone()) }, &mut out);
    let size = |effect| match effect {
        Effect::Send { message, .. } => message.to_bytes().len(),
        _ => 0,
    };
    out.take().into_iter().map(size).sum()
}

/// The peer sends this hint until it gets no answer, which has to use up this allowance and no other. Returns the bytes
/// that it was sent.
fn exhaust(replica: &mut Replica, hint: &Hint, kind: Rationed) -> usize {
    let answers = core::iter::repeat_with(|| answer(replica, hint));
    let sent = answers.take(100_000).take_while(|bytes| *bytes > 0).sum();
    assert_eq!(KINDS.map(|other| replica.help.allows(PEER, other)), KINDS.map(|other| other != kind));
    assert!(replica.help.allows(ReplicaId::new(2), kind), "another peer has its own allowance");
    sent
}

/// A primary that has proposed one batch, and the digest of that batch.
fn proposing() -> (Replica, Digest) {
    let (mut replica, referee, domain) = replica(4);
    let signer = referee.signer(Author::Client(CLIENT));
    let operations = vec![Bytes::from(vec![1; OPERATION_BYTES])];
    let request = Request::sign(SessionId::new(1), RequestId::new(1), operations, &domain, &signer).unwrap();
    let digest = Batch::new(vec![request.clone()]).digest();
    replica.step(Input::Request { from: Address::Client(CLIENT), request }, &mut Out::default());
    (replica, digest)
}

#[test]
fn batches_inquiries_and_pings_are_charged_with_at_least_their_bytes() {
    let (_, digest) = proposing();
    let inquiry = Hint::Inquiry(Inquiry::Ask { nonce: 0, view: View::default(), wanted: View::default() });
    for (hint, kind) in
        [(Hint::Fetch(digest), Rationed::Batches), (inquiry, Rationed::Inquiries), (Hint::Ping(1), Rationed::Inquiries)]
    {
        let (mut replica, _) = proposing();
        let sent = exhaust(&mut replica, &hint, kind);
        assert!((1..=8 << 20).contains(&sent), "{sent} bytes for {hint:?}");
        replica.renew_allowances(&mut Out::default());
        let sent = exhaust(&mut replica, &hint, kind);
        assert!((1..=(64 << 10) + 2 * OPERATION_BYTES).contains(&sent), "{sent} more bytes for {hint:?}");
    }
}

#[test]
fn the_proofs_of_a_view_change_are_charged() {
    let (mut replica, referee, domain) = replica(4);
    // Two suspect the primary, and the view is left.
    for id in [1, 2].map(ReplicaId::new) {
        let vote = Signed::sign(Suspect { view: View::new(0) }, &domain, &referee.signer(Author::Replica(id)));
        replica.on_suspect(vote, &mut Out::default());
    }
    assert!((1..=8 << 20).contains(&exhaust(&mut replica, &stuck(), Rationed::Proofs)));
}

#[test]
fn the_first_copy_of_a_batch_needs_no_allowance() {
    let (mut replica, digest) = proposing();
    replica.help.charge(PEER, Rationed::Batches, 8 << 20);
    assert!(answer(&mut replica, &Hint::Fetch(digest)) > OPERATION_BYTES);
    assert_eq!(answer(&mut replica, &Hint::Fetch(digest)), 0);
}

#[test]
fn votes_are_repeated_without_their_batch_when_the_allowance_for_batches_is_used_up() {
    let (mut replica, _) = proposing();
    assert!(answer(&mut replica, &stuck()) > OPERATION_BYTES);
    replica.help.charge(PEER, Rationed::Batches, 8 << 20);
    assert!((1..OPERATION_BYTES).contains(&answer(&mut replica, &stuck())));
    let answers = core::iter::repeat_with(|| answer(&mut replica, &stuck()));
    assert!(answers.take(100_000).take_while(|bytes| *bytes > 0).sum::<usize>() <= 8 << 20);
    assert!(!replica.help.allows(PEER, Rationed::Votes));
}

#[test]
fn an_ordered_batch_pays_as_many_bytes_of_batches_back_and_nothing_else() {
    let (mut replica, digest) = proposing();
    for kind in KINDS {
        replica.help.charge(PEER, kind, (8 << 20) + OPERATION_BYTES / 2);
    }
    replica.help.note_batch(&replica.batches.get(digest).unwrap());
    assert_eq!(KINDS.map(|kind| replica.help.allows(PEER, kind)), KINDS.map(|kind| kind == Rationed::Batches));
}

#[test]
fn a_first_copy_that_could_overflow_the_queue_stays_free_until_the_next_interval() {
    let (mut replica, digest) = proposing();
    replica.help.charge(PEER, Rationed::Batches, 64 << 20);
    replica.help.fetched_bytes.insert(PEER, FETCHED_BYTES_MAX);
    assert_eq!(answer(&mut replica, &Hint::Fetch(digest)), 0);
    replica.renew_allowances(&mut Out::default());
    assert!(answer(&mut replica, &Hint::Fetch(digest)) > OPERATION_BYTES);
}

#[test]
fn a_second_copy_of_an_old_decision_does_not_make_the_later_ones_new_again() {
    let mut help = Help::default();
    help.note_decision(PEER, Seq::new(9), 0);
    help.note_decision(PEER, Seq::new(1), 8 << 20);
    let is_allowed = |seq| help.allows_decision(PEER, Seq::new(seq));
    assert_eq!([2, 9, 10].map(is_allowed), [false, false, true]);
}

#[test]
fn one_peer_cannot_take_the_first_copy_of_a_decision_from_another() {
    let other = ReplicaId::new(2);
    let mut help = Help::default();
    help.charge(PEER, Rationed::Decisions, 8 << 20);
    help.note_decision(other, Seq::new(9), 0);
    assert!(help.allows_decision(PEER, Seq::new(9)));
}

#[test]
fn one_peer_cannot_take_the_first_copy_of_a_batch_from_another() {
    let (mut replica, digest) = proposing();
    replica.help.charge(PEER, Rationed::Batches, 8 << 20);
    replica.on_fetch(ReplicaId::new(2), digest, &mut Out::default());
    assert!(answer(&mut replica, &Hint::Fetch(digest)) > OPERATION_BYTES);
}

#[test]
fn first_copies_and_further_ones_count_towards_the_bytes_of_an_interval() {
    let (mut replica, digest) = proposing();
    replica.help.fetched_bytes.insert(PEER, FETCHED_BYTES_MAX - 2 * OPERATION_BYTES);
    let is_answered = [(); 3].map(|()| answer(&mut replica, &Hint::Fetch(digest)) > 0);
    assert_eq!(is_answered, [true, true, false]);
}

#[test]
fn a_question_for_an_unknown_batch_is_charged_and_not_remembered() {
    let (mut replica, _) = proposing();
    replica.help.charge(PEER, Rationed::Batches, (8 << 20) - 2 * MESSAGE_BYTES);
    assert!(replica.help.allows(PEER, Rationed::Batches));
    answer(&mut replica, &Hint::Fetch(Digest::of("test", b"unknown")));
    assert!(!replica.help.allows(PEER, Rationed::Batches));
    assert!(replica.help.fetched.is_empty());
}

#[test]
fn a_fetch_is_remembered_only_as_long_as_its_batch_is_stored() {
    let (mut replica, digest) = proposing();
    answer(&mut replica, &Hint::Fetch(digest));
    replica.renew_allowances(&mut Out::default());
    assert_eq!(replica.help.fetched.len(), 1);
    replica.batches = Default::default();
    replica.renew_allowances(&mut Out::default());
    assert!(replica.help.fetched.is_empty());
}
