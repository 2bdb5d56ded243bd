//! Fetching a state that a strong quorum vouches for, piece by piece, from peers that need not be believed.
//! [PBFT-TOCS02]
//!
//! Several peers are asked at once, as the [`Scheduler`] decides. Each piece proves itself against the certified root.
//! What is missing is known to the service, which keeps pieces through a crash. The state becomes ours only when it is
//! complete and durable.
//!
//! At first only the signers of the state are asked, because they have had it. If the state is not here after a while,
//! all peers are asked: the signers may have lost it or be faulty, and others may have reached it since.
//!
//! The others go on meanwhile, and their next checkpoints are not chased. A transfer ends with the state that it was
//! started for, unless so few peers still have that state that all of them may be faulty. A peer that is merely slow
//! counts as having the state.

use crate::pbft::message::{CHUNK_MAX, Hint};
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::{Rule, Timer};
use crate::pbft::speculation::answer::Speculation;
use crate::pbft::statement::Checkpoint;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::process::{KeyRange, Transfer as TransferProgress};
use synod_kernel::scheduler::{Arrival, Scheduler};
use synod_kernel::{Certificate, Digest, ReplicaId, Seq, Target, Task};

/// The transfer in progress, if there is one.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct StateTransfer {
    current: Option<Transfer>,
    /// How many times the service was asked to get ready for a transfer, and has not yet said that it is ready.
    beginning: usize,
}

impl StateTransfer {
    /// Whether a state is being fetched.
    pub(crate) fn is_in_progress(&self) -> bool {
        self.current.is_some()
    }

    /// The transfer of the checkpoint at `seq`, if it is in progress and at this stage.
    fn at_stage(&mut self, seq: Seq, stage: Stage) -> Option<&mut Transfer> {
        let transfer = self.current.as_mut()?;
        if transfer.seq() == seq && transfer.stage == stage { Some(transfer) } else { None }
    }
}

#[derive(Clone, Debug, Hash)]
struct Transfer {
    certificate: Certificate<Checkpoint>,
    stage: Stage,
    own_state: OwnState,
    /// Chooses whom to ask: first the signers of the state, and later everybody.
    scheduler: Scheduler<ReplicaId>,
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

    /// Whether so few signers seem to have the state still that all of them may be faulty.
    fn may_lack_correct_holder(&self, tolerated: u16) -> bool {
        let holders = self.scheduler.holders().filter(|id| self.certificate.has_signer(**id)).count();
        holders <= usize::from(tolerated)
    }
}

impl Replica {
    /// Whether the service's state is being replaced, so that nothing may be executed on the old one.
    pub(crate) fn is_reinstalling(&self) -> bool {
        let Some(transfer) = &self.transfer.current else { return false };
        transfer.stage == Stage::Installing || transfer.own_state == OwnState::Wrong
    }

    /// Starts to fetch the state that this certificate proves, in place of an older one.
    fn start_transfer(&mut self, certificate: Certificate<Checkpoint>, mut own_state: OwnState, out: &mut Out) {
        let Checkpoint { seq, state: root } = *certificate.statement();
        let mut scheduler = Scheduler::default();
        if let Some(transfer) = &mut self.transfer.current {
            // An installation has to finish, and `on_installed` needs the certificate of the state that it installs.
            if transfer.stage == Stage::Installing {
                return;
            }
            // Once our own state is known to be wrong, it stays so until another state is installed.
            own_state = own_state.max(transfer.own_state);
            transfer.own_state = own_state;
            if transfer.seq() >= seq {
                return;
            }
            // A peer that has sent a wrong piece of the older state is not asked for this one.
            scheduler = transfer.scheduler.for_another_state();
            self.stop_asking(out);
        }
        if certificate.signers().all(|id| id == self.config.id()) {
            // A cluster of one has nobody to ask.
            return;
        }
        out.applied(Rule::StartTransfer);
        for signer in certificate.signers() {
            if signer != self.config.id() {
                scheduler.offer(signer);
            }
        }
        self.transfer.current = Some(Transfer { certificate, stage: Stage::Beginning, own_state, scheduler });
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
        if self.transfer.is_in_progress() {
            return;
        }
        let Some(target) = self.checkpoints.target() else { return };
        if target.statement().seq > self.execution.ordered() {
            self.start_transfer(target.clone(), OwnState::Behind, out);
        }
    }

