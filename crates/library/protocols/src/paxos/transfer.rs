//! Fetching a state, for a replica that lags by more than its peers remember of the order. [PAXOS-98 §3.3.2]
//!
//! Replicas do not lie, so the digest that one peer announces for its checkpoint is believed. The service still checks
//! each piece against that digest. It keeps the pieces through a crash, and any peer with the same checkpoint can send
//! the rest.

use super::message::Hint;
use super::replica::{Out, Replica};
use super::rule::Rule;
use bytes::Bytes;
use synod_kernel::process::{KeyRange, Transfer as Progressed};
use synod_kernel::{Digest, ReplicaId, Seq, Target, Task};

/// Status intervals after which a peer that sent nothing is asked again.
const REPEAT_AFTER: u32 = 2;
/// Status intervals after which another peer is asked, at first. The silent peer may only have a slow disk, so this
/// time doubles with each timeout, until this replica learns a value.
const LEAVE_AFTER: u32 = 8;
/// [`LEAVE_AFTER`] doubles at most this often.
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

impl Transfer {
    /// Whether this piece from this peer answers the open question.
    fn awaits(&self, from: ReplicaId, seq: Seq, range: &KeyRange) -> bool {
        let is_asked = matches!(&self.stage, Stage::Asking(asked) if asked.as_answered() == *range);
        is_asked && self.from == from && self.seq == seq
    }
}

impl Replica {
    /// Whether the service's state is being replaced, so that nothing may be executed on the old one.
    pub(super) fn is_installing(&self) -> bool {
        self.transfer.as_ref().is_some_and(|transfer| transfer.stage == Stage::Installing)
    }

    /// The newest checkpoint that a peer has announced beyond what was learned here, with its digest and that peer.
    fn newest_checkpoint(&self) -> Option<(Seq, Digest, ReplicaId)> {
        let checkpoints = self.peers.iter().map(|(&id, peer)| (peer.progress.checkpoint, peer.progress.state, id));
        checkpoints.filter(|(seq, ..)| *seq > self.learned).max()
    }

    /// Fetches the newest state there is, unless one is being fetched.
    pub(super) fn start_transfer(&mut self, out: &mut Out) {
        if self.transfer.is_some() {
            return;
        }
        let Some((seq, root, from)) = self.newest_checkpoint() else { return };
        out.applied(Rule::StartTransfer);
        self.transfer = Some(Transfer { seq, root, from, stage: Stage::Checking, idle: 0 });
        out.assign(Task::BeginTransfer { seq, root });
    }

    /// The service says what is missing.
    pub(super) fn on_transfer_progress(&mut self, seq: Seq, progressed: Progressed, out: &mut Out) {
        let transfer = match &mut self.transfer {
            Some(transfer) if transfer.seq == seq && transfer.stage != Stage::Installing => transfer,
            Some(_) | None => {
                out.applied(Rule::IgnoreUnwanted);
                return;
            }
        };
        match progressed {
            Progressed::Missing(missing) => {
                if let Some(range) = missing.into_iter().next() {
                    transfer.stage = Stage::Asking(range.clone());
                    out.hint(Target::One(transfer.from), Hint::FetchChunk { seq, range });
                }
            }
            // This replica has learned the slots meanwhile, and installing the state could take it back.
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
        let transfer = match &mut self.transfer {
            Some(transfer) if transfer.awaits(from, seq, &range) => transfer,
            Some(_) | None => {
                out.applied(Rule::IgnoreUnwanted);
                return;
            }
        };
        let Some(chunk) = chunk else {
            // The peer does not have this checkpoint any more.
            self.leave_peer(out);
            return;
        };
        transfer.stage = Stage::Checking;
        transfer.idle = 0;
        out.assign(Task::StoreChunk { from, seq, root: transfer.root, range, chunk });
    }

    /// Gives up on the current peer, and begins again with the newest checkpoint of the other peers. That may be the
    /// same checkpoint, whose pieces the service has kept.
    fn leave_peer(&mut self, out: &mut Out) {
        out.applied(Rule::LeavePeer);
        if let Some(transfer) = self.transfer.take() {
            // The peer is not chosen again until its next progress message.
            self.peers.remove(&transfer.from);
            if self.newest_checkpoint().is_none() {
                out.assign(Task::EndTransfer);
            }
        }
        self.start_transfer(out);
    }

    /// A status interval has passed: repeats the open question, or turns to another peer.
    pub(super) fn watch_transfer(&mut self, out: &mut Out) {
        let Some(transfer) = &mut self.transfer else { return };
        if transfer.stage == Stage::Installing {
            return;
        }
        if self.learned >= transfer.seq {
            // This replica has learned the slots meanwhile, so it no longer needs the state.
            self.transfer = None;
            out.assign(Task::EndTransfer);
            return;
        }
        transfer.idle += 1;
        let timeout = LEAVE_AFTER << self.transfer_timeouts.min(DOUBLINGS_MAX);
        match &transfer.stage {
            Stage::Asking(_) if transfer.idle > timeout => {
                self.transfer_timeouts = self.transfer_timeouts.saturating_add(1);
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
        if self.transfer.is_none() {
            out.applied(Rule::IgnoreUnwanted);
            return;
        }
        out.applied(Rule::FinishTransfer);
        self.transfer = None;
        self.learned = seq;
        self.executed = seq;
        self.advance_checkpoint(seq, state, out);
        // The new state may hold the outcomes of requests that wait here.
        self.requests.recall_all(out);
        self.execute_ready(out);
    }

    /// A peer wants a piece of a checkpoint.
    pub(super) fn on_fetch_chunk(&mut self, from: ReplicaId, seq: Seq, range: KeyRange, out: &mut Out) {
        // The service reads one piece at a time for each peer. The peer repeats a question that is ignored.
        if self.reading.contains(&from) {
            out.applied(Rule::IgnoreUnwanted);
            return;
        }
        self.reading.insert(from);
        out.assign(Task::ReadChunk { to: from, seq, range });
    }

    /// The service has read a piece for a peer. `chunk` is none if the service does not have that checkpoint.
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
            // The service now keeps the checkpoint for this peer, until `release_checkpoints` finds the peer idle.
            self.served.insert(to, 0);
        }
        out.hint(Target::One(to), Hint::Chunk { seq, range: range.as_answered(), chunk });
    }
}
