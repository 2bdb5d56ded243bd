//! Refuses a text that the TOML parser would need too much memory for, before the parser sees it.
//!
//! The parser builds the whole document before any field is checked, and a text of little else than punctuation takes
//! several hundred times its size. The estimate counts punctuation in strings and comments too, so no trick of quoting
//! can hide any. That costs our own files little, because most of their strings are hexadecimal digits.

use super::error::FileProblem;

/// The estimate that a text may have, at most. A descriptor's file of the largest size stays below it.
const ESTIMATE_BYTES_MAX: u64 = 512 << 20;
/// What the parser keeps for a sign or a space, and for the word that may follow it.
const SIGN_BYTES: u64 = 100;
/// What it keeps for a value.
const VALUE_BYTES: u64 = 150;
/// What it keeps for a table or a list, which both reserve room for several values.
const TABLE_BYTES: u64 = 1200;
const LIST_BYTES: u64 = 250;

/// Fails if parsing this text could take more than [`ESTIMATE_BYTES_MAX`].
pub(super) fn check(text: &str) -> Result<(), FileProblem> {
    if estimate_bytes(text) <= ESTIMATE_BYTES_MAX {
        return Ok(());
    }
    let message = format!(
        "it has so many values that reading it could take more than {} MiB of memory; this is another kind of file",
        ESTIMATE_BYTES_MAX >> 20
    );
    Err(FileProblem::Syntax { message })
}

fn estimate_bytes(text: &str) -> u64 {
    let mut bytes = 0;
    let mut last_header = "";
    for line in text.split_inclusive('\n') {
        let signs = line.bytes().filter(|byte| !is_in_word(*byte)).count() as u64;
        bytes += signs * SIGN_BYTES;
        if let Some(header) = header_in(line) {
            bytes += new_tables(last_header, header) * TABLE_BYTES;
            last_header = header;
        } else {
            bytes += line.bytes().map(bytes_made_by).sum::<u64>();
            // This may be a header of another form, after which none of the earlier tables need exist.
            if line.trim_ascii_start().starts_with('[') {
                last_header = "";
            }
        }
    }
    bytes
}

fn is_in_word(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-' | 0x80..)
}

/// What the parser makes for a sign outside a header, at most.
fn bytes_made_by(sign: u8) -> u64 {
    match sign {
        b'{' | b'.' => TABLE_BYTES,
        b'[' => LIST_BYTES,
        b'=' | b',' => VALUE_BYTES,
        _ => 0,
    }
}

/// The dotted name in a line such as `[a.b]` or `[[a.b]]`.
fn header_in(line: &str) -> Option<&str> {
    let inner = line.trim_ascii().strip_prefix('[')?.strip_suffix(']')?;
    let name = inner.strip_prefix('[').and_then(|inner| inner.strip_suffix(']')).unwrap_or(inner);
    name.bytes().all(|byte| is_in_word(byte) || byte == b'.').then_some(name)
}

/// The tables that a header opens. Those that it shares with the header before it exist already.
fn new_tables(last: &str, header: &str) -> u64 {
    let shared = last.split('.').zip(header.split('.')).take_while(|(one, other)| one == other).count();
    (header.split('.').count() - shared).max(1) as u64
}

#[cfg(test)]
mod tests;
