//! Which entries the text format can represent.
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
