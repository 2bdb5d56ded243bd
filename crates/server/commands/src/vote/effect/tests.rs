//! What a proposal takes away from a client.

use super::Effect;
use bytes::Bytes;
use synod_governance::Rights;
use synod_kernel::ClientId;
use synod_kernel::descriptor::{Budget, Retention};

const USUAL: Budget = Budget { live_bytes: 1 << 30, history_bytes: 32 << 30 };

fn writer(prefix: &'static str) -> Rights {
    Rights { read: vec![Bytes::from(prefix)], write: vec![Bytes::from(prefix)], ..Rights::default() }
}

fn effect(before: Option<Rights>, after: Option<Rights>) -> Effect {
    let retention = Some(Retention { seconds: 3600, budget: USUAL });
    Effect {
        client: ClientId::new([1; 32]),
        name: "shop".to_owned(),
        before,
        after,
        resumes: false,
        retention,
        sharers: Vec::new(),
        is_for_account: false,
    }
}

#[test]
fn a_grant_that_names_one_right_loses_the_others_and_the_raised_budget() {
    let raised = Rights { budget: Some(Budget { history_bytes: 64 << 30, ..USUAL }), ..writer("") };
    let lost = effect(Some(raised), Some(Rights { snapshots: true, ..Rights::default() })).lost();
    assert_eq!(lost, ["the right to read and write all keys", "its history budget of 64GiB, which falls to 32GiB"]);
}

#[test]
fn a_wider_prefix_loses_nothing_and_a_narrower_one_does() {
    assert!(effect(Some(writer("/shop/")), Some(writer("/"))).lost().is_empty());
    let lost = effect(Some(writer("/")), Some(writer("/shop/"))).lost();
    assert_eq!(lost, ["the right to read and write keys that begin with `/`"]);
}

#[test]
fn only_a_client_that_writes_needs_disk() {
    let reader = Rights { write: Vec::new(), ..writer("") };
    assert_eq!(effect(None, Some(reader.clone())).added_disk_bytes(), 0);
    let added = effect(None, Some(writer(""))).added_disk_bytes();
    assert!(added >= USUAL.history_bytes);
    assert_eq!(effect(Some(reader), Some(writer(""))).added_disk_bytes(), added);
    assert_eq!(effect(Some(writer("/a")), Some(writer(""))).added_disk_bytes(), 0);
}

#[test]
fn every_right_and_a_lower_live_budget_count_as_a_loss_by_themselves() {
    let all = Rights {
        read: vec!["a/".into(), "b/".into()],
        write: vec!["c/".into()],
        administer: false,
        users: true,
        snapshots: true,
        logins: true,
        budget: Some(USUAL),
        account: Some("shop".to_owned()),
    };
    for after in [
        Rights { read: vec!["a/".into()], ..all.clone() },
        Rights { write: Vec::new(), ..all.clone() },
        Rights { users: false, ..all.clone() },
        Rights { snapshots: false, ..all.clone() },
        Rights { logins: false, ..all.clone() },
        Rights { account: Some("till".to_owned()), ..all.clone() },
        Rights { budget: Some(Budget { live_bytes: 1 << 20, ..USUAL }), ..all.clone() },
    ] {
        assert_eq!(effect(Some(all.clone()), Some(after.clone())).lost().len(), 1, "{after:?}");
    }
}
