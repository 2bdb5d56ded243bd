//! A client pays only for what it sends, and gets its room back when its history expires.

use crate::cluster::{BUDGET, Cluster, HONEST, OTHER, RETENTION, THIEF, text, undo_of};
use crate::governed::id;
use crate::joint::CLOCKS;
use synod_etcd::history::HistoryRequest;
use synod_etcd::{LeaseId, PutRequest, Revision};
use synod_governance::SystemOperation;
use synod_governance::audit::{OPERATORS, SERVICE_STEP};
use synod_kernel::Encode;
use synod_testkit::chooser::{Chooser, Seeded};

pub(crate) const CLIENTS: [u8; 3] = [HONEST, THIEF, OTHER];

/// Has a random client make a random change, and returns that client.
pub(crate) fn change_something(it: &mut Cluster, dice: &mut Seeded) -> u8 {
    let mut below = |count| dice.choose("change", count);
    let (client, key, lease) = (CLIENTS[below(3)], format!("key-{}", below(6)), 1 + below(3) as i64);
    // Most values have enough in common to become deltas.
    let value = format!("{}{client}-{}", "x".repeat(below(300)), below(1000));
    let keeping = |ignore_value, ignore_lease| {
        let (value, lease) = if ignore_value { ("", lease) } else { (&value[..], 0) };
        PutRequest {
            key: text(&key),
            value: text(value),
            lease: LeaseId::new(lease),
            ignore_value,
            ignore_lease,
            prev_kv: false,
        }
    };
    match below(10) {
        0 => it.grant(client, lease),
        1 => it.revoke(client, lease),
        2 | 3 => _ = it.delete(client, &key),
        4 | 5 => _ = it.put_with(client, &key, &value, lease),
        6 => _ = it.write(client, keeping(true, false)),
        7 => _ = it.write(client, keeping(false, true)),
        _ => _ = it.put(client, &key, &value),
    }
    client
}

#[test]
fn a_producer_cannot_use_up_the_budget_of_a_consumer() {
    let (mut it, job) = (Cluster::of_edition(), "x".repeat(10_000));
    let mut produced = 0;
    while it.put(THIEF, "job", &job) {
        assert!(it.delete(HONEST, "job"));
        produced += job.len() as u64;
    }
    assert!(produced <= BUDGET.live_bytes + BUDGET.history_bytes + 10_000, "{produced}");
    assert_eq!(it.usage(HONEST).history.used_bytes, 0);
    assert_eq!(it.usage(THIEF).displacer.unwrap().name, HONEST.to_string());
}

#[test]
fn an_undo_is_not_named_as_the_cause_of_a_full_budget() {
    let (mut it, value) = (Cluster::of_edition(), "x".repeat(10_000));
    while it.put(THIEF, "junk", &value) {}
    it.undo(undo_of(id(THIEF), 1));
    assert_eq!(it.usage(THIEF).displacer, None);
}

#[test]
fn no_change_of_one_client_brings_another_closer_to_its_budgets() {
    for seed in 0..10 {
        let (mut it, mut dice) = (Cluster::of_edition(), Seeded::new(seed));
        let used = |it: &Cluster| CLIENTS.map(|client| it.usage(client).budgets().map(|(_, budget)| budget.used_bytes));
        for _ in 0..150 {
            let (before, sender) = (used(&it), change_something(&mut it, &mut dice));
            for ((client, before), after) in CLIENTS.into_iter().zip(before).zip(used(&it)) {
                assert!(client == sender || after[0] <= before[0] && after[1] <= before[1], "seed {seed}");
            }
        }
    }
}

#[test]
fn a_client_at_its_budget_can_delete_and_is_free_again_without_a_compaction() {
    let (mut it, value) = (Cluster::of_edition(), "x".repeat(10_000));
    it.grant(HONEST, 7);
    it.put(HONEST, "other", "");
    while it.put(HONEST, "key", &value) {}
    assert!(it.delete(HONEST, "other"));
    it.revoke(HONEST, 7);
    assert!(it.leases().is_empty());
    it.pass(RETENTION - 60);
    assert!(!it.put(HONEST, "key", "") && it.contents_at(2).is_some());
    it.pass(200);
    assert_eq!((it.usage(HONEST).history.used_bytes, it.contents_at(2)), (0, None));
    assert_eq!(it.get("key"), Some(value));
    assert!(it.put(HONEST, "key", ""));
}

