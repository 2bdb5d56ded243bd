//! Stored maps with tiny buckets and layers, against the same content in memory.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::fetch::{self, Stored};
use crate::fixture::{Random, nested, scattered};
use crate::{Assembler, MerkleMap, Snapshot};
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::{Mutex, MutexGuard, Weak};
use synod_kernel::process::KeyRange;

/// A store that frees every record as soon as no base retains it.
#[derive(Debug)]
struct MemoryStore {
    layout: Layout,
    state: Mutex<State>,
    writing: Mutex<()>,
}

#[derive(Debug, Default)]
struct State {
    records: BTreeMap<u64, (Digest, Bytes)>,
    end: u64,
    pinned: Vec<Weak<(u64, u64)>>,
    reads: usize,
    is_full: bool,
}

struct Appending<'a> {
    store: &'a MemoryStore,
    records: Vec<(u64, (Digest, Bytes))>,
    end: u64,
    _turn: MutexGuard<'a, ()>,
}

/// The payload with which a failed read unwinds.
struct Unreadable;

impl MemoryStore {
    fn new(bucket_bytes: usize, layer_bytes: usize) -> Arc<Self> {
        let layout =
            Layout { bucket_bytes, memory_bytes: layer_bytes, layer_bytes, obsolete_percent: 75, slack_bytes: 256 };
        Arc::new(Self { layout, state: Mutex::default(), writing: Mutex::default() })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    fn holding(self: &Arc<Self>, content: &MerkleMap) -> MerkleMap {
        let mut map = content.clone();
        map.overflow_into(&(self.clone() as Arc<dyn Store>));
        map.merge().unwrap();
        map
    }

    fn bytes(&self) -> u64 {
        self.state().records.values().map(|(_, record)| record.len() as u64).sum()
    }
}

impl Store for MemoryStore {
    fn layout(&self) -> Layout {
        self.layout
    }

    fn read(&self, pointer: &Pointer) -> Option<Bytes> {
        let mut state = self.state();
        state.reads += 1;
        state.records.get(&pointer.position).filter(|(digest, _)| *digest == pointer.digest).map(|(_, it)| it.clone())
    }

    fn fail(&self, _: &Pointer) -> ! {
        resume_unwind(Box::new(Unreadable))
    }

    fn check(&self) {}

    fn writer(&self) -> Box<dyn Writer + '_> {
        let turn = self.writing.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
        Box::new(Appending { store: self, records: Vec::new(), end: self.state().end, _turn: turn })
    }
}

impl Writer for Appending<'_> {
    fn position(&self) -> u64 {
        self.end
    }

    fn pinned_with(&self, position: u64) -> u64 {
        position
    }

    fn append(&mut self, digest: &Digest, record: &[u8]) -> Result<(u64, u32), WriteError> {
        if self.store.state().is_full {
            return Err("the store is full".into());
        }
        self.records.push((self.end, (*digest, Bytes::copy_from_slice(record))));
        self.end += record.len() as u64;
        Ok((self.end - record.len() as u64, record.len().try_into().unwrap()))
    }

    fn finish(self: Box<Self>, top: Option<&Pointer>) -> Result<FilePin, WriteError> {
        let (mut state, span) = (self.store.state(), Arc::new(top.map_or((1, 0), |top| (top.oldest, top.position))));
        state.records.extend(self.records);
        state.end = self.end;
        state.pinned.push(Arc::downgrade(&span));
        state.pinned.retain(|span| span.strong_count() > 0);
        let spans: Vec<_> = state.pinned.iter().filter_map(Weak::upgrade).collect();
        state.records.retain(|position, _| spans.iter().any(|span| (span.0..=span.1).contains(position)));
        Ok(span)
    }
}

fn write_to_all(random: &mut Random, maps: &mut [&mut MerkleMap]) {
    let (key, length, removes) = (random.key(), random.below(30), random.below(5) < 2);
    let value = random.bytes(length);
    let write = |map: &mut &mut MerkleMap| if removes { map.remove(&key) } else { map.insert(&key, &value).unwrap() };
    let before: Vec<_> = maps.iter_mut().map(write).collect();
    assert!(before.iter().all(|value| *value == before[0]));
}

