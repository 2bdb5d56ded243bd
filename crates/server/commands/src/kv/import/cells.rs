//! The two cells of a line of text, and the signs that a spreadsheet or a person has meant something else by the line.
//!
//! The same bytes can be a value in quotation marks or a quoted cell, and an entry or a heading. So such a line is
//! refused, unless an option says how to read it.

use csv::ReaderBuilder;

/// The remedy for a line that is refused although it is meant as it stands.
pub(super) const AS_IS: &str = "take every line as it stands with --as-is";
/// What people write above the two columns, in either order.
const HEADINGS: [&str; 5] = ["key", "keys", "name", "value", "values"];

/// A key and its value.
pub(super) struct Cells {
    pub(super) key: Vec<u8>,
    pub(super) value: Vec<u8>,
}

impl Cells {
    /// Splits a line that is taken literally at its first tab.
    pub(super) fn literal(line: &[u8]) -> Result<Self, String> {
        let (key, value) = crate::kv::text::parse(line)?;
        Ok(Self { key: key.to_vec(), value: value.to_vec() })
    }

    /// Splits a line of which nobody has said how it is written.
    pub(super) fn unquoted(line: &[u8]) -> Result<Self, String> {
        let cells = Self::literal(line)?;
        if cells.value.contains(&b'\t') {
            return Err(format!("more than two columns; keep only the key and the value, or {AS_IS}"));
        }
        if cells.key.starts_with(b"\"") || cells.value.starts_with(b"\"") {
            return Err(format!(
                "a cell begins with a quotation mark; add --quoted if a spreadsheet has put it there, or {AS_IS}"
            ));
        }
        Ok(cells)
    }

    /// Reads a row that a spreadsheet has saved, which may have several lines.
    pub(super) fn quoted(row: &[u8]) -> Result<Self, String> {
        let reader = ReaderBuilder::new().delimiter(b'\t').has_headers(false).flexible(true).from_reader(row);
        let records: Vec<_> = reader.into_byte_records().collect::<Result<_, _>>().map_err(|why| why.to_string())?;
        let [record] = &records[..] else {
            return Err("a quotation mark in a cell that is not quoted".to_owned());
        };
        if record.len() < 2 {
            return Err("no tab between a key and a value; save the sheet as text with tabs".to_owned());
        }
        // A spreadsheet also saves the empty columns that were once used or formatted.
        if record.iter().skip(2).any(|cell| !cell.is_empty()) {
            return Err("more than two columns; keep only the key and the value".to_owned());
        }
        Ok(Self { key: record[0].to_vec(), value: record[1].to_vec() })
    }

    /// Refuses cells that have another encoding, or spaces that nobody sees in a sheet.
    pub(super) fn check_text(&self) -> Result<(), String> {
        for (name, cell) in [("key", &self.key), ("value", &self.value)] {
            let Ok(text) = str::from_utf8(cell) else {
                return Err(format!("the {name} is not UTF-8; save the file as UTF-8, or {AS_IS}"));
            };
            let is_space = |letter: char| letter.is_whitespace() && !letter.is_control();
            if text.starts_with(is_space) || text.ends_with(is_space) {
                return Err(format!("a space before or after the {name}; remove it, or {AS_IS}"));
            }
        }
        Ok(())
    }

    /// Refuses a first line that is a title or the heading of the columns.
    pub(super) fn check_first(&self) -> Result<(), String> {
        let is_heading = |cell: &[u8]| HEADINGS.iter().any(|word| cell.eq_ignore_ascii_case(word.as_bytes()));
        if self.value.is_empty() {
            return Err(format!("the first line has no value, so it may be a title; remove it, or {AS_IS}"));
        }
        if is_heading(&self.key) && is_heading(&self.value) {
            return Err(format!("the first line looks like the heading of the columns; remove it, or {AS_IS}"));
        }
        Ok(())
    }
}
