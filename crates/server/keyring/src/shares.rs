//! Splits a keyring with Shamir's scheme, so that a chosen number of shares bring it back.
//!
//! Fewer shares show only the length of the keyring's text and a digest of it. Every share names that digest, and a
//! recovery accepts only a keyring that has it. So a holder who changes a share can make a recovery fail, but cannot
//! have it return a secret of the holder's choice.

use crate::cipher::random;
use crate::keyring::Keyring;
use crate::text::{FORMAT, TextError, parse_document};
use getrandom::SysRng;
use getrandom::rand_core::UnwrapErr;
use serde::{Deserialize, Serialize};
use synod_kernel::Digest;
use vsss_rs::Gf256;
use zeroize::{Zeroize, Zeroizing};

/// Shares of a keyring, at most.
pub const MAX_SHARES: u8 = 255;
/// Hexadecimal digits in one line of a share, so that mail and paper carry it.
const LINE_DIGITS: usize = 64;

/// Into how many shares a keyring is split, and how many of them bring it back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sharing {
    threshold: u8,
    shares: u8,
}

/// One share of a keyring.
#[derive(Clone)]
pub struct Share {
    /// The checksum of the keyring, in hexadecimal digits.
    keyring: String,
    /// Is random for each splitting, because shares of different ones do not fit together.
    split: String,
    threshold: u8,
    /// The number of the share, and then one byte for each byte of the keyring's text.
    bytes: Zeroizing<Vec<u8>>,
}

/// Why there are no shares, or no keyring.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ShareError {
    /// The numbers are impossible.
    #[error("the threshold has to be at least 2, and at most the number of shares")]
    Threshold,
    /// The keyring lacks some secrets.
    #[error("this keyring lacks the secrets of some prefixes; use the folder that has all of them")]
    NotWhole,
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
    /// The shares do not give the keyring that they name.
    #[error("one of these shares is forged; leave each of them out in turn, and give another in its place")]
    Forged,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Document {
    format: u32,
    keyring: String,
    split: String,
    threshold: u8,
    checksum: String,
    share: String,
}

impl Drop for Document {
    fn drop(&mut self) {
        self.share.zeroize();
    }
}

impl Sharing {
    /// So many shares, of which `threshold` bring the keyring back.
    ///
    /// # Errors
    /// If one share would be enough, or all of them would be too few.
    pub fn new(threshold: u8, shares: u8) -> Result<Self, ShareError> {
        if (2..=shares).contains(&threshold) { Ok(Self { threshold, shares }) } else { Err(ShareError::Threshold) }
    }

    /// How many shares bring the keyring back.
    pub fn threshold(self) -> u8 {
        self.threshold
    }
}

impl Keyring {
    /// Splits the keyring. All generations are active in the shares, so that a recovered keyring never writes with an
    /// old secret or in the clear.
    ///
    /// # Errors
    /// If the keyring lacks a secret.
    pub fn split(&self, Sharing { threshold, shares }: Sharing) -> Result<Vec<Share>, ShareError> {
        if !self.is_whole() {
            return Err(ShareError::NotWhole);
        }
        let mut active = self.clone();
        active.activate();
        let parts = Gf256::split_bytes(threshold.into(), shares.into(), active.to_text().as_bytes(), UnwrapErr(SysRng));
        let parts = parts.map_err(|_| ShareError::Threshold)?;
        let keyring = hex::encode(active.checksum().as_bytes());
        let split = hex::encode(random::<8>());
        let share = |bytes| Share { keyring: keyring.clone(), split: split.clone(), threshold, bytes };
        Ok(parts.into_iter().map(Zeroizing::new).map(share).collect())
    }

    /// Brings a keyring back from its shares. A share that is given twice counts once.
    ///
    /// # Errors
    /// If the shares are too few, do not belong together, or one is forged.
    pub fn recover(shares: &[Share]) -> Result<Self, ShareError> {
        let first = shares.first().ok_or(ShareError::TooFew { given: 0, needed: 2 })?;
        if shares.iter().any(|share| share.origin() != first.origin()) {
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
        let text = Zeroizing::new(Gf256::combine_bytes(&parts[..]).map_err(|_| ShareError::Forged)?);
        let keyring = std::str::from_utf8(&text).ok().and_then(|text| Self::parse(text).ok());
        let is_named = |keyring: &Self| hex::encode(keyring.checksum().as_bytes()) == first.keyring;
        keyring.filter(is_named).ok_or(ShareError::Forged)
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
        let Document { keyring, split, threshold, .. } = &document;
        let share = Self { keyring: keyring.clone(), split: split.clone(), threshold: *threshold, bytes };
        if share.bytes.len() < 2 || share.threshold < 2 || share.checksum() != document.checksum {
            return Err(TextError::Damaged("checksum"));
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
            format: FORMAT,
            keyring: self.keyring.clone(),
            split: self.split.clone(),
            threshold: self.threshold,
            checksum: self.checksum(),
            share: lines,
        };
        let body = Zeroizing::new(toml::to_string(&document).expect("strings are always TOML"));
        let head = format!(
            "# synod secret, keep private: share {} of a keyring.\n\
             # Whoever has {} such shares can read all encrypted values.\n",
            self.number(),
            self.threshold
        );
        Zeroizing::new([head.as_str(), &body].concat())
    }

    /// Which share it is, from 1.
    pub fn number(&self) -> u8 {
        self.bytes[0]
    }

    /// What all shares have in common that were made together.
    fn origin(&self) -> (&str, &str, u8) {
        (&self.keyring, &self.split, self.threshold)
    }

    /// Finds accidents, so that the damaged share can be named.
    fn checksum(&self) -> String {
        let parts = [self.keyring.as_bytes(), self.split.as_bytes(), &[self.threshold], &self.bytes];
        hex::encode(&Digest::of_parts("synod keyring share v1", &parts).as_bytes()[..8])
    }
}

#[cfg(test)]
mod tests;