#[test]
fn the_adoption_of_the_edition_frees_a_client_whose_expired_history_nobody_has_compacted() {
    let (mut it, value) = (Cluster::before_edition(5000), "x".repeat(10_000));
    while it.put(HONEST, "key", &value) {}
    for now_ms in [0, 1000 * RETENTION] {
        let report = SystemOperation::Report { records: u64::MAX, now_ms };
        CLOCKS.iter().for_each(|clock| drop(it.answer(*clock, &report)));
    }
    assert!(!it.put(HONEST, "key", ""));
    let mut it = it.adopt_edition();
    it.finish_work();
    assert!(it.put(HONEST, "key", ""));
}

#[test]
fn a_long_key_from_before_the_edition_costs_its_writer_no_more_once_another_client_has_deleted_it() {
    let (mut it, key) = (Cluster::before_edition(5000), "k".repeat(1000));
    it.put(HONEST, &key, "");
    let mut it = it.adopt_edition();
    let charged = |it: &Cluster| it.service.audit_log().account(id(HONEST)).map(|it| it.live_bytes + it.history_bytes);
    let before = charged(&it);
    assert!(it.delete(THIEF, &key) && charged(&it) <= before);
}

#[test]
fn an_undo_gives_a_client_back_the_room_that_it_has_spent_on_mending_a_theft() {
    let (mut it, value) = (Cluster::of_edition(), "x".repeat(10_000));
    while it.put(HONEST, "key", &value) {
        it.delete(THIEF, "key");
    }
    assert_eq!(it.usage(HONEST).displacer.unwrap().name, "thief");
    it.undo(undo_of(id(THIEF), 1));
    assert_eq!((it.usage(HONEST).history.used_bytes, it.get("key")), (0, Some(value.clone())));
    it.put(HONEST, "key", &value);
    it.delete(THIEF, "key");
    it.pass(RETENTION + 200);
    for client in [id(HONEST), id(THIEF), OPERATORS] {
        assert_eq!(it.service.audit_log().account(client), None);
    }
}

#[test]
fn every_charge_is_refunded_across_the_adoption_of_the_edition_undos_and_erasures() {
    for seed in 0..20 {
        let (mut it, mut dice) = (Cluster::before_edition(3), Seeded::new(seed));
        let mut states = vec![(it.revision(), it.contents_at(0))];
        let mut write = |it: &mut Cluster| {
            for _ in 0..40 {
                change_something(it, &mut dice);
                states.push((it.revision(), it.contents_at(0)));
            }
        };
        write(&mut it);
        it.put(HONEST, "secret", "old layout");
        let (secret, mut it) = (it.revision(), it.adopt_edition());
        it.put(OTHER, "secret", "new layout");
        write(&mut it);
        it.undo(undo_of(id(THIEF), 1));
        for (revision, contents) in states.iter().filter(|(revision, _)| *revision != secret) {
            assert_eq!(it.contents_at(*revision), *contents, "seed {seed}, revision {revision}");
        }
        it.delete(THIEF, "secret");
        for revision in [secret, secret + 1].map(Revision::new) {
            it.order(HistoryRequest::Erase { key: text("secret"), revision });
        }
        (0..6).for_each(|key| assert!(it.delete(OTHER, &format!("key-{key}"))));
        (1..=3).for_each(|lease| it.revoke(OTHER, lease));
        it.pass(RETENTION + 200);
        for client in CLIENTS.map(id).into_iter().chain([OPERATORS]) {
            assert_eq!(it.service.audit_log().account(client), None, "seed {seed}");
        }
        let state = it.service.seal();
        assert!(state.map().scan(&[1, 1], Some(&[1, 5])).next().is_none(), "seed {seed}: a change is left");
    }
}

#[test]
fn a_put_with_a_request_of_its_own_takes_about_270_bytes_besides_its_value_and_is_charged_as_much() {
    // So short a value never becomes a delta.
    let mut it = Cluster::of_edition();
    let value = "x".repeat(10);
    let mut bytes_after = |puts| {
        (0..puts).for_each(|_| assert!(it.put(HONEST, "bench-00000001", &value)));
        let state = it.service.seal();
        let history = state.map().scan(&[0, 16], None).map(|(key, value)| (key.len() + value.len()) as u64);
        [history.sum::<u64>(), it.usage(HONEST).history.used_bytes]
    };
    let (before, after) = (bytes_after(100), bytes_after(100));
    let [stored, charged] = [0, 1].map(|at| (after[at] - before[at]) / 100 - value.len() as u64);
    assert!(stored <= charged && charged <= 270, "{stored} bytes are stored, and {charged} charged");
}

#[test]
fn the_step_that_governance_asks_for_is_that_of_the_store() {
    assert_eq!(HistoryRequest::Step.to_bytes(), SERVICE_STEP);
}
