//! The call behind `etcdctl snapshot save`. It sends a snapshot in synod's format, which etcd cannot restore.

use super::admin::STORAGE_VERSION;
use super::framing::Encoded;
use super::outlet::Outlet;
use crate::api::etcdserverpb as pb;
use crate::gateway::Gateway;
use bytes::Bytes;
use std::sync::Arc;
use std::time::Duration;
use synod_client::snapshot::SaveError;
use tokio::time::timeout;
use tokio_stream::Stream;
use tonic::{Status, Streaming};

/// How long a client may leave a part unread. The replicas give the state up soon after.
const UNREAD_MAX: Duration = Duration::from_secs(20);
/// Bytes of one part, at most. Many clients take no message above 4 MiB.
const PART_BYTES: usize = 1 << 20;

/// Sends the file in parts. A stream that does not end with an error is a whole file.
pub(super) fn snapshot(
    gateway: Arc<Gateway>,
    _: Streaming<pb::SnapshotRequest>,
) -> impl Stream<Item = Result<Encoded, Status>> {
    let (parts, stream) = Outlet::open(gateway.stream_answers.clone());
    tokio::spawn(async move { parts.serve(send(&gateway, &parts)).await });
    stream
}

async fn send(gateway: &Gateway, parts: &Outlet) -> Result<(), Status> {
    let revision = gateway.must_be_root().await?;
    let busy = |_| Status::resource_exhausted("synod: this gateway is sending a snapshot already; try again later");
    let _turn = gateway.snapshots.try_acquire().map_err(busy)?;
    let download = gateway.backend.administration.back_up().await;
    let mut download = download.ok_or_else(|| Status::unimplemented("this store has no snapshots"))?.map_err(status)?;
    if gateway.options.sends_current_snapshots {
        download.leave_history_out(&synod_etcd::current_state());
    }
    let header = gateway.header(revision);
    // The length of the file is known only at its end. So each piece waits for the next, and only the last part says
    // that no bytes remain.
    let mut piece = Bytes::new();
    while let Some(next) = download.next().await.map_err(status)? {
        if !next.is_empty() {
            send_piece(parts, header, piece, next.len()).await?;
            piece = next;
        }
    }
    send_piece(parts, header, piece, 0).await?;
    let seq = download.certificate().name.seq;
    tracing::info!("sent a snapshot of the state at {seq}; `synod snapshot restore` restores it, and etcdutl does not");
    Ok(())
}

/// Sends a piece of the file, after which at least `following_bytes` follow.
async fn send_piece(
    parts: &Outlet,
    header: pb::ResponseHeader,
    mut piece: Bytes,
    following_bytes: usize,
) -> Result<(), Status> {
    while !piece.is_empty() {
        let blob = piece.split_to(piece.len().min(PART_BYTES));
        let remaining_bytes = (piece.len() + following_bytes) as u64;
        let version = STORAGE_VERSION.to_owned();
        let part = pb::SnapshotResponse { header: Some(header), remaining_bytes, blob, version };
        let unread = |_| Status::deadline_exceeded("synod: the snapshot was not read in time");
        timeout(UNREAD_MAX, parts.send(part)).await.map_err(unread)?;
    }
    Ok(())
}

fn status(error: SaveError) -> Status {
    match error {
        SaveError::NotAllowed => Status::permission_denied(
            "synod: the key of this gateway may not save snapshots; under joint governance that takes the right \
             --snapshots, and without it the right to read all keys",
        ),
        SaveError::NoQuorum | SaveError::Uncertified(_) | SaveError::Interrupted(_) => {
            Status::unavailable(format!("synod: {error}"))
        }
    }
}
