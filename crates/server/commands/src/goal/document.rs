//! A cluster's file as it is written. An unknown key is an error, so that a typing error never takes a right away.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::Not;
use toml::Spanned;

/// A table whose keys know where they stand in the file.
pub(super) type Named<T> = BTreeMap<Spanned<String>, T>;

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Document {
    pub(super) restore: Option<RestoreTable>,
    #[serde(default)]
    pub(super) terms: Named<toml::Value>,
    pub(super) operators: Named<OperatorTable>,
    #[serde(default)]
    pub(super) clients: Named<ClientTable>,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields, expecting = "a table")]
pub(super) struct RestoreTable {
    pub(super) time: Spanned<toml::value::Datetime>,
    pub(super) first_revision: Option<u64>,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields, expecting = "a table with a card or a fingerprint")]
pub(super) struct OperatorTable {
    pub(super) card: Option<Spanned<String>>,
    pub(super) fingerprint: Option<Spanned<String>>,
    pub(super) replicas: Option<Vec<Spanned<ReplicaTable>>>,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields, expecting = "a table with a card or a fingerprint")]
pub(super) struct ReplicaTable {
    pub(super) card: Option<Spanned<String>>,
    pub(super) fingerprint: Option<Spanned<String>>,
    pub(super) address: Option<Spanned<String>>,
}

#[derive(Default, Deserialize, Serialize)]
#[serde(default, deny_unknown_fields, expecting = "a table with a card or a fingerprint")]
pub(super) struct ClientTable {
    pub(super) card: Option<Spanned<String>>,
    pub(super) fingerprint: Option<Spanned<String>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) read: Vec<Prefix>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) write: Vec<Prefix>,
    #[serde(skip_serializing_if = "Not::not")]
    pub(super) snapshots: bool,
    #[serde(skip_serializing_if = "Not::not")]
    pub(super) users: bool,
    #[serde(skip_serializing_if = "Not::not")]
    pub(super) logins: bool,
    pub(super) account: Option<Spanned<String>>,
    pub(super) live_budget: Option<Spanned<String>>,
    pub(super) history_budget: Option<Spanned<String>>,
    pub(super) stolen_after: Option<Spanned<i64>>,
    #[serde(skip_serializing_if = "Not::not")]
    pub(super) overwrite_conflicts: bool,
    #[serde(skip_serializing_if = "Not::not")]
    pub(super) suspended: bool,
}

/// A prefix that is no UTF-8 is a list of numbers.
#[derive(Deserialize, Serialize)]
#[serde(untagged, expecting = "a prefix is a text in quotes")]
pub(super) enum Prefix {
    Text(String),
    Bytes(Vec<u8>),
}

impl From<&Bytes> for Prefix {
    fn from(bytes: &Bytes) -> Self {
        String::from_utf8(bytes.to_vec()).map_or_else(|_| Self::Bytes(bytes.to_vec()), Self::Text)
    }
}

impl From<&Prefix> for Bytes {
    fn from(prefix: &Prefix) -> Self {
        match prefix {
            Prefix::Text(text) => text.clone().into(),
            Prefix::Bytes(bytes) => bytes.clone().into(),
        }
    }
}

/// A value that is to be written, and so stands nowhere yet.
pub(super) fn unplaced<T>(value: T) -> Spanned<T> {
    Spanned::new(0..0, value)
}
