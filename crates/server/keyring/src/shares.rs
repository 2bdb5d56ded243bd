//! Splits a recovery key with Shamir's scheme, so that a chosen number of shares bring it back.
//!
//! Fewer shares show only the public half of the key. Every share names that, and a recovery accepts only a key that
//! has it. So a holder who changes a share can make a recovery fail, but cannot have it return a key of the holder's
//! choice. The shares of release 1.1.0 have the text of a whole keyring instead, and name its checksum.

use crate::boxes::RecoveryKey;
use crate::cipher::random;
use crate::inherited::Inherited;
use crate::memory::Memory;
use crate::text::{FIRST_FORMAT, FORMAT, TextError, parse_document};
use getrandom::SysRng;
use getrandom::rand_core::UnwrapErr;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use synod_kernel::Digest;
use vsss_rs::Gf256;
use zeroize::{Zeroize, Zeroizing};

/// Hexadecimal digits in one line of a share, so that mail and paper carry it.
const LINE_DIGITS: usize = 64;

/// Into how many shares a recovery key is split, and how many of them bring it back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sharing {
    threshold: u8,
    shares: u8,
}

/// One share.
#[derive(Clone)]
pub struct Share {
    format: u32,
    /// The public half of the recovery key or the checksum of the keyring, in hexadecimal digits.
    named: String,
    /// Is random for each splitting, because shares of different ones do not fit together.
    split: String,
    threshold: u8,
    /// The number of the share, and then one byte for each byte of the secret.
    bytes: Zeroizing<Vec<u8>>,
}

/// A secret file that somebody has brought.
pub enum Carried {
    /// It is a share.
    Share(Share),
    /// It is a keyring, and has these secrets of release 1.1.0.
    Keyring(Inherited),
}

/// What shares bring back.
#[derive(Debug)]
pub enum Recovered {
    /// An owner's recovery key.
    Key(RecoveryKey),
    /// A keyring of release 1.1.0.
    Keyring(Inherited),
}

/// Why there are no shares, or why they bring nothing back.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ShareError {
    /// The numbers are impossible.
    #[error("the threshold has to be at least 2, and at most the number of shares")]
    Threshold,
    /// The shares do not belong together.
    #[error("these shares were not made together; give only shares whose line `split` is the same")]
    Mixed,
    /// There are too few shares.
    #[error("{needed} different shares are needed, and you have given {given}")]
    TooFew {
        /// How many different shares there are.
        given: usize,
        /// The threshold.
        needed: u8,
    },
    /// The shares do not give the secret that they name.
    #[error("one of these shares is forged; leave each of them out in turn, and give another in its place")]
    Forged,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Document {
    format: u32,
    #[serde(alias = "keyring")]
    key: String,
    split: String,
    threshold: u8,
    checksum: String,
    share: String,
}

/// Tells a share from a keyring.
#[derive(Deserialize)]
struct Kind {
    split: Option<IgnoredAny>,
}

impl Drop for Document {
    fn drop(&mut self) {
        self.share.zeroize();
    }
}

impl Sharing {
    /// So many shares, of which `threshold` bring the key back.
    ///
    /// # Errors
    /// If one share would be enough, or all of them would be too few.
    pub fn new(threshold: u8, shares: u8) -> Result<Self, ShareError> {
        if (2..=shares).contains(&threshold) { Ok(Self { threshold, shares }) } else { Err(ShareError::Threshold) }
    }

    /// How many shares there are.
    pub fn shares(self) -> u8 {
        self.shares
    }

    /// How many shares bring the key back.
    pub fn threshold(self) -> u8 {
        self.threshold
    }
}

impl RecoveryKey {
    /// Splits the key.
    pub fn split(&self, Sharing { threshold, shares }: Sharing) -> Vec<Share> {
        let parts = Gf256::split_bytes(threshold.into(), shares.into(), &self.0[..], UnwrapErr(SysRng));
        let named = hex::encode(self.public());
        let split = hex::encode(random::<8>());
        let share = |bytes| Share { format: FORMAT, named: named.clone(), split: split.clone(), threshold, bytes };
        parts.expect("a sharing has possible numbers").into_iter().map(Zeroizing::new).map(share).collect()
    }
}