    /// Ends the transfer if this replica has reached that checkpoint by ordering batches. Returns whether it was ended.
    pub(crate) fn abandon_transfer(&mut self, out: &mut Out) -> bool {
        let Some(transfer) = &self.transfer.current else { return false };
        // An installation has to finish, and a wrong state has to be replaced however far the replica has come.
        let may_end = transfer.stage != Stage::Installing && transfer.own_state == OwnState::Behind;
        if !may_end || self.execution.ordered() < transfer.seq() {
            return false;
        }
        self.stop_asking(out);
        self.transfer.current = None;
        out.assign(Task::EndTransfer);
        true
    }

    fn stop_asking(&mut self, out: &mut Out) {
        let Some(transfer) = &mut self.transfer.current else { return };
        let seq = transfer.seq();
        let asked: Vec<ReplicaId> = transfer.scheduler.asked().map(|(peer, _)| *peer).collect();
        for peer in asked {
            transfer.scheduler.withdraw(&peer);
            out.disarm(Timer::Piece(seq, peer));
        }
        out.disarm(Timer::Transfer(seq));
    }

    /// Asks everybody who is idle for a piece that nobody was asked for.
    fn ask_peers(&mut self, out: &mut Out) {
        let own = self.config.id();
        let Some(transfer) = &mut self.transfer.current else { return };
        if transfer.stage != Stage::Fetching {
            return;
        }
        let seq = transfer.seq();
        for peer in transfer.scheduler.idle(&own) {
            let Some(range) = transfer.scheduler.ask(&peer) else { continue };
            out.hint(Target::One(peer), Hint::FetchChunk { seq, range });
            let timeout = self.config.transfer_timeout() * transfer.scheduler.patience(&peer);
            out.arm(Timer::Piece(seq, peer), timeout);
        }
    }

    /// A peer has failed to send a good piece. The others are asked, unless the transfer is no longer worth finishing.
    fn leave_peer(&mut self, out: &mut Out) {
        out.applied(Rule::LeavePeer);
        if self.abandon_transfer(out) || self.fetch_newer(out) {
            return;
        }
        self.ask_peers(out);
    }

    /// Turns to a newer state if there is one, and too few peers still have the current one. Returns whether it did.
    fn fetch_newer(&mut self, out: &mut Out) -> bool {
        let Some(transfer) = &self.transfer.current else { return false };
        let Some(target) = self.checkpoints.target() else { return false };
        let is_newer = target.statement().seq > transfer.seq();
        if !is_newer || !transfer.may_lack_correct_holder(self.config.membership().tolerated()) {
            return false;
        }
        self.start_transfer(target.clone(), OwnState::Behind, out);
        true
    }

    /// The service is ready for pieces.
    pub(crate) fn on_transfer_begun(&mut self, seq: Seq, progress: TransferProgress, out: &mut Out) {
        // Completions come in the order of their tasks: only the last one is about the transfer that is in progress.
        self.transfer.beginning = self.transfer.beginning.saturating_sub(1);
        if self.transfer.beginning > 0 {
            out.applied(Rule::IgnoreUnwanted);
            return;
        }
        let Some(transfer) = self.transfer.at_stage(seq, Stage::Beginning) else {
            out.applied(Rule::IgnoreUnwanted);
            return;
        };
        transfer.stage = Stage::Fetching;
        out.arm(Timer::Transfer(seq), self.config.transfer_timeout());
        self.note_missing(progress, out);
    }

    /// A piece from a peer.
    pub(crate) fn on_chunk(&mut self, from: ReplicaId, seq: Seq, range: KeyRange, chunk: Option<Bytes>, out: &mut Out) {
        let Some(transfer) = self.transfer.at_stage(seq, Stage::Fetching) else {
            out.applied(Rule::IgnoreUnwanted);
            return;
        };
        match transfer.scheduler.receive(&from, &range) {
            Arrival::InTime => out.disarm(Timer::Piece(seq, from)),
            Arrival::Late => out.applied(Rule::TakeLatePiece),
            Arrival::Unwanted => {
                out.applied(Rule::IgnoreUnwanted);
                return;
            }
        }
        let Some(chunk) = chunk else {
            transfer.scheduler.lacks_state(&from);
            self.leave_peer(out);
            return;
        };
        // The length of a delta says nothing about how much it brings.
        let pace = if range.has_base() { CHUNK_MAX } else { chunk.len() };
        transfer.scheduler.set_pace(&from, pace);
        let is_needed = transfer.scheduler.begin_check(from, range.clone());
        if is_needed {
            // The service verifies the piece against the certified root before it stores anything.
            let root = transfer.certificate.statement().state;
            out.assign(Task::StoreChunk { from, seq, root, range, chunk });
        }
        self.ask_peers(out);
    }

