//! States on a simulated disk with tiny files and caches, against an executor that keeps its state in memory.
#![allow(clippy::unwrap_used)]

use crate::executor::tests::IDENTITY;
use crate::executor::tests::cluster::{WORKER, cluster, public};
use crate::{Disk, Executor, ExecutorError, Inspected, Opened, Performed, RECORDS_PREFIX, Saver, StateOptions};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use synod_kernel::process::{KeyRange, Transfer};
use synod_kernel::signature::Author;
use synod_kernel::{Batch, ClientId, Completion, Digest, Domain, Epoch, Faults, Membership, ReplicaId, Request};
use synod_kernel::{RequestId, Seq, SessionId, Task};
use synod_state::map::stored::{InStore, Layout};
use synod_state::map::{Assembler, fetch};
use synod_state::{Context, Space, StateMachine};
use synod_testkit::disk::MemoryDisk;
use synod_testkit::symbolic::Referee;

const KEYS: u16 = 600;
const PUT: u8 = 0;
const DELETE: u8 = 1;
const COUNT: u8 = 2;

/// An operation names what to do, with every how manyth key, and a byte for the values.
#[derive(Debug)]
struct Keys;

impl StateMachine for Keys {
    fn apply(&self, space: &mut Space<'_>, _: &Context, operation: &Bytes) -> Bytes {
        let keys = (u16::from(operation[2] % operation[1])..KEYS).step_by(operation[1].into()).map(u16::to_be_bytes);
        match operation[0] {
            PUT => keys.for_each(|key| space.set(&key, &[operation[2]; 100])),
            DELETE => keys.for_each(|key| drop(space.remove(&key))),
            // A service may catch what unwinds.
            _ => drop(catch_unwind(AssertUnwindSafe(|| space.range(&[], None).count()))),
        }
        Bytes::new()
    }
}

fn options(memory_bytes: usize) -> StateOptions {
    let layout =
        Layout { bucket_bytes: 400, memory_bytes, layer_bytes: 60_000, obsolete_percent: 75, slack_bytes: 4096 };
    StateOptions { layout, cache_bytes: 2000, file_bytes: 8192, window: 2 }
}

fn batch(request: u64, operation: [u8; 3]) -> Batch {
    let client = ClientId::new(public(WORKER));
    let signer = Referee::new(0, Membership::new(4, Faults::Byzantine(1)).unwrap(), [client]);
    let (domain, signer) =
        (Domain { cluster: Digest::ZERO, epoch: Epoch::new(0) }, signer.signer(Author::Client(client)));
    let operations = vec![Bytes::copy_from_slice(&operation)];
    let request = Request::sign(SessionId::new(1), RequestId::new(request), operations, &domain, &signer);
    Batch::new(vec![request.unwrap()])
}

struct Replica {
    executor: Executor<Keys, MemoryDisk>,
    saver: Saver<MemoryDisk>,
}

impl Replica {
    fn open(disk: &MemoryDisk, memory_bytes: usize) -> Result<Self, ExecutorError> {
        let opened = Executor::open_within(disk.clone(), IDENTITY, Arc::new(Keys), options(memory_bytes));
        opened.map(|Opened { executor, saver, .. }| Self {
            executor: executor.with_chunk_bytes(2000),
            saver: saver.with_part_bytes(2000),
        })
    }

    fn filled(disk: &MemoryDisk, memory_bytes: usize) -> Self {
        let mut replica = Self::open(disk, memory_bytes).unwrap();
        replica.step([PUT, 1, 0]).unwrap();
        replica
    }

    fn perform(&mut self, task: Task) -> Result<Option<Completion>, ExecutorError> {
        match self.executor.carry_out(task)? {
            Performed::Done(completion) => Ok(completion),
            Performed::Save(save) => self.executor.saved(self.saver.save(save)?).map(Some),
        }
    }

