//! How a map gets into a store, and how it is found there again.

use super::MerkleMap;
use crate::pins::Pins;
use crate::stored::{Base, Manifest, OpenWriter, Pointer, Store, WriteError};
use crate::trie::Trie;
use alloc::sync::Arc;

/// A layer with more bytes is merged even into the room that its store keeps for the next checkpoint. A full disk stops
/// a replica until there is room again, but a lack of memory would end it at every start.
const POSTPONED_BYTES_MAX: usize = 128 << 20;
/// So many full layers are left to checkpoints at most, which is as many as wait to be saved with the default window.
const LAYERS_LEFT_MAX: usize = 2;
/// The keys of a stored map that are read to estimate their mean length.
const SAMPLED_KEYS: usize = 256;

/// The size at which the merge of a layer is tried again after it has failed at the size `bytes`.
pub(super) fn next_attempt(bytes: usize) -> usize {
    bytes.saturating_mul(2).min(if bytes > POSTPONED_BYTES_MAX { usize::MAX } else { POSTPONED_BYTES_MAX })
}

/// The space that a map takes in its store.
#[derive(Clone, Copy, Debug, Default)]
pub struct StoredBytes {
    /// The bytes that the map keeps in use, including records that it no longer needs.
    pub span: u64,
    /// The bytes of the map's live records.
    pub live: u64,
}

/// What a replica does with a [`MerkleMap`] to keep it in a [`Store`]. Services get the map without this trait.
pub trait InStore: Sized {
    /// The map that a manifest names. Nothing is read yet.
    fn open(store: Arc<dyn Store>, manifest: Manifest) -> Result<Self, WriteError>;

    /// Lets a map in memory move into this store by itself, when it has grown too large.
    fn overflow_into(&mut self, store: &Arc<dyn Store>);

    /// Lets this clone keep a further `bytes` bytes of writes in memory before it is merged, because it will be
    /// dropped.
    fn postpone_merge(&mut self, bytes: usize);

    /// Notes that a checkpoint will merge all writes so far, so that only further writes count towards the size at
    /// which a stored map merges its layer. Merging earlier would free no memory, because the checkpoint shares those
    /// writes. It would only repeat the checkpoint's merge.
    fn leave_to_checkpoint(&mut self);

    /// Frees the entries that the map has read from its store and lent out by reference.
    fn unpin(&mut self);

    /// The store that the map is in, or would move into.
    fn store(&self) -> Option<&Arc<dyn Store>>;

    /// Whether the map has moved into its store.
    fn is_stored(&self) -> bool;

    /// The memory that the map takes, about, without the cache of its store.
    fn memory_bytes(&self) -> usize;

    /// The entries that were written or removed since the last merge.
    fn unmerged_entries(&self) -> usize;

    /// The mean length of the keys. A stored map reads a sample of its records, and any other goes through all keys.
    fn mean_key_bytes(&self) -> usize;

    /// The manifest that finds the map in its store again, if nothing was written since it was merged.
    fn manifest(&self) -> Option<Manifest>;

    /// The bytes of the store that the map keeps in use, and the bytes of its live records among them.
    fn stored_bytes(&self) -> StoredBytes;

    /// Whether the map needs records that have [expired](Store::expired_before).
    fn has_expired_records(&self) -> bool;

    /// Writes what is only in memory to the store, if there is a store. The content stays the same.
    fn merge(&mut self) -> Result<(), WriteError>;

    /// Whether all records of the map can be read. This reads all of them.
    fn is_readable(&self) -> bool;

    /// What can still be read of a map that is [merged](Self::merge). This reads all records.
    fn salvaged(&self) -> Result<Self, WriteError>;

    /// The same map, read through another view of its store.
    #[must_use]
    fn read_through(&self, store: Arc<dyn Store>) -> Self;
}

impl InStore for MerkleMap {
    fn open(store: Arc<dyn Store>, manifest: Manifest) -> Result<Self, WriteError> {
        Ok(Self::of_base(Base::open(store, manifest, |store| store.writer())?))
    }

    fn overflow_into(&mut self, store: &Arc<dyn Store>) {
        self.overflow.get_or_insert_with(|| (store.clone(), store.layout().memory_bytes));
    }

    fn postpone_merge(&mut self, bytes: usize) {
        let size = self.memory_bytes();
        if let Some((_, limit)) = &mut self.overflow {
            *limit = size.max(*limit).saturating_add(bytes);
        }
    }

    fn leave_to_checkpoint(&mut self) {
        if self.base.is_none() {
            return;
        }
        let Some((store, limit)) = &mut self.overflow else { return };
        let layer_bytes = store.layout().layer_bytes;
        let left = self.layer.memory_bytes().min(layer_bytes.saturating_mul(LAYERS_LEFT_MAX));
        *limit = left.saturating_add(layer_bytes).max(*limit);
    }

