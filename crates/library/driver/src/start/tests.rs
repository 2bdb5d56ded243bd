//! Only a log that names itself as that of an earlier epoch is removed, and a lost log is noticed.
#![allow(clippy::unwrap_used)]

use super::*;
use std::fs;
use std::path::Path;
use synod_storage::log::LogOptions;
use synod_storage::{DiskError, Failure, Operation, RealDisk, RealFile, RealLock};

const EPOCH: Epoch = Epoch::new(2);
const LOG: Identity = Identity { cluster: [1; 32], replica: 0, incarnation: 12 };
const SEGMENT: &str = "log-00000000000000000001";

/// Whether a log of this owner is still there after the start of an epoch, if `fault` has happened to its segment.
fn stays(owner: Identity, fault: fn(&Path)) -> bool {
    let folder = tempfile::tempdir().unwrap();
    let disk = RealDisk::open(folder.path()).unwrap();
    Log::create(disk.clone(), owner, LogOptions { segment_bytes: 1 << 20, spares_max: 0 }).unwrap();
    fault(&folder.path().join(SEGMENT));
    remove_earlier_log(&disk, LOG, EPOCH).unwrap();
    Log::exists(&disk).unwrap()
}

fn cut_short(segment: &Path) {
    fs::File::options().write(true).open(segment).unwrap().set_len(8192).unwrap();
}

fn flip_a_bit_of_the_header(segment: &Path) {
    let mut bytes = fs::read(segment).unwrap();
    bytes[40] ^= 1;
    fs::write(segment, bytes).unwrap();
}

/// A disk on which no file can be opened, but each can be removed.
#[derive(Clone)]
struct OutOfHandles(RealDisk);

impl Disk for OutOfHandles {
    type File = RealFile;
    type Lock = RealLock;

    fn open(&self, name: &str) -> Result<RealFile, DiskError> {
        let failure = Failure::System { code: None, message: "too many open files".to_owned() };
        Err(DiskError { file: name.to_owned(), operation: Operation::Open, failure })
    }

    fn create(&self, name: &str) -> Result<RealFile, DiskError> {
        self.0.create(name)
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

    fn lock(&self, name: &str) -> Result<RealLock, DiskError> {
        self.0.lock(name)
    }
}

#[test]
fn the_log_of_an_earlier_epoch_is_removed_even_if_it_is_damaged() {
    assert!(!stays(Identity { incarnation: 10, ..LOG }, |_| ()));
    for fault in [|_: &Path| (), cut_short, flip_a_bit_of_the_header] {
        assert!(!stays(Identity { incarnation: 11, ..LOG }, fault));
    }
}

#[test]
fn no_error_of_reading_removes_the_log_of_this_epoch() {
    let emptied = |segment: &Path| fs::write(segment, "").unwrap();
    for fault in [|_: &Path| (), cut_short, flip_a_bit_of_the_header, emptied] {
        assert!(stays(LOG, fault));
    }
}

#[test]
fn a_log_that_the_system_cannot_open_stays_and_the_error_is_reported() {
    let folder = tempfile::tempdir().unwrap();
    let disk = RealDisk::open(folder.path()).unwrap();
    Log::create(disk.clone(), LOG, LogOptions { segment_bytes: 1 << 20, spares_max: 0 }).unwrap();
    assert!(matches!(remove_earlier_log(&OutOfHandles(disk.clone()), LOG, EPOCH), Err(LogError::Disk(_))));
    assert!(Log::exists(&disk).unwrap());
}

#[test]
fn the_log_of_a_later_epoch_or_of_somebody_else_stays() {
    let earlier = Identity { incarnation: 11, ..LOG };
    let owners = [
        Identity { incarnation: 13, ..LOG },
        Identity { incarnation: 9, ..LOG },
        Identity { replica: 1, ..earlier },
        Identity { cluster: [2; 32], ..earlier },
    ];
    for owner in owners {
        assert!(stays(owner, |_| ()), "{owner}");
    }
}

#[test]
fn a_member_that_has_entered_the_epoch_does_not_start_without_its_log() {
    let past =
        |entered| OwnPast { entered: Some(entered), has_log: false, memory: Memory::Kept, has_seen_switch: true };
    assert_eq!(past(EPOCH).start(EPOCH), Start::Refused);
    assert_eq!(past(Epoch::new(1)).start(EPOCH), Start::Fresh);
}
