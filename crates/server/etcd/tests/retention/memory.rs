//! A call on a state on disk does not hold the values that it touches in memory.

use crate::cluster::{Cluster, HONEST, RETENTION, store, text};
use crate::governed::Governed;
use bytes::Bytes;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use synod_etcd::{Answer, DeleteRangeRequest, KeyRange, LeaseId, Operation, RangeRequest, Revision, SortOrder};
use synod_kernel::Digest;
use synod_kernel::descriptor::{Budget, Edition, Retention};
use synod_state::Service;
use synod_state::map::stored::{Layout, Pointer, Retention as Retained, Store, WriteError, Writer};

const KEYS: usize = 100;
const VALUE_BYTES: usize = 256 << 10;
/// What a call may hold. All values together have five times as much.
const HELD_BYTES_MAX: usize = 5 << 20;

/// Records in one file without a cache, so that each read takes memory until its result is dropped.
#[derive(Debug, Default)]
struct Disk {
    file: Mutex<Vec<u8>>,
    held_bytes: Arc<AtomicUsize>,
    peak_bytes: AtomicUsize,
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

impl Store for Disk {
    fn layout(&self) -> Layout {
        let (memory_bytes, layer_bytes) = (1 << 20, 1 << 20);
        Layout { bucket_bytes: 4096, memory_bytes, layer_bytes, obsolete_percent: 75, slack_bytes: 1 << 30 }
    }

    fn read(&self, pointer: &Pointer) -> Option<Bytes> {
        let start = usize::try_from(pointer.position).unwrap();
        let record = self.file.lock().unwrap()[start..][..pointer.length as usize].to_vec();
        self.peak_bytes.fetch_max(self.held_bytes.fetch_add(record.len(), Relaxed) + record.len(), Relaxed);
        Some(Bytes::from_owner(Held { record, held_bytes: self.held_bytes.clone() }))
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

    fn retained_with(&self, position: u64) -> u64 {
        position
    }

    fn append(&mut self, _: &Digest, record: &[u8]) -> Result<(u64, u32), WriteError> {
        let position = self.position();
        self.file.lock().unwrap().extend_from_slice(record);
        Ok((position, record.len().try_into().unwrap()))
    }

    fn finish(self: Box<Self>, _: Option<&Pointer>) -> Result<Retained, WriteError> {
        Ok(Arc::new(()))
    }
}

/// Fills the store with keys of the lease 7, and moves its state to a disk.
fn fill(it: &mut Cluster) -> Arc<Disk> {
    let (disk, value) = (Arc::new(Disk::default()), "x".repeat(VALUE_BYTES));
    it.grant(HONEST, 7);
    (0..KEYS).for_each(|key| assert!(it.put_with(HONEST, &format!("key-{key}"), &value, 7)));
    let mut map = it.service.seal().to_map();
    map.overflow_into(&(disk.clone() as Arc<dyn Store>));
    map.merge().unwrap();
    it.service = Service::restore(Arc::new(store(5000)), map).in_epoch(it.cluster.clone());
    disk
}

#[test]
fn lists_deletions_and_compactions_hold_few_values_at_a_time() {
    let (range, budget) =
        (KeyRange { key: text("k"), range_end: text("l") }, Budget { live_bytes: 1 << 30, history_bytes: 1 << 30 });
    let deletion = Operation::DeleteRange(DeleteRangeRequest { range: range.clone(), prev_kv: false });
    for (edition, deletion) in
        [(None, deletion), (Some(Edition::E2027), Operation::LeaseRevoke { id: LeaseId::new(7) })]
    {
        let mut it = Governed::joint().running(store(5000));
        it.change_rules(|rules| {
            (rules.retention, rules.edition) = (edition.map(|_| Retention { seconds: RETENTION, budget }), edition);
        });
        let disk = fill(&mut it);
        let assert_held_little = |call: &str| {
            let peak_bytes = disk.peak_bytes.swap(0, Relaxed);
            assert!((VALUE_BYTES..HELD_BYTES_MAX).contains(&peak_bytes), "{call}, {edition:?}: {peak_bytes} bytes");
        };
        for sort_order in [SortOrder::None, SortOrder::Descend] {
            let list = RangeRequest { range: range.clone(), keys_only: true, sort_order, ..Default::default() };
            assert!(matches!(it.run(HONEST, Operation::Range(list)), Answer::Range(list) if list.kvs.len() == KEYS));
            assert_held_little("a list");
        }
        it.run(HONEST, deletion);
        assert_held_little("a deletion");
        let revision = Revision::new(it.revision());
        match edition {
            Some(_) => it.pass(RETENTION + 200),
            None => [Operation::Compact { revision }, Operation::Sweep]
                .into_iter()
                .for_each(|step| drop(it.run(HONEST, step))),
        }
        assert!(it.service.seal().map().bytes() < VALUE_BYTES);
        assert_held_little("a compaction");
    }
}
