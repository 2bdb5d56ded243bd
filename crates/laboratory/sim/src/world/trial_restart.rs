//! Trial restarts check what would happen if the power failed at this moment: a copy of a replica starts from what is
//! durable, receives the last messages that anybody sent, and must not send a vow that conflicts with what the replica
//! sent.
//!
//! The messages include those sent to others, as a faulty replica could repeat them here: the votes and proposals of
//! the other side are among them. Nothing that the copy sends reaches the world.
//!
//! Some checkpoints are tried in the same way, at the moment at which they count as saved.

use super::World;
use super::node::{Node, open_log};
use crate::checkers::{Rule, Violation};
use crate::counters::Count;
use crate::scenario::{Booted, Engine, Scenario};
use std::sync::Arc;
use synod_kernel::ReplicaId;
use synod_kernel::process::{Completion, Effect, Input, Memory, Message, Outbox, Process};
use synod_kernel::signature::Author;
use synod_state::map::stored::InStore;

/// Messages that a copy receives, at most.
const RECENT_MAX: usize = 64;
/// The checkpoints at the multiples of this number are read back.
const AUDITED_CHECKPOINTS: u64 = 12;

impl<S: Scenario> World<S> {
    /// Keeps a message for trial restarts, if there are any in this run.
    pub(super) fn remember_for_trial_restarts(&mut self, from: ReplicaId, message: &Arc<Message<S::Process>>) {
        if self.setting.options.trial_restart_every == 0 {
            return;
        }
        if self.recent.len() == RECENT_MAX {
            self.recent.pop_front();
        }
        self.recent.push_back((from, message.clone()));
    }

    /// Starts a copy of an honest replica from its disk, as a power cut would leave it now, and checks what it sends.
    pub(super) fn try_restart(&mut self, at: ReplicaId) -> Result<(), Violation> {
        let Node::Honest(honest) = &self.nodes[at.index()] else { return Ok(()) };
        self.counters.add(Count::TrialRestarts);
        let mut disk = honest.disk.fork();
        disk.power_cut(|_, _| false);
        let opened = open_log::<S::Process>(&self.setting, at, &disk)
            .and_then(|opened| Ok((opened.records, self.scenario.engine(&self.setting, at, disk)?)));
        let (records, Booted { executed, state, .. }) = match opened {
            Ok(parts) => parts,
            Err(error) => {
                let sentence = format!("after a power cut now replica {at} would not start: {error}");
                return self.violations.record(Err(Violation::of(Rule::Recovery, sentence)));
            }
        };
        let signer = Arc::new(self.referee.signer(Author::Replica(at)));
        let mut copy = self.scenario.process(&self.setting, at, signer);
        if honest.memory == Memory::Lost {
            copy.resume(Memory::Lost, 0);
        }
        let mut said = Outbox::default();
        copy.step(Input::Start { records, executed, state }, &mut said);
        for (from, message) in self.recent.iter().filter(|(from, _)| *from != at) {
            copy.step(Input::Deliver { from: *from, message: (**message).clone() }, &mut said);
        }
        for effect in said.take() {
            if let Effect::Send { message: Message::Vow(vow), .. } = effect {
                let finding = self.checkers.vows.sent_after_restart(at, &vow);
                self.violations.record(finding)?;
            }
        }
        Ok(())
    }

    /// Opens the state of an honest replica that has just saved a checkpoint, as a power cut would leave it now.
    pub(super) fn audit_checkpoint(&mut self, at: ReplicaId, completion: &Completion) -> Result<(), Violation> {
        let &Completion::CheckpointTaken { seq, .. } = completion else { return Ok(()) };
        let Node::Honest(honest) = &self.nodes[at.index()] else { return Ok(()) };
        let is_intact = self.is_honest(at) && self.has_damaged_records != Some(at);
        if !is_intact || !seq.get().is_multiple_of(AUDITED_CHECKPOINTS) {
            return Ok(());
        }
        let mut disk = honest.disk.fork();
        disk.power_cut(|_, _| false);
        disk.set_capacity(None);
        let left = match self.scenario.engine(&self.setting, at, disk) {
            Ok(Booted { executed, .. }) if executed < seq => format!("the state at {executed}"),
            Ok(Booted { engine, .. }) if engine.state().is_none_or(|state| state.map().is_readable()) => return Ok(()),
            Ok(_) => "a state that lacks records".to_owned(),
            Err(error) => format!("no state: {error}"),
        };
        let sentence =
            format!("replica {at} has saved the checkpoint at {seq}, and a power cut now would leave {left}");
        self.violations.record(Err(Violation::of(Rule::Recovery, sentence)))
    }
}
