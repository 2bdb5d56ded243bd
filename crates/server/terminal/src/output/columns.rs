//! Wraps text to the width of the terminal.

use rustix::termios::tcgetwinsize;
use std::io;
use textwrap::core::display_width;
use textwrap::{Options, WordSplitter};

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
    let indent = display_width(begins);
    // The library would drop `begins` as the indent of an empty text.
    let lines = textwrap::wrap(rest.trim_end(), whole_words(columns.saturating_sub(indent)));
    let text = begins.to_owned() + &lines.join(&format!("\n{:indent$}", ""));
    text.trim_end().to_owned() + "\n"
}

fn fitted_line(line: &str, columns: usize) -> String {
    if display_width(line.trim_end()) <= columns {
        return line.to_owned();
    }
    let words = line.trim_start_matches(' ');
    let indent = &line[..line.len() - words.len()];
    let hanging = if indent.is_empty() { String::new() } else { format!("{indent}  ") };
    let options = whole_words(columns).initial_indent(indent).subsequent_indent(&hanging);
    textwrap::fill(words.trim_end(), options) + "\n"
}

/// People copy paths, options and digests, so no word is broken, not even at a hyphen.
fn whole_words<'a>(columns: usize) -> Options<'a> {
    Options::new(columns).break_words(false).word_splitter(WordSplitter::NoHyphenation)
}

#[cfg(test)]
mod tests;
