//! How much a replica does for peers that lag, and pieces of state for them.
//!
//! A few bytes from a peer can make this replica read and send megabytes. So every peer has a share for each status
//! interval, one for decisions, votes, batches and proofs, and one for pieces of state, which depends on the load. A
//! peer that has used one up waits for the next interval: the newest report of its progress and the newest piece it
//! asked for are kept, and answered then. So a faulty replica that asks without end costs no more than a correct one
//! that catches up.
//!
//! A checkpoint that a peer fetches is kept for it while it goes on fetching, however long that takes. Only one
//! is kept for each peer, and a replica whose disk is full gives it up.

mod throttle;

use crate::decisions::weight;
use crate::pbft::message::{Hint, Progress};
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::Rule;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::process::KeyRange;
use synod_kernel::{Batch, Digest, Encode, Membership, ReplicaId, Seq, Target, Task};
use throttle::Throttle;

/// Bytes for all peers together in one status interval. With the default interval that is 192 MiB a second, more than
/// a gigabit link carries; so honest replicas are never held up, and yet a replica cannot be made to send without end.
const SHARED_BYTES: usize = 48 << 20;
/// Bytes for one peer in one status interval, at least: with many replicas, several share the work of helping one.
const PEER_BYTES_MIN: usize = 2 << 20;
/// Status intervals after which a checkpoint is not kept any more for a peer that did not read of it: ten seconds, with
/// the default interval, because a piece may take eight to get there before the peer asks for the next.
const IDLE_MAX: u32 = 40;
/// What an answer costs at least, in bytes.
const ANSWER_BYTES: usize = 128;
/// What a piece of state costs at least, because it takes a turn of the service however small it is.
const PIECE_BYTES_MIN: usize = 4096;
/// What a piece that was compared with fingerprints costs at least. It may take the service as long as a full piece.
const COMPARED_BYTES_MIN: usize = 512 << 10;

/// What each peer was given, and what it waits for.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Help {
    /// How many peers there are.
    others: usize,
    /// Shares for pieces of state.
    throttle: Throttle,
    /// Bytes that each peer was given in this interval.
    spent: BTreeMap<ReplicaId, usize>,
    /// The newest progress report of each peer that used up its share.
    deferred_progress: BTreeMap<ReplicaId, Progress>,
    /// For whom a piece of state is being read: one for each peer.
    reading: BTreeSet<ReplicaId>,
    /// The newest piece that each peer waits for.
    wanted: BTreeMap<ReplicaId, (Seq, KeyRange)>,
    /// The peers for which a checkpoint is kept, each with the status intervals since it last read from that
    /// checkpoint.
    served: BTreeMap<ReplicaId, u32>,
}

impl Help {
    /// Nobody was helped yet, in a cluster of these members.
    pub(crate) fn new(members: &Membership) -> Self {
        Self {
            others: usize::from(members.size() - 1).max(1),
            throttle: Throttle::default(),
            spent: BTreeMap::new(),
            deferred_progress: BTreeMap::new(),
            reading: BTreeSet::new(),
            wanted: BTreeMap::new(),
            served: BTreeMap::new(),
        }
    }

    /// Whether a peer has something left of its share.
    pub(crate) fn has_share(&self, peer: ReplicaId) -> bool {
        let share = (SHARED_BYTES / self.others).max(PEER_BYTES_MIN);
        self.spent.get(&peer).is_none_or(|spent| *spent < share)
    }

    /// Takes the bytes of an answer from a peer's share. The last answer of an interval may exceed the share.
    pub(crate) fn charge(&mut self, peer: ReplicaId, bytes: usize) {
        *self.spent.entry(peer).or_default() += bytes + ANSWER_BYTES;
    }

    /// Sends a peer a hint, and charges it to the peer's share.
    pub(crate) fn send(&mut self, peer: ReplicaId, hint: Hint, out: &mut Out) {
        self.charge(peer, hint.to_bytes().len());
        out.hint(Target::One(peer), hint);
    }

    /// Gives a peer a piece of state out of its share, or tells it that there is none.
    fn send_piece(&mut self, peer: ReplicaId, seq: Seq, range: &KeyRange, chunk: Option<Bytes>, out: &mut Out) {
        let was_compared = range.has_base() && chunk.is_some();
        let least = if was_compared { COMPARED_BYTES_MIN } else { PIECE_BYTES_MIN };
        let length = chunk.as_ref().map_or(0, Bytes::len);
        self.throttle.charge(peer, length.max(least));
        out.hint(Target::One(peer), Hint::Chunk { seq, range: range.as_answered(), chunk });
    }

