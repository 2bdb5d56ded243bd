//! Under the edition, a client gets a bounded share of the large results of each batch, and its other requests wait.
//!
//! The numbers and the form of a postponement are those of docs/auditing/bounds.md and docs/reference/wire.md.

use super::history::Agreed;
use super::{Violation, ensure};
use crate::plan::Plan;
use crate::service::counters::ADD;
use std::collections::BTreeMap;
use synod_governance::SystemOperation;
use synod_kernel::ExecutionOutcome;

/// A result with more bytes is large.
const LARGE_BYTES: usize = 64 << 10;
/// A client's further requests are postponed once its large results have more bytes.
const SHARE_BYTES: usize = 4 << 20;
/// What follows the digest of the request in a postponement.
const POSTPONED: u8 = 2;

/// Checks that exactly the requests beyond their clients' shares are postponed. Returns what has happened.
pub(super) fn check(plan: &Plan, agreed: &Agreed<'_>) -> Result<Vec<&'static str>, Violation> {
    let has_edition = plan.shapes[agreed.epoch].government.edition.is_some();
    let seq = agreed.seq;
    let mut shares = BTreeMap::new();
    let mut events = Vec::new();
    for (request, outcome) in agreed.batch.requests().iter().zip(agreed.outcomes) {
        let key = request.key();
        let bytes = shares.get(&key.client).copied().unwrap_or(0);
        let is_system = request.operations().any(|operation| SystemOperation::parse(&operation).is_some());
        let is_beyond = bytes > SHARE_BYTES && !is_system;
        if outcome.result.split_last() == Some((&POSTPONED, request.digest().as_bytes())) {
            let is_right = has_edition && is_beyond && outcome.fate == ExecutionOutcome::Deferred;
            ensure!(is_right, Shares, "{key:?} is postponed in batch {seq} after {bytes} bytes of its large results");
            events.push("requests postponed for large results");
            // The model of the counters leaves this write out, so the next result of its counter shows any effect.
            if request.operations().any(|operation| matches!(operation[..], [ADD, _])) {
                events.push("writes postponed for large results");
            }
        } else if outcome.fate == ExecutionOutcome::Executed {
            let is_right = !(has_edition && is_beyond);
            ensure!(is_right, Shares, "{key:?} is executed in batch {seq} after {bytes} bytes of its large results");
            events.extend(is_beyond.then_some("requests beyond a share without the edition"));
            if outcome.result.len() > LARGE_BYTES {
                shares.insert(key.client, bytes + outcome.result.len());
            }
        }
    }
    Ok(events)
}
