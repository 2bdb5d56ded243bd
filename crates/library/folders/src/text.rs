//! Decodes a small text file, whatever encoding an editor has saved it in.
//!
//! Text is UTF-8, unless a byte-order mark says that it is UTF-16. The mark is removed. No encoding is guessed, because
//! a text would be read as other letters. Line ends are kept, because [`str::lines`] accepts both kinds.

use encoding_rs::{DecoderResult, Encoding, UTF_8};
use zeroize::Zeroizing;

/// What the files of keys, keyrings and shares begin with.
const SECRET_MARK: &str = "# synod secret";
/// Bytes that a shortened text keeps of its beginning, and of its end.
const KEPT_BYTES: usize = 500;

/// Why bytes cannot be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TextError {
    /// Bytes that are not valid in the encoding of the file.
    #[error("line {line} is not {encoding}: the file is damaged, in another encoding, or no text; save it as UTF-8")]
    Malformed {
        /// The line, counted from 1.
        line: usize,
        /// The name of that encoding.
        encoding: &'static str,
    },
    /// A zero byte, which text does not contain.
    #[error(
        "line {line} has a zero byte: the file is damaged, no text, UTF-32, or UTF-16 without a byte-order mark; save \
         it as UTF-8"
    )]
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
pub fn decode(bytes: &[u8]) -> Result<String, TextError> {
    let mut text = decode_secret(bytes)?;
    if text.trim_start().starts_with(SECRET_MARK) {
        return Err(TextError::Secret);
    }
    Ok(std::mem::take(&mut text))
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
pub(crate) fn decode_secret(bytes: &[u8]) -> Result<Zeroizing<String>, TextError> {
    let (encoding, mark_bytes) = Encoding::for_bom(bytes).unwrap_or((UTF_8, 0));
    let mut decoder = encoding.new_decoder_without_bom_handling();
    // The buffer is ours, so that the only copy of a secret is erased, also after an error.
    let capacity = decoder.max_utf8_buffer_length_without_replacement(bytes.len()).expect("the bytes fit in memory");
    let mut text = Zeroizing::new(String::with_capacity(capacity));
    let (result, _) = decoder.decode_to_string_without_replacement(&bytes[mark_bytes..], &mut text, true);
    if let Some(zero) = text.find('\0') {
        return Err(TextError::Zero { line: line_after(&text[..zero]) });
    }
    if result != DecoderResult::InputEmpty {
        return Err(TextError::Malformed { line: line_after(&text), encoding: encoding.name() });
    }
    Ok(text)
}

/// The number of the last line of `text`.
fn line_after(text: &str) -> usize {
    1 + text.matches('\n').count()
}

#[cfg(test)]
mod tests;
