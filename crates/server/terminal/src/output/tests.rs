//! JSON and tables are safe to print on a terminal, and their meaning is unchanged.
#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn what_acts_on_a_terminal_is_escaped_and_nothing_is_lost() {
    let value = "esc \u{1b} del \u{7f} csi \u{9b} mark \u{202e} isolate \u{2066} line\nand \u{e4}\u{1f642}\"\\";
    let values = vec![value.to_owned(), "plain".to_owned()];
    let mut pretty = Vec::new();
    write_json(&values, &mut pretty).unwrap();
    for json in [String::from_utf8(pretty).unwrap(), json_line(&values)] {
        assert!(!json.chars().any(|letter| letter != '\n' && terminal::is_active(letter)), "{json:?}");
        for escaped in ["\\u001b", "\\u007f", "\\u009b", "\\u202e", "\\u2066", "\u{e4}\u{1f642}"] {
            assert!(json.contains(escaped), "no {escaped} in {json}");
        }
        assert_eq!(serde_json::from_str::<Vec<String>>(&json).unwrap(), values);
    }
    assert_eq!(json_line(&"plain"), "\"plain\"\n");
}

#[test]
fn the_cells_of_a_table_are_escaped_and_aligned() {
    let rows =
        [["NAME", "KEYS"], ["a\n\u{1b}", "1"], ["\u{6771}\u{4eac}", "22"]].map(|row| row.map(str::to_owned).to_vec());
    assert_eq!(table(&rows), "NAME       KEYS\na\\n\\u{1b}     1\n\u{6771}\u{4eac}         22\n");
}