    fn execute(&mut self, operation: [u8; 3]) -> Result<Seq, ExecutorError> {
        let seq = self.executor.executed().next();
        self.perform(Task::Execute { seq, batch: batch(seq.get(), operation) }).map(|_| seq)
    }

    /// Executes an operation, and takes a checkpoint.
    fn step(&mut self, operation: [u8; 3]) -> Result<(), ExecutorError> {
        let seq = self.execute(operation)?;
        for task in [Task::Seal { seq }, Task::Checkpoint { seq }, Task::Discard { before: seq }] {
            self.perform(task)?;
        }
        self.saver.renew()
    }

    fn root(&self) -> Digest {
        self.executor.service().root()
    }

    fn is_stored(&self) -> bool {
        self.executor.service().seal().map().is_stored()
    }

    /// Fetches and installs a peer's checkpoint, and returns the bytes that the peer has sent.
    fn fetch(&mut self, peer: &mut Self, seq: Seq, mut meanwhile: impl FnMut(&mut Self)) -> usize {
        let (root, from, mut sent) = (peer.executor.checkpoint_digest(seq).unwrap(), ReplicaId::new(1), 0);
        let mut task = Task::BeginTransfer { seq, root };
        while let Some(Completion::TransferBegun { transfer, .. } | Completion::ChunkStored { transfer, .. }) =
            self.perform(task).unwrap()
        {
            task = match transfer {
                Transfer::Missing(mut ranges) => {
                    let range = ranges.remove(0);
                    let read = peer.perform(Task::ReadChunk { to: from, seq, range: range.clone() }).unwrap();
                    let Some(Completion::ChunkRead { chunk: Some(chunk), .. }) = read else { panic!("{read:?}") };
                    sent += chunk.len();
                    meanwhile(peer);
                    Task::StoreChunk { from, seq, root, range, chunk }
                }
                Transfer::Complete => Task::Install { seq, root },
                Transfer::Refused => panic!("a correct peer was refused"),
            };
        }
        assert_eq!(self.root(), root);
        sent
    }
}

fn work(step: u8) -> [u8; 3] {
    [if step % 4 == 3 { DELETE } else { PUT }, 7 + step % 5, step]
}

/// The roots after the first so many steps of [`work`] on a filled state, from an executor without a disk for its
/// state.
fn roots(steps: u8) -> Vec<Digest> {
    let Opened { executor, saver, state, .. } = Executor::open(MemoryDisk::new(), IDENTITY, Arc::new(Keys)).unwrap();
    let (mut oracle, operations) =
        (Replica { executor, saver }, [[PUT, 1, 0]].into_iter().chain((1..=steps).map(work)));
    [state].into_iter().chain(operations.map(|it| oracle.execute(it).map(|_| oracle.root()).unwrap())).collect()
}

fn record_files(disk: &MemoryDisk) -> Vec<String> {
    disk.list().unwrap().into_iter().filter(|name| name.starts_with("records-0")).collect()
}

/// Flips a bit in a value of a filled state. Other bytes may belong to a branch that is obsolete.
#[allow(clippy::ptr_arg)]
fn flip_in_value(bytes: &mut Vec<u8>) {
    let value = bytes.windows(100).position(|window| window == [0; 100]).unwrap();
    bytes[value + 50] ^= 4;
}

fn cut_power(disk: &mut MemoryDisk, survival: u64) {
    disk.power_cut(|name, sector| {
        survival == 0 || survival > 1 && !(sector / 512 + name.len() as u64 + survival).is_multiple_of(3)
    });
}

/// A filled replica that counts its earlier checkpoints, with a budget of so many halves of its state.
fn counting(disk: &MemoryDisk, halves: usize) -> Replica {
    let bytes = Replica::filled(&MemoryDisk::new(), usize::MAX).executor.service().seal().map().memory_bytes();
    let mut replica = Replica::filled(disk, bytes * halves / 2);
    replica.saver.count_earlier_checkpoints();
    replica
}

