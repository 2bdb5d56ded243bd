//! When replicas are asked, and who is told what.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_kernel::Faults;
use synod_state::query::{Seen, Shown};

const TIMEOUT: Duration = Duration::from_millis(300);

fn queries() -> Queries {
    Queries::new(Membership::new(4, Faults::Byzantine(1)).unwrap(), SessionId::new(1), TIMEOUT)
}

fn read(queries: &mut Queries, operation: &'static str, now: Instant) -> oneshot::Receiver<Option<Found>> {
    let (caller, answer) = oneshot::channel();
    queries.add(Bytes::from_static(operation.as_bytes()), caller, false, now);
    answer
}

/// A replica answers each operation of the query by itself, from this state.
fn tell(queries: &mut Queries, from: u16, query: &Query, seq: u64, now: Instant) -> Option<Query> {
    let results = query.operations.iter().cloned().map(Shown::Whole).collect();
    let seen = Some(Seen { seq: Seq::new(seq), results });
    let answer = queries.hash(Told { number: query.number, at: query.at, seen });
    queries.hear(ReplicaId::new(from), answer, now)
}

fn found(seq: u64, result: &'static str) -> Option<Found> {
    Some(Found { seq: Seq::new(seq), result: Bytes::from_static(result.as_bytes()) })
}

#[test]
fn reads_that_come_while_others_are_in_flight_share_the_next_question() {
    let (mut queries, now) = (queries(), Instant::now());
    let mut first = read(&mut queries, "a", now);
    let asked = queries.next(|| 4, now).unwrap();
    assert_eq!(asked.operations, ["a"]);
    let (mut second, mut third) = (read(&mut queries, "b", now), read(&mut queries, "c", now));
    assert_eq!(queries.next(|| 4, now), None, "answers to the first one may be too old for them");
    assert_eq!(queries.due(), Some(now + HURRY.0), "but they do not wait for ever");

    (0..3).for_each(|from| drop(tell(&mut queries, from, &asked, 5, now)));
    assert_eq!(first.try_recv().unwrap(), found(5, "a"));
    let asked = queries.next(|| 4, now).unwrap();
    assert_eq!(asked.operations, ["b", "c"]);
    (1..4).for_each(|from| drop(tell(&mut queries, from, &asked, 6, now)));
    assert_eq!((second.try_recv().unwrap(), third.try_recv().unwrap()), (found(6, "b"), found(6, "c")));
    assert_eq!(queries.due(), None);
}

#[test]
fn a_question_that_is_not_answered_is_given_up_and_then_nobody_is_asked_for_a_while() {
    let (mut queries, now) = (queries(), Instant::now());
    let mut answer = read(&mut queries, "a", now);
    let asked = queries.next(|| 4, now).unwrap();
    assert_eq!(queries.due(), Some(now + RESULT));
    (0..2).for_each(|from| drop(tell(&mut queries, from, &asked, 5, now)));
    assert_eq!(queries.expire(now + TIMEOUT), []);
    assert_eq!(answer.try_recv().unwrap(), None);

    let later = now + TIMEOUT;
    assert_eq!(read(&mut queries, "b", later).try_recv().unwrap(), None, "it is ordered at once");
    let later = later + REST.0;
    let mut answer = read(&mut queries, "c", later);
    let asked = queries.next(|| 4, later).unwrap();
    (0..3).for_each(|from| drop(tell(&mut queries, from, &asked, 5, later)));
    assert_eq!(answer.try_recv().unwrap(), found(5, "c"));
}

#[test]
fn reads_of_a_client_that_writes_are_ordered_with_its_writes_while_states_differ() {
    let (mut queries, now) = (queries(), Instant::now());
    let _answer = read(&mut queries, "a", now);
    let asked = queries.next(|| 4, now).unwrap();
    let more = [5, 6, 7].map(|seq| tell(&mut queries, u16::try_from(seq).unwrap() - 5, &asked, seq, now));
    assert_eq!(more[2].as_ref().and_then(|query| query.at), Some(Seq::new(7)));
    for (writes, is_asked) in [(true, false), (false, true)] {
        let (caller, mut answer) = oneshot::channel();
        queries.add(Bytes::from_static(b"b"), caller, writes, now);
        assert_eq!(answer.try_recv().is_err(), is_asked);
    }
}

