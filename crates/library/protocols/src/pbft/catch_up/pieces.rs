//! Pieces of state for peers that fetch one.
//!
//! A peer gets a few whole states at once, a few more in each hour, and as many bytes as are ordered, because the state
//! changes while it is fetched. Within that [allowance](Allowance), the [load](throttle) decides how fast it gets them.
//! The newest piece that a peer has to wait for is kept, and read in a later interval.
//!
//! A checkpoint that a peer fetches is kept for it while it goes on fetching, however long that takes. Only one
//! is kept for each peer, and a replica whose disk is full gives it up.

mod throttle;

use crate::decisions::weight;
use crate::pbft::message::Hint;
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::Rule;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::allowance::{Allowance, Rate, Rationed, UsedUp};
use synod_kernel::process::KeyRange;
use synod_kernel::{Batch, Membership, ReplicaId, Seq, Target, Task};
use throttle::Throttle;

/// Status intervals after which a checkpoint is not kept any more for a peer that did not read of it: ten seconds, with
/// the default interval, because a piece may take eight to get there before the peer asks for the next.
const IDLE_MAX: u32 = 40;
/// What a piece of state costs at least, because it takes a turn of the service however small it is.
const PIECE_BYTES_MIN: usize = 4096;

/// The answer to a peer's question for a range of the checkpoint at `seq`.
pub(crate) struct Piece {
    pub(crate) seq: Seq,
    pub(crate) range: KeyRange,
    /// None if that checkpoint is not here.
    pub(crate) chunk: Option<Bytes>,
    /// The size of that checkpoint.
    pub(crate) state_bytes: usize,
    /// The size of a full piece.
    pub(crate) full_bytes: usize,
}

/// What each peer was given, and what it waits for.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Pieces {
    /// How many peers there are.
    others: usize,
    throttle: Throttle,
    /// The allowances that are not whole, each with the rate for the state that its peer has read last.
    allowances: BTreeMap<ReplicaId, (Allowance, Rate)>,
    /// For whom a piece of state is being read: one for each peer.
    reading: BTreeSet<ReplicaId>,
    /// The newest piece that each peer waits for.
    wanted: BTreeMap<ReplicaId, (Seq, KeyRange)>,
    /// The peers for which a checkpoint is kept, each with the status intervals since it last read from that
    /// checkpoint.
    served: BTreeMap<ReplicaId, u32>,
}

impl Pieces {
    /// Nobody has fetched anything yet, in a cluster of these members.
    pub(crate) fn new(members: &Membership) -> Self {
        Self {
            others: usize::from(members.size() - 1).max(1),
            throttle: Throttle::default(),
            allowances: BTreeMap::new(),
            reading: BTreeSet::new(),
            wanted: BTreeMap::new(),
            served: BTreeMap::new(),
        }
    }

    /// A batch was ordered. The cluster is busier for it, and the state has changed by about its size.
    pub(crate) fn note_batch(&mut self, batch: &Batch) {
        let bytes = weight(batch);
        self.throttle.note_batch(bytes);
        for (allowance, rate) in self.allowances.values_mut() {
            allowance.pass_time(rate.time_for(bytes));
        }
    }

    /// Allowances are whole again, and the cluster counts as idle.
    pub(crate) fn forget_spent(&mut self) {
        self.allowances.clear();
        self.throttle = Throttle::default();
    }

    /// The peers that have to wait for their next piece because of their allowances.
    pub(super) fn used_up(&self) -> impl Iterator<Item = UsedUp> {
        let allowances = self.allowances.iter();
        allowances.filter_map(|(peer, (allowance, rate))| UsedUp::after(*peer, Rationed::State, allowance.wait(*rate)))
    }

    /// Whether another piece may be read for a peer now.
    fn allows(&self, peer: ReplicaId) -> bool {
        let has_allowance = self.allowances.get(&peer).is_none_or(|(allowance, rate)| allowance.is_left(*rate));
        has_allowance && !self.reading.contains(&peer) && self.throttle.allows(peer, self.others)
    }

