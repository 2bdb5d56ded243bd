//! The text format for a key and its value: `KEY<TAB>VALUE`, for people and simple tools.
//!
//! The format cannot represent all bytes, so writers first ask [`obstacle`]. It has no quotes, headings or comments.

use encoding_rs::Encoding;

/// Why the text format cannot represent this key and value; `None` if it can.
pub(super) fn obstacle(key: &[u8], value: &[u8]) -> Option<&'static str> {
    let ends_line = |bytes: &[u8]| bytes.iter().any(|byte| matches!(byte, b'\n' | b'\r'));
    if key.contains(&b'\t') {
        Some("a tab in the key")
    } else if ends_line(key) {
        Some("the end of a line in the key")
    } else if ends_line(value) {
        Some("the end of a line in the value")
    } else if Encoding::for_bom(key).is_some() {
        Some("a byte-order mark at the beginning of the key")
    } else {
        None
    }
}

/// Splits a line, given without its line end, into key and value, or explains why that is not possible.
pub(super) fn parse(line: &[u8]) -> Result<(&[u8], &[u8]), &'static str> {
    let missing = "no tab between a key and a value; a line is KEY<TAB>VALUE, or JSON as `range --jsonl` writes it";
    let tab = line.iter().position(|byte| *byte == b'\t').ok_or(missing)?;
    Ok((&line[..tab], &line[tab + 1..]))
}

#[cfg(test)]
mod tests;
