//! What clients send about encrypted prefixes. The store opens no box and no value, so nothing here is encrypted.

use crate::plan::{Owner, client_id};
use bytes::Bytes;
use synod_etcd::Operation;
use synod_etcd::encryption::{
    ClientKeys, Declaration, EncryptionRequest, Generation, GenerationId, Sealed, Succession, Terms,
};
use synod_kernel::ed25519::Ed25519Signer;
use synod_kernel::{Digest, Encode};

/// The prefix that a correct owner declares.
pub(crate) const SECRET: &[u8] = b"s/";
/// A prefix for plain values, which only the thief declares.
pub(crate) const PUBLIC: &[u8] = b"p/";
/// A prefix within each of those two. Only the thief declares them.
pub(crate) const INNER: [&[u8]; 2] = [b"s/a", b"p/a"];
/// What an encrypted value has before its generation. The store's constants are not used, so that they are checked.
const HEADER: &[u8] = b"\0synod\x01";

/// The declaration that lists the generations from 1 to `generation`, and accepts the last one.
pub(crate) fn declaration(owner: usize, prefix: &[u8], generation: u8) -> Declaration {
    let keys = ClientKeys { client: client_id(owner), transport_key: Owner::ClientTransport(owner).public() };
    let signer = Ed25519Signer::client(Owner::Client(owner).secret());
    let listed = |number| Generation { digest: Digest([number; 32]), for_recovery: Sealed([number; 80]) };
    let terms = Terms {
        prefix: Bytes::copy_from_slice(prefix),
        succession: Succession::found(keys, &signer, &Owner::Recovery(owner).secret()),
        number: generation.into(),
        generations: (1..=generation).map(listed).collect(),
        accepted: vec![GenerationId([generation; 8])],
        readers: Vec::new(),
        secrets: Bytes::new(),
    };
    terms.sign(&signer)
}

pub(crate) fn encoded(request: EncryptionRequest) -> Bytes {
    Operation::from(request).to_bytes().into()
}

/// A value that claims to be encrypted with this generation.
pub(crate) fn naming(generation: u8, ciphertext: &[u8]) -> Bytes {
    [HEADER, &[generation; 8], ciphertext].concat().into()
}

/// A value without the beginning that it shares with all others of its generation, if it names one.
pub(crate) fn without_generation(value: &[u8]) -> &[u8] {
    value.strip_prefix(HEADER).and_then(|named| named.get(size_of::<GenerationId>()..)).unwrap_or(value)
}
