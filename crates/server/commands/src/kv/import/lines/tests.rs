//! Lines are parsed to the right operations in every encoding and format, and invalid ones are reported with their
//! number.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::kv::text;
use synod_kernel::Encode;
use synod_kv::{MAX_KEY_BYTES, MAX_VALUE_BYTES, Operation};
use synod_testkit::chooser::{Chooser, Seeded};

/// All lines before the first error, and that error if there is one.
fn read(input: &[u8], form: Form) -> (Vec<Line>, Option<String>) {
    let (mut lines, mut read) = (Lines::new(input, form, Store::KeyValue), Vec::new());
    loop {
        match lines.next() {
            Ok(Some(line)) => read.push(line),
            Ok(None) => return (read, None),
            Err(why) => {
                assert_eq!(why.cause(), Cause::Usage);
                return (read, why.message().map(str::to_owned));
            }
        }
    }
}

#[track_caller]
fn good(input: &[u8]) -> Vec<Line> {
    let (lines, why) = read(input, Form::Unknown);
    assert_eq!(why, None, "{input:?}");
    lines
}

/// How many lines are valid before the first invalid one, and its error message.
#[track_caller]
fn complaint(input: &[u8]) -> (usize, String) {
    let (lines, why) = read(input, Form::Unknown);
    (lines.len(), why.expect("something is wrong with it"))
}

fn put(key: &[u8], value: &[u8]) -> Line {
    let operation = Operation::Put { key: Bytes::copy_from_slice(key), value: Bytes::copy_from_slice(value) };
    let value = Bytes::copy_from_slice(value);
    Line { key: key.to_vec(), value, operation: Bytes::from(operation.to_bytes()), is_skipped: false }
}

fn json_line(key: &[u8], value: &[u8]) -> String {
    json::line(&Record { key: key.to_vec(), value: value.to_vec(), has_lease: false })
}

fn in_utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
    format!("\u{feff}{text}").encode_utf16().flat_map(bytes).collect()
}

#[test]
fn a_line_is_a_key_a_tab_and_whatever_follows() {
    assert_eq!(good(b"a\tb\nkey\t\nc\t{\"d\":1}"), [put(b"a", b"b"), put(b"key", b""), put(b"c", b"{\"d\":1}")]);
    let literal = read(b"key\tvalue\n\"a\"\t\"b\"\t\xff \n", Form::AsIs);
    assert_eq!(literal, (vec![put(b"key", b"value"), put(b"\"a\"", b"\"b\"\t\xff ")], None));
    assert!(good(b"").is_empty());
}

#[test]
fn what_a_spreadsheet_adds_is_refused_with_its_cause() {
    let refused: [(&[u8], &str); 10] = [
        (b"a\tb\nlimits\t\"{\"\"cart\"\":20}\"\r\n", "line 2: a cell begins with a quotation mark; add --quoted"),
        (b"\"a\"\tb\n", "line 1: a cell begins with a quotation mark"),
        (b"a\tb\tnote\n", "line 1: more than two columns"),
        (b"a\tb\t\n", "line 1: more than two columns"),
        (b"Settings of the shop\t\n\t\na\tb\n", "line 1: the first line has no value"),
        (b"\nKey\tValue\na\tb\n", "line 2: the first line looks like the heading"),
        (b"value\tkey\nb\ta\n", "line 1: the first line looks like the heading"),
        (b"a \tb\n", "line 1: a space before or after the key"),
        ("a\tb\u{a0}\n".as_bytes(), "line 1: a space before or after the value"),
        (b"a\tb\nc\tgr\xfcn\n", "line 2: the value is not UTF-8"),
    ];
    for (input, why) in refused {
        let said = complaint(input).1;
        assert!(said.starts_with(why), "{said}");
    }
}

#[test]
fn quoted_cells_are_read_as_the_spreadsheet_has_shown_them() {
    let sheet = "limits\t\"{\"\"cart\"\":20}\"\r\n\"text\"\t\"one\n\ntwo\tthree\"\r\n\t\r\nplain\t1\t\t\r\n";
    let expected = vec![put(b"limits", b"{\"cart\":20}"), put(b"text", b"one\n\ntwo\tthree"), put(b"plain", b"1")];
    for saved in [sheet.as_bytes().to_vec(), in_utf16(sheet, u16::to_le_bytes)] {
        assert_eq!(read(&saved, Form::Quoted), (expected.clone(), None));
    }
    let refused: [(&[u8], &str); 4] = [
        (b"a\tb\nc\t\"cut\nshort\n", "line 2: a quotation mark is not closed"),
        (b"a\t5\" disk\nb\t3\" disk\n", "line 2: a quotation mark in a cell"),
        (b"a\t\"b\"\tc\n", "line 1: more than two columns"),
        (b"\"key\"\t\"value\"\n", "line 1: the first line looks like the heading"),
    ];
    for (input, why) in refused {
        let said = read(input, Form::Quoted).1.unwrap();
        assert!(said.starts_with(why), "{said}");
    }
}

