//! Keeps the calls of a service's clients from each other.
//!
//! The records of the audit log have the first bytes of each call, and the replicated rules give them to every client
//! that may read all keys. Every client of a service has that right. Those rules cannot change, because a log must
//! replay with its results, and sessions keep results in the state. So a replica decides this outside of them: it
//! denies the question as a read, and does not take it as a request.
//!
//! A faulty primary can still have the question ordered. But it has the whole state, and could hand that out as well.

use super::member::Services;
use bytes::Bytes;
use synod_governance::audit::AuditQuestion;
use synod_governance::{Denial, SystemAnswer, SystemOperation};
use synod_kernel::Request;
use synod_kernel::descriptor::Cluster;
use synod_net::transport::PeerDirectory;
use synod_state::{Reading, StateMachine};

/// Who gets the records of the audit log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Privacy {
    /// Whoever gets them by the replicated rules. There are no records, or a reader may see all data anyway.
    ByRights,
    /// Of those, only the operators and the clients that may save snapshots.
    OfCalls,
}

impl Privacy {
    /// The privacy that the service needs in the epoch of this cluster.
    pub(super) fn of(cluster: &Cluster, services: &dyn Services) -> Self {
        let has_records = cluster.contents().retention().is_some();
        if has_records && !services.shows_all_to_readers() { Self::OfCalls } else { Self::ByRights }
    }

    /// Whether a request may be ordered.
    pub(super) fn admits(self, request: &Request, directory: &PeerDirectory) -> bool {
        let is_private = request.operations().any(|operation| self.covers(&operation));
        !is_private || directory.may_see_calls(request.key().client)
    }

    /// The result of a read that is not ordered.
    pub(super) fn read<M: StateMachine>(self, reading: &mut Reading<M>, operation: &Bytes) -> Option<Bytes> {
        let result = synod_storage::read_next(reading, operation)?;
        // The state decides here, and not the directory, so that all replicas give the same result for one batch.
        if self.covers(operation) && !reading.may_see_calls() {
            return Some(SystemAnswer::Denied(Denial::NoAuditor).encoded());
        }
        Some(result)
    }

    fn covers(self, operation: &Bytes) -> bool {
        self == Self::OfCalls
            && matches!(SystemOperation::parse(operation), Some(SystemOperation::Audit(AuditQuestion::Records { .. })))
    }
}

#[cfg(test)]
mod tests;
