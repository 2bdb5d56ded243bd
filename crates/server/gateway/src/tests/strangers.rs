//! Clients of other machines need a certificate or a login.

use super::store::Memory;
use super::tls::{files, open};
use super::watches::{Watching, prefix};
use super::{Served, connect};
use crate::gateway::Gateway;
use crate::http::{Audience, Entrance, converse};
use crate::memory::{Account, Shared};
use crate::{ClientCertificates, ListenUrl, Options, ServeError, TlsFiles};
use std::sync::Arc;
use std::time::Duration;
use synod_net::http::{Connections, Stop};
use tokio::net::TcpListener;
use tokio::task::JoinSet;

/// Every call that the gateway has, but for the login. "YQ==" is the key `a`.
const CALLS: [(&str, &str); 30] = [
    ("kv/range", r#"{"key": "YQ=="}"#),
    ("kv/range", r#"{"key": "YQ==", "serializable": true}"#),
    ("kv/put", r#"{"key": "YQ=="}"#),
    ("kv/deleterange", r#"{"key": "YQ=="}"#),
    ("kv/txn", "{}"),
    ("kv/compaction", r#"{"revision": 1}"#),
    ("lease/grant", r#"{"TTL": 60}"#),
    ("lease/revoke", r#"{"ID": 1}"#),
    ("lease/keepalive", r#"{"ID": 1}"#),
    ("lease/timetolive", r#"{"ID": 1}"#),
    ("lease/leases", "{}"),
    ("cluster/member/list", "{}"),
    ("maintenance/status", "{}"),
    ("maintenance/alarm", "{}"),
    ("maintenance/defragment", "{}"),
    ("maintenance/hash", "{}"),
    ("maintenance/hashkv", "{}"),
    ("maintenance/snapshot", "{}"),
    ("maintenance/transfer-leadership", "{}"),
    ("auth/status", "{}"),
    ("auth/enable", "{}"),
    ("auth/user/add", r#"{"name": "eve", "options": {"no_password": true}}"#),
    ("auth/role/list", "{}"),
    ("lock/lock", r#"{"name": "YQ==", "lease": 1}"#),
    ("lock/unlock", r#"{"key": "YQ=="}"#),
    ("election/campaign", r#"{"name": "YQ==", "lease": 1}"#),
    ("election/proclaim", r#"{"leader": {"key": "YQ==", "rev": 2}}"#),
    ("election/leader", r#"{"name": "YQ=="}"#),
    ("election/observe", r#"{"name": "YQ=="}"#),
    ("election/resign", r#"{"leader": {"key": "YQ==", "rev": 2}}"#),
];

/// One gateway, as its own machine reaches it and as others do. Both listen on loopback, but the gateway is told that
/// the connections of the second have arrived at a public address.
async fn near_and_far(options: Options) -> [Served; 2] {
    let (store, stop) = (Arc::<Memory>::default(), Arc::new(Stop::default()));
    let gateway = Arc::new(Gateway::new(store.clone(), &[], options, stop.signal()));
    let serve_as = async |url: &str| {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (address, url) = (listener.local_addr().unwrap(), url.parse::<ListenUrl>().unwrap());
        let (gateway, stop, mut task) = (gateway.clone(), stop.clone(), JoinSet::new());
        let (feed, leases) = (gateway.feed.clone(), gateway.leases.clone());
        if url.address.public().is_some() {
            task.spawn(async move { feed.run().await });
            task.spawn(async move { leases.run().await });
        }
        task.spawn(async move {
            let (_running, mut connections) = (stop, Connections::default());
            while let Ok((socket, peer)) = listener.accept().await {
                let (gateway, url, peer) = (gateway.clone(), url.clone(), peer.to_string());
                let account = Account::new(Shared::new(1 << 30));
                let audience = Audience::Clients;
                connections.add(account.clone(), |activity| {
                    converse(Box::new(socket), Entrance { gateway, activity, account, audience, url, peer })
                });
            }
        });
        Served { address, store: store.clone(), channel: connect(address).await, _task: task }
    };
    [serve_as("http://127.0.0.1:2379").await, serve_as("http://192.0.2.1:2379").await]
}

async fn assert_all_are_refused(gateway: &Served, headers: &str, words: &str) {
    for (call, body) in CALLS {
        let (_, answer) = gateway.fetch_with(&format!("POST /v3/{call}"), headers, body).await;
        assert!(answer.contains(words), "{call}: {answer}");
    }
}

#[tokio::test]
async fn without_authentication_a_stranger_gets_nothing_but_the_pages() {
    let [near, far] = near_and_far(Options::default()).await;
    near.put("a", "1").await;
    for headers in ["", "authorization: invalid.1\r\n"] {
        assert_all_are_refused(&far, headers, "--admit-everybody").await;
    }
    let (mut own, mut foreign) = (Watching::start(&near).await, Watching::start(&far).await);
    assert!(!own.create(prefix("a", "b")).await.canceled);
    assert!(foreign.create(prefix("a", "b")).await.cancel_reason.contains("--admit-everybody"));
    assert_eq!(near.put("a", "2").await, 3, "nothing was written meanwhile");
    assert_eq!(far.fetch("GET /health", "").await.0, 200);
}

#[tokio::test]
async fn everybody_is_admitted_on_request() {
    let [_near, far] = near_and_far(Options { admits_everybody: true, ..Options::default() }).await;
    assert_eq!(far.put("a", "1").await, 2);
}

#[tokio::test]
async fn every_call_needs_a_login_and_a_stranger_is_served_only_while_authentication_is_enabled() {
    let [near, far] = near_and_far(Options::default()).await;
    let near = near.with_users().await;
    for gateway in [&near, &far] {
        assert_all_are_refused(gateway, "", "user name is empty").await;
        assert_all_are_refused(gateway, "authorization: invalid.1\r\n", "invalid auth token").await;
    }
    let root = format!("authorization: {}\r\n", far.log_in("root", "root").await.unwrap());
    let put = async |headers| far.fetch_with("POST /v3/kv/put", headers, r#"{"key": "YQ=="}"#).await.0;
    assert_eq!(put(&root).await, 200);

    assert_eq!(near.fetch_with("POST /v3/auth/disable", &root, "").await.0, 200);
    assert_ne!(put("").await, 200);
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(1)).await;
    tokio::time::resume();
    assert_eq!(put(&root).await, 403);
}

#[test]
fn no_address_for_other_machines_bypasses_the_certificates() {
    let authorities = files("authority.pem", "authority.pem").certificate;
    let clients = Some(ClientCertificates { authorities, name_users: false, revoked: None });
    let tls = open(TlsFiles { clients, ..files("gateway.pem", "gateway.pem") }).unwrap();
    let options = Options { is_shared: true, allows_plaintext: true, tls: Some(Arc::new(tls)), ..Options::default() };
    let [secure, plain, loopback, socket] =
        ["https://0.0.0.0:1", "http://0.0.0.0:2", "http://127.0.0.1:3", "unix://socket"]
            .map(|url| url.parse::<ListenUrl>().unwrap());
    assert!(!options.demands_login_at(&secure));
    assert!(options.check_urls(&[secure.clone(), loopback, socket], [&plain]).is_ok());
    assert!(matches!(options.check_urls(&[secure, plain], []), Err(ServeError::BypassesCertificates(_))));
}

#[test]
fn other_machines_are_served_without_tls_only_on_request() {
    let [secure, plain] = ["https://0.0.0.0:1", "http://0.0.0.0:2"].map(|url| url.parse::<ListenUrl>().unwrap());
    let shared = Options { is_shared: true, admits_everybody: true, ..Options::default() };
    let with_tls =
        Options { tls: Some(Arc::new(open(files("gateway.pem", "gateway.pem")).unwrap())), ..shared.clone() };
    assert!(with_tls.check_urls(&[secure], [&plain]).is_ok(), "monitoring shows no secrets");
    let clients = [plain];
    for options in [shared, with_tls] {
        assert!(matches!(options.check_urls(&clients, []), Err(ServeError::Plaintext(_))));
        assert!(Options { allows_plaintext: true, ..options }.check_urls(&clients, []).is_ok());
    }
}

#[test]
fn only_a_certificate_that_the_address_demands_replaces_the_login_of_other_machines() {
    let authorities = files("authority.pem", "authority.pem").certificate;
    let demanded = Some(ClientCertificates { authorities, name_users: false, revoked: None });
    let urls = ["https://0.0.0.0:1", "http://0.0.0.0:2", "https://127.0.0.1:3"];
    for (clients, expected) in [(None, [true, true, false]), (demanded, [false, true, false])] {
        let tls = open(TlsFiles { clients, ..files("gateway.pem", "gateway.pem") }).unwrap();
        let options = Options { tls: Some(Arc::new(tls)), ..Options::default() };
        assert_eq!(urls.map(|url| options.demands_login_at(&url.parse().unwrap())), expected);
    }
}
