//! A new primary that starts its view twice, or only for some replicas.
//!
//! Different quorums of view-change messages lead to different proposals, and each NEW-VIEW is valid by itself. Some
//! replicas get one, some another, some none. With f: both contain what was decided, and at all other sequence numbers
//! a strong quorum prepares at most one of the two. With f+1: a quorum of view-change messages can leave out what was
//! decided, and each half gets enough votes. [PBFT-OSDI99 §4.4]

use super::catalogue::HERE;
use super::forge::{Chorus, Reports, overhear, overwrite, provoke, sign, tell};
use crate::description::Description;
use crate::strings::{receivers, wishes};
use alloc::vec::Vec;
use synod_kernel::adversary::{Adversary, ByzantineReplicas};
use synod_kernel::chooser::Chooser;
use synod_kernel::{Effect, Input, Message, Outbox, ReplicaId, Request, Signed, Target};
use synod_protocols::pbft::{Hint, JustifiedViewChange, NewView, Replica, ViewChange, Vow};

pub(super) const DESCRIPTION: Description = Description {
    name: "two-new-views",
    tells: "A new primary starts its view from one quorum of view-change messages for some replicas and from another \
        for the rest, or does not tell some that the view has begun.",
    withstood: "What was decided is in both, and of the rest at most one batch prepares. Replicas that were not told \
        learn it from others.",
    breaks: &["Agreement"],
    sources: &["PBFT-OSDI99 §4.4"],
    rows: &["V-11", "V-14", "V-15", "V-16"],
    protocols: HERE,
};

/// Starts views twice.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct TwoNewViews {
    seen: Vec<Request>,
    reports: Reports,
    chorus: Chorus,
}

impl TwoNewViews {
    /// Remembers the view-change message of a corrupted replica, and a copy of it that reports nothing prepared.
    fn note_both(&mut self, byzantine: &ByzantineReplicas<Replica>, at: ReplicaId, departure: &JustifiedViewChange) {
        self.reports.note(departure);
        if let Ok(empty) = ViewChange::new(departure.view(), None, Vec::new(), byzantine.membership())
            && let Ok(empty) = JustifiedViewChange::new(sign(byzantine, at, empty), departure.proof().clone())
        {
            self.reports.note(&empty);
        }
    }

    fn begin(
        &mut self,
        byzantine: &ByzantineReplicas<Replica>,
        at: ReplicaId,
        message: &Signed<NewView>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        let view = message.statement().view();
        let named = |report: &Signed<ViewChange>| report.statement().prepared().len();
        let fullest = self.reports.new_view(byzantine, at, view, |report| usize::MAX - named(report));
        let emptiest = self.reports.new_view(byzantine, at, view, named);
        for to in receivers(byzantine, at, Target::Others) {
            let told = match choose.choose("which view", 5) {
                0 => continue,
                1 | 2 => fullest.as_ref(),
                _ => emptiest.as_ref(),
            };
            let told = told.unwrap_or(message);
            tell(to, Vow::NewView(told.clone()), out);
            self.chorus.back_all(byzantine, (at, to), told.statement(), out);
        }
    }
}

impl Adversary<Replica> for TwoNewViews {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        self.reports.hear(&input);
        overhear(&mut self.seen, &input, choose);
        provoke(byzantine, at, choose, out);
        self.chorus.hear(byzantine, at, &input, out);
        for effect in wishes(byzantine, at, input) {
            match effect {
                Effect::Send { message: Message::Vow(Vow::NewView(message)), .. } => {
                    self.begin(byzantine, at, &message, choose, out);
                    overwrite(byzantine, at, message.statement(), &self.seen, choose, out);
                }
                // This hint would pass the NEW-VIEW on to replicas that are not supposed to get it.
                Effect::Send { message: Message::Hint(Hint::NewView(_)), .. } => {}
                Effect::Send { message: Message::Vow(Vow::ViewChange(ref departure)), .. } => {
                    self.note_both(byzantine, at, departure);
                    out.extend([effect]);
                }
                effect => out.extend([effect]),
            }
        }
    }
}
