//! Escapes text from others before it is printed, because terminals interpret control characters, and because a
//! character that nobody sees makes two keys look alike.
//!
//! [`is_active`] alone decides what is escaped. Only the notation differs between text, JSON and TOML.

use std::borrow::Cow;
use std::fmt::Write;
use toml_parser::Source;
use toml_parser::lexer::TokenKind;
use unicode_properties::{GeneralCategory, UnicodeGeneralCategory};

const WRITABLE: &str = "writing to a string never fails";

/// Which control characters are kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Layout {
    /// Line ends and tabs.
    Lines,
    /// None: the text is one line, or one cell of a table.
    Cell,
}

/// Escapes all characters that could control a terminal, change the reading order, or go unseen. Bytes that are not
/// UTF-8 are shown as `\xNN`.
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
            write!(text, "\\x{byte:02x}").expect(WRITABLE);
        }
    }
    text
}

/// The same JSON with those characters as `\uXXXX`. JSON itself escapes only some of them, and has none outside of
/// strings.
pub(crate) fn escaped_json(json: &str) -> Cow<'_, str> {
    // Line ends belong to the layout of the JSON: in strings they are escaped already.
    let needs_escape = |letter: char| letter != '\n' && is_active(letter);
    if !json.chars().any(needs_escape) {
        return Cow::Borrowed(json);
    }
    let mut text = String::with_capacity(json.len());
    for letter in json.chars() {
        if !needs_escape(letter) {
            text.push(letter);
            continue;
        }
        for unit in letter.encode_utf16(&mut [0; 2]) {
            write!(text, "\\u{unit:04x}").expect(WRITABLE);
        }
    }
    Cow::Owned(text)
}

/// The same TOML with those characters escaped in its keys and strings.
///
/// # Panics
/// If a string in `toml` is not valid.
pub fn escaped_toml(toml: &str) -> String {
    let mut text = String::with_capacity(toml.len());
    for token in Source::new(toml).lex() {
        let raw = &toml[token.span().start()..token.span().end()];
        let is_string = matches!(
            token.kind(),
            TokenKind::BasicString | TokenKind::LiteralString | TokenKind::MlBasicString | TokenKind::MlLiteralString
        );
        if is_string && raw.chars().any(is_active) {
            let value: toml::Value = raw.parse().expect("our serializer writes valid strings");
            text += &basic_string(value.as_str().expect("the token is a string"));
        } else {
            text += raw;
        }
    }
    text
}

/// A string in double quotes, which is the only kind of TOML's strings that can be a key and has escapes.
fn basic_string(content: &str) -> String {
    let mut text = String::from('"');
    for letter in content.chars() {
        let code = u32::from(letter);
        match letter {
            '"' | '\\' => text.extend(['\\', letter]),
            _ if !is_active(letter) => text.push(letter),
            ..='\u{ffff}' => write!(text, "\\u{code:04X}").expect(WRITABLE),
            _ => write!(text, "\\U{code:08X}").expect(WRITABLE),
        }
    }
    text + "\""
}

/// Whether a character could control a terminal, change the reading order, or go unseen.
pub(super) fn is_active(letter: char) -> bool {
    use GeneralCategory::{Control, Format, LineSeparator, ParagraphSeparator, Unassigned};
    if letter.is_ascii() {
        return letter.is_ascii_control();
    }
    // A terminal may know a later version of Unicode, in which an unassigned character is a format character.
    matches!(letter.general_category(), Control | Format | LineSeparator | ParagraphSeparator | Unassigned)
        || is_blank_letter_or_mark(letter)
}

/// The fillers and variation selectors, which have Unicode's property `Default_Ignorable_Code_Point` although their
/// category is that of letters or marks.
fn is_blank_letter_or_mark(letter: char) -> bool {
    matches!(
        letter,
        '\u{34f}'
            | '\u{115f}'..='\u{1160}'
            | '\u{17b4}'..='\u{17b5}'
            | '\u{180b}'..='\u{180f}'
            | '\u{3164}'
            | '\u{fe00}'..='\u{fe0f}'
            | '\u{ffa0}'
            | '\u{e0100}'..='\u{e01ef}'
    )
}

#[cfg(test)]
mod tests;
