//! Escapes text from others before it is printed, because terminals interpret control characters.

use std::fmt::Write;

/// Which control characters are kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Layout {
    /// Line ends and tabs.
    Lines,
    /// None: the text is one line, or one cell of a table.
    Cell,
}

/// Escapes all characters that could control a terminal or change the reading order. Bytes that are not UTF-8 are shown
/// as `\xNN`.
pub fn escaped(bytes: &[u8], layout: Layout) -> String {
    let mut text = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        for letter in chunk.valid().chars() {
            let is_layout = layout == Layout::Lines && matches!(letter, '\n' | '\t');
            if is_layout || !is_active(letter) {
                text.push(letter);
            } else {
                text.extend(letter.escape_default());
            }
        }
        for byte in chunk.invalid() {
            write!(text, "\\x{byte:02x}").expect("writing to a string never fails");
        }
    }
    text
}

/// Whether a character could control a terminal or change the reading order, or is an invisible byte-order mark.
pub(super) fn is_active(letter: char) -> bool {
    letter.is_control() || reorders(letter) || letter == '\u{feff}'
}

/// Whether a character changes the reading order of others.
fn reorders(letter: char) -> bool {
    matches!(letter, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

#[cfg(test)]
mod tests;
