//! False reports in view changes, which are how Zyzzyva was made to fork. [ABRAHAM-17]
//!
//! The corrupted replicas split their offers, keep rounds from most replicas, and provoke view changes, so that views
//! end while replicas differ in what they have accepted and prepared. Then they report nothing, or claim to have
//! accepted whatever others have, in the latest view, or pass the certificate of a round off as that of a batch, or
//! show the certificates of an earlier view. If they have the first primary, they may also begin a [`Contest`]. With f:
//! f+1 reports of a batch include a true one. With f+1: they make a new view replace what a client has believed.

use super::HERE;
use super::offers::{Hop, SplitOffers};
use crate::description::Description;
use crate::pbft::contest::Contest;
use crate::pbft::forge::{ViewChanges, sign, tell};
use crate::strings::{any, keep, receivers, say};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::time::Duration;
use synod_kernel::{Address, Digest, Effect, Input, Message, Outbox, ReplicaId, Seq, Target, View};
use synod_protocols::pbft::{Acceptance, Hint, JustifiedViewChange, Replica, Reports, Suspect, ViewChange, Vow};
use synod_testkit::adversary::{Adversary, ByzantineReplicas, Letter};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "false-acceptances",
    tells: "In their view-change messages the corrupted replicas hide what they have accepted, or claim to have \
            accepted other batches in the latest view. They invent acceptances for a replica that starts. As \
            primaries they split their offers and withhold rounds.",
    withstood: "A batch that all replicas have accepted is reported by f+1 honest ones, and any other batch by f \
                replicas at most.",
    breaks: &["AcknowledgedWrites"],
    sources: &["ABRAHAM-17", "SBFT-19"],
    rows: &["V-31", "V-32", "V-33"],
    protocols: HERE,
};

/// Batches remembered for each sequence number, and sequence numbers, at most.
const BATCHES_MAX: usize = 4;
const SLOTS_MAX: usize = 64;
/// Reports of earlier views that are remembered, at most.
const OLD_MAX: usize = 2;

/// Sequence numbers after its stable checkpoint that a report may name: every window has as many.
const REPORTED: u64 = 2;
/// Acceptances that a starting replica is told of. They have to reach beyond the offers that are on their way to it.
const INVENTED: u64 = 12;

/// Lies about what it has accepted. Where every choice is the first, as in scripts, it only reports nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct FalseAcceptances {
    offers: SplitOffers,
    view_changes: ViewChanges,
    /// The batches that anybody was offered or has reported.
    seen: BTreeMap<Seq, Vec<Digest>>,
    /// The true reports of earlier views that have certificates.
    old: Vec<ViewChange>,
    contest: Contest,
}

impl FalseAcceptances {
    fn learn(&mut self, message: &Message<Replica>, choose: &mut dyn Chooser) {
        let named: Vec<(Seq, Digest)> = match message {
            Message::Hint(Hint::Offer { seq, batch, .. }) => [(*seq, batch.digest())].into(),
            Message::Vow(Vow::ViewChange(justified)) => {
                justified.vote().statement().reports().accepted.iter().map(|it| (it.seq, it.digest)).collect()
            }
            Message::Hint(_) | Message::Vow(_) => return,
        };
        for (seq, digest) in named {
            let known = self.seen.entry(seq).or_default();
            if !known.contains(&digest) {
                keep(known, digest, BATCHES_MAX, choose);
            }
        }
        while self.seen.len() > SLOTS_MAX {
            self.seen.pop_first();
        }
    }

    fn falsify(
        &self,
        truth: &ViewChange,
        byzantine: &ByzantineReplicas<Replica>,
        choose: &mut dyn Chooser,
    ) -> Option<ViewChange> {
        let members = byzantine.membership();
        let mut alone = Vec::new();
        let mut reports = Reports::default();
        let shown = match choose.choose("report", 6) {
            0 => None,
            1 => {
                let lasts = truth.all_prepared().filter(|proof| proof.certificate().statement().seq == proof.seq());
                alone = lasts.map(|proof| proof.certificate().clone()).collect();
                None
            }
            2 => {
                reports.accepted = self.claim(truth, |_, _| true, choose);
                None
            }
            3 => any(&self.old, "old certificates", choose),
            _ => {
                // A claim decides something only where it has a certificate against it.
                let is_rival = |seq, batch| truth.all_prepared().any(|it| it.seq() == seq && it.batch() != batch);
                reports.accepted = self.claim(truth, is_rival, choose);
                Some(truth)
            }
        };
        if let Some(shown) = shown {
            alone = shown.prepared().to_vec();
            reports.prepared.clone_from(&shown.reports().prepared);
        }
        ViewChange::new(truth.view(), truth.stable().cloned(), alone, members).ok()?.with_reports(reports, members).ok()
    }

