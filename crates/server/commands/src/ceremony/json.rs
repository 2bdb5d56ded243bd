//! Describes cards and descriptors to a program that decides whether to sign them, as `review` does for people.

use super::card::{Card, Pair};
use super::members::{Member, Members};
use super::review::membership;
use super::text::fingerprint;
use crate::output::Text;
use crate::reporting::path_json;
use bytes::Bytes;
use serde_json::{Value, json};
use std::path::Path;
use synod_kernel::ClientId;
use synod_kernel::descriptor::{ClientEntry, Draft, Edition, Grant, OperatorEntry, Parameters, Rights};
use synod_stores::name::{StoreName, short_name};
use synod_stores::quota::Quota;

/// The report of a step that has written a card to `path`.
pub(crate) fn written_card(card: &Card, path: &Path) -> Value {
    let replica = card.replica.as_ref();
    json!({
        "outcome": "done",
        "card": path_json(path),
        "name": card.name,
        "address": replica.map(|replica| &replica.address),
        "fingerprints": {
            "operator": card.operator.map(|operator| fingerprint(&[operator.key])),
            "replica": replica.map(|replica| replica.keys.fingerprint()),
            "replica_client": replica.map(|replica| replica.client.fingerprint()),
            "client": card.client.map(Pair::fingerprint),
        },
    })
}

/// The members and the terms of a descriptor that was checked. `grants` is null if the clients keep their rights.
pub(crate) fn descriptor(draft: &Draft) -> Value {
    let members = Members::of(&draft.descriptor);
    let operator = |it: &OperatorEntry| json!({ "name": it.name, "fingerprint": fingerprint(&[it.key]) });
    let listed_client = |entry: &ClientEntry| {
        let mut listed = client(entry);
        listed["administrator"] = members.administrators.contains(&ClientId::new(entry.key)).into();
        listed
    };
    let grant = |grant: &Grant| json!({ "client": client(&grant.client), "rights": rights(&grant.rights) });
    json!({
        "epoch": draft.descriptor.epoch,
        "dev": draft.descriptor.dev,
        "operators": members.operators.iter().map(operator).collect::<Value>(),
        "replicas": members.replicas.iter().map(replica).collect::<Value>(),
        "clients": members.clients.iter().map(listed_client).collect::<Value>(),
        "grants": draft.descriptor.registry().map(|registry| registry.grants.iter().map(grant).collect::<Value>()),
        "terms": terms(draft),
    })
}

/// The name, the fingerprint and the signing key of a client.
pub(crate) fn client(ClientEntry { name, key, transport_key }: &ClientEntry) -> Value {
    json!({ "name": name, "fingerprint": fingerprint(&[*key, *transport_key]), "key": hex::encode(key) })
}

/// The rights of a client, under the keys that `client list` uses.
pub(crate) fn rights(Rights { read, write, administer, users, snapshots, logins, budget, account }: &Rights) -> Value {
    let texts = |prefixes: &[Bytes]| prefixes.iter().map(|prefix| json!(Text(prefix))).collect::<Value>();
    json!({
        "read": texts(read),
        "write": texts(write),
        "administer": administer,
        "users": users,
        "snapshots": snapshots,
        "logins": logins,
        "live_budget": budget.map(|budget| budget.live_bytes),
        "history_budget": budget.map(|budget| budget.history_bytes),
        "account": account,
    })
}

fn replica(Member { operator, entry, client }: &Member) -> Value {
    json!({
        "operator": operator.name,
        "address": entry.address,
        "admin": entry.admin,
        "fingerprint": fingerprint(&[entry.voting_key, entry.transport_key]),
        "client_fingerprint": client.as_ref().map(|client| fingerprint(&[client.key, client.transport_key])),
    })
}

fn terms(Draft { descriptor, service }: &Draft) -> Value {
    let Parameters { checkpoint_interval, window, pipeline, batch_bytes, view_timeout_ms, status_interval_ms } =
        descriptor.parameters;
    let retention = descriptor.retention();
    json!({
        "edition": descriptor.edition().map(Edition::year),
        "format": descriptor.format(),
        "protocol": descriptor.protocol.name(),
        "service": short_name(service.as_ref()),
        "full_service_name": service.as_ref().map(ToString::to_string),
        "quota": StoreName::parse(service.as_ref()).and_then(StoreName::quota).map(Quota::bytes),
        "faults": descriptor.faults,
        "quorum": membership(descriptor).strong(),
        "threshold": descriptor.threshold(),
        "faulty_operators": descriptor.governance.as_ref().map_or(0, |governance| governance.faulty_operators),
        "governance": if descriptor.is_joint() { "joint" } else { "individual" },
        "retention_seconds": retention.map(|retention| retention.seconds),
        "live_budget": retention.map(|retention| retention.budget.live_bytes),
        "history_budget": retention.map(|retention| retention.budget.history_bytes),
        "first_batch": descriptor.origin().map(|origin| origin.seq.next().get()),
        "checkpoint_interval": checkpoint_interval,
        "window": window,
        "pipeline": pipeline,
        "batch_bytes": batch_bytes,
        "view_timeout_ms": view_timeout_ms,
        "status_interval_ms": status_interval_ms,
    })
}
