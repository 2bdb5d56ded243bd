//! Only an authority that is no host is changed, however the bytes arrive, and no bytes make the filter panic.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_net::http::Filtered;
use synod_testkit::chooser::{Chooser, Seeded};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

fn frame(kind: u8, flags: u8, payload: &[u8]) -> Vec<u8> {
    [&(payload.len() as u64).to_be_bytes()[5..], &[kind, flags, 0, 0, 0, 1], payload].concat()
}

fn plain(text: &str) -> Vec<u8> {
    let length = u8::try_from(text.len()).unwrap();
    [&if length < 127 { vec![length] } else { vec![127, length - 127] }[..], text.as_bytes()].concat()
}

fn huffman(text: &str) -> Vec<u8> {
    let mut bytes = Vec::new();
    httlib_huffman::encode(text.as_bytes(), &mut bytes).unwrap();
    [&[0x80 | u8::try_from(bytes.len()).unwrap()][..], &bytes].concat()
}

/// What the library reads after the preface, if the bytes arrive in pieces of this size.
async fn filtered(sent: &[u8], piece: usize) -> Vec<u8> {
    let (mut far, near) = tokio::io::duplex(piece);
    let (mut near, mut read) = (Filtered { stream: Box::new(near), filter: Authorities::default() }, Vec::new());
    let (_, ended) = tokio::join!(async move { far.write_all(sent).await.unwrap() }, near.read_to_end(&mut read));
    ended.unwrap();
    read.strip_prefix(PREFACE).unwrap().to_vec()
}

#[tokio::test]
async fn an_authority_is_replaced_in_each_of_its_forms_unless_it_is_a_host() {
    let long = "/long".repeat(40);
    let invalid = [plain("/run/etcd.sock"), huffman("run%2Fetcd.sock"), huffman("http://a:1"), plain(""), plain(&long)];
    let valid = [plain("localhost:2379"), huffman("[::1]:2379")];
    let cases = invalid.iter().map(|value| (value, REPLACEMENT)).chain(valid.iter().map(|value| (value, &value[..])));
    for (value, expected) in cases {
        let spelled = [[&[0x40][..], &plain(":authority")].concat(), [&[0x00][..], &huffman(":authority")].concat()];
        for name in [vec![0x41], vec![0x01], vec![0x11]].into_iter().chain(spelled) {
            let frames = |value: &[u8]| {
                // A new size of the table, the method, the path, the authority and the scheme.
                let fields = [&[0x3f, 0xe1, 0x1f, 0x83, 0x44][..], &huffman("/a b"), &name, value, &[0x86]].concat();
                let padded = [&[2, 0, 0, 0, 0, 0][..], &fields, &[0, 0]].concat();
                [frame(HEADERS, 4, &fields), frame(HEADERS, PADDED | PRIORITY, &padded)].concat()
            };
            // A message may look like headers.
            let data = frame(0, 0, &frames(value));
            for piece in [1, 7, 1000] {
                let sent = [&data[..], &frames(value), &data].concat();
                assert_eq!(filtered(&sent, piece).await, [&data[..], &frames(expected), &data].concat(), "{value:?}");
            }
        }
    }
}

#[tokio::test]
async fn headers_that_the_library_refuses_for_their_length_are_not_held_back() {
    let begun = &frame(HEADERS, 4, &[0x83; PAYLOAD_BYTES_MAX + 1])[..100];
    assert_eq!(filtered(begun, 1000).await, begun);
}

#[test]
fn what_is_found_in_random_headers_lies_inside_them() {
    let mut found = 0;
    for seed in 0..50_000 {
        let mut chooser = Seeded::new(seed);
        let mut byte = || u8::try_from(chooser.choose("byte", 256)).unwrap();
        let (flags, length) = (byte(), byte() % 12);
        let mut payload = if byte() < 128 { vec![0x41, byte() & 0x80 | length] } else { Vec::new() };
        payload.extend((0..length).map(|_| byte()));
        if let Some(value) = invalid_authority(&payload, flags) {
            assert!(!value.is_empty() && value.end <= payload.len(), "{payload:?}");
            found += 1;
        }
    }
    assert!(found > 1000, "{found}");
}
