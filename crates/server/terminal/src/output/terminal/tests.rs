//! Printed text cannot control a terminal, and harmless text is printed unchanged.

use super::*;

#[test]
fn harmless_text_is_shown_as_it_is() {
    let text = "línea 1\n\tzwei \\ `drei` 4 \u{1f980}";
    assert_eq!(escaped(text.as_bytes(), Layout::Lines), text);
}

#[test]
fn what_a_terminal_obeys_is_escaped() {
    let escape = |text: &str| escaped(text.as_bytes(), Layout::Lines);
    assert_eq!(escape("\u{1b}[2J\u{7}"), "\\u{1b}[2J\\u{7}");
    assert_eq!(escape("old\rnew"), "old\\rnew");
    assert_eq!(escape("\u{9b}31m \u{7f} \u{202e}txt"), "\\u{9b}31m \\u{7f} \\u{202e}txt");
}

#[test]
fn a_cell_has_neither_lines_nor_tabs() {
    assert_eq!(escaped(b"a\nb\tc", Layout::Cell), "a\\nb\\tc");
}

#[test]
fn what_is_no_text_is_shown_byte_by_byte() {
    assert_eq!(escaped(b"a\xff\xfe b\xc3", Layout::Lines), "a\\xff\\xfe b\\xc3");
}

/// A zero-width space, a soft hyphen, a word joiner, a mark of direction, a line separator, a filler, a variation
/// selector, a tag, an override and a control character.
const UNSEEN: &str = "\u{200b}\u{ad}\u{2060}\u{61c}\u{2028}\u{3164}\u{fe0f}\u{e0041}\u{202e}\u{9b}";

#[test]
fn what_nobody_sees_is_escaped() {
    assert_eq!(escaped(UNSEEN.as_bytes(), Layout::Lines), UNSEEN.escape_unicode().to_string());
}

#[test]
fn json_and_toml_show_what_nobody_sees_and_keep_their_meaning() {
    // The serializer of TOML chooses another kind of string for each of these.
    for more in ["", "\"", "\\", "'\"", "\n", "\n\\", "\t"] {
        let text = format!("a{more}{UNSEEN}");
        let inner = toml::Table::from_iter([(text.clone(), vec![text.clone()].into())]);
        let table = toml::Table::from_iter([(text, inner.into())]);
        let printed = escaped_toml(&table.to_string());
        assert!(printed.is_ascii(), "{printed:?}");
        assert_eq!(printed.parse(), Ok(table.clone()));

        let json = serde_json::to_string(&table).expect("a table is JSON");
        let printed = escaped_json(&json);
        assert!(printed.is_ascii(), "{printed:?}");
        assert_eq!(serde_json::from_str(&printed).ok(), Some(table));
    }
}
