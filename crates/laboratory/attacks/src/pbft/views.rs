//! A new primary that starts its view twice, or only for some replicas.
//!
//! Different quorums of view-change messages lead to different proposals, and each NEW-VIEW is valid by itself. Some
//! replicas get one, some another, some none. With f: both contain what was decided, and at all other sequence numbers
//! a strong quorum prepares at most one of the two. With f+1: a quorum of view-change messages can leave out what was
//! decided, and each half gets enough votes. [PBFT-OSDI99 §4.4]

use super::catalogue::HERE;
use super::forge::{Chorus, ViewChanges, overhear, overwrite, provoke, sign, tell};
use crate::description::Description;
use crate::strings::{receivers, wishes};
use alloc::vec::Vec;
use synod_kernel::{Effect, Input, Message, Outbox, ReplicaId, Request, Signed, Target};
use synod_protocols::pbft::{Hint, JustifiedViewChange, NewView, Replica, ViewChange, Vow};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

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
    view_changes: ViewChanges,
    chorus: Chorus,
}

impl TwoNewViews {
    /// Remembers the view-change message of a corrupted replica, and a copy of it that reports nothing prepared.
    fn note_both(&mut self, byzantine: &ByzantineReplicas<Replica>, at: ReplicaId, justified: &JustifiedViewChange) {
        self.view_changes.note(justified);
        if let Ok(empty) = ViewChange::new(justified.view(), None, Vec::new(), byzantine.membership())
            && let Ok(empty) = JustifiedViewChange::new(sign(byzantine, at, empty), justified.proof().clone())
        {
            self.view_changes.note(&empty);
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
        let named = |view_change: &Signed<ViewChange>| view_change.statement().prepared().len();
        let fullest = self.view_changes.new_view(byzantine, at, view, |view_change| usize::MAX - named(view_change));
        let emptiest = self.view_changes.new_view(byzantine, at, view, named);
        for to in receivers(byzantine, at, Target::Others) {
            let told = match choose.choose("which view", 5) {
                0 => continue,
                1 | 2 => fullest.as_ref(),
                _ => emptiest.as_ref(),
            };
            let told = told.unwrap_or(message);
            tell(to, Vow::NewView(told.clone()), out);
            self.chorus.back_all(byzantine, at, to, told.statement(), out);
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
        self.view_changes.hear(&input);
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
                Effect::Send { message: Message::Vow(Vow::ViewChange(ref justified)), .. } => {
                    self.note_both(byzantine, at, justified);
                    out.append([effect]);
                }
                effect => out.append([effect]),
            }
        }
    }
}
