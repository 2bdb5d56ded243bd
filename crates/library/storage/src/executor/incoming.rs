//! The state of a checkpoint that is being fetched from peers.
//!
//! A chunk counts only after it was verified against the certified root. It is then stored on the disk, so that after a
//! crash only the missing ranges are fetched; when it is read back, it is verified again. Chunks of other checkpoints,
//! and our own state, are reused where they are identical, which the digests of subtrees show. Where they differ in
//! a few entries, peers get fingerprints of them and send only those few. Nothing of this is used as state or served to
//! peers before it is complete and installed.

use crate::checkpoint::{CheckpointError, staging};
use crate::{Disk, Failure, Identity};
use bytes::Bytes;
use staging::Staging;
use std::collections::BTreeMap;
use synod_kernel::process::{KeyRange, Transfer};
use synod_kernel::{Digest, Seq};
use synod_state::map::fetch::{self, Stored};
use synod_state::map::stored::InStore;
use synod_state::map::{Assembler, Chunk, MerkleMap, Snapshot};

/// Checkpoints with chunks on the disk, at most, including the one that is being fetched.
const STAGED_MAX: usize = 3;
/// Bytes of chunks that are stored beyond twice the size of their entries. A peer may send chunks with a single entry
/// each, which consist mostly of proof.
const PROOFS_MAX: u64 = 1 << 20;

/// The parts of a checkpoint that were fetched so far.
pub(super) struct Incoming<D: Disk> {
    seq: Seq,
    root: Digest,
    assembler: Assembler,
    /// The file in which chunks survive a crash; `None` if the disk has no space for it.
    staging: Option<Staging<D::File>>,
    /// Bytes of the chunks in that file.
    staged: u64,
    /// The size of the bases of deltas.
    base_bytes: usize,
    /// The ranges that were reported as missing last, and the same with their fingerprints.
    questions: BTreeMap<KeyRange, KeyRange>,
}

/// The states whose entries a transfer reuses instead of fetching them.
pub(super) struct Donors {
    /// What the last attempt has fetched.
    pub(super) attempt: Option<Snapshot>,
    /// This replica's own state.
    pub(super) own: Snapshot,
}

/// The checkpoint that a transfer fetches.
#[derive(Clone, Copy)]
pub(super) struct WantedCheckpoint {
    pub(super) seq: Seq,
    pub(super) root: Digest,
}

impl<D: Disk> Incoming<D> {
    /// Starts to fetch a checkpoint, reusing its stored chunks, and what it has in common with the last attempt and
    /// with our own state. Peers send chunks of about `chunk_bytes`.
    pub(super) fn begin(
        disk: &D,
        identity: Identity,
        wanted: WantedCheckpoint,
        donors: Donors,
        chunk_bytes: usize,
    ) -> Result<Self, CheckpointError> {
        let WantedCheckpoint { seq, root } = wanted;
        let Donors { attempt, own } = donors;
        let mut others = staging::staged(disk)?;
        others.retain(|&other| other != seq.get());
        // The smallest file goes, because it saves the least fetching.
        while others.len() >= STAGED_MAX {
            let smallest = staging::smallest(disk, &others)?;
            staging::discard(disk, others.remove(smallest))?;
        }
        // An attempt on disk includes the state from which it has started, so it is the only donor.
        let is_stored = |state: &Snapshot| state.map().is_stored();
        let mut assembler = Assembler::new(root);
        let mut earlier = Vec::new();
        for &other in others.iter().rev() {
            if !attempt.iter().chain(&earlier).any(is_stored) {
                earlier.push(partial(disk, identity, other, &own)?);
            }
        }
        let (on_disk, in_memory): (Vec<_>, Vec<_>) = earlier.into_iter().partition(is_stored);
        // The order matters: the assembler uses only the first few donors, and none once it starts from one on disk.
        for donor in attempt.into_iter().chain(on_disk).chain([own]).chain(in_memory) {
            assembler.reuse(donor);
        }
        let mut staged = 0;
        let opened = Staging::open(disk, identity, seq.get(), &root, |root, from, chunk| {
            staged += chunk.len() as u64;
            add(&mut assembler, root, &from, chunk);
        });
        let staging = unless_full(opened)?;
        // A peer's chunk reaches further than ours if entries were removed.
        let base_bytes = chunk_bytes.saturating_add(chunk_bytes / 16);
        Ok(Self { seq, root, assembler, staging, staged, base_bytes, questions: BTreeMap::new() })
    }