#[test]
fn a_file_is_the_same_however_it_was_saved() {
    // U+0A0A and U+010A contain bytes that look like a line end.
    let text = "gr\u{fc}n\tblue\nsize\t\u{a0a}\u{10a}\u{1f642}\n";
    let json = text.replace('\t', "\",\"value\":\"").replace('\n', "\"}\n");
    let json = json.replace("gr\u{fc}n", "{\"key\":\"gr\u{fc}n").replace("size", "{\"key\":\"size");
    let expected = [put("gr\u{fc}n".as_bytes(), b"blue"), put(b"size", "\u{a0a}\u{10a}\u{1f642}".as_bytes())];
    for text in [text, &json] {
        let forms = [text.to_owned(), text.replace('\n', "\r\n"), text.replace('\n', "\n\n \r\n\t\t\n")];
        for text in forms {
            let saved = [
                text.as_bytes().to_vec(),
                format!("\u{feff}{text}").into_bytes(),
                in_utf16(&text, u16::to_le_bytes),
                in_utf16(&text, u16::to_be_bytes),
            ];
            saved.iter().for_each(|saved| assert_eq!(good(saved), expected, "{saved:?}"));
        }
    }
    assert!(good("\u{feff}".as_bytes()).is_empty());
}

#[test]
fn the_first_line_that_is_not_right_is_the_last_and_is_named() {
    assert_eq!(complaint(b"a\tb\nkey\nc\td\n").0, 1);
    let refused: [(&[u8], &str); 15] = [
        (b"a\tb\n\xef\xbb\xbfc\td\n", "line 2: a byte-order mark"),
        (b"\tvalue\n", "line 1: the key is empty"),
        (b"a\tb\n\n\nkey\n", "line 4: no tab between a key and a value"),
        (b"color;blue\n", "line 1: no tab between a key and a value; a line is KEY<TAB>VALUE"),
        (b"a\tb\rc\td\r", "line 1: a carriage return"),
        (b"c\0o\0\t\0b\0\n\0", "line 1: a zero byte"),
        (b"\0c\0o\0\t\0b\0\n", "line 1: a zero byte"),
        (b"PK\x03\x04\x14\0\t\n", "line 1: a zero byte"),
        (b"\xff\xfe\0\0a\0\0\0", "line 1: a zero byte, so this is no text, or UTF-32"),
        (b"\xff\xfea\0\t\0b\0\n\0c", "line 2: half a character"),
        (b"{\n \"key\": \"a\"\n}\n", "line 1: EOF while parsing an object"),
        (b"{\"key\":\"a\",\"value\":\"b\"}\n{\"key\":\"c\",\"val", "line 2: EOF while parsing a string"),
        (b"{\"key\":\"a\",\"value\":\"b\"}\nc\td\n", "line 2: expected value"),
        (b"{\"key\":\"a\",\t\"value\":\"b\"}\n", "line 1: this may be JSON, or text"),
        (b"[{\"key\":\"a\",\"value\":\"b\"}]\n", "line 1: no tab between a key and a value"),
    ];
    for (input, why) in refused {
        let said = complaint(input).1;
        assert!(said.starts_with(why), "{said}");
    }
}

#[test]
fn the_form_can_be_said_where_it_could_be_another() {
    let doubtful = b"{\"key\":\"a\",\t\"value\":\"b\"}\n";
    assert_eq!(read(doubtful, Form::Json).0, [put(b"a", b"b")]);
    assert_eq!(read(doubtful, Form::AsIs).0, [put(b"{\"key\":\"a\",", b"\"value\":\"b\"}")]);
    assert_eq!(read(b"a\0\tb\rc\r\n", Form::AsIs).0, [put(b"a\0", b"b\rc")]);
    assert!(read(b"a\tb\n", Form::Json).1.is_some());
}

/// All warnings about an input that is valid.
fn warnings(input: &[u8], form: Form) -> Vec<String> {
    let (mut lines, mut told) = (Lines::new(input, form, Store::KeyValue), Vec::new());
    while lines.next().unwrap().is_some() {
        told.extend(lines.remarks());
    }
    told
}

