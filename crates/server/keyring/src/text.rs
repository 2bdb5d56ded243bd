//! The text of a keyring, which is TOML.

use crate::cipher::Secret;
use crate::keyring::{ChangeError, Generation, Keyring, MAX_GENERATIONS};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use synod_folders::parse_hex;
use synod_folders::text::toml_obstacle;
use synod_kernel::Digest;
use zeroize::{Zeroize, Zeroizing};

/// Bytes of the file of a keyring or of a share, at most. The longest keyring and its shares stay below that.
pub const MAX_FILE_BYTES: u64 = 64 << 20;
/// The format of keyrings and of shares.
pub(crate) const FORMAT: u32 = 1;

/// Why a text is no keyring or no share.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TextError {
    /// It is no TOML, or lacks a field. The parser's own message is left out, because it can quote a secret.
    #[error("line {line} is not what {what} has there; check the name of the file, or take another copy")]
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
    #[error("its format is not {FORMAT}; use the release of synod that has made it, or a later one")]
    OtherFormat,
    /// A field does not have the right digits, or does not fit the checksum.
    #[error("its field `{0}` is damaged; take another copy")]
    Damaged(&'static str),
    /// Its generations are no keyring.
    #[error(transparent)]
    Generations(#[from] ChangeError),
}

#[derive(Deserialize)]
struct Versioned {
    format: u32,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct Document {
    format: u32,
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
    if format != FORMAT {
        return Err(TextError::OtherFormat);
    }
    toml::from_str(text).map_err(syntax)
}

impl Keyring {
    /// Parses the text of a keyring.
    ///
    /// # Errors
    /// If it is no keyring, or is damaged.
    pub fn parse(text: &str) -> Result<Self, TextError> {
        let document: Document = parse_document(text, "a keyring")?;
        if document.generation.len() > MAX_GENERATIONS {
            return Err(ChangeError::TooMany.into());
        }
        let mut keyring = Self::default();
        for table in &document.generation {
            let digest = Digest(parse_hex(&table.digest).ok_or(TextError::Damaged("digest"))?);
            let mut secret = None;
            if let Some(digits) = &table.secret {
                let bytes = parse_hex(digits).ok_or(TextError::Damaged("secret"))?;
                secret = Some(Arc::new(Secret::new(Zeroizing::new(bytes))));
            }
            // Another secret would encrypt values that no other copy and no shares can read.
            if secret.as_ref().is_some_and(|secret| secret.digest() != digest) {
                return Err(TextError::Damaged("secret"));
            }
            let prefix = table.prefix.clone();
            keyring.insert(Generation { prefix, number: table.number, is_active: table.active, digest, secret })?;
        }
        // A damaged prefix would have its values written in the clear.
        if document.end.checksum != hex::encode(keyring.checksum().as_bytes()) {
            return Err(TextError::Damaged("checksum"));
        }
        Ok(keyring)
    }

    /// The text of the keyring, with all its secrets.
    pub fn to_text(&self) -> Zeroizing<String> {
        let table = |generation: &Generation| GenerationTable {
            prefix: generation.prefix.clone(),
            number: generation.number,
            digest: hex::encode(generation.digest.as_bytes()),
            active: generation.is_active,
            secret: generation.secret.as_ref().map(|secret| hex::encode(secret.as_bytes())),
        };
        let generation = self.generations().iter().map(table).collect();
        let end = End { checksum: hex::encode(self.checksum().as_bytes()) };
        let body = toml::to_string(&Document { format: FORMAT, generation, end });
        let body = Zeroizing::new(body.expect("strings and tables are always TOML"));
        let head = "# synod secret, keep private: a keyring. Change it only with `synod keyring`.\n";
        Zeroizing::new([head, &body].concat())
    }

    /// A digest of all that the keyring has. The fingerprint stands for the secrets.
    pub(crate) fn checksum(&self) -> Digest {
        let mut bytes = self.fingerprint().as_bytes().to_vec();
        for generation in self.generations() {
            bytes.push(u8::from(generation.is_active));
            bytes.push(u8::from(generation.has_secret()));
        }
        Digest::of("synod keyring checksum v1", &bytes)
    }
}
