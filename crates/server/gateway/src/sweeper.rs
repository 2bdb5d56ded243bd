//! Has the store remove what is compacted. By itself the store removes only a little with each write.

use crate::gateway::{GLANCE, Gateway, unexpected};
use crate::responses::{is_refusal, timed_out};
use std::time::Duration;
use synod_client::Client;
use synod_etcd::{Answer, Error, EventsRequest, Operation, Position, Revision};
use tokio::time::{Instant, sleep, timeout};
use tonic::Status;

/// How long a compaction waits for the gateway to read the events that it makes unreadable, at most.
const OWN_WATCHES_TIMEOUT: Duration = Duration::from_secs(3);
/// How long it waits for other gateways to do so.
const OTHER_GATEWAYS_PAUSE: Duration = Duration::from_secs(1);
/// How often the gateway looks for what a compaction through another gateway has left.
const ROUND: Duration = Duration::from_secs(60);
/// How long it waits before it tries again, while a gateway holds a compacted revision.
const HELD_PAUSE: Duration = Duration::from_millis(500);
/// After each step, a sweep for which a caller waits pauses so many times as long as the step has taken.
const AWAITED_PAUSE_FACTOR: u32 = 1;
/// The same for a sweep in the background. Writes wait during a step, and each gateway sweeps when history expires.
const BACKGROUND_PAUSE_FACTOR: u32 = 15;
/// A step also takes long if it meets a view change.
const PAUSE_MAX: Duration = Duration::from_secs(10);
/// How long one sweep may last.
const SWEEP_TIMEOUT: Duration = Duration::from_secs(600);
/// How often replicas are asked whether they are still freeing space, and how long each has to answer.
const CLEANING_POLL: Duration = Duration::from_millis(250);
const CLEANING_ANSWER: Duration = Duration::from_secs(2);
/// How long the last f replicas are waited for, at least. Faulty replicas could say for ever that they are not done.
const STRAGGLERS_MIN: Duration = Duration::from_secs(10);

/// Waits until no replica says that it is still freeing space. The last f get as long again as the others have taken.
pub(crate) async fn wait_for_cleaning(client: &Client) {
    let begun = Instant::now();
    let tolerated = usize::from(client.cluster().scope().membership.tolerated());
    let mut until = begun + STRAGGLERS_MIN;
    while Instant::now() < until {
        // A replica that lags learns of the last deletion meanwhile.
        sleep(CLEANING_POLL).await;
        match client.cleaning_disks(CLEANING_ANSWER).await {
            0 => return,
            count if count > tolerated => until = Instant::now() + begun.elapsed().max(STRAGGLERS_MIN),
            _ => {}
        }
    }
}

impl Gateway {
    /// Returns when the space of all data compacted so far is free, and the replicas' files have shrunk.
    pub(crate) async fn defragment(&self) -> Result<(), Status> {
        self.sweep().await?;
        timeout(SWEEP_TIMEOUT, self.backend.administration.has_cleaned_disks()).await.map_err(|_| timed_out())
    }

    /// Compacts with the rights of the caller. The space is freed soon after. Returns the revision of the store.
    pub(crate) async fn compact(&self, revision: Revision) -> Result<Revision, Status> {
        if !self.retains_events_for_watches().await {
            tokio::join!(self.wait_for_own_watches(revision), self.wait_for_other_gateways());
        }
        let Answer::Compact { revision: current } = self.call(Operation::Compact { revision }).await? else {
            return Err(unexpected());
        };
        self.past.note_compaction(revision);
        self.compactions.notify_one();
        Ok(current)
    }

    /// Whether running watches can still read what is compacted. That takes a retention, and level 4.
    async fn retains_events_for_watches(&self) -> bool {
        let nothing = EventsRequest { from: Position::first(Revision::new(i64::MAX)), ..EventsRequest::default() };
        let asked = async {
            self.backend.administration.usage().await.is_some()
                && self.itself().call(Operation::RetainedEvents(nothing)).await.is_ok()
        };
        self.backend.health.has_quorum() && timeout(GLANCE, asked).await.unwrap_or(false)
    }

    /// In any other store, a compaction could overtake watches that keep up.
    async fn wait_for_own_watches(&self, revision: Revision) {
        if self.backend.health.has_quorum() {
            // If the events cannot be read, the compaction may be what helps.
            let _ = timeout(OWN_WATCHES_TIMEOUT, self.feed.has_passed(revision)).await;
        }
    }

    /// The same for the watches of other gateways, which cannot be asked how far they have come.
    async fn wait_for_other_gateways(&self) {
        if self.has_other_gateways().await {
            sleep(OTHER_GATEWAYS_PAUSE).await;
        }
    }

    /// Returns when the space of all data compacted so far is free.
    pub(crate) async fn sweep(&self) -> Result<(), Status> {
        self.sweep_with_pauses(AWAITED_PAUSE_FACTOR).await
    }

    async fn sweep_with_pauses(&self, pause_factor: u32) -> Result<(), Status> {
        match timeout(SWEEP_TIMEOUT, self.itself().sweep_in_steps(pause_factor)).await {
            // The store is below level 2, and frees its space with later writes.
            Ok(Err(status)) if is_refusal(&status, Error::Malformed) => Ok(()),
            Ok(swept) => swept,
            Err(_) => Err(timed_out()),
        }
    }

    async fn sweep_in_steps(&self, pause_factor: u32) -> Result<(), Status> {
        let Answer::Status { compact_revision, unswept, .. } = self.call(Operation::Status).await? else {
            return Err(unexpected());
        };
        if unswept == 0 {
            return Ok(());
        }
        let mut reached = None;
        loop {
            let begun = Instant::now();
            let Answer::Sweep { next, end, .. } = self.call(Operation::Sweep).await? else { return Err(unexpected()) };
            // What is compacted meanwhile is left to the next round.
            if next.revision >= end.min(compact_revision.next()) {
                return Ok(());
            }
            let is_held = reached == Some(next);
            reached = Some(next);
            sleep(if is_held { HELD_PAUSE } else { PAUSE_MAX.min(pause_factor * begun.elapsed()) }).await;
        }
    }

    /// Sweeps after each compaction, as long as the gateway lives.
    pub(crate) async fn follow_compactions(self) {
        loop {
            if let Err(status) = self.sweep_with_pauses(BACKGROUND_PAUSE_FACTOR).await {
                tracing::debug!("what is compacted is not removed yet: {}", status.message());
            }
            // It is time to look in either case.
            let _ = timeout(ROUND, self.compactions.notified()).await;
        }
    }
}
