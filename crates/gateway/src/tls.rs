//! TLS towards clients, with the files that etcd takes for it.

mod revocation;

use crate::listener::Connection;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::WebPkiClientVerifier;
use rustls::{RootCertStore, ServerConfig};
use std::fmt::Display;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant, SystemTime};
use synod_etcd::{Caller, MAX_NAME_BYTES};
use tokio::task::spawn_blocking;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use x509_cert::Certificate;
use x509_cert::der::Decode;

/// How often the files are read again, because certificates are renewed.
const READ_AGAIN: Duration = Duration::from_secs(60);
/// How often the log tells of a refused client, at most.
const WARNINGS_APART: Duration = Duration::from_secs(10);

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
    /// The authorities, one of which must have issued it.
    pub authorities: PathBuf,
    /// Whether its common name is the name of a user, who does not have to log in then.
    pub name_users: bool,
    /// Lists of revoked certificates, in DER or PEM. The file is read for each handshake, and while it cannot be,
    /// nobody gets in.
    pub revoked: Option<PathBuf>,
}

/// Why files cannot be used for TLS.
#[derive(Debug, thiserror::Error)]
#[error("{}: {why}", .file.display())]
pub struct TlsError {
    file: PathBuf,
    why: String,
}

/// What the gateway needs to speak TLS. When the files change, so does this within a minute.
#[derive(Debug)]
pub struct Tls {
    files: TlsFiles,
    current: Mutex<(Arc<ServerConfig>, Instant)>,
    /// When the log last told of a refused client.
    warned_at: Mutex<Option<Instant>>,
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
    pub fn open(files: TlsFiles) -> Result<Self, TlsError> {
        let config = load(&files)?;
        files.revoked().map(revocation::read_list).transpose()?;
        Ok(Self { files, current: Mutex::new((config, Instant::now())), warned_at: Mutex::default() })
    }

    fn config(&self) -> Arc<ServerConfig> {
        let mut current = self.current.lock().unwrap_or_else(PoisonError::into_inner);
        let (config, read_at) = &mut *current;
        if read_at.elapsed() > READ_AGAIN {
            *read_at = Instant::now();
            match load(&self.files) {
                Ok(new) => *config = new,
                Err(error) => tracing::warn!("the gateway keeps the certificate that it has: {error}"),
            }
        }
        config.clone()
    }

    /// Shakes hands with a client, and says which user it is if its certificate does.
    pub(crate) async fn accept<S: Connection>(&self, socket: S) -> io::Result<(TlsStream<S>, Option<Caller>)> {
        let stream = TlsAcceptor::from(self.config()).accept(socket).await?;
        // After the handshake, so that it holds for resumed sessions, too, and strangers cannot have the file read.
        if let Some(file) = self.files.revoked().map(Path::to_owned) {
            let chain = stream.get_ref().1.peer_certificates().unwrap_or_default().to_vec();
            if let Err(why) = spawn_blocking(move || revocation::check(&file, &chain)).await? {
                self.warn_of_refusal(&why);
                return Err(io::Error::other(why));
            }
        }
        let names_users = self.files.clients.as_ref().is_some_and(|clients| clients.name_users);
        let certificate = stream.get_ref().1.peer_certificates().and_then(|chain| chain.first());
        let user = certificate.filter(|_| names_users).and_then(common_name).map(|name| {
            if name.len() <= MAX_NAME_BYTES { Caller::User { name, login: None } } else { Caller::Unproven }
        });
        Ok((stream, user))
    }

    fn warn_of_refusal(&self, why: &TlsError) {
        let mut warned_at = self.warned_at.lock().unwrap_or_else(PoisonError::into_inner);
        if warned_at.is_none_or(|at| at.elapsed() >= WARNINGS_APART) {
            *warned_at = Some(Instant::now());
            tracing::warn!("a client is refused by the CRL: {why}");
        }
    }
}

fn common_name(certificate: &CertificateDer<'_>) -> Option<String> {
    let certificate = Certificate::from_der(certificate).ok()?;
    let name = certificate.tbs_certificate().subject().common_name().ok()??;
    Some(name.value().into_owned()).filter(|name| !name.is_empty())
}

fn load(files: &TlsFiles) -> Result<Arc<ServerConfig>, TlsError> {
    let TlsFiles { certificate, key, clients } = files;
    let chain = certificates(certificate)?;
    let private = PrivateKeyDer::from_pem_slice(&read(key)?)
        .map_err(|_| error(key, missing("private key", "a certificate", || certificates(key).is_ok())))?;
    check_date(certificate, &chain[0])?;
    let provider = Arc::new(aws_lc_rs::default_provider());
    let builder = ServerConfig::builder_with_provider(provider.clone());
    let builder = builder.with_protocol_versions(&[&rustls::version::TLS13]).expect("the provider speaks TLS 1.3");
    let builder = match clients {
        None => builder.with_no_client_auth(),
        Some(ClientCertificates { authorities, .. }) => {
            let mut roots = RootCertStore::empty();
            for authority in certificates(authorities)? {
                roots.add(authority).map_err(|why| error(authorities, why))?;
            }
            let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider).build();
            builder.with_client_cert_verifier(verifier.map_err(|why| error(authorities, why))?)
        }
    };
    let config = builder.with_single_cert(chain, private).map_err(|why| match why {
        rustls::Error::InconsistentKeys(_) => {
            error(key, format_args!("this is not the key of the certificate in {}", certificate.display()))
        }
        why => error(key, why),
    });
    let mut config = config?;
    config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    Ok(Arc::new(config))
}

fn error(file: &Path, why: impl Display) -> TlsError {
    TlsError { file: file.to_owned(), why: why.to_string() }
}

fn read(file: &Path) -> Result<Vec<u8>, TlsError> {
    fs::read(file).map_err(|why| error(file, why))
}

/// The certificates in a file: at least one.
fn certificates(file: &Path) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let text = read(file)?;
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&text).collect();
    let found = found.map_err(|why| error(file, format_args!("not PEM: {why}")))?;
    let has_key = || PrivateKeyDer::from_pem_slice(&text).is_ok();
    if found.is_empty() { Err(error(file, missing("certificate", "a private key", has_key))) } else { Ok(found) }
}

/// Says that a file lacks something, and what is there instead.
fn missing(wanted: &str, other: &str, has_other: impl FnOnce() -> bool) -> String {
    let instead = if has_other() { format!(", but {other}: are the files swapped?") } else { String::new() };
    format!("there is no {wanted} in PEM{instead}")
}

fn check_date(file: &Path, certificate: &CertificateDer<'_>) -> Result<(), TlsError> {
    let parsed =
        Certificate::from_der(certificate).map_err(|why| error(file, format_args!("no certificate: {why}")))?;
    let end = parsed.tbs_certificate().validity().not_after;
    if end.to_system_time() < SystemTime::now() {
        return Err(error(file, format_args!("the certificate has expired at {end}")));
    }
    Ok(())
}
