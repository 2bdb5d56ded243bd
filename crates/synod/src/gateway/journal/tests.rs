//! Whatever is left of the file of a key, its call is not executed again.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::gateway::json::Integers;

fn call(body: &str) -> StoredCall {
    StoredCall { fingerprint: Fingerprint::of(body.as_bytes(), None), service: "tally/1".to_owned(), request: vec![7] }
}

fn meaning(contents: &[u8], body: &str) -> &'static str {
    match Record::parse(contents, &call(body).fingerprint) {
        Record::Answered(_) => "answered",
        Record::Unanswered { .. } => "unanswered",
        Record::Other => "other",
        Record::Incomplete => "incomplete",
    }
}

fn reply() -> Vec<u8> {
    record::appended(&Reply::answer(&1, Integers::Numbers))
}

#[test]
fn a_file_that_is_cut_off_or_damaged_gives_only_its_whole_parts() {
    let stored = call("1").to_file();
    let whole = [stored.clone(), reply()].concat();
    assert_eq!(meaning(&whole, "1"), "answered");
    for position in 0..whole.len() {
        let mut damaged = whole.clone();
        damaged[position] ^= 1;
        let expected = if position < stored.len() { "incomplete" } else { "unanswered" };
        assert_eq!([meaning(&whole[..position], "1"), meaning(&damaged, "1")], [expected; 2]);
    }
}

#[test]
fn amounts_that_round_to_the_same_float_are_different_calls() {
    assert_eq!(meaning(&call("[100000000000000000000]").to_file(), "[100000000000000005000]"), "other");
}

#[test]
fn a_file_of_version_1_keeps_its_meaning() {
    let begun = Digest::of("synod idempotent call v1", br#"{"a":1.5,"b":2}"#).0;
    let sum = Digest::of("synod reply of a gateway v1", b"\xc8\0{}").0;
    let (whole, body) = ([&begun[..], b"\xc8\0{}", &sum].concat(), r#"{"b": 2, "a": 1.50}"#);
    assert_eq!(
        [meaning(&begun, body), meaning(&whole, body), meaning(&whole, "1")],
        ["incomplete", "answered", "other"]
    );
}

#[test]
fn a_file_of_version_2_keeps_its_meaning() {
    let [body, operation] = [&b"1"[..], b"add"].map(|bytes| Digest::of("synod idempotent call v1", bytes).0);
    let with_sum = |bytes: &[u8]| [bytes, &Digest::of("synod reply of a gateway v1", bytes).0].concat();
    let begun = [vec![0; 32], with_sum(&[&body[..], b"\x01", &operation, b"\x07tally/1\x02ab"].concat())].concat();
    let whole = [begun.clone(), with_sum(b"\xc8\0{}")].concat();
    assert_eq!([meaning(&begun, "1"), meaning(&whole, "1"), meaning(&whole, "2")], ["unanswered", "answered", "other"]);
    let Record::Unanswered { call, .. } = Record::parse(&begun, &Fingerprint::of(b"2", Some(b"add"))) else {
        panic!("another body with the same operation is the same call");
    };
    assert_eq!((call.service.as_str(), call.request.as_slice()), ("tally/1", &b"ab"[..]));
}

#[tokio::test]
async fn one_gateway_at_a_time_uses_a_key_until_that_expires() {
    let folder = tempfile::tempdir().unwrap();
    let [first, second] = [(); 2].map(|()| Journal::open(folder.path(), BLOCK_BYTES).unwrap());
    let claim = first.claim(b"key").await.unwrap();
    assert_eq!(second.claim(b"key").await.err().unwrap().kind(), io::ErrorKind::WouldBlock);
    claim.store(call("1")).await.unwrap();
    assert!(first.claim(b"other").await.unwrap().store(call("1")).await.is_err(), "its space is full");
    let is_kept_after = |days: u32| {
        second.0.sweep(SystemTime::now() + KEPT * days).unwrap();
        first.path(b"key").exists()
    };
    assert!(is_kept_after(31), "it is in use");
    drop(claim);
    assert!(is_kept_after(2), "it has no reply");
    second.claim(b"key").await.unwrap().keep(&Reply::answer(&1, Integers::Numbers)).await.unwrap();
    assert_eq!([0, 2].map(is_kept_after), [true, false]);
}

#[tokio::test]
async fn a_refused_call_gives_its_space_back() {
    let folder = tempfile::tempdir().unwrap();
    let journal = Journal::open(folder.path(), BLOCK_BYTES).unwrap();
    let claim = journal.claim(b"key").await.unwrap();
    claim.store(call("1")).await.unwrap();
    assert_eq!(journal.bytes(), BLOCK_BYTES);
    claim.release().await.unwrap();
    assert_eq!(journal.bytes(), 0);
}

#[tokio::test(start_paused = true)]
async fn a_call_beyond_the_bound_of_claims_waits_without_a_file() {
    let folder = tempfile::tempdir().unwrap();
    let (journal, mut claims) = (Journal::open(folder.path(), BLOCK_BYTES).unwrap(), Vec::new());
    for key in 0..CLAIMS_MAX {
        claims.push(journal.claim(&key.to_le_bytes()).await.unwrap());
    }
    assert_eq!(journal.claim(b"key").await.err().unwrap().kind(), io::ErrorKind::Other);
    assert!(!journal.knows(b"key"));
    let mut waiting = Box::pin(journal.claim(b"key"));
    assert!(timeout(TURN_MAX / 2, &mut waiting).await.is_err());
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), CLAIMS_MAX);
    claims.pop();
    assert!(waiting.await.is_ok());
}
