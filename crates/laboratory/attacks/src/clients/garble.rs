//! Sends damaged requests: signed, and then changed, cut or made longer.

use super::numbers::Numbers;
use crate::description::{Description, Protocols};
use alloc::vec::Vec;
use synod_kernel::Encode;
use synod_testkit::adversary::{ClientAdversary, Sent, Turn};
use synod_testkit::chooser::Chooser;

pub(crate) const DESCRIPTION: Description = Description {
    name: "garble",
    tells: "Lying clients sign a request and then change a bit or the length of what they send. Some replicas get the \
        original.",
    withstood: "Replicas refuse the changed message, and those that got the original are enough to execute the \
        request.",
    breaks: &[],
    sources: &["AARDVARK-09"],
    rows: &["C-01"],
    protocols: Protocols::Every,
};

/// Damages its requests.
#[derive(Clone, Debug, Default)]
pub struct Garble {
    numbers: Numbers,
}

impl ClientAdversary for Garble {
    fn take_turn(&mut self, turn: &Turn<'_>, choose: &mut dyn Chooser) -> Vec<Sent> {
        let bytes = self.numbers.ask(turn).to_bytes();
        turn.membership.replicas().map(|to| Sent { to: Some(to), bytes: garbled(bytes.clone(), choose) }).collect()
    }
}

/// The bytes that one replica receives: undamaged in one of four cases.
fn garbled(mut bytes: Vec<u8>, choose: &mut dyn Chooser) -> Vec<u8> {
    let index = choose.choose("place", bytes.len());
    match choose.choose("how", 4) {
        0 => {}
        1 => bytes[index] ^= 1 << choose.choose("bit", 8),
        2 => bytes.truncate(index),
        _ => bytes.push(0),
    }
    bytes
}
