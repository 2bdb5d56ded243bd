//! One service behind several cores of the same replica.
//!
//! A service executes each batch once, in order. Twins ask for it twice, and a core that forgot everything asks from
//! the beginning. So the completions of the service are remembered here, and given to every core that asks later. A
//! task that contradicts what the service did, as when the copies of a replica see different histories, is never
//! answered: that copy executes nothing more, but goes on voting.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;
use synod_kernel::process::{KeyRange, Transfer};
use synod_kernel::{Completion, Digest, ReplicaId, RequestKey, Seq, Task};

/// Completions remembered of each kind, at most. The oldest are dropped first, and a core that needs one of them is
/// stuck.
const REMEMBERED_MAX: usize = 4096;

/// The number of a core behind one replica.
pub(crate) type Copy = u64;

/// How a task is handled.
pub(crate) enum Asked {
    /// The service has to perform it.
    Pass(Task),
    /// It was performed before, with this completion.
    Known(Completion),
    /// It is being performed, or never will be.
    Nothing,
}

/// What the service of a replica did, and what it is doing.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Service {
    /// The last batch that it got, or the sequence number of the state that it got.
    at: Seq,
    /// Batches by digest, with their completions.
    executed: BTreeMap<Seq, (Digest, Option<Completion>)>,
    /// The batches after `at` that it has executed speculatively.
    ahead: VecDeque<Digest>,
    /// For each batch that it has yet to report, the core that has asked if it is a speculative one.
    speculators: VecDeque<Option<Copy>>,
    /// Sealed states, with their completions once they are known.
    sealed: BTreeMap<Seq, Option<Completion>>,
    /// The core that fetches a state, and which.
    fetching: Option<(Copy, Seq)>,
    /// Which core waits for which completion.
    waiting: Vec<(Awaited, Copy)>,
}

/// What a completion is about.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Awaited {
    Batch(Seq),
    Checkpoint(Seq),
    Request(RequestKey),
    Piece(ReplicaId, Seq, KeyRange),
    Begun(Seq),
    Stored(ReplicaId, Seq, KeyRange),
    Installed(Seq),
}

impl Service {
    /// A core gives the service a task.
    pub(crate) fn ask(&mut self, who: Copy, task: Task) -> Asked {
        match task {
            Task::Execute { seq, ref batch } => {
                let digest = batch.digest();
                if seq == self.at.plus(1) {
                    self.at = seq;
                    if self.ahead.pop_front() != Some(digest) {
                        self.ahead.clear();
                    }
                    self.speculators.push_back(None);
                    remember(&mut self.executed, seq, (digest, None));
                    return self.pass(who, Awaited::Batch(seq), task);
                }
                match self.executed.get(&seq) {
                    Some((known, Some(completion))) if *known == digest => Asked::Known(completion.clone()),
                    Some((known, None)) if *known == digest => self.wait(who, Awaited::Batch(seq)),
                    Some(_) | None => Asked::Nothing,
                }
            }
            Task::Speculate { seq, ref batch, .. }
                if self.at < seq && seq <= self.at.plus(self.ahead.len() as u64 + 1) =>
            {
                while self.at.plus(self.ahead.len() as u64) >= seq {
                    self.ahead.pop_back();
                }
                self.ahead.push_back(batch.digest());
                self.speculators.push_back(Some(who));
                Asked::Pass(task)
            }
            Task::Seal { seq } if seq == self.at && !self.sealed.contains_key(&seq) => {
                remember(&mut self.sealed, seq, None);
                Asked::Pass(task)
            }
            Task::Checkpoint { seq } => match self.sealed.get(&seq) {
                Some(Some(completion)) => Asked::Known(completion.clone()),
                Some(None) if self.waiting.iter().any(|(awaited, _)| *awaited == Awaited::Checkpoint(seq)) => {
                    self.wait(who, Awaited::Checkpoint(seq))
                }
                Some(None) => self.pass(who, Awaited::Checkpoint(seq), task),
                None => Asked::Nothing,
            },
            Task::Recall { ref request } => self.pass(who, Awaited::Request(request.key()), task),
            Task::ReadChunk { to, seq, ref range } => {
                let awaited = Awaited::Piece(to, seq, range.clone());
                self.pass(who, awaited, task)
            }
            Task::BeginTransfer { .. } | Task::StoreChunk { .. } | Task::Install { .. } | Task::EndTransfer => {
                self.ask_state(who, task)
            }
            // These are dropped, because the other core may still need what they would remove.
            Task::Speculate { .. }
            | Task::Seal { .. }
            | Task::Discard { .. }
            | Task::Release { .. }
            | Task::Rollback { .. } => Asked::Nothing,
        }
    }

