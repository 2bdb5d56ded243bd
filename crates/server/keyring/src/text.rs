//! The text of a keyring, which is TOML.

use crate::boxes::RecoveryKey;
use crate::cipher::Secret;
use crate::inherited::{InheritedError, InheritedGeneration};
use crate::memory::Memory;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use synod_etcd::encryption::Declaration;
use synod_folders::parse_hex;
use synod_folders::text::toml_obstacle;
use synod_kernel::{Decode, Digest, Encode, plain};
use zeroize::{Zeroize, Zeroizing};

/// Bytes of the file of a keyring or of a share, at most. One owner's largest declarations stay below that.
pub const MAX_FILE_BYTES: u64 = 128 << 20;
/// The format of the keyrings and shares of release 1.1.0, which have no owner.
pub(crate) const FIRST_FORMAT: u32 = 1;
/// The format of keyrings with declarations, and of the shares of a recovery key.
pub(crate) const FORMAT: u32 = 2;

/// Why a text is no keyring or no share.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TextError {
    /// It is no TOML, or lacks a field. The parser's own message is left out, because it can quote a secret.
    #[error("line {line} is not what {what} has there; give each in a file of its own, without what mail has added")]
    Syntax {
        /// What the text should be.
        what: &'static str,
        /// Where the parser has stopped.
        line: usize,
    },
    /// It is empty, or mail or an editor has changed it in the way that the sentence names.
    #[error("{0}")]
    Altered(String),
    /// It has another format.
    #[error("its format is later than {FORMAT}; use the release of synod that has made it, or a later one")]
    OtherFormat,
    /// Some field has changed.
    #[error("it does not fit its checksum, so a part of it is damaged; take another copy")]
    Checksum,
    /// A field does not have the right digits.
    #[error("its field `{0}` is damaged; take another copy")]
    Damaged(&'static str),
    /// Its generations are no keyring.
    #[error(transparent)]
    Generations(#[from] InheritedError),
}

#[derive(Deserialize)]
struct Versioned {
    format: u32,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Document {
    format: u32,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    awaited: Vec<String>,
    succession: Option<String>,
    recovery_secret: Option<String>,
    next_recovery_secret: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    declaration: Vec<DeclarationTable>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    generation: Vec<GenerationTable>,
    /// It comes last, so that a file which is cut off is refused.
    end: End,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct End {
    checksum: String,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct GenerationTable {
    prefix: String,
    number: u32,
    digest: String,
    active: bool,
    secret: Option<String>,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct DeclarationTable {
    signed: String,
}

impl Drop for Document {
    fn drop(&mut self) {
        self.recovery_secret.zeroize();
        self.next_recovery_secret.zeroize();
    }
}

impl Drop for GenerationTable {
    fn drop(&mut self) {
        self.secret.zeroize();
    }
}

/// Parses the TOML of a keyring or a share.
pub(crate) fn parse_document<T: DeserializeOwned>(text: &str, what: &'static str) -> Result<T, TextError> {
    let syntax = |error: toml::de::Error| {
        if let Some(obstacle) = toml_obstacle(text, &error) {
            return TextError::Altered(obstacle);
        }
        let before = text.get(..error.span().map_or(0, |span| span.start)).unwrap_or_default();
        TextError::Syntax { what, line: before.matches('\n').count() + 1 }
    };
    let Versioned { format } = toml::from_str(text).map_err(syntax)?;
    if !(FIRST_FORMAT..=FORMAT).contains(&format) {
        return Err(TextError::OtherFormat);
    }
    toml::from_str(text).map_err(syntax)
}

/// Decodes the hexadecimal digits of a field.
fn decode<T: Decode>(digits: &str, field: &'static str) -> Result<T, TextError> {
    let bytes = hex::decode(digits).map_err(|_| TextError::Damaged(field))?;
    plain::decode(bytes.into()).map_err(|_| TextError::Damaged(field))
}

fn parse_key(digits: Option<&str>, field: &'static str) -> Result<Option<RecoveryKey>, TextError> {
    let seed = digits.map(|digits| parse_hex(digits).ok_or(TextError::Damaged(field))).transpose()?;
    Ok(seed.map(Zeroizing::new).map(RecoveryKey))
}

impl GenerationTable {
    fn parse(&self) -> Result<InheritedGeneration, TextError> {
        let digest = Digest(parse_hex(&self.digest).ok_or(TextError::Damaged("digest"))?);
        let mut secret = None;
        if let Some(digits) = &self.secret {
            let bytes = parse_hex(digits).ok_or(TextError::Damaged("secret"))?;
            secret = Some(Arc::new(Secret::new(Zeroizing::new(bytes))));
        }
        // Another secret would encrypt values that no other copy and no shares can read.
        if secret.as_ref().is_some_and(|secret| secret.digest() != digest) {
            return Err(TextError::Damaged("secret"));
        }
        let prefix = self.prefix.clone();
        Ok(InheritedGeneration { prefix, number: self.number, is_active: self.active, digest, secret })
    }

    fn of(generation: &InheritedGeneration) -> Self {
        Self {
            prefix: generation.prefix.clone(),
            number: generation.number,
            digest: hex::encode(generation.digest.as_bytes()),
            active: generation.is_active,
            secret: generation.secret.as_ref().map(|secret| hex::encode(secret.as_bytes())),
        }
    }
}

impl Memory {
    /// Parses the text of a keyring.
    ///
    /// # Errors
    /// If it is no keyring, or is damaged.
    pub fn parse(text: &str) -> Result<Self, TextError> {
        let document: Document = parse_document(text, "a keyring")?;
        let mut memory = Self::default();
        for table in &document.generation {
            memory.inherited.insert(table.parse()?)?;
        }
        for DeclarationTable { signed } in &document.declaration {
            let declaration: Declaration = decode(signed, "signed")?;
            if !declaration.is_valid() {
                return Err(TextError::Damaged("signed"));
            }
            memory.insist_on(declaration);
        }
        for fingerprint in &document.awaited {
            memory.awaited.insert(fingerprint.parse().map_err(|_| TextError::Damaged("awaited"))?);
        }
        if let Some(digits) = &document.succession {
            memory.own = Some(decode(digits, "succession")?);
        }
        memory.kept = parse_key(document.recovery_secret.as_deref(), "recovery_secret")?;
        memory.unsplit = parse_key(document.next_recovery_secret.as_deref(), "next_recovery_secret")?;
        // A damaged prefix would have its values written in the clear.
        if document.end.checksum != hex::encode(memory.checksum().as_bytes()) {
            return Err(TextError::Checksum);
        }
        Ok(memory)
    }

    /// The text of the keyring, in the earliest format that can hold it.
    pub fn to_text(&self) -> Zeroizing<String> {
        let table = |declaration: &Declaration| DeclarationTable { signed: hex::encode(declaration.to_bytes()) };
        let document = Document {
            format: if self.knows_owners() { FORMAT } else { FIRST_FORMAT },
            awaited: self.awaited().map(|owner| owner.to_string()).collect(),
            succession: self.own.as_ref().map(|succession| hex::encode(succession.to_bytes())),
            recovery_secret: self.kept.as_ref().map(|key| hex::encode(&key.0[..])),
            next_recovery_secret: self.unsplit.as_ref().map(|key| hex::encode(&key.0[..])),
            declaration: self.declarations().map(table).collect(),
            generation: self.inherited.generations().iter().map(GenerationTable::of).collect(),
            end: End { checksum: hex::encode(self.checksum().as_bytes()) },
        };
        let body = Zeroizing::new(toml::to_string(&document).expect("strings and tables are always TOML"));
        let head = "# synod secret, keep private: a keyring. Change it only with `synod keyring`.\n";
        Zeroizing::new([head, &body].concat())
    }

    /// A digest of all that the keyring has.
    pub(crate) fn checksum(&self) -> Digest {
        if !self.knows_owners() {
            return self.inherited.checksum();
        }
        let mut bytes = self.inherited.checksum().to_bytes();
        bytes.extend(self.own.to_bytes());
        bytes.extend(self.kept.as_ref().map(|key| Digest(key.public())).to_bytes());
        bytes.extend(self.unsplit.iter().flat_map(RecoveryKey::public));
        bytes.extend((self.awaited.len() as u64).to_bytes());
        bytes.extend(self.awaited.iter().flat_map(Encode::to_bytes));
        bytes.extend(self.declarations().flat_map(|declaration| declaration.digest().0));
        Digest::of("synod keyring checksum v2", &bytes)
    }
}
