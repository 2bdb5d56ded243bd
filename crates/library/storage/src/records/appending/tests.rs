//! A checkpoint stands still in the middle of its work, while the executor's map outgrows its layer on another thread.
#![allow(clippy::unwrap_used)]

use crate::records::{RecordFiles, RecordStore, parity};
use crate::{Disk, DiskError, StateOptions};
use bytes::Bytes;
use std::sync::{Arc, Mutex, mpsc};
use std::time::Duration;
use std::{fmt, thread};
use synod_state::map::MerkleMap;
use synod_state::map::stored::{InStore, Layout, Pointer, Store, Writer};
use synod_testkit::disk::MemoryDisk;

const KEYS: u16 = 300;
const LAYOUT: Layout =
    Layout { bucket_bytes: 400, memory_bytes: 0, layer_bytes: 20_000, obsolete_percent: 75, slack_bytes: 4096 };
const OPTIONS: StateOptions = StateOptions { layout: LAYOUT, cache_bytes: 0, file_bytes: 8192, window: 2 };
/// Only a test that fails waits for so long.
const PATIENCE: Duration = Duration::from_secs(60);

/// What happens while the checkpoint stands still, and how many of its steps come first.
struct Planned {
    steps: usize,
    work: Box<dyn FnOnce() + Send>,
}

/// Stops the checkpoint at one of its steps.
#[derive(Clone, Default)]
struct Breakpoint(Arc<Mutex<Option<Planned>>>);

impl Breakpoint {
    /// Has `map` written to after so many steps, until it tries to merge. The receiver then gets the map.
    fn write_after(&self, steps: usize, mut map: MerkleMap) -> mpsc::Receiver<MerkleMap> {
        let (report, reported) = mpsc::channel();
        let work = move || {
            let (finish, finished) = mpsc::channel();
            thread::spawn(move || {
                fill(&mut map, 2);
                finish.send(map)
            });
            let map = finished.recv_timeout(PATIENCE).expect("the executor does not wait for the checkpoint");
            report.send(map).unwrap();
        };
        *self.0.lock().unwrap() = Some(Planned { steps, work: Box::new(work) });
        reported
    }

    fn step(&self) {
        let Some(Planned { steps, work }) = self.0.lock().unwrap().take() else { return };
        match steps.checked_sub(1) {
            Some(steps) => *self.0.lock().unwrap() = Some(Planned { steps, work }),
            None => work(),
        }
    }
}

impl fmt::Debug for Breakpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Breakpoint")
    }
}

/// A view of a store in which each read is a step.
#[derive(Debug)]
struct SteppedStore(Arc<dyn Store>, Breakpoint);

impl Store for SteppedStore {
    fn layout(&self) -> Layout {
        self.0.layout()
    }

    fn read(&self, pointer: &Pointer) -> Option<Bytes> {
        self.1.step();
        self.0.read(pointer)
    }

    fn fail(&self, pointer: &Pointer) -> ! {
        self.0.fail(pointer)
    }

    fn check(&self) {
        self.0.check();
    }

    fn writer(&self) -> Box<dyn Writer + '_> {
        self.0.writer()
    }
}

/// A disk on which each new file of parity is a step.
#[derive(Clone)]
struct SteppedDisk(MemoryDisk, Breakpoint);

impl Disk for SteppedDisk {
    type File = <MemoryDisk as Disk>::File;
    type Lock = <MemoryDisk as Disk>::Lock;

    fn create(&self, name: &str) -> Result<Self::File, DiskError> {
        if parity::owner_of(name).is_some() {
            self.1.step();
        }
        self.0.create(name)
    }

    fn open(&self, name: &str) -> Result<Self::File, DiskError> {
        self.0.open(name)
    }

    fn rename(&self, from: &str, to: &str) -> Result<(), DiskError> {
        self.0.rename(from, to)
    }

    fn remove(&self, name: &str) -> Result<(), DiskError> {
        self.0.remove(name)
    }

    fn list(&self) -> Result<Vec<String>, DiskError> {
        self.0.list()
    }

    fn sync_dir(&self) -> Result<(), DiskError> {
        self.0.sync_dir()
    }

    fn lock(&self, name: &str) -> Result<Self::Lock, DiskError> {
        self.0.lock(name)
    }
}

/// Gives all keys a new value, which takes several layers.
fn fill(map: &mut MerkleMap, value: u8) {
    for key in 0..KEYS {
        map.insert(&key.to_be_bytes(), &[value; 100]).unwrap();
    }
}

