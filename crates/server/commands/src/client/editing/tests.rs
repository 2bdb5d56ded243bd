//! Adding and removing single rights.
#![allow(clippy::unwrap_used)]

use super::{added, in_account, removed};
use bytes::Bytes;
use synod_governance::{Registration, Rights};
use synod_kernel::ClientId;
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

fn of_account(name: &str) -> Rights {
    Rights { account: Some(name.to_owned()), ..Rights::default() }
}

#[test]
fn a_client_leaves_its_account_only_if_that_account_is_named() {
    let present = of_account("shop");
    let snapshots = Rights { snapshots: true, ..Rights::default() };
    let with_snapshots = added(&present, &snapshots).unwrap();
    assert_eq!(with_snapshots.account, present.account);
    assert_eq!(removed(&with_snapshots, &snapshots).unwrap(), present);
    assert!(removed(&present, &of_account("bank")).is_err());
    assert_eq!(removed(&present, &present).unwrap(), Rights::default());
}

#[test]
fn a_client_gets_the_budgets_of_its_own_account_and_of_no_other() {
    let member = |account: &str, live_bytes| Registration {
        client: ClientId::new([1; 32]),
        transport_key: [2; 32],
        name: "till".to_owned(),
        rights: Rights { budget: Some(Budget { live_bytes, history_bytes: 1 << 30 }), ..of_account(account) },
        by: None,
        is_replica: false,
    };
    let others = [member("bank", 1 << 30), member("shop", 1 << 20)];
    assert_eq!(in_account(of_account("shop"), None, &others).unwrap(), others[1].rights);
    assert_eq!(in_account(of_account("new"), None, &others).unwrap(), of_account("new"));
}
