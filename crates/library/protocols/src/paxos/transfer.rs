//! Fetching a state, for a replica that lags by more than its peers remember of the order. [PAXOS-98 §3.3.2]
//!
//! Nobody lies, so one peer's word is enough for what its checkpoint is; the service checks the pieces all the same. It
//! keeps them through a crash, and whoever has the same checkpoint can send the rest.

use super::message::Hint;
use super::replica::{Out, Replica};
use super::rule::Rule;
use bytes::Bytes;
use synod_kernel::process::{KeyRange, Transfer as Progressed};
use synod_kernel::{Digest, ReplicaId, Seq, Target, Task};

/// Status intervals after which a peer that sent nothing is asked again.
const REPEAT_AFTER: u32 = 2;
/// Status intervals after which another one is asked, at first. Who was left may only have had a slow disk: that
/// doubles each time, until something is learned.
const LEAVE_AFTER: u32 = 8;
/// It doubles at most this often.
const DOUBLINGS_MAX: u32 = 6;

/// A transfer in progress.
#[derive(Clone, Debug, Hash)]
pub(super) struct Transfer {
    seq: Seq,
    root: Digest,
    /// Who is asked.
    from: ReplicaId,
    stage: Stage,
    /// Status intervals since a piece came last.
    idle: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Stage {
    /// The service gets ready, or checks a piece.
    Checking,
    /// A piece is asked for.
    Asking(KeyRange),
    /// Everything is there and is being made durable.
    Installing,
}

impl Replica {
    /// Whether the service's state is being replaced, so that nothing may be executed on the old one.
    pub(super) fn is_installing(&self) -> bool {
        self.transfer.as_ref().is_some_and(|transfer| transfer.stage == Stage::Installing)
    }

    /// Who has the newest checkpoint beyond what is known here.
    fn newest_checkpoint(&self) -> Option<(Seq, Digest, ReplicaId)> {
        let checkpoints = self.peers.iter().map(|(&id, peer)| (peer.progress.checkpoint, peer.progress.state, id));
        checkpoints.filter(|(seq, ..)| *seq > self.learned).max()
    }

    /// Fetches the newest state there is, unless one is being fetched.
    pub(super) fn start_transfer(&mut self, out: &mut Out) {
        let Some((seq, root, from)) = self.newest_checkpoint().filter(|_| self.transfer.is_none()) else { return };
        out.applied(Rule::StartTransfer);
        self.transfer = Some(Transfer { seq, root, from, stage: Stage::Checking, idle: 0 });
        out.assign(Task::BeginTransfer { seq, root });
    }

    /// The service says what is missing.
    pub(super) fn on_transfer_progress(&mut self, seq: Seq, progressed: Progressed, out: &mut Out) {
        let current = self.transfer.as_mut().filter(|transfer| transfer.seq == seq);
        let Some(transfer) = current.filter(|transfer| transfer.stage != Stage::Installing) else {
            return out.applied(Rule::IgnoreUnwanted);
        };
        match progressed {
            Progressed::Missing(missing) => {
                if let Some(range) = missing.into_iter().next() {
                    // Peers that send nothing may be of a release that does not know fingerprints.
                    let range = if self.left > 1 { range.without_base() } else { range };
                    transfer.stage = Stage::Asking(range.clone());
                    out.hint(Target::One(transfer.from), Hint::FetchChunk { seq, range });
                }
            }
            // It was reached without the state.
            Progressed::Complete if self.learned >= seq => {
                self.transfer = None;
                out.assign(Task::EndTransfer);
            }
            Progressed::Complete => {
                transfer.stage = Stage::Installing;
                let root = transfer.root;
                out.assign(Task::Install { seq, root });
            }
            Progressed::Refused => self.leave_peer(out),
        }
    }

    /// A piece from a peer.
    pub(super) fn on_chunk(&mut self, from: ReplicaId, seq: Seq, range: KeyRange, chunk: Option<Bytes>, out: &mut Out) {
        let is_wanted = |transfer: &&mut Transfer| {
            let is_asked = matches!(&transfer.stage, Stage::Asking(asked) if asked.as_answered() == range);
            is_asked && (transfer.from, transfer.seq) == (from, seq)
        };
        let Some(transfer) = self.transfer.as_mut().filter(is_wanted) else {
            return out.applied(Rule::IgnoreUnwanted);
        };
        let Some(chunk) = chunk else { return self.leave_peer(out) };
        (transfer.stage, transfer.idle) = (Stage::Checking, 0);
        out.assign(Task::StoreChunk { from, seq, root: transfer.root, range, chunk });
    }

    /// The peer has nothing more to give: begins again with the newest state there is by now, perhaps the same one from
    /// somebody else. What is here of it counts.
    fn leave_peer(&mut self, out: &mut Out) {
        out.applied(Rule::LeavePeer);
        if let Some(transfer) = self.transfer.take() {
            self.peers.remove(&transfer.from);
            if self.newest_checkpoint().is_none() {
                out.assign(Task::EndTransfer);
            }
        }
        self.start_transfer(out);
    }

    /// A status interval has passed.
    pub(super) fn watch_transfer(&mut self, out: &mut Out) {
        let learned = self.learned;
        let Some(transfer) = self.transfer.as_mut().filter(|transfer| transfer.stage != Stage::Installing) else {
            return;
        };
        if learned >= transfer.seq {
            self.transfer = None;
            return out.assign(Task::EndTransfer);
        }
        transfer.idle += 1;
        match &transfer.stage {
            Stage::Asking(_) if transfer.idle > LEAVE_AFTER << self.left.min(DOUBLINGS_MAX) => {
                self.left = self.left.saturating_add(1);
                self.leave_peer(out);
            }
            Stage::Asking(range) if transfer.idle.is_multiple_of(REPEAT_AFTER) => {
                out.hint(Target::One(transfer.from), Hint::FetchChunk { seq: transfer.seq, range: range.clone() });
            }
            Stage::Asking(_) | Stage::Checking | Stage::Installing => {}
        }
    }

    /// The fetched state is ours, durably.
    pub(super) fn on_installed(&mut self, seq: Seq, state: Digest, out: &mut Out) {
        if self.transfer.take().is_none() {
            return out.applied(Rule::IgnoreUnwanted);
        }
        out.applied(Rule::FinishTransfer);
        (self.learned, self.executed) = (seq, seq);
        self.note_checkpoint(seq, state, out);
        // It may hold the outcome of requests that wait here.
        self.requests.recall_all(out);
        self.execute_ready(out);
    }

    /// A peer wants a piece of a checkpoint. One at a time is read for it; it repeats a question that is left out.
    pub(super) fn on_fetch_chunk(&mut self, from: ReplicaId, seq: Seq, range: KeyRange, out: &mut Out) {
        match self.reading.insert(from) {
            true => out.assign(Task::ReadChunk { to: from, seq, range }),
            false => out.applied(Rule::IgnoreUnwanted),
        }
    }

    /// The service read it, if it has that checkpoint.
    pub(super) fn on_chunk_read(
        &mut self,
        to: ReplicaId,
        seq: Seq,
        range: KeyRange,
        chunk: Option<Bytes>,
        out: &mut Out,
    ) {
        self.reading.remove(&to);
        if chunk.is_some() {
            self.served.insert(to, 0);
        }
        out.hint(Target::One(to), Hint::Chunk { seq, range: range.as_answered(), chunk });
    }
}
