//! All bytes survive writing and reading, and lines written by people or other programs are accepted.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_testkit::chooser::{Chooser, Seeded};

/// Random bytes: some are text, some are almost text, and some have a meaning in JSON, lines or terminals.
fn draw(chooser: &mut Seeded) -> Vec<u8> {
    const PIECES: [&[u8]; 16] = [
        b"a",
        b"\"",
        b"\\",
        b"\n",
        b"\r",
        b"\t",
        b"\0",
        b"\x1b[2J",
        b"\xff",
        b"\xc3",
        b"{\"hex\":\"00\"}",
        b"\x7f",
        "\u{e4}".as_bytes(),
        "\u{1f642}".as_bytes(),
        "\u{feff}".as_bytes(),
        "\u{2028}\u{202e}".as_bytes(),
    ];
    let length = chooser.choose("length", 6);
    let mut piece = || match chooser.choose("piece", PIECES.len() + 1) {
        position if position < PIECES.len() => PIECES[position].to_vec(),
        _ => vec![u8::try_from(chooser.choose("byte", 256)).unwrap()],
    };
    (0..length).flat_map(|_| piece()).collect()
}

fn record(key: &[u8], value: &[u8]) -> Record {
    Record { key: key.to_vec(), value: value.to_vec(), has_lease: false }
}

#[test]
fn any_bytes_come_back_from_one_line_which_has_one_spelling() {
    for seed in 0..5000 {
        let mut chooser = Seeded::new(seed);
        let record = Record { key: draw(&mut chooser), value: draw(&mut chooser), has_lease: seed % 2 == 0 };
        let written = line(&record);
        assert_eq!(written.find('\n'), Some(written.len() - 1), "seed {seed}: {written:?}");
        let read = parse(written.as_bytes()).unwrap_or_else(|why| panic!("seed {seed}: {why}: {written}"));
        assert_eq!(read, record, "seed {seed}: {written}");
        assert_eq!(line(&read), written, "seed {seed}");
    }
}

#[test]
fn an_error_quotes_no_value() {
    for line in [r#"{"key":"pin","value":4711}"#, r#""pin 4711""#, r#"{"key":"pin","value":{"hex":4711}}"#] {
        let why = parse(line.as_bytes()).unwrap_err();
        assert!(!why.contains("4711"), "{why}");
    }
}

#[test]
fn text_is_text_and_other_bytes_are_digits() {
    assert_eq!(line(&record(b"color", b"blue\n")), "{\"key\":\"color\",\"value\":\"blue\\n\"}\n");
    assert_eq!(line(&record(b"\x00\xff", b"")), "{\"key\":{\"hex\":\"00ff\"},\"value\":\"\"}\n");
}

#[test]
fn what_others_write_is_read() {
    let written = [
        r#"{"key":"a","value":"b"}"#,
        r#" { "value" : {"hex": "62"}, "key" : "\u0061" } "#,
        r#"{"key":"a","value":"b","create_revision":2,"mod_revision":3,"version":2}"#,
    ];
    for line in written {
        assert_eq!(parse(line.as_bytes()).unwrap(), record(b"a", b"b"), "{line}");
    }
    assert_eq!(parse(br#"{"key":"a","value":{"hex":"C3a4"}}"#).unwrap().value, "\u{e4}".as_bytes());
}

#[test]
fn what_cannot_be_meant_is_refused_by_name() {
    let refused = [
        (r#"{"key":"a"}"#, "missing field `value`"),
        (r#"{"key":"a","value":1}"#, "expected a string, or {\"hex\":\"00ff\"}"),
        (r#"{"key":"a","value":"b","ttl":9}"#, "unknown field `ttl`"),
        (r#"{"key":"a","value":"b","lease":7}"#, "expected a boolean"),
        (r#"{"key":"a","key":"c","value":"b"}"#, "duplicate field `key`"),
        (r#"{"key":"a","value":{"hex":"0"}}"#, "two hexadecimal digits are a byte"),
        (r#"{"key":"a","value":{"hex":"+1"}}"#, "two hexadecimal digits are a byte"),
        (r#"{"key":"a","value":{"base64":"MTIz"}}"#, "unknown field `base64`"),
        (r#"{"key":"a","value":{"hex":"00","more":""}}"#, "nothing can stand beside"),
        (r#"{"key":"a","value":{}}"#, "missing field `hex`"),
        (r#"{"key":"a","value":"cut sh"#, "EOF while parsing a string (byte "),
        (r#"{"key":"a","value":"b"} {"#, "trailing characters"),
    ];
    assert!(parse(b"{\"key\":\"gr\xfcn\",\"value\":\"\"}").unwrap_err().contains("not UTF-8"));
    for (line, why) in refused {
        let said = parse(line.as_bytes()).unwrap_err();
        assert!(said.contains(why) && !said.contains("line 1"), "{line}: {said}");
    }
}