    /// Gives a peer a piece, or tells it that there is none, and charges that to it.
    fn send(&mut self, peer: ReplicaId, piece: Piece, out: &mut Out) {
        let Piece { seq, range, chunk, state_bytes, full_bytes } = piece;
        // The answer repeats the ends of the range, which the peer has chosen.
        let ends = range.from().len() + range.to().map_or(0, Bytes::len);
        let length = ends + chunk.as_ref().map_or(0, Bytes::len);
        // A piece that was compared with fingerprints may take the service as long as a full one.
        let compared = if range.has_base() { full_bytes.min(state_bytes) } else { 0 };
        let cost = length.max(compared).max(PIECE_BYTES_MIN);
        self.throttle.charge(peer, cost);
        let (allowance, rate) = self.allowances.entry(peer).or_insert((Allowance::default(), Rate::ANSWERS));
        if chunk.is_some() {
            *rate = Rate::of_state(state_bytes);
        }
        allowance.charge(*rate, cost);
        out.hint(Target::One(peer), Hint::Chunk { seq, range: range.as_answered(), chunk });
    }

    /// A status interval has passed: keeps no checkpoint for peers that stopped reading it.
    fn release_checkpoints(&mut self, out: &mut Out) {
        for (&peer, idle) in &mut self.served {
            *idle += 1;
            if *idle > IDLE_MAX {
                out.assign(Task::Release { to: peer });
            }
        }
        self.served.retain(|_, idle| *idle <= IDLE_MAX);
    }
}

impl Replica {
    /// A status interval has passed, so the peers that wait for a piece may get it.
    pub(super) fn renew_pieces(&mut self, out: &mut Out) {
        let pieces = &mut self.pieces;
        for (allowance, _) in pieces.allowances.values_mut() {
            allowance.pass_time(self.config.status_interval());
        }
        pieces.allowances.retain(|_, (allowance, _)| !allowance.is_whole());
        pieces.throttle = pieces.throttle.next();
        pieces.release_checkpoints(out);
        let waiting: Vec<ReplicaId> = pieces.wanted.keys().copied().collect();
        for peer in waiting {
            self.read_wanted(peer, out);
        }
    }

    /// A peer wants a piece of a checkpoint.
    pub(crate) fn on_fetch_chunk(&mut self, from: ReplicaId, seq: Seq, range: KeyRange, out: &mut Out) {
        self.pieces.wanted.insert(from, (seq, range));
        self.read_wanted(from, out);
    }

    /// Has the service read what a peer waits for, one piece at a time: the service has other things to do.
    fn read_wanted(&mut self, peer: ReplicaId, out: &mut Out) {
        if !self.pieces.allows(peer) {
            out.applied(Rule::DeferHelp);
            return;
        }
        let Some((seq, range)) = self.pieces.wanted.remove(&peer) else { return };
        // The service cannot have such a checkpoint. The peer is told so, and turns to others without waiting for its
        // timer.
        if seq > self.execution.executed() || !self.config.is_checkpoint(seq) {
            self.pieces.send(peer, Piece { seq, range, chunk: None, state_bytes: 0, full_bytes: 0 }, out);
            return;
        }
        self.pieces.reading.insert(peer);
        out.assign(Task::ReadChunk { to: peer, seq, range });
    }

    /// The service read a piece for a peer, if it has that checkpoint.
    pub(crate) fn on_chunk_read(&mut self, to: ReplicaId, piece: Piece, out: &mut Out) {
        self.pieces.reading.remove(&to);
        if piece.chunk.is_some() {
            // The service keeps the checkpoint for this peer, and has to be told when the peer has stopped reading.
            self.pieces.served.insert(to, 0);
        }
        self.pieces.send(to, piece, out);
        // The peer may have asked for another piece while this one was being read.
        if self.pieces.wanted.contains_key(&to) {
            self.read_wanted(to, out);
        }
    }
}

#[cfg(test)]
mod tests;
