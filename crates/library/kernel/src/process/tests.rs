//! The contract's own types: what is said and remembered reads back, and no method speaks without recording.

use super::*;
use crate::Malformed;
use crate::codec::decode_own;
use crate::fixture::{Tiny, certificate, read, read_verified, reply, request, scope, vote};

fn effects(write: impl FnOnce(&mut Outbox<Tiny>)) -> Vec<Effect<Tiny>> {
    let mut out = Outbox::default();
    write(&mut out);
    let effects = out.take();
    assert!(out.take().is_empty(), "taken out once");
    effects
}

fn every_effect() -> Vec<Effect<Tiny>> {
    effects(|out| {
        out.vow(Target::Others, vote(1, 1));
        out.remember(certificate(&vote(1, 1), &[0, 1, 2]).expect("strong"));
        out.hint(Target::One(ReplicaId::new(3)), 5);
        out.forward(ReplicaId::new(0), request(1, &[b"a"]));
        out.reply(reply());
        out.arm(4, Duration::from_millis(10));
        out.disarm(4);
        out.assign(Task::Seal { seq: Seq::new(1) });
        out.compact(vec![Record::Vow(vote(1, 1))]);
        out.applied("Repeat");
        out.note(Note { topic: "test", chapter: Chapter::Begins, sentence: "so it begins".into() });
    })
}

#[test]
fn messages_and_records_read_back() {
    for message in [Message::<Tiny>::Vow(vote(1, 2)), Message::Hint(u64::MAX)] {
        assert_eq!(read_verified::<Message<Tiny>>(&message.to_bytes()), message);
    }
    let proof = certificate(&vote(1, 2), &[1, 2, 3]).expect("strong");
    for record in [Record::<Tiny>::Vow(vote(1, 2)), Record::Fact(proof)] {
        let bytes = Bytes::from(record.to_bytes());
        assert_eq!(decode_own::<Record<Tiny>>(bytes, &scope()), Ok(record));
    }
}

#[test]
fn a_vow_is_recorded_and_then_said() {
    let vow = vote(3, 1);
    assert_eq!(
        effects(|out| out.vow(Target::Others, vow.clone())),
        [Effect::Persist(Record::Vow(vow.clone())), Effect::Send { to: Target::Others, message: Message::Vow(vow) }]
    );
}

#[test]
fn a_reply_goes_to_the_client_that_asked() {
    assert_eq!(effects(|out| out.reply(reply())), [Effect::Reply { to: crate::fixture::CLIENT, reply: reply() }]);
}

#[test]
fn effects_keep_their_order_and_no_two_kinds_are_equal() {
    let all = every_effect();
    assert_eq!(all.len(), 12);
    for (one, effect) in all.iter().enumerate() {
        for (other, candidate) in all.iter().enumerate() {
            assert_eq!(effect == candidate, one == other, "{effect:?} and {candidate:?}");
        }
    }
    assert_ne!(effects(|out| out.hint(Target::Others, 1)), effects(|out| out.hint(Target::Others, 2)));
}

#[test]
fn effects_that_differ_in_one_part_are_not_equal() {
    let arm = |timer, millis| effects(|out| out.arm(timer, Duration::from_millis(millis)));
    assert!(arm(1, 1) != arm(2, 1) && arm(1, 1) != arm(1, 2));
    let forward = |to, number| effects(|out| out.forward(ReplicaId::new(to), request(number, &[b"a"])));
    assert!(forward(1, 1) != forward(2, 1) && forward(1, 1) != forward(1, 2));
}

#[test]
fn a_range_has_keys_in_it_and_its_ends_are_short() {
    let key = |length| Bytes::from(vec![7; length]);
    let range = |from, to: Option<usize>| KeyRange::new(key(from), to.map(key));
    for (from, to) in [(1, None), (1, Some(2)), (RANGE_KEY_MAX, None), (1, Some(RANGE_KEY_MAX))] {
        let range = range(from, to).expect("keys lie in it");
        assert_eq!((range.from(), range.to()), (&key(from), to.map(key).as_ref()));
        assert_eq!(read_verified::<KeyRange>(&range.to_bytes()), range);
    }
    let long = RANGE_KEY_MAX + 1;
    for (from, to) in [(long, None), (1, Some(long)), (2, Some(2)), (3, Some(2))] {
        assert_eq!(range(from, to), None, "from {from} to {to:?}");
    }
    let backwards = [1, 0, 0, 0, 9, 1, 1, 0, 0, 0, 8];
    assert!(matches!(read::<KeyRange>(&backwards), Err(Malformed::Inconsistent(_))));
}

#[test]
fn an_answer_names_the_fingerprints_of_its_question_without_repeating_them() {
    for to in [None, Some(Bytes::from_static(b"z"))] {
        let keys = KeyRange::new(Bytes::from_static(b"a"), to).expect("keys lie in it");
        let asked = |byte, length| keys.clone().with_fingerprints(vec![byte; length].into());
        let (question, answer) = (asked(1, 800), asked(1, 800).as_answered());
        assert_eq!((question.fingerprints(), answer.fingerprints()), (&[1; 800][..], &[][..]));
        assert!(answer != asked(2, 800).as_answered() && answer != keys.as_answered());
        assert_eq!((question.without_base(), keys.as_answered()), (keys.clone(), keys.clone()));
        for range in [question, answer, asked(1, 2 * FINGERPRINT_BYTES_MAX)] {
            assert_eq!(read_verified::<KeyRange>(&range.to_bytes()), range);
        }
    }
    assert_eq!(KeyRange::all().to_bytes(), [0; 5], "as in the first releases");
    assert!(matches!(read::<KeyRange>(&[0, 0, 0, 0, 4]), Err(Malformed::UnknownTag { .. })));
}

/// Another process with the same vocabulary.
type Other = crate::adversary::Corrupted<Tiny, crate::adversary::Honest>;

#[test]
fn translation_between_processes_changes_nothing() {
    for effect in every_effect() {
        assert_eq!(effect.clone().cast::<Other>().cast::<Tiny>(), effect);
        let (there, here) = (format!("{:?}", effect.clone().cast::<Other>()), format!("{effect:?}"));
        assert_eq!(there, here);
    }
}

#[test]
fn a_step_is_a_function_of_state_and_input() {
    let mut one = Tiny::new();
    let deliver = |choice| Input::Deliver { from: ReplicaId::new(1), message: Message::Vow(vote(1, choice)) };
    let mut out = Outbox::default();
    one.step(deliver(1), &mut out);
    let first = out.take();
    let mut other = one.clone();
    one.step(deliver(2), &mut out);
    let second = out.take();
    other.step(deliver(2), &mut out);
    assert_eq!((second.clone(), &one), (out.take(), &other));
    assert_eq!(second, first, "the first number stands, so the vow is repeated");
    assert_eq!(one.status(), crate::fixture::status());
}
