//! The questions for the chunks that an [`Assembler`] lacks, and their answers.

use crate::stored::difference;
use crate::{AssembleError, Assembler, Chunk};
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::Digest;
use synod_kernel::process::{FINGERPRINT_BYTES_MAX, KeyRange};

/// Missing ranges that are named, at most: more than the number of peers that are asked at once.
const MISSING_MAX: usize = 64;
/// Bytes of a fingerprint.
const FINGERPRINT_BYTES: usize = 8;

/// What has become of an answer.
#[derive(Debug)]
pub enum Stored {
    /// This chunk was added.
    Added(Chunk),
    /// The difference from a donor on disk was applied.
    Applied,
    /// The chunk is valid, and its entries were here already.
    Superfluous,
    /// The answer is no useful chunk of this state.
    Refused,
}

/// The first ranges that an assembler lacks.
pub fn missing(assembler: &Assembler) -> Vec<KeyRange> {
    let range = |(from, to): (&Bytes, Option<&Bytes>)| {
        KeyRange::new(from.clone(), to.cloned()).expect("missing ranges are not empty, and start and end with keys")
    };
    assembler.missing().take(MISSING_MAX).map(range).collect()
}

/// The question for a missing range: with the fingerprints of what donors have there, up to `base_bytes` of it.
///
/// The root of a donor on disk follows the fingerprints, with one more byte to tell it from them.
pub fn question(assembler: &Assembler, keys: KeyRange, base_bytes: usize) -> KeyRange {
    let fingerprints = base(assembler, &keys, base_bytes).map(|base| base.fingerprints(&assembler.root));
    match (assembler.start(), fingerprints) {
        (Some(donor), fingerprints) => {
            let mut fingerprints = fingerprints.unwrap_or_default();
            fingerprints.truncate(FINGERPRINT_BYTES_MAX - 5 * FINGERPRINT_BYTES);
            keys.with_fingerprints([&fingerprints, &donor.root().0[..], &[difference::FORMAT]].concat().into())
        }
        (None, Some(fingerprints)) => keys.with_fingerprints(fingerprints),
        (None, None) => keys,
    }
}

/// The root of the content from which the asker of a [`question`] can take a difference.
pub fn named_root(question: &KeyRange) -> Option<Digest> {
    let named = question.fingerprints().strip_suffix(&[difference::FORMAT])?;
    if !named.len().is_multiple_of(FINGERPRINT_BYTES) {
        return None;
    }
    named.last_chunk().copied().map(Digest)
}

/// Verifies the answer to a [`question`] for these keys, and adds its entries. `base_bytes` is none if the question
/// went out without its fingerprints.
pub fn store(assembler: &mut Assembler, keys: &KeyRange, answer: Bytes, base_bytes: Option<usize>) -> Stored {
    if answer.first() == Some(&difference::FORMAT) {
        let donor = assembler.start().and_then(|donor| donor.map().whole_base());
        let verified = donor.and_then(|donor| donor.verify_difference(&assembler.root, keys.from(), &answer));
        return match verified.map(|difference| assembler.apply(keys.from(), difference)) {
            Some(Ok(())) => Stored::Applied,
            Some(Err(AssembleError::Superfluous)) => Stored::Superfluous,
            Some(Err(_)) | None => Stored::Refused,
        };
    }
    let decoded = match base_bytes.and_then(|bytes| base(assembler, keys, bytes)) {
        Some(base) => Chunk::decode_against(answer, &base),
        None => Chunk::decode(answer),
    };
    let Ok(chunk) = decoded else { return Stored::Refused };
    match chunk.verify(&assembler.root, keys.from()).map(|verified| assembler.feed(&verified)) {
        Ok(Ok(())) => Stored::Added(chunk),
        Ok(Err(AssembleError::Superfluous)) => Stored::Superfluous,
        Ok(Err(_)) | Err(_) => Stored::Refused,
    }
}

fn base(assembler: &Assembler, range: &KeyRange, base_bytes: usize) -> Option<Chunk> {
    assembler.base(range.from(), range.to().map(AsRef::as_ref), base_bytes)
}
