//! Clients that speak TLS. Who they are, their certificates say.

use super::Served;
use super::store::Memory;
use crate::tls::{Refusal, RefusalLog};
use crate::{ClientCertificates, Options, ProtocolsError, Tls, TlsFiles, TlsProtocols, TlsVersion, serve};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer, PrivateKeyDer, ServerName};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::version::{TLS12, TLS13};
use rustls::{CipherSuite, ClientConfig, RootCertStore, SupportedProtocolVersion};
use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use synod_etcd::Caller;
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

pub(super) fn open(files: TlsFiles) -> Result<Tls, crate::TlsError> {
    Tls::open(files, TlsProtocols::default())
}

/// A client that speaks one version, and shows the certificate in a file whatever that certificate is.
pub(super) fn client(version: &'static SupportedProtocolVersion, certificate: Option<&str>) -> TlsConnector {
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(file("authority.pem")).unwrap()).unwrap();
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let config = ClientConfig::builder_with_provider(provider.clone()).with_protocol_versions(&[version]).unwrap();
    let config = config.with_root_certificates(roots);
    TlsConnector::from(Arc::new(match certificate.map(file) {
        None => config.with_no_client_auth(),
        Some(file) => {
            let key = provider.key_provider.load_private_key(PrivateKeyDer::from_pem_file(&file).unwrap()).unwrap();
            let shown = CertifiedKey::new(vec![CertificateDer::from_pem_file(&file).unwrap()], key);
            config.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(shown)))
        }
    }))
}

/// What the gateway makes of a handshake: the cipher suite and the user, or the reason for its log.
async fn shake(tls: &Tls, client: TlsConnector) -> Result<(CipherSuite, Option<Caller>), String> {
    let (near, far) = tokio::io::duplex(1 << 16);
    let (accepted, _client) = tokio::join!(tls.accept(near), client.connect("127.0.0.1".try_into().unwrap(), far));
    let (stream, user) = accepted.map_err(|refusal| refusal.unwrap().to_string())?;
    Ok((stream.get_ref().1.negotiated_cipher_suite().unwrap().suite(), user))
}

/// Reads a key over TLS, and returns the code of the response. `None` if there is none.
pub(super) async fn read(address: SocketAddr, certificate: Option<&str>, key: &str) -> Option<String> {
    let name = ServerName::from(address.ip());
    let socket = TcpStream::connect(address).await.unwrap();
    let mut stream = client(&TLS13, certificate).connect(name, socket).await.ok()?;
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
    let tls = open(TlsFiles { clients: Some(clients), ..files("gateway.pem", "gateway.pem") }).unwrap();
    let options = Options { tls: Some(Arc::new(tls)), ..Options::default() };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let mut task = JoinSet::new();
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
    let open = || open(TlsFiles { clients: Some(clients.clone()), ..files("gateway.pem", "gateway.pem") });
    fs::copy(file("authority.pem"), &list).unwrap();
    assert!(open().unwrap_err().to_string().contains("list: no CRL"));
    let [nobody, ann] = ["revokes-nobody.crl", "revokes-ann.crl"].map(|name| fs::read(file(name)).unwrap());
    fs::write(&list, &nobody).unwrap();
    let options = Options { tls: Some(Arc::new(open().unwrap())), ..Options::default() };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let mut task = JoinSet::new();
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

/// Connects as Ann and with another certificate. After `change`, only Ann's connection has to end.
async fn only_ann_is_cut_off(clients: ClientCertificates, staying: &'static str, change: impl FnOnce()) {
    let tls = open(TlsFiles { clients: Some(clients), ..files("gateway.pem", "gateway.pem") }).unwrap();
    let options = Options { tls: Some(Arc::new(tls)), ..Options::default() };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let mut task = JoinSet::new();
    task.spawn(async move { serve(listener, Arc::new(Memory::default()), options).await.unwrap() });
    let is_answered = async |stream: &mut tokio_rustls::client::TlsStream<TcpStream>| {
        stream.write_all(b"GET /livez HTTP/1.1\r\nhost: here\r\n\r\n").await.unwrap();
        stream.read(&mut [0; 1000]).await.is_ok_and(|count| count > 0)
    };
    let connect = async |certificate| {
        let socket = TcpStream::connect(address).await.unwrap();
        client(&TLS13, Some(certificate)).connect(address.ip().into(), socket).await.unwrap()
    };
    let mut revoked = connect("ann.pem").await;
    let mut other = connect(staying).await;
    assert!(is_answered(&mut revoked).await && is_answered(&mut other).await);

    change();
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(61)).await;
    tokio::time::resume();
    assert!(!super::cluster::soon(revoked.read(&mut [0])).await.is_ok_and(|count| count > 0));
    assert!(is_answered(&mut other).await);
}

