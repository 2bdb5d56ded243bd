//! Lost blocks: the log puts them right by itself, however the power fails, and refuses what it cannot put right.

use super::support::{BLOCK, IDENTITY, ONE_LANE, Random, content, lose, record, segments};
use crate::log::batch::Batch;
use crate::log::recovery;
use crate::log::{Log, LogError, LogOptions, Recovered, Repaired};
use crate::{DiskFile, Operation};
use synod_testkit::disk::MemoryDisk;

/// Where parity begins with [`ONE_LANE`].
const REGION: usize = 8;
/// Segments with four lanes, and 501 data blocks.
const FOUR_LANES: LogOptions = LogOptions { segment_bytes: 512 * 4096, spares_max: 2 };

fn open(disk: &MemoryDisk) -> Result<(Log<MemoryDisk>, Recovered), LogError> {
    Log::open(disk.clone(), IDENTITY, ONE_LANE)
}

fn append(log: &mut Log<MemoryDisk>, bytes: &[u8]) -> Result<(), LogError> {
    log.append(bytes)?;
    log.sync().map(drop)
}

/// An open log with these records, each in a batch of its own. All of them are covered.
fn started(options: LogOptions, records: &[Vec<u8>]) -> (MemoryDisk, Log<MemoryDisk>) {
    let disk = MemoryDisk::new();
    let mut log = Log::create(disk.clone(), IDENTITY, options).unwrap();
    records.iter().for_each(|bytes| append(&mut log, bytes).unwrap());
    log.protect().unwrap();
    (disk, log)
}

/// The same, closed.
fn written(options: LogOptions, records: &[Vec<u8>]) -> MemoryDisk {
    started(options, records).0
}

fn records(lengths: &[usize]) -> Vec<Vec<u8>> {
    (0..).zip(lengths).map(|(number, &length)| record(number, length)).collect()
}

/// Three segments. Some batches take several blocks.
fn sample() -> (MemoryDisk, Vec<Vec<u8>>) {
    let records = records(&[20, 5000, 33, 4032, 1, 9000, 12, 4000, 0, 25, 7000]);
    let disk = written(ONE_LANE, &records);
    assert_eq!(segments(&disk).len(), 3);
    (disk, records)
}

/// How many blocks of a segment are used.
fn used(segment: &[u8]) -> usize {
    let region = if segment.len() == ONE_LANE.segment_bytes as usize { REGION } else { usize::MAX };
    segment.chunks(BLOCK).take(region).take_while(|block| block[..16] != [0; 16]).count()
}

/// Opening fails because of this block, and leaves the disk as it was.
fn assert_refused(disk: &MemoryDisk, name: &str, position: usize) {
    let before = disk.counters();
    let error = open(disk).unwrap_err();
    assert_eq!(error, LogError::Damaged { file: name.to_owned(), offset: (position * BLOCK) as u64 });
    assert_eq!(disk.counters(), before, "a refusal changes nothing");
}

#[test]
fn any_lost_block_is_put_right_for_good() {
    let (disk, records) = sample();
    let mut random = Random::new(1);
    for name in segments(&disk) {
        let original = content(&disk, &name);
        for position in (0..original.len() / BLOCK).chain(0..used(&original)) {
            let mut damaged = disk.fork();
            lose(&damaged, &name, position, &mut random);
            let (_, recovered) = open(&damaged).unwrap();
            assert!(recovered.records == records, "{name} {position}");
            if position < used(&original) {
                let repaired = Repaired { file: name.clone(), offset: (position * BLOCK) as u64 };
                assert_eq!((recovered.torn_bytes, recovered.repaired), (0, vec![repaired]), "{name} {position}");
                damaged.power_cut(|_, _| false);
                assert!(content(&damaged, &name) == original, "{name} {position}");
            }
        }
    }
}

/// A header that was never written leaves that of the segment which had the file before.
#[test]
fn a_lost_write_of_a_header_is_put_right() {
    let disk = MemoryDisk::new();
    let mut log = Log::create(disk.clone(), IDENTITY, ONE_LANE).unwrap();
    let first = content(&disk, &segments(&disk)[0]);
    log.replace_all(&[]).unwrap();
    log.replace_all(&[b"kept".to_vec()]).unwrap();
    drop(log);
    let name = &segments(&disk)[0];
    disk.edit(name, |bytes| bytes[..BLOCK].copy_from_slice(&first[..BLOCK]));
    assert_eq!(open(&disk).unwrap().1.records, [b"kept"]);
}

