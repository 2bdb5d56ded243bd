//! Decides what a replica answers on a handover connection, and which states it keeps for whoever asks there.

use super::EpochCoordinator;
use crate::directory::Role;
use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::sync::{Arc, Weak};
use alloc::vec::Vec;
use bytes::Bytes;
use synod_handover::{Answer, Objection, Withheld};
use synod_kernel::change::{Endorsement, Successor};
use synod_kernel::descriptor::ReplicaKeys;
use synod_kernel::process::{KeyRange, Memory};
use synod_kernel::{Epoch, Seq};
use synod_state::map::stored::InStore;
use synod_state::map::{Snapshot, fetch};
use synod_storage::checkpoint::CheckpointError;
use synod_storage::{is_superseded, try_read};

/// The maximum number of concurrent backups, for one key and in total. Each keeps an old state, which may come to be a
/// whole copy.
const BACKUPS_OF_KEY: usize = 2;
const BACKUPS_IN_ALL: usize = 4;

/// The other end of one handover connection. Dropping it frees its states and its place among the backups.
#[derive(Debug)]
pub struct Asker {
    transport_key: [u8; 32],
    role: Role,
    /// The states that were named to the asker last.
    kept: BTreeMap<Seq, Snapshot>,
    /// The state on disk from which the asker has read last, and the previous state if it takes the difference.
    fetched: Vec<Snapshot>,
    backup: Option<Arc<[u8; 32]>>,
}

/// The transport key of each backup that is under way.
#[derive(Debug, Default)]
pub(super) struct Backups(Vec<Weak<[u8; 32]>>);

impl Asker {
    /// Creates an asker that has proved this transport key.
    pub fn new(transport_key: [u8; 32]) -> Self {
        Self { transport_key, role: Role::Other, kept: BTreeMap::new(), fetched: Vec::new(), backup: None }
    }

    /// The key that the asker has proved.
    pub(super) fn transport_key(&self) -> [u8; 32] {
        self.transport_key
    }

    /// Whether the asker was given vouchers, and may fetch their states.
    pub fn is_backing_up(&self) -> bool {
        self.backup.is_some()
    }

    /// The states that are kept for the asker.
    pub fn states(&self) -> &BTreeMap<Seq, Snapshot> {
        &self.kept
    }

    /// Answers the asker's request for a range of a state with a chunk of about `bytes` bytes.
    ///
    /// # Errors
    /// If a record cannot be read.
    pub fn chunk(&mut self, seq: Seq, range: &KeyRange, bytes: usize) -> Result<Answer, CheckpointError> {
        try_read(|| self.read_chunk(seq, range, bytes))
    }

    /// Answers the asker's request for some values of a state with a chunk of about `bytes` bytes.
    ///
    /// # Errors
    /// If a record cannot be read.
    pub fn values(&mut self, seq: Seq, keys: &[Bytes], bytes: usize) -> Result<Answer, CheckpointError> {
        try_read(|| Answer::values(&mut self.kept, seq, keys, bytes))
    }

    fn read_chunk(&mut self, seq: Seq, range: &KeyRange, bytes: usize) -> Answer {
        let state = self.kept.get(&seq).filter(|it| it.map().is_stored()).cloned();
        // An asker that names an earlier state which it has, and which is kept here too, needs only the difference.
        let root = fetch::named_root(range);
        let earlier = root.and_then(|root| self.fetched.iter().chain(self.kept.values()).find(|it| it.root() == root));
        let difference = state.as_ref().zip(earlier).and_then(|(state, it)| state.difference_for(it, range, bytes));
        // A large state takes several transfers. The next one can be a difference only if this state is still here.
        if self.role == Role::Replica && state.is_some() {
            self.fetched = state.into_iter().chain(earlier.cloned()).collect();
        }
        // The asker has chosen its state, so the others need not take up space for it.
        self.kept.retain(|other, _| *other == seq);
        match difference {
            Some(difference) => Answer::Chunk(Some(difference)),
            None => Answer::chunk(&mut self.kept, seq, range, bytes),
        }
    }
}