#[tokio::test]
async fn the_open_connection_of_a_revoked_certificate_ends_within_a_minute_and_others_stay() {
    let folder = tempfile::tempdir().unwrap();
    let list = folder.path().join("list");
    let install = |name| fs::write(&list, fs::read(file(name)).unwrap()).unwrap();
    install("revokes-nobody.crl");
    let clients =
        ClientCertificates { authorities: file("authority.pem"), name_users: false, revoked: Some(list.clone()) };
    only_ann_is_cut_off(clients, "gateway.pem", || install("revokes-ann.crl")).await;
}

#[tokio::test]
async fn the_open_connection_of_a_withdrawn_authority_ends_and_others_stay() {
    let folder = tempfile::tempdir().unwrap();
    let trusted = folder.path().join("trusted");
    let [of_ann, of_other] = ["authority.pem", "self-signed.pem"].map(|name| fs::read(file(name)).unwrap());
    fs::write(&trusted, [&of_ann[..], &of_other].concat()).unwrap();
    let clients = ClientCertificates { authorities: trusted.clone(), name_users: false, revoked: None };
    only_ann_is_cut_off(clients, "reissued.pem", || fs::write(&trusted, &of_other).unwrap()).await;
}

/// TLS that trusts `authority.pem` and has revoked nobody, by the files `trusted` and `list` in this folder.
fn with_files_in(folder: &Path) -> Tls {
    let [authorities, list] = ["trusted", "list"].map(|name| folder.join(name));
    fs::write(&authorities, fs::read(file("authority.pem")).unwrap()).unwrap();
    fs::write(&list, fs::read(file("revokes-nobody.crl")).unwrap()).unwrap();
    let clients = Some(ClientCertificates { authorities, name_users: false, revoked: Some(list) });
    open(TlsFiles { clients, ..files("gateway.pem", "gateway.pem") }).unwrap()
}

fn revoke_ann(folder: &Path) {
    fs::write(folder.join("list"), fs::read(file("revokes-ann.crl")).unwrap()).unwrap();
}

/// Why an open connection with these certificates ends within two minutes of the paused clock, if it does.
async fn end_of(tls: &Tls, chain: &[&str]) -> Option<Refusal> {
    let chain: Vec<_> = chain.iter().map(|name| CertificateDer::from_pem_file(file(name)).unwrap()).collect();
    tokio::time::timeout(Duration::from_secs(121), tls.revokes(&chain)).await.ok()
}

#[tokio::test(start_paused = true)]
async fn the_list_is_read_again_for_open_connections_and_holds_for_each_certificate_of_a_chain() {
    let folder = tempfile::tempdir().unwrap();
    let tls = with_files_in(folder.path());
    let chain = ["gateway.pem", "ann.pem"];
    assert!(end_of(&tls, &chain).await.is_none());
    revoke_ann(folder.path());
    assert!(matches!(end_of(&tls, &chain).await, Some(Refusal::Revoked(_))));
}

#[tokio::test(start_paused = true)]
async fn files_that_cannot_be_read_end_no_connection_and_broken_authorities_hide_no_revocation() {
    let folder = tempfile::tempdir().unwrap();
    let tls = with_files_in(folder.path());
    for name in ["trusted", "list"] {
        fs::remove_file(folder.path().join(name)).unwrap();
    }
    assert!(end_of(&tls, &["ann.pem"]).await.is_none());
    revoke_ann(folder.path());
    assert!(matches!(end_of(&tls, &["ann.pem"]).await, Some(Refusal::Revoked(_))));
}

#[tokio::test(start_paused = true)]
async fn a_revoked_certificate_resumes_no_session() {
    let folder = tempfile::tempdir().unwrap();
    let tls = with_files_in(folder.path());
    // The client remembers its session, and tries to resume it.
    let ann = client(&TLS12, Some("ann.pem"));
    shake(&tls, ann.clone()).await.unwrap();
    revoke_ann(folder.path());
    assert!(shake(&tls, ann).await.unwrap_err().contains("revoked"));
}

#[tokio::test]
async fn a_certificate_names_no_user_unless_the_operator_has_asked_for_that() {
    let folder = tempfile::tempdir().unwrap();
    let tls = with_files_in(folder.path());
    let (_, user) = shake(&tls, client(&TLS13, Some("ann.pem"))).await.unwrap();
    assert_eq!(user, None);
}

