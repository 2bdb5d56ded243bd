//! The numbers from which a restored cluster starts.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_kernel::descriptor::{ClientEntry, Descriptor, OperatorEntry, Parameters, ReplicaEntry};
use synod_kernel::ed25519::SecretKey;
use synod_kernel::{Encode, Protocol};
use synod_state::map::MerkleMap;
use synod_state::{Context, StateMachine};

#[test]
fn a_later_restore_starts_beyond_what_an_earlier_one_can_have_given_even_from_the_same_backup() {
    let at = |days: u64| number_at(UNIX_EPOCH + BEGINNING_OF_2026 + Duration::from_secs(days * 24 * 3600));
    let (first, second) = (beyond(5000, at(400)), beyond(5000, at(401)));
    assert!(second > first + 24 * 3600 * 60_000, "a day at a higher rate than any that was measured");
    assert!(at(30 * 366) < 10_u64.pow(14));
}

#[test]
fn a_clock_that_is_behind_never_turns_a_number_back() {
    assert_eq!(number_at(UNIX_EPOCH), 0);
    assert!(beyond(5000, 0) > 5000 + 1_000_000_000 && beyond(5000, 5000) > 5000 + 1_000_000_000);
}

#[test]
fn a_second_restore_is_beyond_the_first_although_the_backup_is_ahead_of_the_clock() {
    assert!(beyond(5 * LEAP, 3 * LEAP + 1000) >= beyond(5 * LEAP, 3 * LEAP) + 1000);
}

#[test]
fn the_maker_of_a_first_state_cannot_choose_numbers_that_the_old_cluster_may_have_given() {
    let now = UNIX_EPOCH + BEGINNING_OF_2026 + Duration::from_secs(400 * 24 * 3600);
    let ago = |hours: u64| number_at(now - Duration::from_secs(hours * 3600));
    let reading = |first, old| plausible_reading(Seq::new(first), Seq::new(old), now);
    assert_eq!((reading(ago(23), 5000), reading(ago(25), 5000)), (Some(ago(23)), None));
    assert_eq!((reading(ago(1), ago(10)), reading(ago(10) + 1, ago(10))), (Some(ago(1)), None));
    assert_eq!((reading(9 * LEAP + ago(1), 9 * LEAP), reading(ago(1), 9 * LEAP)), (Some(ago(1)), None));
    assert_eq!(reading(u64::MAX - 1, 5000), None);
}

/// A cluster of one operator whose descriptor names no service.
fn cluster() -> Cluster {
    let secret = |number: u8| SecretKey::from_seed(&[number; 32].into());
    let public = |number: u8| secret(number).public().to_bytes();
    let replica = |number: u8| ReplicaEntry {
        operator: 0,
        voting_key: public(number),
        transport_key: public(100 + number),
        address: number.to_string(),
        admin: String::new(),
    };
    let descriptor = Descriptor {
        dev: false,
        epoch: 0,
        protocol: Protocol::Pbft,
        faults: 1,
        parameters: Parameters::default(),
        operators: vec![OperatorEntry { name: "operator".into(), key: public(1) }],
        replicas: (10..14).map(replica).collect(),
        clients: vec![ClientEntry { name: "client".into(), key: public(20), transport_key: public(120) }],
        governance: None,
    };
    let signature = descriptor.sign(&secret(1));
    descriptor.verify(&[Some(signature)]).unwrap()
}

#[test]
fn a_first_revision_has_to_be_beyond_that_of_the_backup_and_needs_a_store() {
    let mut map = MerkleMap::new();
    let context = Context { client: ClientId::new([7; 32]), seq: Seq::new(1), index: 0, room: 1 << 20 };
    let put = synod_kv::Operation::Put { key: "key".into(), value: "value".into() }.to_bytes().into();
    for _ in 0..3 {
        synod_kv::KeyValueStore.apply(&mut Space::new(&mut map), &context, &put);
    }
    let revision_of = |state: &Snapshot| synod_kv::contents(&Space::new(&mut state.to_map())).0.get();
    let saved = BackedUpState { cluster: &cluster(), seq: Seq::new(5000), state: &map.seal() };
    let old = revision_of(saved.state);
    let start_at = |store, first| {
        let restoration = Restoration { kept: BTreeMap::new(), store, now: LEAP, first_revision: Some(first) };
        restore(saved, &restoration).map(|restored| revision_of(&restored.state))
    };
    assert_eq!(start_at(Some(Store::KeyValue), old + 1), Ok(old + 1));
    for first in [old, old - 1] {
        assert_eq!(start_at(Some(Store::KeyValue), first), Err(RestoreError::RevisionGoesBack(old)));
    }
    assert_eq!(start_at(None, old + 1), Err(RestoreError::NoRevisions));
}
