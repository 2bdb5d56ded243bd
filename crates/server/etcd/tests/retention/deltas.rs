//! A replaced value costs what its put has changed, and every reader gets what it would get from whole values.

use crate::budgets::CLIENTS;
use crate::cluster::{Cluster, HONEST, OTHER, RETENTION, THIEF, text, undo_of};
use crate::governed::id;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::Arc;
use synod_etcd::history::{Damage, Deed, HistoryAnswer, HistoryError, HistoryRequest, Reach, Undo};
use synod_etcd::{Answer, Event, EventsRequest, HashRequest, KeyRange, Operation, Pieces, Position, PutRequest};
use synod_etcd::{RangeRequest, RangeResponse, RequestOp, Revision, SortTarget, TxnRequest, UpdateShape};
use synod_kernel::Rulebook;
use synod_kernel::descriptor::Edition;
use synod_state::Service;
use synod_testkit::chooser::{Chooser, Seeded};

/// The key of a pod, with 43 bytes.
const POD: &str = "/registry/pods/default/web-7d4b9c6f5d-x2x9z";

fn letters(dice: &mut Seeded, count: usize) -> String {
    (0..count).map(|_| char::from(b'a' + u8::try_from(dice.choose("letter", 26)).unwrap())).collect()
}

/// Overwrites so many bytes of a value, anywhere.
fn edit(value: &mut String, bytes: usize, dice: &mut Seeded) {
    let from = dice.choose("place", value.len() - bytes);
    value.replace_range(from..from + bytes, &letters(dice, bytes));
}

fn at(revision: i64) -> Position {
    Position::first(Revision::new(revision))
}

fn everything() -> KeyRange {
    KeyRange { key: text("\0"), range_end: text("\0") }
}

impl Cluster {
    fn history_bytes(&self, client: u8) -> u64 {
        self.service.audit_log().account(id(client)).map_or(0, |account| account.history_bytes)
    }

    /// The bytes of all entries of the audit log and of the store.
    fn state_bytes(&self) -> u64 {
        self.service.seal().map().scan(&[0, 16], None).map(|(key, value)| (key.len() + value.len()) as u64).sum()
    }

    fn has_trace_of(&self, bytes: &str) -> bool {
        let has_it = |value: &[u8]| value.windows(bytes.len()).any(|window| window == bytes.as_bytes());
        self.service.seal().map().scan(&[0, 16], None).any(|(_, value)| has_it(&value))
    }

    fn whole_range(&mut self, request: &RangeRequest) -> Option<RangeResponse> {
        let mut ask = |request| match self.run(HONEST, Operation::Range(request)) {
            Answer::Range(response) => Some(response),
            _ => None,
        };
        let mut pieces = Pieces::new(request, ask(request.first())?);
        while let Some(rest) = pieces.rest() {
            pieces.add(ask(rest)?);
        }
        Some(pieces.finish())
    }

    /// All events from a revision on, and how many answers they have taken. None if that revision is compacted.
    fn events_from(&mut self, revision: i64) -> Option<(Vec<Event>, usize)> {
        let mut request = EventsRequest { range: everything(), from: at(revision), prev_kv: true };
        let mut all = Vec::new();
        for answers in 1.. {
            let Answer::Events(response) = self.run(HONEST, Operation::Events(request.clone())) else { return None };
            all.extend(response.events);
            if response.next.revision > response.revision {
                return Some((all, answers));
            }
            request.from = response.next;
        }
        unreachable!()
    }

    fn hash(&mut self) -> u32 {
        let mut request = HashRequest::default();
        loop {
            let Answer::Hash(response) = self.run(HONEST, Operation::Hash(request)) else { panic!() };
            let Some(rest) = request.rest(&response) else { return response.hash };
            request = rest;
        }
    }

    /// What the audit log shows of a key, the newest change first.
    fn deeds(&mut self, key: &str, with_values: bool) -> Vec<(Revision, String, Deed)> {
        let mut deeds = Vec::new();
        let mut from = None;
        loop {
            let answer = self.ask(HistoryRequest::Key { key: text(key), from, with_values });
            let HistoryAnswer::Key { changes, next } = answer else { panic!("{answer:?}") };
            deeds.extend(changes.into_iter().map(|it| (it.revision, hex::encode(it.by.client.key), it.deed)));
            from = next;
            if from.is_none() {
                return deeds;
            }
        }
    }

