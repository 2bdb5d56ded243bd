//! Sends more requests at once than a replica keeps for one client.
//!
//! What exceeds the limit is not kept, and honest clients get their turns in between. All accepted requests are ordered
//! and executed as usual, so there are only a few floods: they should fill the queues of a replica, not keep the
//! machine busy.

use super::numbers::Numbers;
use crate::description::{Description, Protocols};
use crate::strings::once_in;
use alloc::vec::Vec;
use synod_kernel::Request;
use synod_testkit::adversary::{ClientAdversary, Sent, Turn};
use synod_testkit::chooser::Chooser;

pub(crate) const DESCRIPTION: Description = Description {
    name: "flood",
    tells: "Lying clients send more requests at once than a replica keeps for one client, to the primary or to all \
        replicas.",
    withstood: "Replicas stay within their memory bounds, honest clients get their share, and a busy primary is not \
        replaced.",
    breaks: &[],
    sources: &["PBFT-OSDI99 §4.1", "AARDVARK-09"],
    rows: &["C-06"],
    protocols: Protocols::Every,
};

/// More than a replica keeps for one client.
const REQUESTS: usize = 150;
/// Floods in one run, of all lying clients together.
const FLOODS_MAX: usize = 3;

/// Sends too many requests.
#[derive(Clone, Debug, Default)]
pub struct Flood {
    numbers: Numbers,
    floods: usize,
}

impl ClientAdversary for Flood {
    fn take_turn(&mut self, turn: &Turn<'_>, choose: &mut dyn Chooser) -> Vec<Sent> {
        let floods = self.floods < FLOODS_MAX && once_in(6, "flood", choose);
        self.floods += usize::from(floods);
        let requests: Vec<Request> = (0..if floods { REQUESTS } else { 1 }).map(|_| self.numbers.ask(turn)).collect();
        let to_all = choose.choose("to all", 2) == 1;
        let told = turn.membership.replicas().filter(|id| to_all || *id == turn.primary);
        told.flat_map(|to| requests.iter().map(move |request| Sent::new(to, request))).collect()
    }
}