fn assert_same(random: &mut Random, map: &MerkleMap, oracle: &MerkleMap) {
    assert_eq!((map.root(), map.len(), map.bytes()), (oracle.root(), oracle.len(), oracle.bytes()));
    let from = random.key();
    let end = random.key();
    let to = (random.below(4) > 0).then_some(end);
    let to = to.as_deref();
    assert_eq!(map.get(&from), oracle.get(&from));
    assert_eq!(map.last_before(&from), oracle.last_before(&from));
    assert!(map.range(&from, to).eq(oracle.range(&from, to)) && map.scan(&from, to).eq(oracle.scan(&from, to)));
    let (map, oracle, bytes) = (map.seal(), oracle.seal(), random.below(400));
    assert_eq!(map.prove_range(&from, to, bytes), oracle.prove_range(&from, to, bytes));
    assert_eq!(map.prove_digest(&from), oracle.prove_digest(&from));
}

fn live_bytes(map: &MerkleMap) -> u64 {
    let mut walker = map.whole_base().unwrap().walk(&[], None);
    while walker.next_entry().is_some() {}
    walker.opened_bytes
}

#[test]
fn no_result_depends_on_the_layout() {
    for seed in 0..60 {
        let random = &mut Random::new(seed);
        let store = MemoryStore::new([0, 40, 150, 4096][random.below(4)], [0, 2000, 20_000][random.below(3)]);
        let (mut oracle, mut map) = (MerkleMap::new(), store.holding(&MerkleMap::new()));
        let mut earlier = (map.seal(), oracle.seal());
        for step in 0..400 {
            write_to_all(random, &mut [&mut map, &mut oracle]);
            if step % 8 == 0 {
                assert_same(random, &map, &oracle);
            }
            if random.below(40) == 0 {
                assert!(earlier.0.diff(&map.seal()).eq(earlier.1.diff(&oracle.seal())));
                map.merge().unwrap();
                assert!(earlier.0.diff(&map.seal()).eq(earlier.1.diff(&oracle.seal())));
                assert_eq!(map.manifest().unwrap().record_bytes, live_bytes(&map));
                assert_same(random, earlier.0.map(), earlier.1.map());
                earlier = (map.seal(), oracle.seal());
            }
        }
        for (key, _) in oracle.clone().iter() {
            assert_eq!(map.remove(key), oracle.remove(key));
        }
        map.merge().unwrap();
        assert_eq!(map.manifest(), Some(Manifest::default()));
    }
}

#[test]
fn the_deepest_trie_needs_no_deep_stack() {
    let check = || {
        let (mut oracle, random) = (nested(crate::MAX_KEY_BYTES), &mut Random::new(1));
        let mut map = MemoryStore::new(0, usize::MAX).holding(&oracle);
        for key in [&[b'a'; 1024][..], &[b'a'; 500], &[]] {
            assert_eq!(map.seal().prove(key), oracle.seal().prove(key));
            assert_eq!(map.remove(key), oracle.remove(key));
            map.merge().unwrap();
            assert_same(random, &map, &oracle);
        }
    };
    std::thread::Builder::new().stack_size(128 << 10).spawn(check).unwrap().join().unwrap();
}

