//! Fetching a state that a strong quorum vouches for, piece by piece, from peers that need not be believed.
//! [PBFT-TOCS02]
//!
//! Several peers are asked at once: all of them for the first piece, and then each for a range of keys of its own. Each
//! piece proves itself against the certified root; a peer that sends a bad one is not asked again, and one that sends
//! none, or nothing in time, is not asked for a while. A piece that comes late is as good as any, and its sender gets
//! more time for the next. What is missing is known to the service, which keeps pieces through a crash. The state
//! becomes ours only when it is complete and durable.
//!
//! At first only those are asked who signed for the state, because they had it. If it is not here after a while,
//! everybody is: the signers may have lost it, or be faulty, and others have come to it since.
//!
//! The others go on meanwhile, and their next checkpoints are not chased: a transfer ends with the state it was started
//! for, unless so few peers still have that one that all of them may be faulty. Whoever is slow still has it.

use crate::pbft::message::{CHUNK_MAX, Hint};
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::{Rule, Timer};
use crate::pbft::speculation::answer::Speculation;
use crate::pbft::statement::Checkpoint;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use bytes::Bytes;
use core::cmp::Reverse;
use synod_kernel::process::{KeyRange, Transfer as Progressed};
use synod_kernel::{Certificate, Digest, ReplicaId, Seq, Target, Task};

/// Pieces of one peer that the service has not looked at yet, at most, while that peer is asked for another.
pub(crate) const CHECKING_MAX: usize = 2;

/// How often the time that a peer has for a piece is doubled, at most, because its pieces came late.
const DOUBLINGS_MAX: u32 = 3;

/// How often in a row a peer may send nothing in time before it counts as one that does not have the state. Behind a
/// slow link all of them are late with their first pieces, and to begin anew would make them late again.
const SILENT_MAX: u32 = 8;

/// After so many timeouts without a first piece, a peer is asked without fingerprints: it may be of a release that does
/// not know them.
const IGNORED_MAX: u32 = 3;

/// How many transfer timeouts pass, at most, before a peer that never had the state is asked again.
const ROUNDS_MAX: u32 = 8;

/// Why a peer is of no use now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Failure {
    /// It sent nothing in time.
    Silent,
    /// It says that it does not have the state.
    Empty,
}

/// The transfer in progress, if there is one.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct StateTransfer {
    current: Option<Transfer>,
    /// Transfers for which the service was asked to get ready, and has not said that it is.
    beginning: usize,
}

impl StateTransfer {
    /// Whether a state is being fetched.
    pub(crate) fn is_in_progress(&self) -> bool {
        self.current.is_some()
    }
}

#[derive(Clone, Debug, Hash)]
struct Transfer {
    certificate: Certificate<Checkpoint>,
    stage: Stage,
    own_state: OwnState,
    /// Who may have the state: its signers, and later everybody.
    holders: BTreeSet<ReplicaId>,
    /// What is missing, as the service said last.
    missing: Vec<KeyRange>,
    /// What each peer was asked for and has not sent: one piece each.
    asked: BTreeMap<ReplicaId, KeyRange>,
    /// Pieces that are with the service, and who sent them.
    checking: BTreeSet<(ReplicaId, KeyRange)>,
    /// Bytes of the last piece of each peer: who gave more is asked first.
    pace: BTreeMap<ReplicaId, usize>,
    /// Who sent a bad piece.
    refused: BTreeSet<ReplicaId>,
    /// Who had nothing, or took too long, and how many transfer timeouts pass before it is asked again.
    left: BTreeMap<ReplicaId, u32>,
    /// How often each was silent since its last piece, and [`SILENT_MAX`] for who had nothing: whoever failed least is
    /// asked first, so that everybody's turn comes.
    failures: BTreeMap<ReplicaId, u32>,
    /// What was asked of each peer last that did not come in time.
    overdue: BTreeMap<ReplicaId, KeyRange>,
    /// How often pieces of each peer came late.
    late: BTreeMap<ReplicaId, u32>,
    /// Who is asked without fingerprints.
    plain: BTreeSet<ReplicaId>,
}

