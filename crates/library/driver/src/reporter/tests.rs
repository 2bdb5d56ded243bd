//! A replica reports what is due, and pauses unless an undo waits for it.

use super::*;
use synod_governance::audit::Seal;
use synod_kernel::descriptor::Budget;

/// Its pause is two seconds.
const RETENTION: Retention = Retention { seconds: 8, budget: Budget { live_bytes: 0, history_bytes: 0 } };
/// The date at which the monotonic clock shows 0.
const BEGUN_MS: u64 = 1_000_000;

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
    assert!(matches!(reporter.next(now, None), Step::Read(_)));
    reporter.hear(&[SystemAnswer::Audit(AuditAnswer::Status(status)).encoded()], now);
    reporter.next(now, None)
}

fn report_of(records: u64, now: Time) -> Step {
    report(&SystemOperation::Report { records, now_ms: now.date_ms })
}

#[test]
fn without_a_retention_and_a_ballot_nothing_is_sent() {
    assert_eq!(Reporter::new(None).next(at(3), None), until(63));
}

#[test]
fn a_ballot_is_reported_when_it_has_expired_and_then_once_a_second() {
    let (mut reporter, expiry_ms) = (Reporter::new(None), Some(at(5).date_ms));
    assert_eq!(reporter.next(at(3), expiry_ms), until(5));
    assert_eq!(reporter.next(at(5), expiry_ms), report(&SystemOperation::Expire { now_ms: at(5).date_ms }));
    reporter.hear(&[], at(6));
    assert_eq!(reporter.next(at(6), expiry_ms), until(7));
}

#[test]
fn the_log_gets_a_report_only_for_new_records_or_an_expired_seal() {
    let after = |status, now| after_reading(&mut Reporter::new(Some(RETENTION)), status, now);
    assert_eq!(after(sealed(), at(7)), until(9));
    assert_eq!(after(sealed(), at(8)), report_of(5, at(8)));
    assert_eq!(after(Status { records: 6, ..sealed() }, at(1)), report_of(6, at(1)));
}

#[test]
fn reports_follow_each_other_without_a_pause_only_while_they_get_work_done() {
    let (mut reporter, busy) = (Reporter::new(Some(RETENTION)), Status { is_busy: true, ..sealed() });
    assert_eq!(after_reading(&mut reporter, busy.clone(), at(1)), report_of(5, at(1)));
    reporter.hear(&[SystemAnswer::Done.encoded()], at(1));
    assert_eq!(after_reading(&mut reporter, busy, at(1)), report_of(5, at(1)));
    reporter.hear(&[], at(2));
    assert_eq!(reporter.next(at(2), None), until(4));
    assert_eq!(after_reading(&mut reporter, Status { records: 6, ..sealed() }, at(4)), report_of(6, at(4)));
    reporter.hear(&[SystemAnswer::Done.encoded()], at(5));
    assert_eq!(reporter.next(at(5), None), until(7));
}

#[test]
fn ballots_that_keep_expiring_do_not_starve_the_log() {
    let mut reporter = Reporter::new(Some(RETENTION));
    assert!(matches!(reporter.next(at(0), Some(0)), Step::Vote(_)));
    reporter.hear(&[], at(30));
    assert!(matches!(reporter.next(at(30), Some(0)), Step::Read(_)));
}
