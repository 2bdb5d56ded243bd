//! Which of etcd's settings keep a gateway from starting, and which get a warning.

use super::tls::{files, open};
use crate::{ClientCertificates, ListenUrl, Options, TlsFiles, check_variable};
use std::sync::Arc;

/// Whether a gateway starts with this setting: without TLS, and with it.
fn starts(setting: &str) -> [bool; 2] {
    let (name, value) = setting.split_once('=').unwrap();
    let tls = Arc::new(open(files("gateway.pem", "gateway.pem")).unwrap());
    [None, Some(tls)].map(|tls| {
        let url = ListenUrl { address: "127.0.0.1:2379".parse().unwrap(), has_tls: tls.is_some() };
        let checked = check_variable(&format!("ETCD_{name}"), value, &[url], &Options { tls, ..Options::default() });
        checked.inspect_err(|refusal| assert!(refusal.to_string().contains(name), "{refusal}")).is_ok()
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
        ("BCRYPT_COST=ten", NEVER),
        ("PEER_TRUSTED_CA_FILE=ca.pem", ALWAYS),
        ("PEER_TRUSTED_CA_FILE=", ALWAYS),
        ("LISTEN_PEER_URLS=http://127.0.0.1:2380", ALWAYS),
    ] {
        assert_eq!(starts(setting), expected, "{setting}");
    }
}

#[test]
fn a_restriction_that_is_misspelt_empty_or_in_small_letters_is_refused_unless_it_holds_anyway() {
    let file = |name| files(name, name).certificate;
    let revoked = Some(file("revokes-ann.crl"));
    let clients = Some(ClientCertificates { authorities: file("authority.pem"), name_users: true, revoked });
    let tls = open(TlsFiles { clients, ..files("gateway.pem", "gateway.pem") }).unwrap();
    let strict = Options { tls: Some(Arc::new(tls)), ..Options::default() };
    let [port, socket] = ["http://127.0.0.1:2379", "unix://socket"].map(|url| [url.parse().unwrap()]);
    for (variable, value, advice) in [
        ("ETCD_TRUSTED_CA", "secret", "write ETCD_TRUSTED_CA_FILE"),
        ("ETCD_TRUSTD_CAFILE", "secret", "write ETCD_TRUSTED_CA_FILE"),
        ("ETCD_CLIENT_CA_FILE", "secret", "write ETCD_TRUSTED_CA_FILE"),
        ("etcd_trusted_ca_file", "secret", "write ETCD_TRUSTED_CA_FILE"),
        ("ETCD_CERT_AUTH", "true", "write ETCD_CLIENT_CERT_AUTH"),
        ("ETCD_CRL_FILE", "secret", "write ETCD_CLIENT_CRL_FILE"),
        ("ETCD_LISTEN_CLIENT_URL", "unix://secret", "write ETCD_LISTEN_CLIENT_URLS"),
        ("ETCD_TRUSTED_CA_FILE", "", "is empty"),
        ("ETCD_CLIENT_CERT_AUTH", "", "is empty"),
        ("ETCD_CLIENT_CRL_FILE", "", "is empty"),
    ] {
        let refusal = check_variable(variable, value, &port, &Options::default()).unwrap_err().to_string();
        assert!(refusal.contains(advice) && !refusal.contains("secret"), "{refusal}");
        assert!(check_variable(variable, value, &socket, &strict).is_ok(), "{variable}");
    }
    assert!(check_variable("etcd_config_file", "etcd.yml", &socket, &strict).is_err());
}

#[test]
fn a_list_of_hosts_is_refused_if_any_address_lacks_tls() {
    let urls = ["https://127.0.0.1:2379", "http://127.0.0.1:2378"].map(|url| url.parse().unwrap());
    let options =
        Options { tls: Some(Arc::new(open(files("gateway.pem", "gateway.pem")).unwrap())), ..Options::default() };
    assert!(check_variable("ETCD_HOST_WHITELIST", "localhost", &urls, &options).is_err());
}

#[test]
fn every_other_variable_of_etcd_gets_a_warning_without_its_value() {
    let warning = |name, value| check_variable(name, value, &[], &Options::default()).unwrap();
    for name in ["ETCD_CORS", "ETCD_PEER_CERT_FILE", "ETCD_LOG_LEVEL", "ETCD_ROOT_PASSWORD", "ETCD_BCRYPT_COST"] {
        let told = warning(name, "4").unwrap();
        assert!(told.starts_with(&format!("{name} is ignored: ")) && !told.contains('4'), "{told}");
        assert_eq!(warning(name, ""), None);
    }
    assert_eq!([warning("ETCDCTL_API", "3"), warning("ETCD_AUTH_TOKEN", "simple")], [None, None]);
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
    ] {
        let is_covered = [false, true].map(|has_tls| {
            let own = ListenUrl { address: address.parse().unwrap(), has_tls };
            urls.split(',').any(|url| url.parse::<ListenUrl>().unwrap().covers(&own))
        });
        assert_eq!(is_covered, expected, "{urls} and {address}");
    }
}

#[test]
fn authorities_do_not_stand_for_a_list_of_revoked_certificates_nor_a_socket_for_all_addresses() {
    let authorities = files("authority.pem", "authority.pem").certificate;
    let clients = Some(ClientCertificates { authorities, name_users: true, revoked: None });
    let tls = open(TlsFiles { clients, ..files("gateway.pem", "gateway.pem") }).unwrap();
    let options = Options { tls: Some(Arc::new(tls)), ..Options::default() };
    let urls = ["unix://socket", "https://127.0.0.1:2379"].map(|url| url.parse().unwrap());
    for (variable, value) in
        [("ETCD_CRL_FILE", "list"), ("ETCD_CLIENT_CRL_FILE", ""), ("ETCD_LISTEN_CLIENT_URL", "unix://socket")]
    {
        assert!(check_variable(variable, value, &urls, &options).is_err(), "{variable}");
    }
}
