//! A client cannot choose a name that makes a suggested command do something else, and an option means one client.
#![allow(clippy::unwrap_used)]

use super::{Choice, ClientEntry, as_argument, fingerprint, fingerprint_of, has_name};
use crate::change::tests::fixtures::{SHOP, TILL, assert_refused, served, writer};

#[test]
fn a_suggested_command_names_its_client_and_nothing_else() {
    let client = |name: &str, key: u8| ClientEntry { name: name.to_owned(), key: [key; 32], transport_key: [9; 32] };
    let gateway = client("gateway", 1);
    assert_eq!(as_argument(&gateway), "gateway");
    for name in ["x;id", "$(id)", "--dir", "", &fingerprint(&[gateway.key, gateway.transport_key])] {
        let argument = as_argument(&client(name, 2));
        assert!(argument != name && argument.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b'-'), "{name}");
        assert!(has_name(&client(name, 2), &argument) && !has_name(&gateway, &argument), "{name}");
    }
}

#[test]
fn a_name_that_two_clients_have_keeps_neither() {
    let clients = vec![served("shop", SHOP, writer("shop/")), served("shop", TILL, writer(""))];
    let keeping = |name: String| Choice { keep: &[name], remove: &[] }.divide(clients.clone(), |_| false);
    assert_refused(keeping("shop".to_owned()), "several clients");
    assert_eq!(keeping(fingerprint_of(&clients[0])).unwrap().0, clients[..1]);
}

#[test]
fn a_client_that_is_removed_leaves_although_it_is_trusted_and_a_mistyped_name_is_refused() {
    let clients = vec![served("shop", SHOP, writer("shop/")), served("till", TILL, writer("till/"))];
    let removing = |name: &str| Choice { keep: &[], remove: &[name.to_owned()] }.divide(clients.clone(), |_| true);
    assert_eq!(removing("till").unwrap().0, clients[..1]);
    assert_refused(removing("tilt"), "there is no client tilt");
}
