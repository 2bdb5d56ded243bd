//! An acceptor that reports votes which it never cast. This attacks safety.
//!
//! A new leader proposes the value that was accepted in the highest ballot that a promise reports. So an acceptor that
//! reports the ballot just below, with a no-op, decides what is proposed where something else may have been chosen long
//! ago. A guard does not help: it knows the votes that were cast, but cannot tell which ballots there were and what was
//! proposed in them. Byzantine protocols demand a certificate for what a promise reports. [PAXOS-01 §2.2] P2c

use super::catalogue::HERE;
use super::forget::promise_otherwise;
use crate::description::Description;
use synod_kernel::{Batch, Input, Outbox, ReplicaId, Seq};
use synod_protocols::paxos::{Accepted, Ballot, Promise, Replica};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "invent-votes",
    tells: "An acceptor promises a ballot as if it had accepted no-ops in the ballot before.",
    withstood: "Only certificates for proposals would help, and Paxos has none, with or without a guard.",
    breaks: &["Agreement"],
    sources: &["PAXOS-01 §2.2"],
    rows: &["B-08"],
    protocols: HERE,
};

/// Reports votes that it never cast.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct InventVotes;

/// The same promise with a no-op in the ballot before, at every sequence number up to the last one that it reports.
fn invent(promise: Promise) -> Promise {
    let Some(before) = promise.ballot.get().checked_sub(1).map(Ballot::new) else { return promise };
    let first = promise.checkpoint.get().saturating_add(1);
    let value = Batch::null().digest();
    let last = promise.accepted.last().map_or(0, |accepted| accepted.seq.get());
    let accepted = (first..=last).map(|seq| Accepted { ballot: before, seq: Seq::new(seq), value }).collect();
    Promise { accepted, ..promise }
}

impl Adversary<Replica> for InventVotes {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        _: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        promise_otherwise(byzantine, at, input, out, invent);
    }
}
