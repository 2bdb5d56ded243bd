//! Calls about leases.

use crate::api::etcdserverpb as pb;
use crate::gateway::{Gateway, unexpected};
use crate::leases;
use crate::long::Share;
use crate::responses::{is_refusal, no_leader};
use bytes::Bytes;
use std::sync::Arc;
use synod_etcd::{Answer, Error, LeaseId, LeaseStatus, MAX_RENEWALS, Operation, Renewal, Seconds};
use tokio::sync::{mpsc, oneshot};
use tokio_stream::wrappers::ReceiverStream;
use tokio_stream::{Stream, StreamExt};
use tonic::{Status, Streaming};

/// Renewals that one stream waits for, at most. In a burst, the next operation is full while one is under way.
const RENEWALS_MAX: usize = 2 * MAX_RENEWALS;

pub(super) async fn grant(
    gateway: Arc<Gateway>,
    request: pb::LeaseGrantRequest,
) -> Result<pb::LeaseGrantResponse, Status> {
    let operation = Operation::LeaseGrant { id: LeaseId::new(request.id), ttl: Seconds::new(request.ttl) };
    match gateway.call(operation).await? {
        Answer::LeaseGrant { revision, id, ttl } => {
            let header = Some(gateway.header(revision));
            Ok(pb::LeaseGrantResponse { header, id: id.get(), ttl: ttl.get(), error: String::new() })
        }
        _ => Err(unexpected()),
    }
}

pub(super) async fn revoke(
    gateway: Arc<Gateway>,
    request: pb::LeaseRevokeRequest,
) -> Result<pb::LeaseRevokeResponse, Status> {
    match gateway.change(Operation::LeaseRevoke { id: LeaseId::new(request.id) }).await? {
        Answer::LeaseRevoke { revision } => Ok(pb::LeaseRevokeResponse { header: Some(gateway.header(revision)) }),
        _ => Err(unexpected()),
    }
}

/// Renews leases in the order in which they come, without waiting for one before the next.
pub(super) fn keep_alive(
    gateway: Arc<Gateway>,
    mut requests: Streaming<pb::LeaseKeepAliveRequest>,
) -> impl Stream<Item = Result<pb::LeaseKeepAliveResponse, Status>> {
    type Waiting = Result<(i64, oneshot::Receiver<leases::Renewed>), Status>;
    let (waiting, renewals) = mpsc::channel::<Waiting>(RENEWALS_MAX);
    let shared = gateway.clone();
    tokio::spawn(async move {
        let read = async {
            loop {
                let next = match requests.message().await {
                    // Renewals do not go through `Gateway::call`, which checks strangers for all other calls.
                    Ok(Some(pb::LeaseKeepAliveRequest { id })) => match shared.check_stranger().await {
                        Ok(()) => Ok((id, shared.leases.renew(shared.caller.clone(), LeaseId::new(id)).await)),
                        Err(status) => Err(status),
                    },
                    Ok(None) => return,
                    Err(status) => Err(status),
                };
                let is_last = next.is_err();
                if waiting.send(next).await.is_err() || is_last {
                    return;
                }
            }
        };
        tokio::select! {
            () = read => {}
            () = waiting.closed() => {}
        }
    });
    ReceiverStream::new(renewals).then(move |next| {
        let gateway = gateway.clone();
        async move {
            let (id, renewed) = next?;
            let (revision, ttl) = renewed.await.unwrap_or_else(|_| Err(no_leader()))?;
            Ok(pb::LeaseKeepAliveResponse { header: Some(gateway.header(revision)), id, ttl: ttl.get() })
        }
    })
}

pub(super) async fn time_to_live(
    gateway: Arc<Gateway>,
    request: pb::LeaseTimeToLiveRequest,
) -> Result<pb::LeaseTimeToLiveResponse, Status> {
    let id = LeaseId::new(request.id);
    let (answer, listed) = match gateway.call(Operation::LeaseTimeToLive { id, keys: request.keys }).await {
        Err(status) if is_refusal(&status, Error::AnswerTooLarge) => {
            let listed = Box::pin(many_keys(&gateway, id)).await?;
            (gateway.call(Operation::LeaseTimeToLive { id, keys: false }).await?, Some(listed))
        }
        answer => (answer?, None),
    };
    let Answer::LeaseTimeToLive { revision, lease, keys } = answer else { return Err(unexpected()) };
    Ok(pb::LeaseTimeToLiveResponse {
        header: Some(gateway.header(revision)),
        id: request.id,
        ttl: match &lease {
            Some(lease) => seconds_left(&gateway, lease).await,
            None => -1,
        },
        granted_ttl: lease.as_ref().map_or(0, |lease| lease.ttl.get()),
        keys: match listed {
            // The lease may have ended since its keys were listed.
            Some(listed) if lease.is_some() => listed,
            _ => keys,
        },
    })
}

/// Lists the keys of a lease in several operations. A key that joins or leaves the lease meanwhile may be among them.
async fn many_keys(gateway: &Gateway, id: LeaseId) -> Result<Vec<Bytes>, Status> {
    let mut all = Vec::<Bytes>::new();
    let mut share = Share::default();
    loop {
        let after = all.last().cloned().unwrap_or_default();
        let Answer::LeaseKeys { keys, more, .. } = gateway.call(Operation::LeaseKeys { id, after }).await? else {
            return Err(unexpected());
        };
        gateway.long_answers.add(&mut share, keys.iter().map(|key| size_of_val(key) + key.len()).sum())?;
        all.extend(keys);
        if !more {
            return Ok(all);
        }
    }
}

/// What the replicas' clocks say, and at most what was granted. It is rounded up, because they end a lease more than a
/// second after its time.
async fn seconds_left(gateway: &Gateway, lease: &LeaseStatus) -> i64 {
    let left = gateway.backend.administration.time_left(lease).await;
    left.and_then(|left| left.as_millis().div_ceil(1000).try_into().ok()).unwrap_or(i64::MAX).min(lease.ttl.get())
}

pub(super) async fn leases(
    gateway: Arc<Gateway>,
    _: pb::LeaseLeasesRequest,
) -> Result<pb::LeaseLeasesResponse, Status> {
    let mut all = Vec::new();
    let mut after = Renewal::default();
    loop {
        match gateway.call(Operation::Leases { after }).await? {
            Answer::Leases { revision, leases, more } => {
                after = leases.last().map_or(after, |lease| lease.renewal);
                // A lease that is renewed in between comes twice.
                all.extend(leases.into_iter().map(|lease| lease.id.get()));
                if !more {
                    all.sort_unstable();
                    all.dedup();
                    let leases = all.into_iter().map(|id| pb::LeaseStatus { id }).collect();
                    return Ok(pb::LeaseLeasesResponse { header: Some(gateway.header(revision)), leases });
                }
            }
            _ => return Err(unexpected()),
        }
    }
}
