//! Which names trigger the warning about loopback addresses.
#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn a_name_that_leads_to_this_machine_alone_is_noticed_and_an_address_is_meant() {
    let debian = "127.0.1.1:7000".parse().unwrap();
    assert!(is_heard_here_only("replica-0.example:7000", debian));
    assert!(is_heard_here_only("replica-0.example:7000", "[::1]:7000".parse().unwrap()));
    assert!(!is_heard_here_only("replica-0.example:7000", "192.0.2.1:7000".parse().unwrap()));
    for meant in ["127.0.1.1:7000", "[::1]:7000", "localhost:7000", "replica-0.localhost:7000"] {
        assert!(!is_heard_here_only(meant, debian), "{meant}");
    }
}
