//! Flipped bits in the memory of frail replicas: in a request that is about to be executed, so that the replica has a
//! wrong state from then on; in a record that is about to be written; in a message that is about to be sent.
//!
//! The replica cannot know, so it counts as faulty, and all rules have to hold for the others. One thing is expected of
//! it: if only its state is wrong, it notices that at a checkpoint and replaces it by the right one.

use super::node::Node;
use super::{Action, World, damage};
use crate::checkers::Violation;
use crate::counters::Count;
use crate::draw::pick;
use crate::panics;
use crate::scenario::{Scenario, Setting};
use crate::transcript::{Event, Location};
use synod_driver::News;
use synod_kernel::codec::decode_own;
use synod_kernel::process::{Completion, Input, Task};
use synod_kernel::{Batch, Digest, Encode, ReplicaId, Request, Seq, Signature};
use synod_testkit::chooser::Chooser;

/// Where the next bit flips.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Flip {
    /// In the next request that is executed.
    State,
    /// In the next record that is written.
    Record,
    /// In the next message that is sent.
    Message,
}

impl<S: Scenario> World<S> {
    /// Sets a bit to flip in the memory of a frail replica that is up, the next time that it uses that memory.
    pub(super) fn on_flip(&mut self, choose: &mut dyn Chooser) {
        self.plan_next(self.setting.options.faults.flip_every, Action::Flip, choose);
        let standing = self.standing();
        let frail: Vec<ReplicaId> = standing.into_iter().filter(|id| !self.is_honest(*id)).collect();
        if self.healed || frail.is_empty() {
            return;
        }
        let at = frail[choose.choose("victim", frail.len())];
        let flip = pick(choose, "flip", &[Flip::Message, Flip::State, Flip::State, Flip::Record]);
        if let Node::Honest(honest) = &mut self.nodes[at.index()] {
            honest.flip = Some(flip);
        }
    }

    /// Whether a bit flips here now. If so, that is recorded.
    pub(super) fn flips(&mut self, at: ReplicaId, here: Flip) -> bool {
        let Node::Honest(honest) = &mut self.nodes[at.index()] else { return false };
        if honest.flip != Some(here) {
            return false;
        }
        honest.flip = None;
        honest.scrambled |= here == Flip::Record;
        honest.excused |= here == Flip::Record;
        self.counters.add(Count::Flips);
        self.note(Location::Replica(at), Event::World("BIT FLIP", format!("{here:?}")));
        true
    }

    /// The task that a replica really performs, perhaps with a flipped bit.
    pub(super) fn remembered(&mut self, at: ReplicaId, task: &Task, choose: &mut dyn Chooser) -> Task {
        if let Task::Execute { seq, batch } = task
            && !batch.is_null()
            && self.flips(at, Flip::State)
            && let Some(batch) = other_batch(&self.setting, batch, choose)
        {
            return Task::Execute { seq: *seq, batch };
        }
        task.clone()
    }

    /// Gives a replica an input. A replica whose log is not what it wrote may panic and stop.
    ///
    /// # Errors
    /// If it stops.
    pub(super) fn take_step(&mut self, at: ReplicaId, input: Input<S::Process>) -> Result<News, Violation> {
        let Node::Honest(honest) = &mut self.nodes[at.index()] else { return Ok(News::default()) };
        let Some(running) = honest.running.as_mut() else { return Ok(News::default()) };
        let step = || Ok(running.driver.step(input, &mut self.outbox));
        if honest.scrambled { panics::caught(step) } else { step() }
    }

    /// Records the state that a frail replica reports.
    pub(super) fn note_state(&mut self, at: ReplicaId, completion: &Completion) {
        if let Completion::CheckpointTaken { seq, state } | Completion::Installed { seq, state } = completion
            && let Node::Honest(honest) = &mut self.nodes[at.index()]
        {
            let is_wrong = |state: &(Seq, Digest)| self.checkers.states.contradicts(state.0, state.1);
            let now = (*seq, *state);
            let was_wrong = honest.state.replace(now).is_some_and(|before| is_wrong(&before));
            self.counters.add_many(Count::Repairs, u64::from(was_wrong && !is_wrong(&now)));
        }
    }

    /// A replica that is up and whose last state was wrong only because of a bit in its memory.
    pub(super) fn unrepaired(&self) -> Option<ReplicaId> {
        let is_wrong = |id: &ReplicaId| match &self.nodes[id.index()] {
            Node::Honest(honest) if honest.running.is_some() && !honest.excused => {
                honest.state.is_some_and(|(seq, state)| self.checkers.states.contradicts(seq, state))
            }
            Node::Honest(_) | Node::Byzantine(_) => false,
        };
        self.setting.options.frail.iter().copied().find(is_wrong)
    }
}

/// The batch with one bit of one operation flipped, if there is an operation.
fn other_batch(setting: &Setting, batch: &Batch, choose: &mut dyn Chooser) -> Option<Batch> {
    let mut requests = batch.requests().to_vec();
    let index = choose.choose("request", requests.len());
    let request = requests.get_mut(index)?;
    *request = other_request(setting, request, choose)?;
    Some(Batch::new(requests))
}

fn other_request(setting: &Setting, request: &Request, choose: &mut dyn Chooser) -> Option<Request> {
    let mut bytes = request.to_bytes();
    // The last operation ends where the signature begins. Nobody checks the signature any more.
    let end = bytes.len().checked_sub(size_of::<Signature>())?;
    damage::flip(&mut bytes[end - 1..end], choose);
    decode_own(bytes.into(), &setting.scope).ok()
}