#[test]
fn without_a_strong_quorum_nobody_is_asked() {
    let (mut queries, now) = (queries(), Instant::now());
    let mut answer = read(&mut queries, "a", now);
    assert_eq!(queries.next(|| 2, now), None);
    assert_eq!(answer.try_recv().unwrap(), None);
}

#[test]
fn whoever_does_not_send_a_long_result_is_not_asked_for_the_next_ones() {
    let (mut queries, now) = (queries(), Instant::now());
    let mut answer = read(&mut queries, "a", now);
    let asked = queries.next(|| 4, now).unwrap();
    let Replier::One(silent) = asked.replier else { panic!("one is enough") };
    let long = |query: &Query, shown| {
        let seen = Some(Seen { seq: Seq::new(5), results: vec![shown] });
        Told { number: query.number, at: query.at, seen }
    };
    for from in (0..4).map(ReplicaId::new).filter(|id| *id != silent) {
        let digest = Shown::Digest(Shown::digest_of(b"long"));
        let told = queries.hash(long(&asked, digest));
        assert_eq!(queries.hear(from, told, now), None);
    }
    let later = now + RESULT;
    let again = queries.expire(later);
    let [again] = &again[..] else { panic!("it is asked for again: {again:?}") };
    let Replier::One(other) = again.replier else { panic!("one is enough") };
    assert_ne!(other, silent);
    let told = queries.hash(long(again, Shown::Whole(Bytes::from_static(b"long"))));
    queries.hear(other, told, later);
    assert_eq!(answer.try_recv().unwrap(), found(5, "long"));
    for _ in 0..8 {
        let _answer = read(&mut queries, "b", later);
        let asked = queries.next(|| 4, later).unwrap();
        assert_ne!(asked.replier, Replier::One(silent));
        (0..4).for_each(|from| drop(tell(&mut queries, from, &asked, 5, later)));
    }
}

#[test]
fn reads_beyond_the_limit_of_waiting_reads_are_ordered() {
    let (mut queries, now) = (queries(), Instant::now());
    let _waiting: Vec<_> = (0..WAITING_MAX.0).map(|_| read(&mut queries, "a", now)).collect();
    assert_eq!(read(&mut queries, "a", now).try_recv().unwrap(), None);
    queries.next(|| 4, now).unwrap();
    assert!(read(&mut queries, "a", now).try_recv().is_err(), "the queue has space again");
}

#[test]
fn whoever_sends_a_long_result_just_in_time_is_not_asked_for_the_next_ones() {
    let mut queries = queries();
    let mut now = Instant::now();
    let slow = ReplicaId::new(2);
    let mut delayed = 0;
    for _ in 0..200 {
        let _answer = read(&mut queries, "a", now);
        let asked = queries.next(|| 4, now).unwrap();
        now += Duration::from_millis(1);
        for from in [0, 1, 3, 2].map(ReplicaId::new) {
            let shown = if asked.replier.includes(from) {
                Shown::Whole(Bytes::from_static(b"long"))
            } else {
                Shown::Digest(Shown::digest_of(b"long"))
            };
            if from == slow && asked.replier.includes(slow) {
                now += RESULT - Duration::from_millis(2);
                delayed += 1;
            }
            let seen = Some(Seen { seq: Seq::new(5), results: vec![shown] });
            let told = queries.hash(Told { number: asked.number, at: None, seen });
            queries.hear(from, told, now);
        }
    }
    assert_eq!(delayed, 1);
}

#[test]
fn reads_beyond_the_limit_of_waiting_bytes_are_ordered() {
    let mut queries = queries();
    let now = Instant::now();
    let largest = Bytes::from(vec![0; MAX_REQUEST_BYTES]);
    for _ in 0..WAITING_MAX.1 / largest.len() {
        queries.add(largest.clone(), oneshot::channel().0, false, now);
    }
    assert_eq!(read(&mut queries, "a", now).try_recv(), Ok(None));
    assert_eq!(queries.next(|| 4, now).unwrap().operations.len(), 1, "a question is no larger than a request");
    assert!(read(&mut queries, "a", now).try_recv().is_err(), "the queue has space again");
}
