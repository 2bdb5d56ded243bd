//! Shared by the tests of the log.

use crate::log::{Log, LogError, LogOptions, Recovered};
use crate::{Disk, DiskFile, Identity};
use rand_xoshiro::SplitMix64;
use rand_xoshiro::rand_core::{Rng, SeedableRng};
use synod_testkit::disk::MemoryDisk;

pub(super) const BLOCK: usize = 4096;

pub(super) const IDENTITY: Identity = Identity { cluster: [7; 32], replica: 3, incarnation: 1 };

/// Segments of a header and three data blocks.
pub(super) const SMALL: LogOptions = LogOptions { segment_bytes: 4 * 4096, spares_max: 2 };

/// Segments of a header, seven data blocks, and two slots for parity with a lane each.
pub(super) const ONE_LANE: LogOptions = LogOptions { segment_bytes: 12 * 4096, spares_max: 2 };

/// Segments of a header, eleven data blocks, and two slots for parity.
pub(super) const LARGE: LogOptions = LogOptions { segment_bytes: 16 * 4096, spares_max: 2 };

/// Draws numbers from a seed, so that the tests are reproducible.
pub(super) struct Random(SplitMix64);

impl Random {
    pub(super) fn new(seed: u64) -> Self {
        Self(SplitMix64::seed_from_u64(seed))
    }

    pub(super) fn next(&mut self) -> u64 {
        self.0.next_u64()
    }

    pub(super) fn below(&mut self, bound: u64) -> u64 {
        self.next() % bound
    }
}

/// A record of `length` bytes whose content depends on `number`.
pub(super) fn record(number: u64, length: usize) -> Vec<u8> {
    let mut random = Random::new(number);
    let mut bytes: Vec<u8> = (0..length.div_ceil(8)).flat_map(|_| random.next().to_le_bytes()).collect();
    bytes.truncate(length);
    bytes
}

pub(super) fn create(disk: &MemoryDisk) -> Log<MemoryDisk> {
    Log::create(disk.clone(), IDENTITY, SMALL).unwrap()
}

pub(super) fn create_large(disk: &MemoryDisk) -> Log<MemoryDisk> {
    Log::create(disk.clone(), IDENTITY, LARGE).unwrap()
}

pub(super) fn open(disk: &MemoryDisk) -> Result<(Log<MemoryDisk>, Recovered), LogError> {
    Log::open(disk.clone(), IDENTITY, SMALL)
}

pub(super) fn recover(disk: &MemoryDisk) -> Recovered {
    open(disk).unwrap().1
}

/// Overwrites a block with zeros, garbage or another block, as a fault of the disk would.
pub(super) fn lose(disk: &MemoryDisk, name: &str, position: usize, random: &mut Random) {
    disk.edit(name, |bytes| {
        let (stale, block) = (bytes[BLOCK..2 * BLOCK].to_vec(), &mut bytes[position * BLOCK..(position + 1) * BLOCK]);
        match random.below(3) {
            0 => block.fill(0),
            1 if position != 1 => block.copy_from_slice(&stale),
            _ => block.iter_mut().for_each(|byte| *byte = random.next() as u8),
        }
    });
}

/// The names of the segments.
pub(super) fn segments(disk: &MemoryDisk) -> Vec<String> {
    disk.list().unwrap().into_iter().filter(|name| super::super::segment::sequence_of(name).is_some()).collect()
}

pub(super) fn content<D: Disk>(disk: &D, name: &str) -> Vec<u8> {
    let file = disk.open(name).unwrap();
    let mut bytes = vec![0; usize::try_from(file.length().unwrap()).unwrap()];
    file.read_at(0, &mut bytes).unwrap();
    bytes
}
