//! Describes how two states differ, in the terms of their service. Neither state needs to be trusted.

use crate::output::{self, Layout, Text};
use bytes::Bytes;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use synod_etcd::inspect;
use synod_kernel::Digest;
use synod_state::map::Snapshot;
use synod_state::{Space, service_key};
use synod_stores::name::Store;

/// How many differences are shown by default.
pub(crate) const USUAL_LIMIT: usize = 10;
/// Bytes of a value that are shown as text, and how many of them come before the first difference.
const SHOWN_BYTES: usize = 40;
const CONTEXT_BYTES: usize = 8;

/// The kinds of entries that are shown after the keys of clients. Any change of a key also changes some others, so
/// those are shown only if nothing else differs.
const MEANINGFUL: [&str; 6] = [ENTRY, GOVERNANCE, "lease", "user", "role", "the state of authentication"];
const ENTRY: &str = "entry";
const GOVERNANCE: &str = "record of clients and changes";

/// The first differences.
pub(crate) struct Differences {
    first: Vec<Difference>,
    /// How many entries of the map differ.
    entries: usize,
    /// Whether the states are those of a store, and all keys of its clients are the same.
    have_same_keys: bool,
}

struct Difference {
    kind: &'static str,
    key: Bytes,
    sides: [Option<Side>; 2],
}

#[derive(PartialEq, Eq)]
struct Side {
    value: Bytes,
    /// What else the store knows of the key.
    about: String,
}

impl Differences {
    /// `store` is none for somebody's own service.
    pub(crate) fn between(store: Option<Store>, states: [&Snapshot; 2], limit: usize) -> Self {
        let mut keys = BTreeSet::new();
        let mut others = Vec::new();
        let mut bookkeeping = Vec::new();
        let mut entries = 0;
        let mut have_same_keys = store.is_some();
        for (entry, _) in states[0].diff(states[1]) {
            let entry = &entry[..];
            let values = states.map(|state| state.map().value(entry));
            let values = values.each_ref().map(Option::as_deref);
            entries += 1;
            let named = values.into_iter().flatten().filter_map(|value| key_of(store?, service_key(entry)?, value));
            let changed: Vec<Bytes> = named.filter(|key| is_changed(current(store, states, key))).collect();
            let (kind, key) = kind_of(store, entry);
            let list = if MEANINGFUL.contains(&kind) { &mut others } else { &mut bookkeeping };
            if changed.is_empty() && list.len() < limit {
                let sides = values.map(|value| Some(Side::of(kind, value?)));
                list.push(Difference { kind, key: Bytes::copy_from_slice(key), sides });
            }
            have_same_keys &= changed.is_empty();
            keys.extend(changed);
            while keys.len() > limit {
                keys.pop_last();
            }
        }
        let keys = keys.into_iter().map(|key| Difference { kind: "key", sides: current(store, states, &key), key });
        let first: Vec<Difference> = keys.chain(others).take(limit).collect();
        Self { first: if first.is_empty() { bookkeeping } else { first }, entries, have_same_keys }
    }

    /// Only the keys, if any differ. Other records of a first state follow from its revision, and would mislead.
    pub(crate) fn keys_if_any(mut self) -> Self {
        if self.first.iter().any(|difference| difference.kind == "key") {
            self.first.retain(|difference| difference.kind == "key");
        }
        self
    }

    /// For people. The sides have these names.
    pub(crate) fn text(&self, names: [&str; 2]) -> String {
        let width = names[0].len().max(names[1].len()) + 1;
        let mut text = String::new();
        for Difference { kind, key, sides } in &self.first {
            text += format!("\n{kind} {}", if key.is_empty() { String::new() } else { quoted(key) }).trim_end();
            let [one, other] = sides.each_ref().map(|side| side.as_ref().map_or(&[][..], |side| &side.value));
            let equal = one.iter().zip(other).take_while(|(one, other)| one == other).count();
            let from = if one == other || equal < SHOWN_BYTES / 2 { 0 } else { equal - CONTEXT_BYTES };
            for (name, side) in names.iter().zip(sides) {
                let value = side.as_ref().map_or("absent".to_owned(), |side| excerpt(&side.value, from));
                text += &format!("\n  {:width$} {value}", format!("{name}:"));
                if let Some(Side { about, .. }) = side.as_ref().filter(|side| !side.about.is_empty()) {
                    text += &format!("\n  {:width$} {about}", "");
                }
            }
            text += "\n";
        }
        if self.entries > 0 {
            let keys = if self.have_same_keys { "All keys have the same values and revisions.\n" } else { "" };
            text += &format!("\n{keys}Entries that differ, with history and internal records: {}.\n", self.entries);
        }
        text
    }

