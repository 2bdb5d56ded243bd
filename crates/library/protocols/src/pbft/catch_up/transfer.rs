//! Fetching a state that a strong quorum vouches for, piece by piece, from peers that need not be believed.
//! [PBFT-TOCS02]
//!
//! Several peers are asked at once, as the [`Scheduler`] decides. Each piece proves itself against the certified root.
//! What is missing is known to the service, which keeps pieces through a crash. The state becomes ours only when it is
//! complete and durable.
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
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::process::{KeyRange, Transfer as Progressed};
use synod_kernel::scheduler::{Arrival, Scheduler};
use synod_kernel::{Certificate, Digest, ReplicaId, Seq, Target, Task};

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
    fn is_forsaken(&self, tolerated: u16) -> bool {
        self.scheduler.holders().filter(|id| self.certificate.has_signer(**id)).count() <= usize::from(tolerated)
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
        let mut scheduler = Scheduler::default();
        if let Some(transfer) = &mut self.transfer.current {
            if transfer.stage == Stage::Installing {
                return;
            }
            own_state = own_state.max(transfer.own_state);
            transfer.own_state = own_state;
            if transfer.seq() >= seq {
                return;
            }
            scheduler = transfer.scheduler.for_another_state();
            self.stop_asking(out);
        }
        if certificate.signers().all(|id| id == self.config.id()) {
            // A cluster of one has nobody to ask.
            return;
        }
        out.applied(Rule::StartTransfer);
        certificate.signers().filter(|id| *id != self.config.id()).for_each(|id| scheduler.offer(id));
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
        for peer in transfer.scheduler.asked().map(|(peer, _)| *peer).collect::<Vec<_>>() {
            transfer.scheduler.withdraw(&peer);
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
        for peer in transfer.scheduler.idle(&own) {
            let Some(range) = transfer.scheduler.ask(&peer) else { continue };
            out.hint(Target::One(peer), Hint::FetchChunk { seq, range });
            out.arm(Timer::Piece(seq, peer), self.config.transfer_timeout() * transfer.scheduler.patience(&peer));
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
        let is_forsaken = transfer.is_forsaken(self.config.membership().tolerated());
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
        match transfer.scheduler.receive(&from, &range) {
            Arrival::InTime => out.disarm(Timer::Piece(seq, from)),
            Arrival::Late => out.applied(Rule::TakeLatePiece),
            Arrival::Unwanted => return out.applied(Rule::IgnoreUnwanted),
        }
        let Some(chunk) = chunk else {
            transfer.scheduler.lacks_state(&from);
            return self.leave_peer(out);
        };
        // The length of a delta says nothing about how much it brings.
        transfer.scheduler.set_pace(&from, if range.has_base() { CHUNK_MAX } else { chunk.len() });
        if transfer.scheduler.begin_check(from, range.clone()) {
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
        progressed: Progressed,
        out: &mut Out,
    ) {
        // A piece that was being checked when the others turned out to be enough changes nothing.
        let is_fetching = |transfer: &&mut Transfer| transfer.seq() == seq && transfer.stage == Stage::Fetching;
        let Some(transfer) = self.transfer.current.as_mut().filter(is_fetching) else {
            return out.applied(Rule::IgnoreUnwanted);
        };
        if !transfer.scheduler.end_check(from, range) {
            return out.applied(Rule::IgnoreUnwanted);
        }
        if progressed == Progressed::Refused {
            transfer.scheduler.refuse(from);
            return self.leave_peer(out);
        }
        self.note_missing(progressed, out);
    }

    fn note_missing(&mut self, progressed: Progressed, out: &mut Out) {
        let Some(transfer) = &mut self.transfer.current else { return };
        match progressed {
            Progressed::Missing(missing) => {
                transfer.scheduler.set_missing(missing);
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
        if !transfer.is_some_and(|transfer| transfer.scheduler.time_out(&peer)) {
            return out.applied(Rule::IgnoreStaleTimer);
        }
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
            transfer.scheduler.next_round();
            let others = self.config.membership().replicas().filter(|id| *id != self.config.id());
            others.for_each(|id| transfer.scheduler.offer(id));
        }
        out.arm(Timer::Transfer(seq), self.config.transfer_timeout());
        self.ask_peers(out);
    }
}