    /// The service checked a piece.
    pub(crate) fn on_chunk_stored(
        &mut self,
        from: ReplicaId,
        seq: Seq,
        range: KeyRange,
        progress: TransferProgress,
        out: &mut Out,
    ) {
        // A piece that was being checked when the others turned out to be enough changes nothing.
        let Some(transfer) = self.transfer.at_stage(seq, Stage::Fetching) else {
            out.applied(Rule::IgnoreUnwanted);
            return;
        };
        let was_awaited = transfer.scheduler.end_check(from, range);
        if !was_awaited {
            out.applied(Rule::IgnoreUnwanted);
            return;
        }
        if progress == TransferProgress::Refused {
            transfer.scheduler.refuse(from);
            self.leave_peer(out);
            return;
        }
        self.note_missing(progress, out);
    }

    /// The service says which parts of the state are still missing.
    fn note_missing(&mut self, progress: TransferProgress, out: &mut Out) {
        let Some(transfer) = &mut self.transfer.current else { return };
        match progress {
            TransferProgress::Missing(missing) => {
                transfer.scheduler.set_missing(missing);
                self.ask_peers(out);
            }
            TransferProgress::Refused => out.applied(Rule::IgnoreUnwanted),
            TransferProgress::Complete => self.install(out),
        }
    }

    /// All pieces are here. The service installs the state, unless this replica has reached it meanwhile.
    fn install(&mut self, out: &mut Out) {
        // To install a state that this replica has passed would take back the batches that it has executed since.
        if self.abandon_transfer(out) {
            self.execute_ready(out);
            return;
        }
        self.stop_asking(out);
        let Some(transfer) = &mut self.transfer.current else { return };
        transfer.stage = Stage::Installing;
        let Checkpoint { seq, state: root } = *transfer.certificate.statement();
        out.assign(Task::Install { seq, root });
    }

    /// The fetched state is ours, durably.
    pub(crate) fn on_installed(&mut self, seq: Seq, state: Digest, out: &mut Out) {
        let Some(transfer) = self.transfer.current.take() else {
            out.applied(Rule::IgnoreUnwanted);
            return;
        };
        out.applied(Rule::FinishTransfer);
        self.execution.restart_after(seq);
        // The speculative states and their history were built on the state that is replaced.
        self.speculation = Speculation::default();
        self.checkpoints.restart_after(seq, state);
        // The new state may hold the outcomes of requests that wait here.
        self.recall_waiting(out);
        let newer = self.checkpoints.take_target();
        self.learn_stable(transfer.certificate, out);
        // A checkpoint that is still ahead becomes the target again.
        if let Some(newer) = newer {
            self.learn_stable(newer, out);
        }
        self.execute_ready(out);
        // The others have gone on during the transfer, and keep their decisions only for a while.
        self.ask_for_help(Target::Others, out);
    }

    /// A peer took too long for a piece.
    pub(crate) fn on_piece_timeout(&mut self, seq: Seq, peer: ReplicaId, out: &mut Out) {
        let was_awaited = match &mut self.transfer.current {
            Some(transfer) if transfer.seq() == seq => transfer.scheduler.time_out(&peer),
            Some(_) | None => false,
        };
        if !was_awaited {
            out.applied(Rule::IgnoreStaleTimer);
            return;
        }
        self.leave_peer(out);
    }

    /// Every so often the peers that have failed are asked again, perhaps for a newer state, because the pieces that
    /// come meanwhile may be from a faulty peer that sends them as slowly as it can.
    pub(crate) fn on_transfer_timeout(&mut self, seq: Seq, out: &mut Out) {
        if self.transfer.at_stage(seq, Stage::Fetching).is_none() {
            out.applied(Rule::IgnoreStaleTimer);
            return;
        }
        if self.abandon_transfer(out) || self.fetch_newer(out) {
            return;
        }
        if let Some(transfer) = &mut self.transfer.current {
            transfer.scheduler.next_round();
            // From now on the peers that did not sign for this state are asked, too.
            for peer in self.config.membership().replicas() {
                if peer != self.config.id() {
                    transfer.scheduler.offer(peer);
                }
            }
        }
        out.arm(Timer::Transfer(seq), self.config.transfer_timeout());
        self.ask_peers(out);
    }
}
