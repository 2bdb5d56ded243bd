//! A transport key in the two forms in which TLS can show it: raw, and in a certificate.
//!
//! A certificate is only a wrapper here. Its names, dates and signature mean nothing, because the handshake proves that
//! the peer holds the key, and the descriptor says whose key that is.

use rustls::SignatureScheme;
use rustls::pki_types::CertificateDer;
use rustls::server::ParsedCertificate;
use rustls::sign::CertifiedKey;

/// The DER prefix of an Ed25519 public key in a SubjectPublicKeyInfo. [RFC 8410 §4]
const PUBLIC_PREFIX: [u8; 12] = [0x30, 0x2a, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x03, 0x21, 0x00];
/// The AlgorithmIdentifier of Ed25519. [RFC 8410 §3]
const ED25519: &[u8] = &[0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70];
/// The version 3, and the serial number 1. [RFC 5280 §4.1]
const VERSION_AND_SERIAL: &[u8] = &[0xa0, 0x03, 0x02, 0x01, 0x02, 0x02, 0x01, 0x01];
/// The name `CN=synod`.
const NAME: &[u8] = b"\x30\x10\x31\x0e\x30\x0c\x06\x03\x55\x04\x03\x0c\x05synod";
/// From 2000 on, and without an end. [RFC 5280 §4.1.2.5]
const VALIDITY: &[u8] = b"\x30\x20\x17\x0d000101000000Z\x18\x0f99991231235959Z";
/// The beginning of a BIT STRING with 64 bytes.
const SIGNATURE_PREFIX: &[u8] = &[0x03, 0x41, 0x00];

/// Encodes a public key as TLS sends it.
pub(super) fn subject_public_key_info(key: &[u8; 32]) -> Vec<u8> {
    [&PUBLIC_PREFIX[..], key].concat()
}

/// The Ed25519 key that a peer has shown, in either form.
pub(super) fn key_in(shown: &CertificateDer<'_>) -> Option<[u8; 32]> {
    let raw = |info: &[u8]| info.strip_prefix(&PUBLIC_PREFIX)?.try_into().ok();
    raw(shown).or_else(|| raw(&ParsedCertificate::try_from(shown).ok()?.subject_public_key_info()))
}

/// The certificate of a raw key, signed with that key. Nothing else that a transport key signs begins like it.
pub(super) fn self_signed(raw: &CertifiedKey) -> CertificateDer<'static> {
    let signed = sequence(&[VERSION_AND_SERIAL, ED25519, NAME, VALIDITY, NAME, &raw.cert[0]]);
    let signer = raw.key.choose_scheme(&[SignatureScheme::ED25519]).expect("a transport key is an Ed25519 key");
    let signature = signer.sign(&signed).expect("Ed25519 signs any bytes");
    sequence(&[&signed, ED25519, SIGNATURE_PREFIX, &signature]).into()
}

/// A DER SEQUENCE whose parts have fewer than 256 bytes together.
fn sequence(parts: &[&[u8]]) -> Vec<u8> {
    let contents = parts.concat();
    let length = u8::try_from(contents.len()).expect("the certificate has a fixed size");
    let header: &[u8] = if length < 0x80 { &[0x30, length] } else { &[0x30, 0x81, length] };
    [header, &contents].concat()
}
