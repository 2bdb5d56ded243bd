//! Says what a state holds, how old it is, and who has signed it.

use crate::ceremony::text::date;
use crate::trust::{replica_with_operator, tolerates_lies};
use bytes::Bytes;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use synod_client::snapshot::Extent;
use synod_client_logic::receipt::Weakness;
use synod_governance::audit::date_in;
use synod_handover::StateCertificate;
use synod_kernel::descriptor::{Cluster, ServiceName};
use synod_state::service_key;
use synod_stores::name::Store;

/// Counts the entries of a state as they pass.
#[derive(Clone, Debug)]
pub(crate) struct Summary {
    service: Option<ServiceName>,
    entries: u64,
    keys: u64,
    revision: u64,
    requires_logins: bool,
}

impl Summary {
    pub(crate) fn new(service: Option<&ServiceName>) -> Self {
        Self { service: service.cloned(), entries: 0, keys: 0, revision: 1, requires_logins: false }
    }

    /// Both stores begin their first entry with their revision, and have one entry for each key in their table 1.
    pub(crate) fn see(&mut self, key: &[u8], value: &Bytes) {
        let Some(key) = service_key(key) else { return };
        self.entries += 1;
        self.requires_logins |= synod_etcd::inspect::requires_logins(key, value);
        match key {
            [0] => self.revision = value.first_chunk().map_or(0, |revision| u64::from_le_bytes(*revision)),
            [1, ..] => self.keys += 1,
            _ => {}
        }
    }

    /// Whether it is a state of etcd's data model in which authentication is enabled.
    pub(crate) fn requires_logins(&self) -> bool {
        self.requires_logins && Store::of_service(self.service.as_ref()) == Some(Store::Etcd)
    }

    /// The number of keys, if this is a state of etcd's data model.
    pub(crate) fn keys_of_etcd(&self) -> Option<u64> {
        (Store::of_service(self.service.as_ref()) == Some(Store::Etcd)).then_some(self.keys)
    }

    fn is_store(&self) -> bool {
        Store::of_service(self.service.as_ref()).is_some()
    }

    fn service(&self) -> String {
        synod_stores::name::short_name(self.service.as_ref())
    }

    /// As in `12 keys at revision 30 (etcd)`.
    pub(crate) fn contents(&self) -> String {
        match self.is_store() {
            true => format!("{} at revision {} ({})", counted(self.keys, "key", "keys"), self.revision, self.service()),
            false => format!("{} of the service {}", counted(self.entries, "entry", "entries"), self.service()),
        }
    }

    /// Adds the contents to a report.
    pub(crate) fn add_to(&self, report: &mut Value) {
        report["service"] = json!(self.service());
        if self.is_store() {
            report["keys"] = json!(self.keys);
            report["revision"] = json!(self.revision);
        }
    }
}

/// Finds the last time on which the replicas had agreed, as the entries of a backup pass.
#[derive(Clone, Copy, Debug)]
pub(super) struct AgreedTime {
    extent: Extent,
    /// Milliseconds since 1970.
    latest_ms: Option<u64>,
}

impl AgreedTime {
    pub(super) fn new(extent: Extent) -> Self {
        Self { extent, latest_ms: None }
    }

    pub(super) fn see(&mut self, key: &[u8], value: &Bytes) {
        self.latest_ms = self.latest_ms.max(date_in(key, value));
    }

    /// Says how old the backup is, or why it does not show that.
    pub(super) fn sentence(self) -> String {
        let unknown = "The file does not show how old it is, because";
        match (self.latest_ms, self.extent) {
            (Some(latest_ms), _) => format!("The last agreed time in it is {}.", date(latest_ms)),
            (None, Extent::Current) => format!("{unknown} the agreed time is part of the history."),
            (None, Extent::Whole) => format!("{unknown} its replicas had not agreed on a time."),
        }
    }

    pub(super) fn add_to(self, report: &mut Value) {
        report["agreed_time"] = json!(self.latest_ms.map(date));
    }
}

pub(crate) fn counted(count: u64, one: &str, several: &str) -> String {
    format!("{count} {}", if count == 1 { one } else { several })
}

/// A size for people.
pub(crate) fn size(bytes: u64) -> String {
    if bytes < 10 << 20 { format!("{} KiB", bytes.div_ceil(1 << 10)) } else { format!("{} MiB", bytes >> 20) }
}

/// Says which state of which cluster a certificate proves, who has signed it, and who could have made it up.
pub(crate) fn proved(cluster: &Cluster, certificate: &StateCertificate, weaknesses: &BTreeSet<Weakness>) -> String {
    let signers: Vec<String> =
        certificate.votes.iter().map(|vote| replica_with_operator(cluster, vote.position)).collect();
    let name = cluster.scope().domain.cluster;
    let epoch = cluster.epoch();
    let seq = certificate.name.seq;
    let clauses: Vec<String> = weaknesses.iter().map(ToString::to_string).collect();
    let caveat = if clauses.is_empty() { String::new() } else { format!(" But {}.", clauses.join("; ")) };
    let who = if signers.len() == 1 { "replica" } else { "replicas" };
    format!(
        "It is the state of cluster {name} after batch {seq}, in epoch {epoch}, signed by {who} {}.{caveat}",
        signers.join(", ")
    )
}

/// The summary of a snapshot, as JSON.
pub(crate) fn report(cluster: &Cluster, certificate: &StateCertificate, bytes: u64) -> Value {
    json!({
        "cluster": hex::encode(cluster.scope().domain.cluster.as_bytes()),
        "epoch": cluster.epoch().get(),
        "seq": certificate.name.seq.get(),
        "state": hex::encode(certificate.name.root.as_bytes()),
        "signers": certificate.votes.iter().map(|vote| vote.position).collect::<Vec<_>>(),
        "bytes": bytes,
        "tolerates_lies": tolerates_lies(cluster),
        "development": cluster.contents().dev,
    })
}
