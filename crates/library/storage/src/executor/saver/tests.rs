//! Saving separately from the execution: what may happen meanwhile, what has to wait, and what survives a crash.
#![allow(clippy::unwrap_used)]

use super::super::tests::{IDENTITY, Shelf, batch, opened};
use super::*;
use crate::checkpoint::DELTAS_MAX;
use crate::executor::{Executor, Opened, Performed};
use crate::{DiskFile, Failure};
use bytes::Bytes;
use std::collections::BTreeSet;
use std::sync::Arc;
use synod_kernel::process::{KeyRange, Transfer};
use synod_kernel::{Completion, ReplicaId, Task};
use synod_state::map::MerkleMap;
use synod_testkit::disk::MemoryDisk;

type ShelfExecutor = Executor<Shelf, MemoryDisk>;

const OPERATIONS: [&[u8]; 4] = [b"a1", b"b2", b"a3", b"c4"];

fn done(executor: &mut ShelfExecutor, task: Task) -> Option<Completion> {
    match executor.carry_out(task).unwrap() {
        Performed::Done(completion) => completion,
        Performed::Save(save) => panic!("{save:?}"),
    }
}

fn asked(executor: &mut ShelfExecutor, task: Task) -> Save {
    match executor.carry_out(task).unwrap() {
        Performed::Save(save) => save,
        Performed::Done(completion) => panic!("{completion:?}"),
    }
}

fn execution(seq: u64) -> Task {
    let operation = OPERATIONS[usize::try_from(seq).unwrap() - 1];
    Task::Execute { seq: Seq::new(seq), batch: batch(seq, operation) }
}

/// Executes a batch and requests a checkpoint after it.
fn advance(executor: &mut ShelfExecutor, seq: u64) -> Save {
    assert!(matches!(done(executor, execution(seq)), Some(Completion::Executed { .. })));
    let seq = Seq::new(seq);
    assert_eq!(done(executor, Task::Seal { seq }), None);
    asked(executor, Task::Checkpoint { seq })
}

