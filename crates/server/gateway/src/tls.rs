//! TLS towards clients, with the files that etcd takes for it.
//!
//! The files are read again while the gateway runs. Its own certificate restricts nobody, so the last good one stays in
//! use. The authorities do restrict, so only those count that are in their file now, whatever is wrong with the others.

mod protocols;
mod refusal;
mod revocation;
mod verifier;

pub use protocols::{ProtocolsError, TlsProtocols, TlsVersion};
pub(crate) use refusal::{Refusal, RefusalLog};

use revocation::{CHECK_AGAIN, RecentList};
use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::server::danger::ClientCertVerifier;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use std::fmt::Display;
use std::fs::File;
use std::future::pending;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime};
use synod_etcd::{Caller, MAX_NAME_BYTES};
use synod_folders::text::{self, TextError};
use synod_net::http::Connection;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, timeout};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use verifier::Verifier;
use x509_cert::Certificate;
use x509_cert::der::{Decode, Encode};

/// How often the files are read again, because certificates are renewed.
const READ_AGAIN: Duration = Duration::from_secs(60);
/// How often the files are read again while nobody gets in, because the authorities cannot be read.
const TRY_AGAIN: Duration = Duration::from_secs(1);
/// Bytes of a file, at most. That is enough for a list of 200,000 revoked certificates.
const FILE_BYTES_MAX: u64 = 16 << 20;
/// How long a client may take to agree on keys.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// The gateway's certificate and key, and which clients it speaks to. Certificates and keys are in PEM.
#[derive(Clone, Debug)]
pub struct TlsFiles {
    /// The gateway's certificate, followed by those of the authorities between it and the one that clients trust.
    pub certificate: PathBuf,
    /// Its private key.
    pub key: PathBuf,
    /// Who may connect; anybody if there is none.
    pub clients: Option<ClientCertificates>,
}

/// Which certificate a client must have.
#[derive(Clone, Debug)]
pub struct ClientCertificates {
    /// The authorities, one of which must have issued a client's certificate. While the file cannot be used, nobody
    /// gets in. The open connections of an authority that is taken out end within two minutes.
    pub authorities: PathBuf,
    /// Whether its common name is the name of a user, who does not have to log in then.
    pub name_users: bool,
    /// Lists of revoked certificates, in DER or PEM. The file is read for each handshake, and while it cannot be,
    /// nobody gets in. The open connections of a revoked certificate end within a minute.
    pub revoked: Option<PathBuf>,
}

/// Why files cannot be used for TLS.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{}: {why}", .file.display())]
pub struct TlsError {
    file: PathBuf,
    why: String,
}

/// What the gateway needs to speak TLS. When the files change, so does this within a minute.
#[derive(Debug)]
pub struct Tls {
    files: TlsFiles,
    protocols: TlsProtocols,
    current: Mutex<Loaded>,
    recent_list: RecentList,
}

/// What came of the last reading of the files.
#[derive(Debug)]
struct Loaded {
    own: Arc<CertifiedKey>,
    /// The TLS configuration, or the error from reading the authorities.
    config: Result<Configuration, TlsError>,
    read_at: Instant,
}

/// What handshakes are made with.
#[derive(Clone, Debug)]
struct Configuration {
    server: Arc<ServerConfig>,
    /// What checks the certificates of clients, if they need any.
    verifier: Option<Arc<Verifier>>,
}

impl TlsFiles {
    fn revoked(&self) -> Option<&Path> {
        self.clients.as_ref()?.revoked.as_deref()
    }
}

impl Tls {
    /// Reads the files.
    ///
    /// # Errors
    /// If one cannot be read or has not what it should have, if they do not belong together, or if the certificate has
    /// expired.
    pub fn open(files: TlsFiles, protocols: TlsProtocols) -> Result<Self, TlsError> {
        let own = Arc::new(certified_key(&files, &protocols)?);
        let config = Ok(configure(own.clone(), &files, &protocols)?);
        files.revoked().map(revocation::read_list).transpose()?;
        let current = Mutex::new(Loaded { own, config, read_at: Instant::now() });
        Ok(Self { files, protocols, current, recent_list: RecentList::default() })
    }

