//! The two promises of an undo, for arbitrary histories of three clients.
//!
//! The model knows nothing of authors, causes or links. It has only the contents of the store after each request, and
//! who has sent that request.

use crate::budgets::change_something;
use crate::cluster::{Cluster, HONEST, THIEF, text, undo_of};
use crate::governed::id;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use synod_etcd::history::{Effect, HistoryAnswer, HistoryRequest, Reach, Undo};
use synod_etcd::{Answer, KeyRange, KeyValue, Level, Operation, RangeRequest, Revision};
use synod_testkit::chooser::{Chooser, Seeded};

const SEEDS: u64 = 150;

type Contents = BTreeMap<Bytes, KeyValue>;

/// A history after the revision to go back to.
struct History {
    cluster: Cluster,
    good_revision: i64,
    good: Contents,
    /// For each key that the thief has changed, the value that it had before the thief's first change.
    before_thief: BTreeMap<Bytes, Option<Bytes>>,
    /// The keys that have gone with a lease. That may be the work of the thief, whoever has sent the request.
    gone_with_lease: BTreeSet<Bytes>,
}

fn contents(it: &mut Cluster) -> Contents {
    let range = KeyRange { key: text("\0"), range_end: text("\0") };
    let Answer::Range(all) = it.run(HONEST, Operation::Range(RangeRequest { range, ..Default::default() })) else {
        panic!()
    };
    all.kvs.into_iter().map(|kv| (kv.key.clone(), kv)).collect()
}

fn value(contents: &Contents, key: &Bytes) -> Option<Bytes> {
    contents.get(key).map(|kv| kv.value.clone())
}

fn history(seed: u64) -> History {
    let mut dice = Seeded::new(seed);
    // With small steps, an undo stops and goes on amid the changes of a key.
    let mut cluster = Cluster::before_edition([1, 2, 3, 5000][dice.choose("step", 4)]).adopt_edition();
    for _ in 0..dice.choose("earlier changes", 20) {
        change_something(&mut cluster, &mut dice);
    }
    let good_revision = cluster.revision();
    let good = contents(&mut cluster);
    let mut before_thief = BTreeMap::new();
    let mut gone_with_lease = BTreeSet::new();
    for _ in 0..dice.choose("later changes", 60) {
        let (before, leases) = (contents(&mut cluster), cluster.leases().len());
        let client = change_something(&mut cluster, &mut dice);
        let after = contents(&mut cluster);
        let has_lease_ended = cluster.leases().len() < leases;
        for key in before.keys().chain(after.keys()).filter(|key| before.get(*key) != after.get(*key)) {
            if has_lease_ended && !before_thief.contains_key(key) {
                gone_with_lease.insert(key.clone());
            }
            if client == THIEF {
                before_thief.entry(key.clone()).or_insert(value(&before, key));
            }
        }
    }
    History { cluster, good_revision, good, before_thief, gone_with_lease }
}

fn is_listed(lines: &[(Effect, Bytes)], key: &Bytes, effects: &[Effect]) -> bool {
    lines.iter().any(|(effect, subject)| subject == key && effects.contains(effect))
}

#[test]
fn an_undo_of_everything_is_exact_except_for_the_keys_whose_lease_it_names_as_ended() {
    let mut exceptions = 0;
    for seed in 0..SEEDS {
        let History { mut cluster, good_revision, good, .. } = history(seed);
        let lines = cluster.undo(Undo { client: None, ..undo_of(id(THIEF), good_revision) });
        let after = contents(&mut cluster);
        for key in good.keys().chain(after.keys()) {
            let held = |contents: &Contents| contents.get(key).map(|kv| (kv.value.clone(), kv.lease));
            if is_listed(&lines, key, &[Effect::LeaseEnded]) {
                assert!(good[key].lease.get() != 0 && !after.contains_key(key), "seed {seed}, {key:?}");
                exceptions += 1;
            } else {
                assert_eq!(held(&after), held(&good), "seed {seed}, {key:?}");
            }
        }
    }
    assert!(exceptions > 0);
}

