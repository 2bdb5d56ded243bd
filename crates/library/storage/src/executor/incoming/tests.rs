//! Chunks survive crashes at every operation of the disk, are always verified again, and are reused for other
//! checkpoints.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::executor::CHUNK_BYTES;
use std::collections::BTreeSet;
use synod_testkit::disk::MemoryDisk;

const IDENTITY: Identity = Identity { cluster: [7; 32], replica: 3, incarnation: 0 };
/// The size of a chunk: the whole content has about twenty.
const PIECE_BYTES: usize = 600;

fn content(version: u8) -> Snapshot {
    let mut map = MerkleMap::new();
    for number in 0..100_u64 {
        let scattered = number.wrapping_mul(0x9e37_79b9_7f4a_7c15).to_be_bytes();
        map.insert(&scattered, &[u8::try_from(number).unwrap(); 60]).unwrap();
    }
    map.insert(b"version", &[version]).unwrap();
    map.seal()
}

fn begin(disk: &MemoryDisk, seq: u64, root: Digest) -> Result<Incoming<MemoryDisk>, CheckpointError> {
    let wanted = WantedCheckpoint { seq: Seq::new(seq), root };
    let donors = Donors { attempt: None, own: MerkleMap::new().seal() };
    Incoming::begin(disk, IDENTITY, wanted, donors, PIECE_BYTES)
}

/// Fetches missing ranges, the last one first, until nothing is missing or the disk fails. Records the chunks that were
/// fetched, and those that were reported as stored.
fn fetch(
    incoming: &mut Incoming<MemoryDisk>,
    content: &Snapshot,
    fetched: &mut Vec<Bytes>,
    stored: &mut BTreeSet<Bytes>,
) -> Result<(), CheckpointError> {
    while let Transfer::Missing(ranges) = incoming.transfer() {
        let range = ranges.last().unwrap();
        let end = range.to().map(AsRef::as_ref);
        let chunk = content.prove_range(range.from(), end, PIECE_BYTES).unwrap();
        let chunk = chunk.encode_against(&content.root(), range.fingerprints());
        fetched.push(range.from().clone());
        assert_ne!(incoming.store(range, chunk)?, Transfer::Refused);
        stored.insert(range.from().clone());
    }
    Ok(())
}

#[test]
fn after_a_crash_at_any_operation_only_what_was_not_stored_is_fetched_again() {
    let content = content(1);
    let root = content.root();
    let mut crashes = 0;
    for operation in 0.. {
        let mut finished = false;
        for survival in 0..3_u64 {
            let mut disk = MemoryDisk::new();
            disk.stop_after(operation);
            let (mut fetched, mut stored) = (Vec::new(), BTreeSet::new());
            let run = begin(&disk, 5, root)
                .and_then(|mut incoming| fetch(&mut incoming, &content, &mut fetched, &mut stored));
            finished = run.is_ok();
            crashes += u32::from(!finished);
            match survival {
                0 => disk.power_cut(|_, _| false),
                1 => disk.power_cut(|_, offset| offset % 1024 < 512),
                _ => disk.restart(),
            }
            let mut again = Vec::new();
            let mut incoming = begin(&disk, 5, root).unwrap();
            fetch(&mut incoming, &content, &mut again, &mut BTreeSet::new()).unwrap();
            assert!(again.iter().all(|from| !stored.contains(from)), "what was stored is there: {operation}");
            let distinct: BTreeSet<&Bytes> = fetched.iter().chain(&again).collect();
            assert!(fetched.len() + again.len() <= distinct.len() + 1, "only the one in flight comes twice");
            assert_eq!(incoming.finish().seal(), content);
        }
        if finished {
            break;
        }
    }
    assert!(crashes > 60, "only {crashes} crashes");
}

#[test]
fn damaged_pieces_are_fetched_again_and_nothing_wrong_is_taken() {
    let content = content(1);
    let disk = MemoryDisk::new();
    let (mut fetched, mut stored) = (Vec::new(), BTreeSet::new());
    fetch(&mut begin(&disk, 5, content.root()).unwrap(), &content, &mut fetched, &mut stored).unwrap();
    let name = disk.list().unwrap().remove(0);
    let length = disk.open(&name).map(|file| crate::DiskFile::length(&file).unwrap()).unwrap();
    for position in (0..usize::try_from(length).unwrap()).step_by(97) {
        let damaged = disk.fork();
        damaged.edit(&name, |bytes| bytes[position] ^= 0x40);
        let mut again = Vec::new();
        let mut incoming = begin(&damaged, 5, content.root()).unwrap();
        fetch(&mut incoming, &content, &mut again, &mut BTreeSet::new()).unwrap();
        assert!(!again.is_empty() && again.len() <= fetched.len(), "at {position}");
        assert_eq!(incoming.finish().seal(), content);
    }
}

#[test]
fn pieces_of_an_older_checkpoint_serve_a_newer_one_and_are_bounded() {
    let disk = MemoryDisk::new();
    let (mut fetched, mut stored) = (Vec::new(), BTreeSet::new());
    let older = content(1);
    fetch(&mut begin(&disk, 5, older.root()).unwrap(), &older, &mut fetched, &mut stored).unwrap();
    for version in 2..9 {
        let newer = content(version);
        let mut again = Vec::new();
        let mut incoming = begin(&disk, 5 + u64::from(version), newer.root()).unwrap();
        fetch(&mut incoming, &newer, &mut again, &mut BTreeSet::new()).unwrap();
        assert!(2 * again.len() < fetched.len(), "{} of {} again", again.len(), fetched.len());
        assert!(staging::staged(&disk).unwrap().len() <= STAGED_MAX);
        assert_eq!(incoming.finish().seal(), newer);
    }
    discard_up_to(&disk, Seq::new(8)).unwrap();
    assert!(staging::staged(&disk).unwrap().iter().all(|&staged| staged > 8));
}

