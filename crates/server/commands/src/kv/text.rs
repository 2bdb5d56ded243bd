//! The text format for a key and its value: `KEY<TAB>VALUE`, for people and simple tools.
//!
//! The format cannot represent all bytes, so writers first ask [`obstacle`]. A reader does not know who wrote a line,
//! and spreadsheets write similar lines with another meaning, so readers ask [`doubt`].

use synod_folders::text::Encoding;

/// The first bytes of compressed files: ZIP archives, which include workbooks, and gzip.
const PACKED: [&[u8]; 2] = [b"PK\x03\x04", b"\x1f\x8b"];
/// Column headings that tables often have.
const TITLES: [[&str; 2]; 2] = [["key", "value"], ["keys", "values"]];

/// Why the text format cannot represent this key and value; `None` if it can.
pub(super) fn obstacle(key: &[u8], value: &[u8]) -> Option<&'static str> {
    let ends_line = |bytes: &[u8]| bytes.iter().any(|byte| matches!(byte, b'\n' | b'\r'));
    if key.contains(&b'\t') {
        Some("a tab in the key")
    } else if ends_line(key) {
        Some("the end of a line in the key")
    } else if ends_line(value) {
        Some("the end of a line in the value")
    } else if Encoding::marked(key) != Ok(None) {
        Some("a byte-order mark at the beginning of the key")
    } else {
        None
    }
}

/// Splits a line, given without its line end, into key and value, or explains why that is not possible.
pub(super) fn parse(line: &[u8]) -> Result<(&[u8], &[u8]), String> {
    let Some(tab) = line.iter().position(|byte| *byte == b'\t') else {
        let missing = "no tab between a key and a value";
        let hint = match line {
            _ if is_packed(line) => "; this is a packed file, such as a workbook, and no text",
            [b'{' | b'[', ..] => "; JSON is read if each line is an object of its own, as `range --jsonl` writes it",
            [b'#', ..] | [b'/', b'/', ..] => "; there are no comments, neither in text nor in the lines of --jsonl",
            _ if line.contains(&0) => "; if this is UTF-16, save it as UTF-8",
            [.., b'"'] => "; quotes do not carry a value across lines, but a line of --jsonl can have \\n in a value",
            _ if line.contains(&b';') => "; semicolons do not separate them, so save the table as tab-separated text",
            _ if line.contains(&b',') => "; commas do not separate them, so save the table as tab-separated text",
            _ => "",
        };
        return Err(format!("{missing}{hint}"));
    };
    Ok((&line[..tab], &line[tab + 1..]))
}

/// Why the line may have been meant differently; `None` if it is unambiguous.
pub(super) fn doubt(key: &[u8], value: &[u8]) -> Option<&'static str> {
    if key.starts_with(b"\"") || is_quoted_cell(value) {
        Some("a cell in quotes, as spreadsheets write it")
    } else if key.contains(&b'\r') || value.contains(&b'\r') {
        Some("a carriage return within the line")
    } else if value.ends_with(b"\t") {
        Some("empty cells after the value")
    } else {
        None
    }
}

/// Why the first line may not be meant as a key and a value. It may be a heading, or begin another kind of file.
pub(super) fn opening_doubt(key: &[u8], value: &[u8]) -> Option<&'static str> {
    let is = |cell: &[u8], title: &str| cell.trim_ascii().eq_ignore_ascii_case(title.as_bytes());
    if TITLES.iter().any(|[of_keys, of_values]| is(key, of_keys) && is(value, of_values)) {
        Some("this looks like the title of a table")
    } else if is_packed(key) {
        Some("this looks like a packed file, such as a workbook")
    } else if is_utf16(key, value) {
        Some("this looks like UTF-16 without a byte-order mark")
    } else {
        None
    }
}

fn is_packed(bytes: &[u8]) -> bool {
    PACKED.iter().any(|start| bytes.starts_with(start))
}

/// Whether every other byte of the key is zero, and the byte after the tab, as in UTF-16.
fn is_utf16(key: &[u8], value: &[u8]) -> bool {
    let zeros = |from: usize| key.iter().skip(from).step_by(2).all(|byte| *byte == 0);
    match key.len() {
        0 | 1 => false,
        even if even % 2 == 0 => zeros(1) && value.starts_with(&[0]),
        _ => zeros(0),
    }
}

/// Whether a value looks like a quoted spreadsheet cell: one with a separator, a quote or a line end in it. A plain
/// `"word"` does not count: it is a JSON string, which people do store.
fn is_quoted_cell(value: &[u8]) -> bool {
    let Some(mut rest) = value.strip_prefix(b"\"") else { return false };
    let mut has_reason = false;
    loop {
        let Some(quote) = rest.iter().position(|byte| *byte == b'"') else {
            // The quoted cell continues on the next line.
            return true;
        };
        has_reason |= rest[..quote].iter().any(|byte| matches!(byte, b',' | b';' | b'\t'));
        match &rest[quote + 1..] {
            [] => return has_reason,
            [b'"', more @ ..] => (rest, has_reason) = (more, true),
            _ => return false,
        }
    }
}

#[cfg(test)]
mod tests;