/// The keys of the thief that an undo neither gives their earlier value nor lists.
fn unaccounted(seed: u64, reach: Reach, overwrites: bool) -> Vec<Bytes> {
    let History { mut cluster, good_revision, before_thief, gone_with_lease, .. } = history(seed);
    let undo = Undo { overwrites, drops_leases: true, ..undo_of(id(THIEF), good_revision) };
    let lines = cluster.undo_with(undo, reach);
    let after = contents(&mut cluster);
    let mut unaccounted = Vec::new();
    for (key, earlier) in before_thief {
        let is_conflict = is_listed(&lines, &key, &[Effect::Conflict, Effect::KeepAttachment]);
        assert!(!(is_conflict && overwrites), "seed {seed}, {key:?}");
        // If the key had gone with a lease before, the undo may rightly go back further.
        if !is_conflict && value(&after, &key) != earlier && !gone_with_lease.contains(&key) {
            unaccounted.push(key);
        }
    }
    unaccounted
}

#[test]
fn a_full_undo_gives_each_key_of_its_client_the_value_from_before_its_first_write_or_lists_a_conflict() {
    for seed in 0..SEEDS {
        for overwrites in [false, true] {
            assert_eq!(unaccounted(seed, Reach::Full, overwrites), [""; 0], "seed {seed}, overwrites: {overwrites}");
        }
    }
    // The model can tell: an undo of only the newest changes breaks the promise.
    assert!((0..SEEDS).any(|seed| !unaccounted(seed, Reach::Newest, false).is_empty()));
}

#[test]
fn a_thief_cannot_hide_what_another_client_has_written_back() {
    for (overwrites, left) in [(false, "evil, running"), (true, "good")] {
        let mut it = Cluster::of_edition();
        it.put(HONEST, "shop", "good");
        let good = it.revision();
        for (client, value) in [(THIEF, "evil"), (HONEST, "evil, running"), (THIEF, "worse")] {
            it.put(client, "shop", value);
        }
        let lines = it.undo_with(Undo { overwrites, ..undo_of(id(THIEF), good) }, Reach::Full);
        assert_eq!(is_listed(&lines, &text("shop"), &[Effect::Conflict]), !overwrites);
        assert_eq!(it.get("shop").unwrap(), left);
    }
}

#[test]
fn a_thief_cannot_hide_the_loss_of_another_value_by_putting_the_first_one_back() {
    for (overwrites, left) in [(false, "newer"), (true, "good")] {
        let mut it = Cluster::of_edition();
        it.put(HONEST, "shop", "good");
        let good = it.revision();
        for (client, value) in [(THIEF, "evil"), (HONEST, "newer"), (THIEF, "good")] {
            it.put(client, "shop", value);
        }
        let lines = it.undo_with(Undo { overwrites, ..undo_of(id(THIEF), good) }, Reach::Full);
        assert_eq!(is_listed(&lines, &text("shop"), &[Effect::Conflict]), !overwrites);
        assert_eq!(it.get("shop").unwrap(), left);
    }
}

#[test]
fn a_full_undo_is_no_operation_below_level_3_or_without_the_edition() {
    let preview = HistoryRequest::FullPreview { undo: undo_of(id(THIEF), 1), from: None };
    let clusters = [Cluster::at_level(Level::LARGE_OPERATIONS, 5000).adopt_edition(), Cluster::before_edition(5000)];
    for mut it in clusters {
        let result = it.result(HONEST, &preview);
        assert_eq!(HistoryAnswer::parse(&result), None);
        assert_eq!(result, it.result(HONEST, &58_u32));
    }
    let answer = Cluster::of_edition().ask(preview);
    assert!(matches!(answer, HistoryAnswer::Preview { revision, .. } if revision == Revision::FIRST), "{answer:?}");
}
