//! Properties of the service besides sessions: one digest for everything, any batch can be executed, results are
//! bounded.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::Refusal;
use crate::fixture::{ALICE, BOB, Counter, ask, ask_as, body, count, refusal, run, service};
use alloc::vec;
use std::sync::Mutex;

#[test]
fn the_null_batch_leaves_the_root() {
    let mut service = service();
    for seq in 1..=3 {
        let before = service.root();
        assert_eq!(service.execute(Seq::new(seq), &Batch::null()), []);
        assert_eq!(service.root(), before);
        run(&mut service, 10 + seq, &ask(1, seq, &[b"x"]));
        assert_ne!(service.root(), before);
    }
}

#[test]
fn the_digest_covers_sessions() {
    let roots =
        [ask(1, 1, &[b"x"]), ask(1, 2, &[b"x"]), ask(2, 1, &[b"x"]), ask_as(BOB, 1, 1, &[b"x"])].map(|request| {
            let mut service = service();
            run(&mut service, 1, &request);
            assert_eq!(count(&service), 1, "the machine is in the same state each time");
            service.root()
        });
    let distinct: alloc::collections::BTreeSet<Digest> = roots.into_iter().collect();
    assert_eq!(distinct.len(), roots.len());
}

#[test]
fn the_digest_covers_the_machine() {
    let mut service = service();
    run(&mut service, 1, &ask(1, 1, &[b"x"]));
    let mut map = service.seal().to_map();
    Space::new(&mut map).insert(b"count", b"another").unwrap();
    assert_ne!(Service::restore(Arc::new(Counter), map).root(), service.root());
}

#[test]
fn a_clone_is_a_state_to_return_to() {
    let mut service = service();
    run(&mut service, 1, &ask(1, 1, &[b"x"]));
    let kept = service.clone();
    let root = service.root();
    run(&mut service, 2, &ask(1, 2, &[b"x"]));
    assert_ne!(service.root(), root);
    assert_eq!((kept.root(), count(&kept)), (root, 1));
}

#[test]
fn outcomes_come_in_the_order_of_the_requests() {
    let mut service = service();
    let requests = vec![ask(1, 2, &[b"x"]), ask_as(BOB, 3, 1, &[b"x"]), ask(1, 0, &[b"x"]), ask(1, 1, &[b"x"])];
    let keys: Vec<_> = requests.iter().map(Request::key).collect();
    let outcomes = service.execute(Seq::new(1), &Batch::new(requests));
    assert_eq!(outcomes.iter().map(|outcome| outcome.request).collect::<Vec<_>>(), keys);
    let executed: Vec<bool> = outcomes.iter().map(|outcome| refusal(outcome).is_none()).collect();
    assert_eq!(executed, [true, true, false, true]);
}

/// Records the contexts with which it is called.
struct ContextLog(Mutex<Vec<Context>>);

impl StateMachine for ContextLog {
    fn apply(&self, _: &mut Space<'_>, context: &Context, _: &Bytes) -> Bytes {
        self.0.lock().unwrap().push(*context);
        Bytes::new()
    }
}

#[test]
fn operations_are_told_whose_they_are_and_where_they_stand() {
    let mut service = Service::new(Arc::new(ContextLog(Mutex::default())));
    let batch = vec![ask(1, 1, &[b"a", b"b"]), ask(1, 0, &[b"refused"]), ask_as(BOB, 1, 1, &[b"c"])];
    service.execute(Seq::new(7), &Batch::new(batch));
    let seen = service.machine().0.lock().unwrap();
    let seen: Vec<_> = seen.iter().map(|context| (context.client, context.seq.get(), context.index)).collect();
    assert_eq!(seen, [(ALICE, 7, 0), (ALICE, 7, 1), (BOB, 7, 2)]);
}

#[test]
fn one_operation_may_fill_the_largest_result_there_is() {
    let mut service = service();
    assert_eq!(run(&mut service, 1, &ask(1, 1, &[b"room"])).result.len(), MAX_RESULT_BYTES);
}

#[test]
fn every_operation_has_space_for_a_result_even_if_one_takes_all_it_can() {
    let mut service = service();
    let outcome = run(&mut service, 1, &ask(1, 1, &[b"room".as_slice(); MAX_OPERATIONS]));
    assert_eq!(outcome.result.len(), MAX_RESULT_BYTES);
    let ReplyBody::Executed(results) = body(&outcome) else { panic!("executed") };
    assert!(results[1..].iter().all(|result| result.len() == MIN_RESULT_ROOM));
}

#[test]
fn a_machine_that_exceeds_the_size_limit_costs_its_client_the_results_only() {
    let mut service = service();
    let request = ask(1, 1, &[b"x", b"greedy", b"x", b"greedy", b"x"]);
    let outcome = run(&mut service, 4, &request);
    assert_eq!(refusal(&outcome), Some(Refusal::ResultForgotten { seq: Seq::new(4) }));
    assert_eq!(count(&service), 5, "the request is executed whole");
    assert_eq!(outcome.fate, ExecutionOutcome::Executed);
    assert_eq!(run(&mut service, 5, &request), Executed { fate: ExecutionOutcome::Repeated, ..outcome });
}

#[test]
fn the_results_of_a_batch_are_bounded_and_nobody_is_left_without_space() {
    let mut service = service();
    let requests: Vec<Request> = (1..=sessions::WINDOW).map(|id| ask(1, id, &[b"room"])).collect();
    let outcomes = service.execute(Seq::new(1), &Batch::new(requests));
    let sizes: Vec<usize> = outcomes.iter().map(|outcome| outcome.result.len()).collect();
    assert_eq!(sizes.iter().sum::<usize>(), ROOM_PER_BATCH + sizes.len() * ROOM_PER_REQUEST);
    assert_eq!(sizes[0], MAX_RESULT_BYTES);
    assert_eq!(sizes.last(), Some(&ROOM_PER_REQUEST));
    assert!(outcomes.iter().all(|outcome| refusal(outcome).is_none()));
}