#[test]
fn as_many_neighbours_as_there_are_lanes_can_be_lost() {
    let records = records(&[100; 45]);
    let disk = written(FOUR_LANES, &records);
    let name = &segments(&disk)[0];
    let end = used(&content(&disk, name));
    for first in 0..end - 3 {
        for lost in 4..=5 {
            let damaged = disk.fork();
            damaged.edit(name, |bytes| bytes[first * BLOCK..(first + lost) * BLOCK].fill(0xee));
            // The older slot covers only the first two blocks, and thus no second loss.
            if lost == 4 || first < 2 || first + lost > end {
                let recovered = open(&damaged).unwrap().1;
                assert!(recovered.records == records, "{first}");
                assert_eq!(recovered.repaired.len(), lost.min(end - first), "{first}");
            } else {
                assert_refused(&damaged, name, first);
            }
        }
    }
}

#[test]
fn a_segment_of_the_usual_size_can_lose_thirty_two_neighbours_and_not_its_header_besides() {
    let options = LogOptions::default();
    let records = records(&[70; 1000]);
    let disk = written(options, &records);
    let name = &segments(&disk)[0];
    disk.edit(name, |bytes| bytes[100 * BLOCK..132 * BLOCK].fill(0));
    let recovered = Log::open(disk.fork(), IDENTITY, options).unwrap().1;
    assert!(recovered.records == records);
    assert_eq!(recovered.repaired.len(), 32);
    disk.edit(name, |bytes| bytes[..BLOCK].fill(0));
    assert!(matches!(Log::open(disk, IDENTITY, options), Err(LogError::Damaged { offset: 0, .. })));
}

#[test]
fn two_losses_in_one_lane_are_refused_unless_one_slot_covers_only_one_of_them() {
    let (disk, records) = sample();
    let name = &segments(&disk)[2];
    let end = used(&content(&disk, name));
    // The older slot was written before the last batch, of two blocks.
    let older = end - 2;
    for (first, second) in (1..end).flat_map(|second| (0..second).map(move |first| (first, second))) {
        let damaged = disk.fork();
        for position in [first, second] {
            damaged.edit(name, |bytes| bytes[position * BLOCK..(position + 1) * BLOCK].fill(0));
        }
        if first < older && second >= older {
            assert!(open(&damaged).unwrap().1.records == records, "{first} {second}");
        } else {
            assert_refused(&damaged, name, first);
        }
    }
    // The last batch and its parity. That the batch was durable is still known.
    disk.edit(name, |bytes| {
        bytes[(end - 1) * BLOCK + 70] ^= 3;
        [1, 3].into_iter().for_each(|lane| bytes[(REGION + lane) * BLOCK] ^= 3);
    });
    assert_refused(&disk, name, end - 1);
}

#[test]
fn a_flipped_bit_and_a_lost_block_behind_it_are_put_right_together() {
    let records = records(&[20, 9000]);
    let disk = written(ONE_LANE, &records);
    // Only the newer slot covers these two, so the bit has to be searched for.
    disk.edit(&segments(&disk)[0], |bytes| {
        bytes[3 * BLOCK + 33] ^= 4;
        bytes[4 * BLOCK..5 * BLOCK].fill(0);
    });
    let recovered = open(&disk).unwrap().1;
    assert!(recovered.records == records);
    assert_eq!(recovered.repaired.len(), 2);
}

#[test]
fn a_bit_that_flips_where_no_tag_looks_spoils_no_parity() {
    let records = records(&[20, 9000]);
    let disk = written(ONE_LANE, &records);
    disk.edit(&segments(&disk)[0], |bytes| {
        bytes[2 * BLOCK - 1] ^= 1;
        // This block is full, so its tag covers the same bytes.
        bytes[3 * BLOCK..4 * BLOCK].fill(0);
    });
    assert!(open(&disk).unwrap().1.records == records);
}

#[test]
fn a_block_that_cannot_be_read_is_put_right_for_good() {
    let (disk, records) = sample();
    for name in segments(&disk) {
        let original = content(&disk, &name);
        for position in 0..used(&original) {
            let damaged = disk.fork();
            damaged.wear_out(&name, position * BLOCK, BLOCK);
            let recovered = open(&damaged).unwrap().1;
            assert!(recovered.records == records, "{name} {position}");
            assert_eq!(recovered.repaired.len(), 1, "{name} {position}");
            assert!(content(&damaged, &name) == original, "{name} {position}");
        }
    }
}

