//! A part of a map that can be proved piece by piece: some ranges of keys, and the entries to which those refer.
//!
//! Whoever fetches or reads an excerpt keeps a [`Remainder`], which says what the next chunk has to prove. That follows
//! from the entries that are verified already, and never from what the sender says. So no entry can be left out.

use super::{Chunk, ChunkError, Content, MAX_PROVED_VALUES};
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::Digest;

/// Finds the key to which an entry refers. That key lies behind the entry, and outside all ranges of the excerpt.
pub type Reference = fn(key: &[u8], value: &Bytes) -> Option<Bytes>;

/// Says which entries of a map belong to an excerpt.
#[derive(Clone, Debug)]
pub struct Excerpt {
    /// The first key of each range and its end, in ascending order.
    ranges: Vec<(Bytes, Option<Bytes>)>,
    reference: Reference,
}

/// What the next chunk has to prove.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Wanted {
    /// All entries from a key on. The chunk may end early, but not beyond `to`.
    Range {
        /// The first key.
        from: Bytes,
        /// The end of the range; none if it reaches the last key.
        to: Option<Bytes>,
    },
    /// The values of these keys, which ascend. The chunk may have only the first ones, but at least one.
    Values(Vec<Bytes>),
}

/// The entries that a chunk has proved. Only [`Wanted::verify`] makes it.
#[derive(Clone, Debug)]
pub struct Proved {
    entries: Vec<(Bytes, Bytes)>,
    next: Option<Bytes>,
}

/// The part of an excerpt that is not proved yet. It holds no more keys than one chunk has.
#[derive(Clone, Debug)]
pub struct Remainder {
    ranges: VecDeque<(Bytes, Option<Bytes>)>,
    reference: Reference,
    /// The keys to which the last chunk of a range has referred, in ascending order. They come before the next one.
    referenced: VecDeque<Bytes>,
}

impl Excerpt {
    /// All entries of a map.
    pub fn whole() -> Self {
        Self { ranges: Vec::from([(Bytes::new(), None)]), reference: |_, _| None }
    }

    /// The entries in these ranges, and those to which they refer. Each range is its first key and its end.
    ///
    /// # Panics
    /// If a range is empty, or the ranges do not ascend.
    pub fn new(ranges: impl IntoIterator<Item = (Vec<u8>, Vec<u8>)>, reference: Reference) -> Self {
        let mut ascending: Vec<(Bytes, Option<Bytes>)> = Vec::new();
        for (from, to) in ranges {
            let previous_end = ascending.last().and_then(|(_, end)| end.as_deref());
            assert!(from < to && previous_end.is_none_or(|end| *end <= *from), "the ranges of an excerpt ascend");
            ascending.push((from.into(), Some(to.into())));
        }
        Self { ranges: ascending, reference }
    }

    /// Whether a key lies in one of the ranges.
    pub fn has_in_range(&self, key: &[u8]) -> bool {
        self.ranges.iter().any(|(from, to)| **from <= *key && to.as_deref().is_none_or(|to| key < to))
    }

    /// The key to which an entry of a range refers, if it refers to one.
    pub fn referenced_by(&self, key: &[u8], value: &Bytes) -> Option<Bytes> {
        (self.reference)(key, value)
    }

    /// The remainder before the first chunk.
    pub fn remainder(&self) -> Remainder {
        Remainder { ranges: self.ranges.clone().into(), reference: self.reference, referenced: VecDeque::new() }
    }
}

impl Remainder {
    /// What the next chunk has to prove; none if the excerpt is complete.
    pub fn wanted(&self) -> Option<Wanted> {
        if !self.referenced.is_empty() {
            return Some(Wanted::Values(self.referenced.iter().take(MAX_PROVED_VALUES).cloned().collect()));
        }
        let (from, to) = self.ranges.front()?.clone();
        Some(Wanted::Range { from, to })
    }

    /// Whether the excerpt is complete.
    pub fn is_empty(&self) -> bool {
        self.ranges.is_empty() && self.referenced.is_empty()
    }

    /// Takes away what was proved of [`Remainder::wanted`].
    pub fn advance(&mut self, proved: &Proved) {
        if !self.referenced.is_empty() {
            self.referenced.drain(..proved.entries.len());
            return;
        }
        let Some((_, to)) = self.ranges.pop_front() else { return };
        if let Some(next) = &proved.next
            && proved.next != to
        {
            self.ranges.push_front((next.clone(), to));
        }
        // In the order of the keys, neighbours share most of their proofs.
        let mut referenced: Vec<Bytes> =
            proved.entries.iter().filter_map(|(key, value)| (self.reference)(key, value)).collect();
        referenced.sort_unstable();
        referenced.dedup();
        self.referenced = referenced.into();
    }
}

impl Wanted {
    /// The first key that is wanted.
    pub fn first_key(&self) -> Bytes {
        match self {
            Self::Range { from, .. } => from.clone(),
            Self::Values(keys) => keys.first().cloned().unwrap_or_default(),
        }
    }

    /// Verifies that a chunk is part of the map with this root, and has the beginning of what is wanted.
    ///
    /// # Errors
    /// If the chunk is of another map, leaves an entry or a value out, or has entries that are not wanted.
    pub fn verify(&self, chunk: &Chunk, root: &Digest) -> Result<Proved, ChunkError> {
        let (from, to) = match self {
            Self::Values(keys) => return Ok(Proved { entries: chunk.verify_values(root, keys)?, next: None }),
            Self::Range { from, to } => (from, to),
        };
        let verified = chunk.verify(root, from)?;
        if let Some(to) = to
            && verified.next().is_none_or(|next| next > to)
        {
            return Err(ChunkError::Needless);
        }
        let mut entries = Vec::with_capacity(verified.entries().len());
        for (key, content) in verified.entries() {
            let Content::Value(value) = content else { return Err(ChunkError::Incomplete) };
            entries.push((key.clone(), value.clone()));
        }
        Ok(Proved { entries, next: verified.next().cloned() })
    }
}

impl Proved {
    /// The keys with their values, in ascending order.
    pub fn entries(&self) -> &[(Bytes, Bytes)] {
        &self.entries
    }
}

#[cfg(test)]
mod tests;
