//! What a replica does about its full disk.
//!
//! It tells the other replicas, so that they stop what would fill the disk up further when f+1 replicas say so. And it
//! brings checkpoints about if these would free space: they come only with batches, and writes are refused, or nobody
//! writes after a large deletion. An erasure gets its batches and its checkpoints in the same way.

use crate::disk_space::{DiskSpace, REMIND};
use bytes::Bytes;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use synod_client::{Client, ClientOptions};
use synod_client_logic::Outcome;
use synod_folders::{ClientFolder, ReplicaFolder};
use synod_governance::SystemOperation;
use synod_kernel::frame::{DISK, Header};
use synod_kernel::{ClientId, Seq};
use synod_net::transport::{Origin, Weight};
use synod_storage::Erasing;
use tokio::time::sleep;

/// So many checkpoints free all that they can: one may be under way, one is full, and one removes those before it.
const CHECKPOINTS_MAX: u64 = 3;
/// A purge needs fewer checkpoints than these, and one more for each part of the state of this size. If it needs more,
/// it waits for something else, such as room on the disk.
const PURGE_CHECKPOINTS: u64 = 64;
const PURGED_BYTES_PER_CHECKPOINT: u64 = 4 << 20;
/// The pause between two requests to scrub the sessions, which have no effect until f+1 replicas send them.
const SCRUB_PAUSE: Duration = Duration::from_millis(50);

/// The last purge, and the empty requests that it has got.
#[derive(Default)]
struct Purge {
    seq: Seq,
    requests: u64,
}

impl Purge {
    /// Counts a request for the purge that this batch has led to, and returns how many it has got.
    fn count_request(&mut self, seq: Seq) -> u64 {
        *self = Self { seq, requests: if seq == self.seq { self.requests + 1 } else { 1 } };
        self.requests
    }
}

/// Tells it on these connections as long as it is so, and when it is over. Never returns. The header may be of any
/// kind.
pub(super) async fn tell_of_shortage(space: Arc<DiskSpace>, others: Vec<Arc<Origin>>, header: Header) {
    let mut was_full = false;
    loop {
        let is_full = space.needs_help();
        if is_full || was_full {
            let frame = Bytes::from(header.frame_of(DISK, &is_full));
            for origin in &others {
                let dropped = origin.queue.push(frame.clone(), Weight::Expendable);
                origin.counters.frames_dropped.inc_by(dropped as u64);
            }
        }
        was_full = is_full;
        sleep(REMIND).await;
    }
}

/// Keeps a flag up to date that says whether the disk is full. Never returns.
pub(super) async fn show_shortage(space: Arc<DiskSpace>, is_full: Arc<AtomicBool>) {
    loop {
        is_full.store(space.report().is_full, Ordering::Relaxed);
        sleep(REMIND).await;
    }
}

/// The replica's own client, if the descriptor lists one.
pub(super) fn own_client(folder: &ReplicaFolder) -> Option<ClientFolder> {
    folder.own_client().ok().filter(|client| folder.cluster().contents().replica_clients().contains(&client.id()))
}

/// Has requests ordered that change nothing, while the disk is full only of what checkpoints remove, or the files are
/// far larger than the state, or an erasure is not finished. If [`CHECKPOINTS_MAX`] have not helped a full disk, it
/// goes on only after the state has lost a quarter. A purge that does not end goes on slowly. Never returns.
pub(super) async fn bring_checkpoints_about(space: Arc<DiskSpace>, folder: ClientFolder) {
    let descriptor = folder.cluster().contents();
    // The page after the last client is empty. Whether this client may see it does not matter.
    let nothing = SystemOperation::Clients { after: Some(ClientId::new([u8::MAX; 32])) }.encoded();
    let requests_max = CHECKPOINTS_MAX * descriptor.parameters.checkpoint_interval;
    let (mut left, mut state_bytes) = (requests_max, space.state_bytes());
    let mut purge = Purge::default();
    loop {
        sleep(REMIND).await;
        if !space.report().is_full || space.state_bytes() < state_bytes / 4 * 3 {
            (left, state_bytes) = (requests_max, space.state_bytes());
        }
        let needs_space = |left| left > 0 && space.awaits_checkpoints() || space.wants_checkpoints();
        // The next request, and the pause after it.
        let mut next = |left| match space.erasure.due() {
            _ if needs_space(left) => Some((nothing.clone(), Duration::ZERO)),
            Some(Erasing::Sessions(erasure)) => Some((SystemOperation::Scrub { erasure }.encoded(), SCRUB_PAUSE)),
            Some(Erasing::Files(seq)) => {
                let checkpoints = PURGE_CHECKPOINTS + space.state_bytes() / PURGED_BYTES_PER_CHECKPOINT;
                let is_overdue = purge.count_request(seq) / descriptor.parameters.checkpoint_interval > checkpoints;
                Some((nothing.clone(), if is_overdue || space.report().is_full { REMIND } else { Duration::ZERO }))
            }
            None => None,
        };
        if needs_space(left) {
            tracing::info!("empty requests are ordered, so that the next checkpoints free space on the disk");
        } else if next(left).is_none() {
            continue;
        }
        let client = Client::connect_without_proofs(&folder, ClientOptions::new(descriptor.protocol.number())).await;
        while let Some((request, pause)) = next(left) {
            match client.read(vec![request]).await {
                Ok(Outcome::Committed { .. }) => left = left.saturating_sub(1),
                Ok(_) | Err(_) => sleep(REMIND).await,
            }
            if !pause.is_zero() {
                sleep(pause).await;
            }
        }
    }
}