/// `authority.pem` has issued `ann.pem`, and `self-signed.pem` has issued `reissued.pem`.
#[tokio::test(start_paused = true)]
async fn a_withdrawn_authority_ends_within_a_minute_whatever_is_wrong_with_the_files() {
    let folder = tempfile::tempdir().unwrap();
    let [own, authorities] = ["own", "trusted"].map(|name| folder.path().join(name));
    let install = |name, path: &Path| fs::write(path, fs::read(file(name)).unwrap()).unwrap();
    for unusable in ["ann.pem", "expired.pem", "revokes-ann.crl"] {
        install("gateway.pem", &own);
        install("authority.pem", &authorities);
        let clients = Some(ClientCertificates { authorities: authorities.clone(), name_users: false, revoked: None });
        let tls = open(TlsFiles { certificate: own.clone(), key: file("gateway.pem"), clients }).unwrap();
        // Each client remembers its sessions, and tries to resume them.
        let [old, new] = ["ann.pem", "reissued.pem"].map(|name| client(&TLS12, Some(name)));
        let admitted = async || [shake(&tls, old.clone()).await.is_ok(), shake(&tls, new.clone()).await.is_ok()];
        assert_eq!(admitted().await, [true, false]);

        install(unusable, &own);
        install("self-signed.pem", &authorities);
        tokio::time::advance(Duration::from_secs(61)).await;
        assert_eq!(admitted().await, [false, true], "{unusable}");

        fs::write(&authorities, "").unwrap();
        tokio::time::advance(Duration::from_secs(61)).await;
        assert!(shake(&tls, new.clone()).await.unwrap_err().contains("nobody gets in while the authorities"));
        install("authority.pem", &authorities);
        tokio::time::advance(Duration::from_secs(2)).await;
        assert_eq!(admitted().await, [true, false]);
    }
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
        let error = open(files(certificate, key)).unwrap_err().to_string();
        assert!(error.contains(wanted), "{error}");
    }
}

#[tokio::test]
async fn versions_and_cipher_suites_are_those_that_were_asked_for() {
    use CipherSuite::TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384 as AES;
    use CipherSuite::TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256 as CHACHA;
    use TlsVersion::{V1_2, V1_3};
    let (chacha, cbc) = ("TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305", "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA");
    let protocols = |versions, suites: &[&str]| {
        TlsProtocols::new(versions, &suites.iter().map(ToString::to_string).collect::<Vec<_>>())
    };
    for (versions, suites, of_tls12, speaks_tls13) in [
        (V1_2..=V1_3, &[][..], Ok(AES), true),
        (V1_2..=V1_2, &[], Ok(AES), false),
        (V1_3..=V1_3, &[], Err("--tls-min-version"), true),
        (V1_2..=V1_3, &[cbc, chacha], Ok(CHACHA), true),
        (V1_2..=V1_3, &[cbc], Err("--tls-min-version"), true),
        (V1_2..=V1_3, &["TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"], Err("--cipher-suites"), true),
    ] {
        let tls = Tls::open(files("gateway.pem", "gateway.pem"), protocols(versions, suites).unwrap()).unwrap();
        match (shake(&tls, client(&TLS12, None)).await, of_tls12) {
            (Ok((suite, _)), Ok(expected)) => assert_eq!(suite, expected),
            (Err(why), Err(word)) => assert!(why.contains(word), "{why}"),
            other => panic!("{suites:?}: {other:?}"),
        }
        assert_eq!(shake(&tls, client(&TLS13, None)).await.is_ok(), speaks_tls13, "{suites:?}");
    }
    assert_eq!(protocols(V1_3..=V1_2, &[]).unwrap_err(), ProtocolsError::EmptyRange);
    assert_eq!(protocols(V1_2..=V1_2, &[cbc]).unwrap_err(), ProtocolsError::NoCipherSuite);
}

/// `self-signed.pem` has issued the other certificates, except `ann.pem` and `outdated.pem`, which signs itself, too.
#[tokio::test]
async fn certificates_of_plain_openssl_commands_are_accepted_or_refused_with_their_cause() {
    let folder = tempfile::tempdir().unwrap();
    let authorities = folder.path().join("trusted");
    fs::write(&authorities, ["self-signed.pem", "outdated.pem"].map(|name| fs::read(file(name)).unwrap()).concat())
        .unwrap();
    let clients = Some(ClientCertificates { authorities, name_users: true, revoked: None });
    let tls = open(TlsFiles { clients, ..files("gateway.pem", "gateway.pem") }).unwrap();
    for version in [&TLS12, &TLS13] {
        for name in ["self-signed", "reissued"] {
            let (_, user) = shake(&tls, client(version, Some(&format!("{name}.pem")))).await.unwrap();
            assert_eq!(user, Some(Caller::User { name: name.to_owned(), login: None }));
        }
        for (certificate, cause) in [
            (Some("version-1.pem"), "version 1, which the gateway cannot check; this makes a good one: printf"),
            (Some("sub-authority.pem"), "(CA:TRUE)"),
            (Some("outdated.pem"), "not valid at this time"),
            (Some("server-only.pem"), "lacks clientAuth"),
            (Some("ann.pem"), "from no authority"),
            (None, "shows no certificate"),
        ] {
            let why = shake(&tls, client(version, certificate)).await.unwrap_err();
            assert!(why.contains(cause), "{certificate:?}: {why}");
        }
    }
}