    /// Which certificates clients need, if they need any.
    pub(crate) fn client_certificates(&self) -> Option<&ClientCertificates> {
        self.files.clients.as_ref()
    }

    fn config(&self) -> Result<Configuration, TlsError> {
        let mut current = self.current.lock().unwrap_or_else(PoisonError::into_inner);
        if current.read_at.elapsed() > if current.config.is_ok() { READ_AGAIN } else { TRY_AGAIN } {
            current.read_at = Instant::now();
            let own = certified_key(&self.files, &self.protocols).map(|own| current.own = Arc::new(own));
            current.config = configure(current.own.clone(), &self.files, &self.protocols);
            if let (Err(error), Ok(_)) = (own, &current.config) {
                tracing::warn!("the gateway keeps the certificate that it has: {error}");
            }
        }
        current.config.clone()
    }

    /// Does the handshake with a client, and says which user it is if its certificate does. The error is `None` if the
    /// client has just gone.
    pub(crate) async fn accept<S: Connection>(
        &self,
        socket: S,
    ) -> Result<(TlsStream<S>, Option<Caller>), Option<Refusal>> {
        let config = self.config().map_err(Refusal::BrokenAuthorities)?;
        let stream = timeout(HANDSHAKE_TIMEOUT, TlsAcceptor::from(config.server).accept(socket)).await;
        let stream = stream.map_err(|_| Refusal::Slow)?.map_err(|error| Refusal::of(&error))?;
        // After the handshake, so that it holds for resumed sessions, too, and strangers cannot have the file read.
        if let Some(file) = self.files.revoked().map(Path::to_owned) {
            let chain = stream.get_ref().1.peer_certificates().unwrap_or_default().to_vec();
            spawn_blocking(move || revocation::check(&file, &chain)).await.map_err(|_| None)??;
        }
        let names_users = self.files.clients.as_ref().is_some_and(|clients| clients.name_users);
        let certificate = stream.get_ref().1.peer_certificates().and_then(|chain| chain.first());
        let name = if names_users { certificate.and_then(common_name) } else { None };
        let user = match name {
            Some(name) if name.len() <= MAX_NAME_BYTES => Some(Caller::User { name, login: None }),
            Some(_) => Some(Caller::Unproven),
            None => None,
        };
        Ok((stream, user))
    }

