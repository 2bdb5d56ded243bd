//! Proposes unusual batches, the same to all replicas.
//!
//! They are empty or too large, contain a request several times, old requests, or requests in another order. With f or
//! more: an invalid batch is refused, and all others are allowed; requests that were executed before are answered from
//! memory and change nothing. [PBFT-OSDI99 §4.1, §4.2]

use super::catalogue::HERE;
use super::forge::{overhear, proposal};
use crate::description::Description;
use crate::strings::{any, wishes};
use alloc::vec::Vec;
use synod_kernel::request::MAX_BATCH_REQUESTS;
use synod_kernel::{Batch, Effect, Input, Message, Outbox, ReplicaId, Request};
use synod_protocols::pbft::{Prepare, Replica, Vow};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "odd-batches",
    tells: "A primary proposes empty batches, batches that are too large, and batches with repeated, reordered or old \
        requests.",
    withstood: "Invalid batches are refused, and no request is executed twice.",
    breaks: &[],
    sources: &["PBFT-OSDI99 §4.1"],
    rows: &["L-09", "L-10", "L-15", "L-16", "L-04"],
    protocols: HERE,
};

/// Requests in a batch that is too large, at most.
const MANY: usize = 40;

/// Proposes unusual batches.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct OddBatches {
    seen: Vec<Request>,
}

impl OddBatches {
    fn oddly(&self, requests: &[Request], choose: &mut dyn Chooser) -> Batch {
        let mut odd = requests.to_vec();
        match choose.choose("batch", 7) {
            0 => return Batch::null(),
            1 => odd.reverse(),
            2 => odd.extend_from_slice(requests),
            3 => odd.extend(any(&self.seen, "old", choose).cloned()),
            4 => odd = any(&self.seen, "old", choose).cloned().into_iter().collect(),
            5 => odd.extend(self.seen.iter().cycle().take(if self.seen.is_empty() { 0 } else { MANY }).cloned()),
            _ => {}
        }
        // A batch with more requests could not even be decoded.
        odd.truncate(MAX_BATCH_REQUESTS);
        Batch::new(odd)
    }
}

impl Adversary<Replica> for OddBatches {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        overhear(&mut self.seen, &input, choose);
        for effect in wishes(byzantine, at, input) {
            match effect {
                Effect::Send { to, message: Message::Vow(Vow::PrePrepare(message)) } => {
                    let Prepare { view, seq, .. } = *message.vote().statement();
                    let batch = self.oddly(message.batch().requests(), choose);
                    let message = Message::Vow(proposal(byzantine, at, view, seq, batch));
                    out.append([Effect::Send { to, message }]);
                }
                effect => out.append([effect]),
            }
        }
    }
}