    fn value_at(&mut self, revision: i64) -> Option<Bytes> {
        let answer = self.ask(HistoryRequest::Values { positions: vec![at(revision)] });
        let HistoryAnswer::Values(mut values) = answer else { panic!("{answer:?}") };
        values.remove(0).map(|salted| salted.value)
    }
}

#[test]
fn an_update_of_20_bytes_in_2_kib_costs_what_the_review_says_and_at_most_450_bytes() {
    let mut it = Cluster::ample(Edition::NEWEST);
    let mut dice = Seeded::new(1);
    let mut value = letters(&mut dice, 2048);
    it.put(HONEST, POD, &value);
    let before = it.state_bytes();
    for _ in 0..320 {
        edit(&mut value, 20, &mut dice);
        assert!(it.put(HONEST, POD, &value));
    }
    let charged = it.history_bytes(HONEST) / 320;
    let stored = (it.state_bytes() - before) / 320;
    let shape = UpdateShape { key_bytes: POD.len(), value_bytes: 2048, changed_bytes: 20 };
    let planned = shape.history_bytes(Rulebook::of(it.cluster.contents()));
    assert!(stored <= charged && charged <= planned && planned <= charged + 10, "{stored}, {charged}, {planned}");
    // The default budget lasts for a week at 130 such updates a second.
    assert!(planned <= (32 << 30) / (130 * 7 * 24 * 3600), "{planned}");
}

#[test]
fn the_puts_of_one_request_pay_for_one_record() {
    let mut it = Cluster::ample(Edition::NEWEST);
    let put = |key: usize| RequestOp::Put(PutRequest { key: text(&format!("{key}")), ..PutRequest::default() });
    for _ in 0..2 {
        it.run(HONEST, Operation::Txn(TxnRequest { success: (0..10).map(put).collect(), ..TxnRequest::default() }));
    }
    assert_eq!(it.history_bytes(HONEST), 100 + 10 * (140 + 2));
}

#[test]
fn what_an_account_is_charged_does_not_depend_on_the_value_of_another() {
    let secret = letters(&mut Seeded::new(1), 500);
    let charges = [secret.clone(), letters(&mut Seeded::new(2), 500)].map(|guess| {
        let mut it = Cluster::ample(Edition::NEWEST);
        it.put(HONEST, "key", &secret);
        it.put(THIEF, "key", &guess);
        it.put(HONEST, "key", &secret);
        (it.history_bytes(HONEST), it.history_bytes(THIEF), it.run(THIEF, Operation::Status))
    });
    assert_eq!(charges[0], charges[1]);
}

#[test]
fn an_erased_value_leaves_no_trace_in_its_neighbours_and_raises_no_charge() {
    let body = letters(&mut Seeded::new(1), 1000);
    let values = ["first-password-of-the-shop", "LEAKED-PASSWORD-0123456789", "third-password-of-the-shop", "fourth"];
    let [charges, other_charges] = [values[1], "first-password-of-the-shoP"].map(|leaked| {
        let mut it = Cluster::ample(Edition::NEWEST);
        for password in [values[0], leaked, values[2], values[3]] {
            it.put(HONEST, "config", &format!("{password}{body}"));
        }
        let before = it.history_bytes(HONEST);
        assert!(before < 1500, "the values are deltas");
        // The second password is so like the first that a delta copies most of it.
        assert!(leaked != values[1] || it.has_trace_of("0123456789"));
        it.order(HistoryRequest::Erase { key: text("config"), revision: Revision::new(3) });
        assert!(!it.has_trace_of("0123456789") && it.history_bytes(HONEST) < before);
        let whole = |password: &str| Some(text(&format!("{password}{body}")));
        assert_eq!([2, 3, 4].map(|revision| it.value_at(revision)), [whole(values[0]), None, whole(values[2])]);
        (it.history_bytes(HONEST), it.state_bytes())
    });
    assert_eq!(charges, other_charges, "no length tells how alike the erased value was to the one before it");
}

