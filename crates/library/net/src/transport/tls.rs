//! Mutual TLS 1.3 with raw Ed25519 public keys (RFC 7250). For libraries that lack those, a listener also takes
//! and shows the same keys in [certificates](super::certificate).
//!
//! A peer is identified only by the key that it has proved to hold: there are no names, authorities, dates, tickets or
//! session resumption. The listening side accepts any key in its directory; the dialling side accepts exactly the key
//! of the replica that it dialled. The key exchange combines X25519 and ML-KEM, so that a future quantum computer
//! cannot decrypt recorded traffic.

use super::certificate::{key_in, self_signed, subject_public_key_info};
use super::peers::PeerDirectory;
use crate::SecretSeed;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{AlwaysResolvesClientRawPublicKeys, Resumption};
use rustls::crypto::{CryptoProvider, aws_lc_rs, verify_tls13_signature_with_raw_key};
use rustls::pki_types::{
    CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer, ServerName, SubjectPublicKeyInfoDer, UnixTime,
};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::{
    AlwaysResolvesServerRawPublicKeys, CertificateType, ClientHello, NoServerSessionStorage, ResolvesServerCert,
};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, DistinguishedName, Error, PeerIncompatible, ServerConfig,
    SignatureScheme,
};
use std::sync::Arc;
use synod_kernel::ed25519::SecretKey;
use zeroize::Zeroizing;

const ALPN: &[u8] = b"synod/1";
/// The name of the protocol by which anybody asks a replica about epochs.
pub(super) const HANDOVER_ALPN: &[u8] = b"synod-handover/1";
/// The DER prefix of an Ed25519 seed in PKCS #8. [RFC 8410 §7]
const PRIVATE_PREFIX: [u8; 16] =
    [0x30, 0x2e, 0x02, 0x01, 0x00, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x04, 0x22, 0x04, 0x20];

/// A transport key, prepared for TLS.
#[derive(Clone, Debug)]
pub struct TlsIdentity {
    key: Arc<CertifiedKey>,
    provider: Arc<CryptoProvider>,
}

/// The configurations of a listener. Both accept the same keys.
#[derive(Clone, Debug)]
pub struct Listening {
    raw: Arc<ServerConfig>,
    certified: Arc<ServerConfig>,
}

impl Listening {
    /// The configuration for a peer that has sent this `ClientHello`.
    pub fn answering(&self, hello: &ClientHello<'_>) -> Arc<ServerConfig> {
        let has_raw_keys = hello.server_cert_types().is_some_and(|it| it.contains(&CertificateType::RawPublicKey));
        if has_raw_keys { self.raw.clone() } else { self.certified.clone() }
    }

    /// The configuration for synod's own programs.
    pub fn raw(&self) -> Arc<ServerConfig> {
        self.raw.clone()
    }
}

fn provider() -> CryptoProvider {
    CryptoProvider {
        cipher_suites: vec![
            aws_lc_rs::cipher_suite::TLS13_AES_128_GCM_SHA256,
            aws_lc_rs::cipher_suite::TLS13_CHACHA20_POLY1305_SHA256,
        ],
        kx_groups: vec![aws_lc_rs::kx_group::X25519MLKEM768],
        ..aws_lc_rs::default_provider()
    }
}

