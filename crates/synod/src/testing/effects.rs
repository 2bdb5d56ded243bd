//! What an operation has answered and written, and how two executions of it differ, in words.

use crate::collections::{readable_bytes, readable_key};
use bytes::Bytes;
use std::collections::BTreeMap;
use synod_state::map::MerkleMap;
use synod_state::service_key;

/// The new values of the keys that were changed.
pub(super) type Writes = BTreeMap<Bytes, Option<Bytes>>;

/// What one execution of an operation has done.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Effect {
    /// The operation with its client, in words.
    pub(super) operation: String,
    pub(super) result: Bytes,
    /// The result in words.
    pub(super) answer: String,
    pub(super) writes: Writes,
}

pub(super) fn writes(before: &MerkleMap, after: &MerkleMap) -> Writes {
    before.seal().diff(&after.seal()).collect()
}

impl Effect {
    /// Lines that say what differs between this execution and another one. `labels` say which is which.
    pub(super) fn difference(&self, other: &Self, labels: [&str; 2]) -> Option<String> {
        let answers = (self.result != other.result).then(|| both("the answer", labels, [&self.answer, &other.answer]));
        let lines: String = answers.into_iter().chain(difference([&self.writes, &other.writes], labels)).collect();
        (!lines.is_empty()).then(|| format!("\n  the operation: {}{lines}", self.operation))
    }
}

/// Lines that name the first key that two executions have written differently.
pub(super) fn difference(writes: [&Writes; 2], labels: [&str; 2]) -> Option<String> {
    let differing = writes.iter().flat_map(|it| it.keys()).filter(|key| writes[0].get(*key) != writes[1].get(*key));
    // The library's own entries, such as the count of bytes, differ only because of the service's.
    let is_of_library = |key: &[u8]| service_key(key).is_some_and(|key| key.starts_with(b"\0synod\0"));
    let key = differing.min_by_key(|key| (is_of_library(key), *key))?;
    let [first, second] = writes.map(|writes| match writes.get(key) {
        None => "unchanged".to_owned(),
        Some(None) => "removed".to_owned(),
        Some(Some(value)) => format!("encoded as {}", readable_bytes(value)),
    });
    Some(both(&readable_key(service_key(key).unwrap_or(key)), labels, [&first, &second]))
}

fn both(what: &str, [one, other]: [&str; 2], [first, second]: [&str; 2]) -> String {
    format!("\n  {what}\n    {one}: {first}\n    {other}: {second}")
}
