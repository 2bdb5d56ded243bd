//! The report of a range has every key that a store can have.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_kv::Revision;

#[test]
fn a_range_shows_keys_and_values_that_are_too_long_for_the_plain_store() {
    let (key, value) = ("k".repeat(synod_etcd::MAX_KEY_BYTES), "v".repeat(synod_kv::MAX_VALUE_BYTES + 1));
    let (create_revision, mod_revision) = (Revision::new(2), Revision::new(3));
    let entry = KeyValue { key: key.into(), value: value.into(), create_revision, mod_revision, version: 4 };
    let (expected, mut entries) = (serde_json::json!([EntryJson::new(&entry)]), Spool::default());
    entries.push(&Entry { kv: entry, has_lease: false }.to_bytes()).unwrap();
    let report = serde_json::to_value(Range { entries: &entries, more: false, revision: 3 }).unwrap();
    assert!(report["entries"] == expected);
}