    /// Keeps a progress report for the next interval if its author has used up its share. Returns whether the report
    /// was deferred.
    pub(crate) fn defer(&mut self, peer: ReplicaId, progress: Progress, out: &mut Out) -> bool {
        if self.has_share(peer) {
            return false;
        }
        out.applied(Rule::DeferHelp);
        self.deferred_progress.insert(peer, progress);
        true
    }

    /// A batch was ordered. The busier the cluster is, the fewer pieces of state peers get.
    pub(crate) fn note_batch(&mut self, batch: &Batch) {
        self.throttle.note_batch(weight(batch));
    }

    /// Shares are whole again, and as in an idle cluster.
    pub(crate) fn forget_spent(&mut self) {
        self.spent.clear();
        self.throttle = Throttle::default();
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
    /// A new interval: shares are whole again, and whoever waits is answered.
    pub(crate) fn renew_shares(&mut self, out: &mut Out) {
        self.help.spent.clear();
        self.help.throttle = self.help.throttle.next();
        self.help.release_checkpoints(out);
        for (peer, progress) in core::mem::take(&mut self.help.deferred_progress) {
            self.on_progress(peer, progress, out);
        }
        let waiting: Vec<ReplicaId> = self.help.wanted.keys().copied().collect();
        for peer in waiting {
            self.read_wanted(peer, out);
        }
    }

    /// A peer asks for a batch or a round that it knows by its digest. It may lack the primary's proposal as well.
    pub(crate) fn on_fetch(&mut self, from: ReplicaId, digest: Digest, out: &mut Out) {
        if !self.help.has_share(from) {
            // The question need not be kept: the peer asks again, and asks others as well.
            out.applied(Rule::DeferHelp);
            return;
        }
        // The primary is not shown its own proposal.
        let is_backup = from != self.config.primary(self.view());
        if is_backup
            && let Some((_, slot)) = self.slots.range(..).rfind(|(_, slot)| slot.signed() == Some(digest))
            && let Some(proposal) = slot.shown_proposal()
        {
            self.help.send(from, proposal, out);
        }
        match self.batches.stored(digest) {
            Some(batch) => {
                self.help.charge(from, weight(batch));
                out.hint(Target::One(from), Hint::Body(batch.clone()));
            }
            None => out.applied(Rule::IgnoreUnwanted),
        }
    }

    /// A peer wants a piece of a checkpoint.
    pub(crate) fn on_fetch_chunk(&mut self, from: ReplicaId, seq: Seq, range: KeyRange, out: &mut Out) {
        self.help.wanted.insert(from, (seq, range));
        self.read_wanted(from, out);
    }

    /// Has the service read what a peer waits for, one piece at a time: the service has other things to do.
    fn read_wanted(&mut self, peer: ReplicaId, out: &mut Out) {
        if self.help.reading.contains(&peer) || !self.help.throttle.allows(peer, self.help.others) {
            out.applied(Rule::DeferHelp);
            return;
        }
        let Some((seq, range)) = self.help.wanted.remove(&peer) else { return };
        // The service cannot have such a checkpoint. The peer is told so, and turns to others without waiting for its
        // timer.
        if seq > self.execution.executed() || !self.config.is_checkpoint(seq) {
            self.help.send_piece(peer, seq, &range, None, out);
            return;
        }
        self.help.reading.insert(peer);
        out.assign(Task::ReadChunk { to: peer, seq, range });
    }

    /// The service read a piece for a peer, if it has that checkpoint.
    pub(crate) fn on_chunk_read(
        &mut self,
        to: ReplicaId,
        seq: Seq,
        range: KeyRange,
        chunk: Option<Bytes>,
        out: &mut Out,
    ) {
        self.help.reading.remove(&to);
        if chunk.is_some() {
            // The service keeps the checkpoint for this peer, and has to be told when the peer has stopped reading.
            self.help.served.insert(to, 0);
        }
        self.help.send_piece(to, seq, &range, chunk, out);
        // The peer may have asked for another piece while this one was being read.
        if self.help.wanted.contains_key(&to) {
            self.read_wanted(to, out);
        }
    }
}

#[cfg(test)]
mod tests;