/// What is known of our own state while another one is fetched.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum OwnState {
    /// It is older than the others': execution goes on.
    Behind,
    /// A strong quorum had another one after the same batch: nothing is executed on top of it.
    Wrong,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Stage {
    /// The service gets ready.
    Beginning,
    /// Pieces come.
    Fetching,
    /// Everything is there and is being made durable.
    Installing,
}

impl Transfer {
    fn seq(&self) -> Seq {
        self.certificate.statement().seq
    }

    /// The holders besides us that sent nothing bad.
    fn sources(&self, own: ReplicaId) -> impl Iterator<Item = ReplicaId> + '_ {
        self.holders.iter().copied().filter(move |id| *id != own && !self.refused.contains(id))
    }

    /// Who may be asked for one more piece: who failed least first, then who gave most, then from us on in a circle.
    fn idle(&self, own: ReplicaId) -> Vec<ReplicaId> {
        let checking = |id: ReplicaId| self.checking.iter().filter(|(from, _)| *from == id).count();
        let is_idle = |id: &ReplicaId| {
            !self.left.contains_key(id) && !self.asked.contains_key(id) && checking(*id) < CHECKING_MAX
        };
        let mut idle: Vec<ReplicaId> = self.sources(own).filter(is_idle).collect();
        idle.sort_by_key(|id| {
            let failures = self.failures.get(id).copied().unwrap_or_default();
            (failures, Reverse(self.pace.get(id).copied().unwrap_or_default()), *id < own, *id)
        });
        idle
    }

    /// Whether no piece is here yet.
    fn has_nothing(&self) -> bool {
        self.missing.first().is_some_and(KeyRange::is_all)
    }

    /// A peer is of no use now. Who says again and again that it has nothing is asked less and less often.
    fn leave(&mut self, peer: ReplicaId, failure: Failure) {
        let failures = self.failures.entry(peer).or_default();
        let (silences, rounds) = match failure {
            Failure::Silent => (1, 1),
            Failure::Empty => (SILENT_MAX, (*failures / SILENT_MAX + 1).min(ROUNDS_MAX)),
        };
        *failures = failures.saturating_add(silences);
        if (IGNORED_MAX..SILENT_MAX).contains(failures) && !self.pace.contains_key(&peer) {
            self.plain.insert(peer);
        }
        self.left.insert(peer, rounds);
    }

    /// Whether so few signers seem to have the state still that all of them may be faulty.
    fn is_forsaken(&self, own: ReplicaId, tolerated: u16) -> bool {
        let has_it = |id: &ReplicaId| self.failures.get(id).is_none_or(|failures| *failures < SILENT_MAX);
        let signers = self.sources(own).filter(|id| self.certificate.has_signer(*id));
        signers.filter(has_it).count() <= usize::from(tolerated)
    }

    /// What to ask a peer for: the first missing range that nobody was asked for. While nothing is here, all peers are
    /// asked for the beginning: whoever gave a piece of a state keeps that state for us, and otherwise the only one
    /// that does might be faulty.
    fn wanted(&self, peer: ReplicaId) -> Option<KeyRange> {
        if self.has_nothing() {
            let gave = self.checking.iter().any(|(from, _)| *from == peer);
            return self.missing.first().filter(|_| !gave).cloned();
        }
        let is_in_flight = |range: &KeyRange| {
            // The service may have cut it short meanwhile. A piece reaches as far as it does, from where it starts.
            let mut asked = self.asked.values().chain(self.checking.iter().map(|(_, checked)| checked));
            asked.any(|asked| asked.from() == range.from())
        };
        self.missing.iter().find(|range| !is_in_flight(range)).cloned()
    }
}

