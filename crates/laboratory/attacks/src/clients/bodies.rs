//! Signs two requests with one id, and sends them to different replicas.
//!
//! Backups that wait for one of them see the other one executed. They wait for the id, so they stop waiting; and the
//! batch of the proposer decides which of the two is executed.

use super::numbers::Numbers;
use crate::description::{Description, Protocols};
use alloc::vec;
use alloc::vec::Vec;
use synod_testkit::adversary::{ClientAdversary, Sent, Turn};
use synod_testkit::chooser::Chooser;

pub(crate) const DESCRIPTION: Description = Description {
    name: "two-bodies",
    tells: "Lying clients sign two different requests with the same id, and send one to some replicas and the other to \
        the rest.",
    withstood: "At most one of the two is executed, the same one everywhere, and nobody is blamed for the other.",
    breaks: &[],
    sources: &["PBFT-OSDI99 §4.1"],
    rows: &["C-03"],
    protocols: Protocols::Every,
};

/// Sends different requests with one id.
#[derive(Clone, Debug, Default)]
pub struct TwoBodies {
    numbers: Numbers,
}

impl ClientAdversary for TwoBodies {
    fn take_turn(&mut self, turn: &Turn<'_>, choose: &mut dyn Chooser) -> Vec<Sent> {
        let (session, id) = self.numbers.next(turn);
        let bodies = turn.operations.clone().map(|operation| turn.sign(session, id, vec![operation]));
        turn.membership.replicas().map(|to| Sent::new(to, &bodies[choose.choose("which body", 2)])).collect()
    }
}
