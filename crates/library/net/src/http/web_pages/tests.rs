//! The signs by which the request of a web page is recognised.
#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn each_sign_of_a_page_is_enough_on_a_port_and_on_a_unix_socket() {
    let signs = [
        ("origin", "http://localhost"),
        ("origin", "null"),
        ("referer", "http://page.example/"),
        ("sec-fetch-site", "same-origin"),
        ("sec-fetch-site", "cross-site"),
    ];
    let no_further_names: &[String] = &[];
    for hosts in [Some(no_further_names), None] {
        let plain = || Request::builder().header(HOST, "localhost");
        assert_eq!(refusal(&plain().body(()).unwrap(), hosts), None);
        for (name, value) in signs {
            assert!(refusal(&plain().header(name, value).body(()).unwrap(), hosts).is_some(), "{name}: {value}");
        }
    }
}

#[test]
fn a_name_that_only_contains_a_name_of_the_gateway_is_foreign() {
    let hosts = ["gateway.example".to_owned()];
    for host in ["other-gateway.example", "page.gateway.example", "gateway.example.test", "127.0.0.1.example"] {
        let request = Request::builder().header(HOST, host).body(()).unwrap();
        assert!(refusal(&request, Some(&hosts)).is_some(), "{host}");
    }
}
