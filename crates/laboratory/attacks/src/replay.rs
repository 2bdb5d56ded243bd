//! Records everybody's messages, and sends them again at any later time, to anybody.
//!
//! This includes its own messages, those of others, which it can only relay unchanged, and requests of any age. With f
//! or more: no effect, because messages name their view and sequence number, count once, and are accepted from their
//! author only.

use crate::description::{Description, Protocols};
use crate::strings::{any, keep, once_in, say, victim};
use alloc::vec::Vec;
use synod_kernel::{Effect, Input, Message, Outbox, Process, ReplicaId, Request};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(crate) const DESCRIPTION: Description = Description {
    name: "replay",
    tells: "The corrupted replicas record everybody's messages and requests, and send them again at any later time, to \
        anybody.",
    withstood: "Old messages and messages from anyone but their author are ignored, and no request is executed twice.",
    breaks: &[],
    sources: &["PBFT-OSDI99 §4.1"],
    rows: &["C-05", "R-01", "R-05", "R-09", "B-17", "B-18"],
    protocols: Protocols::Every,
};

/// Messages and requests kept, at most, of each.
const KEPT_MAX: usize = 256;

/// Replays recorded messages.
#[derive(Clone, Debug, Hash)]
pub struct Replay<P: Process> {
    messages: Vec<Message<P>>,
    requests: Vec<Request>,
}

impl<P: Process> Default for Replay<P> {
    fn default() -> Self {
        Self { messages: Vec::new(), requests: Vec::new() }
    }
}

impl<P: Process> Adversary<P> for Replay<P> {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<P>,
        at: ReplicaId,
        input: Input<P>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<P>,
    ) {
        match &input {
            Input::Deliver { message, .. } => keep(&mut self.messages, message.clone(), KEPT_MAX, choose),
            Input::Request { request, .. } => keep(&mut self.requests, request.clone(), KEPT_MAX, choose),
            Input::Start { .. } | Input::Timeout(_) | Input::Done(_) => {}
        }
        for effect in crate::strings::wishes(byzantine, at, input) {
            if let Effect::Send { message, .. } = &effect {
                keep(&mut self.messages, message.clone(), KEPT_MAX, choose);
            }
            out.append([effect]);
        }
        let Some(to) = victim(byzantine, choose) else { return };
        if !once_in(4, "repeat", choose) {
            return;
        }
        if let Some(message) = any(&self.messages, "which message", choose) {
            say(to, message.clone(), out);
        }
        if let Some(request) = any(&self.requests, "which request", choose) {
            out.forward(to, request.clone());
        }
    }
}
