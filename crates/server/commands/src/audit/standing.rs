//! Where the audit log stands, with or without the clock that a cluster has under an edition.

use crate::ceremony::text::date;
use synod_governance::audit::{AuditAnswer, AuditQuestion, Sighting, Status, Timing};
use synod_kernel::Digest;
use synod_kernel::descriptor::Cluster;

/// What the replicas say about their log.
#[derive(Clone, Debug)]
pub(super) struct Standing {
    pub(super) status: Status,
    /// None without an edition.
    pub(super) timing: Option<Timing>,
}

impl Standing {
    /// The question for it in this cluster. `seal` names a seal, and a receipt keeps the other arguments.
    pub(super) fn question(cluster: &Cluster, (seal, after): (u64, Digest), sighting: Sighting) -> AuditQuestion {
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

    /// How far the history is sealed, as the predicate of a sentence.
    pub(super) fn sealed_until(&self) -> String {
        self.sealed_date().map_or("has no seal yet".to_owned(), |date| format!("is sealed until {date}"))
    }
}
