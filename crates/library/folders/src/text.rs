//! Decodes a small text file, whatever encoding an editor has saved it in.
//!
//! Editors and shells write UTF-8, with or without a byte-order mark, or UTF-16 in either byte order. All of these are
//! accepted, and the mark is removed. Other encodings are reported as errors and never guessed, because a text in an
//! older encoding would be read as other letters. Line ends are kept, because [`str::lines`] accepts both kinds.

use std::borrow::Cow;

/// What the files of keys, keyrings and shares begin with.
const SECRET_MARK: &str = "# synod secret";
/// Bytes that a shortened text keeps of its beginning, and of its end.
const KEPT_BYTES: usize = 500;

/// An encoding of Unicode in which files are saved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Encoding {
    /// The encoding of everything that synod writes.
    Utf8,
    /// The lower byte comes first; Windows calls this Unicode.
    Utf16LittleEndian,
    /// The higher byte comes first.
    Utf16BigEndian,
}

/// Why bytes cannot be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TextError {
    /// UTF-32, which editors offer but hardly anybody uses.
    #[error("it is saved as UTF-32; save it as UTF-8")]
    Utf32,
    /// A byte sequence that is not valid in UTF-8.
    #[error(
        "line {line}: the byte 0x{byte:02x} is not UTF-8, so this is text in an older encoding, or no text at all; \
         save it as UTF-8"
    )]
    NotUtf8 {
        /// The line, counted from 1.
        line: usize,
        /// The first invalid byte.
        byte: u8,
    },
    /// Half a character of UTF-16.
    #[error("line {line}: half a character of UTF-16; the file is damaged or cut short, or no text at all")]
    NotUtf16 {
        /// The line, counted from 1.
        line: usize,
    },
    /// A zero byte, which text does not contain.
    #[error("line {line}: a zero byte, which no text has; the file is damaged, or no text at all")]
    Zero {
        /// The line, counted from 1.
        line: usize,
    },
    /// A key, a keyring or a share, where another file belongs.
    #[error("this is a secret key, a keyring or a share of one; keep it private, and name another file")]
    Secret,
}

/// Decodes the bytes of a whole file. Refuses synod's files with secrets, which a parser could quote in its error.
///
/// # Errors
/// If the bytes are not text, in another encoding, or a secret. The error names the problem, the line and the remedy.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, TextError> {
    let text = decode_secret(bytes)?;
    if text.trim_start().starts_with(SECRET_MARK) { Err(TextError::Secret) } else { Ok(text) }
}

/// Where a TOML text is wrong, and why. The parser's own report quotes the line, which may be another program's secret.
pub(crate) fn toml_complaint(text: &str, error: &toml::de::Error) -> String {
    if let Some(obstacle) = toml_obstacle(text, error) {
        return obstacle;
    }
    let why = shortened(error.message());
    match error.span().and_then(|span| text.get(..span.start)) {
        Some(before) => format!("line {}: {why}", line_after(before)),
        None => why,
    }
}

/// A complaint about a file without its middle, if it is long. It may repeat a text of any length from that file.
pub fn shortened(complaint: &str) -> String {
    if complaint.len() <= 2 * KEPT_BYTES {
        return complaint.to_owned();
    }
    let beginning = (0..=KEPT_BYTES).rev().find_map(|end| complaint.get(..end)).unwrap_or_default();
    let end = (complaint.len() - KEPT_BYTES..).find_map(|start| complaint.get(start..)).unwrap_or_default();
    format!("{beginning}[...]{end}")
}

/// What mail or an editor has left in a text that a TOML parser has refused, with the remedy. The sentence quotes
/// nothing else of the text, which may be a secret.
pub fn toml_obstacle(text: &str, error: &toml::de::Error) -> Option<String> {
    if text.trim().is_empty() {
        return Some("the file is empty".to_owned());
    }
    let stopped_at = line_after(text.get(..error.span()?.start)?);
    for (number, line) in (1..).zip(text.lines()) {
        // The parser may stop at another line than that of the cause. There, strings and comments may have anything.
        let suspect = if number == stopped_at { line } else { line.split(['"', '\'', '#']).next()? };
        if let Some(obstacle) = obstacle_in(suspect) {
            return Some(format!("line {number} has {obstacle}"));
        }
    }
    None
}

