//! Where the audit log stands, with or without the clock that a cluster has under an edition.

use crate::ceremony::text::date;
use serde_json::{Value, json};
use synod_governance::audit::{AuditAnswer, AuditQuestion, Sighting, Status, Timing};
use synod_kernel::Digest;
use synod_kernel::descriptor::Cluster;

/// What the replicas say about their log.
#[derive(Clone, Debug)]
pub(super) struct Standing {
    pub(super) status: Status,
    /// The cluster's clock and the dates of its records. None without an edition.
    pub(super) timing: Option<Timing>,
}

/// How a witness's question names its last check, which shows that the answer is the later of the two.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct LastCheck {
    /// How many records the newest seal covered at that check.
    pub(super) seal: u64,
    /// The digest of the file that the check has written.
    pub(super) after: Digest,
}

impl LastCheck {
    /// What a question names if there was no earlier check.
    pub(super) const NONE: Self = Self { seal: 0, after: Digest::ZERO };
}

impl Standing {
    /// The question that asks this cluster where its log stands. A receipt of the answer also holds the question.
    pub(super) fn question(
        cluster: &Cluster,
        LastCheck { seal, after }: LastCheck,
        sighting: Sighting,
    ) -> AuditQuestion {
        match cluster.contents().edition() {
            Some(_) => AuditQuestion::Timed { seal, after, sighting },
            None => AuditQuestion::Status { seal, after },
        }
    }

    pub(super) fn of(answer: AuditAnswer) -> Option<Self> {
        match answer {
            AuditAnswer::Status(status) => Some(Self { status, timing: None }),
            AuditAnswer::Timed(status, timing) => Some(Self { status, timing: Some(timing) }),
            _ => None,
        }
    }

    /// The time of the cluster's clock, once that runs. Until then all seals have dates.
    pub(super) fn clock_ms(&self) -> Option<u64> {
        self.timing.filter(|timing| timing.tick > 0).map(|timing| timing.time_ms)
    }

    /// The date of the oldest retained record.
    pub(super) fn oldest_date(&self) -> Option<String> {
        self.timing.map_or(self.status.oldest.map(|seal| seal.time_ms), |timing| timing.oldest_date_ms).map(date)
    }

    /// The date of the newest sealed record.
    pub(super) fn sealed_date(&self) -> Option<String> {
        self.timing.map_or(self.status.newest.map(|seal| seal.time_ms), |timing| timing.sealed_date_ms).map(date)
    }

    /// The report of a check that has found this history whole. `earlier` is the history that it was compared with.
    pub(super) fn report(&self, earlier: Option<&Self>) -> Value {
        json!({
            "outcome": "done",
            "records": self.status.records,
            "sealed": self.status.sealed(),
            "sealed_until": self.sealed_date(),
            "records_at_last_check": earlier.map(|earlier| earlier.status.records),
        })
    }

    /// How far the history is sealed, as the predicate of a sentence.
    pub(super) fn sealed_until(&self) -> String {
        self.sealed_date().map_or("has no seal yet".to_owned(), |date| format!("is sealed until {date}"))
    }
}