#[test]
fn a_damaged_delta_is_an_error_with_its_position() {
    let mut it = Cluster::ample(Edition::NEWEST);
    let body = letters(&mut Seeded::new(1), 1000);
    for word in ["<one>", "[two]", "(six)"] {
        it.put(HONEST, "key", &format!("{word}{body}"));
    }
    let mut map = it.service.seal().to_map();
    let changes = map.scan(&[1, 3], Some(&[1, 4])).map(|(entry, change)| (entry.to_vec(), change.to_vec()));
    let (entry, mut change) = changes.collect::<Vec<_>>().remove(1);
    let literal = change.windows(5).position(|window| window == b"[two]").unwrap();
    change[literal] = b'{';
    map.insert(&entry, &change).unwrap();
    it.service = Service::restore(Arc::new(crate::cluster::store(5000)), map).in_epoch(it.cluster.clone());

    let refusal = HistoryAnswer::Refused(HistoryError::Damaged(Damage { position: at(3) }));
    assert_eq!(it.ask(HistoryRequest::Values { positions: vec![at(3)] }), refusal);
    assert_eq!(it.ask(HistoryRequest::Key { key: text("key"), from: None, with_values: true }), refusal);
    assert_eq!(it.value_at(4), Some(text(&format!("(six){body}"))));
    // The oldest value takes nothing from the damaged place, and its own checksum proves it.
    assert_eq!(it.value_at(2), Some(text(&format!("<one>{body}"))));

    // The store would panic if it built the damaged value. So this shows that it builds none that an answer drops.
    let old = RangeRequest { range: everything(), revision: Revision::new(3), ..Default::default() };
    for sort_target in [SortTarget::Key, SortTarget::Value] {
        let filtered = RangeRequest { min_mod_revision: Revision::new(9), sort_target, ..old.clone() };
        assert!(matches!(it.run(HONEST, Operation::Range(filtered)), Answer::Range(found) if found.count == 1));
    }
}

#[test]
fn a_watch_rebuilds_each_value_of_a_busy_key_once() {
    let mut it = Cluster::ample(Edition::NEWEST);
    let mut dice = Seeded::new(1);
    let mut value = letters(&mut dice, 100);
    for _ in 0..1500 {
        edit(&mut value, 2, &mut dice);
        it.put(HONEST, "key", &value);
    }
    // With 16 steps for each event, the work of one operation would cover only 400 of them.
    let (events, answers) = it.events_from(2).unwrap();
    assert_eq!((events.len(), answers), (1500, 1));
}

#[test]
fn a_chain_of_large_values_ends_before_it_is_more_work_than_one_operation() {
    let mut it = Cluster::ample(Edition::NEWEST);
    let body = letters(&mut Seeded::new(1), (1 << 20) - 2);
    let mut whole = Vec::new();
    for number in 0..29 {
        let before = it.history_bytes(HONEST);
        assert!(it.put(HONEST, "key", &format!("{number:02}{body}")));
        if it.history_bytes(HONEST) - before > 1 << 20 {
            whole.push(number - 1);
        }
    }
    assert_eq!(whole, [12, 25]);
    assert_eq!(it.value_at(2), Some(text(&format!("00{body}"))));
}

/// A history that is sent to a cluster which keeps the first edition, and to one which goes on to the second.
struct Twins {
    clusters: [Cluster; 2],
    dice: Seeded,
    /// The last value of each key, and the contents of the store at each revision.
    values: [String; 3],
    contents: BTreeMap<i64, BTreeMap<Bytes, Bytes>>,
}

impl Twins {
    /// Does the same with both clusters, which have to give the same result.
    #[track_caller]
    fn both<T: PartialEq + std::fmt::Debug>(&mut self, act: impl Fn(&mut Cluster) -> T) -> T {
        let [whole, with_deltas] = self.clusters.each_mut().map(act);
        assert_eq!(with_deltas, whole);
        whole
    }

