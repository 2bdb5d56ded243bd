//! Moves a map onto a base that another thread has merged meanwhile.
//!
//! One thread merges a sealed map while another goes on writing to a clone of it. The clone then keeps only what
//! differs from the sealed layer, above the new base. That is right for any two maps on the same base, so no result
//! depends on which maps are moved, or when. A map that is not moved only keeps its larger layer.

use super::{Base, Pointer};
use crate::node::Leaf;
use crate::trie::Trie;
use crate::{MerkleMap, Snapshot};
use alloc::sync::Arc;
use alloc::vec::Vec;

/// The most recent merges. Each went into the base that the previous merge had produced.
#[derive(Clone, Debug, Default)]
pub struct RecentMerges {
    /// For each merge, the top of the earlier base and the layer. A map in memory is a layer above nothing.
    merges: Vec<(Option<Pointer>, Trie)>,
    newest: Option<Arc<Base>>,
}

impl RecentMerges {
    /// Notes that `merged` has the content of `state`, all in its store. `state` has been [moved](Self::follow).
    pub fn extend(&mut self, state: &Snapshot, merged: &Snapshot) {
        let top = state.map().base_top();
        if self.newest.as_ref().is_none_or(|newest| newest.manifest.top != top) {
            self.merges.clear();
        }
        self.merges.push((top, state.map().layer().clone()));
        self.newest = merged.map().base().cloned();
    }

    /// Lets maps be moved onto the base of `moved` instead. It has the same content as the newest base, and no map but
    /// the one that it was made from is on that base.
    pub fn replace_newest(&mut self, moved: &Snapshot) {
        self.newest = moved.map().base().cloned();
    }

    /// Whether a map in memory would be moved.
    pub fn begins_in_memory(&self) -> bool {
        self.first_for(&MerkleMap::new()).is_some()
    }

    /// Forgets the merges before that of this map's base, because no older map will come.
    pub fn forget_before(&mut self, map: &MerkleMap) {
        self.merges.drain(..self.first_for(map).unwrap_or(self.merges.len()));
    }

    /// Moves a map onto the newest base, if its own base is one of the earlier ones. Its content stays the same.
    pub fn follow(&self, map: &mut MerkleMap) {
        let Some((first, newest)) = self.first_for(map).zip(self.newest.clone()) else { return };
        let mut layer = map.layer().clone();
        for (_, merged) in &self.merges[first..] {
            let mut rest = Trie::default();
            for (before, now) in merged.changed_leaves(&layer) {
                let leaf = match (before, now) {
                    (_, Some(now)) => now.clone(),
                    (Some(before), None) => Leaf::of(before.key(), map.value(before.key()).as_deref()),
                    (None, None) => continue,
                };
                rest.insert(Arc::new(leaf));
            }
            layer = rest;
        }
        map.replace_base(newest, layer);
    }

    fn first_for(&self, map: &MerkleMap) -> Option<usize> {
        self.merges.iter().rposition(|(top, _)| *top == map.base_top())
    }
}