impl Carried {
    /// Parses the text of a share or of a keyring.
    ///
    /// # Errors
    /// If it is neither, or is damaged.
    pub fn parse(text: &str) -> Result<Self, TextError> {
        match parse_document::<Kind>(text, "a share")?.split {
            Some(_) => Share::parse(text).map(Self::Share),
            None => Memory::parse(text).map(|memory| Self::Keyring(memory.inherited)),
        }
    }
}

impl Recovered {
    /// Combines shares. A share that is given twice counts once.
    ///
    /// # Errors
    /// If the shares are too few, do not belong together, or one is forged.
    pub fn from_shares(shares: &[Share]) -> Result<Self, ShareError> {
        let first = shares.first().ok_or(ShareError::TooFew { given: 0, needed: 2 })?;
        if shares.iter().any(|share| !share.belongs_with(first)) {
            return Err(ShareError::Mixed);
        }
        let mut parts = Zeroizing::new(Vec::<Vec<u8>>::new());
        for share in shares {
            if !parts.contains(&share.bytes) {
                parts.push(share.bytes.to_vec());
            }
        }
        if parts.len() < usize::from(first.threshold) {
            return Err(ShareError::TooFew { given: parts.len(), needed: first.threshold });
        }
        let secret = Zeroizing::new(Gf256::combine_bytes(&parts[..]).map_err(|_| ShareError::Forged)?);
        let (name, recovered) = if first.format == FIRST_FORMAT {
            let text = std::str::from_utf8(&secret).map_err(|_| ShareError::Forged)?;
            let keyring = Memory::parse(text).map_err(|_| ShareError::Forged)?.inherited;
            (keyring.checksum().0, Self::Keyring(keyring))
        } else {
            let key = RecoveryKey(Zeroizing::new(secret[..].try_into().map_err(|_| ShareError::Forged)?));
            (key.public(), Self::Key(key))
        };
        if hex::encode(name) == first.named { Ok(recovered) } else { Err(ShareError::Forged) }
    }
}

impl Share {
    /// Parses the text of a share.
    ///
    /// # Errors
    /// If it is no share, or is damaged.
    pub fn parse(text: &str) -> Result<Self, TextError> {
        let document: Document = parse_document(text, "a share")?;
        let digits = Zeroizing::new(document.share.split_whitespace().collect::<String>());
        let bytes = Zeroizing::new(hex::decode(&*digits).map_err(|_| TextError::Damaged("share"))?);
        let share = Self {
            format: document.format,
            named: document.key.clone(),
            split: document.split.clone(),
            threshold: document.threshold,
            bytes,
        };
        if share.bytes.len() < 2 || share.threshold < 2 || share.checksum() != document.checksum {
            return Err(TextError::Checksum);
        }
        Ok(share)
    }

    /// The text of the share.
    pub fn to_text(&self) -> Zeroizing<String> {
        let mut lines = String::with_capacity(3 * self.bytes.len());
        for line in self.bytes.chunks(LINE_DIGITS / 2) {
            lines.push_str(&Zeroizing::new(hex::encode(line)));
            lines.push('\n');
        }
        let document = Document {
            format: self.format,
            key: self.named.clone(),
            split: self.split.clone(),
            threshold: self.threshold,
            checksum: self.checksum(),
            share: lines,
        };
        let body = Zeroizing::new(toml::to_string(&document).expect("strings are always TOML"));
        let head = format!(
            "# synod secret, keep private: share {} of a recovery key.\n\
             # Whoever has {} such shares can read and take over its prefixes.\n",
            self.number(),
            self.threshold
        );
        Zeroizing::new([head.as_str(), &body].concat())
    }

    /// Which share it is, from 1.
    pub fn number(&self) -> u8 {
        self.bytes[0]
    }

    /// Whether both shares were made together.
    pub fn belongs_with(&self, other: &Self) -> bool {
        (self.format, &self.named, &self.split, self.threshold)
            == (other.format, &other.named, &other.split, other.threshold)
    }

    /// Whether it is a share of this key.
    pub fn is_of(&self, key: &RecoveryKey) -> bool {
        self.named == hex::encode(key.public())
    }

    /// Finds accidents, so that the damaged share can be named.
    fn checksum(&self) -> String {
        let parts = [self.named.as_bytes(), self.split.as_bytes(), &[self.threshold], &self.bytes];
        hex::encode(&Digest::of_parts("synod keyring share v1", &parts).as_bytes()[..8])
    }
}

#[cfg(test)]
mod tests;
