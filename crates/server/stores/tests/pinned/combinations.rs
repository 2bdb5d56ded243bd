//! Pins each kind of terms with each service and each level, which together choose the `Rulebook`.
//!
//! The tests beside this module follow clusters through their changes. Here every cluster stays in one epoch, so a
//! failure names the combination whose rules have changed. **Never change these digests either.**

use crate::PLAIN;
use crate::cluster::Terms::{
    self, Edition, EditionAlone, EditionOfIndividuals, Fixed, Individual, Joint, Registry, Retained,
};
use crate::run::{self, RISING_TO_3};
use synod_kernel::Digest;

/// Runs a cluster with these terms for each service, and compares its digest.
#[track_caller]
fn assert_pinned(terms: Terms, expected: &[(&str, &str)]) {
    assert_digests(expected, |service| run::digest_of_combination(terms, service));
}

/// The same for clusters that start from the backup of a cluster with the terms `saved` and the same service.
#[track_caller]
fn assert_pinned_after_restore(saved: Terms, terms: Terms, expected: &[(&str, &str)]) {
    assert_digests(expected, |service| run::digest_after_restore((saved, service), terms, service));
}

#[track_caller]
fn assert_digests(expected: &[(&str, &str)], digest_of: impl Fn(&str) -> Digest) {
    let mut changed = Vec::new();
    for (service, pinned) in expected {
        let digest = digest_of(service).to_string();
        if digest != *pinned {
            changed.push(format!("{service:?} has {digest} instead of {pinned}"));
        }
    }
    assert!(changed.is_empty(), "rules have changed: {changed:#?}");
}

#[test]
fn every_service_with_fixed_members() {
    assert_pinned(
        Fixed,
        &[
            (PLAIN, "7839d303"),
            ("kv/quota-1MiB", "ae10f7ba"),
            ("own/1", "506d83b1"),
            ("etcd", "2ecf7c25"),
            ("etcd/level-1", "d0483770"),
            ("etcd/level-2", "6744a280"),
            ("etcd/level-3", "42f1fb43"),
            (RISING_TO_3, "83fb396b"),
        ],
    );
}

#[test]
fn every_service_with_a_registry() {
    assert_pinned(
        Registry,
        &[
            (PLAIN, "565d0864"),
            ("kv/quota-1MiB", "3c73e199"),
            ("own/1", "9529fa09"),
            ("etcd", "4127663c"),
            ("etcd/level-1", "3b0eb560"),
            ("etcd/level-2", "95f772dd"),
            ("etcd/level-3", "dc3ee2bc"),
            (RISING_TO_3, "25a99748"),
        ],
    );
}

#[test]
fn every_service_with_individual_governance() {
    assert_pinned(
        Individual,
        &[
            (PLAIN, "c79b5e32"),
            ("kv/quota-1MiB", "1160fbbb"),
            ("own/1", "18e89098"),
            ("etcd", "e43f29f3"),
            ("etcd/level-1", "94e159a9"),
            ("etcd/level-2", "943fc789"),
            ("etcd/level-3", "33e8de85"),
            (RISING_TO_3, "b7dcf39c"),
        ],
    );
}

#[test]
fn every_service_with_joint_governance() {
    assert_pinned(
        Joint,
        &[
            (PLAIN, "9ef3ec54"),
            ("kv/quota-1MiB", "9e813120"),
            ("own/1", "fc448138"),
            ("etcd", "2c2f606e"),
            ("etcd/level-1", "e86df99d"),
            ("etcd/level-2", "1cb7f7a5"),
            ("etcd/level-3", "663bfa0f"),
            (RISING_TO_3, "3a0555d1"),
        ],
    );
}

#[test]
fn every_service_with_a_retention() {
    assert_pinned(
        Retained,
        &[
            (PLAIN, "abf7e0de"),
            ("kv/quota-1MiB", "19919327"),
            ("own/1", "02d4682a"),
            ("etcd", "6152ec4f"),
            ("etcd/level-1", "f45b7b9d"),
            ("etcd/level-2", "4b86761b"),
            ("etcd/level-3", "80e8683b"),
            (RISING_TO_3, "f40d7fdf"),
        ],
    );
}

#[test]
fn every_service_with_the_edition() {
    assert_pinned(
        Edition,
        &[
            (PLAIN, "dd5b562e"),
            ("kv/quota-1MiB", "315d2c65"),
            ("own/1", "03198092"),
            ("etcd", "d8439be5"),
            ("etcd/level-1", "6c64980c"),
            ("etcd/level-2", "b36463f6"),
            ("etcd/level-3", "2133d2c8"),
            (RISING_TO_3, "b7c1bebd"),
        ],
    );
}

#[test]
fn every_service_with_the_edition_without_a_retention() {
    assert_pinned(
        EditionAlone,
        &[
            (PLAIN, "e3195414"),
            ("kv/quota-1MiB", "d4539ba6"),
            ("own/1", "5239cd47"),
            ("etcd", "7ff7e427"),
            ("etcd/level-1", "5ba6e219"),
            ("etcd/level-2", "737cf949"),
            ("etcd/level-3", "ec13e277"),
            (RISING_TO_3, "e63e94e9"),
        ],
    );
}

#[test]
fn every_service_with_the_edition_without_joint_governance() {
    assert_pinned(
        EditionOfIndividuals,
        &[
            (PLAIN, "d5139168"),
            ("kv/quota-1MiB", "5fb30c0a"),
            ("own/1", "99462947"),
            ("etcd", "b8ed5631"),
            ("etcd/level-1", "c3d68baf"),
            ("etcd/level-2", "bf4d4107"),
            ("etcd/level-3", "52817d13"),
            (RISING_TO_3, "b7175016"),
        ],
    );
}

#[test]
fn a_restored_cluster_of_format_3() {
    assert_pinned_after_restore(
        Registry,
        Registry,
        &[
            (PLAIN, "7df6caaf"),
            ("kv/quota-1MiB", "f1b14c8d"),
            ("own/1", "e27dbf67"),
            ("etcd/level-2", "025708b9"),
            ("etcd/level-3", "4137d0e3"),
            (RISING_TO_3, "97028788"),
        ],
    );
}

#[test]
fn a_restored_cluster_with_a_retention() {
    assert_pinned_after_restore(Joint, Retained, &[("etcd/level-2", "83b79a53"), ("etcd/level-3", "4b0771d1")]);
}

#[test]
fn a_restored_cluster_of_the_edition() {
    assert_pinned_after_restore(
        Edition,
        Edition,
        &[("etcd/level-2", "cbaf3a5d"), ("etcd/level-3", "0ff19c1b"), (RISING_TO_3, "66833316")],
    );
}
