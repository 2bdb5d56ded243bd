//! Checks that a replica has not lost a message: a copy of it receives again the vows that the replica received lately,
//! and must not send any vow that the replica itself has not sent.
//!
//! Messages overtake each other, and one that arrives too early has to count later. If a replica discards it instead,
//! others repeat it sooner or later, and all that shows is that it took long. Messages that were received in another
//! view, before another checkpoint or before a crash are not repeated, nor are those from before the replica received a
//! proof of their result: there it has good reasons to ignore them.

use super::World;
use super::node::Node;
use crate::checkers::Violation;
use crate::counters::Count;
use crate::scenario::Scenario;
use std::sync::Arc;
use synod_kernel::process::{Effect, Input, Message, Outbox, Process, Record};
use synod_kernel::{Encode, ReplicaId, Seq, View};

/// Messages that a copy receives again, at most.
const HEARD_MAX: usize = 64;

/// The vows that a replica received in its present state.
pub(crate) struct Heard<P: Process> {
    /// The replica's life, view, checkpoint and state when the list began. If one of them changes, the list begins
    /// anew.
    since: Option<(u64, View, Seq, String)>,
    /// The replica's filter for stale messages, as it was after the last message.
    settled: P::Settled,
    told: Vec<(ReplicaId, Arc<Message<P>>)>,
}

impl<P: Process> Default for Heard<P> {
    fn default() -> Self {
        Self { since: None, settled: P::Settled::default(), told: Vec::new() }
    }
}

impl<S: Scenario> World<S> {
    /// An honest replica has processed a message. At every n-th vow, a copy receives all of them again.
    pub(super) fn redeliver(
        &mut self,
        from: ReplicaId,
        to: ReplicaId,
        message: Arc<Message<S::Process>>,
    ) -> Result<(), Violation> {
        let every = self.setting.options.redeliver_every;
        if every == 0 || !self.is_honest(to) {
            return Ok(());
        }
        let Node::Honest(honest) = &self.nodes[to.index()] else { return Ok(()) };
        let Some(running) = &honest.running else { return Ok(()) };
        let status = running.driver.status();
        let now = Some((honest.life, status.view, status.checkpoint, status.state));
        let settled = running.driver.process().settled();
        let heard = &mut self.heard[to.index()];
        let is_vow = matches!(*message, Message::Vow(_));
        let is_proved = !is_vow && heard.settled != settled;
        if heard.since != now || heard.told.len() == HEARD_MAX || is_proved {
            *heard = Heard { since: now, settled, told: Vec::new() };
            return Ok(());
        }
        heard.settled = settled;
        if !is_vow {
            return Ok(());
        }
        heard.told.push((from, message));
        self.vows_received += 1;
        if !self.vows_received.is_multiple_of(every) {
            return Ok(());
        }
        self.counters.add(Count::Redeliveries);
        let mut copy = running.driver.process().clone();
        let mut said = Outbox::default();
        for (from, message) in &heard.told {
            copy.step(Input::Deliver { from: *from, message: (**message).clone() }, &mut said);
        }
        for effect in said.take() {
            if let Effect::Send { message: Message::Vow(vow), .. } = effect {
                let record = Record::<S::Process>::Vow(vow.clone()).to_bytes();
                let finding = self.checkers.vows.sent_on_redelivery(to, &vow, &record);
                self.violations.record(finding)?;
            }
        }
        Ok(())
    }
}
