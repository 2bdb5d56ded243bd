//! The same text in every supported encoding, and bytes in no such encoding.
#![allow(clippy::unwrap_used)]

use super::*;

const TEXT: &str = "# gr\u{fc}n \u{1f642}\r\nkey = \"value\"\n";

fn in_utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(bytes).collect()
}

#[test]
fn a_text_is_the_same_however_it_was_saved() {
    let marked = format!("\u{feff}{TEXT}");
    let saved = [TEXT.into(), in_utf16(&marked, u16::to_le_bytes), in_utf16(&marked, u16::to_be_bytes), marked.into()];
    for bytes in saved {
        assert_eq!(decode(&bytes).unwrap(), TEXT, "{bytes:02x?}");
    }
    assert_eq!(decode(b"").unwrap(), "");
}

#[test]
fn what_is_no_text_is_refused_with_its_cause_and_line() {
    let refused: [(&[u8], TextError); 6] = [
        (b"a\ngr\xfcn", TextError::Malformed { line: 2, encoding: "UTF-8" }),
        (b"\xff\xfea\0\n\0b", TextError::Malformed { line: 2, encoding: "UTF-16LE" }),
        (b"a = 1\nb\0\0", TextError::Zero { line: 2 }),
        (&in_utf16(TEXT, u16::to_le_bytes), TextError::Zero { line: 1 }),
        (b"\xff\xfe\0\0a\0\0\0", TextError::Zero { line: 1 }),
        (b"\0\0\xfe\xff\0\0\0a", TextError::Zero { line: 1 }),
    ];
    for (bytes, why) in refused {
        assert_eq!(decode(bytes), Err(why), "{bytes:02x?}");
    }
}

#[test]
fn what_mail_and_editors_leave_in_a_file_is_named_with_its_line() {
    #[derive(Debug, serde::Deserialize)]
    struct Card {
        #[serde(rename = "name")]
        _name: String,
    }
    let complaint = |text: &str| toml_complaint(text, &toml::from_str::<Card>(text).unwrap_err());
    let cases = [
        ("# card\r\nname =\u{a0}\"a\"\r\n", "line 2 has a no-break space (U+00A0)"),
        ("# card\rname = \"a\"\r", "line 1 has a carriage return"),
        ("```toml\nname = \"a\"\n```\n", "line 1 has a code fence"),
        ("name = \u{201c}a\u{201d}\n", "line 1 has a typographic quotation mark"),
        ("\n\u{200b}name = \"a\"\n", "line 2 has an invisible character (U+200B)"),
        ("\n", "the file is empty"),
        ("# a\u{a0}card\nname = a\n", "line 2: "),
    ];
    for (text, begins) in cases {
        assert!(complaint(text).starts_with(begins), "{text:?}: {}", complaint(text));
    }
}

#[test]
fn a_secret_is_refused_in_place_of_another_file_however_it_was_saved() {
    let key = "# synod secret, keep private: a key\n0707\n";
    let marked = format!("\u{feff}{key}");
    for bytes in [key.into(), format!("\r\n{key}").into(), in_utf16(&marked, u16::to_le_bytes), marked.into()] {
        assert_eq!(decode(&bytes), Err(TextError::Secret), "{bytes:02x?}");
    }
}
