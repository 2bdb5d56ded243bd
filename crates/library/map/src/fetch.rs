//! The questions for the chunks that an [`Assembler`] lacks, and their answers.

use crate::{AssembleError, Assembler, Chunk};
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::process::KeyRange;

/// Missing ranges that are named, at most: more than the number of peers that are asked at once.
const MISSING_MAX: usize = 64;

/// What has become of an answer.
#[derive(Debug)]
pub enum Stored {
    /// This chunk was added.
    Added(Chunk),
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
pub fn question(assembler: &Assembler, keys: KeyRange, base_bytes: usize) -> KeyRange {
    match base(assembler, &keys, base_bytes) {
        Some(base) => keys.with_fingerprints(base.fingerprints(&assembler.root)),
        None => keys,
    }
}

/// Verifies the answer to a [`question`] for these keys, and adds its entries. `base_bytes` is none if the question
/// went out without its fingerprints.
pub fn store(assembler: &mut Assembler, keys: &KeyRange, answer: Bytes, base_bytes: Option<usize>) -> Stored {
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
