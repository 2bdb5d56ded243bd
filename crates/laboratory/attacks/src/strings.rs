//! Helpers that attacks share: what a core would do, and which replicas that would reach.

use alloc::vec::Vec;
use synod_kernel::{Effect, Input, Message, Outbox, Process, ReplicaId, Target};
use synod_testkit::adversary::ByzantineReplicas;
use synod_testkit::chooser::Chooser;

/// The effects that the core of a corrupted replica has for an input, for an attack to change.
pub(crate) fn wishes<P: Process>(
    byzantine: &mut ByzantineReplicas<P>,
    at: ReplicaId,
    input: Input<P>,
) -> Vec<Effect<P>> {
    let mut honest = Outbox::default();
    byzantine.behave(at, input, &mut honest);
    honest.take()
}

/// The replicas that a message of a corrupted replica reaches.
pub(crate) fn receivers<P: Process>(byzantine: &ByzantineReplicas<P>, at: ReplicaId, to: Target) -> Vec<ReplicaId> {
    match to {
        Target::One(to) => [to].into(),
        Target::Others => byzantine.membership().replicas().filter(|id| *id != at).collect(),
    }
}

/// Sends a message to one replica. It is not recorded: the log of a corrupted replica need not match what it sends.
pub(crate) fn say<P: Process>(to: ReplicaId, message: Message<P>, out: &mut Outbox<P>) {
    out.append([Effect::Send { to: Target::One(to), message }]);
}

/// True with a chance of one in `options`.
pub(crate) fn once_in(options: usize, question: &'static str, choose: &mut dyn Chooser) -> bool {
    choose.choose(question, options) == 0
}

/// One of several; none if there are none.
pub(crate) fn any<'a, T>(all: &'a [T], question: &'static str, choose: &mut dyn Chooser) -> Option<&'a T> {
    if all.is_empty() { None } else { all.get(choose.choose(question, all.len())) }
}

/// One of the honest replicas, if there is one.
pub(crate) fn victim<P: Process>(byzantine: &ByzantineReplicas<P>, choose: &mut dyn Chooser) -> Option<ReplicaId> {
    let honest: Vec<ReplicaId> = byzantine.honest().collect();
    any(&honest, "victim", choose).copied()
}

/// Adds a thing, or replaces any other one if there are already `most`.
pub(crate) fn keep<T>(kept: &mut Vec<T>, thing: T, most: usize, choose: &mut dyn Chooser) {
    if kept.len() < most {
        kept.push(thing);
    } else {
        let index = choose.choose("what to forget", most);
        kept[index] = thing;
    }
}