fn obstacle_in(line: &str) -> Option<String> {
    if line.trim_start().starts_with("```") {
        return Some("a code fence of Markdown; remove both fences".to_owned());
    }
    line.chars().find_map(|character| {
        let (what, remedy) = match character {
            '\r' => ("a carriage return without a line feed", "save the file with LF or CRLF as line ends"),
            '\u{a0}' | '\u{2007}' | '\u{202f}' => ("a no-break space", "replace each by a plain space"),
            '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}' => ("an invisible character", "remove it"),
            '\u{201c}'..='\u{201f}' => ("a typographic quotation mark", "replace each by a plain one"),
            _ => return None,
        };
        Some(format!("{what} (U+{:04X}); {remedy}", u32::from(character)))
    })
}

/// Decodes the bytes of a whole file that may hold a secret.
///
/// The returned text is the only copy that is made, so the caller needs to erase only that and `bytes`.
pub(crate) fn decode_secret(bytes: &[u8]) -> Result<Cow<'_, str>, TextError> {
    let (encoding, mark) = match (Encoding::marked(bytes)?, bytes) {
        (Some(encoding), _) => (encoding, encoding.mark().len()),
        (None, [0, 0, ..]) => (Encoding::Utf8, 0),
        // Text has no zero bytes, and our files begin with an ASCII character, so a zero byte here means UTF-16.
        (None, [_, 0, ..]) => (Encoding::Utf16LittleEndian, 0),
        (None, [0, _, ..]) => (Encoding::Utf16BigEndian, 0),
        (None, _) => (Encoding::Utf8, 0),
    };
    let text = encoding.decode(&bytes[mark..])?;
    match text.find('\0') {
        Some(zero) => Err(TextError::Zero { line: line_after(&text[..zero]) }),
        None => Ok(text),
    }
}

impl Encoding {
    const ALL: [Self; 3] = [Self::Utf8, Self::Utf16LittleEndian, Self::Utf16BigEndian];

    /// The encoding indicated by the byte-order mark at the beginning of these bytes, if there is one.
    ///
    /// # Errors
    /// If the mark is that of UTF-32, which begins like that of UTF-16.
    pub fn marked(bytes: &[u8]) -> Result<Option<Self>, TextError> {
        if bytes.starts_with(&[0xff, 0xfe, 0, 0]) || bytes.starts_with(&[0, 0, 0xfe, 0xff]) {
            return Err(TextError::Utf32);
        }
        Ok(Self::ALL.into_iter().find(|encoding| bytes.starts_with(encoding.mark())))
    }

    /// The byte-order mark of this encoding.
    pub const fn mark(self) -> &'static [u8] {
        match self {
            Self::Utf8 => &[0xef, 0xbb, 0xbf],
            Self::Utf16LittleEndian => &[0xff, 0xfe],
            Self::Utf16BigEndian => &[0xfe, 0xff],
        }
    }

    /// Decodes bytes without a byte-order mark.
    ///
    /// # Errors
    /// If the bytes are not valid in this encoding.
    pub fn decode(self, bytes: &[u8]) -> Result<Cow<'_, str>, TextError> {
        match self {
            Self::Utf8 => std::str::from_utf8(bytes).map(Cow::Borrowed).map_err(|error| {
                let (good, bad) = bytes.split_at(error.valid_up_to());
                TextError::NotUtf8 { line: line_after(&String::from_utf8_lossy(good)), byte: bad[0] }
            }),
            Self::Utf16LittleEndian => from_utf16(bytes, u16::from_le_bytes).map(Cow::Owned),
            Self::Utf16BigEndian => from_utf16(bytes, u16::from_be_bytes).map(Cow::Owned),
        }
    }
}

fn from_utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, TextError> {
    let (pairs, rest) = bytes.as_chunks();
    // Two bytes become at most three, so the text is never reallocated, which would leave a copy of a secret in memory.
    let mut text = String::with_capacity(bytes.len() / 2 * 3);
    for letter in char::decode_utf16(pairs.iter().copied().map(unit)) {
        text.push(letter.map_err(|_| TextError::NotUtf16 { line: line_after(&text) })?);
    }
    if rest.is_empty() { Ok(text) } else { Err(TextError::NotUtf16 { line: line_after(&text) }) }
}

/// The number of the last line of `text`.
fn line_after(text: &str) -> usize {
    1 + text.matches('\n').count()
}

#[cfg(test)]
mod tests;
