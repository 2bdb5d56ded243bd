//! The gateways of a cluster as etcd's members: how they learn of each other, and whom a client is told to use.
//!
//! Each gateway announces its URLs in the store, again and again. The store files them under the key that has ordered
//! them, and they are read like any other data. So no replica can add a member, and no client without that key.
//!
//! Some clients replace their endpoints by the list of members, and a client trusts its gateway with everything. So a
//! gateway lists only gateways with its own key, or with a key that its operator has named. It never sends a client
//! from TLS to plain text, nor to an address on loopback unless both gateways and the client are on one machine.
//!
//! An announcement also says which revision the gateway [holds](Gateway::hold). A gateway that has fallen silent is
//! forgotten with its hold. Silence is measured in another gateway's own announcements, so an outage does not count.

use crate::gateway::{GLANCE, Gateway, unexpected};
use crate::responses::is_refusal;
use crate::{ListenUrl, Options, Url};
use std::collections::BTreeMap;
use std::fs;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime};
use synod_etcd::{
    AnnouncedGateway, Announcement, Answer, Error, GatewayRequest, MAX_ABOUT_BYTES, MAX_GATEWAYS,
    MAX_RESTRICTED_GATEWAYS, Operation, Revision,
};
use synod_kernel::{ClientId, Digest};
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};
use tonic::Status;

/// From one announcement to the next, at most.
pub(crate) const ROUND: Duration = Duration::from_secs(20);
/// The same after one that has failed.
const RETRY: Duration = Duration::from_secs(1);
/// A gateway is forgotten if it is silent for so many rounds.
pub(crate) const SILENT_ROUNDS: u32 = 5;

/// A gateway, as its clients and other gateways know it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Member {
    pub(crate) id: u64,
    /// Equal for gateways that share loopback.
    machine: String,
    pub(crate) urls: Vec<Url>,
}

/// What one gateway knows of itself and the others.
pub(crate) struct Members {
    pub(crate) own: Member,
    /// The keys of the gateways that it lists.
    trusted: Vec<ClientId>,
    /// The others among these, as last heard.
    others: Mutex<Vec<Member>>,
    /// The revisions that its ranges need, and how many need each.
    holds: Mutex<BTreeMap<Revision, usize>>,
    /// Announcements leave one at a time, so that the last one has the latest holds.
    turn: tokio::sync::Mutex<()>,
    released: Notify,
}

/// Keeps a revision and all later ones readable until it is dropped.
pub(crate) struct Hold(Arc<Members>, Revision);

impl Member {
    /// What is announced: the machine and each URL on a line, as many as fit.
    fn about(&self) -> String {
        let lines = self.urls.iter().map(|url| format!("\n{url}"));
        lines.fold(self.machine.clone(), |about, line| {
            if about.len() + line.len() <= MAX_ABOUT_BYTES { about + &line } else { about }
        })
    }

    /// Passes over lines that are no URLs: a later release may say more.
    fn announced(Announcement { id, about, .. }: &Announcement) -> Self {
        let about = String::from_utf8_lossy(about);
        let mut lines = about.lines();
        let machine = lines.next().unwrap_or_default().to_owned();
        Self { id: *id, machine, urls: lines.filter_map(|line| line.parse().ok()).collect() }
    }
}

/// Names this machine and its network namespace until the next boot. Where the system does not tell, it names this
/// process.
pub(crate) fn this_machine() -> String {
    let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id").ok();
    let name = match boot.zip(fs::read_link("/proc/self/ns/net").ok()) {
        Some((boot, network)) => format!("{boot} {}", network.display()),
        None => format!("{} {:?}", std::process::id(), SystemTime::now()),
    };
    Digest::of("synod gateway machine v1", name.as_bytes()).to_string()
}

impl Members {
    /// For the gateway with the key of `client` that listens at these URLs.
    pub(crate) fn new(client: ClientId, machine: String, listening: &[ListenUrl], options: &Options) -> Self {
        let listening: Vec<Url> = listening.iter().map(Url::from).collect();
        let name = format!("{machine} {listening:?}");
        let digest = Digest::of_parts("synod gateway id v1", &[client.as_bytes(), name.as_bytes()]);
        let id = u64::from_le_bytes(*digest.as_bytes().first_chunk().expect("a digest is longer")) | 1;
        let urls = if options.advertised_urls.is_empty() { &listening } else { &options.advertised_urls };
        let urls = urls.iter().filter(|url| !url.is_unspecified()).cloned().collect();
        Self {
            own: Member { id, machine, urls },
            trusted: options.listed_clients.iter().copied().chain([client]).collect(),
            others: Mutex::default(),
            holds: Mutex::default(),
            turn: tokio::sync::Mutex::default(),
            released: Notify::new(),
        }
    }

    /// The other gateways that a client may use whose connection has arrived at `entrance`, with the URLs for it.
    pub(crate) fn others_for(&self, entrance: &Url) -> Vec<Member> {
        let suits = |other: &Member, url: &Url| {
            let is_within_reach = !url.is_local() || (entrance.is_local() && other.machine == self.own.machine);
            is_within_reach && url.is_like(entrance)
        };
        let for_client = |other: &Member| {
            let urls: Vec<Url> = other.urls.iter().filter(|url| suits(other, url)).cloned().collect();
            (!urls.is_empty()).then(|| Member { urls, ..other.clone() })
        };
        locked(&self.others).iter().filter_map(for_client).collect()
    }

