//! Adding and removing single rights.
#![allow(clippy::unwrap_used)]

use super::{added, removed};
use bytes::Bytes;
use synod_governance::Rights;
use synod_kernel::descriptor::Budget;

fn rights(read: &[&'static str], write: &[&'static str]) -> Rights {
    let prefixes = |texts: &[&'static str]| texts.iter().copied().map(Bytes::from).collect();
    Rights { read: prefixes(read), write: prefixes(write), ..Rights::default() }
}

#[test]
fn adding_and_removing_a_right_leaves_the_others_and_the_budget() {
    let budget = Some(Budget { live_bytes: 1 << 20, history_bytes: 64 << 30 });
    let present = Rights { budget, logins: true, ..rights(&["/a", "/b"], &["/b"]) };
    let snapshots = Rights { snapshots: true, ..Rights::default() };
    let with_snapshots = added(&present, &snapshots).unwrap();
    assert_eq!(with_snapshots, Rights { snapshots: true, ..present.clone() });
    assert_eq!(removed(&with_snapshots, &snapshots).unwrap(), present);
}

#[test]
fn removing_the_right_to_write_leaves_reading_and_removing_that_to_read_leaves_nothing() {
    let present = rights(&["/a", "/b"], &["/a", "/b"]);
    assert_eq!(removed(&present, &rights(&[], &["/a"])).unwrap(), rights(&["/a", "/b"], &["/b"]));
    assert_eq!(removed(&present, &rights(&["/a"], &[])).unwrap(), rights(&["/b"], &["/b"]));
}

#[test]
fn a_part_of_a_prefix_cannot_be_removed() {
    let refusal = removed(&rights(&[""], &[""]), &rights(&[], &["/secrets/"])).unwrap_err();
    assert!(refusal.message().unwrap().contains("no right of its own to write keys that begin with `/secrets/`"));
}

#[test]
fn a_prefix_is_not_removed_while_a_shorter_one_covers_it() {
    let present = Rights { read: vec!["/a/".into(), "/a/secret/".into()], ..Rights::default() };
    assert!(removed(&present, &Rights { read: vec!["/a/secret/".into()], ..Rights::default() }).is_err());
    assert!(removed(&present, &present).is_ok());
}
