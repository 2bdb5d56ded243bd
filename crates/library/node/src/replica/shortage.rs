//! Carries out what [`synod_driver::disk`] decides about a full disk: tells the other replicas, and brings checkpoints
//! about. An erasure and a defect of the service get their batches and their checkpoints in the same way.

use crate::disk_space::DiskSpace;
use bytes::Bytes;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use synod_client::{Client, ClientOptions};
use synod_client_logic::Outcome;
use synod_driver::disk::{EmptyRequests, FillLimit, FillRequests, REMIND};
use synod_folders::{ClientFolder, ReplicaFolder};
use synod_kernel::Status;
use synod_kernel::frame::{Empty, Frame, Header};
use synod_net::transport::{Origin, Weight};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

fn tell(others: &[Arc<Origin>], frame: &Bytes) {
    for origin in others {
        let dropped = origin.queue.push(frame.clone(), Weight::Expendable);
        origin.counters.frames_dropped.inc_by(dropped as u64);
    }
}

/// Reminds the other replicas that this disk is full, and tells them once when it has space again. Never returns. The
/// header may be of any kind.
pub(super) async fn tell_of_shortage(space: Arc<DiskSpace>, others: Vec<Arc<Origin>>, header: Header) {
    let mut was_full = false;
    loop {
        let is_full = space.policy().needs_help();
        if is_full || was_full {
            tell(&others, &header.frame(Frame::Disk, &is_full).into());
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

/// Asks all replicas to fill the interval while checkpoints would free space, because any of them may be the primary.
/// Never returns.
pub(super) async fn ask_for_checkpoints(
    space: Arc<DiskSpace>,
    mut status: watch::Receiver<Status>,
    others: Vec<Arc<Origin>>,
    header: Header,
) {
    let mut requests = FillRequests::new(space.now(), &space.policy());
    loop {
        let Status { executed, checkpoint, .. } = *status.borrow();
        space.note_overdue(requests.is_overdue(space.now(), executed));
        if !requests.step(space.now(), executed, &space.policy()) {
            sleep(REMIND).await;
            continue;
        }
        space.fill.notify_one();
        tell(&others, &header.frame(Frame::Fill, &Empty).into());
        let stable = async { status.wait_for(|status| status.checkpoint > checkpoint).await.is_ok() };
        match timeout(REMIND, stable).await {
            Ok(true) => requests.count_checkpoint(),
            // The main loop has ended, so waiting for its status returns at once, and this loop would spin.
            Ok(false) => sleep(REMIND).await,
            Err(_) => {}
        }
    }
}

/// Passes on what other replicas ask for, but after a burst only slowly, because a faulty replica may ask all the time.
/// Never returns.
pub(super) async fn fill_for_peers(space: Arc<DiskSpace>) {
    let mut limit = FillLimit::default();
    loop {
        space.fill_for_peer.notified().await;
        space.fill.notify_one();
        sleep(limit.pause_after_fill(space.now())).await;
    }
}

/// Submits requests that change nothing, while checkpoints would free space, an erasure is not finished, or a replay
/// would repeat a defect. Never returns.
pub(super) async fn bring_checkpoints_about(space: Arc<DiskSpace>, folder: ClientFolder) {
    let descriptor = folder.cluster().contents();
    let mut requests = EmptyRequests::new(descriptor.parameters.checkpoint_interval, space.now(), &space.policy());
    let next = |requests: &mut EmptyRequests| requests.next(space.now(), &space.policy(), space.erasure.due());
    loop {
        sleep(REMIND).await;
        if requests.renew(space.now(), &space.policy()) {
            tracing::info!("empty requests are ordered, for a checkpoint that frees the disk or follows a panic");
        } else if space.erasure.due().is_none() {
            continue;
        }
        let client = Client::connect_without_proofs(&folder, ClientOptions::default()).await;
        while let Some((request, pause)) = next(&mut requests) {
            match client.read(vec![request]).await {
                Ok(Outcome::Committed { .. }) => requests.count_batch(),
                Ok(_) | Err(_) => sleep(REMIND).await,
            }
            if !pause.is_zero() {
                sleep(pause).await;
            }
        }
    }
}