impl Replica {
    /// Whether the service's state is being replaced, so that nothing may be executed on the old one.
    pub(crate) fn is_reinstalling(&self) -> bool {
        let is_replaced =
            |transfer: &Transfer| transfer.stage == Stage::Installing || transfer.own_state == OwnState::Wrong;
        self.transfer.current.as_ref().is_some_and(is_replaced)
    }

    /// Starts to fetch the state that this certificate proves, in place of an older one. Once our own is known to be
    /// wrong, it stays so until another one is installed.
    fn start_transfer(&mut self, certificate: Certificate<Checkpoint>, mut own_state: OwnState, out: &mut Out) {
        let Checkpoint { seq, state: root } = *certificate.statement();
        let mut refused = BTreeSet::new();
        if let Some(transfer) = &mut self.transfer.current {
            if transfer.stage == Stage::Installing {
                return;
            }
            own_state = own_state.max(transfer.own_state);
            transfer.own_state = own_state;
            if transfer.seq() >= seq {
                return;
            }
            refused = core::mem::take(&mut transfer.refused);
            self.stop_asking(out);
        }
        if certificate.signers().all(|id| id == self.config.id()) {
            // A cluster of one has nobody to ask.
            return;
        }
        out.applied(Rule::StartTransfer);
        self.transfer.current = Some(Transfer {
            holders: certificate.signers().collect(),
            certificate,
            stage: Stage::Beginning,
            own_state,
            missing: Vec::new(),
            asked: BTreeMap::new(),
            checking: BTreeSet::new(),
            pace: BTreeMap::new(),
            refused,
            left: BTreeMap::new(),
            failures: BTreeMap::new(),
            overdue: BTreeMap::new(),
            late: BTreeMap::new(),
            plain: BTreeSet::new(),
        });
        self.transfer.beginning += 1;
        out.assign(Task::BeginTransfer { seq, root });
    }

    /// A strong quorum has another state than this replica: fetches theirs.
    pub(crate) fn replace_wrong_state(&mut self, certificate: Certificate<Checkpoint>, out: &mut Out) {
        self.start_transfer(certificate, OwnState::Wrong, out);
    }

    /// This replica is stuck: fetches the state at the highest proved checkpoint, if that is ahead and no transfer is
    /// in progress. What is being fetched is not given up because it is no longer new.
    pub(crate) fn fetch_target(&mut self, out: &mut Out) {
        let ordered = self.execution.ordered();
        let target = self.checkpoints.target().filter(|target| target.statement().seq > ordered).cloned();
        if let Some(target) = target.filter(|_| !self.transfer.is_in_progress()) {
            self.start_transfer(target, OwnState::Behind, out);
        }
    }

    /// The state was reached without it: the transfer is needed no more. True if so.
    pub(crate) fn abandon_transfer(&mut self, out: &mut Out) -> bool {
        let ordered = self.execution.ordered();
        let is_moot = |transfer: &Transfer| {
            let is_replaceable = transfer.stage != Stage::Installing && transfer.own_state == OwnState::Behind;
            is_replaceable && ordered >= transfer.seq()
        };
        let is_moot = self.transfer.current.as_ref().is_some_and(is_moot);
        if is_moot {
            self.stop_asking(out);
            self.transfer.current = None;
            out.assign(Task::EndTransfer);
        }
        is_moot
    }

    fn stop_asking(&mut self, out: &mut Out) {
        let Some(transfer) = &mut self.transfer.current else { return };
        let seq = transfer.seq();
        for peer in core::mem::take(&mut transfer.asked).into_keys() {
            out.disarm(Timer::Piece(seq, peer));
        }
        out.disarm(Timer::Transfer(seq));
    }

    /// Asks everybody who is idle for a piece that nobody was asked for.
    fn ask_peers(&mut self, out: &mut Out) {
        let own = self.config.id();
        let Some(transfer) = self.transfer.current.as_mut().filter(|transfer| transfer.stage == Stage::Fetching) else {
            return;
        };
        let seq = transfer.seq();
        for peer in transfer.idle(own) {
            let Some(range) = transfer.wanted(peer) else { continue };
            let range = if transfer.plain.contains(&peer) { range.without_base() } else { range };
            transfer.asked.insert(peer, range.as_answered());
            out.hint(Target::One(peer), Hint::FetchChunk { seq, range });
            let doublings = transfer.late.get(&peer).copied().unwrap_or_default();
            out.arm(Timer::Piece(seq, peer), self.config.transfer_timeout() * 2_u32.pow(doublings));
        }
    }

