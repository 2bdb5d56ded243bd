//! An operation that panics changes nothing, counts as executed once, and has the same result on every replica.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::executor::tests::{IDENTITY, requested};
use crate::executor::{Executor, Opened, SerialExecutor};
use bytes::Bytes;
use std::sync::{Arc, Once};
use synod_kernel::plain;
use synod_kernel::process::{KeyRange, Recalled};
use synod_kernel::{Completion, Digest, ExecutionOutcome, ReplicaId, Task};
use synod_state::{Context, Refusal, ReplyBody, Resolution, Space};
use synod_testkit::disk::MemoryDisk;

/// Stores an operation under its first byte, and returns the previous value. Panics at an exclamation mark, after it
/// has overwritten everything.
struct Fragile;

impl StateMachine for Fragile {
    fn apply(&self, space: &mut Space<'_>, _: &Context, operation: &Bytes) -> Bytes {
        let before = space.insert(&operation[..1], operation).unwrap().unwrap_or_default();
        if operation.ends_with(b"!") {
            let keys: Vec<Vec<u8>> = space.range(&[], None).map(|(key, _)| key.to_vec()).collect();
            keys.iter().for_each(|key| drop(space.remove(key)));
            space.insert(b"new", b"new").unwrap();
            space.insert(&operation[..1], b"again").unwrap();
            panic!("cannot\nstand {operation:?}");
        }
        before
    }
}

type Replica = SerialExecutor<Fragile, MemoryDisk>;

fn open(disk: &MemoryDisk) -> (Replica, Digest) {
    // As in the panic hook of a program. Other panics are reported as usual.
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let report = panic::take_hook();
        panic::set_hook(Box::new(move |panic| {
            if !is_service_panic(panic) {
                report(panic)
            }
        }));
    });
    let Opened { executor, saver, state, .. } = Executor::open(disk.clone(), IDENTITY, Arc::new(Fragile)).unwrap();
    (SerialExecutor::new(executor, saver), state)
}

fn execute(replica: &mut Replica, seq: u64, batch: Batch) -> Executed {
    match replica.carry_out(Task::Execute { seq: Seq::new(seq), batch }).unwrap() {
        Some(Completion::Executed { mut outcomes, .. }) => outcomes.pop().unwrap(),
        other => panic!("{other:?}"),
    }
}

fn value(replica: &Replica, key: &[u8]) -> Option<Bytes> {
    Space::new(&mut replica.service().seal().to_map()).get(key).cloned()
}

fn body(outcome: &Executed) -> ReplyBody {
    plain::decode::<Resolution>(outcome.result.clone()).unwrap().body
}

fn checkpoint(replica: &mut Replica, seq: u64) -> Digest {
    let seq = Seq::new(seq);
    replica.carry_out(Task::Seal { seq }).unwrap();
    match replica.carry_out(Task::Checkpoint { seq }).unwrap() {
        Some(Completion::CheckpointTaken { state, .. }) => state,
        other => panic!("{other:?}"),
    }
}

#[test]
fn what_panics_in_a_bundle_is_undone_and_the_others_are_executed() {
    let (mut replica, _) = open(&MemoryDisk::new());
    execute(&mut replica, 1, requested(1, &[b"a1", b"b1"]));
    assert_eq!(replica.take_panic(), None);
    let bundle = requested(2, &[b"a2", b"b!", b"c2", b"d!", b"b3"]);
    let outcome = execute(&mut replica, 2, bundle.clone());
    assert_eq!((outcome.fate, body(&outcome)), {
        let refusal = Refusal::ResultForgotten { seq: Seq::new(2) };
        (ExecutionOutcome::Executed, ReplyBody::Refused(refusal))
    });
    let values = [b"a", b"b", b"c", b"d", b"n"].map(|key| value(&replica, key));
    assert_eq!(
        values.map(|value| value.map(|value| value.to_vec())),
        [Some(b"a2".to_vec()), Some(b"b3".to_vec()), Some(b"c2".to_vec()), None, None]
    );
    let told = replica.take_panic().unwrap();
    assert_eq!((told.seq.get(), told.count, told.index), (2, 2, 1));
    assert_eq!(told.message, "cannot stand b\"b!\"");
    assert!(told.place.as_ref().unwrap().contains("panics/tests.rs:"), "{told}");
    assert_eq!(replica.take_panic(), None, "it is told once");

    let root = replica.service().root();
    let again = execute(&mut replica, 3, bundle.clone());
    assert_eq!(again, Executed { fate: ExecutionOutcome::Repeated, ..outcome.clone() });
    assert_eq!(replica.service().recall(&bundle.requests()[0]), Recalled::Executed(again));
    assert_eq!((replica.service().root(), replica.take_panic()), (root, None), "it happens once");
}