#[test]
fn a_state_moves_to_the_disk_when_it_exceeds_its_budget_together_with_its_earlier_checkpoints() {
    // The same values are written again, and take memory all the same.
    for (every, steps_in_memory) in [(1, 2), (20, 12)] {
        let disk = MemoryDisk::new();
        let mut replica = counting(&disk, 7);
        let steps = (0..12).filter(|_| replica.step([PUT, every, 0]).is_ok() && !replica.is_stored()).count();
        assert_eq!(steps, steps_in_memory, "a {every}th of the keys changes");
        let root = replica.root();
        drop(replica);
        assert_eq!(Replica::open(&disk, usize::MAX).unwrap().root(), root);
    }
}

#[test]
fn a_checkpoint_counts_for_as_long_as_a_peer_or_a_backup_keeps_it() {
    // The replica itself has up to five states at once, so it has room for one more.
    for (peers, backups) in [(0, 0), (1, 0), (0, 1), (1, 1), (2, 0), (0, 2)] {
        let (mut replica, mut backed_up) = (counting(&MemoryDisk::new(), 13), Vec::new());
        for step in 0..12 {
            replica.step([PUT, 1, step]).unwrap();
            let (seq, state) = replica.executor.durable_states().pop_last().unwrap();
            if step < peers {
                let (to, range) = (ReplicaId::new(step.into()), KeyRange::all());
                replica.perform(Task::ReadChunk { to, seq, range }).unwrap();
            } else if step < peers + backups {
                backed_up.push(state);
            }
        }
        assert_eq!(replica.is_stored(), peers + backups > 1, "{peers} peers, {backups} backups");
    }
}

#[test]
fn a_state_moves_to_the_disk_in_parts_and_keeps_its_digests() {
    let (disk, roots) = (MemoryDisk::new(), roots(30));
    let mut replica = Replica::filled(&disk, usize::MAX);
    replica.step(work(1)).unwrap();
    drop(replica);
    // It fits at the start, and grows beyond half of the budget with its sessions.
    let fits = Replica::open(&disk, usize::MAX).unwrap().executor.service().seal().map().memory_bytes();
    let (mut replica, mut copying) = (Replica::open(&disk, 2 * fits + 2).unwrap(), 0);
    for step in 2..=30 {
        replica.step(work(step)).unwrap();
        assert_eq!(replica.root(), roots[usize::from(step) + 1]);
        copying += usize::from(!replica.is_stored() && !record_files(&disk).is_empty());
    }
    assert!(replica.is_stored() && copying > 1, "{copying}");
    drop(replica);
    assert_eq!(Replica::open(&disk, usize::MAX).unwrap().root(), roots[31]);
    let refused = Executor::open(disk, IDENTITY, Arc::new(Keys)).unwrap_err();
    assert!(refused.to_string().contains("format version 2"), "{refused}");
}

#[test]
fn a_reported_checkpoint_outlasts_the_loss_of_all_that_was_not_synced() {
    let mut disk = MemoryDisk::new();
    let mut replica = Replica::filled(&disk, 0);
    let seq = replica.execute(work(1)).unwrap();
    for task in [Task::Seal { seq }, Task::Checkpoint { seq }] {
        replica.perform(task).unwrap();
    }
    disk.power_cut(|name, _| !name.starts_with(RECORDS_PREFIX));
    let reopened = Replica::open(&disk, 0).unwrap();
    assert_eq!(reopened.root(), replica.root());
    assert!(reopened.executor.durable_states().values().all(|state| state.map().is_readable()));
}

