//! Which differences between answers name a replica, and which do not.

use super::tally::{CLAIMS_OF_REPLICA_MAX, QUESTIONS_MAX};
use super::*;
use crate::fixture::{ALICE, ask_as, replica_signer, scope};
use bytes::Bytes;
use synod_kernel::reply::AcceptedIn;
use synod_kernel::{Request, View};
use synod_state::query::{Seen, Shown};
use synod_state::{Refusal, ReplyBody, Resolution, postponement};

const NOBODY: [u16; 0] = [];

fn request() -> Request {
    ask_as(ALICE, 1, 1, &[b"x"])
}

fn executed(result: &[u8]) -> Bytes {
    Resolution::encoded(&request(), ReplyBody::Executed(vec![Bytes::copy_from_slice(result)]))
}

fn signed(from: u16, seq: u64, result: Bytes) -> Reply {
    Reply::sign(View::default(), request().key(), Seq::new(seq), result, &scope().domain, &replica_signer(from))
}

fn early(from: u16, history: usize, result: &[u8]) -> Reply {
    let accepted = AcceptedIn { view: View::default(), history: Digest::of("test", &history.to_le_bytes()) };
    Reply::speculative(ReplicaId::new(from), accepted, request().key(), Seq::new(7), executed(result))
}

/// The replicas that these replies to one request name.
fn named_by(replies: &[Reply]) -> Vec<u16> {
    let mut comparison = AnswerComparison::new(scope().membership);
    comparison.expect_replies(request().key());
    replies.iter().flat_map(|reply| comparison.hear_reply(reply.signer(), reply)).map(ReplicaId::get).collect()
}

/// The replicas that are named when replicas 0 and 1 read `right` at batch 7, and replica 2 then shows this.
fn named_by_read(comparison: &mut AnswerComparison, number: u64, seq: u64, shown: Shown) -> Vec<u16> {
    let right = Shown::Whole("right".into());
    let mut named = Vec::new();
    for (from, seq, shown) in [(0, 7, right.clone()), (1, 7, right), (2, seq, shown)] {
        let results = HashedResults::new(Seen { seq: Seq::new(seq), results: vec![shown] });
        named.extend(comparison.hear_results(ReplicaId::new(from), number, None, &results));
    }
    named.into_iter().map(ReplicaId::get).collect()
}

#[test]
fn a_wrong_reply_counts_whether_it_comes_early_or_late() {
    let lies = [
        signed(3, 7, executed(b"wrong")),
        signed(3, 8, executed(b"right")),
        signed(3, 7, executed(&[1; 500])).abridged(),
        signed(3, 7, "no resolution".into()),
    ];
    for lie in lies {
        for position in 0..=3 {
            let mut replies: Vec<Reply> = (0..3).map(|from| signed(from, 7, executed(b"right"))).collect();
            replies.insert(position, lie.clone());
            assert_eq!(named_by(&replies), [3], "{lie:?} at {position}");
        }
    }
}

#[test]
fn a_liar_that_repeats_itself_outvotes_nobody_and_counts_once() {
    let mut replies = vec![early(3, 1, b"wrong"), early(3, 1, b"wrong"), early(0, 1, b"right")];
    assert_eq!(named_by(&replies), NOBODY);
    replies.extend([early(1, 1, b"right"), early(3, 1, b"worse")]);
    assert_eq!(named_by(&replies), [3]);
}

#[test]
fn refusals_and_postponements_do_not_count() {
    let refusals = [Refusal::TooFarAhead, Refusal::ResultForgotten { seq: Seq::new(7) }];
    let refusals = refusals.map(|refusal| Resolution::encoded(&request(), ReplyBody::Refused(refusal)));
    for other in refusals.into_iter().chain([postponement(&request())]) {
        let results = [executed(b"right"), executed(b"right"), other.clone(), other];
        let replies: Vec<Reply> = (0..).zip(results).map(|(from, it)| signed(from, 7, it).abridged()).collect();
        assert_eq!(named_by(&replies), NOBODY);
    }
}

#[test]
fn an_early_answer_after_another_history_does_not_count() {
    let mut replies = vec![early(0, 1, b"right"), early(1, 1, b"right"), early(2, 2, b"other")];
    replies.extend([signed(0, 7, executed(b"right")), signed(1, 7, executed(b"right"))]);
    assert_eq!(named_by(&replies), NOBODY);
}

#[test]
fn a_flood_of_answers_takes_only_the_room_of_its_sender() {
    let mut replies: Vec<Reply> = (0..CLAIMS_OF_REPLICA_MAX).map(|history| early(3, history, b"wrong")).collect();
    replies.extend([early(3, 99, b"wrong"), early(0, 99, b"right"), early(1, 99, b"right")]);
    assert_eq!(named_by(&replies), NOBODY);
    replies.extend([early(0, 0, b"right"), early(1, 0, b"right")]);
    assert_eq!(named_by(&replies), [3]);
}

#[test]
fn a_read_counts_only_with_another_result_from_the_same_state() {
    let cases = [
        (7, Shown::Whole("wrong".into()), vec![2]),
        (7, Shown::Digest(Shown::digest_of(b"wrong")), vec![2]),
        (7, Shown::Digest(Shown::digest_of(b"right")), vec![]),
        (8, Shown::Whole("newer".into()), vec![]),
        (7, Shown::Nothing, vec![]),
    ];
    for (seq, shown, named) in cases {
        let mut comparison = AnswerComparison::new(scope().membership);
        comparison.expect_results(1, None);
        assert_eq!(named_by_read(&mut comparison, 1, seq, shown), named);
    }
}

#[test]
fn only_the_latest_questions_of_the_client_are_kept() {
    let mut comparison = AnswerComparison::new(scope().membership);
    let last = QUESTIONS_MAX as u64;
    for number in 0..=last {
        comparison.expect_results(number, None);
    }
    for (number, named) in [(0, vec![]), (1, vec![2]), (last, vec![2]), (last + 1, vec![])] {
        assert_eq!(named_by_read(&mut comparison, number, 7, Shown::Whole("wrong".into())), named);
    }
}