/// Whether all entries can be read, and have this value.
fn is_filled(map: &MerkleMap, value: u8) -> bool {
    map.is_readable() && map.scan(&[], None).filter(|(_, found)| found[..] == [value; 100]).count() == KEYS.into()
}

struct Fixture {
    disk: MemoryDisk,
    records: Arc<RecordFiles<SteppedDisk>>,
    breakpoint: Breakpoint,
    /// A state that is merged, with the value 0 under each key.
    state: MerkleMap,
}

impl Fixture {
    fn new() -> Self {
        let disk = MemoryDisk::new();
        let breakpoint = Breakpoint::default();
        let records = Arc::new(RecordFiles::open(SteppedDisk(disk.clone(), breakpoint.clone()), OPTIONS).unwrap());
        records.free().unwrap();
        let mut state = MerkleMap::new();
        fill(&mut state, 0);
        state.overflow_into(&(records.clone() as Arc<dyn Store>));
        state.merge().unwrap();
        Self { disk, records, breakpoint, state }
    }

    /// The state with the value 1 under each key, none of which is merged. Its reads are steps.
    fn checkpoint(&self) -> MerkleMap {
        let mut map = self.state.clone();
        map.postpone_merge(usize::MAX);
        fill(&mut map, 1);
        map.read_through(Arc::new(SteppedStore(self.records.clone(), self.breakpoint.clone())))
    }

    /// The base of a map, as a process finds it after a sync and a power cut.
    fn after_power_cut(&self, map: &MerkleMap) -> MerkleMap {
        self.records.sync().unwrap();
        let mut disk = self.disk.fork();
        disk.power_cut(|_, _| false);
        MerkleMap::open(Arc::new(RecordFiles::open(disk, OPTIONS).unwrap()), map.manifest().unwrap()).unwrap()
    }
}

#[test]
fn an_executor_merges_in_the_middle_of_the_merge_of_a_checkpoint() {
    for steps in (0..).step_by(7) {
        let fixture = Fixture::new();
        let mut checkpoint = fixture.checkpoint();
        let written = fixture.breakpoint.write_after(steps, fixture.state.clone());
        checkpoint.merge().unwrap();
        let Ok(executed) = written.try_recv() else { return assert!(steps > 100) };
        assert!(executed.memory_bytes() <= LAYOUT.layer_bytes, "the executor has merged");
        assert!(is_filled(&executed, 2) && is_filled(&fixture.state, 0));
        assert!(is_filled(&fixture.after_power_cut(&checkpoint), 1), "after {steps} steps");
    }
}

#[test]
fn an_executor_merges_while_parity_is_written_and_leaves_its_files_alone() {
    for steps in 0.. {
        let Fixture { disk, records, breakpoint, state } = Fixture::new();
        // No other map needs the files whose parity is being written.
        let written = breakpoint.write_after(steps, state);
        records.protect().unwrap();
        let Ok(executed) = written.try_recv() else { return assert!(steps > 3) };
        assert!(executed.memory_bytes() <= LAYOUT.layer_bytes, "the executor has merged");
        assert!(is_filled(&executed, 2));
        let names = disk.list().unwrap();
        for start in names.iter().filter_map(|name| parity::owner_of(name)) {
            assert!(names.contains(&super::name_of(start)), "after {steps} steps");
        }
    }
}

#[test]
fn a_merge_that_finds_no_room_gives_back_its_own_records_and_no_others() {
    let mut outcomes = std::collections::BTreeSet::new();
    for steps in [0, 40, 90] {
        for room in (0..160_000).step_by(7919) {
            for early_room in [0, 30_000, room] {
                let fixture = Fixture::new();
                let used = fixture.disk.used();
                fixture.disk.set_capacity(Some(used + room));
                fixture.records.limit_early_merges(used + early_room);
                let mut checkpoint = fixture.checkpoint();
                let written = fixture.breakpoint.write_after(steps, fixture.state.clone());
                let is_saved = checkpoint.merge().is_ok();
                let Ok(executed) = written.try_recv() else { continue };
                let has_merged = executed.unmerged_entries() < KEYS.into();
                assert!(is_saved || has_merged || fixture.disk.used() == used, "{steps} steps, {room} bytes");
                outcomes.insert((is_saved, has_merged));

                fixture.disk.set_capacity(None);
                checkpoint.merge().unwrap();
                assert!(is_filled(&executed, 2) && is_filled(&fixture.state, 0), "{steps} steps, {room} bytes");
                assert!(is_filled(&fixture.after_power_cut(&checkpoint), 1), "{steps} steps, {room} bytes");
            }
        }
    }
    assert_eq!(outcomes.len(), 4, "{outcomes:?}");
}
