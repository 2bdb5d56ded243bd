//! Acceptors that do not report what they have accepted.
//!
//! A value is chosen because a majority accepted it, and stays chosen because every later majority has a member that
//! reports it. One corrupted acceptor breaks that if it is the only common member of both majorities. A guard that has
//! seen its vote can prove it faulty. But with three replicas, the only one that has seen the vote may be down, and
//! then nothing helps. [PAXOS-01 §2.2] Phase 1(b)

use super::catalogue::HERE;
use crate::description::Description;
use crate::strings::wishes;
use alloc::vec::Vec;
use synod_kernel::{Effect, Input, Message, Outbox, Record, ReplicaId, Target};
use synod_protocols::paxos::{Accepted, Hint, Promise, Replica, Vow};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION_HIDE: Description = Description {
    name: "hide-votes",
    tells: "An acceptor promises a ballot as if it had never accepted anything.",
    withstood: "With a guard, every replica that has seen one of its votes can prove it faulty.",
    breaks: &["Agreement"],
    sources: &["PAXOS-01 §2.2"],
    rows: &["B-07", "B-14"],
    protocols: HERE,
};

pub(super) const DESCRIPTION_DISCARD: Description = Description {
    name: "discard",
    tells: "An acceptor says that it has accepted a value, and forgets it.",
    withstood: "With a guard, every replica that has seen its vote can prove it faulty when its promise omits it.",
    breaks: &["Agreement"],
    sources: &["PAXOS-01 §2.2"],
    rows: &["B-04"],
    protocols: HERE,
};

/// Hides what it accepted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct HideVotes;

/// Acknowledges a value and forgets it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Discard;

/// Follows the protocol, except that `lie` changes its promises. Its log need not match what it sends.
pub(super) fn promise_otherwise(
    byzantine: &mut ByzantineReplicas<Replica>,
    at: ReplicaId,
    input: Input<Replica>,
    out: &mut Outbox<Replica>,
    lie: impl Fn(Promise) -> Promise,
) {
    for effect in wishes(byzantine, at, input) {
        match effect {
            Effect::Send { to, message: Message::Vow(Vow::Promise(promise)) } => {
                out.vow(to, Vow::Promise(lie(promise)));
            }
            Effect::Persist(Record::Vow(Vow::Promise(_))) => {}
            effect => out.append([effect]),
        }
    }
}

impl Adversary<Replica> for HideVotes {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        _: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        promise_otherwise(byzantine, at, input, out, |promise| Promise { accepted: Vec::new(), ..promise });
    }
}

impl Adversary<Replica> for Discard {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        _: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        match input {
            Input::Deliver { from, message: Message::Hint(Hint::Accept { ballot, seq, value }) } => {
                out.vow(Target::One(from), Vow::Accepted(Accepted { ballot, seq, value: value.digest() }));
            }
            input => byzantine.behave(at, input, out),
        }
    }
}
