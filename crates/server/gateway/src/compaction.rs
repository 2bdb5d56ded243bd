//! Compacts the store at intervals, on etcd's schedule.
//!
//! The gateway orders compactions with its own key, so users and roles do not matter. Any number of gateways may do so:
//! a revision that is compacted already is left alone, and the shortest retention among them decides.

use crate::duration::{DURATION_MAX, NoDuration, parse_duration};
use crate::gateway::{Gateway, unexpected};
use crate::responses::is_refusal;
use std::collections::VecDeque;
use std::num::NonZeroU64;
use std::str::FromStr;
use std::time::Duration;
use synod_etcd::{Answer, Error, Operation, Revision};
use tokio::time::{Instant, sleep};
use tonic::Status;

const HOUR: Duration = Duration::from_secs(3600);
/// From one compaction by revision to the next.
const REVISION_INTERVAL: Duration = Duration::from_secs(300);
/// How often the revision is noted between two periodic compactions.
const SAMPLES: u32 = 10;
/// From one such note to the next, at least: each is a read of the cluster.
const SAMPLES_APART_MIN: Duration = Duration::from_millis(100);

/// What the retention of automatic compaction measures.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CompactionMode {
    /// `periodic`: time.
    Periodic,
    /// `revision`: revisions.
    Revision,
}

/// How much history automatic compaction leaves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Compaction {
    /// All revisions that were current within this time. The store is compacted as often, and at least every hour.
    Periodic(Duration),
    /// So many revisions before the current revision. The store is compacted every five minutes.
    Revisions(NonZeroU64),
}

/// Why texts describe no [`Compaction`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CompactionError {
    /// The mode is unknown.
    #[error("write periodic or revision")]
    Mode,
    /// The retention is no time.
    #[error("{0}, or a number of hours")]
    Time(#[from] NoDuration),
    /// The retention is no number.
    #[error("with the mode revision, write a number of revisions, such as 1000")]
    Revisions,
}

impl FromStr for CompactionMode {
    type Err = CompactionError;

    fn from_str(text: &str) -> Result<Self, CompactionError> {
        match text {
            "periodic" => Ok(Self::Periodic),
            "revision" => Ok(Self::Revision),
            _ => Err(CompactionError::Mode),
        }
    }
}

impl Compaction {
    /// Reads etcd's `--auto-compaction-retention`. `None` if the retention is zero, which turns compaction off.
    ///
    /// # Errors
    /// If the retention does not suit the mode. etcd would take `1h` for as many revisions as an hour has nanoseconds.
    pub fn parse(mode: CompactionMode, retention: &str) -> Result<Option<Self>, CompactionError> {
        let time = match (mode, retention.parse::<u64>()) {
            (CompactionMode::Revision, Ok(revisions)) => return Ok(NonZeroU64::new(revisions).map(Self::Revisions)),
            (CompactionMode::Revision, Err(_)) if parse_duration(retention) == Ok(Duration::ZERO) => return Ok(None),
            (CompactionMode::Revision, Err(_)) => return Err(CompactionError::Revisions),
            (CompactionMode::Periodic, Ok(hours)) => Duration::from_secs(hours.saturating_mul(HOUR.as_secs())),
            (CompactionMode::Periodic, Err(_)) => parse_duration(retention)?,
        };
        if time > DURATION_MAX {
            return Err(NoDuration.into());
        }
        Ok((!time.is_zero()).then_some(Self::Periodic(time)))
    }

    /// From one look at the store to the next.
    fn pause(self) -> Duration {
        match self {
            Self::Periodic(retention) => (retention.min(HOUR) / SAMPLES).max(SAMPLES_APART_MIN),
            Self::Revisions(_) => REVISION_INTERVAL,
        }
    }
}

/// Compacts as long as the gateway lives, if its options say so.
pub(crate) async fn run(gateway: Gateway) {
    let Some(compaction) = gateway.options.compaction else { return };
    let mut compactor = Compactor { compaction, samples: VecDeque::new(), compacted_at: None };
    let mut has_failed = false;
    if matches!(compaction, Compaction::Revisions(_)) {
        sleep(compaction.pause()).await;
    }
    loop {
        let outcome = compactor.advance(&gateway).await;
        if let (Err(why), false) = (&outcome, has_failed) {
            tracing::warn!(
                "automatic compaction fails, and is tried every {:?}: {}",
                compaction.pause(),
                why.message()
            );
        }
        has_failed = outcome.is_err();
        sleep(compaction.pause()).await;
    }
}

struct Compactor {
    compaction: Compaction,
    /// Revisions, each with a time at which it was reached already. Only the first is older than the retention, so
    /// there are ten for each hour of the retention, or ten in all.
    samples: VecDeque<(Instant, Revision)>,
    /// When a compaction was last due, and was carried out or found to be done.
    compacted_at: Option<Instant>,
}

impl Compactor {
    /// Looks at the store, and compacts it if that is due.
    async fn advance(&mut self, gateway: &Gateway) -> Result<(), Status> {
        let Answer::Status { revision, compact_revision, .. } = gateway.call(Operation::Status).await? else {
            return Err(unexpected());
        };
        let now = Instant::now();
        self.note(now, revision);
        let Some(revision) = self.due(now, revision) else { return Ok(()) };
        if revision > compact_revision && revision >= Revision::FIRST {
            compact(gateway, revision).await?;
        }
        self.compacted_at = Some(now);
        Ok(())
    }

    fn note(&mut self, now: Instant, revision: Revision) {
        let Compaction::Periodic(retention) = self.compaction else { return };
        self.samples.push_back((now, revision));
        while self.samples.get(1).is_some_and(|(at, _)| now - *at >= retention) {
            self.samples.pop_front();
        }
    }

    /// The oldest revision that has to stay, if it is time to compact.
    fn due(&self, now: Instant, current: Revision) -> Option<Revision> {
        match self.compaction {
            Compaction::Revisions(kept) => current.get().checked_sub_unsigned(kept.get()).map(Revision::new),
            Compaction::Periodic(retention) => {
                let is_time = self.compacted_at.is_none_or(|at| now - at >= retention.min(HOUR));
                self.samples.front().filter(|(at, _)| is_time && now - *at >= retention).map(|(_, revision)| *revision)
            }
        }
    }
}

async fn compact(gateway: &Gateway, revision: Revision) -> Result<(), Status> {
    match gateway.compact(revision).await {
        Ok(_) => tracing::info!("automatic compaction: the history before revision {} is dropped", revision.get()),
        // Another gateway or a client was faster.
        Err(status) if is_refusal(&status, Error::Compacted) => {}
        Err(status) => return Err(status),
    }
    Ok(())
}
