//! Checks the certificate of an etcd. The TLS library decides, with one addition.
//!
//! `etcdctl` accepts a certificate that is itself among those of `--cacert`, whoever has issued it. Self-signed
//! certificates of `openssl req -x509` and of etcd's `--auto-tls` need that, because they are marked as those of an
//! authority, and the library takes no authority for a server. The name, the dates and the purpose of such a
//! certificate count as for any other, and etcd still has to prove that it has the key.

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WebPkiServerVerifier, verify_server_name};
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use std::sync::Arc;
use std::time::Duration;
use std::{error, io, iter};
use x509_cert::Certificate;
use x509_cert::der::Decode;
use x509_cert::der::oid::db::rfc5280::{ANY_EXTENDED_KEY_USAGE, ID_KP_SERVER_AUTH};
use x509_cert::ext::pkix::ExtendedKeyUsage;

#[derive(Debug)]
pub(super) struct Verifier {
    library: Arc<WebPkiServerVerifier>,
    trusted: Vec<CertificateDer<'static>>,
}

impl Verifier {
    /// Trusts the certificates in this text, or says why they cannot be used.
    pub(super) fn new(pem: &str) -> Result<Self, String> {
        let trusted = CertificateDer::pem_slice_iter(pem.as_bytes()).collect::<Result<Vec<_>, _>>();
        let trusted = trusted.map_err(|error| error.to_string())?;
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(trusted.iter().cloned());
        let library = WebPkiServerVerifier::builder_with_provider(roots.into(), aws_lc_rs::default_provider().into());
        Ok(Self { library: library.build().map_err(|_| "none of its certificates can be read")?, trusted })
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        shown: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let verdict = self.library.verify_server_cert(shown, intermediates, name, ocsp_response, now);
        if verdict.is_ok() || !self.trusted.contains(shown) {
            return verdict;
        }
        check_dates_and_purpose(shown, now)?;
        verify_server_name(&ParsedCertificate::try_from(shown)?, name)?;
        Ok(ServerCertVerified::assertion())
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

fn check_dates_and_purpose(certificate: &CertificateDer<'_>, now: UnixTime) -> Result<(), CertificateError> {
    let certificate = Certificate::from_der(certificate).map_err(|_| CertificateError::BadEncoding)?;
    let content = certificate.tbs_certificate();
    let now = Duration::from_secs(now.as_secs());
    let purposes = content.get_extension::<ExtendedKeyUsage>().map_err(|_| CertificateError::BadEncoding)?;
    let is_for_servers = |purpose| [ID_KP_SERVER_AUTH, ANY_EXTENDED_KEY_USAGE].contains(purpose);
    if now < content.validity().not_before.to_unix_duration() {
        Err(CertificateError::NotValidYet)
    } else if now > content.validity().not_after.to_unix_duration() {
        Err(CertificateError::Expired)
    } else if purposes.as_ref().is_some_and(|(_, purposes)| !purposes.0.iter().any(is_for_servers)) {
        Err(CertificateError::InvalidPurpose)
    } else {
        Ok(())
    }
}

/// Why etcd's certificate was refused, if that is why a connection has failed.
pub(super) fn refusal(error: &(dyn error::Error + 'static)) -> Option<String> {
    let mut causes = iter::successors(Some(error), |error| (*error).source());
    let cause = causes.find_map(|cause| cause.downcast_ref::<io::Error>()?.get_ref()?.downcast_ref::<Error>())?;
    let Error::InvalidCertificate(why) = cause else { return None };
    Some(match why {
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            "--cacert has neither this certificate nor its authority".to_owned()
        }
        // The library has no name of its own for this mistake, which plain openssl commands make.
        CertificateError::Other(why) if why.to_string().contains("CaUsedAsEndEntity") => {
            "it is marked as that of an authority (CA:TRUE), so --cacert needs this very certificate".to_owned()
        }
        CertificateError::Expired => "it has expired".to_owned(),
        CertificateError::NotValidYet => "it is not valid yet".to_owned(),
        CertificateError::InvalidPurpose => "its extendedKeyUsage lacks serverAuth".to_owned(),
        why => why.to_string(),
    })
}

#[cfg(test)]
mod tests;