#[test]
fn a_crash_at_any_operation_leaves_the_last_checkpoint_or_the_next() {
    let (roots, start) = (roots(5), MemoryDisk::new());
    let mut old = Replica::filled(&start, usize::MAX);
    (1..=2).for_each(|step| old.step(work(step)).unwrap());
    drop(old);
    for operations in 0.. {
        let (mut disk, mut reported) = (start.fork(), 3);
        disk.stop_after(operations);
        // The start converts the old checkpoints.
        let run = Replica::open(&disk, 10_000)
            .and_then(|mut replica| (3..=5).try_for_each(|step| replica.step(work(step)).map(|()| reported += 1)));
        cut_power(&mut disk, operations % 4);
        let replica = Replica::open(&disk, 10_000).unwrap();
        let executed = usize::try_from(replica.executor.executed().get()).unwrap();
        assert!(executed >= reported && replica.root() == roots[executed], "after {operations} operations");
        assert!(replica.executor.durable_states().values().all(|state| state.map().is_readable()));
        if run.is_ok() {
            return assert!(operations > 100 && replica.is_stored());
        }
    }
}

#[test]
fn a_full_disk_loses_nothing_during_a_conversion_or_a_checkpoint() {
    let (roots, start) = (roots(1), MemoryDisk::new());
    drop(Replica::filled(&start, usize::MAX));
    let mut kinds = std::collections::BTreeSet::new();
    for room in (0..220_000).step_by(7919) {
        let disk = start.fork();
        disk.set_capacity(Some(disk.used() + room));
        let mut replica = Replica::open(&disk, 10_000).unwrap();
        let (was_converted, seq) = (replica.is_stored(), replica.execute(work(1)).unwrap());
        replica.perform(Task::Seal { seq }).unwrap();
        let Ok(Performed::Save(save)) = replica.executor.carry_out(Task::Checkpoint { seq }) else { panic!() };
        let first = replica.saver.save_compactly(save.clone());
        kinds.insert((was_converted, first.is_ok()));
        disk.set_capacity(None);
        if let Err(error) = first {
            assert!(error.is_for_want_of_room(), "{error}");
            replica.saver.save(save).unwrap();
        }
        drop(replica);
        let replica = Replica::open(&disk, 10_000).unwrap();
        assert!(replica.root() == roots[2] && replica.executor.service().seal().map().is_readable());
    }
    assert!(kinds.len() >= 3, "{kinds:?}");
}

#[test]
fn a_start_reads_no_records() {
    let disk = MemoryDisk::new();
    let root = Replica::filled(&disk, 0).root();
    record_files(&disk).iter().for_each(|name| assert!(disk.wear_out(name, 0, 1)));
    assert_eq!(Replica::open(&disk, 0).unwrap().root(), root);
}

#[test]
fn parity_mends_a_record_when_it_is_read() {
    let start = MemoryDisk::new();
    drop(Replica::filled(&start, 0));
    let name = &record_files(&start)[3];
    let damages: [&dyn Fn(&MemoryDisk) -> bool; 3] =
        [&|disk| disk.edit(name, flip_in_value), &|disk| disk.edit(name, |bytes| bytes.truncate(3000)), &|disk| {
            disk.wear_out(name, 0, 4096)
        }];
    for damage in damages {
        let disk = start.fork();
        assert!(damage(&disk));
        for repaired in [vec![name.clone()], vec![]] {
            let replica = Replica::open(&disk, 0).unwrap();
            let mut inspector = replica.saver.inspector();
            let last = std::iter::repeat_with(|| inspector.read_on()).find(|it| !matches!(it, Inspected::Intact(_)));
            assert_eq!((last, inspector.take_repaired()), (Some(Inspected::Finished), repaired));
        }
    }
}

#[test]
fn mending_a_record_leaves_its_neighbours_alone() {
    let disk = MemoryDisk::new();
    let options = StateOptions { file_bytes: 1 << 20, ..options(0) };
    let mut map = crate::scratch_map(disk.clone(), options).unwrap();
    map.postpone_merge(usize::MAX);
    (0..3000_u16).for_each(|key| drop(map.insert(&key.to_be_bytes(), &[0; 100])));
    map.merge().unwrap();
    let records = crate::records::RecordFiles::open(disk.clone(), options).unwrap();
    crate::records::RecordStore::protect(&records).unwrap();
    // Both lie in the first blocks of their stripes, at different places.
    assert!(
        disk.edit(&record_files(&disk)[0], |bytes| [50, 34 * 4096 + 1000].into_iter().for_each(|at| bytes[at] ^= 1))
    );
    assert_eq!(map.scan(&[], None).count(), 3000);
}

