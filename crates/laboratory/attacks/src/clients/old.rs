//! Sends old requests again, at any later time and many times.

use super::numbers::Numbers;
use crate::description::{Description, Protocols};
use crate::strings::{any, keep, once_in};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use synod_kernel::{ClientId, Request};
use synod_testkit::adversary::{ClientAdversary, Sent, Turn};
use synod_testkit::chooser::Chooser;

pub(crate) const DESCRIPTION: Description = Description {
    name: "old-requests",
    tells: "Lying clients send old requests again and again, to all or some replicas, long after they were answered.",
    withstood: "No request is executed twice, no replica waits for an executed request, and other clients are served \
        meanwhile.",
    breaks: &[],
    sources: &["PBFT-OSDI99 §4.1"],
    rows: &["C-05"],
    protocols: Protocols::Every,
};

/// Requests of each client that are kept, at most.
const KEPT_MAX: usize = 100;
/// Old requests that are sent in one turn, at most.
const TIMES_MAX: usize = 8;

/// Repeats old requests.
#[derive(Clone, Debug, Default)]
pub struct OldRequests {
    numbers: Numbers,
    asked: BTreeMap<ClientId, Vec<Request>>,
}

impl ClientAdversary for OldRequests {
    fn take_turn(&mut self, turn: &Turn<'_>, choose: &mut dyn Chooser) -> Vec<Sent> {
        let asked = self.asked.entry(turn.client()).or_default();
        if asked.is_empty() || once_in(4, "something new", choose) {
            let request = self.numbers.ask(turn);
            keep(asked, request.clone(), KEPT_MAX, choose);
            return Sent::to_each(turn.membership.replicas(), &request);
        }
        let mut sent = Vec::new();
        for _ in 0..=choose.choose("times", TIMES_MAX) {
            let replicas: Vec<_> = turn.membership.replicas().collect();
            if let (Some(old), Some(to)) = (any(asked, "which request", choose), any(&replicas, "to whom", choose)) {
                sent.push(Sent::new(*to, old));
            }
        }
        sent
    }
}
