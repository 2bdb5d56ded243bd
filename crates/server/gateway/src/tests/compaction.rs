//! Automatic compaction, on a clock that the tests move.

use super::Served;
use super::store::Memory;
use crate::gateway::Gateway;
use crate::{Compaction, CompactionError, CompactionMode, NoDuration, Options, compaction, parse_duration};
use std::sync::Arc;
use std::time::Duration;
use synod_etcd::{Answer, Operation, PutRequest};
use synod_net::http::Stop;
use tokio::task::{JoinSet, yield_now};
use tokio::time::{advance, pause};

const MINUTE: Duration = Duration::from_secs(60);

/// Writes once a minute beside gateways with these retentions, so that the revision is the minute and 1. Returns each
/// compaction as its minute and its revision. During the minutes of `outage` the store does not answer.
async fn compactions(
    store: Arc<Memory>,
    retentions: &[(CompactionMode, &str)],
    minutes: i64,
    outage: std::ops::Range<i64>,
) -> Vec<(i64, i64)> {
    pause();
    let (mut gateways, mut seen) = (JoinSet::new(), Vec::new());
    for (mode, retention) in retentions {
        let options = Options { compaction: Compaction::parse(*mode, retention).unwrap(), ..Options::default() };
        gateways.spawn(compaction::run(Gateway::new(store.clone(), &[], options, Stop::default().signal())));
    }
    yield_now().await;
    for minute in 1..=minutes {
        store.execute(&Operation::Put(PutRequest { key: "a".into(), ..PutRequest::default() }).into()).unwrap();
        if outage.contains(&minute) {
            store.stop();
        }
        // Timers fire on whole milliseconds, so a minute has to be a little longer for each of them to be due.
        advance(MINUTE + Duration::from_millis(2)).await;
        yield_now().await;
        store.resume();
        let Ok(Answer::Status { compact_revision, .. }) = store.execute(&Operation::Status.into()) else { panic!() };
        if compact_revision.get() > seen.last().map_or(0, |(_, revision)| *revision) {
            seen.push((minute, compact_revision.get()));
        }
    }
    seen
}

#[tokio::test]
async fn periodic_compaction_keeps_its_retention_also_with_users_and_several_gateways() {
    let store = Served::start().await.with_users().await.store;
    let retentions = [(CompactionMode::Periodic, "10m"); 3];
    // Each compaction first leaves the watches of the other gateways a second, so it is seen in the next minute.
    assert_eq!(compactions(store, &retentions, 35, 0..0).await, [(11, 1), (21, 11), (31, 21)]);
}

#[tokio::test]
async fn a_long_retention_is_compacted_every_hour() {
    let seen = compactions(Arc::default(), &[(CompactionMode::Periodic, "2")], 250, 0..0).await;
    assert_eq!(seen, [(120, 1), (180, 61), (240, 121)]);
}

#[tokio::test]
async fn an_outage_delays_compaction_and_shortens_no_retention() {
    let seen = compactions(Arc::default(), &[(CompactionMode::Periodic, "10m")], 35, 12..26).await;
    assert_eq!(seen, [(10, 1), (26, 12)]);
}

#[tokio::test]
async fn compaction_by_revision_runs_every_five_minutes_and_the_shortest_retention_decides() {
    let retentions = ["7", "9", "18446744073709551615"].map(|retention| (CompactionMode::Revision, retention));
    assert_eq!(compactions(Arc::default(), &retentions, 19, 0..0).await, [(10, 4), (15, 9)]);
}

#[test]
fn a_retention_of_zero_is_none_and_one_that_does_not_suit_its_mode_is_refused() {
    use CompactionMode::{Periodic, Revision};
    for (mode, retention, expected) in [
        (Periodic, "0", Ok(None)),
        (Periodic, "0s", Ok(None)),
        (Revision, "0", Ok(None)),
        (Periodic, "1h30m", Ok(Some(Compaction::Periodic(90 * MINUTE)))),
        (Periodic, "-1", Err(NoDuration.into())),
        (Periodic, "18446744073709551615", Err(NoDuration.into())),
        (Revision, "1h", Err(CompactionError::Revisions)),
    ] {
        assert_eq!(Compaction::parse(mode, retention), expected, "{retention}");
    }
}

#[test]
fn durations_are_written_as_in_go() {
    for (text, microseconds) in [("0", 0), ("+5s", 5_000_000), (".5m", 30_000_000), ("1s2ms3\u{b5}s", 1_002_003)] {
        assert_eq!(parse_duration(text), Ok(Duration::from_micros(microseconds)), "{text}");
    }
    for text in ["", "5", "s", ".s", "1.2.3s", "-1s", "1d", "1e3s", "5 s", "1h5", "2562048h", &("9".repeat(400) + "h")]
    {
        assert_eq!(parse_duration(text), Err(NoDuration), "{text}");
    }
}
