//! Sends operations that the service cannot execute, or very many at once.
//!
//! The requests are signed and not too large, so they are ordered. The service has an answer to everything.

use super::numbers::Numbers;
use crate::description::{Description, Protocols};
use alloc::vec;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_testkit::adversary::{ClientAdversary, Sent, Turn};
use synod_testkit::chooser::Chooser;

pub(crate) const DESCRIPTION: Description = Description {
    name: "nonsense",
    tells: "Lying clients send the service invalid operations: empty, truncated or random ones, and hundreds at once.",
    withstood: "All replicas execute them with the same result, and go on.",
    breaks: &[],
    sources: &["PBFT-OSDI99 §4.1"],
    rows: &["C-07"],
    protocols: Protocols::Every,
};

/// The number of operations in a request with many: it is larger than the rest of a batch.
const MANY: usize = 300;

/// Sends invalid operations.
#[derive(Clone, Debug, Default)]
pub struct Nonsense {
    numbers: Numbers,
}

impl ClientAdversary for Nonsense {
    fn take_turn(&mut self, turn: &Turn<'_>, choose: &mut dyn Chooser) -> Vec<Sent> {
        let [one, other] = turn.operations;
        let operations = match choose.choose("nonsense", 5) {
            0 => vec![Bytes::new()],
            1 => vec![one.slice(..choose.choose("length", one.len().max(1))), other.clone()],
            2 => {
                let mut changed = one.to_vec();
                let index = choose.choose("place", changed.len().max(1));
                if let Some(byte) = changed.get_mut(index) {
                    *byte ^= 1 << choose.choose("bit", 8);
                }
                vec![changed.into()]
            }
            3 => vec![Bytes::from(vec![0xFF; 1 + choose.choose("length", 4096)])],
            _ => vec![one.clone(); MANY],
        };
        let (session, id) = self.numbers.next(turn);
        Sent::to_each(turn.membership.replicas(), &turn.sign(session, id, operations))
    }
}
