//! The report of a demonstration.

use super::gateway::Gateway;
use super::load::{Read, Written, rate};
use super::narrator::Narrator;
use super::pace::Latency;
use super::page::DemoPage;
use super::scene::Scene;
use super::watcher::Seen;
use crate::failure::Failure;
use crate::output;
use serde::Serialize;
use std::collections::BTreeSet;
use std::time::Duration;
use synod_kernel::ReplicaId;
use synod_stores::name::ETCD;

/// The report; its serialized fields are those of `--json`.
#[derive(Serialize)]
pub(crate) struct DemoReport {
    /// The data model of the store.
    service: &'static str,
    /// Where etcd's clients are served while the cluster stays up.
    #[serde(skip_serializing_if = "Option::is_none")]
    gateway: Option<String>,
    /// Where its page is meanwhile, with the secret for the buttons.
    #[serde(skip_serializing_if = "Option::is_none")]
    page: Option<String>,
    replicas: u16,
    faults: u16,
    attack: &'static str,
    operations: usize,
    /// Writes that f+1 replicas have signed for.
    acknowledged: usize,
    /// Writes without such an acknowledgement.
    unacknowledged: usize,
    /// Acknowledged writes whose keys were absent when read back.
    lost: usize,
    /// Acknowledged writes whose keys had another value when read back.
    wrong: usize,
    /// Acknowledged writes whose keys could not be read back.
    unread: usize,
    /// How often the primary was replaced.
    view_changes: u64,
    /// Pieces of evidence that honest replicas hold: each is two contradictory statements signed with one key.
    evidence: usize,
    /// The replicas proved to have lied, and who holds the evidence.
    accused: Vec<Accused>,
    /// The replica that was killed and started again.
    killed: Option<u16>,
    /// Whether that replica caught up.
    recovered: Option<bool>,
    seconds: f64,
    ops_per_second: f64,
    /// The median latency of the acknowledged writes, in microseconds.
    p50_us: Option<u64>,
    /// The 99th percentile.
    p99_us: Option<u64>,
    #[serde(skip)]
    latency: Option<Latency>,
    #[serde(skip)]
    complaint: Option<String>,
}

#[derive(Serialize)]
struct Accused {
    replica: u16,
    held_by: Vec<u16>,
}

impl DemoReport {
    /// Assembles the report.
    pub(crate) fn new(
        scene: &Scene,
        written: &Written,
        read: &Read,
        recovered: Option<(ReplicaId, bool)>,
        seen: &Seen,
    ) -> Self {
        let acknowledged = written.acknowledged.iter().filter(|acknowledged| **acknowledged).count();
        let evidence = seen.evidence.values().map(BTreeSet::len).sum();
        let accused = seen.evidence.iter().map(|(replica, held_by)| Accused {
            replica: replica.get(),
            held_by: held_by.iter().copied().map(ReplicaId::get).collect(),
        });
        Self {
            service: ETCD,
            gateway: None,
            page: None,
            replicas: scene.replicas(),
            faults: scene.faults(),
            attack: scene.attack().lie().unwrap_or("none"),
            operations: scene.operations(),
            acknowledged,
            unacknowledged: scene.operations() - acknowledged,
            lost: read.lost,
            wrong: read.wrong,
            unread: read.unread,
            view_changes: seen.view.get(),
            evidence,
            accused: accused.collect(),
            killed: recovered.map(|(id, _)| id.get()),
            recovered: recovered.map(|(_, recovered)| recovered),
            seconds: written.took.as_secs_f64(),
            ops_per_second: rate(acknowledged, written.took),
            p50_us: written.latency.map(|latency| microseconds(latency.p50)),
            p99_us: written.latency.map(|latency| microseconds(latency.p99)),
            latency: written.latency,
            complaint: written.complaint.clone(),
        }
    }

    /// Adds the addresses of a cluster that stays up.
    pub(crate) fn at(self, gateway: &Gateway, page: &DemoPage) -> Self {
        Self { gateway: Some(gateway.url()), page: Some(page.url()), ..self }
    }

    /// Whether the cluster kept its promises.
    pub(crate) fn is_good(&self) -> bool {
        self.lost + self.wrong + self.unread + self.unacknowledged == 0 && self.recovered != Some(false)
    }

    /// Prints the report.
    pub(crate) fn tell(&self, narrator: &Narrator) -> Result<(), Failure> {
        if narrator.is_json() { output::print_json(self) } else { output::print(&self.summary()) }
    }

    fn summary(&self) -> String {
        let Self { acknowledged, lost, wrong, unread, unacknowledged, .. } = self;
        let mut text = format!("\n{acknowledged} acknowledged, {lost} lost, {wrong} wrong");
        if *unread > 0 {
            text += &format!(", {unread} COULD NOT BE READ");
        }
        if *unacknowledged > 0 {
            let why = self.complaint.as_deref().unwrap_or("the store refused them");
            text += &format!("; {unacknowledged} NOT ACKNOWLEDGED: {why}");
        }
        text.push('\n');
        if let Some(latency) = self.latency {
            text += &format!("{:.0} writes a second, {latency}\n", self.ops_per_second);
        }
        match self.view_changes {
            0 => text += "The primary was never replaced.\n",
            1 => text += "The primary was replaced once.\n",
            more => text += &format!("The primary was replaced {more} times.\n"),
        }
        for Accused { replica, held_by } in &self.accused {
            let holders = held_by.iter().map(u16::to_string).collect::<Vec<_>>().join(", ");
            text += &format!(
                "Replica {replica} is proved to have lied: by its own signatures, which replicas {holders} hold.\n"
            );
        }
        if self.attack == "silent" {
            text += "Silence proves nothing, so nobody is accused: a silent replica may only be slow.\n";
        }
        text
    }
}

fn microseconds(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}
