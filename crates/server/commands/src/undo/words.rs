//! Says what an undo is to do, and what it has done.

use crate::ceremony::names::Names;
use crate::ceremony::text::{command, quoted};
use crate::output::Text;
use crate::snapshot::summary::counted;
use serde_json::{Map, Value, json};
use synod_etcd::history::{Effect, HistoryRequest, Progress, Undo};
use synod_governance::audit::OPERATORS;

/// The key of an effect in JSON, and what it means.
pub(super) fn effect(effect: Effect) -> (&'static str, &'static str) {
    match effect {
        Effect::Restore => ("restored", "keys that get an earlier value back"),
        Effect::Delete => ("deleted", "keys that are deleted, because they did not exist"),
        Effect::LeaseEnded => ("lease_ended", "keys that go or stay away, because their earlier lease has ended"),
        Effect::Erased => ("erased", "keys that stay as they are, because their earlier value was erased"),
        Effect::Conflict => ("conflicts", "conflicts, which somebody else has written or deleted since"),
        Effect::Setting => ("settings", "changes of users, roles and encryption to reverse, unless changed since"),
        Effect::EndLease => ("ended_leases", "leases of that client that are revoked"),
        Effect::KeepLease => ("kept_leases", "leases of that client that STAY, because other keys depend on them"),
        Effect::KeepAttachment => {
            ("kept_attachments", "conflicts that STAY on a lease that an undone put has given them")
        }
    }
}

/// All that an undo does; none for any other request.
pub(crate) fn phrase(request: &HistoryRequest, names: &Names) -> Option<String> {
    match request {
        HistoryRequest::Undo(undo) => Some(format!("undo {}", changes(undo, names))),
        HistoryRequest::FullUndo(undo) => {
            Some(format!("undo {}; this reaches back to the first write of each key", changes(undo, names)))
        }
        _ => None,
    }
}

fn changes(Undo { to, until, prefix, client, overwrites, drops_leases }: &Undo, names: &Names) -> String {
    let keys =
        if prefix.is_empty() { "all keys".to_owned() } else { format!("the keys that begin with {}", quoted(prefix)) };
    let what = match client.map(|client| names.identify(client) + ",") {
        Some(_) if *client == Some(OPERATORS) && prefix.is_empty() => {
            "what undos and votes have done to keys, users and roles".to_owned()
        }
        Some(_) if *client == Some(OPERATORS) => format!("what undos have done to {keys}"),
        Some(name) if prefix.is_empty() => format!("everything that the client {name} has done"),
        Some(name) => format!("what the client {name} has done to {keys}"),
        None => format!("what ANY client has done to {keys}"),
    };
    let until = until.map(|until| format!(" and up to revision {until}")).unwrap_or_default();
    let conflicts = if *overwrites { "OVERWRITING" } else { "keeping" };
    let leases = if *drops_leases { "bringing back" } else { "leaving out" };
    format!("{what} after revision {to}{until}, {conflicts} later changes, and {leases} keys whose lease has ended")
}

pub(crate) fn progress_text(Progress { undo, counts, is_finished, .. }: &Progress, names: &Names) -> String {
    let effects = Effect::ALL.into_iter().zip(counts).filter(|(_, count)| **count > 0);
    let meaning = |it| {
        if it == Effect::Setting { "changes of users, roles and encryption that are reversed" } else { effect(it).1 }
    };
    let lines: String = effects.map(|(it, count)| format!("\n  {}: {count}", meaning(it))).collect();
    let state = if *is_finished { "The last undo has ended" } else { "An undo IS RUNNING" };
    let lines = if lines.is_empty() { " It has found nothing to change.".to_owned() } else { lines };
    format!("{state}. Its task: to take back {}.{lines}", changes(undo, names))
}

/// What an operator has to know about an undo that the command cannot follow any further.
pub(super) fn unobserved(Progress { counts, is_finished, begun, .. }: &Progress) -> String {
    let keys = counted(counts.iter().sum(), "key", "keys");
    let state = if *is_finished {
        format!("the undo WAS CARRIED OUT, and has dealt with {keys}")
    } else {
        format!("the undo HAS BEGUN, and has dealt with at least {keys}. It goes on by itself when enough replicas run")
    };
    format!(
        "{state}, so do not propose it again. `synod audit status` shows how far it has come. Once it has ended, this \
         takes it back, together with what later undos and votes have done to keys, users and roles:\n{}",
        command(format_args!("undo --to {begun} --client '(operators)' --dir FOLDER"))
    )
}

pub(crate) fn progress_json(Progress { undo, counts, is_finished, begun }: &Progress, names: &Names) -> Value {
    let counts: Map<_, _> =
        Effect::ALL.into_iter().zip(counts).map(|(it, n)| (effect(it).0.into(), json!(n))).collect();
    json!({
        "to": undo.to.get(),
        "until": undo.until.map(|until| until.get()),
        "prefix": Text(&undo.prefix),
        "client": undo.client.and_then(|client| names.name(client)),
        "client_key": undo.client.map(|client| hex::encode(client.as_bytes())),
        "begun": begun.get(),
        "finished": is_finished,
        "counts": counts,
    })
}
