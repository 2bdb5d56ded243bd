//! What a client believes of answers that were not ordered.

use super::*;
use alloc::vec;
use synod_kernel::Faults;
use synod_kernel::codec::Encode;

const MEMBERS: Membership = match Membership::new(4, Faults::Byzantine(1)) {
    Ok(members) => members,
    Err(_) => panic!("four replicas, one of which may lie"),
};

fn whole(result: &'static str) -> Shown {
    Shown::Whole(Bytes::from_static(result.as_bytes()))
}

fn seen(seq: u64, shown: Shown) -> Option<Seen> {
    Some(Seen { seq: Seq::new(seq), results: vec![shown] })
}

fn found(seq: u64, result: &'static str) -> Course {
    let results = vec![Some(Bytes::from_static(result.as_bytes()))];
    Course::Over(Findings { seq: Some(Seq::new(seq)), results })
}

/// What becomes of a query for one operation when replicas tell this of current states, in this order.
fn hear(reading: &mut Reading, told: &[(u16, u64, &'static str)]) -> Course {
    let mut course = Course::Open;
    for &(from, seq, result) in told {
        course = reading.hear(ReplicaId::new(from), None, seen(seq, whole(result)));
    }
    course
}

#[test]
fn equal_answers_of_a_strong_quorum_are_enough() {
    let mut reading = Reading::new(MEMBERS, 1, None);
    assert_eq!(hear(&mut reading, &[(0, 5, "a"), (3, 5, "a")]), Course::Open, "f+1 are not");
    assert_eq!(hear(&mut reading, &[(3, 5, "a")]), Course::Open, "nor the same replica again");
    assert_eq!(hear(&mut reading, &[(1, 5, "a")]), found(5, "a"));
}

#[test]
fn a_liar_and_a_replica_that_lags_convince_nobody_of_an_old_state() {
    for lie in [0, 10, 20, 21, u64::MAX] {
        let mut reading = Reading::new(MEMBERS, 1, None);
        let course = hear(&mut reading, &[(0, lie, "old"), (1, 10, "old"), (2, 20, "new")]);
        assert_eq!(course, Course::Ask(Seq::new(lie.max(20))));
        assert_eq!(hear(&mut reading, &[(3, 20, "new")]), found(20, "new"));
    }
}

#[test]
fn when_answers_differ_one_state_is_asked_for() {
    let mut reading = Reading::new(MEMBERS, 1, None);
    let course = hear(&mut reading, &[(0, 7, "seven"), (1, 8, "eight"), (2, 9, "nine")]);
    assert_eq!(course, Course::Ask(Seq::new(9)));
    let nine = |shown| seen(9, shown);
    let mut tell = |from, at, seen| reading.hear(ReplicaId::new(from), Some(Seq::new(at)), seen);
    assert_eq!(tell(0, 7, seen(7, whole("seven"))), Course::Open, "nobody has asked for that");
    assert_eq!(tell(0, 9, seen(7, whole("seven"))), Course::Open, "that is another state");
    assert_eq!(tell(3, 9, nine(whole("nine"))), found(9, "nine"));
}

#[test]
fn a_long_result_is_needed_whole_once() {
    let digest = Shown::Digest(Shown::digest_of(b"long"));
    let mut reading = Reading::new(MEMBERS, 1, None);
    for from in [0, 1] {
        assert_eq!(reading.hear(ReplicaId::new(from), None, seen(3, digest.clone())), Course::Open);
    }
    let course = reading.hear(ReplicaId::new(2), None, seen(3, digest));
    assert_eq!(course, Course::Ask(Seq::new(3)), "it is asked for again");
    let at = Some(Seq::new(3));
    assert_eq!(reading.hear(ReplicaId::new(1), at, seen(3, whole("wrong"))), Course::Open);
    assert_eq!(reading.hear(ReplicaId::new(0), at, seen(3, whole("long"))), found(3, "long"));
}

#[test]
fn whoever_has_to_send_a_long_result_is_waited_for() {
    let digest = Shown::Digest(Shown::digest_of(b"long"));
    let slow = ReplicaId::new(3);
    for comes in [true, false] {
        let mut reading = Reading::new(MEMBERS, 1, Some(slow));
        for from in 0..3 {
            assert_eq!(reading.hear(ReplicaId::new(from), None, seen(3, digest.clone())), Course::Open);
        }
        assert!(!reading.differs());
        let course = if comes { reading.hear(slow, None, seen(3, whole("long"))) } else { reading.hurry() };
        assert_eq!(course, if comes { found(3, "long") } else { Course::Ask(Seq::new(3)) });
    }
}

#[test]
fn what_replicas_cannot_tell_has_to_be_ordered() {
    let nothing = Course::Over(Findings { seq: None, results: vec![None] });
    let mut reading = Reading::new(MEMBERS, 1, None);
    assert_eq!(reading.hear(ReplicaId::new(0), None, None), Course::Open);
    assert_eq!(reading.hear(ReplicaId::new(1), None, None), nothing, "no strong quorum is left");

    let mut reading = Reading::new(MEMBERS, 1, None);
    let mut course = Course::Open;
    for from in 0..3 {
        course = reading.hear(ReplicaId::new(from), None, seen(3, Shown::Nothing));
    }
    assert_eq!(course, Course::Over(Findings { seq: Some(Seq::new(3)), results: vec![None] }), "it changes something");
}

#[test]
fn nobody_waits_for_more_answers_than_there_can_be() {
    let mut reading = Reading::new(MEMBERS, 1, None);
    hear(&mut reading, &[(0, 1, "a"), (1, 2, "b"), (2, 3, "c"), (3, 4, "d")]);
    let mut course = Course::Open;
    for from in 0..4 {
        assert_eq!(course, Course::Open);
        course = reading.hear(ReplicaId::new(from), Some(Seq::new(3)), None);
    }
    assert_eq!(course, Course::Over(Findings { seq: Some(Seq::new(3)), results: vec![None] }));
}

#[test]
fn operations_are_believed_one_by_one() {
    let mut reading = Reading::new(MEMBERS, 2, None);
    let view = |seq, second| Some(Seen { seq: Seq::new(seq), results: vec![whole("same"), whole(second)] });
    reading.hear(ReplicaId::new(0), None, view(7, "seven"));
    reading.hear(ReplicaId::new(1), None, view(8, "eight"));
    assert_eq!(reading.hear(ReplicaId::new(2), None, view(8, "lie")), Course::Ask(Seq::new(8)));
    let same = Some(Bytes::from_static(b"same"));
    assert_eq!(reading.give_up(), Findings { seq: Some(Seq::new(8)), results: vec![same, None] });
}

#[test]
fn messages_are_read_as_they_were_written() {
    let operations = vec![Bytes::from_static(b"one"), Bytes::new()];
    let query = Query { number: 7, at: Some(Seq::new(9)), replier: Replier::Everyone, operations };
    assert_eq!(synod_kernel::plain::decode::<Query>(query.to_bytes().into()), Ok(query));
    let results = vec![Shown::Nothing, Shown::Digest(Digest::ZERO), whole("result")];
    let told = Told { number: 7, at: None, seen: Some(Seen { seq: Seq::new(1), results }) };
    assert_eq!(synod_kernel::plain::decode::<Told>(told.to_bytes().into()), Ok(told));
}

#[test]
fn a_stale_read_takes_two_replicas_that_agree_however_often_one_speaks() {
    use core::ops::ControlFlow::{Break, Continue};
    let members = Membership::new(4, synod_kernel::Faults::Byzantine(1)).expect("3f+1");
    let seen = |text: &'static str| Some(Seen { seq: Seq::new(3), results: Vec::from([Shown::Whole(text.into())]) });
    let mut reading = StaleReading::new(members);
    for (from, told) in [(0, seen("lie")), (0, seen("lie")), (1, seen("true")), (2, None)] {
        assert_eq!(reading.hear(ReplicaId::new(from), told), Continue(()));
    }
    assert_eq!(reading.clone().hear(ReplicaId::new(3), seen("older")), Break(None));
    assert_eq!(reading.hear(ReplicaId::new(3), seen("true")), Break(Some("true".into())));
}

#[test]
fn digests_are_the_same_beside_any_other_answer() {
    let kinds = [whole("a"), whole("b"), Shown::Digest(Shown::digest_of(b"a")), Shown::Nothing];
    let answer = |results: &[Shown]| Seen { seq: Seq::new(1), results: results.to_vec() };
    let alone = HashedResults::new(answer(&kinds));
    for turn in 0..kinds.len() {
        let mut turned = kinds.clone();
        turned.rotate_left(turn);
        for length in 0..=kinds.len() {
            let other = HashedResults::new(answer(&turned[..length]));
            assert_eq!(HashedResults::beside(answer(&kinds), Some(&other)).digests(), alone.digests());
        }
    }
}

#[test]
fn a_reading_agrees_only_once_a_strong_quorum_has_answered_and_enough_of_it_alike() {
    let agrees = |told: &[(u16, u64, &'static str)]| {
        let mut reading = Reading::new(MEMBERS, 1, None);
        hear(&mut reading, told);
        reading.agrees()
    };
    assert!(!agrees(&[(0, 5, "a"), (1, 5, "a")]));
    assert!(!agrees(&[(0, 5, "a"), (1, 5, "b"), (2, 5, "c")]));
    assert!(agrees(&[(0, 5, "a"), (1, 5, "b"), (2, 5, "a")]));
}
