//! Which of etcd's settings keep a gateway from starting.

use super::tls::files;
use crate::{Options, check_environment};
use std::sync::Arc;

/// Whether a gateway at this address starts with this setting: without TLS, and with it.
fn starts(setting: &str, address: &str) -> [bool; 2] {
    let (name, value) = setting.split_once('=').unwrap();
    let tls = Arc::new(super::tls::open(files("gateway.pem", "gateway.pem")).unwrap());
    [None, Some(tls)].map(|tls| {
        let lookup = |wanted: &str| (wanted.strip_prefix("ETCD_") == Some(name)).then(|| value.to_owned());
        let checked = check_environment(lookup, &address.parse().unwrap(), &Options { tls, ..Options::default() });
        checked.inspect_err(|refusal| assert!(refusal.to_string().contains(setting), "{refusal}")).is_ok()
    })
}

const NEVER: [bool; 2] = [false, false];
const WITH_TLS: [bool; 2] = [false, true];
const ALWAYS: [bool; 2] = [true, true];

#[test]
fn a_restriction_is_kept_or_refused() {
    for (setting, expected) in [
        ("CONFIG_FILE=etcd.yml", NEVER),
        ("CONFIG_FILE=", ALWAYS),
        ("CA_FILE=ca.pem", NEVER),
        ("CLIENT_CERT_ALLOWED_HOSTNAME=ann", NEVER),
        ("LISTEN_CLIENT_HTTP_URLS=http://127.0.0.1:2381", NEVER),
        ("AUTO_TLS=true", WITH_TLS),
        ("AUTO_TLS=false", ALWAYS),
        ("HOST_WHITELIST=localhost", WITH_TLS),
        ("HOST_WHITELIST=*", ALWAYS),
        ("ENABLE_GRPC_GATEWAY=false", NEVER),
        ("ENABLE_GRPC_GATEWAY=true", ALWAYS),
        ("AUTH_TOKEN=jwt,ttl=1m", NEVER),
        ("AUTH_TOKEN=simple", ALWAYS),
        ("BCRYPT_COST=11", NEVER),
        ("BCRYPT_COST=10", ALWAYS),
        ("MAX_TXN_OPS=64", ALWAYS),
    ] {
        assert_eq!(starts(setting, "127.0.0.1:2379"), expected, "{setting}");
    }
}

#[test]
fn a_gateway_listens_no_wider_than_etcd_would() {
    for (urls, address, expected) in [
        ("http://localhost:2379", "127.0.0.1:2379", ALWAYS),
        ("http://0.0.0.0:2379", "127.0.0.1:2379", ALWAYS),
        ("unix:///run/etcd,http://[::1]:2379", "[::1]:2379", ALWAYS),
        ("https://127.0.0.1:2379", "127.0.0.1:2379", WITH_TLS),
        ("http://127.0.0.1:2379", "0.0.0.0:2379", NEVER),
        ("http://127.0.0.1:2379", "127.0.0.1:2380", NEVER),
        ("unix:///run/etcd", "127.0.0.1:2379", NEVER),
        ("unix:///run/etcd", "unix:///run/other", NEVER),
        ("unixs:///run/etcd", "unix:///run/etcd", WITH_TLS),
        ("127.0.0.1:2379", "127.0.0.1:2379", NEVER),
    ] {
        assert_eq!(starts(&format!("LISTEN_CLIENT_URLS={urls}"), address), expected, "{urls} and {address}");
    }
}
