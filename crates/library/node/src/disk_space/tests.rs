//! The reserve on a real disk, and writes that wait for space.
#![allow(clippy::unwrap_used)]

use super::*;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::sync::mpsc;
use synod_driver::disk::Demand;
use tempfile::TempDir;

const TOTAL: u64 = 16 << 20;
/// The size of the reserve on this disk.
const MARGIN: u64 = 1 << 20;
/// Bytes of log and checkpoints, and the size of the state.
const DATA: u64 = 3 << 20;
/// What must be free with this state and a log of 2 MiB.
const NEEDED: u64 = (7 << 20) + (2 << 20) - DATA + MARGIN;

const SETTING: Setting = Setting { weak_quorum: 2, log_bytes_max: 2 << 20, has_retention: false };

struct Site {
    folder: TempDir,
    free: Arc<Mutex<u64>>,
    space: Arc<DiskSpace>,
}

impl Site {
    fn new() -> Self {
        let (folder, free) = (TempDir::new().unwrap(), Arc::new(Mutex::new(TOTAL)));
        let measured = free.clone();
        let gauge = move |_: &Path| {
            Ok(Measured { total: TOTAL, free: *measured.lock().unwrap(), data: DATA, ..Measured::default() })
        };
        let space = DiskSpace::new(folder.path().to_owned(), Box::new(gauge), SETTING, Arc::default());
        let space = Arc::new(space);
        space.update();
        space.step(DiskInput::Demand(Demand { state: DATA, ..Demand::default() }));
        Self { folder, free, space }
    }

    /// Whether the replica takes everything with so many free bytes.
    fn takes_growth_with(&self, free: u64) -> bool {
        *self.free.lock().unwrap() = free;
        self.space.update();
        self.space.intake().takes_growth
    }

    fn reserve(&self) -> Option<fs::Metadata> {
        fs::metadata(self.folder.path().join(reserve::NAME)).ok()
    }
}

#[test]
fn the_reserve_takes_up_space_and_is_given_to_a_write_that_finds_none() {
    let site = Site::new();
    let made = site.reserve().unwrap();
    assert_eq!(made.len(), MARGIN);
    assert!(made.blocks() * 512 >= MARGIN, "{} blocks", made.blocks());

    // The measurement shows nothing of it, such as a quota.
    assert!(site.space.make_room(), "the write is repeated");
    assert!(site.reserve().is_none() && !site.space.intake().takes_growth && site.space.report().is_full);
    assert!(!site.space.make_room(), "there is nothing more, and a replica that starts does not wait");
    assert!(!site.takes_growth_with(NEEDED + 2 * MARGIN - 1), "not without a reserve");
    assert!(site.takes_growth_with(NEEDED + 2 * MARGIN) && site.reserve().is_some());
}

#[test]
fn what_may_fail_does_not_get_the_reserve() {
    let site = Site::new();
    assert!(!site.space.preparing(|| site.space.make_room()));
    assert!(site.reserve().is_some() && site.space.intake().takes_growth);
    assert!(site.space.make_room());
}

#[test]
fn a_write_waits_for_space_until_the_replica_ends() {
    let site = Site::new();
    let mut watch = Watch::start(site.space.clone()).unwrap();
    *site.free.lock().unwrap() = 0;
    assert!(site.space.find_space() && site.reserve().is_none());
    let (space, (tried, trying)) = (site.space.clone(), mpsc::channel());
    let writing = thread::spawn(move || {
        while space.find_space() {
            tried.send(()).unwrap()
        }
    });
    trying.recv().unwrap();
    watch.end();
    writing.join().unwrap();
}

#[test]
fn the_reserve_of_an_earlier_process_is_found_and_does_not_count_as_data() {
    let site = Site::new();
    fs::write(site.folder.path().join("log-1"), [0; 1000]).unwrap();
    fs::write(site.folder.path().join("records-1"), [0; 200]).unwrap();
    let measured = measure(site.folder.path()).unwrap();
    assert_eq!((measured.data, measured.records), (1200, 200));
    assert!(measured.free <= measured.total && measured.total > 0);
    assert!(reserve::exists(site.folder.path()));
    assert!(measure(&site.folder.path().join("missing")).is_err());
}
