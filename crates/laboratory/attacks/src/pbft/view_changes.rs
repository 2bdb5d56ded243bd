//! Sends false view-change messages, different ones to each replica, and starts views from the emptiest messages.
//!
//! A view-change message may leave out prepared certificates, contain older ones, or name an older checkpoint; each of
//! these is well-formed. The corrupted replicas may also begin a contest. With f: a strong quorum of view-change
//! messages includes one of an honest replica that reports what was decided. With f+1: a corrupted primary finds a
//! quorum without one, its accomplices vote for its proposals, and what clients were told is overwritten.
//! [PBFT-OSDI99 §4.4]

use super::catalogue::HERE;
use super::contest::Contest;
use super::forge::{Chorus, ViewChanges, overhear, overwrite, provoke, sign, tell};
use crate::description::Description;
use crate::strings::{any, receivers, wishes};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::time::Duration;
use synod_kernel::{Address, Certificate, Effect, Input, Message, Outbox, ReplicaId, Request, Seq};
use synod_protocols::pbft::{Checkpoint, JustifiedViewChange, Prepare, Replica, ViewChange, Vow};
use synod_testkit::adversary::{Adversary, ByzantineReplicas, Letter};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "shade-reports",
    tells: "In their view-change messages the corrupted replicas report no prepared batches, old ones, or an old \
        checkpoint, different to each replica. As primaries they start views from the emptiest messages.",
    withstood: "Every strong quorum of view-change messages includes one of an honest replica that reports what was \
        decided.",
    breaks: &["Agreement"],
    sources: &["PBFT-OSDI99 §4.4"],
    rows: &["V-09", "V-10", "V-11", "V-25", "V-26"],
    protocols: HERE,
};

/// Old certificates kept, at most: of checkpoints in all, and of prepared batches for each sequence number.
const OLD_MAX: usize = 4;
/// Sequence numbers whose old certificates are kept, at most.
const SLOTS_MAX: usize = 64;

/// Sends false view-change messages.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ShadeReports {
    seen: Vec<Request>,
    view_changes: ViewChanges,
    chorus: Chorus,
    checkpoints: Vec<Certificate<Checkpoint>>,
    prepared: BTreeMap<Seq, Vec<Certificate<Prepare>>>,
    contest: Contest,
}

impl ShadeReports {
    /// Keeps the certificates in a view-change message, to use them when they are old.
    fn learn(&mut self, view_change: &ViewChange) {
        if let Some(stable) = view_change.stable().filter(|stable| !self.checkpoints.contains(stable))
            && self.checkpoints.len() < OLD_MAX
        {
            self.checkpoints.push(stable.clone());
        }
        for proof in view_change.prepared() {
            let kept = self.prepared.entry(proof.statement().seq).or_default();
            if kept.len() < OLD_MAX && !kept.contains(proof) {
                kept.push(proof.clone());
            }
        }
        while self.prepared.len() > SLOTS_MAX {
            self.prepared.pop_first();
        }
    }

    /// A false view-change message in place of the true one.
    fn shade(
        &self,
        truth: &ViewChange,
        byzantine: &ByzantineReplicas<Replica>,
        choose: &mut dyn Chooser,
    ) -> ViewChange {
        let stable = match choose.choose("checkpoint", 3) {
            0 => None,
            1 => any(&self.checkpoints, "which checkpoint", choose).cloned(),
            _ => truth.stable().cloned(),
        };
        let low = stable.as_ref().map_or(Seq::default(), |stable| stable.statement().seq);
        let is_usable =
            |proof: &&Certificate<Prepare>| proof.statement().seq > low && proof.statement().view < truth.view();
        let prepared = match choose.choose("prepared", 4) {
            0 | 1 => Vec::new(),
            2 => {
                let oldest = self.prepared.values().filter_map(|kept| kept.iter().find(is_usable));
                // Certificates beyond one window would not decode.
                oldest.filter(|proof| proof.statement().seq <= low.plus(8)).cloned().collect()
            }
            _ => {
                let mut named = Vec::new();
                for proof in truth.prepared().iter().filter(is_usable) {
                    if choose.choose("name", 2) == 0 {
                        named.push(proof.clone());
                    }
                }
                named
            }
        };
        ViewChange::new(truth.view(), stable, prepared, byzantine.membership()).unwrap_or_else(|_| truth.clone())
    }

    fn depart(
        &mut self,
        byzantine: &ByzantineReplicas<Replica>,
        at: ReplicaId,
        to: ReplicaId,
        truth: &JustifiedViewChange,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        let view_change = self.shade(truth.vote().statement(), byzantine, choose);
        if let Ok(justified) = JustifiedViewChange::new(sign(byzantine, at, view_change), truth.proof().clone()) {
            self.view_changes.note(&justified);
            tell(to, Vow::ViewChange(justified), out);
        }
    }
}

impl Adversary<Replica> for ShadeReports {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        self.view_changes.hear(&input);
        overhear(&mut self.seen, &input, choose);
        provoke(byzantine, at, choose, out);
        self.chorus.hear(byzantine, at, &input, out);
        if let Input::Deliver { message: Message::Vow(Vow::ViewChange(justified)), .. } = &input {
            self.learn(justified.vote().statement());
        }
        for effect in wishes(byzantine, at, input) {
            match effect {
                Effect::Send { to, message: Message::Vow(Vow::ViewChange(justified)) } => {
                    self.learn(justified.vote().statement());
                    for to in receivers(byzantine, at, to) {
                        self.depart(byzantine, at, to, &justified, choose, out);
                    }
                }
                Effect::Send { to, message: Message::Vow(Vow::NewView(message)) } => {
                    let view = message.statement().view();
                    let emptiest = self
                        .view_changes
                        .new_view(byzantine, at, view, |view_change| view_change.statement().prepared().len());
                    let message = emptiest.unwrap_or(message);
                    for to in byzantine.honest() {
                        self.chorus.back_all(byzantine, at, to, message.statement(), out);
                    }
                    out.append([Effect::Send { to, message: Message::Vow(Vow::NewView(message.clone())) }]);
                    overwrite(byzantine, at, message.statement(), &self.seen, choose, out);
                }
                effect => out.append([effect]),
            }
        }
    }

    fn delay(
        &mut self,
        byzantine: &ByzantineReplicas<Replica>,
        link: (Address, Address),
        letter: Letter<'_, Replica>,
        choose: &mut dyn Chooser,
    ) -> Duration {
        if self.contest.holds(byzantine, link, &letter, choose) { Duration::MAX } else { Duration::ZERO }
    }
}
