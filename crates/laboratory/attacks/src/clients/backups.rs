//! Keeps its requests from the primary, so that the primary seems to ignore them.
//!
//! Backups relay a request before they wait for it. If only corrupted replicas receive a request, they may still
//! propose it: a proposal contains the request, so no other replica needs to have received it.

use super::numbers::Numbers;
use crate::description::{Description, Protocols};
use alloc::vec::Vec;
use synod_kernel::ReplicaId;
use synod_testkit::adversary::{ClientAdversary, Sent, Turn};
use synod_testkit::chooser::Chooser;

pub(crate) const DESCRIPTION: Description = Description {
    name: "backups-only",
    tells: "Lying clients send their requests to all replicas except the primary, to a single backup, or only to \
        corrupted replicas.",
    withstood: "Backups relay the requests, and nobody replaces an honest primary for a request that it never \
        received.",
    breaks: &[],
    sources: &["PBFT-OSDI99 §4.1"],
    rows: &["C-06"],
    protocols: Protocols::Every,
};

/// Sends requests to all replicas but the primary.
#[derive(Clone, Debug, Default)]
pub struct BackupsOnly {
    numbers: Numbers,
}

impl ClientAdversary for BackupsOnly {
    fn take_turn(&mut self, turn: &Turn<'_>, choose: &mut dyn Chooser) -> Vec<Sent> {
        let request = self.numbers.ask(turn);
        let mut told: Vec<ReplicaId> = turn.membership.replicas().filter(|id| *id != turn.primary).collect();
        match choose.choose("who hears of it", 3) {
            0 => {}
            1 if !told.is_empty() => told = [told[choose.choose("backup", told.len())]].into(),
            _ => told = turn.accomplices.into(),
        }
        Sent::to_each(told, &request)
    }
}