    /// Acceptances in the latest view, of batches that the liar has seen and that suit it.
    fn claim(
        &self,
        truth: &ViewChange,
        suits: impl Fn(Seq, Digest) -> bool,
        choose: &mut dyn Chooser,
    ) -> Vec<Acceptance> {
        let view = truth.view().minus(1);
        let stable = truth.stable_seq();
        let last = truth.reports().accepted.last().map_or(stable, |last| last.seq).max(stable.plus(REPORTED));
        let mut claimed = Vec::new();
        for (&seq, batches) in self.seen.range(stable.next()..=last) {
            let suitable: Vec<Digest> = batches.iter().copied().filter(|batch| suits(seq, *batch)).collect();
            if let Some(&digest) = any(&suitable, "claimed", choose) {
                claimed.push(Acceptance { view, seq, digest });
            }
        }
        claimed
    }

    /// Keeps the certificates of a true report, to show them when they are old.
    fn keep_certificates(&mut self, truth: &ViewChange, choose: &mut dyn Chooser) {
        if truth.all_prepared().next().is_some() {
            keep(&mut self.old, truth.clone(), OLD_MAX, choose);
        }
    }

    /// What the liar tells a replica that starts: that the last batch which it has seen stands at the next numbers,
    /// too.
    fn invent(&self, view: View) -> Vec<Acceptance> {
        let last = self.seen.last_key_value().and_then(|(seq, batches)| Some((*seq, *batches.first()?)));
        let again = |(seq, digest): (Seq, Digest)| (1..=INVENTED).map(move |it| (seq.plus(it), digest));
        last.into_iter().flat_map(again).map(|(seq, digest)| Acceptance { view, seq, digest }).collect()
    }

    fn depart(
        &mut self,
        byzantine: &ByzantineReplicas<Replica>,
        hop: Hop,
        truth: &JustifiedViewChange,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        let Hop { at, to } = hop;
        let told = self.view_changes.by(truth.view(), at).cloned();
        let lie = told.or_else(|| {
            let report = truth.vote().statement();
            // Certificates up to the stable checkpoint would not decode.
            self.old.retain(|old| old.stable_seq() == report.stable_seq());
            let lie = self.falsify(report, byzantine, choose);
            self.keep_certificates(report, choose);
            Some(sign(byzantine, at, lie?))
        });
        if let Some(justified) = lie.and_then(|lie| JustifiedViewChange::new(lie, truth.proof().clone()).ok()) {
            self.view_changes.note(&justified);
            tell(to, Vow::ViewChange(justified), out);
        }
    }
}

impl Adversary<Replica> for FalseAcceptances {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        self.view_changes.hear(&input);
        if let Input::Deliver { message, .. } = &input {
            self.learn(message, choose);
        }
        if choose.choose("provoke", 40) == 39 {
            let view = byzantine.core(at).view();
            out.hint(Target::Others, Hint::Suspect(sign(byzantine, at, Suspect { view })));
        }
        let mut split = Outbox::default();
        self.offers.step(byzantine, at, input, choose, &mut split);
        for effect in split.take() {
            let Effect::Send { to, message } = effect else {
                out.append([effect]);
                continue;
            };
            self.learn(&message, choose);
            for to in receivers(byzantine, at, to) {
                match &message {
                    Message::Vow(Vow::ViewChange(truth)) => self.depart(byzantine, Hop { at, to }, truth, choose, out),
                    Message::Vow(Vow::NewView(truth)) => {
                        // Its own false report counts first.
                        let is_honest =
                            |report: &synod_kernel::Signed<_>| usize::from(!byzantine.contains(report.signer()));
                        let lie = self.view_changes.new_view(byzantine, at, truth.statement().view(), is_honest);
                        tell(to, Vow::NewView(lie.unwrap_or_else(|| truth.clone())), out);
                    }
                    &Message::Hint(Hint::Accepted { nonce, .. }) => {
                        let accepted = self.invent(byzantine.core(at).view());
                        out.hint(Target::One(to), Hint::Accepted { nonce, accepted });
                    }
                    Message::Hint(Hint::Round { .. }) | Message::Vow(Vow::Commit(_))
                        if choose.choose("withholds", 2) == 1 => {}
                    Message::Hint(_) | Message::Vow(_) => say(to, message.clone(), out),
                }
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
        if self.contest.holds(byzantine, link, &letter, choose) {
            return Duration::MAX;
        }
        self.offers.delay(byzantine, link, letter, choose)
    }
}
