//! Properties of a state on disk: of its files after any edits, of forged records, and of differences from peers.

use crate::edits;
use crate::verdict::Verdict;
use bytes::Bytes;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock, Mutex, MutexGuard};
use synod_kernel::process::KeyRange;
use synod_kernel::{Digest, Seq};
use synod_state::map::fetch::{self, Stored};
use synod_state::map::stored::{FilePin, InStore, Layout, Manifest, Pointer, Store, WriteError, Writer};
use synod_state::map::{Assembler, MerkleMap, Snapshot};
use synod_state::{Context, Space, StateMachine};
use synod_storage::{Executor, Identity, Opened, StateOptions};
use synod_testkit::disk::MemoryDisk;

const IDENTITY: Identity = Identity { cluster: [7; 32], replica: 3, incarnation: 1 };
const LAYOUT: Layout =
    Layout { bucket_bytes: 100, memory_bytes: 0, layer_bytes: 1 << 20, obsolete_percent: 75, slack_bytes: 256 };
const OPTIONS: StateOptions = StateOptions { layout: LAYOUT, cache_bytes: 500, file_bytes: 400, window: 2 };
/// Bytes of a manifest with a top.
const MANIFEST_BYTES: usize = 77;
/// The first byte of a difference.
const DIFFERENCE_FORMAT: u8 = 3;
/// Reads of forged records, at most. Branches may name the same child in every slot.
const READS_MAX: usize = 10_000;

#[derive(Debug)]
struct Idle;

impl StateMachine for Idle {
    fn apply(&self, _: &mut Space<'_>, _: &Context, _: &Bytes) -> Bytes {
        Bytes::new()
    }
}

/// A content in which some keys begin with others. Later versions change, remove and add a few entries.
fn content(version: u8) -> MerkleMap {
    let mut map = MerkleMap::new();
    for number in (0..20 + version).filter(|number| *number != 3 + version) {
        let value = [number + if number % 7 == 0 { version } else { 0 }; 9];
        map.insert(&[1, number % 4, number][..3 - usize::from(number < 4)], &value).expect("a small entry");
    }
    map
}

static FOLDER: LazyLock<MemoryDisk> = LazyLock::new(|| {
    let disk = MemoryDisk::new();
    let opened = Executor::open_within(disk.clone(), IDENTITY, Arc::new(Idle), OPTIONS);
    let Opened { mut executor, mut saver, .. } = opened.expect("an empty folder");
    executor.adopt(&mut saver, Seq::new(1), content(0).seal()).and_then(|()| saver.renew()).expect("a good disk");
    disk
});

/// Checks a folder with a manifest, records and parity whose files were edited. Its state must be the saved one, or be
/// refused. What is left of a damaged state has only entries that were saved.
pub(crate) fn files(input: &[u8]) -> Verdict {
    let (disk, saved) = (FOLDER.fork(), content(0));
    let is_sealed_anew = edits::run(input, &disk);
    let read = || {
        let executor = Executor::open_within(disk.clone(), IDENTITY, Arc::new(Idle), OPTIONS).ok()?.executor;
        let state = executor.salvaged().cloned().unwrap_or_else(|| executor.service().seal());
        let is_saved = |(key, value): (&Bytes, &Bytes)| saved.get(key) == Some(value);
        let (count, is_right) =
            executor.read(|_| (state.map().iter().count(), state.map().iter().all(is_saved))).ok()?;
        let is_whole = count == saved.len() || executor.executed() == Seq::default();
        assert!(is_right && is_whole || is_sealed_anew, "only what was saved");
        Some(count)
    };
    match read() {
        Some(count) if count == saved.len() => Verdict::Valid,
        Some(_) => Verdict::Torn,
        None => {
            // The next start salvages what it can.
            read();
            Verdict::Malformed
        }
    }
}

/// A store without tags, like one whose tags somebody has computed anew.
#[derive(Debug, Default)]
struct Untagged {
    bytes: Mutex<Vec<u8>>,
    reads: AtomicUsize,
}

struct Appending<'a> {
    store: &'a Untagged,
    added: Vec<u8>,
}

/// The payload with which a failed read unwinds.
struct Unreadable;

impl Untagged {
    fn bytes(&self) -> MutexGuard<'_, Vec<u8>> {
        self.bytes.lock().expect("nothing unwinds while it is locked")
    }

    fn holding(self: &Arc<Self>, mut map: MerkleMap) -> Snapshot {
        map.overflow_into(&(self.clone() as Arc<dyn Store>));
        map.merge().expect("this store takes everything");
        map.seal()
    }
}

impl Store for Untagged {
    fn layout(&self) -> Layout {
        LAYOUT
    }