    fn unpin(&mut self) {
        self.pins = Pins::default();
    }

    fn store(&self) -> Option<&Arc<dyn Store>> {
        self.overflow.as_ref().map(|(store, _)| store)
    }

    fn is_stored(&self) -> bool {
        self.base.is_some()
    }

    fn memory_bytes(&self) -> usize {
        self.layer.memory_bytes()
    }

    fn unmerged_entries(&self) -> usize {
        self.layer.len()
    }

    fn mean_key_bytes(&self) -> usize {
        let Some((base, top)) = self.base.as_ref().zip(self.base_top()) else {
            return self.scan(&[], None).map(|(key, _)| key.len()).sum::<usize>() / self.len().max(1);
        };
        let samples = SAMPLED_KEYS as u64;
        let ranks = (0..samples).map(|sample| top.entries.saturating_mul(2 * sample + 1) / (2 * samples));
        ranks.filter_map(|rank| base.key_bytes_at(rank)).sum::<usize>() / SAMPLED_KEYS
    }

    fn manifest(&self) -> Option<Manifest> {
        self.whole_base().map(|base| base.manifest)
    }

    fn stored_bytes(&self) -> StoredBytes {
        self.base
            .as_ref()
            .map(|base| StoredBytes { span: base.span, live: base.manifest.record_bytes })
            .unwrap_or_default()
    }

    fn has_expired_records(&self) -> bool {
        self.base.as_ref().zip(self.base_top()).is_some_and(|(base, top)| top.oldest < base.store.expired_before())
    }

    fn merge(&mut self) -> Result<(), WriteError> {
        self.merge_by(|store| store.writer())
    }

    fn is_readable(&self) -> bool {
        self.base.as_ref().is_none_or(|base| base.is_readable())
    }

    fn salvaged(&self) -> Result<Self, WriteError> {
        self.whole_base().map_or_else(|| Ok(self.clone()), |base| base.salvaged().map(Self::of_base))
    }

    fn read_through(&self, store: Arc<dyn Store>) -> Self {
        Self { base: self.base.as_ref().map(|base| Arc::new(base.through(store))), ..self.clone() }
    }
}

impl MerkleMap {
    fn of_base(base: Base) -> Self {
        let size = |count| usize::try_from(count).unwrap_or(usize::MAX / 2);
        let len = size(base.manifest.top.map_or(0, |top| top.entries));
        let bytes = size(base.manifest.bytes);
        let mut map = Self { len, bytes, ..Self::new() };
        map.replace_base(Arc::new(base), Trie::default());
        map
    }

    /// Merges the layer into the store before a checkpoint requires that, only to free memory.
    pub(super) fn merge_early(&mut self) -> Result<(), WriteError> {
        let merged = self.merge_by(|it| it.early_writer());
        if merged.is_err() && self.memory_bytes() > POSTPONED_BYTES_MAX { self.merge_sparingly() } else { merged }
    }

    /// Merges into the room of the next checkpoint. Cleaning would use that room up, and free nothing before then.
    pub(crate) fn merge_sparingly(&mut self) -> Result<(), WriteError> {
        let Some(base) = &self.base else { return self.merge() };
        let merged = base.merged_without_cleaning(&self.layer, self.bytes as u64, |store| store.writer())?;
        self.replace_base(Arc::new(merged), Trie::default());
        Ok(())
    }

    fn merge_by(&mut self, open: OpenWriter) -> Result<(), WriteError> {
        let base = match (&self.base, self.store()) {
            (Some(base), _) => base.clone(),
            (None, Some(store)) => Arc::new(Base::open(store.clone(), Manifest::default(), open)?),
            (None, None) => return Ok(()),
        };
        self.replace_base(Arc::new(base.merged(&self.layer, self.bytes as u64, open)?), Trie::default());
        Ok(())
    }

    /// The content as of the last merge.
    pub(crate) fn without_layer(&self) -> Option<Self> {
        self.base.as_deref().cloned().map(Self::of_base)
    }

    /// Puts the same content together from another base and layer.
    pub(crate) fn replace_base(&mut self, base: Arc<Base>, layer: Trie) {
        self.overflow = Some((base.store.clone(), base.store.layout().layer_bytes));
        self.base = Some(base);
        self.layer = layer;
        self.pins = Pins::default();
    }

    pub(crate) fn layer(&self) -> &Trie {
        &self.layer
    }

    pub(crate) fn base(&self) -> Option<&Arc<Base>> {
        self.base.as_ref()
    }

    /// The base, if it is the whole content.
    pub(crate) fn whole_base(&self) -> Option<&Base> {
        if self.layer.top().is_none() { self.base.as_deref() } else { None }
    }

    pub(crate) fn base_top(&self) -> Option<Pointer> {
        self.base.as_ref()?.manifest.top
    }
}
