//! A replica reports what is due, and leaves most of the time to clients.

use super::*;
use synod_governance::audit::Seal;
use synod_kernel::descriptor::Budget;

/// Its pause is two seconds.
const RETENTION: Retention = Retention { seconds: 8, budget: Budget { live_bytes: 0, history_bytes: 0 } };
/// The date at which the monotonic clock shows 0.
const BEGUN_MS: u64 = 1_000_000;

const NOTHING: Due = Due { expiry_ms: None, tick: 0 };

fn at(seconds: u64) -> Time {
    Time { elapsed: Duration::from_secs(seconds), date_ms: BEGUN_MS + 1000 * seconds }
}

fn until(seconds: u64) -> Step {
    Step::Wait(Duration::from_secs(seconds))
}

/// A log with five records, all of which were sealed at second 0.
fn sealed() -> Status {
    let (previous, last) = (Digest::ZERO, Digest::ZERO);
    let seal = Some(Seal { previous, records: 5, last, revision: 0, time_ms: BEGUN_MS });
    Status { records: 5, last, expired: 0, floor: None, newest: seal, oldest: seal, named: None, is_busy: false }
}

/// The step that follows a read which has found this status.
fn after_reading(reporter: &mut Reporter, status: Status, now: Time) -> Step {
    assert!(matches!(reporter.next(now, NOTHING), Step::Read(_)));
    reporter.hear(&[SystemAnswer::Audit(AuditAnswer::Status(status)).encoded()], now);
    reporter.next(now, NOTHING)
}

fn report_of(records: u64, now: Time) -> Step {
    report(&SystemOperation::Report { records, now_ms: now.date_ms })
}

#[test]
fn without_a_retention_and_a_ballot_nothing_is_sent() {
    assert_eq!(Reporter::with(None, None).next(at(3), NOTHING), until(63));
}

#[test]
fn a_ballot_is_reported_when_it_has_expired_and_then_once_a_second() {
    let (mut reporter, expiry_ms) = (Reporter::with(None, None), Due { expiry_ms: Some(at(5).date_ms), tick: 0 });
    assert_eq!(reporter.next(at(3), expiry_ms), until(5));
    assert_eq!(reporter.next(at(5), expiry_ms), report(&SystemOperation::Expire { now_ms: at(5).date_ms }));
    reporter.hear(&[], at(6));
    assert_eq!(reporter.next(at(6), expiry_ms), until(7));
}

#[test]
fn the_log_gets_a_report_only_for_new_records_or_an_expired_seal() {
    let after = |status, now| after_reading(&mut Reporter::with(Some(RETENTION), None), status, now);
    assert_eq!(after(sealed(), at(7)), until(9));
    assert_eq!(after(sealed(), at(8)), report_of(5, at(8)));
    assert_eq!(after(Status { records: 6, ..sealed() }, at(1)), report_of(6, at(1)));
}

#[test]
fn reports_follow_each_other_quickly_only_while_they_get_work_done() {
    let (mut reporter, busy) = (Reporter::with(Some(RETENTION), None), Status { is_busy: true, ..sealed() });
    assert_eq!(after_reading(&mut reporter, busy.clone(), at(1)), report_of(5, at(1)));
    reporter.hear(&[SystemAnswer::Done.encoded()], at(1));
    assert_eq!(after_reading(&mut reporter, busy, at(1)), report_of(5, at(1)));
    reporter.hear(&[], at(2));
    assert_eq!(reporter.next(at(2), NOTHING), until(4));
    assert_eq!(after_reading(&mut reporter, Status { records: 6, ..sealed() }, at(4)), report_of(6, at(4)));
    reporter.hear(&[SystemAnswer::Done.encoded()], at(5));
    assert_eq!(reporter.next(at(5), NOTHING), until(7));
}

#[test]
fn the_pause_after_a_step_grows_with_the_time_of_the_step_as_far_as_the_retention_allows() {
    let busy = Status { is_busy: true, ..sealed() };
    for (seconds, taken_ms, pause_ms) in [(3600, 10, 160), (3600, 250, 4000), (3600, 500, 5000), (8, 250, 500)] {
        let retention = Retention { seconds, ..RETENTION };
        let mut reporter = Reporter { replicas: 4, ..Reporter::with(Some(retention), None) };
        assert_eq!(after_reading(&mut reporter, busy.clone(), at(0)), report_of(5, at(0)));
        let answered = Time { elapsed: Duration::from_millis(taken_ms), ..at(0) };
        reporter.hear(&[SystemAnswer::Done.encoded()], answered);
        assert_eq!(reporter.next(answered, NOTHING), Step::Wait(Duration::from_millis(taken_ms + pause_ms)));
    }
}

#[test]
fn the_pause_after_a_small_step_does_not_grow_with_a_slow_network() {
    let busy = Status { is_busy: true, ..sealed() };
    for (taken_ms, pause_ms) in [(2, 32), (300, 100)] {
        let retention = Retention { seconds: 3600, ..RETENTION };
        let mut reporter = Reporter { replicas: 4, steps: Steps::Small, ..Reporter::with(Some(retention), None) };
        assert_eq!(after_reading(&mut reporter, busy.clone(), at(0)), report_of(5, at(0)));
        let answered = Time { elapsed: Duration::from_millis(taken_ms), ..at(0) };
        reporter.hear(&[SystemAnswer::Done.encoded()], answered);
        assert_eq!(reporter.next(answered, NOTHING), Step::Wait(Duration::from_millis(taken_ms + pause_ms)));
    }
}