#[test]
fn what_may_be_cut_short_is_told() {
    let told = |input: &[u8]| warnings(input, Form::Unknown).join("; ");
    assert!(told(b"a\tb\nc\tblu").starts_with("line 2, the last one, has no end"));
    assert_eq!(told("a\tb\nc\tgr\u{fc}n\n".as_bytes()), "");
    assert_eq!(told(b"{\"key\":\"a\",\"value\":\"b\"}"), "", "JSON has an end of its own");
}

#[test]
fn a_line_without_end_is_not_read_to_its_end() {
    let long = [b"k\t".to_vec(), vec![b'v'; 2 * LINE_MAX]].concat();
    assert!(complaint(&long).1.contains("longer than"));
    assert!(complaint(&[b"\xff\xfe".to_vec(), vec![b'v'; 2 * LINE_MAX]].concat()).1.contains("longer than"));
    let longest = [b"k\t".to_vec(), vec![b'v'; MAX_VALUE_BYTES]].concat();
    assert_eq!(good(&longest).len(), 1);
    // The longest line: a key and a value of the largest size, in which every byte is escaped.
    let (key, value) = ([1; MAX_KEY_BYTES], vec![1; MAX_VALUE_BYTES]);
    assert_eq!(good(json_line(&key, &value).as_bytes()), [put(&key, &value)]);
}

#[test]
fn a_store_with_etcds_data_model_takes_longer_keys_and_values() {
    let read = |key: usize, value: usize| {
        let line = [&vec![b'k'; key][..], b"\t", &vec![b'v'; value], b"\n"].concat();
        Lines::new(&line[..], Form::Unknown, Store::Etcd).next().map(|line| line.unwrap().key.len())
    };
    assert_eq!(read(1000, MAX_VALUE_BYTES + 1), Ok(1000));
    for (key, value, why) in [(1001, 1, "request is too large"), (1, MAX_REQUEST_BYTES, "bytes of a request")] {
        assert!(read(key, value).unwrap_err().message().unwrap().contains(why), "{key} {value}");
    }
}

#[test]
fn a_write_that_fits_only_without_the_check_for_a_lease_names_the_option() {
    let line = [&[b'k'; 1000][..], b"\t", &vec![b'v'; MAX_REQUEST_BYTES - 1500], b"\n"].concat();
    let read = |leases| Lines::new(&line[..], Form::Unknown, Store::Etcd).with_leases(leases).next().map(drop);
    assert!(read(Leases::Respected).unwrap_err().message().unwrap().contains("--without-leases omits that check"));
    assert_eq!(read(Leases::Dropped), Ok(()));
}

/// Random entries whose keys and values are easily mistaken for another format.
fn draw(chooser: &mut Seeded) -> Vec<(Vec<u8>, Vec<u8>)> {
    const PIECES: [&[u8]; 14] = [
        b"a",
        b"\"",
        b"\t",
        b"\n",
        b"\r",
        b"\0",
        b" ",
        b",",
        b"{",
        b"}",
        b"\xff",
        b"\xfe",
        b"\xef\xbb\xbf",
        b"{\"key\":\"a\",\"value\":\"b\"}",
    ];
    let count = 1 + chooser.choose("entries", 3);
    let mut bytes = |least| {
        let length = least + chooser.choose("length", 4);
        (0..length).flat_map(|_| PIECES[chooser.choose("piece", PIECES.len())]).copied().collect::<Vec<u8>>()
    };
    (0..count).map(|_| (bytes(1), bytes(0))).collect()
}

#[test]
fn what_a_range_prints_is_read_as_it_was_or_refused() {
    let (mut carried, mut refused) = (0, 0);
    for seed in 0..5000 {
        let entries = draw(&mut Seeded::new(seed));
        let expected: Vec<Line> = entries.iter().map(|(key, value)| put(key, value)).collect();
        let written: String = entries.iter().map(|(key, value)| json_line(key, value)).collect();
        assert_eq!(good(written.as_bytes()), expected, "seed {seed}");
        if entries.iter().any(|(key, value)| text::obstacle(key, value).is_some()) {
            continue;
        }
        let written: Vec<u8> =
            entries.iter().flat_map(|(key, value)| [key, &b"\t"[..], value, b"\n"].concat()).collect();
        assert_eq!(read(&written, Form::AsIs), (expected.clone(), None), "seed {seed}");
        match read(&written, Form::Unknown) {
            (lines, None) => {
                assert_eq!(lines, expected, "seed {seed}");
                carried += 1;
            }
            (_, Some(_)) => refused += 1,
        }
    }
    assert!(carried > 10 && refused > 100, "{carried} {refused}");
}