/// Fetches `new` with the help of `old`. The bytes that came, and those of the questions.
fn traffic(disk: &MemoryDisk, old: Snapshot, new: &Snapshot) -> (usize, usize) {
    let root = new.root();
    let wanted = WantedCheckpoint { seq: Seq::new(5), root };
    let donors = Donors { attempt: None, own: old };
    let mut incoming = Incoming::begin(disk, IDENTITY, wanted, donors, CHUNK_BYTES).unwrap();
    let (mut received, mut sent) = (0, 0);
    while let Transfer::Missing(ranges) = incoming.transfer() {
        let range = &ranges[0];
        let chunk = new.prove_range(range.from(), range.to().map(AsRef::as_ref), CHUNK_BYTES).unwrap();
        let delta = chunk.encode_against(&root, range.fingerprints());
        (received, sent) = (received + delta.len(), sent + range.fingerprints().len());
        assert_ne!(incoming.store(&range.as_answered(), delta).unwrap(), Transfer::Refused);
    }
    assert_eq!(incoming.finish().seal(), *new);
    (received, sent)
}

#[test]
fn who_missed_a_hundredth_of_the_keys_receives_less_than_three_hundredths_of_the_state() {
    const KEYS: u64 = 20_000;
    let scatter = |number: u64| number.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let keys: [&dyn Fn(u64) -> Vec<u8>; 2] =
        [&|number| format!("key/{number:08}").into(), &|number| scatter(number).to_be_bytes().into()];
    for key in keys {
        let value = |number: u64| number.to_le_bytes().repeat(32);
        let mut map = MerkleMap::new();
        (0..KEYS).for_each(|number| drop(map.insert(&key(number), &value(number)).unwrap()));
        let old = map.seal();
        for change in 0..KEYS / 100 {
            let number = (scatter(change) >> 32) % KEYS;
            match change % 4 {
                0 => drop(map.remove(&key(number))),
                1 => drop(map.insert(&[key(number), b"new".into()].concat(), &value(KEYS + change)).unwrap()),
                _ => drop(map.insert(&key(number), &value(KEYS + change)).unwrap()),
            }
        }
        let (new, disk) = (map.seal(), MemoryDisk::new());
        let size: usize = new.range(&[], None).map(|(key, value)| key.len() + value.len()).sum();
        let (received, sent) = traffic(&disk, old, &new);
        assert!(100 * received < 3 * size && 100 * sent < 4 * size, "{received} came and {sent} went, of {size}");
    }
}

#[test]
fn what_came_as_a_delta_is_there_after_a_crash_without_its_base() {
    let (disk, new) = (MemoryDisk::new(), content(2));
    let (received, _) = traffic(&disk, content(1), &new);
    assert!(received < PIECE_BYTES, "{received}");
    assert_eq!(begin(&disk, 5, new.root()).unwrap().transfer(), Transfer::Complete);
}

#[test]
fn a_full_disk_costs_only_what_a_crash_would_have_saved() {
    let content = content(1);
    let disk = MemoryDisk::new();
    disk.set_capacity(Some(3_000));
    let mut incoming = begin(&disk, 5, content.root()).unwrap();
    fetch(&mut incoming, &content, &mut Vec::new(), &mut BTreeSet::new()).unwrap();
    assert_eq!(incoming.finish().seal(), content);
    disk.set_capacity(Some(0));
    let transfer = begin(&disk, 6, content.root()).unwrap().transfer();
    assert!(matches!(transfer, Transfer::Missing(missing) if missing[0].is_all()));
}

/// A peer sends one entry at a time, with a proof of thirty times its size.
#[test]
fn pieces_take_no_more_than_twice_what_is_in_them_and_a_little() {
    let mut map = MerkleMap::new();
    for number in 0..1500_u64 {
        map.insert(&number.wrapping_mul(0x9e37_79b9_7f4a_7c15).to_be_bytes(), &[1; 32]).unwrap();
    }
    let (content, disk) = (map.seal(), MemoryDisk::new());
    let mut incoming = begin(&disk, 5, content.root()).unwrap();
    let mut sent = 0;
    while let Transfer::Missing(ranges) = incoming.transfer() {
        let chunk = content.prove_range(ranges[0].from(), ranges[0].to().map(AsRef::as_ref), 1).unwrap().encode();
        sent += chunk.len() as u64;
        assert_ne!(incoming.store(&ranges[0], chunk).unwrap(), Transfer::Refused);
    }
    assert!(2 * sent > 3 * PROOFS_MAX, "{sent}");
    assert!((PROOFS_MAX..=PROOFS_MAX + 2 * 40 * 1500).contains(&incoming.staged), "{}", incoming.staged);
    assert_eq!(incoming.finish().seal(), content);
    let mut again = begin(&disk, 5, content.root()).unwrap();
    assert!(again.staged > PROOFS_MAX && again.transfer() != Transfer::Complete);
}

#[test]
fn pieces_of_somebody_else_are_not_ours() {
    let content = content(1);
    let disk = MemoryDisk::new();
    let mut incoming = begin(&disk, 5, content.root()).unwrap();
    fetch(&mut incoming, &content, &mut Vec::new(), &mut BTreeSet::new()).unwrap();
    let other = Identity { replica: 2, ..IDENTITY };
    let wanted = WantedCheckpoint { seq: Seq::new(5), root: content.root() };
    let donors = Donors { attempt: None, own: MerkleMap::new().seal() };
    let mut incoming = Incoming::begin(&disk, other, wanted, donors, PIECE_BYTES).unwrap();
    assert_eq!(incoming.transfer(), Transfer::Missing(vec![KeyRange::all()]));
}
