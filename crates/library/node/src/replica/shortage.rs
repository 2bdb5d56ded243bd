//! What a replica does about its full disk.
//!
//! It tells the other replicas, so that they stop what would fill the disk up further when f+1 replicas say so. And it
//! brings checkpoints about if these would free space: they come only with batches, and writes are refused, or nobody
//! writes after a large deletion. An erasure gets its batches and its checkpoints in the same way.
//!
//! A replica with a client of its own sends empty requests. Any other replica asks the primary to fill the interval.

use crate::disk_space::{DiskSpace, REMIND};
use bytes::Bytes;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use synod_client::{Client, ClientOptions};
use synod_client_logic::Outcome;
use synod_folders::{ClientFolder, ReplicaFolder};
use synod_governance::SystemOperation;
use synod_kernel::frame::{DISK, Empty, FILL, Header};
use synod_kernel::{ClientId, Seq, Status};
use synod_net::transport::{Origin, Weight};
use synod_storage::Erasing;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

/// The number of checkpoints that it takes to free all possible space: one may be under way, one is full, and one
/// removes those before it.
const CHECKPOINTS_MAX: u64 = 3;
/// If checkpoints have not helped a full disk, further checkpoints follow after this time.
const RETRY: Duration = Duration::from_secs(30);
/// A checkpoint that the primary was asked for is overdue after this time without any batch.
const OVERDUE: Duration = Duration::from_secs(5);
/// A purge needs fewer checkpoints than this number plus one for each `PURGED_BYTES_PER_CHECKPOINT` of the state. If it
/// needs more, it waits for something else, such as room on the disk.
const PURGE_CHECKPOINTS: u64 = 64;
const PURGED_BYTES_PER_CHECKPOINT: u64 = 4 << 20;
/// The long-run pause between two intervals that a primary fills for its peers, and how many it fills in a burst. The
/// pause is shorter than [`OVERDUE`].
const FILLS_APART: Duration = Duration::from_secs(4);
const FILLS_IN_BURST: u32 = 32;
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

/// How many more steps towards checkpoints a full disk gets.
struct Allowance {
    steps_max: u64,
    left: u64,
    /// When the allowance was last renewed, and the bytes of the state then.
    renewed: (Instant, u64),
}

impl Allowance {
    /// Creates the allowance for checkpoints that take `steps` steps each.
    fn new(steps: u64, space: &DiskSpace) -> Self {
        let steps_max = CHECKPOINTS_MAX * steps;
        Self { steps_max, left: steps_max, renewed: (Instant::now(), space.state_bytes()) }
    }

    /// Begins anew when the disk has space, when the state has lost a quarter, and after [`RETRY`].
    fn renew(&mut self, space: &DiskSpace) {
        let (at, state_bytes) = self.renewed;
        if !space.report().is_full || space.state_bytes() < state_bytes / 4 * 3 || at.elapsed() >= RETRY {
            (self.left, self.renewed) = (self.steps_max, (Instant::now(), space.state_bytes()));
        }
    }

    /// Whether the disk is full only of what checkpoints remove, or the files are far larger than the state.
    fn is_step_due(&self, space: &DiskSpace) -> bool {
        self.left > 0 && space.awaits_checkpoints() || space.wants_checkpoints()
    }

    fn count_step(&mut self) {
        self.left = self.left.saturating_sub(1);
    }
}

fn tell(others: &[Arc<Origin>], frame: &Bytes) {
    for origin in others {
        let dropped = origin.queue.push(frame.clone(), Weight::Expendable);
        origin.counters.frames_dropped.inc_by(dropped as u64);
    }
}

/// Tells it on these connections as long as it is so, and when it is over. Never returns. The header may be of any
/// kind.
pub(super) async fn tell_of_shortage(space: Arc<DiskSpace>, others: Vec<Arc<Origin>>, header: Header) {
    let mut was_full = false;
    loop {
        let is_full = space.needs_help();
        if is_full || was_full {
            tell(&others, &header.frame_of(DISK, &is_full).into());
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
    let mut allowance = Allowance::new(1, &space);
    // The last batch that was executed when this replica first asked in vain, and the time then.
    let mut unanswered: Option<(Seq, Instant)> = None;
    loop {
        allowance.renew(&space);
        let Status { executed, checkpoint, .. } = *status.borrow();
        unanswered = unanswered.filter(|(seq, _)| *seq == executed);
        space.set_stalled(unanswered.is_some_and(|(_, since)| since.elapsed() >= OVERDUE));
        if !allowance.is_step_due(&space) && unanswered.is_none() {
            sleep(REMIND).await;
            continue;
        }
        unanswered.get_or_insert((executed, Instant::now()));
        space.fill.notify_one();
        tell(&others, &header.frame_of(FILL, &Empty).into());
        let stable = async { status.wait_for(|status| status.checkpoint > checkpoint).await.is_ok() };
        match timeout(REMIND, stable).await {
            Ok(true) => allowance.count_step(),
            Ok(false) => sleep(REMIND).await,
            Err(_) => {}
        }
    }
}

/// Passes on what other replicas ask for, but after a burst only slowly, because a faulty replica may ask all the time.
/// Never returns.
pub(super) async fn fill_for_peers(space: Arc<DiskSpace>) {
    let mut repaid = Instant::now();
    loop {
        space.fill_for_peer.notified().await;
        space.fill.notify_one();
        let now = Instant::now();
        repaid = repaid.max(now) + FILLS_APART;
        sleep((repaid - now).saturating_sub(FILLS_APART * FILLS_IN_BURST).max(REMIND)).await;
    }
}

/// Submits requests that change nothing, while checkpoints would free space or an erasure is not finished. A purge that
/// does not end goes on slowly. Never returns.
pub(super) async fn bring_checkpoints_about(space: Arc<DiskSpace>, folder: ClientFolder) {
    let descriptor = folder.cluster().contents();
    // The page after the last client is empty. Whether this client may see it does not matter.
    let nothing = SystemOperation::Clients { after: Some(ClientId::new([u8::MAX; 32])) }.encoded();
    let mut allowance = Allowance::new(descriptor.parameters.checkpoint_interval, &space);
    let mut purge = Purge::default();
    loop {
        sleep(REMIND).await;
        allowance.renew(&space);
        // The next request, and the pause after it.
        let mut next = |allowance: &Allowance| match space.erasure.due() {
            _ if allowance.is_step_due(&space) => Some((nothing.clone(), Duration::ZERO)),
            Some(Erasing::Sessions(erasure)) => Some((SystemOperation::Scrub { erasure }.encoded(), SCRUB_PAUSE)),
            Some(Erasing::Files(seq)) => {
                let checkpoints = PURGE_CHECKPOINTS + space.state_bytes() / PURGED_BYTES_PER_CHECKPOINT;
                let is_overdue = purge.count_request(seq) / descriptor.parameters.checkpoint_interval > checkpoints;
                Some((nothing.clone(), if is_overdue || space.report().is_full { REMIND } else { Duration::ZERO }))
            }
            None => None,
        };
        if allowance.is_step_due(&space) {
            tracing::info!("empty requests are ordered, so that the next checkpoints free space on the disk");
        } else if next(&allowance).is_none() {
            continue;
        }
        let client = Client::connect_without_proofs(&folder, ClientOptions::new(descriptor.protocol.number())).await;
        while let Some((request, pause)) = next(&allowance) {
            match client.read(vec![request]).await {
                Ok(Outcome::Committed { .. }) => allowance.count_step(),
                Ok(_) | Err(_) => sleep(REMIND).await,
            }
            if !pause.is_zero() {
                sleep(pause).await;
            }
        }
    }
}