    /// Returns once a certificate of an open connection is revoked, or its authority is withdrawn. A file that cannot
    /// be read ends no connection.
    pub(crate) async fn revokes(&self, chain: &[CertificateDer<'_>]) -> Refusal {
        let Some((shown, intermediates)) = chain.split_first() else { return pending().await };
        // As in etcd, a connection outlasts the end of its certificate.
        let opened = UnixTime::now();
        loop {
            sleep(CHECK_AGAIN).await;
            if let Ok(Configuration { verifier: Some(verifier), .. }) = self.config()
                && verifier.verify_client_cert(shown, intermediates, opened).is_err()
            {
                return Refusal::UnknownAuthority;
            }
            if let Some(file) = self.files.revoked()
                && let Err(refusal) = self.recent_list.check(file, chain).await
            {
                return refusal;
            }
        }
    }
}

fn common_name(certificate: &CertificateDer<'_>) -> Option<String> {
    let certificate = Certificate::from_der(certificate).ok()?;
    let name = certificate.tbs_certificate().subject().common_name().ok()??;
    Some(name.value().into_owned()).filter(|name| !name.is_empty())
}

/// Reads the authorities. The result resumes no session of an earlier configuration, which other authorities may have
/// admitted.
fn configure(own: Arc<CertifiedKey>, files: &TlsFiles, protocols: &TlsProtocols) -> Result<Configuration, TlsError> {
    let open = |clients: &ClientCertificates| Verifier::open(&clients.authorities, protocols.provider());
    let verifier = files.clients.as_ref().map(open).transpose()?.map(Arc::new);
    let builder = match &verifier {
        None => protocols.builder().with_no_client_auth(),
        Some(verifier) => protocols.builder().with_client_cert_verifier(verifier.clone()),
    };
    let mut config = builder.with_cert_resolver(Arc::new(SingleCertAndKey::from(own)));
    config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    Ok(Configuration { server: Arc::new(config), verifier })
}

/// The gateway's certificates and key. The TLS library would refuse a certificate of version 1 when it compares the
/// two, although only clients have to verify that certificate.
fn certified_key(files: &TlsFiles, protocols: &TlsProtocols) -> Result<CertifiedKey, TlsError> {
    let TlsFiles { certificate, key, .. } = files;
    let chain = certificates(certificate)?;
    let text = read_pem(key)?;
    let private = PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|_| {
        if text.contains("ENCRYPTED") {
            return error(key, "the key has a passphrase; `openssl pkey -in KEY -out PLAIN` removes it");
        }
        error(key, missing("private key", "a certificate", || certificates(key).is_ok()))
    })?;
    let parsed =
        Certificate::from_der(&chain[0]).map_err(|why| error(certificate, format_args!("no certificate: {why}")))?;
    let end = parsed.tbs_certificate().validity().not_after;
    if end.to_system_time() < SystemTime::now() {
        return Err(error(certificate, format_args!("the certificate has expired at {end}")));
    }
    let private = protocols.provider().key_provider.load_private_key(private).map_err(|_| {
        error(
            key,
            "the gateway takes keys for RSA with 2,048 to 8,192 bits, for P-256, P-384 and P-521, and for Ed25519",
        )
    })?;
    let certified = parsed.tbs_certificate().subject_public_key_info().to_der().unwrap_or_default();
    if private.public_key().is_some_and(|public| *public != *certified) {
        return Err(error(key, format_args!("this is not the key of the certificate in {}", certificate.display())));
    }
    Ok(CertifiedKey::new(chain, private))
}

fn error(file: &Path, why: impl Display) -> TlsError {
    TlsError { file: file.to_owned(), why: why.to_string() }
}

fn read(file: &Path) -> Result<Vec<u8>, TlsError> {
    let mut bytes = Vec::new();
    let read = File::open(file).and_then(|opened| opened.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes));
    if read.map_err(|why| error(file, why))? as u64 > FILE_BYTES_MAX {
        return Err(error(file, format_args!("a file for TLS has at most {} MiB", FILE_BYTES_MAX >> 20)));
    }
    Ok(bytes)
}

fn read_pem(file: &Path) -> Result<String, TlsError> {
    decode_pem(&read(file)?).map_err(|why| error(file, format_args!("not PEM: {why}")))
}

/// A file that was joined from several can have a byte-order mark before each part, which would hide that part.
fn decode_pem(bytes: &[u8]) -> Result<String, TextError> {
    Ok(text::decode(bytes)?.replace('\u{feff}', ""))
}

/// The certificates in a file: at least one.
fn certificates(file: &Path) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let text = read_pem(file)?;
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.as_bytes()).collect();
    let found = found.map_err(|why| error(file, format_args!("not PEM: {why}")))?;
    let has_key = || PrivateKeyDer::from_pem_slice(text.as_bytes()).is_ok();
    if found.is_empty() { Err(error(file, missing("certificate", "a private key", has_key))) } else { Ok(found) }
}

/// Says that a file lacks something, and what is there instead.
fn missing(wanted: &str, other: &str, has_other: impl FnOnce() -> bool) -> String {
    let instead = if has_other() { format!(", but {other}: are the files swapped?") } else { String::new() };
    format!("there is no {wanted} in PEM{instead}")
}
