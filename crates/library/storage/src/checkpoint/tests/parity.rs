//! One damaged stretch of a checkpoint is repaired, and a file with more is left as it is.

use super::damage::content;
use super::{IDENTITY, digest, open};
use crate::Disk;
use crate::checkpoint::repair;
use synod_testkit::disk::MemoryDisk;

const FILE: &str = "checkpoint-00000000000000000001";
const PARITY: &str = "parity-00000000000000000001";
const FRAME: usize = (64 << 10) + 24;

fn save(disk: &MemoryDisk, sequence: u64, value: Vec<u8>) {
    let mut store = open(disk).unwrap();
    store.save(sequence, digest(sequence), None, [(b"key", Some(value))]).unwrap();
    store.protect().unwrap();
    store.prune(sequence).unwrap();
}

fn sample(bytes: usize) -> MemoryDisk {
    let disk = MemoryDisk::new();
    save(&disk, 1, (0..bytes).map(|at| (at % 251) as u8).collect());
    disk
}

fn spoil(disk: &MemoryDisk, offset: usize, length: usize) -> bool {
    disk.edit(FILE, |bytes| bytes.iter_mut().skip(offset).take(length).for_each(|byte| *byte ^= 0x55))
}

fn assert_repaired(sound: &MemoryDisk, damage: impl FnOnce(&MemoryDisk) -> bool) {
    let mut disk = sound.fork();
    assert!(damage(&disk));
    assert_eq!(repair(&disk, IDENTITY).unwrap(), [FILE]);
    disk.power_cut(|_, _| false);
    assert!(content(&disk, FILE) == content(sound, FILE));
}

#[test]
fn a_small_file_is_repaired_whatever_has_happened_to_it() {
    let disk = sample(50);
    for offset in 0..content(&disk, FILE).len() {
        assert_repaired(&disk, |disk| spoil(disk, offset, 1));
        assert_repaired(&disk, |disk| disk.edit(FILE, |bytes| bytes.truncate(offset)));
    }
    assert_repaired(&disk, |disk| disk.edit(FILE, |bytes| bytes.push(1)));
}

#[test]
fn any_64_kib_of_a_large_file_may_be_changed_or_unreadable() {
    let disk = sample(400_000);
    for offset in (0..6).flat_map(|frame| [0, 143, 144, 30_000].map(|within| frame * FRAME + within)) {
        assert_repaired(&disk, |disk| spoil(disk, offset, 64 << 10));
        assert_repaired(&disk, |disk| disk.wear_out(FILE, offset, (64 << 10).min(400_000 - offset)));
    }
    assert_repaired(&disk, |disk| disk.edit(FILE, |bytes| bytes.truncate(340_000)));
    let zeros = MemoryDisk::new();
    save(&zeros, 1, vec![0; 20_000]);
    assert_repaired(&zeros, |disk| disk.wear_out(FILE, 8192, 512));
}

#[test]
fn nothing_is_written_unless_it_is_right() {
    let other = content(&sample(400_001), PARITY);
    let faults: [&dyn Fn(&MemoryDisk) -> bool; 4] = [
        &|disk| spoil(disk, 300_000, 1),
        &|disk| disk.edit(PARITY, |bytes| bytes[500] ^= 1),
        &|disk| disk.edit(PARITY, Vec::clear),
        &|disk| disk.edit(PARITY, |bytes| bytes.clone_from(&other)),
    ];
    for fault in faults {
        let disk = sample(400_000);
        assert!(spoil(&disk, 200, 1) && fault(&disk));
        let before = content(&disk, FILE);
        assert!(repair(&disk, IDENTITY).unwrap().is_empty() && content(&disk, FILE) == before);
    }
}

#[test]
fn a_repair_that_a_power_cut_interrupts_is_finished_later() {
    let sound = sample(400_000);
    for operations in 0..7 {
        let mut disk = sound.fork();
        spoil(&disk, FRAME - 8000, 16_000);
        disk.stop_after(operations);
        let _ = repair(&disk, IDENTITY);
        disk.power_cut(|_, sector| sector % 3 == 0);
        repair(&disk, IDENTITY).unwrap();
        assert!(content(&disk, FILE) == content(&sound, FILE), "{operations}");
    }
}

#[test]
fn parity_is_written_again_when_it_is_damaged_or_stale_and_goes_with_its_checkpoint() {
    let disk = sample(50);
    disk.edit(PARITY, |bytes| bytes[60] ^= 1);
    open(&disk).unwrap().protect().unwrap();
    assert_repaired(&disk, |disk| spoil(disk, 0, 1));
    save(&disk, 1, vec![1; 50]);
    assert_repaired(&disk, |disk| spoil(disk, 0, 1));
    save(&disk, 2, Vec::new());
    assert!(disk.open(PARITY).is_err());
    disk.remove("checkpoint-00000000000000000002").unwrap();
    open(&disk).unwrap();
    assert_eq!(disk.used(), 0);
}

#[test]
fn parity_stays_while_neither_it_nor_its_checkpoint_can_be_read() {
    let disk = sample(400_000);
    let mut store = open(&disk).unwrap();
    disk.fail_next_read(PARITY);
    assert!(disk.wear_out(FILE, 8192, 512));
    store.protect().unwrap();
    drop(store);
    assert_eq!(repair(&disk, IDENTITY).unwrap(), [FILE]);
}
