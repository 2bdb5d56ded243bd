//! A primary that proposes different batches to different replicas, with the same sequence number.
//!
//! Its accomplices vote, in both phases, for whichever batch each replica was shown. With f: no two honest replicas
//! execute different batches, because each batch needs a strong quorum and honest replicas vote once. The sequence
//! number is stuck, the primary is replaced, and the honest replicas exchange its two signatures, which prove it
//! faulty. With f+1: both halves of the honest replicas get a quorum, and the service forks. This is the reason for the
//! prepare phase. [PBFT-OSDI99 §4.2]

use super::catalogue::HERE;
use crate::description::Description;
use crate::material::Material;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use synod_kernel::{Batch, Effect, Input, Message, Outbox, Record, ReplicaId, Seq, Signed, Target, View};
use synod_protocols::pbft::{Commit, PrePrepare, Prepare, Replica, Vow};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "equivocate",
    tells: "A primary proposes one batch to some replicas and another to the rest, with the same sequence number, and \
        its accomplices vote for whichever each replica was shown.",
    withstood: "No two replicas execute different batches. The primary is replaced, and its two signatures prove it \
        faulty.",
    breaks: &["Agreement"],
    sources: &["PBFT-OSDI99 §4.2"],
    rows: &["L-01", "L-02", "L-26", "B-01", "B-02", "B-21"],
    protocols: HERE,
};

/// The same while the adversary also controls the network.
pub(super) const DESCRIPTION_KEEP_APART: Description = Description {
    name: "keep-apart",
    tells: "Like equivocate, and the corrupted replicas also decide when all messages arrive, so that one replica \
        after the other learns late that there are two batches.",
    withstood: "No two replicas execute different batches, however late messages arrive.",
    breaks: &["Agreement"],
    sources: &["PBFT-OSDI99 §2", "PBFT-OSDI99 §4.2"],
    rows: &["L-01", "N-07"],
    protocols: HERE,
};

/// Double proposals remembered, at most. The oldest sequence numbers are dropped first.
const LIES_MAX: usize = 4096;

/// Batches kept for later, at most.
const SECRETS_MAX: usize = 64;

/// Proposes one batch to some replicas and another to the rest.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Equivocate {
    /// Requests to make the other batch of.
    material: Material,
    /// What each replica was sent for each sequence number.
    lies: BTreeMap<(View, Seq), Lie>,
    /// Batches that no honest replica has seen, each with the one for the other replicas.
    secrets: Vec<[Batch; 2]>,
}

/// Two proposals for one sequence number.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Lie {
    told: BTreeMap<ReplicaId, Batch>,
    /// Corrupted replicas that have not voted for them yet.
    silent: BTreeSet<ReplicaId>,
}

impl Adversary<Replica> for Equivocate {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        self.material.note(&input);
        let mut honest = Outbox::default();
        byzantine.behave(at, input, &mut honest);
        for effect in honest.take() {
            match effect {
                Effect::Send { to, message: Message::Vow(Vow::PrePrepare(proposal)) } => {
                    self.repeat_if_missed(at, to, &proposal);
                    self.propose_twice(byzantine, at, &proposal, choose, out);
                }
                // The core's own votes at this sequence number would give the attack away.
                Effect::Send { message: Message::Vow(vow), .. } if self.is_about_a_lie(&vow) => {}
                // The log of a corrupted replica need not match what it sends.
                Effect::Persist(Record::Vow(Vow::PrePrepare(_))) => {}
                effect => out.append([effect]),
            }
        }
        self.back_the_lies(byzantine, at, out);
    }
}

impl Equivocate {
    /// Keeps two batches that no honest replica has seen, for the next time that a corrupted replica is the primary.
    pub(super) fn conspire(&mut self, secret: [Batch; 2]) {
        if self.secrets.len() < SECRETS_MAX {
            self.secrets.push(secret);
        }
    }

