//! Asks the honest replicas for their status during a demonstration: their view, their evidence, and their progress.
//!
//! We started the liars ourselves, so we know who is honest. Liars are never asked.

use super::arguments::Attack;
use super::narrator::Narrator;
use super::scene::Scene;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use synod_client::Client;
use synod_kernel::{Membership, ReplicaId, ReplicaState, Seq, Status, View};
use tokio::sync::watch;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{sleep, timeout};

const LOOK: Duration = Duration::from_millis(100);
/// How long to wait for one answer.
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a restarted replica may take to catch up.
const RECOVERY: Duration = Duration::from_secs(60);
/// How long to wait for the view change and the evidence that the lie must lead to.
const CONSEQUENCES: Duration = Duration::from_secs(5);

/// What the replicas have said so far.
#[derive(Clone, Debug, Default)]
pub(crate) struct Seen {
    /// The highest view that a strong quorum of honest replicas has entered.
    pub(crate) view: View,
    /// The replicas against which there is evidence, and the honest replicas that hold it.
    pub(crate) evidence: BTreeMap<ReplicaId, BTreeSet<ReplicaId>>,
    /// How many times they were asked.
    looks: u64,
}

impl Seen {
    /// Asks these replicas, which are honest, and returns what is new, in sentences.
    pub(crate) async fn look(&mut self, client: &Client, honest: &[ReplicaId], membership: &Membership) -> Vec<String> {
        let words = ask(client, honest).await;
        let mut news = Vec::new();
        let normal = words.values().filter(|status| status.replica_state() == Some(ReplicaState::Normal));
        let view = vouched(membership.strong(), normal.map(|status| status.view));
        if view > self.view {
            let before = membership.primary(self.view);
            let now = membership.primary(view);
            news.push(format!("the others have replaced replica {before}: view {view}, led by replica {now}"));
            self.view = view;
        }
        for (id, status) in words {
            for culprit in status.accused {
                let holders = self.evidence.entry(culprit).or_default();
                if holders.is_empty() {
                    news.push(format!("caught: there is proof that replica {culprit} signed contradictory statements"));
                }
                holders.insert(id);
            }
        }
        self.looks += 1;
        news
    }
}

/// Polls until it is dropped.
pub(crate) struct Watcher {
    client: Client,
    honest: Vec<ReplicaId>,
    seen: watch::Receiver<Seen>,
    attack: Attack,
    task: AbortHandle,
}

impl Watcher {
    /// Starts to poll, and reports changes.
    pub(crate) fn start(client: &Client, scene: &Scene, narrator: &Narrator) -> Self {
        let sender = watch::Sender::new(Seen::default());
        let seen = sender.subscribe();
        let honest: Vec<ReplicaId> = scene.honest().collect();
        let watching = watch_all(client.clone(), honest.clone(), scene.membership(), sender, narrator.clone());
        let task = tokio::spawn(watching).abort_handle();
        Self { client: client.clone(), honest, seen, attack: scene.attack(), task }
    }

    /// Waits for the first primary to be replaced.
    pub(crate) async fn wait_for_view_change(&self) {
        self.wait_for(|seen| seen.view > View::default()).await;
    }

    /// Waits until a replica has executed as much as the others have now, and returns whether it did so in time.
    pub(crate) async fn wait_until_recovered(&self, id: ReplicaId, narrator: &Narrator) -> bool {
        let recovery = recovery(&self.client, id, &self.honest).await;
        narrator.say(recovery.as_ref().unwrap_or_else(|failed| failed));
        recovery.is_ok()
    }

    /// All observations, including events just before this call. This needs a poll that starts after the call; one may
    /// be running already, so we wait for the second to end.
    pub(crate) async fn final_observations(&self) -> Seen {
        let enough = self.seen.borrow().looks + 2;
        self.wait_for(|seen| seen.looks >= enough).await;
        // A lying primary is replaced, and there is evidence against it if it contradicts itself. If that takes too
        // long, the report says so by leaving it out.
        let is_complete = |seen: &Seen| match self.attack {
            Attack::None => true,
            Attack::Silent => seen.view > View::default(),
            Attack::Equivocate => seen.view > View::default() && !seen.evidence.is_empty(),
        };
        let _ = timeout(CONSEQUENCES, self.wait_for(is_complete)).await;
        self.seen.borrow().clone()
    }

    async fn wait_for(&self, is_so: impl FnMut(&Seen) -> bool) {
        let mut seen = self.seen.clone();
        seen.wait_for(is_so).await.expect("the task that sees runs as long as this value is there");
    }
}

impl Drop for Watcher {
    fn drop(&mut self) {
        self.task.abort();
    }
}

async fn watch_all(
    client: Client,
    honest: Vec<ReplicaId>,
    membership: Membership,
    seen: watch::Sender<Seen>,
    narrator: Narrator,
) {
    loop {
        let mut new = seen.borrow().clone();
        for news in new.look(&client, &honest, &membership).await {
            narrator.say(&news);
        }
        seen.send_replace(new);
        sleep(LOOK).await;
    }
}

/// Waits until a replica has executed as much as the others have now. Says so, or that it did not do so in time.
pub(crate) async fn recovery(client: &Client, id: ReplicaId, honest: &[ReplicaId]) -> Result<String, String> {
    let others: Vec<ReplicaId> = honest.iter().copied().filter(|other| *other != id).collect();
    // The others are honest, and one that has just started may not have executed its log yet.
    let target = ask(client, &others).await.values().map(|status| status.executed).max().unwrap_or_default();
    if target == Seq::default() {
        return Ok(format!("replica {id} runs again"));
    }
    let has_recovered = async {
        let has = |status: &Status| status.executed >= target;
        while !ask(client, &[id]).await.get(&id).is_some_and(has) {
            sleep(LOOK).await;
        }
    };
    match timeout(RECOVERY, has_recovered).await {
        Ok(()) => Ok(format!("replica {id} has caught up with the others, at batch {target}")),
        Err(_) => {
            Err(format!("replica {id} has NOT caught up with the others in {RECOVERY:?}: they are at batch {target}"))
        }
    }
}

async fn ask(client: &Client, replicas: &[ReplicaId]) -> BTreeMap<ReplicaId, Status> {
    let mut asked = JoinSet::new();
    for id in replicas.iter().copied() {
        let client = client.clone();
        asked.spawn(async move { Some((id, timeout(STATUS_TIMEOUT, client.status(id)).await.ok()?.ok()?.protocol)) });
    }
    asked.join_all().await.into_iter().flatten().collect()
}

/// The largest value that at least `count` of the values reach.
fn vouched<T: Ord + Default>(count: usize, values: impl Iterator<Item = T>) -> T {
    let mut values: Vec<T> = values.collect();
    values.sort_unstable();
    values.into_iter().rev().nth(count.saturating_sub(1)).unwrap_or_default()
}
