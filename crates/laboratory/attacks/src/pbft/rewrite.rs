//! A new primary that proposes again at sequence numbers which the stable checkpoint in its NEW-VIEW covers.
//!
//! Up to min-s a strong quorum has decided, and O proposes nothing. To replicas with an older checkpoint these sequence
//! numbers look open. Here the primary of a new view proposes other batches there, its accomplices vote for them, and
//! repeat that until the view ends. With f: no replica votes up to min-s in a view, however far down its own window
//! reaches. With f+1: the votes of the corrupted replicas alone are not enough for what no honest replica prepares.
//! [PBFT-OSDI99 §4.4]

use super::catalogue::HERE;
use super::forge::{Chorus, overhear, proposal, tell};
use crate::description::Description;
use crate::strings::{any, once_in, wishes};
use alloc::collections::BTreeMap;
use alloc::vec;
use alloc::vec::Vec;
use synod_kernel::{Batch, Effect, Input, Message, Outbox, ReplicaId, Request, Seq, View};
use synod_protocols::pbft::{NewView, Prepare, Replica, Vow};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "rewrite-settled",
    tells: "The primary of a new view proposes other batches at sequence numbers up to min-s, which lagging replicas \
        have not reached, and its accomplices vote for them.",
    withstood: "In a new view, no replica votes at sequence numbers that were settled when it began.",
    breaks: &[],
    sources: &["PBFT-OSDI99 §4.4"],
    rows: &["L-05", "V-10", "V-12"],
    protocols: HERE,
};

/// Sequence numbers below min-s that are tried, at most: more than the window in any test.
const DEPTH: u64 = 32;
/// Views whose false proposals are remembered, at most.
const VIEWS_MAX: usize = 4;
/// How often the false proposals of a view are sent: some replicas enter it late, and some miss the first ones. Without
/// a limit, an input that makes the corrupted replica send, such as the requests of a flooding client, would cause a
/// hundred times as many messages.
const TIMES_MAX: u32 = 64;

/// Proposes where nothing is to be proposed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct RewriteSettled {
    seen: Vec<Request>,
    lies: BTreeMap<View, Lies>,
    chorus: Chorus,
}

/// What is proposed below min-s in a view.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Lies {
    batches: BTreeMap<Seq, Batch>,
    /// How often it was sent.
    times: u32,
}

impl RewriteSettled {
    fn plan(&mut self, message: &NewView, choose: &mut dyn Chooser) {
        let stable = message.view_changes().iter().map(|view_change| view_change.statement().stable_seq()).max();
        let stable = stable.unwrap_or_default();
        let mut batches = BTreeMap::new();
        let mut seq = stable.minus(DEPTH).plus(1);
        while seq <= stable {
            if let Some(request) = any(&self.seen, "request", choose) {
                batches.insert(seq, Batch::new(vec![request.clone()]));
            }
            seq = seq.plus(1);
        }
        self.lies.insert(message.view(), Lies { batches, times: 0 });
        if self.lies.len() > VIEWS_MAX {
            self.lies.pop_first();
        }
    }
}

impl Adversary<Replica> for RewriteSettled {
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
            if let Effect::Send { message: Message::Vow(Vow::NewView(message)), .. } = &effect
                && !self.lies.contains_key(&message.statement().view())
            {
                self.plan(message.statement(), choose);
            }
            out.append([effect]);
        }
        if !once_in(4, "lie now", choose) {
            return;
        }
        for (&view, lies) in self.lies.iter_mut().filter(|(_, lies)| lies.times < TIMES_MAX) {
            lies.times += 1;
            for (&seq, batch) in &lies.batches {
                for to in byzantine.honest() {
                    if byzantine.membership().primary(view) == at {
                        tell(to, proposal(byzantine, at, view, seq, batch.clone()), out);
                    }
                    self.chorus.back(byzantine, at, to, Prepare { view, seq, digest: batch.digest() }, out);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests;
