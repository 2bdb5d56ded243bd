//! Tells the cluster when a ballot of joint governance has expired by this replica's clock.
//!
//! The state says when that is due, so a restart forgets nothing. While no ballot is due, nothing is connected or sent.

use super::{SharedCoordinator, now_ms};
use std::sync::Arc;
use std::time::Duration;
use synod_client::{Client, ClientOptions};
use synod_governance::SystemOperation;
use tokio::time::{sleep, timeout};

/// How long to wait before the time is read again, at most. The clock may have been set meanwhile.
const WAIT_MAX: Duration = Duration::from_secs(60);
/// The pause after each report, so that an operator's short-lived ballots cannot keep the replicas busy.
const PAUSE: Duration = Duration::from_secs(1);

/// Never returns.
pub(super) async fn run(shared: Arc<SharedCoordinator>) {
    let mut situations = shared.situations();
    loop {
        let next_expiry_ms = situations.borrow_and_update().next_expiry_ms;
        let left = next_expiry_ms.map_or(u64::MAX, |due_ms| due_ms.saturating_sub(now_ms()));
        if left > 0 {
            // Either way it is time to look again.
            let _ = timeout(Duration::from_millis(left).min(WAIT_MAX), situations.changed()).await;
            continue;
        }
        match shared.folder().own_client() {
            Ok(folder) => {
                let options = ClientOptions::new(folder.cluster().contents().protocol.number());
                let client = Client::connect_without_proofs(&folder, options).await;
                // If this fails, the ballot is still due in the next round.
                let _ = client.call(vec![SystemOperation::Expire { now_ms: now_ms() }.encoded()]).await;
            }
            Err(error) => tracing::warn!("cannot report that a ballot has expired: {error}"),
        }
        sleep(PAUSE).await;
    }
}
