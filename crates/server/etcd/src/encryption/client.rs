//! How owners and readers name each other.

use super::{read_array, write_array};
use core::fmt;
use core::str::FromStr;
use synod_kernel::descriptor::{ClientEntry, read_key, write_key};
use synod_kernel::{ClientId, Digest, wire};

/// The two public keys of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ClientKeys {
    /// The key that signs its requests, and its declarations if it is an owner.
    pub client: ClientId,
    /// The key that authenticates its channels. Its boxes are sealed to this key.
    pub transport_key: [u8; 32],
}

/// 96 bits that stand for some public keys, and that people compare.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Fingerprint([u8; 12]);

/// Whether the replicas serve a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Standing {
    /// Nothing speaks against the client. It may not have been registered yet.
    Good,
    /// An operator has suspended it.
    Suspended,
    /// It was revoked or removed, for good.
    Revoked,
}

wire!(struct ClientKeys { client, transport_key: with(write_key, read_key) });
wire!(struct Fingerprint(bytes: with(write_array, read_array)));
wire!(enum Standing("standing of a client") { 0 => Good, 1 => Suspended, 2 => Revoked });

impl ClientKeys {
    /// What people know the client by.
    pub fn fingerprint(&self) -> Fingerprint {
        Fingerprint::of(&[*self.client.as_bytes(), self.transport_key])
    }
}

impl From<&ClientEntry> for ClientKeys {
    fn from(entry: &ClientEntry) -> Self {
        Self { client: ClientId::new(entry.key), transport_key: entry.transport_key }
    }
}

impl Fingerprint {
    /// The fingerprint of these keys.
    pub fn of(keys: &[[u8; 32]]) -> Self {
        let digest = Digest::of("synod fingerprint v1", keys.as_flattened());
        Self(*digest.as_bytes().first_chunk().expect("a digest is longer"))
    }
}

impl fmt::Display for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, group) in self.0.chunks(2).enumerate() {
            let separator = if index == 0 { "" } else { "-" };
            write!(f, "{separator}{:02x}{:02x}", group[0], group[1])?;
        }
        Ok(())
    }
}

impl FromStr for Fingerprint {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        const FORM: &str = "a fingerprint has six groups of four hexadecimal digits, joined by hyphens; \
                            `synod keyring show` prints that of its folder";
        let mut bytes = [0; 12];
        let mut groups = text.split('-');
        for pair in bytes.chunks_mut(2) {
            hex::decode_to_slice(groups.next().ok_or(FORM)?, pair).map_err(|_| FORM)?;
        }
        if groups.next().is_some() { Err(FORM) } else { Ok(Self(bytes)) }
    }
}