#[test]
fn a_map_follows_the_merges_of_its_sealed_copies() {
    for seed in 0..40 {
        let (random, store) = (&mut Random::new(seed), MemoryStore::new(100, usize::MAX) as Arc<dyn Store>);
        let (mut oracle, mut map, mut recent_merges) = (MerkleMap::new(), MerkleMap::new(), RecentMerges::default());
        let mut sealed = std::collections::VecDeque::new();
        map.overflow_into(&store);
        for _ in 0..60 {
            (0..random.below(20)).for_each(|_| write_to_all(random, &mut [&mut map, &mut oracle]));
            match random.below(7) {
                0 | 1 => sealed.push_back((map.clone(), oracle.clone())),
                2 | 3 => {
                    let Some((mut state, expected)) = sealed.pop_front() else { continue };
                    recent_merges.forget_before(&state);
                    recent_merges.follow(&mut state);
                    let mut merged = state.clone();
                    merged.merge().unwrap();
                    recent_merges.extend(&state.seal(), &merged.seal());
                    assert_same(random, &merged, &expected);
                }
                4 | 5 => recent_merges.follow(&mut map),
                _ if seed % 2 == 0 => map.merge().unwrap(),
                _ => (map, oracle) = sealed.front().cloned().unwrap_or((map, oracle)),
            }
            assert_same(random, &map, &oracle);
        }
    }
}

#[test]
fn following_leaves_only_the_later_writes_in_memory() {
    let mut map = MemoryStore::new(100, usize::MAX).holding(&scattered(100));
    (0..200u8).for_each(|key| drop(map.insert(&[key], b"early")));
    let (sealed, mut merged, mut recent_merges) = (map.seal(), map.clone(), RecentMerges::default());
    map.insert(b"late", b"").unwrap();
    merged.merge().unwrap();
    recent_merges.extend(&sealed, &merged.seal());
    recent_merges.follow(&mut map);
    assert_eq!(map.layer().changes().count(), 1);
}

#[test]
fn obsolete_records_are_freed_whether_keys_are_hot_or_cold() {
    for (hot, bucket_bytes) in [(20, 400), (3000, 400), (3000, 0)] {
        let (content, random, mut store) =
            (scattered(3000), &mut Random::new(2), MemoryStore::new(bucket_bytes, usize::MAX));
        // A merge that moves less than the branches above its buckets would leave more behind than it frees.
        Arc::get_mut(&mut store).unwrap().layout.slack_bytes = 8192;
        let (keys, mut map) = (content.iter().map(|(key, _)| key).collect::<Vec<_>>(), store.holding(&content));
        for _ in 0..300 {
            (0..10).for_each(|_| drop(map.insert(keys[random.below(hot) * (3000 / hot)], &random.bytes(3))));
            map.merge().unwrap();
            assert!(store.bytes() < 3 * map.stored_bytes().live, "{hot} hot keys: {}", store.bytes());
        }
        keys[300..].iter().for_each(|key| drop(map.remove(key)));
        (0..200).for_each(|_| map.merge().unwrap());
        assert!(store.bytes() < 2 * live_bytes(&map) + 8192);
    }
}

#[test]
fn a_merge_into_the_room_of_the_next_checkpoint_moves_no_record() {
    let content = scattered(3000);
    let moves = |merge: fn(&mut MerkleMap) -> Result<(), WriteError>| {
        let mut map = MemoryStore::new(400, usize::MAX).holding(&content);
        let oldest = map.base_top().unwrap().oldest;
        for round in 0..4 {
            content.iter().skip(1000).for_each(|(key, _)| drop(map.insert(key, &[round; 3])));
            merge(&mut map).unwrap();
        }
        map.base_top().unwrap().oldest > oldest
    };
    assert!(moves(MerkleMap::merge) && !moves(MerkleMap::merge_sparingly));
}

#[test]
fn the_mean_length_of_the_keys_is_known_from_a_sample() {
    let mut content = MerkleMap::new();
    assert_eq!(content.mean_key_bytes(), 0);
    (0..3000_u16).for_each(|key| drop(content.insert(&key.to_be_bytes(), b"short")));
    (3000..4000_u16).for_each(|key| drop(content.insert(&key.to_be_bytes().repeat(201), b"long")));
    let stored = MemoryStore::new(400, usize::MAX).holding(&content);
    assert_eq!([content.mean_key_bytes(), stored.mean_key_bytes()], [102, 102]);
}