    /// Adds them to a report.
    pub(crate) fn add_to(&self, report: &mut Value) {
        let side = |side: &Option<Side>| side.as_ref().map(|it| json!({ "value": Text(&it.value), "about": it.about }));
        let one = |difference: &Difference| {
            let Difference { kind, key, sides: [left, right] } = difference;
            json!({ "kind": kind, "key": Text(key), "left": side(left), "right": side(right) })
        };
        report["entries"] = json!(self.entries);
        report["differences"] = self.first.iter().map(one).collect();
    }
}

impl Side {
    /// The record of a user has the hash of a password, which does not belong on a screen.
    fn of(kind: &str, value: &Bytes) -> Self {
        let hidden = || format!("a record with the digest {}", Digest::of("synod shown user v1", value)).into();
        Self { value: if kind == "user" { hidden() } else { value.clone() }, about: String::new() }
    }
}

fn is_changed([one, other]: [Option<Side>; 2]) -> bool {
    one != other
}

/// The key of a client that an entry of a store is about.
fn key_of(store: Store, entry: &[u8], value: &Bytes) -> Option<Bytes> {
    match store {
        Store::KeyValue => entry.strip_prefix(&[1]).map(Bytes::copy_from_slice),
        Store::Etcd => inspect::key_of(entry, value),
    }
}

/// What a client's key has on both sides.
fn current(store: Option<Store>, states: [&Snapshot; 2], key: &[u8]) -> [Option<Side>; 2] {
    states.map(|state| {
        let mut map = state.to_map();
        let space = Space::new(&mut map);
        let (value, about) = match store? {
            Store::KeyValue => synod_kv::inspect(&space, key).map(|kv| {
                (
                    kv.value,
                    format!("revision {}, created {}, version {}", kv.mod_revision, kv.create_revision, kv.version),
                )
            }),
            Store::Etcd => inspect::current(&space, key).map(|kv| {
                let lease = if kv.lease.get() == 0 { String::new() } else { format!(", lease {:x}", kv.lease.get()) };
                let written = kv.mod_revision.get();
                let created = kv.create_revision.get();
                let version = kv.version.get();
                (kv.value, format!("revision {written}, created {created}, version {version}{lease}"))
            }),
        }?;
        Some(Side { value, about })
    })
}

/// What kind of entry of the map this is, and what tells it from others of its kind.
fn kind_of(store: Option<Store>, entry: &[u8]) -> (&'static str, &[u8]) {
    match (store, service_key(entry), entry) {
        (Some(Store::Etcd), Some(key), _) => inspect::kind_of(key).unwrap_or((ENTRY, key)),
        (Some(Store::KeyValue), Some([0]), _) => ("the store's revision", &[]),
        (_, Some(key), _) => (ENTRY, key),
        (_, None, [_, ..4, rest @ ..]) => ("record of a session", rest),
        (_, None, _) => (GOVERNANCE, entry),
    }
}

/// A part of a value, from a byte on.
fn excerpt(value: &[u8], from: usize) -> String {
    let bytes = if is_text(value) { SHOWN_BYTES } else { SHOWN_BYTES / 2 };
    let end = value.len().min(from + bytes);
    let part =
        if is_text(value) { quoted_text(&value[from..end]) } else { format!("0x{}", hex::encode(&value[from..end])) };
    if end - from == value.len() { part } else { format!("{part} (bytes {from} to {end} of {})", value.len()) }
}

fn quoted(bytes: &[u8]) -> String {
    if is_text(bytes) { quoted_text(bytes) } else { format!("0x{}", hex::encode(bytes)) }
}

fn quoted_text(bytes: &[u8]) -> String {
    format!("`{}`", output::escaped(bytes, Layout::Cell))
}

/// Whether most of the bytes are letters. Kubernetes and many services mix letters with a few other bytes.
fn is_text(bytes: &[u8]) -> bool {
    let letters = bytes.utf8_chunks().flat_map(|chunk| chunk.valid().chars()).filter(|letter| !letter.is_control());
    3 * letters.map(char::len_utf8).sum::<usize>() >= 2 * bytes.len()
}
