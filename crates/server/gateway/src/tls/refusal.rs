//! Why a handshake has failed, in words that tell the operator what to do.
//!
//! Each kind of refusal has its own turn in the log, so that a flood of one kind hides no other kind.

use super::TlsError;
use rustls::{CertificateError, Error, InvalidMessage, PeerIncompatible};
use std::collections::HashMap;
use std::io;
use std::mem::{Discriminant, discriminant};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tokio::time::Instant;

/// How often the log tells of one kind of refusal, at most.
const WARNINGS_APART: Duration = Duration::from_secs(10);

/// Signs a request for a client's certificate so that the result has version 3 and is no authority.
const REISSUE: &str = "printf 'basicConstraints=CA:FALSE\\nextendedKeyUsage=clientAuth\\n' > client.ext && \
                       openssl x509 -req -in client.csr -CA ca.pem -CAkey ca.key -days 365 -extfile client.ext \
                       -out client.pem";

/// Why a client is not served.
#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum Refusal {
    #[error("the client does not speak TLS, which this address needs: its URL has to begin with https:// or unixs://")]
    NoTls,
    #[error("the client speaks TLS, which this address does not: its URL has to begin with http:// or unix://")]
    UnexpectedTls,
    #[error("the client has no version of TLS within --tls-min-version and --tls-max-version ({0:?})")]
    Version(PeerIncompatible),
    #[error("the client has no cipher suite, group or signature that suits --cipher-suites and --key-file ({0:?})")]
    Algorithms(PeerIncompatible),
    #[error("the client shows no certificate; clients in Go also show none if theirs is not from --trusted-ca-file")]
    NoCertificate,
    #[error("the client's certificate is from no authority in --trusted-ca-file")]
    UnknownAuthority,
    #[error("the client's certificate is not valid at this time: {0}")]
    Dates(CertificateError),
    #[error("the client's certificate is not for clients: extendedKeyUsage lacks clientAuth")]
    Purpose,
    #[error(
        "the client's certificate has X.509 version 1, which the gateway cannot check; this makes a good one: {REISSUE}"
    )]
    Version1,
    #[error(
        "the client's certificate is that of an authority (CA:TRUE), and not in --trusted-ca-file; this makes a good \
         one: {REISSUE}"
    )]
    Authority,
    #[error("the client's certificate cannot be checked, as with SHA-1 or RSA keys below 2,048 bits: {0}")]
    Certificate(CertificateError),
    #[error("the client's certificate with the serial number {0} is revoked by the CRL")]
    Revoked(String),
    #[error("nobody gets in while the CRL cannot be read: {0}")]
    BrokenList(TlsError),
    #[error("nobody gets in while the authorities of --trusted-ca-file cannot be read: {0}")]
    BrokenAuthorities(TlsError),
    #[error(
        "the client has broken off with the alert {0:?}; most often the client does not trust the gateway's authority, \
         or misses the name that it has dialled in the subjectAltName of --cert-file"
    )]
    Alert(rustls::AlertDescription),
    #[error("the client has taken too long to agree on keys")]
    Slow,
    #[error("{0}")]
    Other(Error),
}

impl Refusal {
    /// Why a handshake has ended with this error. `None` if the client has just gone, as probes of a port do.
    pub(super) fn of(error: &io::Error) -> Option<Self> {
        use PeerIncompatible::{SupportedVersionsExtensionRequired, Tls12NotOffered, Tls12NotOfferedOrEnabled};
        Some(match error.get_ref()?.downcast_ref::<Error>()?.clone() {
            Error::InvalidMessage(InvalidMessage::InvalidContentType) => Self::NoTls,
            // Clients of versions before TLS 1.2 name no signature algorithms.
            Error::PeerIncompatible(
                why @ (SupportedVersionsExtensionRequired
                | Tls12NotOffered
                | Tls12NotOfferedOrEnabled
                | PeerIncompatible::SignatureAlgorithmsExtensionRequired),
            ) => Self::Version(why),
            Error::PeerIncompatible(why) => Self::Algorithms(why),
            Error::NoCertificatesPresented => Self::NoCertificate,
            Error::InvalidCertificate(why) => Self::of_certificate(why),
            Error::AlertReceived(alert) => Self::Alert(alert),
            other => Self::Other(other),
        })
    }

    fn of_certificate(why: CertificateError) -> Self {
        use CertificateError::{Expired, ExpiredContext, NotValidYet, NotValidYetContext};
        match why {
            CertificateError::UnknownIssuer => Self::UnknownAuthority,
            Expired | ExpiredContext { .. } | NotValidYet | NotValidYetContext { .. } => Self::Dates(why),
            CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. } => Self::Purpose,
            CertificateError::Other(ref other) => other.0.downcast_ref().cloned().unwrap_or(Self::Certificate(why)),
            _ => Self::Certificate(why),
        }
    }
}

/// When the log last told of each kind of refusal.
#[derive(Debug, Default)]
pub(crate) struct RefusalLog {
    warned_at: Mutex<HashMap<Discriminant<Refusal>, Instant>>,
}

impl RefusalLog {
    /// Tells why the client at `peer` is refused: as a warning if this kind has its turn.
    pub(crate) fn tell(&self, peer: &str, refusal: &Refusal) {
        if self.take_turn(refusal) {
            tracing::warn!("a handshake with {peer} has failed: {refusal}");
        } else {
            tracing::debug!("a handshake with {peer} has failed: {refusal}");
        }
    }

    pub(crate) fn take_turn(&self, refusal: &Refusal) -> bool {
        let mut warned_at = self.warned_at.lock().unwrap_or_else(PoisonError::into_inner);
        let has_turn = warned_at.get(&discriminant(refusal)).is_none_or(|at| at.elapsed() >= WARNINGS_APART);
        if has_turn {
            warned_at.insert(discriminant(refusal), Instant::now());
        }
        has_turn
    }
}
