//! Ranges that are sent in parts, as they are read.
//!
//! As in etcd, every part has keys unless it is the only part, and the last part also has the header and the count.
//! Kubernetes relies on both: it fails a list at an empty part, and stops reading when its limit is reached.

use super::arrival;
use crate::api::etcdserverpb as pb;
use crate::gateway::Gateway;
use crate::memory::{self, Charge};
use crate::ranges::Consistency;
use crate::responses::{key_value, signed};
use crate::{limits, requests};
use std::mem;
use std::sync::Arc;
use synod_etcd::{Operation, RangeRequest, SortOrder, SortTarget};
use tokio::sync::mpsc;
use tokio_stream::Stream;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Status, Streaming};

/// Parts that wait for the client or are being read.
const PARTS_MAX: usize = 1;
/// Parts in memory: also the part that is held back, and two that the HTTP library has taken.
const PARTS_KEPT: usize = PARTS_MAX + 3;

type Parts = mpsc::Sender<Result<pb::RangeStreamResponse, Status>>;

/// Sends the keys of a range in order, all as of one revision. The last part says how many there are.
pub(super) fn range_stream(
    gateway: Arc<Gateway>,
    mut requests: Streaming<pb::RangeRequest>,
    charge: Arc<Charge>,
) -> impl Stream<Item = Result<pb::RangeStreamResponse, Status>> {
    let (parts, stream) = mpsc::channel(PARTS_MAX);
    tokio::spawn(async move {
        let sent = async {
            let request = arrival(requests.message()).await??.unwrap_or_default();
            send(&gateway, Consistency::of(&request), check(request)?, &parts, &charge).await
        };
        let status = tokio::select! {
            sent = sent => sent.err(),
            () = parts.closed() => None,
        };
        if let Some(status) = status {
            // The client may be gone by now.
            let _ = parts.send(Err(status)).await;
        }
    });
    ReceiverStream::new(stream)
}

/// The parts have to be in the order in which they are read.
fn check(request: pb::RangeRequest) -> Result<RangeRequest, Status> {
    let request = requests::range(request)?;
    // As in etcd, what no range may have is refused first.
    limits::check(&Operation::Range(request.clone()))?;
    let is_in_order = request.sort_order == SortOrder::None
        || (request.sort_order == SortOrder::Ascend && request.sort_target == SortTarget::Key);
    let bounds =
        [request.min_mod_revision, request.max_mod_revision, request.min_create_revision, request.max_create_revision];
    if !is_in_order {
        Err(Status::unimplemented("RangeStream does not support custom sort orders"))
    } else if bounds.iter().any(|bound| bound.get() != 0) {
        Err(Status::unimplemented("RangeStream does not support revision filters"))
    } else {
        Ok(RangeRequest { sort_target: SortTarget::Key, ..request })
    }
}

async fn send(
    gateway: &Gateway,
    consistency: Consistency,
    mut request: RangeRequest,
    parts: &Parts,
    charge: &Charge,
) -> Result<(), Status> {
    // The latest keys, which wait until it is known whether they are the last.
    let mut held = pb::RangeResponse::default();
    let mut revision = None;
    let mut count = 0;
    let mut more = false;
    let mut is_full = false;
    let mut read = 0;
    let mut largest = 0;
    let mut charged = 0;
    loop {
        // If this fails, the client is gone.
        let Ok(slot) = parts.reserve().await else { return Ok(()) };
        // The turn is taken for one read, and only once its part has a place. So a client that does not read holds
        // none.
        let permit = gateway.calls.acquire().await.expect("nobody closes it");
        let response = gateway.piece(consistency, Operation::Range(request.clone())).await?;
        let bytes = memory::taken_by(&response);
        read += bytes;
        largest = largest.max(bytes);
        // Parts that were sent are freed, so the call is charged only for those that can be in memory at once.
        let kept = read.min(PARTS_KEPT * largest);
        charge.add(kept - charged)?;
        charged = kept;
        drop(permit);
        // That of the store when the call began, also if an older one is read.
        let revision = *revision.get_or_insert(response.revision);
        let rest = request.rest(&response);
        let taken = response.kvs.len() as u64;
        count += response.count;
        more |= response.more || (is_full && response.count > 0);
        let kvs = response.kvs.into_iter().map(key_value).collect();
        // A piece without keys must not push the held keys out, or the last part could be empty.
        let earlier = if taken > 0 {
            mem::replace(&mut held, pb::RangeResponse { kvs, ..Default::default() })
        } else {
            pb::RangeResponse::default()
        };
        if earlier.kvs.is_empty() {
            // The last part needs the only place in the channel.
            drop(slot);
        } else {
            slot.send(Ok(part(earlier)));
        }
        let Some(rest) = rest else {
            let last = pb::RangeResponse { header: Some(gateway.header(revision)), more, count: signed(count), ..held };
            // The client may be gone by now.
            let _ = parts.send(Ok(part(last))).await;
            return Ok(());
        };
        // All keys that were asked for are read; the others only have to be counted.
        is_full |= request.limit > 0 && request.limit == taken;
        request =
            RangeRequest { limit: request.limit.saturating_sub(taken), count_only: rest.count_only || is_full, ..rest };
    }
}

fn part(keys: pb::RangeResponse) -> pb::RangeStreamResponse {
    pb::RangeStreamResponse { range_response: Some(keys) }
}
