//! A disk fills up, is filled by others, and has space again.
#![allow(clippy::unwrap_used)]

use super::*;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::sync::mpsc;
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
        space.expect(Demand { state: DATA, ..Demand::default() });
        Self { folder, free, space }
    }

    /// Whether the replica takes everything with so many free bytes.
    fn takes_growth_with(&self, free: u64) -> bool {
        *self.free.lock().unwrap() = free;
        self.space.update();
        let mut state = self.space.state();
        // As if it had been so for long.
        state.full_since = state.full_since.and_then(|since| since.checked_sub(GRACE));
        self.space.show(&state);
        self.space.takes_growth()
    }

    fn reserve(&self) -> Option<fs::Metadata> {
        fs::metadata(self.folder.path().join(reserve::NAME)).ok()
    }
}

#[test]
fn a_replica_stops_while_its_state_can_still_be_saved_anew() {
    let site = Site::new();
    assert!(site.takes_growth_with(2 * NEEDED) && !site.space.report().is_nearly_full);
    assert!(site.takes_growth_with(NEEDED) && site.space.report().is_nearly_full, "a warning");
    assert!(!site.takes_growth_with(NEEDED - 1));
    assert!(!site.takes_growth_with(NEEDED), "a few more bytes are not enough");
    assert!(site.takes_growth_with(NEEDED + MARGIN));
}

#[test]
fn a_disk_that_has_had_what_it_needs_for_a_while_is_no_longer_full() {
    let site = Site::new();
    let takes_growth_later = |free| {
        site.takes_growth_with(free);
        let mut state = site.space.state();
        state.sufficient_since = state.sufficient_since.and_then(|since| since.checked_sub(PROBATION / 2));
        drop(state);
        site.takes_growth_with(free)
    };
    assert_eq!([NEEDED - 1; 3].map(takes_growth_later), [false; 3]);
    assert_eq!([NEEDED, NEEDED - 1, NEEDED, NEEDED].map(takes_growth_later), [false, false, false, true]);
    assert!(site.space.make_room());
    assert_eq!([NEEDED + MARGIN - 1; 3].map(takes_growth_later), [false; 3], "not without a reserve");
    assert_eq!([NEEDED + MARGIN; 2].map(takes_growth_later), [false, true]);
    assert!(site.reserve().is_some());
}

#[test]
fn it_does_not_matter_how_many_checkpoints_are_on_the_disk_now() {
    let mut site = Site::new();
    let state = Arc::get_mut(&mut site.space).unwrap().state.get_mut().unwrap();
    let mut is_full = |state_bytes, data| {
        state.demand.state = state_bytes;
        state.report.is_full = false;
        state.assess(Measured { total: TOTAL, free: TOTAL - MARGIN - data, data, ..Measured::default() }).is_full
    };
    for data in [3 << 20, 8 << 20, 12 << 20] {
        assert!(!is_full(5 << 20, data) && is_full(6 << 20, data), "{data}");
    }
    assert!(is_full(0, TOTAL - MARGIN), "nothing is free");
}

#[test]
fn a_replica_reports_a_full_disk_before_it_refuses_anything_if_there_is_space_for_that() {
    let site = Site::new();
    for (free, takes_growth) in [(NEEDED - 1, true), (MARGIN, true), (MARGIN - 1, false)] {
        *site.free.lock().unwrap() = free;
        site.space.update();
        assert!(site.space.report().is_full);
        assert_eq!(site.space.takes_growth(), takes_growth, "{free}");
    }
    assert!(!site.takes_growth_with(NEEDED - 1), "later");
}

#[test]
fn a_replica_stops_while_what_is_only_in_its_log_still_fits_into_a_checkpoint() {
    let site = Site::new();
    let takes_growth = |demand, free| {
        site.space.expect(demand);
        assert!(site.takes_growth_with(4 * TOTAL));
        site.takes_growth_with(free)
    };
    let large = Demand { state: 0, sealed: 10 * MARGIN, ..Demand::default() };
    assert!(takes_growth(large, 11 * MARGIN) && !takes_growth(large, 11 * MARGIN - 1));
    let overwritten = Demand { state: MARGIN, sealed: 5 * MARGIN, written: 100 * MARGIN, is_settling: false };
    assert!(takes_growth(overwritten, 7 * MARGIN) && !takes_growth(overwritten, 7 * MARGIN - 1));
}

