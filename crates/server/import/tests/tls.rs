//! Which certificates of a running etcd are accepted. A gateway stands in for the etcd.
//!
//! The certificates in `tls/` are for 127.0.0.1 and are marked as those of authorities, as `openssl req -x509` makes
//! them. All have the key in `key.pem`, and `issued.pem` is signed by `self-signed.pem`.

use crate::fake::Fake;
use crate::running::Store;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use synod_gateway::{Address, Endpoint, Endpoints, Options, Tls, TlsFiles, TlsProtocols, serve_until};
use synod_import::{Access, RunningError, read_running};
use synod_state::map::MerkleMap;

fn file(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/tls/{name}.pem"))
}

/// What etcd shows, what the operator trusts, and which host the operator dials.
#[derive(Clone, Copy, Debug)]
struct Case {
    shown: &'static str,
    trusted: &'static str,
    host: &'static str,
}

impl Case {
    fn trusting_itself(name: &'static str) -> Self {
        Self { shown: name, trusted: name, host: "127.0.0.1" }
    }

    async fn import(self) -> Result<(), RunningError> {
        let endpoint = Endpoint::bind(&"https://127.0.0.1:0".parse().unwrap()).await.unwrap();
        let Address::Tcp(address) = endpoint.url().address else { panic!("it is a port") };
        let files = TlsFiles { certificate: file(self.shown), key: file("key"), clients: None };
        let tls = Some(Arc::new(Tls::open(files, TlsProtocols::default()).unwrap()));
        let endpoints = Endpoints { clients: vec![endpoint], monitoring: Vec::new() };
        let (store, never) = (Arc::new(Store(Mutex::default())).backend(), Box::pin(std::future::pending()));
        let endpoint = format!("https://{}:{}", self.host, address.port());
        let access = Access { endpoint, authorities: Some(file(self.trusted)), ..Access::default() };
        let empty = MerkleMap::new();
        tokio::select! {
            ended = serve_until(endpoints, store, Options { tls, ..Options::default() }, never) => panic!("{ended:?}"),
            import = read_running(&access, &empty) => import.map(drop),
        }
    }
}

#[tokio::test]
async fn a_certificate_that_is_trusted_itself_is_accepted() {
    for name in ["self-signed", "issued"] {
        Case::trusting_itself(name).import().await.unwrap();
    }
}

#[tokio::test]
async fn a_refusal_names_its_cause_and_the_way_that_remains() {
    let good = Case::trusting_itself("self-signed");
    for (case, cause) in [
        (Case { host: "localhost", ..good }, "not valid for name"),
        (Case::trusting_itself("for-clients"), "lacks serverAuth"),
        (Case { trusted: "issued", ..good }, "needs this very certificate"),
        (Case { shown: "issued", ..good }, "needs this very certificate"),
    ] {
        let refusal = case.import().await.unwrap_err().to_string();
        assert!(refusal.contains(cause) && refusal.contains("--file"), "{case:?}: {refusal}");
    }
}
