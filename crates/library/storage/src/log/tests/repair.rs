//! One flipped bit anywhere in a log: the records come back whole, and the block is put right for good.

use super::support::{BLOCK, Random, content, create, open, record, recover, segments};
use crate::Failure;
use crate::log::block::claimed_end;
use crate::log::repair::SEARCHES_MAX;
use crate::log::{LogError, Repaired};
use synod_testkit::disk::MemoryDisk;

/// A log of four segments. Each record is a batch, but for two that share one; the longest takes two blocks.
fn sample() -> (MemoryDisk, Vec<Vec<u8>>) {
    let disk = MemoryDisk::new();
    let mut log = create(&disk);
    let lengths = [20, 7, 33, 1, 4500, 12, 0, 25, 40];
    let records: Vec<_> = (0..).zip(lengths).map(|(number, length)| record(number, length)).collect();
    for (number, bytes) in records.iter().enumerate() {
        log.append(bytes).unwrap();
        if number != 2 {
            log.sync().unwrap();
        }
    }
    drop(log);
    assert_eq!(segments(&disk).len(), 4);
    (disk, records)
}

/// Which bytes of a segment its tags cover: those of its header, and the header and payload of each block.
fn covered(segment: &[u8]) -> Vec<usize> {
    let used = segment.chunks(BLOCK).enumerate().skip(1).filter(|(_, block)| block[..16] != [0; 16]);
    let blocks = used.flat_map(|(position, block)| position * BLOCK..position * BLOCK + claimed_end(block));
    (0..128).chain(blocks).collect()
}

#[test]
fn any_flipped_bit_is_put_right_for_good() {
    let (disk, records) = sample();
    let mut random = Random::new(1);
    for name in segments(&disk) {
        for offset in covered(&content(&disk, &name)) {
            // A long search for each byte of the long record would take minutes.
            if offset % BLOCK > 200 && random.below(80) > 0 {
                continue;
            }
            let mut flipped = disk.fork();
            flipped.edit(&name, |bytes| bytes[offset] ^= 1 << random.below(8));
            let recovered = recover(&flipped);
            let repaired = Repaired { file: name.clone(), offset: (offset / BLOCK * BLOCK) as u64 };
            assert_eq!((&recovered.records, recovered.torn_bytes), (&records, 0), "{name} {offset}");
            assert_eq!(recovered.repaired, [repaired], "{name} {offset}");
            flipped.power_cut(|_, _| false);
            assert_eq!(content(&flipped, &name), content(&disk, &name), "{name} {offset}");
        }
    }
}

#[test]
fn a_bit_that_flips_where_no_tag_looks_is_left_alone() {
    let (disk, records) = sample();
    for name in segments(&disk) {
        let original = content(&disk, &name);
        let covered = covered(&original);
        for offset in (0..original.len()).step_by(83).filter(|offset| covered.binary_search(offset).is_err()) {
            let flipped = disk.fork();
            flipped.edit(&name, |bytes| bytes[offset] ^= 1);
            let recovered = recover(&flipped);
            assert_eq!((recovered.records, recovered.repaired.len()), (records.clone(), 0), "{name} {offset}");
        }
    }
}

#[test]
fn one_bit_of_every_block_is_put_right_in_one_opening_however_the_power_fails() {
    let (disk, records) = sample();
    let mut blocks = 0;
    for name in segments(&disk) {
        for block in covered(&content(&disk, &name)).into_iter().filter(|offset| offset % BLOCK == 0) {
            disk.edit(&name, |bytes| bytes[block + 33] ^= 4);
            blocks += 1;
        }
    }
    assert_eq!(recover(&disk.fork()).repaired.len(), blocks);
    for operation in 0.. {
        let mut crashed = disk.fork();
        crashed.stop_after(operation);
        let is_done = open(&crashed).is_ok();
        let mut random = Random::new(operation);
        crashed.power_cut(|_, _| random.below(2) == 0);
        assert_eq!(recover(&crashed).records, records, "{operation}");
        if is_done {
            return assert!(operation > 2 * blocks as u64);
        }
    }
}

#[test]
fn a_machine_that_flips_very_many_bits_is_not_trusted() {
    let damaged = |blocks: usize| {
        let disk = MemoryDisk::new();
        let mut log = create(&disk);
        for number in 0..blocks as u64 + 1 {
            log.append(&record(number, 10)).unwrap();
            log.sync().unwrap();
        }
        drop(log);
        let mut left = blocks;
        for name in segments(&disk) {
            disk.edit(&name, |bytes| {
                for block in bytes.chunks_mut(BLOCK).skip(1).take(left) {
                    block[33] ^= 1;
                    left -= 1;
                }
            });
        }
        open(&disk).map(|(_, recovered)| (recovered.records.len(), recovered.repaired.len()))
    };
    assert_eq!(damaged(SEARCHES_MAX).unwrap(), (SEARCHES_MAX + 1, SEARCHES_MAX));
    assert!(matches!(damaged(SEARCHES_MAX + 1).unwrap_err(), LogError::Damaged { .. }));
}

/// A crash may leave a sector as it was, and that may differ in one bit from what was to be written.
#[test]
fn a_batch_that_lacks_one_bit_is_whole_and_durable() {
    let mut disk = MemoryDisk::new();
    let mut log = create(&disk);
    let mut almost_empty = vec![0; 1000];
    almost_empty[900] = 16;
    log.append(&almost_empty).unwrap();
    disk.stop_after(1);
    log.sync().unwrap_err();
    disk.power_cut(|_, offset| offset < 2 * BLOCK as u64 + 512);
    assert_eq!(recover(&disk).records, std::slice::from_ref(&almost_empty));
    disk.power_cut(|_, _| false);
    let again = recover(&disk);
    assert_eq!((again.records, again.repaired.len()), (vec![almost_empty], 0));
}

#[test]
fn a_block_that_cannot_be_written_back_is_an_error() {
    let (disk, records) = sample();
    let name = &segments(&disk)[1];
    disk.edit(name, |bytes| bytes[BLOCK + 64] ^= 1);
    disk.fail_next_sync(name);
    let Err(LogError::Disk(error)) = open(&disk) else { panic!("the sync failed") };
    assert!(matches!(error.failure, Failure::System { .. }));
    assert_eq!(recover(&disk).records, records);
}
