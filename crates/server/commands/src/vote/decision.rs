//! What has come of a proposal or a vote, in the form that `--json` prints.

use super::words::Open;
use crate::ceremony::json::{client, rights};
use crate::ceremony::text::say;
use crate::failure::Failure;
use crate::output::Text;
use crate::undo::Preview;
use crate::undo::erasure::Erasure;
use bytes::Bytes;
use serde::Serialize;
use serde_json::{Value, json};
use std::fmt::Display;
use synod_etcd::history::{HistoryRequest, Reach, Undo};
use synod_etcd::{AlarmKind, AlarmRequest, AuthRequest, Operation, Request};
use synod_governance::Action;
use synod_kernel::ClientId;
use synod_kernel::descriptor::ClientEntry;

/// What a command has achieved.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Outcome {
    /// The action was carried out.
    Done,
    /// The proposal waits for further votes.
    Pending,
    /// There was nothing to do.
    Unchanged,
    /// The action was only shown.
    Reviewed,
    /// The vote was taken back.
    Withdrawn,
}

/// The report of a command that proposes, votes or administers.
#[derive(Serialize)]
pub(crate) struct Decision {
    pub(crate) outcome: Outcome,
    /// The action that was proposed or voted on.
    pub(crate) action: Option<Value>,
    /// What `vote --digest` takes: it stands for the action and for the state from which the action starts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) digest: Option<String>,
    /// The proposal with its votes, if it waits.
    pub(crate) proposal: Option<Open>,
    /// The rights of the client that the action concerns, when the command looked and afterwards.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) effect: Option<Value>,
    /// What an undo was going to change when the command looked.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) preview: Option<Preview>,
    /// What an undo or an erasure has done.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) result: Option<Value>,
    /// The password that `auth reset-root` has chosen.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) password: Option<String>,
    /// The store's answer to each operation that was carried out.
    #[serde(skip)]
    pub(crate) answers: Vec<Bytes>,
}

impl Decision {
    pub(crate) fn new(outcome: Outcome) -> Self {
        Self {
            outcome,
            action: None,
            digest: None,
            proposal: None,
            effect: None,
            preview: None,
            result: None,
            password: None,
            answers: Vec::new(),
        }
    }

    /// Adds the action that the decision is about.
    pub(crate) fn about(self, action: &Action) -> Self {
        Self { action: Some(describe(action)), ..self }
    }

    /// Prints a sentence if the action was carried out.
    pub(crate) fn say_if_done(self, sentence: impl Display) -> Result<Self, Failure> {
        if self.outcome == Outcome::Done {
            say(sentence)?;
        }
        Ok(self)
    }
}

/// An action for a program that decides on its vote. Changes of users have only the kind `other`.
pub(crate) fn describe(action: &Action) -> Value {
    match action {
        Action::Register { name, keys, rights: given } => {
            let entry = ClientEntry { name: name.clone(), key: keys[0].key, transport_key: keys[1].key };
            json!({ "kind": "register", "client": client(&entry), "rights": rights(given) })
        }
        Action::Grant { client, rights: given } => {
            json!({ "kind": "grant", "client": by_key(*client), "rights": rights(given) })
        }
        Action::Budget { client, change } => json!({
            "kind": "budget",
            "client": by_key(*client),
            "live_budget": change.live_bytes,
            "history_budget": change.history_bytes,
        }),
        Action::Revoke { client } => json!({ "kind": "revoke", "client": by_key(*client) }),
        Action::Resume { client } => json!({ "kind": "resume", "client": by_key(*client) }),
        Action::Renew { operator } => json!({ "kind": "renew-suspension", "operator": operator }),
        Action::Execute { operations } => {
            of_history(operations).or_else(|| of_switch(operations)).unwrap_or_else(|| json!({ "kind": "other" }))
        }
    }
}

/// An undo or an erasure. None if further operations come with it, which its description would hide.
fn of_history(operations: &[Bytes]) -> Option<Value> {
    if let Some(erasure) = Erasure::of(operations) {
        return Some(erasure.to_json());
    }
    let [operation] = operations else { return None };
    let request = HistoryRequest::parse(operation)?;
    let (Undo { to, until, prefix, client, overwrites, drops_leases }, reach) = request.begins()?;
    Some(json!({
        "kind": "undo",
        "full": reach == Reach::Full,
        "to": to.get(),
        "until": until.map(synod_etcd::Revision::get),
        "prefix": Text(prefix),
        "client": client.map(by_key),
        "overwrite": overwrites,
        "without_leases": drops_leases,
    }))
}

/// A single operation that switches an alarm or the logins on or off.
fn of_switch(operations: &[Bytes]) -> Option<Value> {
    let [operation] = operations else { return None };
    let name = |kind| match kind {
        AlarmKind::NoSpace => "nospace",
        AlarmKind::Corrupt => "corrupt",
    };
    Some(match Request::parse(operation).ok().filter(|request| request.caller.is_none())?.operation {
        Operation::Alarm(AlarmRequest::Raise(alarm)) => json!({ "kind": "raise-alarm", "alarm": name(alarm.kind) }),
        Operation::Alarm(AlarmRequest::Disarm(alarm)) => json!({ "kind": "disarm-alarm", "alarm": name(alarm.kind) }),
        Operation::Auth(AuthRequest::Enable) => json!({ "kind": "enable-auth" }),
        Operation::Auth(AuthRequest::Disable) => json!({ "kind": "disable-auth" }),
        _ => return None,
    })
}

fn by_key(client: ClientId) -> Value {
    json!({ "key": hex::encode(client.as_bytes()) })
}