/// Writes one entry. `abort` undoes that and has a result all the same; `refuse` writes another with too long a key.
struct Careful;

impl StateMachine for Careful {
    fn apply(&self, space: &mut Space<'_>, _: &Context, operation: &Bytes) -> Bytes {
        space.set(b"key", operation);
        match operation.as_ref() {
            b"abort" => space.abort(),
            b"refuse" => space.set(&[0; crate::MAX_SPACE_KEY_BYTES + 1], b""),
            _ => assert_eq!(space.refused(), None),
        }
        operation.clone()
    }
}

#[test]
fn an_operation_that_aborts_changes_nothing_and_has_its_result() {
    let mut service = Service::new(Arc::new(Careful));
    let request = ask(1, 1, &[b"first", b"abort"]);
    let outcome = service.execute(Seq::new(1), &Batch::new(vec![request])).pop().unwrap();
    assert_eq!(body(&outcome), ReplyBody::Executed(vec![Bytes::from("first"), Bytes::from("abort")]));
    assert_eq!(Space::new(&mut service.seal().to_map()).get(b"key").unwrap(), "first");
}

#[test]
fn an_operation_whose_write_is_refused_changes_nothing_and_has_no_result() {
    let mut service = Service::new(Arc::new(Careful));
    let request = ask(1, 1, &[b"first", b"refuse"]);
    let outcome = service.execute(Seq::new(1), &Batch::new(vec![request])).pop().unwrap();
    assert_eq!(refusal(&outcome), Some(Refusal::ResultForgotten { seq: Seq::new(1) }));
    assert_eq!(Space::new(&mut service.seal().to_map()).get(b"key").unwrap(), "first");
}

/// Writes unless it is told to read.
struct Obedient;

impl StateMachine for Obedient {
    fn apply(&self, space: &mut Space<'_>, _: &Context, operation: &Bytes) -> Bytes {
        match operation.as_ref() {
            b"read" => drop(space.get(b"key").cloned()),
            b"abort" => {
                space.set(b"key", b"");
                space.abort();
            }
            _ => space.set(b"key", operation),
        }
        Bytes::new()
    }
}

#[test]
fn a_batch_that_only_reads_has_written_nothing() {
    let mut service = Service::new(Arc::new(Obedient));
    let mut written = |seq, operations: &[&'static [u8]]| {
        service.execute(Seq::new(seq), &Batch::new(vec![ask(1, seq, operations)]));
        service.written().get()
    };
    assert_eq!(written(1, &[b"read"]), 0);
    assert_eq!(written(2, &[b"read", b"write", b"read"]), 2);
    assert_eq!(written(3, &[b"read"]), 2);
    assert_eq!(written(4, &[b"abort"]), 2);
    assert_eq!(written(5, &[b"write"]), 5);
}

/// Writes as many entries as its operation says, counts that as work, and aborts. Returns the work before.
struct Wasteful;

impl StateMachine for Wasteful {
    fn apply(&self, space: &mut Space<'_>, _: &Context, operation: &Bytes) -> Bytes {
        let (before, entries) = (space.work(), core::str::from_utf8(operation).unwrap().parse::<u64>().unwrap());
        for entry in 0..entries {
            space.set(&entry.to_be_bytes(), operation);
            space.remove(&(entry / 2).to_be_bytes());
        }
        space.count_work(entries);
        space.abort();
        before.to_string().into()
    }
}

#[test]
fn an_operation_is_undone_however_much_it_has_written() {
    let mut map = MerkleMap::new();
    (0..3000_u64).step_by(3).for_each(|entry| Space::new(&mut map).set(&entry.to_be_bytes(), b"old"));
    let entries = |map: &MerkleMap| map.prefix(&[1]).map(|(key, value)| (key.clone(), value.clone())).collect();
    let before: Vec<(Bytes, Bytes)> = entries(&map);
    let mut service = Service::restore(Arc::new(Wasteful), map);
    service.execute(Seq::new(1), &Batch::new(vec![ask(1, 1, &[b"5000", b"3", b"1025"])]));
    assert!(entries(service.seal().map()) == before);
}

#[test]
fn work_is_counted_for_each_client_and_batch_and_a_read_has_none_left() {
    let mut service = Service::new(Arc::new(Wasteful));
    let requests = vec![ask(1, 1, &[b"5", b"2"]), ask_as(BOB, 1, 1, &[b"9"]), ask(1, 2, &[b"0"])];
    let mut outcomes = service.execute(Seq::new(1), &Batch::new(requests));
    outcomes.extend(service.execute(Seq::new(2), &Batch::new(vec![ask(1, 3, &[b"0"])])));
    let told = |texts: &[&'static str]| ReplyBody::Executed(texts.iter().copied().map(Bytes::from).collect());
    let bodies: Vec<ReplyBody> = outcomes.iter().map(body).collect();
    assert_eq!(bodies, [told(&["0", "5"]), told(&["0"]), told(&["7"]), told(&["0"])]);
    let apply: &mut Apply<'_, Wasteful> = &mut |machine, space, context, it| Some(machine.apply(space, context, it));
    let read = service.read_by(outcomes[0].request.client, Seq::new(2), &Bytes::from("0"), apply);
    assert_eq!(read, Some(u64::MAX.to_string().into()));
}
