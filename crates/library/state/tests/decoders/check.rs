//! Properties of the decoders in this crate, for any input.

use crate::notary::Notary;
use crate::verdict::Verdict;
use bytes::Bytes;
use std::sync::LazyLock;
use synod_client_logic::receipt::Proof;
use synod_kernel::plain;
use synod_kernel::{Digest, Encode};
use synod_state::ReplyBody;
use synod_state::map::{Assembler, Chunk, Content, MerkleMap, Snapshot, VerifiedChunk};

/// The content against which chunks are verified: keys that are prefixes of each other or branch at either half of a
/// byte, and long values.
pub(crate) static CONTENT: LazyLock<Snapshot> = LazyLock::new(|| {
    let mut map = MerkleMap::new();
    for (key, length) in [("", 4), ("a", 1), ("ab", 0), ("abc", 70), ("b", 3), ("ba", 5), ("q", 200), ("zz", 9)] {
        map.insert(key.as_bytes(), &vec![b'v'; length]).expect("within bounds");
    }
    for number in 0..20_u8 {
        map.insert(&[0xf0, number.wrapping_mul(37), number], &[number]).expect("within bounds");
    }
    map.seal()
});

/// What the receiver of a delta has: the content without one of its entries.
pub(crate) static BASE: LazyLock<Chunk> = LazyLock::new(|| {
    let mut map = CONTENT.to_map();
    map.remove(b"ba");
    map.seal().chunk(b"", usize::MAX)
});

/// Checks a chunk, preceded by the length of its first key and that key. A delta is checked, too, but counts as
/// malformed, as it does without a base.
pub(crate) fn chunk(input: &[u8]) -> Verdict {
    let Some((&length, rest)) = input.split_first() else { return Verdict::Malformed };
    let Some((from, bytes)) = rest.split_at_checked(usize::from(length)) else { return Verdict::Malformed };
    if let Ok(Ok(verified)) =
        Chunk::decode_against(Bytes::copy_from_slice(bytes), &BASE).map(|chunk| chunk.verify(&CONTENT.root(), from))
    {
        assert_true(&verified, from);
    }
    let Ok(chunk) = Chunk::decode(Bytes::copy_from_slice(bytes)) else { return Verdict::Malformed };
    assert_eq!(chunk.encode(), bytes, "one chunk, one encoding");
    assert!(chunk.verify(&Digest::ZERO, from).is_err(), "no content has this root");
    let Ok(verified) = chunk.verify(&CONTENT.root(), from) else { return Verdict::Forged };
    assert_true(&verified, from);
    assemble(&verified);
    Verdict::Valid
}

/// Checks that the chunk has exactly the entries of the content in its range.
fn assert_true(verified: &VerifiedChunk, from: &[u8]) {
    let expected: Vec<_> = CONTENT.range(from, verified.next().map(|next| &next[..])).collect();
    assert_eq!(verified.map_len(), CONTENT.len() as u64);
    assert_eq!(verified.entries().len(), expected.len(), "no entry is left out or made up");
    for ((key, content), (expected_key, value)) in verified.entries().iter().zip(expected) {
        assert_eq!(key, expected_key);
        assert_eq!(content.digest(), Content::Value(value.clone()).digest());
        if let Content::Value(shown) = content {
            assert_eq!(shown, value);
        }
        assert_eq!(verified.find(key), Ok(Some(content)));
    }
}

/// Checks that a single chunk completes the map if it has all entries, and does not otherwise.
fn assemble(verified: &VerifiedChunk) {
    let mut assembler = Assembler::new(CONTENT.root());
    let is_taken = assembler.feed(verified).is_ok();
    assert!(is_taken || assembler.is_empty(), "a chunk that is refused changes nothing");
    let is_whole = is_taken && verified.from().is_empty() && verified.next().is_none();
    assert_eq!(assembler.finish().is_ok_and(|map| map.seal() == *CONTENT), is_whole);
}

/// Checks the answer to a request. It is not signed, so every well-formed answer is valid.
pub(crate) fn reply_body(input: &[u8]) -> Verdict {
    let Ok(body) = plain::decode::<ReplyBody>(Bytes::copy_from_slice(input)) else { return Verdict::Malformed };
    assert_eq!(body.to_bytes(), input, "one body, one encoding");
    Verdict::Valid
}

/// The cluster whose first descriptor proofs are verified with.
pub(crate) static FIRST_EPOCH: LazyLock<Notary> = LazyLock::new(|| Notary::new(|_| {}));
/// The only operation that its replicas have answered, and the result.
pub(crate) const ANSWERED: (&[u8], &[u8]) = (b"question", b"answer");

/// Checks the file of a proof.
pub(crate) fn proof(input: &[u8]) -> Verdict {
    let Ok(proof) = Proof::from_file(&Bytes::copy_from_slice(input)) else { return Verdict::Malformed };
    assert_eq!(proof.to_file(), input, "one proof, one encoding");
    let Ok(proved) = proof.verify(&FIRST_EPOCH.chain, &[]) else { return Verdict::Forged };
    assert!(!proved.executions().is_empty());
    for execution in proved.executions() {
        assert_eq!(execution.steps, [(Bytes::from_static(ANSWERED.0), Bytes::from_static(ANSWERED.1))]);
        assert_eq!((execution.seq.get(), execution.signers.len()), (5, 2), "nothing else was ever signed");
    }
    Verdict::Valid
}
