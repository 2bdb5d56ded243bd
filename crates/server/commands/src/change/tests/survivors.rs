//! Which clients outlast a change, and with which rights.

use super::fixtures::{SHOP, TILL, assert_refused, client_id, draft, served, writer};
use super::*;
use crate::ceremony::retention::Choice;
use crate::change::later_votes;
use crate::change::registry::{choose, needs_registry};
use crate::failure::Failure;
use synod_governance::{Registration, Rights};
use synod_kernel::descriptor::{Budget, Descriptor, Grant, Registry};

fn joint() -> Descriptor {
    draft().descriptor
}

/// Under joint governance, but one vote decides.
fn single_votes() -> Descriptor {
    let mut descriptor = joint();
    descriptor.governance.as_mut().unwrap().faulty_operators = 0;
    descriptor
}

fn individual(size: u8) -> Descriptor {
    draft_without_edition(size, &Terms::default()).descriptor
}

fn shop_by(administrator: u8) -> Registration {
    Registration { by: Some(client_id(administrator)), ..served("shop", SHOP, writer("shop/")) }
}

/// The grants of a change, if the cluster has one client and `--keep` has these names.
fn grants([before, after]: [&Descriptor; 2], client: Registration, keep: &[&str]) -> Result<Vec<Grant>, Failure> {
    let mut after = after.clone();
    choose(before, &mut after, vec![client], Choice { keep: &names(keep), remove: &[] })?;
    Ok(after.grants().to_vec())
}

#[test]
fn a_change_names_the_clients_that_stay_whenever_the_power_over_them_moves() {
    let mut other_administrator = individual(4);
    other_administrator.governance.as_mut().unwrap().administrators[3] = client_id(SHOP);
    for (case, before, after, is_needed) in [
        ("nothing changes", joint(), joint(), false),
        ("somebody comes", individual(4), individual(5), false),
        ("joint governance begins", individual(4), joint(), true),
        ("joint governance ends", joint(), individual(4), true),
        ("one vote is no longer enough", single_votes(), joint(), true),
        ("an administrator is exchanged", individual(4), other_administrator, true),
    ] {
        assert_eq!(needs_registry(&before, &after), is_needed, "{case}");
    }
}

#[test]
fn a_client_that_one_party_has_registered_stays_only_while_that_party_decides_alone() {
    for (case, before, after, client, stays) in [
        ("its administrator stays", individual(5), individual(4), shop_by(0), true),
        ("its administrator leaves", individual(5), individual(4), shop_by(4), false),
        ("its administrator is appointed only now", individual(4), individual(5), shop_by(4), false),
        ("one vote has registered it", single_votes(), joint(), shop_by(0), false),
        ("several votes have registered it", joint(), joint(), shop_by(0), true),
    ] {
        let grants = grants([&before, &after], client, &[]).unwrap();
        assert_eq!(!grants.is_empty(), stays, "{case}");
    }
}

#[test]
fn a_client_that_is_kept_no_longer_administers() {
    let backdoor = Registration { rights: Rights { administer: true, ..writer("shop/") }, ..shop_by(4) };
    let grants = grants([&individual(5), &individual(4)], backdoor, &["shop"]).unwrap();
    assert_eq!(grants[0].rights, writer("shop/"));
}

#[test]
fn a_client_with_the_name_or_a_key_of_a_newcomer_cannot_stay() {
    let transport_key = card(4).replica.unwrap().keys.transport.key;
    let namesake = Registration { name: "erin".to_owned(), ..shop_by(0) };
    let descriptors = [&individual(4), &individual(5)];
    for squatter in [namesake, Registration { transport_key, ..shop_by(0) }] {
        assert_eq!(grants(descriptors, squatter.clone(), &[]).unwrap(), []);
        assert_refused(grants(descriptors, squatter.clone(), &[&squatter.name]), "cannot be kept");
    }
}

#[test]
fn a_change_brings_back_no_right_of_any_client_that_a_later_vote_has_taken() {
    let all = Rights { users: true, snapshots: true, logins: true, ..writer("till/") };
    let clients = |rights| [served("shop", SHOP, writer("shop/")), served("till", TILL, rights)];
    let grants = clients(all.clone()).map(|client| Grant { client: client.entry(), rights: client.rights });
    let before = joint();
    let mut after = joint();
    after.governance.as_mut().unwrap().rules.as_mut().unwrap().registry = Some(Registry { grants: grants.into() });
    later_votes::check([&before, &after], Some(&clients(all.clone()))).unwrap();

    for present in [
        Rights { users: false, ..all.clone() },
        Rights { snapshots: false, ..all.clone() },
        Rights { logins: false, ..all.clone() },
        Rights { budget: Some(Budget { live_bytes: 1 << 20, history_bytes: 1 << 20 }), ..all.clone() },
    ] {
        assert_refused(later_votes::check([&before, &after], Some(&clients(present))), "changed the rights of till");
    }
}

#[test]
fn an_administrator_that_decides_alone_cannot_hold_off_a_change_by_a_grant() {
    let shop = served("shop", SHOP, writer("shop/"));
    let grants = vec![Grant { client: shop.entry(), rights: writer("old/") }];
    let mut after = joint();
    after.governance.as_mut().unwrap().rules.as_mut().unwrap().registry = Some(Registry { grants });
    for before in [individual(4), single_votes()] {
        later_votes::check([&before, &after], Some(std::slice::from_ref(&shop))).unwrap();
    }
}
