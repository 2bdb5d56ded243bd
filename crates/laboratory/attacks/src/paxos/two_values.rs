//! A leader that proposes different values to different replicas, with one sequence number and one ballot. This attacks
//! safety.
//!
//! It counts itself as an acceptor of both, and tells each side that its value is chosen. One such leader is enough to
//! fork Paxos, whatever the number of replicas, because no replica compares the proposals. A guard does: the signatures
//! of the leader prove it faulty before anybody has accepted a value, as long as messages between the others arrive.
//! The leader breaks the rule that a proposer issues one proposal for each number. [PAXOS-01 §2.2]

use super::ambition::covet;
use super::catalogue::HERE;
use super::pair::Pair;
use crate::description::Description;
use crate::material::Material;
use crate::strings::wishes;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use synod_kernel::{Batch, Effect, Input, Message, Outbox, ReplicaId, Seq, Target};
use synod_protocols::paxos::{Accepted, Ballot, Chosen, Hint, Replica, Vow};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "two-values",
    tells: "A leader proposes one value to some replicas and another to the rest, in one ballot, and tells each side \
        that its value is chosen.",
    withstood: "With a guard, no replica accepts either value, and the two signed proposals prove the leader faulty.",
    breaks: &["Agreement"],
    sources: &["PAXOS-01 §2.2"],
    rows: &["L-19"],
    protocols: HERE,
};

/// Double proposals remembered, at most. The oldest sequence numbers are dropped first.
const LIES_MAX: usize = 1024;

/// Proposes one value to some replicas and another to the rest.
#[derive(Clone, Debug, Default, Hash)]
pub struct TwoValues {
    pair: Pair,
    material: Material,
    lies: BTreeMap<(Ballot, Seq), Lie>,
}

/// Two proposals for one sequence number.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Lie {
    told: BTreeMap<ReplicaId, Batch>,
    /// The replicas that accepted what they were sent.
    accepted: BTreeSet<ReplicaId>,
}

impl Adversary<Replica> for TwoValues {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        _: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        self.material.note(&input);
        if let Input::Deliver { from, message: Message::Vow(Vow::Accepted(accepted)) } = &input {
            self.count(byzantine, *from, *accepted, out);
        }
        let Some(input) = covet(byzantine.core(at), input) else { return };
        let inputs = self.pair.next(byzantine.core(at), input);
        for effect in inputs.into_iter().flat_map(|input| wishes(byzantine, at, input)).collect::<Vec<_>>() {
            match effect {
                Effect::Send { message: Message::Hint(Hint::Accept { ballot, seq, value }), .. } => {
                    self.propose_twice(byzantine, ballot, seq, &value, out);
                }
                // Each side is told about its own value instead.
                Effect::Send { message: Message::Hint(Hint::Chosen(chosen)), .. }
                    if self.lies.contains_key(&(chosen.accepted.ballot, chosen.accepted.seq)) => {}
                effect => out.append([effect]),
            }
        }
    }
}

impl TwoValues {
    fn propose_twice(
        &mut self,
        byzantine: &ByzantineReplicas<Replica>,
        ballot: Ballot,
        seq: Seq,
        value: &Batch,
        out: &mut Outbox<Replica>,
    ) {
        let other = self.pair.other(value).or_else(|| self.material.another(value)).unwrap_or_else(|| value.clone());
        let victims: Vec<ReplicaId> = byzantine.honest().collect();
        let half = victims.len() / 2;
        let lie = self.lies.entry((ballot, seq)).or_insert_with(|| {
            let told = victims.iter().enumerate();
            let told = told.map(|(index, &id)| (id, if index < half { value.clone() } else { other.clone() }));
            Lie { told: told.collect(), accepted: BTreeSet::new() }
        });
        for (&id, value) in &lie.told {
            out.hint(Target::One(id), Hint::Accept { ballot, seq, value: value.clone() });
        }
        while self.lies.len() > LIES_MAX {
            self.lies.pop_first();
        }
    }

    /// Tells a side that its value is chosen, once it would be if all corrupted replicas had accepted it.
    fn count(
        &mut self,
        byzantine: &ByzantineReplicas<Replica>,
        from: ReplicaId,
        accepted: Accepted,
        out: &mut Outbox<Replica>,
    ) {
        let Some(lie) = self.lies.get_mut(&(accepted.ballot, accepted.seq)) else { return };
        lie.accepted.insert(from);
        let side = |id: &ReplicaId| lie.told.get(id).is_some_and(|value| value.digest() == accepted.value);
        let acceptors: BTreeSet<ReplicaId> =
            lie.accepted.iter().copied().filter(|id| side(id)).chain(byzantine.ids()).collect();
        if acceptors.len() < byzantine.membership().strong() {
            return;
        }
        let chosen = Chosen { accepted, acceptors: acceptors.into_iter().collect() };
        for &id in lie.told.keys().filter(|id| side(id)) {
            out.hint(Target::One(id), Hint::Chosen(chosen.clone()));
        }
    }
}
