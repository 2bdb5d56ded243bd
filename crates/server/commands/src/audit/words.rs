//! Says what an entry of the audit log means. Keys and claimed names come from clients, so they are quoted.

use crate::ceremony::names::Names;
use crate::ceremony::review;
use crate::ceremony::text::{label, quoted};
use crate::output::Text;
use crate::snapshot::summary::counted;
use crate::vote::words::{budgets, of_store};
use serde_json::{Value, json};
use synod_governance::Action;
use synod_governance::audit::{Event, LeaseEnd, VoteOutcome};
use synod_kernel::ClientId;

/// Bytes of an operation that the table shows.
const SHOWN_BYTES: usize = 40;

/// What stands for operations that the record of a vote lacks, as every record does without an edition.
const UNRECORDED: &str = "an undo, an erasure, or a change of users or alarms; see the changes of (operators)";

/// The event as a phrase. `has_cause` says that a lease has expired.
pub(super) fn phrase(event: &Event, has_cause: bool, names: &Names) -> String {
    match event {
        Event::Put { key, bytes, .. } => format!("put {} ({})", quoted(key), counted(*bytes, "byte", "bytes")),
        Event::Delete { key } => format!("{} {}", deletion(has_cause), quoted(key)),
        Event::LeaseEnd { key, causes } => format!("{}: {}", lease_end(*causes, names), quoted(key)),
        Event::Setting { action, subject } => match str::from_utf8(subject) {
            Ok("") => label(action),
            Ok(words) => format!("{} {}", label(action), words.split(' ').map(label).collect::<Vec<_>>().join(" ")),
            Err(_) => format!("{} {}", label(action), quoted(subject)),
        },
        Event::Call { operation, bytes } => {
            format!(
                "call {} ({})",
                quoted(&operation[..operation.len().min(SHOWN_BYTES)]),
                counted(*bytes, "byte", "bytes")
            )
        }
        Event::Vote { proposal, action, verdict } => {
            let verdict = match verdict {
                VoteOutcome::Pending => "",
                VoteOutcome::Done => ", the last that it needed",
                VoteOutcome::Denied => ", the last that it needed, but it was no longer possible",
            };
            format!("vote for proposal {proposal}{verdict}: {}", of_action(action, names))
        }
        Event::Withdraw { proposal } => format!("withdraw the vote for proposal {proposal}"),
        Event::Suspend { client } => format!("suspend {}", names.label(*client)),
        Event::Announce { successor } => format!("announce the change {successor}"),
        Event::Switch { successor } => format!("switch to the change {successor}"),
    }
}

/// The word for a deletion.
pub(super) fn deletion(is_expiry: bool) -> &'static str {
    if is_expiry { "expire" } else { "delete" }
}

/// How a key has gone with its lease, and who has caused that.
pub(super) fn lease_end(LeaseEnd { granted_by, attached_by, revoked_by }: LeaseEnd, names: &Names) -> String {
    let causes = [("attached", attached_by), ("granted", granted_by), ("revoked", revoked_by)].into_iter();
    let causes: Vec<_> = causes.filter_map(|(verb, by)| Some(format!(", {verb} by {}", names.label(by?)))).collect();
    format!("lease {}{}", if revoked_by.is_some() { "ended" } else { "expired" }, causes.concat())
}

/// The clients behind the end of a lease, as fields of JSON. A revocation counts as a deletion there.
pub(super) fn lease_end_fields(LeaseEnd { granted_by, attached_by, revoked_by }: LeaseEnd, names: &Names) -> Value {
    let client =
        |by: Option<ClientId>| by.map(|by| json!({ "client": names.label(by), "key": hex::encode(by.as_bytes()) }));
    let [granted, attached, revoked] = [granted_by, attached_by, revoked_by].map(client);
    let kind = deletion(revoked_by.is_none());
    json!({ "kind": kind, "granted_by": granted, "attached_by": attached, "revoked_by": revoked })
}

fn of_action(action: &Action, names: &Names) -> String {
    let allowed = |rights| Some(review::rights(rights).join("; ")).filter(|it| !it.is_empty()).unwrap_or("none".into());
    match action {
        Action::Register { name, rights, .. } => {
            format!("register {} with the rights: {}", label(name), allowed(rights))
        }
        Action::Grant { client, rights } => format!("give {} the rights: {}", names.label(*client), allowed(rights)),
        Action::Budget { client, change } => format!("give {} {}", names.label(*client), budgets(*change)),
        Action::Revoke { client } => format!("revoke {}", names.label(*client)),
        Action::Resume { client } => format!("resume {}", names.label(*client)),
        Action::Renew { operator } => format!("renew the suspension of {}", label(operator)),
        Action::Execute { operations } => of_store(operations, names, "its proposer").unwrap_or(UNRECORDED.to_owned()),
    }
}

/// The fields of the event in JSON.
pub(super) fn fields(event: &Event, has_cause: bool, names: &Names) -> Value {
    match event {
        Event::Put { key, digest, bytes, .. } => {
            json!({ "kind": "put", "key": Text(key), "bytes": bytes, "digest": hex::encode(digest.0) })
        }
        Event::Delete { key } => json!({ "kind": deletion(has_cause), "key": Text(key) }),
        Event::LeaseEnd { key, causes } => {
            let mut fields = lease_end_fields(*causes, names);
            fields["key"] = json!(Text(key));
            fields
        }
        Event::Setting { action, subject } => json!({ "kind": action, "subject": Text(subject) }),
        Event::Call { operation, bytes } => json!({ "kind": "call", "operation": Text(operation), "bytes": bytes }),
        Event::Vote { proposal, action, verdict } => {
            let verdict = format!("{verdict:?}").to_lowercase();
            json!({ "kind": "vote", "proposal": proposal, "action": of_action(action, names), "verdict": verdict })
        }
        Event::Withdraw { proposal } => json!({ "kind": "withdraw", "proposal": proposal }),
        Event::Suspend { client } => {
            json!({ "kind": "suspend", "subject": hex::encode(client.as_bytes()), "subject_name": names.name(*client) })
        }
        Event::Announce { successor } => json!({ "kind": "announce", "subject": hex::encode(successor.0) }),
        Event::Switch { successor } => json!({ "kind": "switch", "subject": hex::encode(successor.0) }),
    }
}
