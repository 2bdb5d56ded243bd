//! A client cannot choose a name that makes a suggested command do something else.

use super::{ClientEntry, as_argument, fingerprint, has_name};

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