fn piece(executor: &mut ShelfExecutor, seq: u64) -> Option<Bytes> {
    let task = Task::ReadChunk { to: ReplicaId::new(1), seq: Seq::new(seq), range: KeyRange::all() };
    match done(executor, task) {
        Some(Completion::ChunkRead { chunk, .. }) => chunk,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_state_is_neither_reported_nor_served_before_it_is_saved() {
    let Opened { mut executor, mut saver, .. } = opened(&MemoryDisk::new());
    let save = advance(&mut executor, 1);
    let expected = executor.service().root();
    (2..=4).for_each(|seq| drop(done(&mut executor, execution(seq))));
    assert_eq!((executor.executed(), piece(&mut executor, 1)), (Seq::new(4), None));
    let completion = executor.saved(saver.save(save).unwrap()).unwrap();
    assert_eq!(completion, Completion::CheckpointTaken { seq: Seq::new(1), state: expected });
    assert!(piece(&mut executor, 1).is_some());
}

/// Requests three checkpoints at once, then saves them until the disk stops after so many operations. Returns the last
/// one that was reported as saved.
fn saved_before(disk: &MemoryDisk, operations: u64) -> u64 {
    let Opened { mut executor, mut saver, .. } = opened(disk);
    disk.stop_after(operations);
    let saves: Vec<Save> = (1..=3).map(|seq| advance(&mut executor, seq)).collect();
    let completions = saves.into_iter().map_while(|save| executor.saved(saver.save(save).ok()?).ok());
    let taken: Vec<u64> = completions
        .map(|completion| match completion {
            Completion::CheckpointTaken { seq, .. } => seq.get(),
            other => panic!("{other:?}"),
        })
        .collect();
    assert!(taken.iter().copied().eq((1..=3).take(taken.len())), "{taken:?}");
    taken.last().copied().unwrap_or(0)
}

#[test]
fn after_a_crash_at_any_operation_what_was_reported_is_there() {
    let roots: Vec<Digest> = {
        let Opened { mut executor, state, .. } = opened(&MemoryDisk::new());
        let executed = (1..=3).map(|seq| {
            done(&mut executor, execution(seq));
            executor.service().root()
        });
        std::iter::once(state).chain(executed).collect()
    };
    let mut outcomes = BTreeSet::new();
    for operations in 0.. {
        let mut disk = MemoryDisk::new();
        let reported = saved_before(&disk, operations);
        disk.power_cut(|_, _| false);
        let Opened { executed, state, .. } = opened(&disk);
        assert!((reported..=3).contains(&executed.get()), "{reported} was reported, {executed} is there");
        assert_eq!(state, roots[usize::try_from(executed.get()).unwrap()]);
        outcomes.insert(reported);
        if reported == 3 {
            break;
        }
    }
    assert!(outcomes.into_iter().eq(0..=3));
}

#[test]
fn what_replaces_the_state_waits_for_what_is_being_saved() {
    let source_disk = MemoryDisk::new();
    let Opened { executor: mut source, saver: mut source_saver, .. } = opened(&source_disk);
    (1..=2).for_each(|seq| drop(done(&mut source, execution(seq))));
    let save = advance(&mut source, 3);
    let completion = source.saved(source_saver.save(save).unwrap()).unwrap();
    let Completion::CheckpointTaken { seq, state: root } = completion else { panic!("{completion:?}") };
    let chunk = piece(&mut source, 3).unwrap();

    let disk = MemoryDisk::new();
    let Opened { mut executor, mut saver, .. } = opened(&disk);
    let save = advance(&mut executor, 1);
    let (from, range, to) = (ReplicaId::new(1), KeyRange::all(), Seq::new(1));
    done(&mut executor, Task::BeginTransfer { seq, root });
    let stored = done(&mut executor, Task::StoreChunk { from, seq, root, range, chunk });
    assert!(matches!(stored, Some(Completion::ChunkStored { transfer: Transfer::Complete, .. })));
    let install = Task::Install { seq, root };
    assert!(!executor.is_ready_for(&install) && !executor.is_ready_for(&Task::Rollback { to }));
    assert!(executor.is_ready_for(&execution(2)));
    executor.saved(saver.save(save).unwrap()).unwrap();
    assert!(executor.is_ready_for(&install) && executor.is_ready_for(&Task::Rollback { to }));

    let save = asked(&mut executor, install);
    assert!(!executor.is_ready_for(&execution(2)) && !executor.is_ready_for(&Task::Release { to: from }));
    assert_eq!(executor.executed(), to);
    let completion = executor.saved(saver.save(save).unwrap()).unwrap();
    assert_eq!(completion, Completion::Installed { seq, state: root });
    assert_eq!((executor.executed(), executor.service().root()), (seq, root));
    done(&mut executor, execution(4));
    drop((executor, saver));
    assert_eq!(opened(&disk).state, root);
}

#[test]
fn a_failed_save_is_final() {
    let disk = MemoryDisk::new();
    let Opened { mut executor, mut saver, .. } = opened(&disk);
    let saves = [1, 2].map(|seq| advance(&mut executor, seq));
    disk.fail_next_sync(".");
    let errors = saves.map(|save| saver.save(save).unwrap_err());
    assert!(matches!(errors[0], ExecutorError::Checkpoint(_)));
    assert_eq!(errors[0], errors[1]);
}

/// Saves the states 1 to 3, of which the last two are changes to the one before.
fn three_saved(disk: &MemoryDisk) -> Opened<Shelf, MemoryDisk> {
    let mut opened = opened(disk);
    for seq in 1..=3 {
        let save = advance(&mut opened.executor, seq);
        opened.executor.saved(opened.saver.save(save).unwrap()).unwrap();
    }
    opened
}

#[test]
fn whichever_checkpoint_is_damaged_the_newest_is_there_after_it_was_replaced() {
    for damaged in 1..=3 {
        let disk = MemoryDisk::new();
        let Opened { executor, mut saver, .. } = three_saved(&disk);
        let expected = executor.service().root();
        let name = format!("checkpoint-{damaged:020}");
        assert!(disk.edit(&name, |bytes| *bytes.last_mut().unwrap() ^= 1));
        let refused = Executor::open(disk.fork(), IDENTITY, Arc::new(Shelf));
        assert!(matches!(refused, Err(ExecutorError::Checkpoint(_))), "{damaged}");
        assert!(saver.replace(Seq::new(damaged)).unwrap());
        assert_eq!(saver.replace(Seq::new(damaged)).unwrap(), damaged == 3, "the others are gone");
        drop((executor, saver));
        let Opened { executed, state, .. } = opened(&disk);
        assert_eq!((executed, state), (Seq::new(3), expected), "{damaged}");
    }
}

#[test]
fn a_checkpoint_that_does_not_fit_on_the_disk_twice_is_left_and_others_are_saved_later() {
    let disk = MemoryDisk::new();
    let Opened { mut executor, mut saver, .. } = three_saved(&disk);
    disk.set_capacity(Some(disk.used()));
    let Err(ExecutorError::Checkpoint(CheckpointError::Disk(error))) = saver.replace(Seq::new(2)) else {
        panic!("the disk is full")
    };
    assert_eq!(error.failure, Failure::Full);
    disk.set_capacity(None);
    let save = advance(&mut executor, 4);
    executor.saved(saver.save(save).unwrap()).unwrap();
    drop((executor, saver));
    assert_eq!(opened(&disk).executed, Seq::new(4));
}

#[test]
#[should_panic(expected = "saved in the order asked")]
fn states_are_not_saved_in_another_order() {
    let Opened { mut executor, mut saver, .. } = opened(&MemoryDisk::new());
    let _first = advance(&mut executor, 1);
    let second = advance(&mut executor, 2);
    drop(executor.saved(saver.save(second).unwrap()));
}

#[test]
#[should_panic(expected = "waits for what is being saved")]
fn a_state_is_not_returned_to_while_one_is_being_saved() {
    let Opened { mut executor, .. } = opened(&MemoryDisk::new());
    let _save = advance(&mut executor, 1);
    drop(executor.carry_out(Task::Rollback { to: Seq::new(1) }));
}

/// A state that makes all earlier ones superfluous.
fn checkpoint(seq: Seq, state: Snapshot) -> Save {
    Save {
        seq,
        state,
        purpose: Purpose::Checkpoint,
        keep_from: seq,
        retired: Vec::new(),
        is_awaited: false,
        purge: None,
    }
}

/// The error of a state that found no space.
fn found_no_space(saved: Result<Saved, ExecutorError>) -> bool {
    matches!(saved, Err(ExecutorError::Checkpoint(CheckpointError::Disk(error))) if error.is_for_want_of_room())
}

#[test]
fn a_state_that_finds_no_space_is_saved_later() {
    let disk = MemoryDisk::new();
    let Opened { mut executor, mut saver, .. } = opened(&disk);
    let saves = [1, 2].map(|seq| advance(&mut executor, seq));
    for save in saves {
        disk.set_capacity(Some(disk.used()));
        assert!(found_no_space(saver.save(save.clone())) && found_no_space(saver.save(save.clone())));
        disk.set_capacity(None);
        executor.saved(saver.save(save).unwrap()).unwrap();
    }
    let root = executor.service().root();
    drop((executor, saver));
    assert_eq!(opened(&disk).state, root);
}

#[test]
fn what_has_changed_is_saved_where_the_whole_state_finds_no_space() {
    let disk = MemoryDisk::new();
    let Opened { mut executor, mut saver, .. } = opened(&disk);
    for seq in 1..=3 {
        let save = advance(&mut executor, seq);
        executor.saved(saver.save(save).unwrap()).unwrap();
    }
    assert!(saver.store.should_rebase(), "the whole is due");
    let (save, used) = (advance(&mut executor, 4), disk.used());
    let fits = |free: &u64| {
        disk.set_capacity(Some(used + free));
        !found_no_space(saver.save(save.clone()))
    };
    assert!((0..).find(fits).is_some_and(|free| free > 0));
    assert!(saver.store.should_rebase(), "it is still due");
    let root = executor.service().root();
    drop((executor, saver));
    assert_eq!(opened(&disk).state, root);
}

#[test]
fn a_disk_may_be_without_space_for_the_whole_state_for_as_long_as_it_likes() {
    let (disk, mut map) = (MemoryDisk::new(), MerkleMap::new());
    (0..100_u8).for_each(|key| drop(map.insert(&[key], &[key; 1000]).unwrap()));
    let mut saver = opened(&disk).saver;
    let mut save = |seq: u64, saver: &mut Saver<MemoryDisk>| {
        map.insert(&[u8::try_from(seq % 10).unwrap()], &seq.to_le_bytes().repeat(100)).unwrap();
        let seq = Seq::new(seq);
        saver.save(checkpoint(seq, map.seal())).unwrap().root
    };
    (1..=40).for_each(|seq| _ = save(seq, &mut saver));
    // What has changed fits, and the whole does not.
    for seq in 41..=400 {
        disk.set_capacity(Some(disk.used() + 60_000));
        save(seq, &mut saver);
    }
    assert!(saver.crowded > 300, "there was never space for the whole");
    disk.set_capacity(None);
    let root = (401..=420).map(|seq| save(seq, &mut saver)).last();
    drop(saver);
    assert_eq!(Some(opened(&disk).state), root);
}

#[test]
fn on_a_disk_that_is_short_of_space_deletions_free_space_at_once() {
    let mut map = MerkleMap::new();
    (0..100_u8).for_each(|key| drop(map.insert(&[key], &[key; 100]).unwrap()));
    let full = map.seal();
    (0..50_u8).for_each(|key| drop(map.remove(&[key])));
    let states = [full, map.seal()];
    let sizes = [Saver::save, Saver::save_compactly].map(|save_second| {
        let mut saver = opened(&MemoryDisk::new()).saver;
        let [first, second] = [1, 2].map(|seq| {
            let (state, seq) = (states[usize::try_from(seq).unwrap() - 1].clone(), Seq::new(seq));
            checkpoint(seq, state)
        });
        saver.save(first).unwrap();
        save_second(&mut saver, second).unwrap();
        saver.store.disk_bytes()
    });
    assert!(sizes[0] > 10_000 && sizes[1] < 6_000, "{sizes:?}");
}

/// A state of so many entries of 1,000 bytes, as the checkpoint at `seq`, for which the one before it has to be kept.
fn shrunk(seq: u64, entries: u8) -> Save {
    let mut map = MerkleMap::new();
    (0..entries).for_each(|key| drop(map.insert(&[key], &[key; 1000]).unwrap()));
    Save { keep_from: Seq::new(seq - 1), ..checkpoint(Seq::new(seq), map.seal()) }
}

#[test]
fn further_deletions_free_space_at_once_after_the_first_ones_were_too_few() {
    let disk = MemoryDisk::new();
    let mut saver = opened(&disk).saver;
    saver.save_compactly(shrunk(1, 100)).unwrap();
    disk.set_capacity(Some(disk.used() + 20_000));
    saver.save_compactly(shrunk(2, 50)).unwrap();
    assert!(saver.newest_bytes() > 100_000, "there is no space for half of the state");
    saver.save_compactly(shrunk(3, 10)).unwrap();
    assert!(saver.newest_bytes() < 20_000, "{}", saver.newest_bytes());
}

#[test]
fn a_checkpoint_gets_the_space_of_those_that_are_no_longer_needed() {
    let disk = MemoryDisk::new();
    let mut saver = opened(&disk).saver;
    saver.save_compactly(shrunk(1, 100)).unwrap();
    saver.save_compactly(shrunk(2, 10)).unwrap();
    disk.set_capacity(Some(disk.used()));
    let root = saver.save_compactly(shrunk(3, 20)).unwrap().root;
    assert_eq!(saver.store.sequences().collect::<Vec<_>>(), [2, 3]);
    drop(saver);
    assert_eq!(opened(&disk).state, root);
}

/// The states 1 to `count`: of some entries a few change each time, one is added, and one is removed.
fn changing(entries: u8, bytes: usize, count: u64) -> Vec<(Seq, Snapshot)> {
    let mut map = MerkleMap::new();
    (0..entries).for_each(|key| drop(map.insert(&[key], &vec![key; bytes]).unwrap()));
    let mut state = |seq: u64| {
        let at = u8::try_from(seq * 37 % u64::from(entries)).unwrap();
        map.insert(&[at], &seq.to_le_bytes().repeat(bytes / 8)).unwrap();
        map.insert(&[at, 1], &seq.to_le_bytes()).unwrap();
        map.remove(&[(at + 7) % entries, 1]);
        (Seq::new(seq), map.seal())
    };
    (1..=count).map(&mut state).collect()
}

#[test]
fn a_large_state_is_written_in_parts_while_changes_are_saved() {
    let disk = MemoryDisk::new();
    let mut saver = opened(&disk).saver.with_part_bytes(5_000);
    let (mut unfinished, mut idle) = (0, 0);
    for (seq, state) in changing(100, 1000, 400) {
        let before = disk.counters().bytes_written;
        let root = saver.save(checkpoint(seq, state)).unwrap().root;
        let saved = disk.counters().bytes_written - before;
        assert!(saved < 3_000 || seq == Seq::new(1), "only what has changed is saved: {saved}");
        saver.store.protect().unwrap();
        let saved = disk.counters().bytes_written;
        saver.renew().unwrap();
        unfinished += u32::from(saver.renewal.is_some());
        idle += u32::from(disk.counters().bytes_written == saved);
        assert!(saver.store.newest_bytes() < 250_000, "the changes are as large as the state at most");
        let found = opened(&disk.fork());
        assert_eq!((found.executed, found.state), (seq, root));
    }
    assert!(unfinished > 50 && idle > 50, "{unfinished} {idle}");
}

#[test]
fn a_state_that_hardly_changes_takes_few_files_however_large_it_is() {
    let disk = MemoryDisk::new();
    let mut saver = opened(&disk).saver.with_part_bytes(100);
    let mut map = MerkleMap::new();
    (0..200_u8).for_each(|key| drop(map.insert(&[key], &[key; 1000]).unwrap()));
    for seq in 1..=400_u64 {
        map.insert(b"changing", &seq.to_le_bytes()).unwrap();
        saver.save(checkpoint(Seq::new(seq), map.seal())).unwrap();
        saver.renew().unwrap();
        let names = disk.list().unwrap();
        let parity = names.iter().filter(|name| name.starts_with("parity-")).count();
        let files = names.len() - parity;
        assert!(files < 4 * DELTAS_MAX && parity <= files, "{files} files and {parity} with parity after {seq}");
    }
}

#[test]
fn a_crash_at_any_operation_while_a_large_state_is_written_loses_nothing() {
    let states = changing(8, 600, 30);
    for operations in 0.. {
        let mut disk = MemoryDisk::new();
        let mut saver = opened(&disk).saver.with_part_bytes(700);
        disk.stop_after(operations);
        let mut reported = 0;
        for (seq, state) in &states {
            let Ok(saved) = saver.save(checkpoint(*seq, state.clone())) else { break };
            reported = saved.seq.get();
            if saver.renew().is_err() {
                break;
            }
        }
        drop(saver);
        disk.power_cut(|_, sector| (sector ^ operations).is_multiple_of(3));
        let Opened { executed, state, .. } = opened(&disk);
        assert!((reported..=reported + 1).contains(&executed.get()), "{reported} was reported, {executed} is there");
        let expected = states.iter().find(|(seq, _)| *seq == executed).map(|(_, state)| state.root());
        assert!(expected.is_none_or(|expected| expected == state), "operation {operations}");
        if reported == 30 {
            assert!(operations > 100);
            break;
        }
    }
}

#[test]
fn a_large_state_that_finds_no_space_is_tried_again_later() {
    let disk = MemoryDisk::new();
    let mut saver = opened(&disk).saver.with_part_bytes(5_000);
    let states = changing(100, 1000, 400);
    let mut largest = 0;
    for (seq, state) in &states {
        // After the first states there is space for changes only, and then for everything again.
        disk.set_capacity((100..350).contains(&seq.get()).then(|| disk.used() + 4_000));
        saver.save(checkpoint(*seq, state.clone())).unwrap();
        saver.renew().unwrap();
        assert!(saver.renewal.is_some() || !disk.list().unwrap().contains(&"checkpoint.tmp".to_owned()), "{seq}");
        largest = largest.max(saver.newest_bytes());
    }
    assert!(largest > 300_000 && saver.newest_bytes() < 250_000, "{largest} {}", saver.newest_bytes());
    drop(saver);
    assert_eq!(opened(&disk).state, states[399].1.root());
}

#[test]
fn a_large_state_that_is_being_written_frees_space_for_changes() {
    let disk = MemoryDisk::new();
    let mut saver = opened(&disk).saver.with_part_bytes(5_000);
    let mut states = changing(100, 1000, 400).into_iter();
    while disk.open("checkpoint.tmp").map_or(0, |file| file.length().unwrap()) < 10_000 {
        let (seq, state) = states.next().expect("a full checkpoint is written soon");
        saver.save(checkpoint(seq, state)).unwrap();
        saver.renew().unwrap();
    }
    let (seq, state) = states.next().unwrap();
    disk.set_capacity(Some(disk.used()));
    let root = saver.save(checkpoint(seq, state)).unwrap().root;
    drop(saver);
    assert_eq!(opened(&disk).state, root);
}

#[test]
fn a_large_state_is_not_written_again_while_it_only_grows() {
    let mut saver = opened(&MemoryDisk::new()).saver;
    let (mut map, value) = (MerkleMap::new(), vec![0; 1 << 20]);
    let mut files_after = |seq: u8, written: u8| {
        (0..3).for_each(|key| drop(map.insert(&[written, key], &[&value, &[seq][..]].concat()).unwrap()));
        saver.save(checkpoint(Seq::new(seq.into()), map.seal())).unwrap();
        saver.renew().unwrap();
        saver.store.sequences().count()
    };
    (1..=6).for_each(|seq| assert_eq!(files_after(seq, seq), usize::from(seq)));
    assert!((7..=14).any(|seq| files_after(seq, 1) <= 2), "but it is when much was overwritten");
}

#[test]
fn damage_is_still_damage_when_its_repair_fails() {
    let disk = MemoryDisk::new();
    let mut saver = opened(&disk).saver;
    let (seq, state) = changing(8, 600, 1).remove(0);
    saver.save(checkpoint(seq, state)).unwrap();
    saver.renew().unwrap();
    drop(saver);
    let file = disk.list().unwrap().into_iter().find(|name| name.starts_with("checkpoint-0")).unwrap();
    disk.edit(&file, |bytes| bytes[1000] ^= 1);
    disk.fail_next_sync(&file);
    let error = Executor::open(disk, IDENTITY, Arc::new(Shelf)).map(drop).unwrap_err();
    assert!(matches!(error, ExecutorError::Checkpoint(CheckpointError::Damaged { .. })), "{error}");
}

#[test]
fn the_files_of_a_state_that_has_shrunk_go_within_the_checkpoints_that_the_saver_asks_for() {
    let disk = MemoryDisk::new();
    let (mut saver, mut map) = (opened(&disk).saver, MerkleMap::new());
    (0..20_u8).for_each(|key| drop(map.insert(&[key], &vec![key; 1 << 20])));
    let mut save = |seq: u64, map: &MerkleMap| {
        let save = Save { keep_from: Seq::new(seq - 1), ..checkpoint(Seq::new(seq), map.seal()) };
        let saved = saver.save(save).unwrap();
        saver.renew().unwrap();
        saved.is_shrinking
    };
    assert!(!save(1, &map) && disk.used() > 20 << 20);
    (4..20).for_each(|key| drop(map.remove(&[key])));
    assert!((1..20).contains(&(2..).take_while(|seq| save(*seq, &map)).count()));
    assert!(disk.used() < 6 << 20, "{}", disk.used());
}
