//! Addresses are given to the replicas as typed, or refused with a hint what to type instead.
#![allow(clippy::unwrap_used)]

use super::*;

fn sites(addresses: &[&str]) -> Result<Vec<Site>, Failure> {
    let given: Vec<GivenAddress> = addresses.iter().map(|address| address.parse().unwrap()).collect();
    derive_sites(&given, 7600)
}

/// For each replica, its address in the descriptor, its listen address, and the address of its admin pages.
fn told(addresses: &[&str]) -> Vec<[String; 3]> {
    let told = |site: &Site| {
        let (Endpoints { address, admin }, listen) = (site.endpoints(), site.settings().listen);
        [address, listen.unwrap_or_default(), admin]
    };
    sites(addresses).unwrap().iter().map(told).collect()
}

#[test]
fn names_and_addresses_of_both_families_are_taken_with_a_port_and_without() {
    let cases = [
        ("alpha", ["alpha:7600", "[::]:7600"]),
        (" Alpha.Example.:1 ", ["alpha.example.:1", "[::]:1"]),
        ("synod_0", ["synod_0:7600", "[::]:7600"]),
        ("10.0.0.1", ["10.0.0.1:7600", "0.0.0.0:7600"]),
        ("10.0.0.1:65535", ["10.0.0.1:65535", "0.0.0.0:65535"]),
        ("fd00::1", ["[fd00::1]:7600", "[::]:7600"]),
        ("[FD00:0::1]", ["[fd00::1]:7600", "[::]:7600"]),
        ("[fd00::1]:80", ["[fd00::1]:80", "[::]:80"]),
        ("2001:db8::1234", ["[2001:db8::1234]:7600", "[::]:7600"]),
        ("::ffff:10.0.0.1", ["10.0.0.1:7600", "0.0.0.0:7600"]),
        ("127.0.0.2:80", ["127.0.0.2:80", ""]),
        ("localhost", ["localhost:7600", ""]),
    ];
    for (typed, expected) in cases {
        let [address, listen, _] = told(&[typed]).remove(0);
        assert_eq!([address, listen], expected, "{typed}");
    }
}

#[test]
fn what_others_cannot_reach_is_refused_with_the_reason() {
    let cases = [
        ("", "write a name"),
        ("http://alpha:7600", "write a name"),
        ("alpha beta", "write a name"),
        ("-oProxyCommand=x", "write a name"),
        ("10.0.1", "write a name"),
        ("10.0.0.256", "write a name"),
        ("alpha:", "`` is no port"),
        ("alpha:http", "`http` is no port"),
        ("alpha:65536", "`65536` is no port"),
        ("alpha:0", "port 0"),
        ("[fd00::1]7600", "after the bracket"),
        ("fd00::1:7600", "[fd00::1]:7600"),
        ("0.0.0.0", "stands for all addresses"),
        ("[::]:7600", "stands for all addresses"),
        ("224.0.0.1", "no single machine"),
        ("255.255.255.255", "no single machine"),
        ("fe80::1", "one link only"),
    ];
    for (typed, reason) in cases {
        let refused = typed.parse::<GivenAddress>().unwrap_err();
        assert!(refused.contains(reason), "{typed}: {refused}");
    }
}

#[test]
fn machines_of_their_own_have_the_same_ports_and_those_that_share_one_do_not() {
    let admin = |addresses: &[&str]| told(addresses).into_iter().map(|[.., admin]| admin).collect::<Vec<_>>();
    assert_eq!(admin(&["alpha", "10.0.0.2", "fd00::3"]), ["127.0.0.1:7601"; 3]);
    assert_eq!(admin(&["alpha", "alpha:7601", "beta"]), ["127.0.0.1:7602", "127.0.0.1:7603", "127.0.0.1:7601"]);
    assert_eq!(
        admin(&["127.0.0.1", "127.0.0.2", "localhost:7601"]),
        [7602, 7603, 7604].map(|port| format!("127.0.0.1:{port}"))
    );
    assert_eq!(admin(&["alpha:65535", "alpha:65534"]), ["127.0.0.1:65533", "127.0.0.1:65532"]);
}

#[test]
fn replicas_that_would_not_reach_each_other_are_refused() {
    let refused = |addresses: &[&str]| sites(addresses).unwrap_err().message().unwrap().to_owned();
    assert!(refused(&["alpha", "beta", "ALPHA:7600"]).contains("replicas 0 and 2 are both at alpha:7600"));
    assert!(refused(&["fd00::1", "[fd00:0:0::1]"]).contains("both at [fd00::1]:7600"));
    assert!(refused(&["alpha", "127.0.0.1"]).contains("only its own machine reaches a replica at 127.0.0.1"));
}