    fn read(&self, pointer: &Pointer) -> Option<Bytes> {
        let from = usize::try_from(pointer.position).ok()?;
        let record = self.bytes().get(from..)?.get(..pointer.length as usize).map(Bytes::copy_from_slice);
        record.filter(|_| self.reads.fetch_add(1, Ordering::Relaxed) < READS_MAX)
    }

    fn fail(&self, _: &Pointer) -> ! {
        resume_unwind(Box::new(Unreadable))
    }

    fn check(&self) {}

    fn writer(&self) -> Box<dyn Writer + '_> {
        Box::new(Appending { store: self, added: Vec::new() })
    }
}

impl Writer for Appending<'_> {
    fn position(&self) -> u64 {
        (self.store.bytes().len() + self.added.len()) as u64
    }

    fn pinned_with(&self, position: u64) -> u64 {
        position
    }

    fn append(&mut self, _: &Digest, record: &[u8]) -> Result<(u64, u32), WriteError> {
        let position = self.position();
        self.added.extend_from_slice(record);
        Ok((position, record.len().try_into()?))
    }

    fn finish(self: Box<Self>, _: Option<&Pointer>) -> Result<FilePin, WriteError> {
        self.store.bytes().extend_from_slice(&self.added);
        Ok(Arc::new(()))
    }
}

/// What [`record`] takes: a manifest, and the records that it names.
#[allow(dead_code, reason = "the fuzzer finds it in the corpus")]
pub(crate) fn honest_records() -> Vec<u8> {
    let store = Arc::new(Untagged::default());
    let manifest = store.holding(content(0)).map().manifest().expect("it is merged");
    [manifest.encode(), store.bytes().clone()].concat()
}

/// Checks a manifest and records of any content. Each use of them ends with a result or a failed read.
pub(crate) fn record(input: &[u8]) -> Verdict {
    let Some((manifest, records)) = input.split_at_checked(MANIFEST_BYTES) else { return Verdict::Malformed };
    let Some(manifest) = Manifest::decode(manifest) else { return Verdict::Malformed };
    let store = Arc::new(Untagged { bytes: Mutex::new(records.to_vec()), reads: AtomicUsize::new(0) });
    let mut map = MerkleMap::open(store, manifest).expect("nothing is read or written");
    let uses: [fn(&mut MerkleMap); 5] = [
        |map| drop((map.iter().count(), map.last_before(&[1, 2]), map.seal().chunk(&[1, 1], 200))),
        |map| drop(map.salvaged()),
        |map| drop((map.insert(&[1, 1, 9], b"new"), map.remove(&[1, 2]), map.root())),
        |map| drop(map.merge()),
        |map| drop(map.merge()),
    ];
    let failures = uses.into_iter().filter_map(|work| catch_unwind(AssertUnwindSafe(|| work(&mut map))).err());
    let failures = failures.inspect(|payload| assert!(payload.is::<Unreadable>(), "no record causes a panic")).count();
    if failures == 0 { Verdict::Valid } else { Verdict::Malformed }
}

/// What [`difference`] takes: the start of the difference between two contents, of about so many bytes.
#[allow(dead_code, reason = "the fuzzer finds it in the corpus")]
pub(crate) fn honest_difference(bytes: usize) -> Vec<u8> {
    let [earlier, later] = [0, 2].map(|version| Arc::new(Untagged::default()).holding(content(version)));
    later.difference_for(&earlier, &KeyRange::all(), bytes).expect("both are on disk").to_vec()
}

/// Checks a peer's answer to a replica with a state on disk. Whatever is accepted leads to the wanted state.
pub(crate) fn difference(input: &[u8]) -> Verdict {
    let wanted = content(2).seal();
    let mut assembler = Assembler::new(wanted.root());
    assembler.reuse(Arc::new(Untagged::default()).holding(content(0)));
    let stored = fetch::store(&mut assembler, &KeyRange::all(), Bytes::copy_from_slice(input), None);
    while let Some(keys) = fetch::missing(&assembler).pop() {
        let rest = fetch::store(&mut assembler, &keys, wanted.chunk_for(&keys, 1 << 20), None);
        assert!(matches!(rest, Stored::Added(_)), "a correct peer gives the rest");
    }
    assert!(assembler.finish().is_ok_and(|map| map.iter().eq(wanted.map().iter())), "the state is the wanted one");
    match (stored, input.first()) {
        (Stored::Refused, Some(&DIFFERENCE_FORMAT)) => Verdict::Forged,
        (Stored::Refused, _) => Verdict::Malformed,
        _ => Verdict::Valid,
    }
}
