//! A disk fills up, is filled by others, and has space again.

use super::*;
use crate::disk::{EmptyRequests, FillLimit, FillRequests};
use synod_governance::SystemOperation;
use synod_kernel::Seq;
use synod_storage::Erasing;

const TOTAL: u64 = 16 << 20;
/// The size of the reserve on this disk.
const MARGIN: u64 = 1 << 20;
/// Bytes of log and checkpoints, and the size of the state.
const DATA: u64 = 3 << 20;
/// What must be free with this state and a log of 2 MiB.
const NEEDED: u64 = (7 << 20) + (2 << 20) - DATA + MARGIN;

const SETTING: Setting = Setting { weak_quorum: 2, log_bytes_max: 2 << 20, has_retention: false };

struct Site {
    policy: DiskPolicy,
    now: Duration,
}

impl Site {
    fn new() -> Self {
        let mut site = Self { policy: DiskPolicy::new(SETTING, false), now: Duration::ZERO };
        site.measure(TOTAL, DATA);
        site.step(DiskInput::Demand(Demand { state: DATA, ..Demand::default() }));
        site
    }

    fn step(&mut self, input: DiskInput) -> Option<DiskEffect> {
        self.policy.step(self.now, input)
    }

    fn measure(&mut self, free: u64, data: u64) -> DiskReport {
        let effect = self.step(DiskInput::Measured(Measured { total: TOTAL, free, data, ..Measured::default() }));
        if effect == Some(DiskEffect::MakeReserve(MARGIN)) {
            self.step(DiskInput::ReserveMade);
        }
        self.policy.report()
    }

    /// Whether the replica takes everything after it has had so many free bytes for this time.
    fn takes_growth(&mut self, free: u64, time: Duration) -> bool {
        self.measure(free, DATA);
        self.now += time;
        self.measure(free, DATA);
        self.policy.intake().takes_growth
    }
}

#[test]
fn a_replica_stops_while_its_state_can_still_be_saved_anew() {
    let mut site = Site::new();
    assert!(site.takes_growth(2 * NEEDED, GRACE) && !site.policy.report().is_nearly_full);
    assert!(site.takes_growth(NEEDED, GRACE) && site.policy.report().is_nearly_full, "a warning");
    assert!(!site.takes_growth(NEEDED - 1, GRACE));
    assert!(!site.takes_growth(NEEDED, GRACE), "a few more bytes are not enough");
    assert!(site.takes_growth(NEEDED + MARGIN, GRACE));
}

#[test]
fn a_disk_that_has_had_what_it_needs_for_a_while_is_no_longer_full() {
    let mut site = Site::new();
    assert!(!site.takes_growth(NEEDED - 1, 2 * PROBATION));
    let taken = [NEEDED, NEEDED - 1, NEEDED, NEEDED].map(|free| site.takes_growth(free, PROBATION / 2));
    assert_eq!(taken, [false, false, false, true]);
    site.step(DiskInput::ReserveFreed);
    assert!(!site.takes_growth(NEEDED + MARGIN - 1, 2 * PROBATION), "not without a reserve");
    assert_eq!([NEEDED + MARGIN; 2].map(|free| site.takes_growth(free, PROBATION / 2)), [false, true]);
    assert!(site.policy.has_reserve());
}

#[test]
fn it_does_not_matter_how_many_checkpoints_are_on_the_disk_now() {
    let is_full = |state, data| {
        let mut site = Site::new();
        site.step(DiskInput::Demand(Demand { state, ..Demand::default() }));
        site.measure(TOTAL - MARGIN - data, data).is_full
    };
    for data in [3 << 20, 8 << 20, 12 << 20] {
        assert!(!is_full(5 << 20, data) && is_full(6 << 20, data), "{data}");
    }
    assert!(is_full(0, TOTAL - MARGIN), "nothing is free");
}

#[test]
fn a_replica_reports_a_full_disk_before_it_refuses_anything_if_there_is_space_for_that() {
    let mut site = Site::new();
    for (free, takes_growth) in [(NEEDED - 1, true), (MARGIN, true), (MARGIN - 1, false)] {
        assert!(site.measure(free, DATA).is_full);
        assert_eq!(site.policy.intake().takes_growth, takes_growth, "{free}");
    }
    assert!(!site.takes_growth(NEEDED - 1, GRACE), "later");
}

#[test]
fn a_replica_stops_while_what_is_only_in_its_log_still_fits_into_a_checkpoint() {
    let takes_growth = |demand, free| {
        let mut site = Site::new();
        assert_eq!(site.step(DiskInput::Demand(demand)), Some(DiskEffect::Measure));
        site.takes_growth(free, GRACE)
    };
    let large = Demand { state: 0, sealed: 10 * MARGIN, ..Demand::default() };
    assert!(takes_growth(large, 11 * MARGIN) && !takes_growth(large, 11 * MARGIN - 1));
    let overwritten = Demand { state: MARGIN, sealed: 5 * MARGIN, written: 100 * MARGIN, is_settling: false };
    assert!(takes_growth(overwritten, 7 * MARGIN) && !takes_growth(overwritten, 7 * MARGIN - 1));
}

