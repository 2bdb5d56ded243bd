//! Which versions of TLS and which cipher suites the gateway speaks, under etcd's names for them.
//!
//! The gateway never speaks more than its operator has listed. Channels to replicas are not configured here: they speak
//! TLS 1.3 only.

use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::version::{TLS12, TLS13};
use rustls::{ConfigBuilder, ServerConfig, SupportedCipherSuite, SupportedProtocolVersion, WantsVerifier};
use std::ops::RangeInclusive;
use std::str::FromStr;
use std::sync::Arc;

/// A version of TLS.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TlsVersion {
    /// `TLS1.2`.
    V1_2,
    /// `TLS1.3`.
    V1_3,
}

/// Why the gateway cannot speak TLS as it was asked to.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ProtocolsError {
    /// A text is no [`TlsVersion`].
    #[error("write TLS1.2 or TLS1.3")]
    NoVersion,
    /// The range of versions is empty.
    #[error("--tls-min-version is above --tls-max-version")]
    EmptyRange,
    /// Only TLS 1.2 is allowed, and none of its cipher suites.
    #[error("--tls-max-version is TLS1.2, and --cipher-suites names none of the gateway's: {}", suites_of_tls12())]
    NoCipherSuite,
}

/// Versions of TLS and their cipher suites. By default TLS 1.2 and 1.3, with forward secrecy and authenticated
/// encryption only.
#[derive(Clone, Debug)]
pub struct TlsProtocols {
    provider: Arc<CryptoProvider>,
    versions: Vec<&'static SupportedProtocolVersion>,
}

impl TlsProtocols {
    /// These versions. As in etcd, a list of cipher suites that is not empty restricts TLS 1.2, and never TLS 1.3. The
    /// log warns of names that the gateway does not have.
    ///
    /// # Errors
    /// If nothing is left to speak.
    pub fn new(versions: RangeInclusive<TlsVersion>, cipher_suites: &[String]) -> Result<Self, ProtocolsError> {
        if versions.is_empty() {
            return Err(ProtocolsError::EmptyRange);
        }
        let mut provider = aws_lc_rs::default_provider();
        for name in cipher_suites {
            if !provider.cipher_suites.iter().any(|suite| is_named(suite, name)) {
                tracing::warn!(
                    "the cipher suite {name} is left out: for TLS 1.2 the gateway has {}",
                    suites_of_tls12()
                );
            }
        }
        let is_listed = |suite: &_| cipher_suites.is_empty() || cipher_suites.iter().any(|name| is_named(suite, name));
        provider.cipher_suites.retain(|suite| suite.version() == &TLS13 || is_listed(suite));
        let has_suites = |version| provider.cipher_suites.iter().any(|suite| suite.version() == version);
        let versions: Vec<_> = [(TlsVersion::V1_3, &TLS13), (TlsVersion::V1_2, &TLS12)]
            .into_iter()
            .filter_map(|(name, version)| (versions.contains(&name) && has_suites(version)).then_some(version))
            .collect();
        if versions.is_empty() {
            return Err(ProtocolsError::NoCipherSuite);
        }
        Ok(Self { provider: Arc::new(provider), versions })
    }

    pub(super) fn provider(&self) -> Arc<CryptoProvider> {
        self.provider.clone()
    }

    pub(super) fn builder(&self) -> ConfigBuilder<ServerConfig, WantsVerifier> {
        let builder = ServerConfig::builder_with_provider(self.provider());
        builder.with_protocol_versions(&self.versions).expect("each version has a cipher suite")
    }
}

impl Default for TlsProtocols {
    fn default() -> Self {
        Self::new(TlsVersion::V1_2..=TlsVersion::V1_3, &[]).expect("the provider speaks both versions")
    }
}

impl FromStr for TlsVersion {
    type Err = ProtocolsError;

    fn from_str(text: &str) -> Result<Self, ProtocolsError> {
        match text {
            "TLS1.2" => Ok(Self::V1_2),
            "TLS1.3" => Ok(Self::V1_3),
            _ => Err(ProtocolsError::NoVersion),
        }
    }
}

/// The name that IANA and etcd give a cipher suite.
fn name_of(suite: &SupportedCipherSuite) -> String {
    suite.suite().as_str().unwrap_or_default().replace("TLS13_", "TLS_")
}

/// etcd also takes the names with ChaCha20 without their hash function.
fn is_named(suite: &SupportedCipherSuite, name: &str) -> bool {
    let own = name_of(suite);
    own == name || (name.ends_with("_POLY1305") && own.strip_suffix("_SHA256") == Some(name))
}

fn suites_of_tls12() -> String {
    let suites = aws_lc_rs::ALL_CIPHER_SUITES.iter().filter(|suite| suite.version() == &TLS12);
    suites.map(name_of).collect::<Vec<_>>().join(", ")
}
