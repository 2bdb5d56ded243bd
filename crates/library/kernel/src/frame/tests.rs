//! Frames: every field that is not ours is named.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::chooser::{Chooser, Seeded};
use crate::fixture::{domain, read, read_verified, request, status};
use crate::{Request, Status};

fn header() -> Header {
    Header { domain: domain(), protocol: 1 }
}

/// A frame with its length taken off.
fn frame(kind: Frame) -> Vec<u8> {
    header().frame(kind, &Empty).split_off(4)
}

fn parse(frame: &[u8]) -> Result<Frame, Foreign> {
    header().kind_of(frame)
}

#[test]
fn a_frame_is_a_length_a_header_and_a_body() {
    let body = request(1, &[b"put a"]);
    let whole = header().frame(Frame::Request, &body);
    let (length, rest) = whole.split_at(4);
    assert_eq!(u32::from_le_bytes(length.try_into().unwrap()) as usize, rest.len());
    assert_eq!(rest.len(), HEADER_BYTES + body.to_bytes().len());
    assert_eq!(parse(rest), Ok(Frame::Request));
    assert_eq!(read_verified::<Request>(&rest[HEADER_BYTES..]), body);
    let whole = header().frame(Frame::Status, &status());
    assert_eq!(read_verified::<Status>(&whole[4 + HEADER_BYTES..]), status());
}

#[test]
fn an_empty_body_is_empty() {
    assert_eq!(frame(Frame::StatusQuery).len(), HEADER_BYTES);
    assert_eq!(read_verified::<Empty>(&[]), Empty);
    assert_eq!(read::<Empty>(&[0]).map(drop), Err(Malformed::Trailing { bytes: 1 }));
}

#[test]
fn every_kind_has_the_number_of_the_wire_format_and_no_other_number_is_a_kind() {
    let names = "Message Request Reply StatusQuery Status Session Follow Changed Disk RecoveryHint Process Query \
                 Fetched DeltaHint Local Remedy AcceptedHint Cleaning Erasing Fill PingHint Suspended";
    let mut known = Vec::new();
    for number in 0..=u8::MAX {
        let mut bytes = frame(Frame::Message);
        bytes[HEADER_BYTES - 1] = number;
        match parse(&bytes) {
            Ok(kind) => {
                assert_eq!(frame(kind), bytes);
                known.push((number, format!("{kind:?}")));
            }
            Err(error) => assert_eq!(error, Foreign::Kind(number)),
        }
    }
    assert_eq!(known, (1..).zip(names.split(' ').map(String::from)).collect::<Vec<_>>());
}

#[test]
fn each_foreign_field_has_its_own_error() {
    let changed = |at: usize| {
        let mut bytes = frame(Frame::Message);
        bytes[at] ^= 0x80;
        parse(&bytes)
    };
    assert_eq!(changed(0), Err(Foreign::Version(VERSION ^ 0x80)));
    for at in 1..33 {
        let mut cluster = domain().cluster;
        cluster.0[at - 1] ^= 0x80;
        assert_eq!(changed(at), Err(Foreign::Cluster(cluster)));
    }
    for at in 33..41 {
        assert_eq!(changed(at), Err(Foreign::Epoch(Epoch::new(3 ^ (0x80 << (8 * (at - 33)))))));
    }
    assert_eq!(changed(41), Err(Foreign::Protocol(1 ^ 0x80)));
    assert_eq!(changed(42), Err(Foreign::Kind(1 ^ 0x80)));
}

#[test]
fn what_is_shorter_than_a_header_says_so() {
    let bytes = frame(Frame::Message);
    for length in 0..HEADER_BYTES {
        assert_eq!(parse(&bytes[..length]), Err(Foreign::Short(length)));
    }
}

#[test]
fn any_bytes_are_a_header_or_an_error() {
    let (mut chooser, mut parsed) = (Seeded::new(5), 0);
    for _ in 0..5_000 {
        let mut bytes = frame(Frame::Request);
        for _ in 0..chooser.choose("damage", 3) {
            bytes[chooser.choose("where", HEADER_BYTES)] = u8::try_from(chooser.choose("what", 256)).unwrap();
        }
        if let Ok(kind) = parse(&bytes) {
            assert_eq!(frame(kind), bytes, "one header, one encoding");
            parsed += 1;
        }
    }
    assert!((1_000..4_000).contains(&parsed), "{parsed} parsed");
}

#[test]
fn a_client_frame_has_space_for_the_largest_request() {
    let operations = crate::request::MAX_OPERATIONS * 4;
    let largest = HEADER_BYTES + crate::request::MAX_REQUEST_BYTES + operations + 118;
    assert!(largest <= MAX_CLIENT_FRAME && MAX_CLIENT_FRAME <= MAX_REPLICA_FRAME);
}