impl Backups {
    /// A backup that lasts until it is dropped. None if there are too many.
    fn begin(&mut self, key: [u8; 32]) -> Option<Arc<[u8; 32]>> {
        self.0.retain(|backup| backup.strong_count() > 0);
        let own = self.0.iter().filter_map(Weak::upgrade).filter(|other| **other == key).count();
        if self.0.len() >= BACKUPS_IN_ALL || own >= BACKUPS_OF_KEY {
            return None;
        }
        let backup = Arc::new(key);
        self.0.push(Arc::downgrade(&backup));
        Some(backup)
    }
}

impl EpochCoordinator {
    /// Comes before each question, with the role that the asker's key has in the directory now. An asker that has lost
    /// the right to a state loses that state. No old state is kept for anybody if it holds an erasure up.
    ///
    /// # Errors
    /// If a record cannot be read.
    pub fn admit(&self, asker: &mut Asker, role: Role) -> Result<(), CheckpointError> {
        asker.role = role;
        if role != Role::Replica && !(self.may_back_up(role) && asker.is_backing_up()) {
            asker.kept.clear();
            asker.fetched.clear();
            asker.backup = None;
        }
        let Some((_, newest)) = self.handover.newest() else { return Ok(()) };
        try_read(|| {
            asker.kept.retain(|seq, state| Some(*seq) >= self.handover.oldest() || !is_superseded(state, newest));
            asker.fetched.retain(|state| !is_superseded(state, newest));
        })
    }

    /// Releases the states on disk that this replica keeps only for the asker, because the space is needed.
    pub fn release_records(&self, asker: &mut Asker) {
        let oldest_needed = self.handover.oldest();
        asker.kept.retain(|seq, state| !state.map().is_stored() || Some(*seq) >= oldest_needed);
        asker.fetched.clear();
    }

    /// The answer to a survey by somebody who knows the chain up to `epoch`. Only a replica is told of states.
    pub fn survey(&self, asker: &mut Asker, epoch: Epoch, wants_states: bool) -> Answer {
        let (report, states) = self.handover.report(epoch, wants_states && asker.role == Role::Replica);
        asker.kept = states;
        if !wants_states {
            asker.fetched.clear();
        }
        Answer::Report(Box::new(report))
    }

    /// The answer to somebody who wants to back up a state that has the batch `at_least`.
    ///
    /// # Errors
    /// If a record cannot be read.
    pub fn vouch(&mut self, asker: &mut Asker, at_least: Seq) -> Result<Answer, CheckpointError> {
        if !self.may_back_up(asker.role) {
            return Ok(Answer::Withheld(Withheld::NotAllowed));
        }
        if asker.backup.is_none() {
            asker.backup = self.backups.begin(asker.transport_key);
        }
        if !asker.is_backing_up() {
            return Ok(Answer::Withheld(Withheld::Busy));
        }
        let (vouchers, states) = try_read(|| self.handover.vouch(at_least))?;
        asker.kept = states;
        Ok(Answer::Vouchers(vouchers))
    }

    /// Signs this replica's consent. `own` has each set of keys with which it could start, and `now_ms` is its clock,
    /// in milliseconds since 1970. The signature is given away only if the replica can listen at the successor's
    /// addresses and run its service, and after the [`trial`](Self::trial).
    ///
    /// # Errors
    /// Why the replica does not consent.
    pub fn consent(
        &self,
        successor: &Successor,
        own: &[ReplicaKeys],
        memory: Memory,
        now_ms: u64,
    ) -> Result<Endorsement, Objection> {
        self.handover.consent(successor, own, memory, now_ms)
    }

    fn may_back_up(&self, role: Role) -> bool {
        match role {
            Role::Saver => true,
            Role::Reader => self.policy.shows_all_to_readers,
            // A replica fetches without signatures. Faulty replicas would otherwise take all places for backups.
            Role::Replica | Role::Other => false,
        }
    }
}

#[cfg(test)]
mod tests;