/// A peer, and a copy of its disk with a record that parity cannot mend.
fn damaged() -> (Replica, MemoryDisk) {
    let whole = MemoryDisk::new();
    let (peer, disk) = (Replica::filled(&whole, 0), whole.fork());
    assert!(disk.edit(&record_files(&disk)[3], flip_in_value));
    disk.list().unwrap().iter().filter(|name| name.contains("parity")).for_each(|name| disk.remove(name).unwrap());
    (peer, disk)
}

#[test]
fn a_damaged_record_gives_no_result_and_only_its_range_is_fetched() {
    for operation in [[PUT, 1, 1], [COUNT, 1, 0]] {
        let (mut peer, disk) = damaged();
        let mut replica = Replica::open(&disk, 0).unwrap();
        assert!(replica.execute(operation).unwrap_err().is_damaged_record());
        assert!(replica.executor.take_panic().is_none() && replica.executor.executed() == Seq::new(1));
        drop(replica);
        let mut replica = Replica::open(&disk, 0).unwrap();
        assert_eq!(replica.executor.executed(), Seq::default());
        assert!(replica.fetch(&mut peer, Seq::new(1), |_| ()) < 100 * usize::from(KEYS) / 5);
        drop(replica);
        let mut replica = Replica::open(&disk, 0).unwrap();
        [&mut replica, &mut peer].into_iter().for_each(|it| it.step(operation).unwrap());
        assert!(replica.root() == peer.root() && !disk.list().unwrap().iter().any(|name| name.contains("damaged")));
    }
}

#[test]
fn the_inspector_finds_a_damaged_record_before_it_is_needed() {
    let mut replica = Replica::open(&damaged().1, 0).unwrap();
    let mut inspector = replica.saver.inspector();
    let found = std::iter::repeat_with(|| inspector.read_on()).find(|it| !matches!(it, Inspected::Intact(_)));
    let Some(Inspected::Damaged(damage)) = found else { panic!("{found:?}") };
    assert!(damage.file.starts_with(RECORDS_PREFIX));
    assert!(replica.saver.replace(damage.checkpoint.unwrap()).unwrap_err().is_damaged_record());
}

#[test]
fn checkpoints_give_space_back_until_none_is_wanted() {
    let disk = MemoryDisk::new();
    let mut replica = Replica::filled(&disk, 0);
    let bytes = || {
        record_files(&disk).iter().map(|name| crate::DiskFile::length(&disk.open(name).unwrap()).unwrap()).sum::<u64>()
    };
    let live = |replica: &Replica| replica.executor.service().seal().map().stored_bytes().live;
    for step in 0..100 {
        replica.step([PUT, 255, step]).unwrap();
        assert!(bytes() < 3 * live(&replica), "{} of {}", bytes(), live(&replica));
    }
    assert!(!replica.executor.wants_checkpoints());
    let before = bytes();
    (0..3).for_each(|first| drop(replica.execute([DELETE, 4, first])));
    let wanted = (0..100).take_while(|_| replica.executor.wants_checkpoints() && replica.step([COUNT, 1, 0]).is_ok());
    assert!((1..100).contains(&wanted.count()));
    assert!(bytes() < before * 3 / 4 && bytes() < 3 * live(&replica), "{} of {before}", bytes());
}

