//! Which drafts may start from a first state, and what a check of one compares.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::snapshot::tests::cluster;
use synod_kernel::Seq;
use synod_kernel::descriptor::Cluster;
use synod_state::Space;

fn about(service: Option<ServiceName>, old_cluster: Option<Draft>) -> FirstState {
    let origin = Origin { seq: Seq::new(1), state: MerkleMap::new().seal().root() };
    FirstState { origin, service, source: String::new(), old_cluster }
}

fn store_with(quota: &str) -> Option<ServiceName> {
    StoreName::of(Store::Etcd).with_quota(quota.parse().unwrap()).service()
}

/// A state of a store with 4 GiB, whose cluster had this quota in its newest descriptor.
fn restored(old: &Cluster, quota: &str) -> FirstState {
    about(store_with("4GiB"), Some(Draft { descriptor: old.contents().clone(), service: store_with(quota) }))
}

#[test]
fn the_same_state_fails_its_check_if_it_gives_the_old_cluster_other_terms_or_none() {
    let old = cluster();
    let ours = restored(&old, "8GiB");
    let passes = |theirs: FirstState| {
        let destination = Destination { out: None, check: Some("theirs".into()) };
        destination.deliver(&ours, &MerkleMap::new().seal(), Some((theirs, MerkleMap::new().seal()))).is_ok()
    };
    assert!(passes(ours.clone()));
    assert!(!passes(restored(&old, "4GiB")));
    assert!(!passes(FirstState { old_cluster: None, ..ours.clone() }));
}

#[test]
fn a_quota_that_was_lowered_after_the_backup_is_not_taken_because_the_state_may_not_fit() {
    let old = cluster();
    for (latest, expected) in [("8GiB", "8GiB"), ("3GiB", "4GiB")] {
        let service = First::new(Path::new("first"), restored(&old, latest)).service(None).unwrap();
        assert_eq!(quota_of(service.as_ref()).unwrap().to_string(), expected);
    }
}

#[test]
fn the_types_of_a_service_need_the_edition_that_checks_them_wherever_they_lie_in_the_state() {
    let mut map = MerkleMap::new();
    Space::new(&mut map).set(&[SHAPES_PREFIX, b"orders"].concat(), b"a type");
    Space::new(&mut map).set(b"orders", b"an entry");
    let mut first = First::new(Path::new("first"), about(Some(ServiceName::new("shop").unwrap()), None));
    for (key, value) in map.scan(&[], None) {
        first.see(&key, &value);
    }
    let editions = [None, Some(Edition::E2027), Some(Edition::E2028)];
    assert_eq!(editions.map(|edition| first.check_edition(edition).is_ok()), [false, false, true]);
}

#[test]
fn a_draft_grants_nothing_to_either_key_of_a_client_of_the_old_cluster() {
    let mut first = First::new(Path::new("first"), about(None, None));
    let mut descriptor = cluster().contents().clone();
    descriptor.governance.as_mut().unwrap().origin = Some(first.origin());
    let granted = descriptor.grants()[0].client.clone();
    let draft = Draft { descriptor, service: None };
    assert_eq!(first.check(&draft), Ok(()));
    for key in [granted.key, granted.transport_key] {
        first.inherited.taken = [key].into();
        assert!(first.check(&draft).is_err());
    }
}