#[test]
fn a_full_store_loses_nothing() {
    let (random, store) = (&mut Random::new(3), MemoryStore::new(100, 1000));
    let (mut oracle, mut map) = (MerkleMap::new(), store.holding(&MerkleMap::new()));
    for is_full in [false, true, false] {
        store.state().is_full = is_full;
        (0..200).for_each(|_| write_to_all(random, &mut [&mut map, &mut oracle]));
        assert_eq!(map.merge().is_err(), is_full);
        assert!(map.iter().eq(oracle.iter()) && map.root() == oracle.root());
    }
}

/// Fetches `wanted` with a donor, and returns the bytes that were sent.
fn transfer(wanted: &Snapshot, donor: &Snapshot, peer_has: Option<&Snapshot>, bytes: usize) -> usize {
    let (mut assembler, mut sent) = (Assembler::new(wanted.root()), 0);
    assembler.reuse(donor.clone());
    while let Some(keys) = fetch::missing(&assembler).pop() {
        let question = fetch::question(&assembler, keys, bytes);
        let earlier = peer_has.filter(|earlier| Some(earlier.root()) == fetch::named_root(&question));
        let answer = earlier.and_then(|earlier| wanted.difference_for(earlier, &question, bytes));
        let answer = answer.unwrap_or_else(|| wanted.chunk_for(&question, bytes));
        sent += answer.len();
        let stored = fetch::store(&mut assembler, &question, answer, Some(bytes));
        assert!(matches!(stored, Stored::Added(_) | Stored::Applied), "{stored:?}");
    }
    assert!(assembler.finish().unwrap().iter().eq(wanted.map().iter()));
    sent
}

/// An earlier and a later content at a peer, and the earlier one in another layout.
fn contents(random: &mut Random) -> [Snapshot; 3] {
    let mut content = MerkleMap::new();
    (0..random.below(300)).for_each(|_| write_to_all(random, &mut [&mut content]));
    let [mut peers, own] = [0; 2].map(|_| MemoryStore::new(random.below(200), 3000).holding(&content));
    let earlier = peers.seal();
    (0..random.below(150)).for_each(|_| write_to_all(random, &mut [&mut peers]));
    peers.merge().unwrap();
    [earlier, peers.seal(), own.seal()]
}

#[test]
fn a_stored_donor_is_corrected_by_chunks_or_differences() {
    for seed in 0..150 {
        let random = &mut Random::new(seed);
        let [earlier, wanted, own] = contents(random);
        transfer(&wanted, &own, None, random.below(500));
        transfer(&wanted, &own, Some(&earlier), random.below(500));
    }
}

#[test]
fn a_difference_costs_as_much_as_there_are_changes() {
    let (content, stores) = (scattered(20_000), [0; 2].map(|_| MemoryStore::new(400, usize::MAX)));
    let [mut peers, own] = stores.each_ref().map(|store| store.holding(&content));
    let earlier = peers.seal();
    content.iter().step_by(500).for_each(|(key, _)| drop(peers.insert(key, b"changed")));
    peers.merge().unwrap();
    let reads = stores[0].state().reads;
    let difference = peers.seal().difference_for(&earlier, &KeyRange::all(), 1 << 20).unwrap();
    assert!(difference.len() < 2000 && stores[0].state().reads - reads < 400);
    assert!(own.whole_base().unwrap().verify_difference(&peers.root(), &[], &difference).is_some());
}

#[test]
fn a_difference_that_leads_to_another_root_is_refused() {
    let content = scattered(50);
    let store = MemoryStore::new(400, usize::MAX);
    let mut peers = store.holding(&content);
    let own = store.holding(&content);
    let earlier = peers.seal();
    peers.insert(b"key", b"false").unwrap();
    peers.merge().unwrap();
    let difference = peers.seal().difference_for(&earlier, &KeyRange::all(), 1 << 20).unwrap();
    let is_taken_for = |root| own.whole_base().unwrap().verify_difference(&root, &[], &difference).is_some();
    assert!(is_taken_for(peers.root()));
    peers.insert(b"key", b"true").unwrap();
    assert!(!is_taken_for(peers.root()));
}

