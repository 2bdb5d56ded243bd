//! Under a retention, tells the cluster the time at which this replica has seen the audit log, so that records are
//! sealed and expire. The same reports keep an undo going.
//!
//! The state says what is due, so a restart forgets nothing. While nothing is due, the replica only reads.

use super::{SharedCoordinator, now_ms};
use std::sync::Arc;
use std::time::Duration;
use synod_client::{Client, ClientOptions};
use synod_client_logic::Outcome;
use synod_governance::audit::{AuditAnswer, AuditQuestion, Status};
use synod_governance::{SystemAnswer, SystemOperation};
use synod_handover::Duty;
use synod_kernel::Digest;
use synod_kernel::descriptor::Retention;
use tokio::time::sleep;

/// The pause between two reports, at most. A short retention has shorter pauses.
const PAUSE_MAX: Duration = Duration::from_secs(5);
const PAUSES_OF_RETENTION: u32 = 4;

/// Never returns.
pub(super) async fn run(shared: Arc<SharedCoordinator>) {
    let mut situations = shared.situations();
    loop {
        // The coordinator sends a situation while it is locked, so the borrow has to end before it is asked.
        let situation = *situations.borrow_and_update();
        let folder = shared.folder();
        let is_running = matches!(situation.duty, Duty::Run(_)) && situation.epoch == folder.cluster().epoch();
        let Some(retention) = folder.cluster().contents().retention().filter(|_| is_running) else {
            sleep(Duration::from_secs(1)).await;
            continue;
        };
        match folder.own_client() {
            Ok(own) => {
                let options = ClientOptions::new(own.cluster().contents().protocol.number());
                let client = Client::connect_without_proofs(&own, options).await;
                tokio::select! {
                    () = report(&client, retention) => {}
                    _ = situations.wait_for(|now| (now.epoch, now.duty) != (situation.epoch, situation.duty)) => {}
                }
            }
            Err(error) => tracing::warn!("cannot report the time for the audit log: {error}"),
        }
        sleep(Duration::from_secs(1)).await;
    }
}

/// Never returns.
async fn report(client: &Client, retention: Retention) {
    let pause = PAUSE_MAX.min(Duration::from_secs(retention.seconds) / PAUSES_OF_RETENTION);
    loop {
        let Some(status) = status(client).await else {
            sleep(pause).await;
            continue;
        };
        let (records, now_ms) = (status.records, now_ms());
        let has_expired = status.oldest.is_some_and(|seal| seal.expiry_ms(retention) <= now_ms);
        let is_due = status.is_busy || has_expired || status.sealed() < records;
        let report = vec![SystemOperation::Report { records, now_ms }.encoded()];
        let is_done = is_due && matches!(client.call(report).await, Ok(Outcome::Committed { .. }));
        if !(is_done && status.is_busy) {
            sleep(pause).await;
        }
    }
}

async fn status(client: &Client) -> Option<Status> {
    let question = SystemOperation::Audit(AuditQuestion::Status { seal: 0, after: Digest::ZERO }).encoded();
    let result = match client.query(question.clone()).await {
        Some(found) => found.result,
        None => {
            let Ok(Outcome::Committed { mut results, .. }) = client.read(vec![question]).await else { return None };
            results.pop()?
        }
    };
    let SystemAnswer::Audit(AuditAnswer::Status(status)) = SystemAnswer::parse(&result)? else { return None };
    Some(status)
}