    /// Tasks about a state transfer. One core at a time may fetch a state, and the service may already have it.
    fn ask_state(&mut self, who: Copy, task: Task) -> Asked {
        match task {
            Task::BeginTransfer { seq, .. } if seq <= self.at => {
                Asked::Known(Completion::TransferBegun { seq, transfer: Transfer::Complete })
            }
            Task::BeginTransfer { seq, .. } => {
                self.fetching = Some((who, seq));
                self.pass(who, Awaited::Begun(seq), task)
            }
            Task::StoreChunk { from, seq, ref range, .. } if self.fetching == Some((who, seq)) => {
                let awaited = Awaited::Stored(from, seq, range.clone());
                self.pass(who, awaited, task)
            }
            Task::Install { seq, root } if seq <= self.at => Asked::Known(Completion::Installed { seq, state: root }),
            Task::Install { seq, .. } if self.fetching == Some((who, seq)) => {
                self.fetching = None;
                self.at = seq;
                self.ahead.clear();
                self.sealed.retain(|_, completion| completion.is_some());
                self.pass(who, Awaited::Installed(seq), task)
            }
            Task::EndTransfer if self.fetching.is_some_and(|(fetching, _)| fetching == who) => {
                self.fetching = None;
                Asked::Pass(task)
            }
            _ => Asked::Nothing,
        }
    }

    fn pass(&mut self, who: Copy, awaited: Awaited, task: Task) -> Asked {
        self.waiting.push((awaited, who));
        Asked::Pass(task)
    }

    fn wait(&mut self, who: Copy, awaited: Awaited) -> Asked {
        self.waiting.push((awaited, who));
        Asked::Nothing
    }

    /// The cores that waited for this completion.
    pub(crate) fn complete(&mut self, completion: &Completion) -> Vec<Copy> {
        let awaited = match completion {
            Completion::Executed { seq, .. } => {
                if let Some(Some(who)) = self.speculators.pop_front() {
                    return Vec::from([who]);
                }
                if let Some((_, known)) = self.executed.get_mut(seq) {
                    *known = Some(completion.clone());
                }
                Awaited::Batch(*seq)
            }
            Completion::CheckpointTaken { seq, .. } => {
                if let Some(known) = self.sealed.get_mut(seq) {
                    *known = Some(completion.clone());
                }
                Awaited::Checkpoint(*seq)
            }
            Completion::Recalled { request, .. } => Awaited::Request(request.key()),
            Completion::ChunkRead { to, seq, range, .. } => Awaited::Piece(*to, *seq, range.clone()),
            Completion::TransferBegun { seq, .. } => Awaited::Begun(*seq),
            Completion::ChunkStored { from, seq, range, .. } => Awaited::Stored(*from, *seq, range.clone()),
            Completion::Installed { seq, .. } => Awaited::Installed(*seq),
            Completion::RolledBack { .. } => return Vec::new(),
        };
        let serves_all = matches!(awaited, Awaited::Batch(_) | Awaited::Checkpoint(_));
        let mut served = Vec::new();
        self.waiting.retain(|(other, who)| {
            let is_served = *other == awaited && (serves_all || served.is_empty());
            if is_served {
                served.push(*who);
            }
            !is_served
        });
        served
    }
}

fn remember<T>(kept: &mut BTreeMap<Seq, T>, seq: Seq, thing: T) {
    if kept.len() >= REMEMBERED_MAX {
        kept.pop_first();
    }
    kept.insert(seq, thing);
}