    /// The member that counts as the leader, because etcd's tools expect one: that with the lowest id.
    pub(crate) fn leader(&self) -> u64 {
        let others = self.own.urls.iter().flat_map(|url| self.others_for(url));
        others.map(|other| other.id).fold(self.own.id, u64::min)
    }
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Drop for Hold {
    fn drop(&mut self) {
        let Self(members, revision) = self;
        locked(&members.holds).retain(|held, count| {
            *count -= usize::from(held == revision);
            *count > 0
        });
        members.released.notify_one();
    }
}

impl Gateway {
    /// Keeps the store from removing what the current revision and later ones have. `known` is any revision that the
    /// store has reached. None if the store does not confirm it.
    pub(crate) async fn hold(&self, known: Revision) -> Option<Hold> {
        *locked(&self.members.holds).entry(known).or_default() += 1;
        let hold = Hold(self.members.clone(), known);
        self.announce().await.ok().map(|()| hold)
    }

    /// Learns which gateways there are now, if the replicas tell that soon.
    pub(crate) async fn glance_at_members(&self) {
        if self.backend.health.has_quorum() {
            // Otherwise the last list stands.
            let _ = timeout(GLANCE, self.list_gateways()).await;
        }
    }

    /// Whether the store knows of another gateway, with any key. False without a quorum.
    pub(crate) async fn has_other_gateways(&self) -> bool {
        if !self.backend.health.has_quorum() {
            return false;
        }
        let all = self.list_gateways().await.unwrap_or_default();
        all.iter().any(|gateway| gateway.announcement.id != self.members.own.id)
    }

    /// Announces this gateway and has silent ones forgotten, as long as it lives.
    pub(crate) async fn follow_members(self) {
        let mut silence = BTreeMap::new();
        let mut round_at = Instant::now();
        let mut has_warned = false;
        loop {
            let mut outcome = self.announce().await;
            if outcome.is_ok() && round_at <= Instant::now() {
                round_at = Instant::now() + ROUND;
                outcome = self.forget_silent(&mut silence).await;
            }
            let is_full = outcome.as_ref().is_err_and(|status| is_refusal(status, Error::TooManyRequests));
            let is_hidden = self.members.own.urls.is_empty() && !locked(&self.members.others).is_empty();
            if (is_full || is_hidden) && !has_warned {
                has_warned = true;
                match is_full {
                    true => tracing::warn!(
                        "other gateways do not list this one: the store knows {MAX_GATEWAYS} at most, and \
                         {MAX_RESTRICTED_GATEWAYS} with one restricted key"
                    ),
                    false => tracing::warn!("other gateways cannot list this one: give it --advertise-client-urls"),
                }
            }
            let is_final = |status| is_refusal(status, Error::Malformed) || is_refusal(status, Error::PermissionDenied);
            let is_refused = is_full || outcome.as_ref().is_err_and(is_final);
            let pause = if outcome.is_ok() || is_refused { ROUND } else { RETRY };
            // The end of a hold is announced at once.
            let _ = timeout(pause, self.members.released.notified()).await;
        }
    }

    async fn announce(&self) -> Result<(), Status> {
        let Members { own, holds, turn, .. } = &*self.members;
        let _turn = turn.lock().await;
        let hold = locked(holds).keys().next().copied();
        let announcement = Announcement { id: own.id, about: own.about().into(), hold };
        self.ask_about_gateways(GatewayRequest::Announce(announcement)).await.map(drop)
    }

    async fn list_gateways(&self) -> Result<Vec<AnnouncedGateway>, Status> {
        let all = self.ask_about_gateways(GatewayRequest::List).await?;
        let Members { own, trusted, others, .. } = &*self.members;
        let listed = all.iter().filter(|it| trusted.contains(&it.client) && it.announcement.id != own.id);
        *locked(others) = listed.map(|it| Member::announced(&it.announcement)).collect();
        Ok(all)
    }

    /// `silence` has, for each gateway's last announcement, for how many rounds it has been the last.
    async fn forget_silent(&self, silence: &mut BTreeMap<(ClientId, u64, u64), u32>) -> Result<(), Status> {
        let all = self.list_gateways().await?.into_iter().map(|it| (it.client, it.announcement.id, it.count));
        *silence = all.map(|last| (last, silence.get(&last).map_or(0, |rounds| rounds + 1))).collect();
        for (&(client, id, count), _) in silence.iter().filter(|(_, rounds)| **rounds >= SILENT_ROUNDS) {
            match self.ask_about_gateways(GatewayRequest::Forget { client, id, count }).await {
                // With a restricted key, a gateway has only those forgotten that have the same key.
                Err(status) if is_refusal(&status, Error::PermissionDenied) => {}
                forgotten => drop(forgotten?),
            }
        }
        Ok(())
    }

    async fn ask_about_gateways(&self, request: GatewayRequest) -> Result<Vec<AnnouncedGateway>, Status> {
        match self.itself().call(Operation::Gateways(request)).await? {
            Answer::Gateways { gateways, .. } => Ok(gateways),
            _ => Err(unexpected()),
        }
    }
}