    /// Prepares two proposals for one sequence number, each for the same number of replicas, so that with f neither
    /// gets a quorum. A batch that no honest replica has seen goes to as many as are needed to decide it.
    fn propose_twice(
        &mut self,
        byzantine: &ByzantineReplicas<Replica>,
        at: ReplicaId,
        proposal: &PrePrepare,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        let Prepare { view, seq, .. } = *proposal.vote().statement();
        if !self.lies.contains_key(&(view, seq)) {
            let mut victims: Vec<ReplicaId> = byzantine.honest().collect();
            if !victims.is_empty() {
                let turn = choose.choose("whom to tell which", victims.len());
                victims.rotate_left(turn);
            }
            let enough = byzantine.membership().strong().saturating_sub(byzantine.ids().count()).min(victims.len());
            let (one, other, some) = match self.secrets.pop() {
                Some([one, other]) => (one, Some(other), enough),
                None => {
                    let one = proposal.batch().clone();
                    let other = self.material.another(&one);
                    (one, other, victims.len() / 2)
                }
            };
            let (these, rest) = victims.split_at(some);
            let mut told: BTreeMap<ReplicaId, Batch> = these.iter().map(|&id| (id, one.clone())).collect();
            if let Some(other) = other {
                told.extend(rest.iter().take(some).map(|&id| (id, other.clone())));
            }
            if self.lies.len() >= LIES_MAX {
                self.lies.pop_first();
            }
            self.lies.insert((view, seq), Lie { told, silent: byzantine.ids().collect() });
        }
        // The accomplices need an input before they can vote.
        for accomplice in byzantine.ids().filter(|&id| id != at) {
            let message = Message::Vow(Vow::PrePrepare(proposal.clone()));
            out.append([Effect::Send { to: Target::One(accomplice), message }]);
        }
    }

    /// The core repeats a proposal to a replica that lacks it, perhaps because that replica was still starting. If it
    /// is a victim, the lie is told again.
    fn repeat_if_missed(&mut self, at: ReplicaId, to: Target, proposal: &PrePrepare) {
        let Prepare { view, seq, .. } = *proposal.vote().statement();
        if let (Some(lie), Target::One(victim)) = (self.lies.get_mut(&(view, seq)), to)
            && lie.told.contains_key(&victim)
        {
            lie.silent.insert(at);
        }
    }

    fn is_about_a_lie(&self, vow: &Vow) -> bool {
        match vow {
            Vow::Prepare(vote) => self.lies.contains_key(&(vote.statement().view, vote.statement().seq)),
            Vow::Commit(vote) => self.lies.contains_key(&(vote.statement().view, vote.statement().seq)),
            Vow::PrePrepare(_) | Vow::Checkpoint(_) | Vow::ViewChange(_) | Vow::NewView(_) => false,
        }
    }

    /// This corrupted replica votes where it has not done so yet: for each honest replica, for the batch that it was
    /// sent.
    fn back_the_lies(&mut self, byzantine: &ByzantineReplicas<Replica>, at: ReplicaId, out: &mut Outbox<Replica>) {
        for (&(view, seq), lie) in &mut self.lies {
            if !lie.silent.remove(&at) {
                continue;
            }
            for (&victim, batch) in &lie.told {
                let digest = batch.digest();
                let domain = byzantine.domain();
                let signer = byzantine.signer(at);
                let prepare = Signed::sign(Prepare { view, seq, digest }, domain, signer);
                let proposes = byzantine.membership().primary(view) == at;
                let vote = if proposes {
                    Vow::PrePrepare(PrePrepare::new(prepare, batch.clone()))
                } else {
                    Vow::Prepare(prepare)
                };
                let commit = Vow::Commit(Signed::sign(Commit { view, seq, digest }, domain, signer));
                let to = Target::One(victim);
                out.append([vote, commit].map(|vow| Effect::Send { to, message: Message::Vow(vow) }));
            }
        }
    }
}