#[test]
fn parity_that_cannot_be_read_keeps_no_log_from_opening() {
    let (disk, records) = sample();
    for name in segments(&disk) {
        for position in REGION..content(&disk, &name).len() / BLOCK {
            let damaged = disk.fork();
            assert!(damaged.wear_out(&name, position * BLOCK, BLOCK));
            let (mut log, recovered) = open(&damaged).unwrap();
            assert!(recovered.records == records && recovered.torn_bytes == 0, "{name} {position}");
            append(&mut log, b"more").unwrap();
        }
    }
}

#[test]
fn a_block_that_can_neither_be_read_nor_put_right_is_no_torn_tail() {
    let (disk, mut log) = started(ONE_LANE, &records(&[20]));
    append(&mut log, b"not covered yet").unwrap();
    drop(log);
    let name = &segments(&disk)[0];
    for lost in [&[3][..], &[4], &[0, 1]] {
        let damaged = disk.fork();
        lost.iter().for_each(|position| assert!(damaged.wear_out(name, position * BLOCK, BLOCK)));
        let before = damaged.counters();
        let LogError::Disk(error) = open(&damaged).unwrap_err() else { panic!("{lost:?}") };
        assert_eq!((&error.file, error.operation), (name, Operation::Read), "{lost:?}");
        assert_eq!(damaged.counters(), before, "a refusal changes nothing");
    }
}

/// What one log makes of its damage does not depend on the others. So if each of these sixteen copies opens whole, so
/// do four replicas with any of the 65,536 combinations.
#[test]
fn four_damaged_blocks_are_put_right_in_any_combination() {
    let records = records(&[100; 800]);
    let disk = written(FOUR_LANES, &records);
    let names = segments(&disk);
    let blocks = [(&names[0], 0), (&names[0], 301), (&names[1], 2), (&names[1], 299)];
    for chosen in 0..1 << blocks.len() {
        let damaged = disk.fork();
        let lost: Vec<_> =
            (0..).zip(blocks).filter(|(bit, _)| chosen >> bit & 1 == 1).map(|(_, block)| block).collect();
        lost.iter().for_each(|(name, position)| lose(&damaged, name, *position, &mut Random::new(chosen)));
        let recovered = Log::open(damaged, IDENTITY, FOUR_LANES).unwrap().1;
        assert!(recovered.records == records, "{chosen:b}");
        assert_eq!(recovered.repaired.len(), lost.len(), "{chosen:b}");
    }
}

/// Appends records until the machine stops. `all` gets them, and the number of those that were reported as durable is
/// returned.
fn work(log: &mut Log<MemoryDisk>, all: &mut Vec<Vec<u8>>, random: &mut Random) -> Result<(), usize> {
    for number in 100..112 {
        all.push(record(number, [10, 500, 6000][random.below(3) as usize]));
        append(log, &all[all.len() - 1]).map_err(|_| all.len() - 1)?;
        if random.below(4) == 0 {
            log.protect().map_err(|_| all.len())?;
        }
    }
    Ok(())
}

/// The block is lost while the log is being written, and the power fails soon after. There must be a valid slot at
/// every moment.
#[test]
fn a_block_that_is_lost_at_any_time_is_put_right_after_a_power_cut_at_any_operation() {
    for seed in 0..12 {
        for operation in 0.. {
            let mut random = Random::new(seed << 32 | operation);
            let mut all = records(&[20, 4500, 33]);
            let (mut disk, mut log) = started(ONE_LANE, &all);
            let name = segments(&disk)[0].clone();
            lose(&disk, &name, random.below(6) as usize, &mut random);
            disk.stop_after(operation);
            let worked = work(&mut log, &mut all, &mut Random::new(seed));
            let odds = random.below(5);
            disk.power_cut(|_, _| random.below(4) < odds);
            let context = format!("seed {seed} operation {operation}");
            let recovered = open(&disk).unwrap_or_else(|error| panic!("{context}: {error}")).1;
            let durable = worked.err().unwrap_or(all.len());
            assert!(all.starts_with(&recovered.records) && recovered.records.len() >= durable, "{context}");
            assert_eq!(recovered.repaired.len(), 1, "{context}");
            if worked.is_ok() {
                break;
            }
        }
    }
}

#[test]
fn a_power_cut_while_blocks_are_put_right_loses_nothing() {
    let (disk, records) = sample();
    for (segment, position) in [(0, 0), (0, 5), (1, 3), (2, 0), (2, 2)] {
        // Two losses in a lane: a flipped bit comes first.
        disk.edit(&segments(&disk)[segment], |bytes| match position {
            0 => bytes[20] ^= 1,
            _ => bytes[position * BLOCK..(position + 1) * BLOCK].fill(0xee),
        });
    }
    for seed in 0..30 {
        for operation in 0.. {
            let mut random = Random::new(seed << 32 | operation);
            let mut crashed = disk.fork();
            crashed.stop_after(operation);
            let is_done = open(&crashed).is_ok();
            crashed.power_cut(|_, _| random.below(2) == 0);
            crashed.stop_after(random.below(12));
            let _ = open(&crashed);
            crashed.power_cut(|_, _| random.below(2) == 0);
            assert!(open(&crashed).unwrap().1.records == records, "seed {seed} operation {operation}");
            if is_done {
                assert!(operation > 10);
                break;
            }
        }
    }
}