#[test]
fn a_fetch_outside_the_protocol_goes_on_after_a_power_cut_and_an_error_of_reading() {
    let wanted = Replica::filled(&MemoryDisk::new(), usize::MAX).executor.service().seal();
    // Fetches so many chunks at most, and returns how many it has taken, and the state if it is complete.
    let fetch = |replica: &mut Replica, chunks_max: usize| {
        let (mut assembler, empty) = (Assembler::new(wanted.root()), replica.executor.empty_map().seal());
        replica.saver.partly_fetched().cloned().into_iter().chain([empty]).for_each(|donor| assembler.reuse(donor));
        let mut chunks = 0;
        while let Some(keys) = fetch::missing(&assembler).into_iter().next().filter(|_| chunks < chunks_max) {
            fetch::store(&mut assembler, &keys, wanted.chunk_for(&keys, 2000), None);
            assembler.stored_part().into_iter().for_each(|part| replica.saver.keep_partly_fetched(part).unwrap());
            chunks += 1;
        }
        (chunks, assembler.finish().ok())
    };
    let (all, _) = fetch(&mut Replica::open(&MemoryDisk::new(), 0).unwrap(), usize::MAX);
    let mut disk = MemoryDisk::new();
    assert!(fetch(&mut Replica::open(&disk, 0).unwrap(), all * 3 / 4).1.is_none());
    cut_power(&mut disk, 1);
    disk.fail_next_read("fetched-records");
    assert!(Replica::open(&disk, 0).is_err());
    let mut replica = Replica::open(&disk, 0).unwrap();
    let (rest, state) = fetch(&mut replica, usize::MAX);
    assert!(rest < all * 3 / 4, "{rest} of {all}");
    replica.executor.adopt(&mut replica.saver, Seq::new(1), state.unwrap().seal()).unwrap();
    drop(replica);
    let replica = Replica::open(&disk, 0).unwrap();
    assert!(replica.root() == wanted.root() && replica.saver.partly_fetched().is_none());
}

#[test]
fn a_newcomer_gains_on_a_peer_that_goes_on_writing() {
    let (mut peer, disk) = (Replica::filled(&MemoryDisk::new(), 0), MemoryDisk::new());
    let (mut replica, mut step, mut rounds) = (Replica::open(&disk, 10_000).unwrap(), 0_u8, Vec::new());
    let mut write = |peer: &mut Replica| {
        step = step.wrapping_add(1);
        peer.step([PUT, 255, step]).unwrap();
    };
    for _ in 0..4 {
        let seq = peer.executor.executed();
        rounds.push(replica.fetch(&mut peer, seq, &mut write));
    }
    assert!(replica.is_stored() && rounds[3] < rounds[0] / 8, "{rounds:?}");
}

/// The batches in which an executor merges its writes, if a checkpoint takes as long to save as `saving` batches take,
/// and speculation is `ahead` batches ahead of the decisions.
fn merging_batches(saving: u64, ahead: u64) -> Vec<u64> {
    let (disk, mut saves, mut merging) = (MemoryDisk::new(), BTreeMap::new(), Vec::new());
    let mut replica = Replica::filled(&disk, 0);
    replica.executor.enter(cluster(), Arc::new(Keys)).unwrap();
    // Each of these batches fills more than half a layer with keys of its own. Every 128th batch has a checkpoint.
    let batch_at = |number| match [128, 129, 257, 270].into_iter().zip(2_u8..).find(|(it, _)| *it == number) {
        Some((_, request)) => batch(request.into(), [PUT, 5, request]),
        None => Batch::new(Vec::new()),
    };
    for number in 2..=270 {
        let (used, seq) = (disk.used(), Seq::new(number));
        replica.perform(Task::Speculate { seq, batch: batch_at(number), awaits_log: false }).unwrap();
        merging.extend((disk.used() != used).then_some(number));
        let seq = replica.executor.executed().next();
        if seq.get() + ahead == number {
            replica.perform(Task::Execute { seq, batch: batch_at(seq.get()) }).unwrap();
            if seq.get().is_multiple_of(128) {
                replica.perform(Task::Seal { seq }).unwrap();
                saves.insert(number + saving, replica.executor.carry_out(Task::Checkpoint { seq }).unwrap());
            }
        }
        if let Some(Performed::Save(save)) = saves.remove(&number) {
            replica.executor.saved(replica.saver.save(save).unwrap()).unwrap();
        }
    }
    merging
}

