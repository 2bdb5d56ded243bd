//! Of two writes of one key, the later one is sent only when the earlier one has ended.
#![allow(clippy::unwrap_used)]

use super::*;
use bytes::Bytes;

fn line(key: &str, value: &'static str) -> Line {
    let value = Bytes::from_static(value.as_bytes());
    Line { key: key.as_bytes().to_vec(), operation: value.clone(), value, is_skipped: false }
}

#[test]
fn a_key_is_never_in_flight_twice() {
    let mut waiting = Waiting::default();
    waiting.extend(vec![line("a", "1"), line("b", "1"), line("a", "2")]);
    waiting.extend(vec![line("c", "1")]);
    waiting.extend(vec![line("b", "2")]);
    waiting.extend(vec![line("d", "1")]);
    // Within a request the order is kept.
    let first = waiting.next().unwrap();
    assert_eq!(first, [line("a", "1"), line("b", "1"), line("a", "2")]);
    assert_eq!(waiting.next().unwrap(), [line("c", "1")]);
    assert_eq!(waiting.next(), None, "b is in flight");
    waiting.complete(&[b"c".to_vec()]);
    assert_eq!(waiting.next(), None);
    waiting.complete(&first.into_iter().map(|line| line.key).collect::<Vec<_>>());
    assert_eq!(waiting.next().unwrap(), [line("b", "2")]);
    assert!(!waiting.is_empty());
    waiting.clear();
    assert!(waiting.is_empty() && waiting.next().is_none());
}
