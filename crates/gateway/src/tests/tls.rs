//! Clients that speak TLS. Who they are, their certificates say.

use super::Served;
use super::store::Memory;
use crate::{ClientCertificates, Options, Tls, TlsFiles, serve};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio_rustls::TlsConnector;

/// A certificate with its key, or an authority without.
fn file(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("src/tests/tls").join(name)
}

pub(super) fn files(certificate: &str, key: &str) -> TlsFiles {
    TlsFiles { certificate: file(certificate), key: file(key), clients: None }
}

/// Reads a key over TLS, and returns the code of the response. `None` if there is none.
async fn read(address: SocketAddr, certificate: Option<&str>, key: &str) -> Option<String> {
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(file("authority.pem")).unwrap()).unwrap();
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let config = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions().unwrap();
    let config = config.with_root_certificates(roots);
    let config = match certificate.map(file) {
        None => config.with_no_client_auth(),
        Some(file) => {
            let certificate = CertificateDer::from_pem_file(&file).unwrap();
            config.with_client_auth_cert(vec![certificate], PrivateKeyDer::from_pem_file(&file).unwrap()).unwrap()
        }
    };
    let name = ServerName::from(address.ip());
    let socket = TcpStream::connect(address).await.unwrap();
    let mut stream = TlsConnector::from(Arc::new(config)).connect(name, socket).await.ok()?;
    let (length, mut text) = (key.len() + 10, String::new());
    let request =
        format!("POST /v3/kv/range HTTP/1.0\r\nhost: x\r\ncontent-length: {length}\r\n\r\n{{\"key\":\"{key}\"}}");
    stream.write_all(request.as_bytes()).await.ok()?;
    stream.read_to_string(&mut text).await.ok()?;
    Some(text.split(' ').nth(1)?.to_owned())
}

#[tokio::test]
async fn a_certificate_names_the_user() {
    let store = Arc::new(Memory::default());
    Served::with(store.clone()).await.with_users().await;
    let clients = ClientCertificates { authorities: file("authority.pem"), name_users: true, revoked: None };
    let tls = Tls::open(TlsFiles { clients: Some(clients), ..files("gateway.pem", "gateway.pem") }).unwrap();
    let options = Options { tls: Some(Arc::new(tls)), ..Options::default() };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (address, mut task) = (listener.local_addr().unwrap(), JoinSet::new());
    task.spawn(async move { serve(listener, store, options).await.unwrap() });

    // The keys are "a" and "b".
    assert_eq!(read(address, Some("ann.pem"), "YQ==").await.as_deref(), Some("200"));
    assert_eq!(read(address, Some("ann.pem"), "Yg==").await.as_deref(), Some("403"));
    assert_eq!(read(address, Some("gateway.pem"), "YQ==").await.as_deref(), Some("403"), "there is no such user");
    assert_eq!(read(address, None, "YQ==").await, None, "who has no certificate is not heard");
}

/// `revokes-ann.crl` lists the serial number of `ann.pem`, and `revokes-nobody.crl` none.
#[tokio::test]
async fn a_revoked_certificate_is_refused_from_the_next_handshake_on_and_all_are_without_a_list() {
    let folder = tempfile::tempdir().unwrap();
    let list = folder.path().join("list");
    let clients =
        ClientCertificates { authorities: file("authority.pem"), name_users: false, revoked: Some(list.clone()) };
    let open = || Tls::open(TlsFiles { clients: Some(clients.clone()), ..files("gateway.pem", "gateway.pem") });
    fs::copy(file("authority.pem"), &list).unwrap();
    assert!(open().unwrap_err().to_string().contains("list: no CRL"));
    let [nobody, ann] = ["revokes-nobody.crl", "revokes-ann.crl"].map(|name| fs::read(file(name)).unwrap());
    fs::write(&list, &nobody).unwrap();
    let options = Options { tls: Some(Arc::new(open().unwrap())), ..Options::default() };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (address, mut task) = (listener.local_addr().unwrap(), JoinSet::new());
    task.spawn(async move { serve(listener, Arc::new(Memory::default()), options).await.unwrap() });

    let heard = async || {
        let is_heard = async |certificate| read(address, Some(certificate), "YQ==").await.is_some();
        [is_heard("ann.pem").await, is_heard("gateway.pem").await]
    };
    assert_eq!(heard().await, [true, true]);
    let der = CertificateRevocationListDer::from_pem_slice(&ann).unwrap().to_vec();
    for (content, expected) in [
        (ann.clone(), [false, true]),
        (der.clone(), [false, true]),
        ([&nobody[..], &ann].concat(), [false, true]),
        ([&nobody[..], &ann[..ann.len() / 2]].concat(), [false, false]),
        (der[..der.len() / 2].to_vec(), [false, false]),
        (Vec::new(), [false, false]),
    ] {
        fs::write(&list, &content).unwrap();
        assert_eq!(heard().await, expected, "{}", String::from_utf8_lossy(&content));
    }
    fs::remove_file(&list).unwrap();
    assert_eq!(heard().await, [false, false]);
}

#[test]
fn what_is_wrong_with_a_file_is_said_before_anybody_connects() {
    for (certificate, key, wanted) in [
        ("gateway.pem", "ann.pem", "ann.pem: this is not the key of the certificate in"),
        ("expired.pem", "gateway.pem", "expired.pem: the certificate has expired at 2020-01-02"),
        ("gateway.pem", "authority.pem", "there is no private key in PEM, but a certificate: are the files swapped?"),
        ("missing.pem", "gateway.pem", "missing.pem: No such file"),
        ("../tls.rs", "gateway.pem", "there is no certificate in PEM"),
    ] {
        let error = Tls::open(files(certificate, key)).unwrap_err().to_string();
        assert!(error.contains(wanted), "{error}");
    }
}