/// Appends a record as earlier releases did: they knew no parity, and used a segment to its end. Returns false if there
/// is no space left.
fn append_as_before(disk: &MemoryDisk, bytes: &[u8]) -> bool {
    let scan = recovery::scan(disk, IDENTITY, &super::super::writer::sequences_in(&segments(disk))).unwrap();
    let (mut file, mut cursor, mut batch) = (scan.file, scan.cursor, Batch::default());
    batch.push(bytes);
    let offset = cursor.position as usize * BLOCK;
    if offset + batch.bytes() > ONE_LANE.segment_bytes as usize {
        return false;
    }
    file.write_at(offset as u64, batch.finish(&mut cursor)).unwrap();
    file.sync().unwrap();
    true
}

#[test]
fn a_log_of_an_earlier_release_goes_on_and_has_parity_from_its_next_segment_on() {
    for (before, has_parity) in (0..=10).flat_map(|before| [(before, false), (before, true)]) {
        let disk = written(ONE_LANE, &[]);
        let name = segments(&disk)[0].clone();
        if !has_parity {
            disk.edit(&name, |bytes| bytes[REGION * BLOCK..].fill(0));
        }
        let mut expected = records(&vec![30; before]);
        expected.iter().for_each(|bytes| assert!(append_as_before(&disk, bytes)));
        for number in 0..12 {
            let (mut log, recovered) = open(&disk).unwrap();
            assert!(recovered.records == expected && recovered.repaired.is_empty(), "{before} {number}");
            // What is left of parity may look like a torn batch.
            assert!(recovered.torn_bytes == 0 || has_parity, "{before} {number}");
            expected.push(record(number, 700));
            append(&mut log, &expected[before + number as usize]).unwrap();
            log.protect().unwrap();
        }
        assert!(open(&disk).unwrap().1.records == expected);
        // What was written before parity began is covered only if parity found space behind it.
        let names = segments(&disk);
        for (segment, position) in [(0, 2), (1, 0), (1, 3)] {
            let damaged = disk.fork();
            lose(&damaged, &names[segment], position, &mut Random::new(before as u64));
            if segment == 0 && before > REGION - 2 {
                assert_refused(&damaged, &names[segment], position);
            } else {
                assert!(open(&damaged).unwrap().1.records == expected, "{before} {segment} {position}");
            }
        }
    }
}

/// The slots are still right for what they cover, or were overwritten.
#[test]
fn an_earlier_release_may_go_on_with_a_log_that_has_parity() {
    let first = records(&[30, 40, 50]);
    let disk = written(ONE_LANE, &first);
    let name = &segments(&disk)[0];
    let mut expected = first;
    loop {
        for position in 0..5 {
            let damaged = disk.fork();
            lose(&damaged, name, position, &mut Random::new(position as u64));
            match open(&damaged) {
                Ok((_, recovered)) => assert_eq!(recovered.records, expected),
                Err(error) => assert!(expected.len() > REGION - 2, "{position} {error}"),
            }
        }
        expected.push(record(expected.len() as u64, 60));
        if !append_as_before(&disk, &expected[expected.len() - 1]) {
            break;
        }
        assert_eq!(open(&disk.fork()).unwrap().1.records, expected);
    }
    assert_eq!(expected.len(), 11);
}

#[test]
fn parity_costs_a_sixteenth_of_what_is_written_and_no_sync() {
    let disk = MemoryDisk::new();
    let mut log = Log::create(disk.clone(), IDENTITY, LogOptions::default()).unwrap();
    let before = disk.counters();
    for _ in 0..4000 {
        append(&mut log, b"vote").unwrap();
    }
    let after = disk.counters();
    assert_eq!(after.syncs - before.syncs, 4000);
    let parity = (after.bytes_written - before.bytes_written) / BLOCK as u64 - 4000;
    assert_eq!(parity, 7 * 33);
    log.protect().unwrap();
    let covered = disk.counters();
    log.protect().unwrap();
    assert_eq!(disk.counters(), covered, "nothing was left to cover");
}
