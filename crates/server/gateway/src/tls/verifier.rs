//! Checks the certificates of clients. The TLS library decides, with one addition.
//!
//! `openssl req -x509` marks a certificate as that of an authority, and the library takes no authority for a client.
//! etcd does, so people give one such certificate to servers and clients alike. The gateway accepts it if exactly this
//! certificate is trusted: whoever has its key could issue any other certificate.

use super::refusal::Refusal;
use super::{TlsError, certificates, error};
use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, Error, OtherError};
use rustls::{RootCertStore, SignatureScheme};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use x509_cert::der::Decode;
use x509_cert::ext::pkix::BasicConstraints;
use x509_cert::{Certificate, Version};

#[derive(Debug)]
pub(super) struct Verifier {
    library: Arc<dyn ClientCertVerifier>,
    authorities: Vec<CertificateDer<'static>>,
}

impl Verifier {
    /// Trusts the authorities in this file.
    pub(super) fn open(file: &Path, provider: Arc<CryptoProvider>) -> Result<Self, TlsError> {
        let authorities = certificates(file)?;
        let mut roots = RootCertStore::empty();
        for authority in &authorities {
            roots.add(authority.clone()).map_err(|why| error(file, why))?;
        }
        let library = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider).build();
        Ok(Self { library: library.map_err(|why| error(file, why))?, authorities })
    }
}

impl ClientCertVerifier for Verifier {
    fn verify_client_cert(
        &self,
        shown: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        let verdict = self.library.verify_client_cert(shown, intermediates, now);
        // The library has no names of its own for the two mistakes that plain openssl commands make.
        let Err(Error::InvalidCertificate(CertificateError::Other(_))) = verdict else { return verdict };
        let Ok(certificate) = Certificate::from_der(shown) else { return verdict };
        let content = certificate.tbs_certificate();
        let is_authority = matches!(content.get_extension::<BasicConstraints>(), Ok(Some((_, basic))) if basic.ca);
        let dates = content.validity().not_before.to_unix_duration()..=content.validity().not_after.to_unix_duration();
        let refusal = if content.version() == Version::V1 {
            Refusal::Version1
        } else if !is_authority || !dates.contains(&Duration::from_secs(now.as_secs())) {
            return verdict;
        } else if self.authorities.iter().any(|authority| authority == shown) {
            return Ok(ClientCertVerified::assertion());
        } else {
            Refusal::Authority
        };
        Err(CertificateError::Other(OtherError(Arc::new(refusal))).into())
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.library.root_hint_subjects()
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.library.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.library.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.library.supported_verify_schemes()
    }
}