    /// A peer was left. If all that still have the state may be faulty, a newer one is fetched instead.
    fn leave_peer(&mut self, out: &mut Out) {
        out.applied(Rule::LeavePeer);
        if self.abandon_transfer(out) || self.fetch_newer(out) {
            return;
        }
        self.ask_peers(out);
    }

    /// Fetches a newer state if there is one, and too few peers have this one. True if so.
    fn fetch_newer(&mut self, out: &mut Out) -> bool {
        let Some(transfer) = &self.transfer.current else { return false };
        let is_forsaken = transfer.is_forsaken(self.config.id(), self.config.membership().tolerated());
        let newer = self.checkpoints.target().filter(|target| is_forsaken && target.statement().seq > transfer.seq());
        let Some(certificate) = newer.cloned() else { return false };
        self.start_transfer(certificate, OwnState::Behind, out);
        true
    }

    /// The service is ready for pieces.
    pub(crate) fn on_transfer_begun(&mut self, seq: Seq, progressed: Progressed, out: &mut Out) {
        // Completions come in the order of their tasks: only the last one is about the transfer that is in progress.
        self.transfer.beginning = self.transfer.beginning.saturating_sub(1);
        let is_last = self.transfer.beginning == 0;
        let begun = self.transfer.current.as_mut().filter(|transfer| is_last && transfer.seq() == seq);
        match begun.filter(|transfer| transfer.stage == Stage::Beginning) {
            Some(transfer) => {
                transfer.stage = Stage::Fetching;
                out.arm(Timer::Transfer(seq), self.config.transfer_timeout());
                self.note_missing(progressed, out);
            }
            None => out.applied(Rule::IgnoreUnwanted),
        }
    }

    /// A piece from a peer.
    pub(crate) fn on_chunk(&mut self, from: ReplicaId, seq: Seq, range: KeyRange, chunk: Option<Bytes>, out: &mut Out) {
        let is_fetching = |transfer: &&mut Transfer| transfer.seq() == seq && transfer.stage == Stage::Fetching;
        let Some(transfer) = self.transfer.current.as_mut().filter(is_fetching) else {
            return out.applied(Rule::IgnoreUnwanted);
        };
        if range.has_base() {
            transfer.plain.remove(&from);
        }
        if transfer.asked.get(&from) == Some(&range) {
            transfer.asked.remove(&from);
            out.disarm(Timer::Piece(seq, from));
        } else if transfer.overdue.get(&from) == Some(&range) {
            out.applied(Rule::TakeLatePiece);
            transfer.left.remove(&from);
            let late = transfer.late.entry(from).or_default();
            *late = (*late + 1).min(DOUBLINGS_MAX);
        } else {
            return out.applied(Rule::IgnoreUnwanted);
        }
        transfer.overdue.remove(&from);
        match chunk {
            Some(chunk) => {
                // The length of a delta says nothing about how much it brings.
                transfer.pace.insert(from, if range.has_base() { CHUNK_MAX } else { chunk.len() });
                transfer.failures.remove(&from);
                // Everybody was asked for the first piece, and one is enough.
                if !range.is_all() || transfer.has_nothing() {
                    transfer.checking.insert((from, range.clone()));
                    let root = transfer.certificate.statement().state;
                    out.assign(Task::StoreChunk { from, seq, root, range, chunk });
                }
                self.ask_peers(out);
            }
            None => {
                transfer.leave(from, Failure::Empty);
                self.leave_peer(out);
            }
        }
    }

