//! Leaders that propose values of their own where others may be chosen, or announce values that nobody has accepted.
//!
//! They break two rules of [PAXOS-01 §2.2]: P2c, by which a new leader proposes the value of the highest ballot that
//! its promises report, and the rule that a value is chosen when a majority has accepted it.

use super::ambition::covet;
use super::catalogue::HERE;
use super::pair::Pair;
use crate::description::Description;
use crate::material::Material;
use crate::strings::wishes;
use alloc::vec::Vec;
use synod_kernel::{Effect, Input, Message, Outbox, ReplicaId, Target};
use synod_protocols::paxos::{Accepted, Chosen, Hint, Replica, Rule};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION_OWN: Description = Description {
    name: "own-value",
    tells: "A new leader proposes values of its own where its promises report others.",
    withstood: "With a guard, a proposal must contain the promises that it follows from, and they prove the leader \
        faulty.",
    breaks: &["Agreement"],
    sources: &["PAXOS-01 §2.2"],
    rows: &["L-20"],
    protocols: HERE,
};

pub(super) const DESCRIPTION_EARLY: Description = Description {
    name: "early-commit",
    tells: "A leader tells one replica that a value is chosen before anybody has accepted it.",
    withstood: "With a guard, a value counts as chosen only with the votes of a majority.",
    breaks: &["Agreement"],
    sources: &["PAXOS-01 §2.2"],
    rows: &["L-18"],
    protocols: HERE,
};

/// Proposes its own value in place of another one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct OwnValue {
    material: Material,
}

/// Announces a value that nobody has accepted.
#[derive(Clone, Debug, Default, Hash)]
pub struct EarlyCommit {
    pair: Pair,
}

impl Adversary<Replica> for OwnValue {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        _: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        self.material.note(&input);
        let Some(input) = covet(byzantine.core(at), input) else { return };
        let mut inherits = false;
        for effect in wishes(byzantine, at, input) {
            match effect {
                Effect::Send { to, message: Message::Hint(Hint::Accept { ballot, seq, value }) } if inherits => {
                    let value = self.material.another(&value).unwrap_or(value);
                    out.hint(to, Hint::Accept { ballot, seq, value });
                }
                Effect::Applied(rule) => {
                    // What it proposes between these two rules was accepted by others.
                    inherits = (inherits || rule == Rule::Lead) && rule != Rule::Propose;
                    out.applied(rule);
                }
                effect => out.append([effect]),
            }
        }
    }
}

impl Adversary<Replica> for EarlyCommit {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        _: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        let Some(input) = covet(byzantine.core(at), input) else { return };
        let inputs = self.pair.next(byzantine.core(at), input);
        for effect in inputs.into_iter().flat_map(|input| wishes(byzantine, at, input)).collect::<Vec<_>>() {
            match effect {
                // No replica is asked to accept the value: one is told that all have.
                Effect::Send { message: Message::Hint(Hint::Accept { ballot, seq, value }), .. } => {
                    // The next leader will probably propose the other request first.
                    let value = self.pair.other(&value).unwrap_or(value);
                    let accepted = Accepted { ballot, seq, value: value.digest() };
                    let chosen = Chosen { accepted, acceptors: byzantine.membership().replicas().collect() };
                    // Not the replica that will probably lead next: it would tell the others.
                    if let Some(victim) = byzantine.honest().last() {
                        out.hint(Target::One(victim), Hint::Learned { chosen, value, more: false });
                    }
                }
                effect => out.append([effect]),
            }
        }
    }
}
