//! Warns of lines that are valid, but that mean something else if a spreadsheet has saved them.
//!
//! `range` prints such lines, too, so they are written all the same. The number of warnings is bounded.

use std::collections::BTreeMap;

/// Lines of one kind that a warning names, at most.
pub(super) const NAMED_MAX: u64 = 20;

/// What a line may be in a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Row {
    /// A title, which a spreadsheet pads with an empty cell.
    Title,
    /// The names of the columns.
    Headings,
    /// A row with more than two cells.
    Wide,
}

/// What was seen of an input so far.
#[derive(Debug, Default)]
pub(super) struct Table {
    has_values: bool,
    seen: BTreeMap<Row, u64>,
}

impl Table {
    /// The warning about the line with this number and this value, if the line deserves one.
    pub(super) fn warning(&mut self, number: u64, value: &[u8]) -> Option<String> {
        let row = self.row(value);
        self.has_values |= !value.is_empty();
        let row = row?;
        let seen = self.seen.entry(row).or_default();
        *seen += 1;
        let sentence = match row {
            Row::Title => "has no value: if it is a title, the title becomes a key",
            Row::Headings => "looks like the headings of a table, and is written as a key and a value",
            Row::Wide => "has a third column, which becomes part of the value, with its tab",
        };
        let last = if *seen == NAMED_MAX { "; further lines of this kind are not named" } else { "" };
        (*seen <= NAMED_MAX).then(|| format!("line {number} {sentence}{last}"))
    }

    fn row(&self, value: &[u8]) -> Option<Row> {
        let is = |heading: &str| value.trim_ascii().eq_ignore_ascii_case(heading.as_bytes());
        if value.is_empty() {
            Some(Row::Title)
        } else if value.contains(&b'\t') {
            Some(Row::Wide)
        } else {
            (!self.has_values && (is("value") || is("values"))).then_some(Row::Headings)
        }
    }
}
