//! Carries out the steps of the replica's [`Reporter`], which tells the cluster the time for ballots and the audit log.
//!
//! The replica's own client connects only when the first step needs it.

use super::{SharedCoordinator, now_ms};
use crate::clock::{call, read};
use std::sync::Arc;
use std::time::Duration;
use synod_client::{Client, ClientOptions};
use synod_driver::{Reporter, Situation, Time};
use synod_folders::ReplicaFolder;
use synod_handover::Duty;
use synod_state::clock::Step;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout_at};

/// The pause before the task looks again whether a protocol runs, or whether the folder has the keys of its client.
const RETRY: Duration = Duration::from_secs(1);

/// Never returns.
pub(super) async fn run(shared: Arc<SharedCoordinator>) {
    let mut situations = shared.situations();
    loop {
        // The coordinator sends a situation while it is locked, so the borrow has to end before it is asked.
        let situation = *situations.borrow_and_update();
        let folder = shared.folder();
        if matches!(situation.duty, Duty::Run(_)) && situation.epoch == folder.cluster().epoch() {
            tokio::select! {
                () = report(&folder, shared.situations()) => {}
                _ = situations.wait_for(|now| (now.epoch, now.duty) != (situation.epoch, situation.duty)) => {}
            }
        }
        sleep(RETRY).await;
    }
}

/// Reports in the epoch of this folder. Returns only if the replica's client cannot be made.
async fn report(folder: &ReplicaFolder, mut situations: watch::Receiver<Situation>) {
    let (begun, mut client) = (Instant::now(), None);
    let now = || Time { elapsed: begun.elapsed(), date_ms: now_ms() };
    let mut reporter = Reporter::new(folder.cluster().contents().retention());
    loop {
        let next_expiry_ms = situations.borrow_and_update().next_expiry_ms;
        let results = match reporter.next(now(), next_expiry_ms) {
            Step::Read(question) => {
                let Some(client) = connected(&mut client, folder).await else { return };
                read(client, question).await
            }
            Step::Vote(report) => {
                let Some(client) = connected(&mut client, folder).await else { return };
                call(client, report).await
            }
            Step::Wait(until) => {
                // Either way it is time to look again.
                let _ = timeout_at(begun + until, situations.changed()).await;
                continue;
            }
        };
        reporter.hear(&results, now());
    }
}

/// The replica's own client, which is connected at the first call.
async fn connected<'a>(client: &'a mut Option<Client>, folder: &ReplicaFolder) -> Option<&'a Client> {
    if client.is_none() {
        let own = folder.own_client().inspect_err(|error| tracing::warn!("cannot report the time: {error}")).ok()?;
        let options = ClientOptions::new(own.cluster().contents().protocol.number());
        *client = Some(Client::connect_without_proofs(&own, options).await);
    }
    client.as_ref()
}
