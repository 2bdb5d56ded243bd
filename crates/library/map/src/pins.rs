//! Keeps the entries alive that a map has read from its store and lent out by reference.
//!
//! `get` and `range` return references, as they did when every map was in memory. So each clone of a map has a list to
//! which it appends through a shared reference, and which its next write or its end clears.

use crate::node::Leaf;
use alloc::boxed::Box;
use core::sync::atomic::{AtomicUsize, Ordering};
use once_cell::race::OnceBox;

/// The list of the entries that a map has read from its store and lent out by reference. A clone is empty.
#[derive(Debug, Default)]
pub(super) struct Pins(OnceBox<Segments>);

/// Segment i has 2^i places, so that no place ever moves.
#[derive(Debug)]
struct Segments {
    count: AtomicUsize,
    segments: [OnceBox<Box<[OnceBox<Leaf>]>>; usize::BITS as usize],
}

impl Pins {
    /// Copies an entry, so that the record which it lies in can leave the cache.
    pub(super) fn pin(&self, key: &[u8], value: &[u8]) -> &Leaf {
        let empty = || Segments { count: AtomicUsize::new(0), segments: core::array::from_fn(|_| OnceBox::new()) };
        let Segments { count, segments } = self.0.get_or_init(|| Box::new(empty()));
        let number = count.fetch_add(1, Ordering::Relaxed) + 1;
        let size = 1 << number.ilog2();
        let places = || Box::new((0..size).map(|_| OnceBox::new()).collect());
        segments[number.ilog2() as usize].get_or_init(places)[number - size]
            .get_or_init(|| Box::new(Leaf::new(key, value)))
    }
}

impl Clone for Pins {
    fn clone(&self) -> Self {
        Self::default()
    }
}