/// The public key that a peer has proved to hold, taken from what TLS calls its certificates.
pub fn proved_key(certificates: Option<&[CertificateDer<'_>]>) -> Option<[u8; 32]> {
    let [certificate] = certificates? else { return None };
    key_in(certificate)
}

impl TlsIdentity {
    /// The identity with this transport key.
    pub fn new(seed: &SecretSeed) -> Self {
        let encoded = Zeroizing::new([&PRIVATE_PREFIX[..], &seed[..]].concat());
        let private = PrivateKeyDer::Pkcs8(PrivatePkcs8KeyDer::from(&encoded[..]));
        let signer = aws_lc_rs::sign::any_supported_type(&private).expect("any 32 bytes are an Ed25519 seed");
        let public = SecretKey::from_seed(seed).public().to_bytes();
        let public = CertificateDer::from(subject_public_key_info(&public));
        let key = Arc::new(CertifiedKey::new(vec![public], signer));
        Self { key, provider: Arc::new(provider()) }
    }

    /// The configuration for listening: accepts every key in `directory`.
    pub fn server(&self, directory: Arc<PeerDirectory>) -> Listening {
        self.listening(Accepted::Directory(directory), ALPN)
    }

    /// The configuration for listening to questions about epochs: accepts every key with a role in `directory`.
    pub fn handover_server(&self, directory: Arc<PeerDirectory>) -> Listening {
        self.listening(Accepted::Handover(directory), HANDOVER_ALPN)
    }

    /// The configuration for asking about epochs. It accepts any key, because the replica may have rotated its own; the
    /// caller decides what an answer under that key is worth.
    pub fn handover_client(&self) -> Arc<ClientConfig> {
        self.dialling(Accepted::Anyone, HANDOVER_ALPN)
    }

    /// The configuration for listening to unknown peers: accepts every key that the peer proves to hold.
    pub fn server_for_strangers(&self) -> Arc<ServerConfig> {
        self.listening(Accepted::Anyone, ALPN).raw
    }

    fn listening(&self, accepted: Accepted, protocol: &[u8]) -> Listening {
        let config = |provider: Arc<CryptoProvider>, resolver: Arc<dyn ResolvesServerCert>| {
            let is_raw = resolver.only_raw_public_keys();
            let pinned = Arc::new(Pinned { accepted: accepted.clone(), is_raw, provider: provider.clone() });
            let builder = ServerConfig::builder_with_provider(provider);
            let builder =
                builder.with_protocol_versions(&[&rustls::version::TLS13]).expect("the provider speaks TLS 1.3");
            let mut config = builder.with_client_cert_verifier(pinned).with_cert_resolver(resolver);
            config.alpn_protocols = vec![protocol.to_vec()];
            // A resumed session would skip the check of the key, which may have been revoked since.
            config.send_tls13_tickets = 0;
            config.session_storage = Arc::new(NoServerSessionStorage {});
            Arc::new(config)
        };
        // OpenSSL has ML-KEM only since 3.5. Nobody else can take it from a peer that offers it first.
        let mut lenient = provider();
        lenient.kx_groups.push(aws_lc_rs::kx_group::X25519);
        let certified = CertifiedKey::new(vec![self_signed(&self.key)], self.key.key.clone());
        Listening {
            raw: config(self.provider.clone(), Arc::new(AlwaysResolvesServerRawPublicKeys::new(self.key.clone()))),
            certified: config(Arc::new(lenient), Arc::new(SingleCertAndKey::from(certified))),
        }
    }

    /// The configuration for dialling: accepts only the key `expected`.
    pub fn client(&self, expected: [u8; 32]) -> Arc<ClientConfig> {
        self.dialling(Accepted::Exactly(expected), ALPN)
    }

    /// The configuration of a library without raw keys and without ML-KEM, which shows the certificate of `shown`.
    #[cfg(test)]
    pub(super) fn ordinary_client(&self, shown: &Self, expected: [u8; 32]) -> Arc<ClientConfig> {
        let provider = Arc::new(CryptoProvider { kx_groups: vec![aws_lc_rs::kx_group::X25519], ..provider() });
        let pinned =
            Arc::new(Pinned { accepted: Accepted::Exactly(expected), is_raw: false, provider: provider.clone() });
        let builder = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
        let builder = builder.expect("the provider speaks TLS 1.3");
        let own = SingleCertAndKey::from(CertifiedKey::new(vec![self_signed(&shown.key)], self.key.key.clone()));
        Arc::new(builder.dangerous().with_custom_certificate_verifier(pinned).with_client_cert_resolver(Arc::new(own)))
    }

    fn dialling(&self, accepted: Accepted, protocol: &[u8]) -> Arc<ClientConfig> {
        let pinned = Arc::new(Pinned { accepted, is_raw: true, provider: self.provider.clone() });
        let builder = ClientConfig::builder_with_provider(self.provider.clone());
        let builder = builder.with_protocol_versions(&[&rustls::version::TLS13]).expect("the provider speaks TLS 1.3");
        let resolver = Arc::new(AlwaysResolvesClientRawPublicKeys::new(self.key.clone()));
        let builder = builder.dangerous().with_custom_certificate_verifier(pinned);
        let mut config = builder.with_client_cert_resolver(resolver);
        config.alpn_protocols = vec![protocol.to_vec()];
        config.enable_sni = false;
        config.resumption = Resumption::disabled();
        Arc::new(config)
    }
}

#[derive(Clone, Debug)]
enum Accepted {
    Anyone,
    Directory(Arc<PeerDirectory>),
    Handover(Arc<PeerDirectory>),
    Exactly([u8; 32]),
}

/// Accepts known keys, after the peer has proved to hold them.
#[derive(Debug)]
struct Pinned {
    accepted: Accepted,
    /// Whether the peer has to show a raw key, and no certificate.
    is_raw: bool,
    provider: Arc<CryptoProvider>,
}

impl Pinned {
    fn check(&self, certificate: &CertificateDer<'_>, more: &[CertificateDer<'_>]) -> Result<(), Error> {
        let key = if more.is_empty() { proved_key(Some(std::slice::from_ref(certificate))) } else { None };
        let key = key.ok_or(Error::InvalidCertificate(CertificateError::BadEncoding))?;
        let is_known = match &self.accepted {
            Accepted::Anyone => true,
            Accepted::Directory(directory) => directory.find(&key).is_some(),
            Accepted::Handover(directory) => directory.role(&key).is_some(),
            Accepted::Exactly(expected) => key == *expected,
        };
        let unknown = Error::InvalidCertificate(CertificateError::ApplicationVerificationFailure);
        if is_known { Ok(()) } else { Err(unknown) }
    }

    fn check_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let key = key_in(certificate).ok_or(Error::InvalidCertificate(CertificateError::BadEncoding))?;
        let key = SubjectPublicKeyInfoDer::from(subject_public_key_info(&key));
        let algorithms = &self.provider.signature_verification_algorithms;
        verify_tls13_signature_with_raw_key(message, &key, signed, algorithms)
    }
}

fn only_tls13() -> Error {
    Error::PeerIncompatible(PeerIncompatible::Tls12NotOffered)
}

impl ServerCertVerifier for Pinned {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        more: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.check(certificate, more).map(|()| ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(only_tls13())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.check_signature(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        vec![SignatureScheme::ED25519]
    }

    fn requires_raw_public_keys(&self) -> bool {
        self.is_raw
    }
}

impl ClientCertVerifier for Pinned {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        certificate: &CertificateDer<'_>,
        more: &[CertificateDer<'_>],
        _: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.check(certificate, more).map(|()| ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(only_tls13())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.check_signature(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        vec![SignatureScheme::ED25519]
    }

    fn requires_raw_public_keys(&self) -> bool {
        self.is_raw
    }
}