    fn change(&mut self) {
        let number = self.dice.choose("key", 6).saturating_sub(3);
        let key = format!("key-{number}");
        let client = CLIENTS[self.dice.choose("client", 30).saturating_sub(27)];
        let newest = self.both(Cluster::revision);
        let earlier = (newest - self.dice.choose("back", 12) as i64).max(2);
        let value = &mut self.values[number];
        match self.dice.choose("edit", 20) {
            0 => *value = letters(&mut self.dice, 200),
            1 => value.insert_str(self.dice.choose("place", 100), "inserted"),
            _ => edit(value, 5, &mut self.dice),
        }
        let value = value.clone();
        match self.dice.choose("change", 120) {
            0 | 1 => _ = self.both(|it| it.delete(client, &key)),
            2 => self.both(|it| it.grant(client, 7)),
            3 => _ = self.both(|it| it.expire(7)),
            4..=7 => _ = self.both(|it| it.put_with(client, &key, &value, 7)),
            8 => self.undo(Undo { client: None, ..undo_of(id(client), earlier.min(newest)) }),
            9 => self.undo(Undo { overwrites: true, ..undo_of(id(THIEF), earlier.min(newest)) }),
            10 => self.erase(&key, earlier),
            _ => _ = self.both(|it| it.put(client, &key, &value)),
        }
        let revision = self.both(Cluster::revision);
        let contents = self.both(|it| it.contents_at(0).unwrap());
        self.contents.insert(revision, contents);
    }

    fn undo(&mut self, undo: Undo) {
        if self.both(|it| it.timed().0.floor).is_some_and(|floor| floor <= undo.to.get().unsigned_abs()) {
            self.both(|it| it.undo_with(undo.clone(), Reach::Full));
        }
    }

    fn erase(&mut self, key: &str, until: i64) {
        let deeds = self.both(|it| it.deeds(key, false));
        let mut replaced = deeds.into_iter().skip(1).filter(|(_, _, deed)| matches!(deed, Deed::Put { .. }));
        if let Some((revision, ..)) = replaced.find(|(revision, ..)| revision.get() <= until) {
            self.both(|it| it.order(HistoryRequest::Erase { key: text(key), revision }));
        }
    }

    /// Reads the whole history in every way. Returns how many revisions could be read.
    fn compare(&mut self) -> usize {
        let mut readable = Vec::new();
        for (revision, expected) in self.contents.clone() {
            self.both(|it| it.value_at(revision));
            let Some(contents) = self.both(|it| it.contents_at(revision)) else { continue };
            assert_eq!(contents, expected, "revision {revision}");
            let request = RangeRequest {
                range: everything(),
                revision: Revision::new(revision),
                keys_only: revision % 2 == 0,
                sort_target: if revision % 3 == 0 { SortTarget::Value } else { SortTarget::Key },
                ..RangeRequest::default()
            };
            self.both(|it| it.whole_range(&request));
            readable.push(revision);
        }
        self.both(|it| it.events_from(readable[0]).map(|(events, _)| events));
        self.both(Cluster::hash);
        for (key, with_values) in [("key-0", true), ("key-0", false), ("key-1", true), ("key-2", true)] {
            self.both(|it| it.deeds(key, with_values));
        }
        readable.len()
    }
}

#[test]
fn random_histories_across_the_adoption_read_as_they_would_with_whole_values() {
    let mut readable = 0;
    for seed in 0..12 {
        let mut dice = Seeded::new(seed);
        let values = [(); 3].map(|()| letters(&mut dice, 200));
        let clusters = [(); 2].map(|()| Cluster::ample(Edition::E2027));
        let mut twins = Twins { clusters, dice, values, contents: BTreeMap::new() };
        for round in 0..4 {
            if round == 1 {
                twins.clusters[1].change_rules(|rules| rules.edition = Some(Edition::E2028));
            }
            if round == 2 && seed % 2 == 0 {
                twins.clusters[1].join(HONEST, Some("shop"));
                twins.clusters[1].join(OTHER, Some("shop"));
            }
            (0..90).for_each(|_| twins.change());
            readable += twins.compare();
            // The oldest round expires from the third on, while its successors stay.
            twins.both(|it| it.pass(RETENTION / 2));
        }
        let [whole, with_deltas] = twins.clusters.each_ref().map(Cluster::state_bytes);
        assert!(with_deltas < whole * 4 / 5, "seed {seed}: {with_deltas} bytes in place of {whole}");

        let [_, it] = &mut twins.clusters;
        (0..3).for_each(|key| assert!(it.delete(OTHER, &format!("key-{key}"))));
        it.revoke(OTHER, 7);
        it.pass(RETENTION + 200);
        assert_eq!(it.accounts(), [], "seed {seed}: every charge is refunded");
    }
    assert!(readable > 2000, "{readable}");
}