#[test]
fn deleting_keys_is_advised_only_if_it_can_help() {
    let mut site = Site::new();
    // In MiB. Returns the advice if no checkpoint comes, and if checkpoints come.
    let mut helps = |[size, sealed, free, data]: [u64; 4]| {
        site.step(DiskInput::Demand(Demand { state: size << 20, sealed: sealed << 20, ..Demand::default() }));
        assert!(site.measure(free << 20, data << 20).is_full);
        [true, false].map(|is_overdue| {
            site.step(DiskInput::Overdue(is_overdue));
            site.policy.can_deletion_help()
        })
    };
    assert_eq!(helps([6, 0, 8, 7]), [true, true], "the state is too large");
    assert_eq!(helps([6, 0, 0, 7]), [false, true], "the space is free only after checkpoints");
    assert_eq!(helps([1, 0, 0, 2]), [false, false], "other files fill the disk");
    assert_eq!(helps([0, 8, 6, 9]), [false, false], "a checkpoint is due that does not fit");
}

#[test]
fn after_a_large_change_deletions_wait_for_checkpoints_unless_there_is_room_to_write_the_state_again() {
    let waits = |is_settling, free, input| {
        let mut site = Site::new();
        site.step(DiskInput::Demand(Demand { state: 6 * MARGIN, sealed: 0, written: 2 * MARGIN, is_settling }));
        assert!(!site.takes_growth(free, GRACE));
        site.step(input);
        assert_eq!(site.policy.wants_checkpoints(), site.policy.intake().is_settling);
        site.policy.intake().is_settling
    };
    let usual = DiskInput::Overdue(false);
    assert!(waits(true, 8 * MARGIN - 1, usual) && !waits(true, 8 * MARGIN, usual) && !waits(false, MARGIN, usual));
    assert!(!waits(true, MARGIN, DiskInput::Overdue(true)), "the primary brings no checkpoint about");
    assert!(!waits(true, MARGIN, DiskInput::WriteWaits), "no checkpoint can be saved");
}

#[test]
fn the_disks_of_others_count_for_a_while_when_one_of_them_is_honest() {
    let mut site = Site::new();
    let [one, another] = [1, 2].map(ReplicaId::new);
    for (input, takes_growth) in [
        (DiskInput::PeerIsFull(one), true),
        (DiskInput::PeerIsFull(one), true),
        (DiskInput::PeerIsFull(another), false),
        (DiskInput::PeerHasSpace(one), true),
        (DiskInput::PeerIsFull(one), false),
    ] {
        site.step(input);
        assert_eq!(site.policy.intake().takes_growth, takes_growth);
        assert!(!site.policy.report().is_full);
    }
    assert!(site.takes_growth(TOTAL, REMEMBERED));
}

#[test]
fn a_reserve_that_could_not_be_made_is_tried_again_after_a_pause() {
    let mut site = Site::new();
    site.step(DiskInput::ReserveFreed);
    site.step(DiskInput::ReserveFailed);
    assert_eq!([TOTAL; 2].map(|free| site.takes_growth(free, RESERVE_RETRY / 2)), [false, true]);
}

#[test]
fn a_disk_that_checkpoints_do_not_help_gets_three_of_them_in_half_a_minute() {
    let mut site = Site::new();
    assert!(site.measure(0, TOTAL - MARGIN).is_full);
    let mut requests = FillRequests::new(site.now, &site.policy);
    let mut asked = Vec::new();
    for second in 0..40 {
        if requests.step(Duration::from_secs(second), Seq::new(second), &site.policy) {
            requests.count_checkpoint();
            asked.push(second);
        }
    }
    assert_eq!(asked, [0, 1, 2, 30, 31, 32]);
}

#[test]
fn a_peer_that_asks_all_the_time_gets_a_burst_and_then_one_interval_in_four_seconds() {
    let mut limit = FillLimit::default();
    let mut now = Duration::ZERO;
    let pauses = [(); 100].map(|()| {
        let pause = limit.pause_after_fill(now);
        now += pause;
        pause
    });
    assert_eq!(pauses[..32], [REMIND; 32]);
    assert_eq!(pauses[40..], [Duration::from_secs(4); 60]);
}

#[test]
fn endless_panics_leave_a_replica_most_of_its_requests() {
    let mut site = Site::new();
    let mut requests = EmptyRequests::new(128, site.now, &site.policy);
    assert_eq!(requests.next(site.now, &site.policy, None), None);
    site.step(DiskInput::DefectInReplay(true));
    let mut send = |count| {
        for _ in 0..count {
            site.now += requests.next(site.now, &site.policy, None).expect("a request is due").1;
        }
        site.now
    };
    assert_eq!(send(2048), Duration::ZERO, "the first checkpoints come at once");
    assert_eq!(send(500), Duration::from_secs(100));
}

#[test]
fn endless_panics_hold_no_erasure_up() {
    let mut site = Site::new();
    site.step(DiskInput::DefectInReplay(true));
    let erasure = Seq::new(7);
    let mut requests = EmptyRequests::new(128, site.now, &site.policy);
    let (operation, _) =
        requests.next(site.now, &site.policy, Some(Erasing::Sessions(erasure))).expect("a request is due");
    assert_eq!(operation, SystemOperation::Scrub { erasure }.encoded());
}

#[test]
fn a_defect_has_checkpoints_asked_for_although_the_disk_needs_none() {
    let mut site = Site::new();
    let mut fills = FillRequests::new(site.now, &site.policy);
    let mut requests = EmptyRequests::new(128, site.now, &site.policy);
    for (executed, has_defect) in [(1, false), (2, true), (3, false)] {
        site.step(DiskInput::DefectInReplay(has_defect));
        assert_eq!(fills.step(site.now, Seq::new(executed), &site.policy), has_defect);
        assert_eq!(requests.renew(site.now, &site.policy), has_defect);
    }
}
