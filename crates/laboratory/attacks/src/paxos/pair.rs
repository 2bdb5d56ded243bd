//! Collects requests in pairs, so that a leader has two different values for one sequence number.

use alloc::vec;
use alloc::vec::Vec;
use synod_kernel::{Batch, Input, Request};
use synod_protocols::paxos::Replica;

/// Keeps a request back until there is a second one.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Pair {
    held: Option<Input<Replica>>,
    latest: Vec<Request>,
}

impl Pair {
    /// The inputs that the core gets now: both of two requests, or any other input. A request waits for a second one no
    /// longer than until the next timer fires.
    pub(super) fn next(&mut self, core: &Replica, input: Input<Replica>) -> Vec<Input<Replica>> {
        match &input {
            // An inquiry is no value, and needs no sequence number.
            Input::Request { request, .. } if core.is_leader() && !request.key().is_inquiry() => {
                if self.latest.len() > 1 {
                    self.latest.clear();
                }
                self.latest.push(request.clone());
                if self.held.is_none() {
                    self.held = Some(input);
                    return Vec::new();
                }
            }
            Input::Timeout(_) => {}
            Input::Start { .. } | Input::Deliver { .. } | Input::Request { .. } | Input::Done(_) => return vec![input],
        }
        self.held.take().into_iter().chain([input]).collect()
    }

    /// A batch with that one of the two requests that `one` does not contain.
    pub(super) fn other(&self, one: &Batch) -> Option<Batch> {
        let other = self.latest.iter().find(|request| !one.requests().contains(request));
        other.map(|request| Batch::new(vec![request.clone()]))
    }
}