#[test]
fn deleting_keys_is_advised_only_if_it_can_help() {
    let mut site = Site::new();
    let state = Arc::get_mut(&mut site.space).unwrap().state.get_mut().unwrap();
    // In MiB. Returns the advice if no checkpoint comes, and if checkpoints come.
    let mut helps = |[size, sealed, free, data]: [u64; 4]| {
        state.demand = Demand { state: size << 20, sealed: sealed << 20, ..Demand::default() };
        assert!(
            state.assess(Measured { total: TOTAL, free: free << 20, data: data << 20, ..Measured::default() }).is_full
        );
        [true, false].map(|is_stalled| {
            state.is_stalled = is_stalled;
            state.can_deletion_help()
        })
    };
    assert_eq!(helps([6, 0, 8, 7]), [true, true], "the state is too large");
    assert_eq!(helps([6, 0, 0, 7]), [false, true], "the space is free only after checkpoints");
    assert_eq!(helps([1, 0, 0, 2]), [false, false], "other files fill the disk");
    assert_eq!(helps([0, 8, 6, 9]), [false, false], "a checkpoint is due that does not fit");
}

#[test]
fn after_a_large_change_deletions_wait_for_checkpoints_unless_there_is_room_to_write_the_state_again() {
    let site = Site::new();
    let waits = |is_settling, free| {
        site.space.expect(Demand { state: 6 * MARGIN, sealed: 0, written: 2 * MARGIN, is_settling });
        assert!(!site.takes_growth_with(free));
        assert_eq!(site.space.wants_checkpoints(), site.space.is_settling());
        assert_eq!(site.space.metrics.disk_settling.get(), i64::from(site.space.is_settling()));
        site.space.is_settling()
    };
    site.space.set_stalled(true);
    assert!(!waits(true, MARGIN), "the primary brings no checkpoint about");
    site.space.set_stalled(false);
    assert!(waits(true, 8 * MARGIN - 1) && !waits(true, 8 * MARGIN) && !waits(false, MARGIN));
    site.space.state().waited = Some(Instant::now());
    assert!(!waits(true, MARGIN), "no checkpoint can be saved");
}

#[test]
fn the_reserve_takes_up_space_and_is_given_to_a_write_that_finds_none() {
    let site = Site::new();
    let made = site.reserve().unwrap();
    assert_eq!(made.len(), MARGIN);
    assert!(made.blocks() * 512 >= MARGIN, "{} blocks", made.blocks());

    // The measurement shows nothing of it, such as a quota.
    assert!(site.space.make_room(), "the write is repeated");
    assert!(site.reserve().is_none() && !site.space.takes_growth() && site.space.report().is_full);
    assert!(!site.space.make_room(), "there is nothing more, and a replica that starts does not wait");
    assert!(!site.takes_growth_with(NEEDED + 2 * MARGIN - 1), "not without a reserve");
    assert!(site.takes_growth_with(NEEDED + 2 * MARGIN) && site.reserve().is_some());
}

#[test]
fn what_may_fail_does_not_get_the_reserve() {
    let site = Site::new();
    assert!(!site.space.preparing(|| site.space.make_room()));
    assert!(site.reserve().is_some() && site.space.takes_growth());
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
fn the_disks_of_others_count_when_one_of_them_is_honest() {
    let site = Site::new();
    let [one, another] = [1, 2].map(ReplicaId::new);
    site.space.hear_of_full(one);
    site.space.hear_of_full(one);
    assert!(site.space.takes_growth());
    site.space.hear_of_full(another);
    assert!(!site.space.takes_growth() && !site.space.report().is_full);
    site.space.hear_of_free_space(one);
    assert!(site.space.takes_growth());
}

#[test]
fn the_reserve_of_an_earlier_process_is_found_and_does_not_count_as_data() {
    let site = Site::new();
    fs::write(site.folder.path().join("log-1"), [0; 1000]).unwrap();
    fs::write(site.folder.path().join("records-1"), [0; 200]).unwrap();
    let measured = measure(site.folder.path()).unwrap();
    assert_eq!((measured.data, measured.records), (1200, 200));
    assert!(measured.free <= measured.total && measured.total > 0);
    assert!(Reserve::find(site.folder.path()).is_made());
    assert!(measure(&site.folder.path().join("missing")).is_err());
}
