//! Lays out text for the width of the terminal: tables without their less important columns, and paragraphs.

use crate::output::{self, GAP};
use comfy_table::ColumnConstraint;
use textwrap::{Options, WordSplitter};

/// A table that is laid out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Table {
    /// The text, with a line end after each line.
    pub(super) text: String,
    /// How many columns did not fit.
    pub(super) left_out: usize,
}

/// Lays out a table whose columns are as wide as their widest cell. If `width` is too small, the less important columns
/// are left out. The last cell of a row with fewer cells may extend over the remaining columns and be wrapped.
pub(super) fn table(rows: &[Vec<String>], importance: &[usize], width: Option<usize>) -> Table {
    let columns = rows.iter().map(Vec::len).max().unwrap_or_default();
    // The library has no cells that span columns, so those are appended to its lines.
    let is_short = |row: &[String]| row.len() < columns;
    let mut grid = output::grid(rows.iter().map(|row| if is_short(row) { &row[..row.len() - 1] } else { &row[..] }));
    let widths = grid.column_max_content_widths();
    let shown = chosen(&widths, importance, width);
    for column in grid.column_iter_mut().filter(|column| !shown.contains(&column.index)) {
        column.set_constraint(ColumnConstraint::Hidden);
    }
    let mut text = String::new();
    for (line, row) in grid.lines().zip(rows) {
        let line = line.trim_end();
        if is_short(row) {
            let last = row.len() - 1;
            let before = shown.iter().filter(|column| **column < last);
            let indent = before.map(|column| usize::from(widths[*column]) + usize::from(GAP)).sum();
            text += &continued(&format!("{line:indent$}{}", row[last]), indent, width);
        } else {
            text += &format!("{line}\n");
        }
    }
    Table { text, left_out: columns - shown.len() }
}

/// The indices of the columns that fit.
fn chosen(widths: &[u16], importance: &[usize], width: Option<usize>) -> Vec<usize> {
    let Some(width) = width else { return (0..widths.len()).collect() };
    let mut shown = Vec::new();
    let mut taken = 0;
    for &column in importance.iter().filter(|column| **column < widths.len()) {
        let end = taken + usize::from(widths[column]);
        if end <= width {
            taken = end + usize::from(GAP);
            shown.push(column);
        }
    }
    shown
}

/// Wraps a line between words. A word that is longer than a line is broken anywhere.
pub(super) fn paragraph(text: &str, width: Option<usize>) -> String {
    continued(text, 0, width)
}

/// The same, with the continuation lines indented.
fn continued(text: &str, indent: usize, width: Option<usize>) -> String {
    let Some(width) = width else { return text.to_owned() + "\n" };
    let indent = if 2 * indent < width { " ".repeat(indent) } else { String::new() };
    let options = Options::new(width).subsequent_indent(&indent).word_splitter(WordSplitter::NoHyphenation);
    textwrap::fill(text, options) + "\n"
}

#[cfg(test)]
mod tests;