#[test]
fn a_changed_difference_is_refused_or_right() {
    let mut refused = 0;
    for seed in 0..150 {
        let random = &mut Random::new(seed);
        let ([earlier, wanted, own], from) = (contents(random), Bytes::from(random.key()));
        let honest = KeyRange::new(if seed % 3 == 0 { random.key().into() } else { from.clone() }, None).unwrap();
        let honest = wanted.difference_for(&earlier, &honest, random.below(300)).unwrap();
        for _ in 0..60 {
            let (mut bytes, at) = (honest.to_vec(), random.below(honest.len()));
            match random.below(4) {
                0 => bytes.truncate(at),
                1 => bytes[at % 8] = random.key().pop().unwrap_or(1),
                2 => bytes[at] ^= 1 << random.below(8),
                _ => {}
            }
            let base = own.map().whole_base().unwrap();
            let Some(difference) = base.verify_difference(&wanted.root(), &from, &bytes.into()) else {
                refused += 1;
                continue;
            };
            let is_within = |(key, _): &(Bytes, _)| *key >= from && difference.next.as_ref().is_none_or(|it| key < it);
            assert_eq!(difference.changes, earlier.diff(&wanted).filter(is_within).collect::<Vec<_>>());
        }
    }
    assert!(refused > 3000);
}

#[test]
fn a_lost_record_fails_its_reads_and_only_its_range_is_fetched() {
    let (content, store) = (scattered(5000), MemoryStore::new(400, usize::MAX));
    let map = store.holding(&content);
    let lost = *store.state().records.keys().nth(200).unwrap();
    store.state().records.remove(&lost);
    let reads =
        content.iter().map(|(key, value)| catch_unwind(AssertUnwindSafe(|| assert_eq!(map.get(key), Some(value)))));
    let failed = reads.filter_map(Result::err).inspect(|payload| assert!(payload.is::<Unreadable>())).count();
    let salvaged = map.salvaged().unwrap();
    assert!(failed > 0 && salvaged.len() == content.len() - failed);
    assert_eq!(salvaged.manifest().unwrap().record_bytes, live_bytes(&salvaged));
    assert!(transfer(&content.seal(), &salvaged.seal(), None, 2000) < content.bytes() / 5);
}

#[test]
fn values_have_the_same_proof_as_in_memory() {
    for content in [scattered(400), nested(60)] {
        let stored = MemoryStore::new(200, 1 << 20).holding(&content).seal();
        let content = content.seal();
        for step in [1, 3, 50] {
            let keys = content.range(&[], None).step_by(step).map(|(key, _)| Bytes::copy_from_slice(key));
            let keys: Vec<Bytes> = keys.collect();
            let proof = stored.prove_values(&keys, usize::MAX);
            assert_eq!(proof, content.prove_values(&keys, usize::MAX));
            assert!(proof.verify_values(&content.root(), &keys).is_ok());
        }
    }
}

#[test]
fn a_key_whose_bucket_is_lost_is_not_taken_for_absent() {
    let (mut content, store) = (MerkleMap::new(), MemoryStore::new(400, usize::MAX));
    content.insert(b"key", b"value").unwrap();
    let map = store.holding(&content);
    store.state().records.clear();
    assert!(catch_unwind(AssertUnwindSafe(|| map.get(b"key").is_some())).unwrap_err().is::<Unreadable>());
}

#[test]
fn a_subtree_whose_neighbours_are_removed_gets_the_digest_that_it_has_in_memory() {
    let mut content = MerkleMap::new();
    for key in (0..50).flat_map(|last| [[0x10, 0, last], [0x20, 0, last]]) {
        content.insert(&key, &[0; 50]).unwrap();
    }
    let mut map = MemoryStore::new(400, usize::MAX).holding(&content);
    for key in (0..50).map(|last| [0x20, 0, last]) {
        content.remove(&key);
        map.remove(&key);
    }
    map.merge().unwrap();
    assert_eq!(map.root(), content.root());
}