#[test]
fn a_replica_that_executes_again_or_fetches_the_state_comes_to_the_same() {
    let batches: [Batch; 3] = [requested(1, &[b"a1"]), requested(2, &[b"a2", b"b!"]), requested(3, &[b"a!"])];
    let disk = MemoryDisk::new();
    let (mut replica, _) = open(&disk);
    execute(&mut replica, 1, batches[0].clone());
    checkpoint(&mut replica, 1);
    let first = [2, 3].map(|seq| execute(&mut replica, seq, batches[usize::try_from(seq).unwrap() - 1].clone()));
    drop(replica);

    let (mut replica, _) = open(&disk);
    assert_eq!(replica.executed(), Seq::new(1), "the rest is in the log only");
    let again = [2, 3].map(|seq| execute(&mut replica, seq, batches[usize::try_from(seq).unwrap() - 1].clone()));
    assert_eq!(again, first);
    let (seq, root) = (Seq::new(3), checkpoint(&mut replica, 3));

    let (mut fetching, _) = open(&MemoryDisk::new());
    let (from, range) = (ReplicaId::new(1), KeyRange::all());
    let read = replica.carry_out(Task::ReadChunk { to: from, seq, range: range.clone() }).unwrap();
    let Some(Completion::ChunkRead { chunk: Some(chunk), .. }) = read else { panic!("{read:?}") };
    fetching.carry_out(Task::BeginTransfer { seq, root }).unwrap();
    fetching.carry_out(Task::StoreChunk { from, seq, root, range, chunk }).unwrap();
    fetching.carry_out(Task::Install { seq, root }).unwrap();
    let repeated = execute(&mut fetching, 4, batches[2].clone());
    assert_eq!(repeated, Executed { fate: ExecutionOutcome::Repeated, ..first[1].clone() });
    assert_eq!(execute(&mut replica, 4, batches[2].clone()), repeated);
    assert_eq!(fetching.service().root(), replica.service().root());
}

/// The same service with a result for operations that panic.
struct Answering;

impl StateMachine for Answering {
    fn apply(&self, space: &mut Space<'_>, context: &Context, operation: &Bytes) -> Bytes {
        Fragile.apply(space, context, operation)
    }

    fn after_panic(&self) -> Option<Bytes> {
        Some(Bytes::from_static(b"sorry"))
    }
}

#[test]
fn a_service_may_name_the_result_of_an_operation_that_panicked() {
    let mut service = Service::new(Arc::new(Answering));
    let (mut outcomes, panic) = super::execute(&mut service, Seq::new(1), &requested(1, &[b"a1", b"b!", b"a2"]));
    assert_eq!(panic.unwrap().index, 1);
    let results = [&b""[..], b"sorry", b"a1"].map(Bytes::from_static);
    assert_eq!(body(&outcomes.pop().unwrap()), ReplyBody::Executed(results.to_vec()));
    assert_eq!(Space::new(&mut service.seal().to_map()).range(&[], None).count(), 1);
}

/// Panics in the middle of its migration.
struct Unmigratable;

impl StateMachine for Unmigratable {
    fn apply(&self, _: &mut Space<'_>, _: &Context, _: &Bytes) -> Bytes {
        Bytes::new()
    }

    fn migrate(&self, space: &mut Space<'_>, _: Option<&ServiceName>) -> bool {
        space.set(b"half", b"done");
        panic!("cannot migrate");
    }
}

#[test]
fn a_migration_that_panics_has_failed() {
    assert!(!migrate(&Unmigratable, &mut Space::new(&mut synod_state::map::MerkleMap::new()), None));
}