#[tokio::test]
async fn the_gateways_own_certificate_is_for_clients_to_verify() {
    let tls = open(files("version-1.pem", "version-1.pem")).unwrap();
    assert!(shake(&tls, client(&TLS13, None)).await.unwrap_err().contains("subjectAltName of --cert-file"));
}

#[tokio::test(start_paused = true)]
async fn a_client_without_tls_or_too_slow_is_a_refusal_and_a_probe_of_the_port_is_none() {
    let tls = open(files("gateway.pem", "gateway.pem")).unwrap();
    let refusal = async |sent: &[u8]| {
        let (near, mut far) = tokio::io::duplex(1 << 16);
        far.write_all(sent).await.unwrap();
        let _open = (!sent.is_empty()).then_some(far);
        tls.accept(near).await.unwrap_err()
    };
    assert!(matches!(refusal(b"GET /health HTTP/1.1\r\n\r\n").await, Some(Refusal::NoTls)));
    assert!(matches!(refusal(b"\x16\x03").await, Some(Refusal::Slow)));
    assert!(refusal(b"").await.is_none());
}

#[tokio::test(start_paused = true)]
async fn each_kind_of_refusal_has_its_own_turn_in_the_log() {
    let (log, broken) = (RefusalLog::default(), open(files("missing.pem", "missing.pem")).unwrap_err());
    let refusals = [Refusal::Revoked("1".into()), Refusal::Revoked("2".into()), Refusal::BrokenList(broken)];
    let turns = || refusals.each_ref().map(|refusal| log.take_turn(refusal));
    assert_eq!([turns(), turns()], [[true, false, true], [false; 3]]);
    tokio::time::advance(Duration::from_secs(10)).await;
    assert_eq!(turns(), [true, false, true]);
}

#[tokio::test]
async fn files_in_pem_are_read_as_editors_save_them() {
    let folder = tempfile::tempdir().unwrap();
    let encodings: [fn(&str) -> Vec<u8>; 3] = [
        |text| text.as_bytes().to_vec(),
        |text| text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        |text| text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
    ];
    for encode in encodings {
        // Each part has its byte-order mark, as after `cat`.
        let join = |names: &[&str]| {
            let mut bytes = Vec::new();
            for name in names {
                let text = fs::read_to_string(file(name)).unwrap().replace('\n', "\r\n");
                bytes.extend(encode(&format!("\u{feff}{text}")));
            }
            let path = folder.path().join(names[0]);
            fs::write(&path, bytes).unwrap();
            path
        };
        let authorities = join(&["self-signed.pem", "authority.pem"]);
        let revoked = Some(join(&["revokes-nobody.crl", "revokes-ann.crl"]));
        let clients = Some(ClientCertificates { authorities, name_users: false, revoked });
        let own = join(&["gateway.pem"]);
        let tls = open(TlsFiles { certificate: own.clone(), key: own, clients }).unwrap();
        assert!(shake(&tls, client(&TLS13, Some("gateway.pem"))).await.is_ok());
        assert!(shake(&tls, client(&TLS13, Some("ann.pem"))).await.unwrap_err().contains("revoked"));
    }
}

#[test]
fn a_file_without_an_end_is_refused() {
    let good = files("gateway.pem", "gateway.pem");
    let endless = PathBuf::from("/dev/zero");
    let clients = |authorities, revoked| Some(ClientCertificates { authorities, name_users: false, revoked });
    for files in [
        TlsFiles { certificate: endless.clone(), ..good.clone() },
        TlsFiles { key: endless.clone(), ..good.clone() },
        TlsFiles { clients: clients(endless.clone(), None), ..good.clone() },
        TlsFiles { clients: clients(file("authority.pem"), Some(endless)), ..good },
    ] {
        assert_eq!(open(files).unwrap_err().to_string(), "/dev/zero: a file for TLS has at most 16 MiB");
    }
}
