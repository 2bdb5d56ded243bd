//! How the gateway stands with the cluster: whether it has a quorum, and whether the replicas accept its key.
//!
//! A switch to the next epoch closes all connections, and the client learns why only when it has dialled again. So a
//! quorum counts for a moment after it was last seen, and for longer once a new epoch has begun.

use bytes::Bytes;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, UNIX_EPOCH};
use synod_client::Client;
use synod_client_logic::Outcome;
use synod_governance::audit::{AuditAnswer, AuditQuestion, Usage};
use synod_governance::{Item, Registration, SystemAnswer, SystemOperation};
use synod_kernel::ClientId;
use tokio::sync::watch;
use tokio::time::Instant;

/// From one look at the connections to the next.
pub(super) const LOOK: Duration = Duration::from_millis(200);
/// After so many looks without any replica, which take ten seconds, the log says what may help.
pub(super) const LOOKS_ALONE_MAX: u64 = 50;
/// How long a quorum counts after the look that has seen it last.
const GRACE: Duration = Duration::from_secs(2);
/// How long the replicas of a new epoch have to connect to each other and to say so.
const NEW_EPOCH_GRACE: Duration = Duration::from_secs(3);

#[derive(Default)]
pub(super) struct Standing {
    /// Until when the last quorum counts.
    grace_ends: Mutex<Option<Instant>>,
    is_shut_out: watch::Sender<bool>,
    /// Whether the key was suspended when the replicas last said so.
    is_suspended: AtomicBool,
}

impl Standing {
    /// Notes that there is a quorum.
    pub(super) fn see_quorum(&self, now: Instant) {
        let mut ends = self.grace_ends();
        // This must not shorten the longer grace of a new epoch.
        *ends = (*ends).max(Some(now + GRACE));
    }

    /// Notes that a new epoch has begun. That does not end an outage.
    pub(super) fn see_new_epoch(&self, now: Instant) {
        if self.had_quorum_just_before(now) {
            *self.grace_ends() = Some(now + NEW_EPOCH_GRACE);
        }
    }

    /// Whether the last quorum still counts.
    pub(super) fn had_quorum_just_before(&self, now: Instant) -> bool {
        self.grace_ends().is_some_and(|end| now < end)
    }

    /// Notes whether the replicas refuse the gateway's key, and logs a change. A key that is not registered yet may be
    /// accepted later.
    pub(super) fn see_admission(&self, client: &Client) {
        let is_shut_out = client.is_shut_out();
        if self.is_shut_out.send_if_modified(|known| std::mem::replace(known, is_shut_out) != is_shut_out) {
            match is_shut_out {
                true => tracing::error!(
                    "all calls are refused, because the replicas refuse this gateway's key: it was revoked, or it is \
                     not registered. Ask an administrator of the cluster; a revoked key has to be replaced"
                ),
                false => tracing::info!("the replicas accept this gateway's key now"),
            }
        }
    }

    /// Waits until the replicas refuse the gateway's key.
    pub(super) async fn gets_shut_out(&self) {
        // Fails only if the sender is gone, and `self` holds it.
        let _ = self.is_shut_out.subscribe().wait_for(|is_shut_out| *is_shut_out).await;
    }

    /// Asks whether an operator has suspended the gateway's key, and logs a change. Without an answer, the last one
    /// holds.
    pub(super) async fn is_suspended(&self, client: &Client) -> bool {
        let items = if client.cluster().contents().is_joint() {
            let answer = ask(client, SystemOperation::Agenda { after: Bytes::new() }.encoded()).await;
            let Some(SystemAnswer::Agenda { items, .. }) = answer.as_ref().and_then(SystemAnswer::parse) else {
                return self.is_suspended.load(Ordering::Relaxed);
            };
            items
        } else {
            Vec::new()
        };
        let own = client.identity();
        let is_suspended =
            items.iter().any(|item| matches!(item, Item::Suspended { client, .. } if client.key == *own.as_bytes()));
        match (self.is_suspended.swap(is_suspended, Ordering::Relaxed), is_suspended) {
            (false, true) => tracing::error!(
                "reads and writes are refused, because an operator has suspended this gateway's key; the operators \
                 can propose `synod client resume`"
            ),
            (true, false) => tracing::info!("this gateway's key is suspended no longer"),
            (false, false) | (true, true) => {}
        }
        is_suspended
    }

    fn grace_ends(&self) -> MutexGuard<'_, Option<Instant>> {
        self.grace_ends.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// How full the budgets of a client are, under a retention.
pub(super) async fn usage(client: &Client) -> Option<Usage> {
    client.cluster().contents().retention()?;
    let now_ms = UNIX_EPOCH.elapsed().unwrap_or_default().as_millis().try_into().unwrap_or(u64::MAX);
    let question = SystemOperation::Audit(AuditQuestion::Usage { after: just_before(client.identity()), now_ms });
    let answer = SystemAnswer::parse(&ask(client, question.encoded()).await?)?;
    let SystemAnswer::Audit(AuditAnswer::Usage(usages)) = answer else { return None };
    usages.into_iter().find(|usage| usage.client.key == *client.identity().as_bytes())
}

/// The registration of a client, in a cluster that registers clients. The question has to be ordered.
pub(super) async fn registration(client: &Client) -> Option<Registration> {
    client.cluster().contents().governance.as_ref()?;
    let question = SystemOperation::Clients { after: just_before(client.identity()) };
    let Ok(Outcome::Committed { results, .. }) = client.read(vec![question.encoded()]).await else { return None };
    let SystemAnswer::Clients { clients, .. } = SystemAnswer::parse(results.first()?)? else { return None };
    clients.into_iter().find(|registration| registration.client == client.identity())
}

/// The key after which a list of clients begins with this client.
fn just_before(client: ClientId) -> Option<ClientId> {
    let mut key = *client.as_bytes();
    let last = key.iter().rposition(|byte| *byte > 0)?;
    key[last] -= 1;
    key[last + 1..].fill(u8::MAX);
    Some(ClientId::new(key))
}

/// The result of an operation that changes nothing. Only PBFT answers without ordering it.
async fn ask(client: &Client, operation: Bytes) -> Option<Bytes> {
    if client.cluster().contents().protocol.is_pbft() {
        return client.query(operation).await.map(|found| found.result);
    }
    let Ok(Outcome::Committed { results, .. }) = client.read(vec![operation]).await else { return None };
    results.into_iter().next()
}

#[cfg(test)]
mod tests;