#[test]
fn an_executor_merges_only_when_the_writes_since_the_last_checkpoint_fill_a_layer() {
    for (saving, ahead) in [(0, 0), (5, 0), (0, 3), (5, 3), (128, 0)] {
        assert_eq!(merging_batches(saving, ahead), [270], "saving takes {saving} batches, speculation {ahead} ahead");
    }
    // A checkpoint that takes longer than an interval may put the merge off, but does not bring it forward.
    assert!(merging_batches(135, 3).iter().all(|batch| *batch >= 270));
}

#[test]
fn merges_between_checkpoints_leave_the_room_that_the_next_checkpoint_needs() {
    let fits = |keeps_room: bool| {
        let disk = MemoryDisk::new();
        let mut replica = Replica::filled(&disk, 0);
        let live = replica.executor.service().seal().map().stored_bytes().live;
        disk.set_capacity(Some(disk.used() + live * 3 / 2));
        keeps_room.then(|| replica.executor.limit_early_merges(live));
        (1..9).for_each(|value| drop(replica.execute([PUT, 3, value])));
        replica.step([PUT, 3, 9]).is_ok()
    };
    assert_eq!([true, false].map(fits), [true, false]);
}

#[test]
fn a_checkpoint_that_finds_no_space_gets_that_of_the_checkpoints_which_were_discarded_meanwhile() {
    let disk = MemoryDisk::new();
    let mut replica = Replica::filled(&disk, 0);
    replica.executor.limit_early_merges(0);
    let [earlier, mut later] = [1, 2].map(|value| {
        let seq = replica.execute([PUT, 1, value]).unwrap();
        replica.perform(Task::Seal { seq }).unwrap();
        let Ok(Performed::Save(save)) = replica.executor.carry_out(Task::Checkpoint { seq }) else { panic!("{seq}") };
        save
    });
    replica.executor.saved(replica.saver.save(earlier).unwrap()).unwrap();
    let live = replica.executor.service().seal().map().stored_bytes().live;
    disk.set_capacity(Some(disk.used() + live / 2));
    assert!(replica.saver.save_compactly(later.clone()).unwrap_err().is_for_want_of_room());

    replica.perform(Task::Discard { before: Seq::new(2) }).unwrap();
    replica.executor.release_records();
    replica.saver.make_room(&mut later, replica.executor.keep_from()).unwrap();
    replica.executor.saved(replica.saver.save_compactly(later).unwrap()).unwrap();
    let root = replica.root();
    drop(replica);
    assert_eq!(Replica::open(&disk, 0).unwrap().root(), root);
}

#[test]
fn an_untouched_disk_stays_as_it_is_while_its_damage_is_repaired_in_memory() {
    let contents = |disk: &MemoryDisk| {
        let mut all = Vec::new();
        disk.list().unwrap().iter().for_each(|name| _ = disk.edit(name, |it| all.push((name.clone(), it.clone()))));
        all
    };
    for memory_bytes in [0, usize::MAX] {
        let disk = MemoryDisk::new();
        let root = Replica::filled(&disk, memory_bytes).root();
        let file = record_files(&disk).pop().unwrap_or_else(|| format!("checkpoint-{:020}", 1));
        assert!(disk.edit(&file, |bytes| bytes[200] ^= 1));
        disk.create(crate::checkpoint::TEMPORARY).unwrap();
        let (before, untouched) = (contents(&disk), crate::Untouched::new(disk.clone()));
        let opened = Executor::open_within(untouched, IDENTITY, Arc::new(Keys), options(usize::MAX)).unwrap();
        assert!(opened.state == root && opened.executor.service().seal().map().is_readable());
        assert_eq!(opened.saver.repaired().len() + opened.saver.take_repaired().len(), 1);
        drop(opened);
        assert!(contents(&disk) == before);
    }
}
