//! Reading files again: which damage is found, and what is none.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::checkpoint::CheckpointStore;
use crate::log::{BLOCK_BYTES, Log, LogOptions};
use synod_testkit::disk::MemoryDisk;

const IDENTITY: Identity = Identity { cluster: [7; 32], replica: 3, incarnation: 1 };
/// Segments of a header and three data blocks.
const OPTIONS: LogOptions = LogOptions { segment_bytes: 4 * 4096, spares_max: 2 };

/// A base of two frames and a change to it, and a log of three segments.
fn files() -> (MemoryDisk, CheckpointStore<MemoryDisk>, Log<MemoryDisk>) {
    let disk = MemoryDisk::new();
    let mut store = CheckpointStore::open(disk.clone(), IDENTITY).unwrap();
    store.save(1, [1; 32], None, [(b"key", Some(vec![5; 100_000]))]).unwrap();
    store.save(2, [2; 32], Some(1), [(b"key", Some(vec![6]))]).unwrap();
    let mut log = Log::create(disk.clone(), IDENTITY, OPTIONS).unwrap();
    write(&mut log, 7);
    (disk, store, log)
}

/// Appends so many records, each in a batch and a block of its own.
fn write(log: &mut Log<MemoryDisk>, records: u8) {
    for number in 0..records {
        log.append(&[number; 500]).unwrap();
        log.sync().unwrap();
    }
}

fn inspector(disk: &MemoryDisk) -> Inspector<MemoryDisk> {
    Inspector::new(disk.clone(), IDENTITY)
}

/// Reads to the end of the round. Returns how many bytes were intact, and what was not.
fn read_all(inspector: &mut Inspector<MemoryDisk>) -> (usize, Vec<Damage>) {
    let (mut intact, mut damages) = (0, Vec::new());
    loop {
        match inspector.read_on() {
            Inspected::Intact(bytes) => intact += bytes,
            Inspected::Damaged(damage) => damages.push(damage),
            Inspected::Finished => return (intact, damages),
        }
    }
}

#[test]
fn everything_that_is_finished_is_read_in_each_round() {
    let (disk, _store, _log) = files();
    let mut inspector = inspector(&disk);
    let (intact, damages) = read_all(&mut inspector);
    assert_eq!(damages, []);
    let segments = 6 * BLOCK_BYTES;
    assert!((100_000 + segments..101_000 + segments).contains(&intact), "{intact}");
    assert_eq!(read_all(&mut inspector), (intact, Vec::new()));
}

#[test]
fn a_flipped_bit_of_any_file_that_is_finished_is_found_once() {
    let (disk, _store, _log) = files();
    let names = disk.list().unwrap().into_iter().filter(|name| name.contains("-0"));
    let mut found = Vec::new();
    for name in names {
        for offset in [0, 20, 100, 4096 + 10, 4096 + 70, 3 * 4096 + 70] {
            let damaged = disk.fork();
            let mut is_there = false;
            damaged.edit(&name, |bytes| {
                bytes.get_mut(offset).into_iter().for_each(|byte| {
                    *byte ^= 1;
                    is_there = true;
                })
            });
            let (_, damages) = read_all(&mut inspector(&damaged));
            assert!(damages.len() <= 1 && damages.iter().all(|damage| damage.file == name), "{damages:?}");
            found.extend(damages.into_iter().map(|damage| (damage.file, damage.checkpoint.map(Seq::get), offset)));
        }
    }
    let in_file = |name: &str| found.iter().filter(|(file, ..)| file.ends_with(name)).count();
    let checkpoints = found.iter().filter(|(_, checkpoint, _)| checkpoint.is_some()).count();
    assert_eq!((in_file("checkpoint-00000000000000000001"), checkpoints), (6, 9), "{found:?}");
    // The first block of the first segment has no payload, and the last segment is being written.
    assert_eq!([1, 2, 3].map(|number| in_file(&format!("log-{number:020}"))), [5, 6, 0], "{found:?}");
}

#[test]
fn a_file_that_is_removed_replaced_or_used_again_meanwhile_is_no_damage() {
    for pieces in 0..30 {
        let (disk, mut store, mut log) = files();
        let mut inspector = inspector(&disk);
        (0..pieces).for_each(|_| drop(inspector.read_on()));
        store.save(2, [2; 32], None, [(b"key", Some(vec![6]))]).unwrap();
        store.prune(2).unwrap();
        log.replace_all(&[]).unwrap();
        // The old segments become new ones.
        write(&mut log, 7);
        assert_eq!(read_all(&mut inspector).1, [], "after {pieces}");
    }
}

#[test]
fn a_file_that_cannot_be_read_is_damaged_unless_it_can_be_read_the_next_time() {
    let (disk, _store, _log) = files();
    let name = "checkpoint-00000000000000000002";
    disk.fail_next_read(name);
    assert_eq!(read_all(&mut inspector(&disk)).1, []);
    disk.edit(name, |bytes| bytes.truncate(10));
    let (_, damages) = read_all(&mut inspector(&disk));
    assert_eq!(damages.len(), 1);
    assert_eq!(damages[0].to_string(), format!("{name} is damaged: at offset 10 it is not as it was written"));
}