#[test]
fn an_expiry_removes_more_records_than_clients_write_although_its_reports_are_slow() {
    const TAKEN: Duration = Duration::from_millis(350);
    let retention = Retention { seconds: 7 * 86_400, ..RETENTION };
    for records_per_second in [100, 500, 2000] {
        let written_by = |elapsed: Duration| 5 + (elapsed * records_per_second).as_secs();
        let mut reporter = Reporter { replicas: 4, ..Reporter::with(Some(retention), None) };
        let mut now = at(0);
        // All replicas report in the same batch, so that they have only one step carried out together.
        let mut removed = 0;
        while now.elapsed < Duration::from_secs(600) {
            let busy = Status { records: written_by(now.elapsed), is_busy: true, ..sealed() };
            assert!(matches!(after_reading(&mut reporter, busy, now), Step::Vote(_)));
            removed += synod_governance::audit::LEGACY_STEP_RECORDS;
            now.elapsed += TAKEN;
            reporter.hear(&[SystemAnswer::Done.encoded()], now);
            let Step::Wait(until) = reporter.next(now, NOTHING) else { panic!("there is no pause") };
            now.elapsed = until;
        }
        assert!(removed > written_by(now.elapsed), "{removed} at {records_per_second} a second");
    }
}

#[test]
fn a_new_tick_does_not_end_the_pause_after_a_step() {
    let mut reporter = Reporter::with(Some(Retention { seconds: 3600, ..RETENTION }), Some(Epoch::new(0)));
    let step_at = |reporter: &mut Reporter, tick, now| {
        let due = Due { expiry_ms: None, tick };
        assert!(matches!(reporter.next(now, due), Step::Read(_)));
        let timing =
            Timing { tick, time_ms: 0, dated: 5, is_seal_wanted: false, oldest_date_ms: None, sealed_date_ms: None };
        let busy = Status { is_busy: true, ..sealed() };
        reporter.hear(&[SystemAnswer::Audit(AuditAnswer::Timed(busy, timing)).encoded()], now);
        reporter.next(now, due)
    };
    assert!(matches!(step_at(&mut reporter, 1, at(0)), Step::Vote(_)));
    reporter.hear(&[SystemAnswer::Done.encoded()], at(1));
    assert_eq!(step_at(&mut reporter, 2, at(2)), until(5));
    assert!(matches!(step_at(&mut reporter, 2, at(5)), Step::Vote(_)));
}

#[test]
fn ballots_that_keep_expiring_do_not_starve_the_log() {
    let mut reporter = Reporter::with(Some(RETENTION), None);
    assert!(matches!(reporter.next(at(0), Due { expiry_ms: Some(0), tick: 0 }), Step::Vote(_)));
    reporter.hear(&[], at(30));
    assert!(matches!(reporter.next(at(30), Due { expiry_ms: Some(0), tick: 0 }), Step::Read(_)));
}

/// The step of a reporter of the edition after it has read this tick, and a log with so many dated records.
fn after_tick(reporter: &mut Reporter, tick: u64, dated: u64, now: Time) -> Step {
    let due = Due { expiry_ms: None, tick };
    assert!(matches!(reporter.next(now, due), Step::Read(_)));
    let timing = Timing { tick, time_ms: 0, dated, is_seal_wanted: false, oldest_date_ms: None, sealed_date_ms: None };
    reporter.hear(&[SystemAnswer::Audit(AuditAnswer::Timed(sealed(), timing)).encoded()], now);
    reporter.next(now, due)
}

#[test]
fn under_an_edition_a_report_has_the_time_since_its_tick_was_read_whatever_the_wall_clock_does() {
    let week = Retention { seconds: 7 * 24 * 3600, ..RETENTION };
    let mut reporter = Reporter::with(Some(week), Some(Epoch::new(2)));
    let reported = |tick, elapsed_ms, date_ms| {
        report(&SystemOperation::Tick(TickReport { epoch: Epoch::new(2), tick, elapsed_ms, records: 5, date_ms }))
    };
    assert_eq!(after_tick(&mut reporter, 7, 4, at(1)), until(6));
    assert_eq!(after_tick(&mut reporter, 7, 4, Time { date_ms: 3, ..at(6) }), reported(7, 5000, 3));
    reporter.hear(&[SystemAnswer::Done.encoded()], at(6));
    // The replica reads at once when it has executed the next tick. With nothing to date, that tick lasts a minute.
    assert_eq!(after_tick(&mut reporter, 8, 5, at(7)), until(12));
    assert_eq!(after_tick(&mut reporter, 8, 5, at(66)), until(71));
    assert_eq!(after_tick(&mut reporter, 8, 5, at(71)), reported(8, 64_000, at(71).date_ms));
}
