//! Which entries the text format can represent, and which lines are ambiguous.
#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn a_line_carries_all_but_its_own_signs() {
    let carried: [(&[u8], &[u8]); 4] =
        [(b"key", b"a\tb"), (b"\xff \x00", b""), (b"\"", "\u{feff}".as_bytes()), (b"{\"key\":", b"\xff\xfe")];
    for (key, value) in carried {
        assert_eq!(obstacle(key, value), None);
        assert_eq!(parse(&[key, b"\t", value].concat()), Ok((key, value)));
    }
    let not_carried: [(&[u8], &[u8], &str); 7] = [
        (b"a\tb", b"", "a tab in the key"),
        (b"a\nb", b"", "the end of a line in the key"),
        (b"a\r", b"", "the end of a line in the key"),
        (b"a", b"b\n", "the end of a line in the value"),
        (b"a", b"b\r", "the end of a line in the value"),
        ("\u{feff}a".as_bytes(), b"", "a byte-order mark"),
        (b"\xff\xfea", b"", "a byte-order mark"),
    ];
    for (key, value, why) in not_carried {
        assert!(obstacle(key, value).unwrap().starts_with(why), "{key:?} {value:?}");
    }
}

#[test]
fn cells_of_spreadsheets_are_told_from_values_in_quotes() {
    let cells = ["\"a, b\"", "\"a;b\"", "\"say \"\"hi\"\"\"", "\"first line", "\"\"\"\"", "\"{\"\"a\"\":1}\"", "x\t\t"];
    for value in cells {
        assert!(doubt(b"key", value.as_bytes()).is_some(), "{value}");
    }
    let values =
        ["\"blue\"", "\"\"", "12\"", "{\"a\": \"b, c\"}", "a, b", "\"say \\\"hi\\\"\"", "\"a\" or \"b, c\"", "a\tb"];
    for value in values {
        assert_eq!(doubt(b"key", value.as_bytes()), None, "{value}");
    }
    assert!(doubt(b"\"key\"", b"value").is_some());
}

#[test]
fn a_first_line_that_is_no_entry_is_known() {
    let openings: [(&[u8], &[u8], &str); 6] = [
        (b"key", b"value", "title"),
        (b"Key ", b"VALUE", "title"),
        (b"PK\x03\x04\x14", b"", "packed"),
        (b"\x1f\x8b\x08", b"", "packed"),
        (b"k\0e\0", b"\0v\0", "UTF-16"),
        (b"\0k\0e\0", b"\0v", "UTF-16"),
    ];
    for (key, value, why) in openings {
        assert!(opening_doubt(key, value).unwrap().contains(why), "{key:?}");
    }
    let entries: [(&[u8], &[u8]); 5] =
        [(b"key", b"1"), (b"a\0b", b"c"), (b"a\0", b"b"), (b"\0", b"\0"), (b"\0\x01", b"")];
    for (key, value) in entries {
        assert_eq!(opening_doubt(key, value), None, "{key:?}");
    }
}
