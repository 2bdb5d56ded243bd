//! A store for maps that counts how many of its records are in memory.

use bytes::Bytes;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use synod_kernel::Digest;
use synod_state::map::MerkleMap;
use synod_state::map::stored::{FilePin, InStore, Layout, Pointer, Store, WriteError, Writer};

/// Records in one file without a cache, so that each read takes memory until its result is dropped.
#[derive(Debug, Default)]
pub(crate) struct Disk {
    file: Mutex<Vec<u8>>,
    held_bytes: Arc<AtomicUsize>,
    peak_bytes: AtomicUsize,
    /// The bytes of all records that were read.
    pub(crate) read_bytes: AtomicUsize,
    /// How often a key was searched for in the records.
    pub(crate) look_ups: AtomicUsize,
}

/// A record that was read.
struct Held {
    record: Vec<u8>,
    held_bytes: Arc<AtomicUsize>,
}

impl AsRef<[u8]> for Held {
    fn as_ref(&self) -> &[u8] {
        &self.record
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        self.held_bytes.fetch_sub(self.record.len(), Relaxed);
    }
}

impl Disk {
    /// Moves a map to a new disk.
    pub(crate) fn take(map: &mut MerkleMap) -> Arc<Self> {
        let disk = Arc::new(Self::default());
        map.overflow_into(&(disk.clone() as Arc<dyn Store>));
        map.merge().unwrap();
        disk
    }

    /// The most bytes of records that were in memory at once since the last call.
    pub(crate) fn peak_bytes(&self) -> usize {
        self.peak_bytes.swap(0, Relaxed)
    }
}

impl Store for Disk {
    fn layout(&self) -> Layout {
        let (memory_bytes, layer_bytes) = (1 << 20, 1 << 20);
        Layout { bucket_bytes: 4096, memory_bytes, layer_bytes, obsolete_percent: 75, slack_bytes: 1 << 30 }
    }

    fn read(&self, pointer: &Pointer) -> Option<Bytes> {
        let start = usize::try_from(pointer.position).unwrap();
        let record = self.file.lock().unwrap()[start..][..pointer.length as usize].to_vec();
        self.read_bytes.fetch_add(record.len(), Relaxed);
        self.peak_bytes.fetch_max(self.held_bytes.fetch_add(record.len(), Relaxed) + record.len(), Relaxed);
        Some(Bytes::from_owner(Held { record, held_bytes: self.held_bytes.clone() }))
    }

    fn look_up(&self, _: &Digest, _: &[u8], search: &dyn Fn() -> Option<Bytes>) -> Option<Bytes> {
        self.look_ups.fetch_add(1, Relaxed);
        search()
    }

    fn fail(&self, pointer: &Pointer) -> ! {
        panic!("{pointer:?} is damaged")
    }

    fn check(&self) {}

    fn writer(&self) -> Box<dyn Writer + '_> {
        Box::new(self)
    }
}

impl Writer for &Disk {
    fn position(&self) -> u64 {
        self.file.lock().unwrap().len() as u64
    }

    fn pinned_with(&self, position: u64) -> u64 {
        position
    }

    fn append(&mut self, _: &Digest, record: &[u8]) -> Result<(u64, u32), WriteError> {
        let position = self.position();
        self.file.lock().unwrap().extend_from_slice(record);
        Ok((position, record.len().try_into().unwrap()))
    }

    fn finish(self: Box<Self>, _: Option<&Pointer>) -> Result<FilePin, WriteError> {
        Ok(Arc::new(()))
    }
}
