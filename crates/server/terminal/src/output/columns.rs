//! Wraps text to the width of the terminal.

use rustix::termios::tcgetwinsize;
use std::io;

/// The width if standard output is not a terminal, or one of unknown width.
const COLUMNS: usize = 80;
/// Longer lines are hard to read, so wider terminals are not used in full.
const COLUMNS_MAX: usize = 118;
/// A narrower terminal has too little space for words; there we let the terminal break the lines.
const COLUMNS_MIN: usize = 40;

/// The width of the terminal; `None` if standard output is not a terminal or does not report a width.
pub fn terminal_columns() -> Option<usize> {
    let columns = tcgetwinsize(io::stdout()).ok()?.ws_col;
    Some(usize::from(columns)).filter(|columns| *columns > 0)
}

/// The width to use for text on standard output.
pub fn columns() -> usize {
    terminal_columns().map_or(COLUMNS, |columns| columns.clamp(COLUMNS_MIN, COLUMNS_MAX))
}

/// Wraps every line that is too long. Continuation lines have the indentation of their line, and two more columns in
/// lists.
pub fn fitted(text: &str, columns: usize) -> String {
    text.split_inclusive('\n').map(|line| fitted_line(line, columns)).collect()
}

/// One line with a hanging indent: `begins` is never broken, and `rest` is wrapped beside it.
pub fn hanging(begins: &str, rest: &str, columns: usize) -> String {
    broken(begins, begins.chars().count(), rest, columns)
}

fn fitted_line(line: &str, columns: usize) -> String {
    if line.trim_end().chars().count() <= columns {
        return line.to_owned();
    }
    let words = line.trim_start_matches(' ');
    let indent = line.len() - words.len();
    let hanging = if indent == 0 { 0 } else { indent + 2 };
    broken(&" ".repeat(indent), hanging, words, columns)
}

fn broken(begins: &str, indent: usize, rest: &str, columns: usize) -> String {
    let (mut text, mut used, mut is_first) = (begins.to_owned(), begins.chars().count(), true);
    for word in rest.split(' ').map(str::trim_end) {
        let length = word.chars().count();
        if !is_first && used + 1 + length > columns {
            text.truncate(text.trim_end().len());
            text += "\n";
            text += &" ".repeat(indent);
            used = indent;
        } else if !is_first {
            text.push(' ');
            used += 1;
        }
        text += word;
        used += length;
        is_first = false;
    }
    text.truncate(text.trim_end().len());
    text + "\n"
}

#[cfg(test)]
mod tests;