    /// Whether this is the checkpoint that is being fetched.
    pub(super) fn is(&self, seq: Seq, root: &Digest) -> bool {
        self.seq == seq && self.root == *root
    }

    /// How many entries are here, and of how many.
    pub(super) fn fetched(&self) -> (u64, u64) {
        (self.assembler.len() as u64, self.assembler.total())
    }

    /// The progress of the transfer.
    pub(super) fn transfer(&mut self) -> Transfer {
        let question = |keys: KeyRange| {
            // This runs after every chunk, so the fingerprints of a range that is still missing are not computed again.
            let known = self.questions.get(&keys).cloned();
            (keys.clone(), known.unwrap_or_else(|| fetch::question(&self.assembler, keys, self.base_bytes)))
        };
        self.questions = fetch::missing(&self.assembler).into_iter().map(question).collect();
        let missing: Vec<KeyRange> = self.questions.values().cloned().collect();
        if missing.is_empty() { Transfer::Complete } else { Transfer::Missing(missing) }
    }

    /// Adds a chunk if it verifies, and stores it on the disk unless there are too many chunks that consist mostly of
    /// proof.
    pub(super) fn store(&mut self, range: &KeyRange, chunk: Bytes) -> Result<Transfer, CheckpointError> {
        match fetch::store(&mut self.assembler, range, chunk, range.has_base().then_some(self.base_bytes)) {
            Stored::Added(chunk) => self.keep(range, &chunk.encode())?,
            Stored::Applied | Stored::Superfluous => {}
            Stored::Refused => return Ok(Transfer::Refused),
        }
        Ok(self.transfer())
    }

    /// Stores a chunk on the disk, unless that would take too much space.
    fn keep(&mut self, range: &KeyRange, chunk: &Bytes) -> Result<(), CheckpointError> {
        let bytes = self.staged + chunk.len() as u64;
        if let Some(staging) = &mut self.staging
            && bytes <= 2 * self.assembler.fed() + PROOFS_MAX
        {
            self.staged = bytes;
            if unless_full(staging.append(range.from(), chunk))?.is_none() {
                self.staging = None;
            }
        }
        Ok(())
    }

    /// The parts that are here, for another transfer to reuse.
    pub(super) fn into_partial(self) -> Snapshot {
        self.assembler.into_partial()
    }

    /// The complete state.
    ///
    /// # Panics
    /// If a part is missing.
    pub(super) fn finish(self) -> MerkleMap {
        self.assembler.finish().expect("every piece was verified against this root")
    }
}

/// Deletes the stored chunks of every checkpoint up to this one.
pub(super) fn discard_up_to<D: Disk>(disk: &D, seq: Seq) -> Result<(), CheckpointError> {
    for staged in staging::staged(disk)?.into_iter().filter(|&staged| staged <= seq.get()) {
        staging::discard(disk, staged)?;
    }
    Ok(())
}

/// The parts of another checkpoint that its stored chunks contain, above our own state if that is on disk.
fn partial<D: Disk>(disk: &D, identity: Identity, sequence: u64, own: &Snapshot) -> Result<Snapshot, CheckpointError> {
    let mut start = if own.map().is_stored() { own.to_map() } else { MerkleMap::new() };
    if let Some(store) = own.map().store() {
        start.overflow_into(store);
    }
    let begin = |root: &Digest| {
        let mut assembler = Assembler::new(*root);
        assembler.reuse(start.seal());
        assembler
    };
    let mut assembler: Option<Assembler> = None;
    staging::read(disk, identity, sequence, |root, from, chunk| {
        add(assembler.get_or_insert_with(|| begin(root)), root, &from, chunk);
    })?;
    Ok(assembler.map_or_else(|| MerkleMap::new().seal(), Assembler::into_partial))
}

/// Adds a chunk that was stored before a crash, if it still verifies.
fn add(assembler: &mut Assembler, root: &Digest, from: &Bytes, chunk: Bytes) {
    let verified = Chunk::decode(chunk).and_then(|chunk| chunk.verify(root, from));
    // If the chunk cannot be added, its range is still missing and will be fetched again.
    let _ = verified.map(|verified| assembler.feed(&verified));
}

/// A full disk only means that chunks will not survive a crash.
fn unless_full<T>(result: Result<T, crate::DiskError>) -> Result<Option<T>, CheckpointError> {
    match result {
        Ok(value) => Ok(Some(value)),
        Err(error) if error.failure == Failure::Full => Ok(None),
        Err(error) => Err(error.into()),
    }
}

#[cfg(test)]
mod tests;