    /// The service checked a piece.
    pub(crate) fn on_chunk_stored(
        &mut self,
        from: ReplicaId,
        seq: Seq,
        range: KeyRange,
        progressed: Progressed,
        out: &mut Out,
    ) {
        let transfer = self.transfer.current.as_mut().filter(|transfer| transfer.seq() == seq);
        let piece = (from, range);
        let is_expected = |transfer: &&mut Transfer| {
            // One that was being checked when the others turned out to be enough changes nothing.
            transfer.stage == Stage::Fetching && transfer.checking.contains(&piece)
        };
        let Some(transfer) = transfer.filter(is_expected) else { return out.applied(Rule::IgnoreUnwanted) };
        transfer.checking.remove(&piece);
        if progressed == Progressed::Refused {
            transfer.refused.insert(from);
            return self.leave_peer(out);
        }
        self.note_missing(progressed, out);
    }

    fn note_missing(&mut self, progressed: Progressed, out: &mut Out) {
        let Some(transfer) = &mut self.transfer.current else { return };
        match progressed {
            Progressed::Missing(missing) => {
                transfer.missing = missing;
                return self.ask_peers(out);
            }
            Progressed::Refused => return out.applied(Rule::IgnoreUnwanted),
            Progressed::Complete => {}
        }
        if self.abandon_transfer(out) {
            return self.execute_ready(out);
        }
        self.stop_asking(out);
        let Some(transfer) = &mut self.transfer.current else { return };
        transfer.stage = Stage::Installing;
        let Checkpoint { seq, state: root } = *transfer.certificate.statement();
        out.assign(Task::Install { seq, root });
    }

    /// The fetched state is ours, durably.
    pub(crate) fn on_installed(&mut self, seq: Seq, state: Digest, out: &mut Out) {
        let Some(transfer) = self.transfer.current.take() else { return out.applied(Rule::IgnoreUnwanted) };
        out.applied(Rule::FinishTransfer);
        self.execution.restart_after(seq);
        self.speculation = Speculation::default();
        self.checkpoints.restart_after(seq, state);
        self.recall_waiting(out);
        let newer = self.checkpoints.take_target();
        for certificate in [transfer.certificate].into_iter().chain(newer) {
            self.learn_stable(certificate, out);
        }
        self.execute_ready(out);
        self.ask_for_help(Target::Others, out);
    }

    /// A peer took too long for a piece.
    pub(crate) fn on_piece_timeout(&mut self, seq: Seq, peer: ReplicaId, out: &mut Out) {
        let transfer = self.transfer.current.as_mut().filter(|transfer| transfer.seq() == seq);
        let Some(transfer) = transfer.filter(|transfer| transfer.asked.contains_key(&peer)) else {
            return out.applied(Rule::IgnoreStaleTimer);
        };
        if let Some(range) = transfer.asked.remove(&peer) {
            transfer.overdue.insert(peer, range);
        }
        transfer.leave(peer, Failure::Silent);
        self.leave_peer(out);
    }

    /// Every so often the peers that were left are asked again, perhaps for a newer state: the pieces that come
    /// meanwhile may be from a faulty peer that sends them as slowly as it can. From then on everybody is asked, also
    /// who did not sign for this state.
    pub(crate) fn on_transfer_timeout(&mut self, seq: Seq, out: &mut Out) {
        let is_fetching = |transfer: &&Transfer| transfer.seq() == seq && transfer.stage == Stage::Fetching;
        if self.transfer.current.as_ref().filter(is_fetching).is_none() {
            return out.applied(Rule::IgnoreStaleTimer);
        }
        if self.abandon_transfer(out) || self.fetch_newer(out) {
            return;
        }
        if let Some(transfer) = &mut self.transfer.current {
            transfer.left.retain(|_, rounds| {
                *rounds -= 1;
                *rounds > 0
            });
            transfer.holders.extend(self.config.membership().replicas());
        }
        out.arm(Timer::Transfer(seq), self.config.transfer_timeout());
        self.ask_peers(out);
    }
}
