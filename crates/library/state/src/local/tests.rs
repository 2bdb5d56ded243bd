//! Local questions and answers have the bytes that docs/reference/wire.md says, and their bound.

use super::*;
use synod_kernel::plain;

#[test]
fn the_encodings_are_those_of_the_manual() {
    let question = LocalQuestion { number: 2, question: Bytes::from_static(b"q") };
    assert_eq!(question.to_bytes(), b"\x02\0\0\0\0\0\0\0\x01\0\0\0q");
    for (answer, rest) in [(None, &b"\0"[..]), (Some(Bytes::from_static(b"a")), b"\x01\x01\0\0\0a")] {
        let (answer, bytes) = (LocalAnswer { number: 2, answer }, [&2_u64.to_le_bytes(), rest].concat());
        assert_eq!(answer.to_bytes(), bytes);
        assert_eq!(plain::decode(bytes.into()), Ok(answer));
    }
}

#[test]
fn what_is_longer_than_the_bound_does_not_decode() {
    for (length, decodes) in [(MAX_LOCAL_BYTES, true), (MAX_LOCAL_BYTES + 1, false)] {
        let bytes = Bytes::from(vec![0; length]);
        let question = LocalQuestion { number: 1, question: bytes.clone() }.to_bytes();
        assert_eq!(plain::decode::<LocalQuestion>(question.into()).is_ok(), decodes);
        let answer = LocalAnswer { number: 1, answer: Some(bytes) }.to_bytes();
        assert_eq!(plain::decode::<LocalAnswer>(answer.into()).is_ok(), decodes);
    }
}
