//! Pins every set of replicated rules that was ever released.
//!
//! A replica replays its log with the program that it has now, so no released rule may ever give another result or
//! another state. Each test executes some thousand seeded operations, and compares one digest of all results and states
//! with the digest that the code of release 1.0.0 gives, of 1.1.0 for level 3 and for the module `combinations`, or of
//! 2.0.0 for level 4 and the edition 2028.
//!
//! **Never change these digests, nor what the tests draw.** If one of them fails, the change has broken old logs. New
//! rules need a new level or edition, and a test of their own here once they are released.
#![allow(clippy::unwrap_used)]

mod cluster;
mod combinations;
mod costs;
mod dice;
#[path = "../../../../library/state/tests/memory/disk.rs"]
#[allow(dead_code, reason = "other crates use the rest")]
mod disk;
mod governance;
mod operations;
mod run;

use cluster::Terms::{self, Edition, EditionAlone, EditionOfIndividuals, Fixed, Individual, Joint, Registry, Retained};
use cluster::Terms::{Edition2028, Edition2028Alone};

/// The key-value store without a quota has no name.
const PLAIN: &str = "";

/// Runs clusters that go through these epochs, each with its terms and its service.
#[track_caller]
fn assert_pinned(epochs: &[(Terms, &str)], expected: &str) {
    assert_eq!(run::digest_of_all_seeds(epochs).to_string(), expected, "the rules of {epochs:?} have changed");
}

#[test]
fn the_key_value_store_with_fixed_members() {
    assert_pinned(&[(Fixed, PLAIN)], "b5f69fc9");
}

#[test]
fn the_key_value_store_with_a_quota_and_a_registry() {
    assert_pinned(&[(Registry, "kv/quota-1MiB")], "814c254c");
}

#[test]
fn the_key_value_store_with_a_retention() {
    assert_pinned(&[(Retained, "kv/quota-1MiB"), (Edition, "kv/quota-2MiB")], "2086acfe");
}

#[test]
fn a_service_of_ones_own_through_all_formats() {
    assert_pinned(&[(Registry, "own/1"), (Joint, "own/1"), (Retained, "own/1"), (Edition, "own/1")], "4238a70b");
}

#[test]
fn etcd_at_level_0() {
    assert_pinned(&[(Fixed, "etcd")], "f854b166");
}

#[test]
fn etcd_at_level_1() {
    assert_pinned(&[(Fixed, "etcd/quota-1MiB/level-1")], "9fd46792");
}

#[test]
fn etcd_at_level_2() {
    assert_pinned(&[(Fixed, "etcd/level-2")], "06e421e8");
}

#[test]
fn etcd_while_its_replicas_raise_the_level() {
    assert_pinned(&[(Fixed, run::RISING), (Registry, run::RISING)], "dfac0943");
}

#[test]
fn etcd_with_a_registry() {
    assert_pinned(&[(Registry, "etcd/quota-1MiB/level-2")], "3cb285b0");
}

#[test]
fn etcd_with_individual_governance() {
    assert_pinned(&[(Individual, "etcd/level-2")], "c6bc52a2");
}

#[test]
fn etcd_with_joint_governance() {
    assert_pinned(&[(Joint, "etcd/level-2")], "7bf6581c");
}

#[test]
fn etcd_with_a_retention() {
    assert_pinned(&[(Retained, "etcd/level-2")], "f503be75");
}

#[test]
fn etcd_with_a_retention_at_level_0() {
    assert_pinned(&[(Retained, "etcd/quota-1MiB"), (Edition, "etcd/quota-1MiB")], "10d5b63f");
}

#[test]
fn etcd_of_the_edition() {
    assert_pinned(&[(Edition, "etcd/level-2")], "f08a5417");
}

#[test]
fn etcd_of_the_edition_without_a_retention() {
    assert_pinned(
        &[(EditionOfIndividuals, "etcd/level-2"), (EditionAlone, "etcd/level-2"), (Edition, "etcd/level-2")],
        "2092e635",
    );
}

#[test]
fn etcd_that_adopts_the_edition() {
    assert_pinned(&[(Retained, "etcd/level-2"), (Edition, "etcd/level-2")], "19ca80b9");
}

#[test]
fn etcd_of_the_edition_that_gets_to_level_3() {
    assert_pinned(&[(Edition, "etcd/level-2"), (Edition, "etcd/level-3")], "459b68cc");
}

#[test]
fn etcd_at_level_3_that_adopts_the_edition() {
    assert_pinned(&[(Joint, "etcd/level-3"), (Retained, "etcd/level-3"), (Edition, "etcd/level-3")], "b142129d");
}

#[test]
fn a_cluster_that_goes_through_all_releases() {
    assert_pinned(
        &[
            (Fixed, PLAIN),
            (Registry, "etcd/level-1"),
            (Joint, "etcd/level-2"),
            (Retained, "etcd/level-2"),
            (Edition, "etcd/level-2"),
        ],
        "371e15ed",
    );
}

#[test]
fn etcd_of_the_edition_2028() {
    assert_pinned(&[(Edition2028, "etcd/level-4")], "cb90aaf6");
}

#[test]
fn etcd_that_gets_to_level_4_and_adopts_the_edition_2028() {
    assert_pinned(&[(Edition, "etcd/level-3"), (Edition, "etcd/level-4"), (Edition2028, "etcd/level-4")], "cce17436");
}

#[test]
fn etcd_at_level_4_that_adopts_the_edition_2028_without_having_had_one() {
    assert_pinned(
        &[(Joint, "etcd/level-4"), (Edition2028Alone, "etcd/level-4"), (Edition2028, "etcd/level-4")],
        "c8734e5b",
    );
}

#[test]
fn etcd_of_the_edition_2028_at_an_earlier_level() {
    assert_pinned(&[(Edition2028, "etcd/quota-1MiB/level-2")], "48a9c0d6");
}

#[test]
fn the_key_value_store_that_adopts_the_edition_2028() {
    assert_pinned(&[(Edition, "kv/quota-1MiB"), (Edition2028, "kv/quota-2MiB")], "466c7d07");
}

#[test]
fn a_service_of_ones_own_that_adopts_the_edition_2028() {
    assert_pinned(&[(Edition, "own/1"), (Edition2028, "own/1")], "30e0d5e6");
}
