//! Lays out text for the width of the terminal: tables without their less important columns, and paragraphs.

use textwrap::{Options, WordSplitter};

/// Blanks between two columns.
const GAP: usize = 2;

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
    let mut widths = vec![0; columns];
    for row in rows {
        let fixed = if row.len() < columns { &row[..row.len() - 1] } else { &row[..] };
        for (width, cell) in widths.iter_mut().zip(fixed) {
            *width = cell.chars().count().max(*width);
        }
    }
    let shown = chosen(&widths, importance, width);
    let line = |row: &Vec<String>| {
        let mut line = String::new();
        let last = row.len() - 1;
        for &column in shown.iter().filter(|column| **column < row.len()) {
            if row.len() < columns && column == last {
                let indent = line.chars().count();
                return continued(&(line + &row[column]), indent, width);
            }
            line += &format!("{:1$}", row[column], widths[column] + GAP);
        }
        line.trim_end().to_owned() + "\n"
    };
    Table { text: rows.iter().map(line).collect(), left_out: columns - shown.len() }
}

/// The indices of the columns that fit, in ascending order.
fn chosen(widths: &[usize], importance: &[usize], width: Option<usize>) -> Vec<usize> {
    let Some(width) = width else { return (0..widths.len()).collect() };
    let (mut shown, mut taken) = (Vec::new(), 0);
    for &column in importance.iter().filter(|column| **column < widths.len()) {
        if taken + widths[column] <= width {
            taken += widths[column] + GAP;
            shown.push(column);
        }
    }
    shown.sort_unstable();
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
