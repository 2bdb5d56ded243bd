//! Suspects every primary in every view, all the time, and also in distant views.
//!
//! With f: leaving a view takes f+1 suspicions. With f+1: the suspicions of the corrupted replicas alone prove that any
//! view may be left, so all replicas are sent from one distant view to the next before anything is decided. (decision
//! 0007)

use super::catalogue::HERE;
use super::forge::{hint, sign, tell};
use crate::description::Description;
use crate::strings::once_in;
use alloc::vec::Vec;
use synod_kernel::certificate::Weak;
use synod_kernel::{Input, Outbox, ReplicaId, Tally, View};
use synod_protocols::pbft::{Hint, JustifiedViewChange, Replica, Suspect, ViewChange, Vow};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "suspect-always",
    tells: "The corrupted replicas suspect every primary in every view, all the time, and also in later views.",
    withstood: "A view is left only when f+1 replicas suspect its primary, and one of them is honest.",
    breaks: &["ViewsTerminate"],
    sources: &["PBFT-OSDI99 §4.5.2"],
    rows: &["V-01", "V-02", "V-18", "V-27"],
    protocols: HERE,
};

/// Suspects every primary.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct SuspectAlways;

/// Leaves a distant view because all corrupted replicas suspect its primary, if they are enough to prove that.
fn jump(byzantine: &ByzantineReplicas<Replica>, at: ReplicaId, view: View) -> Option<JustifiedViewChange> {
    let statement = Suspect { view };
    let mut tally = Tally::<Suspect, Weak>::default();
    for id in byzantine.ids() {
        tally.cast(sign(byzantine, id, statement)).ok()?;
    }
    let proof = tally.certificate(&statement, byzantine.membership())?;
    let view_change = ViewChange::new(view.plus(1), None, Vec::new(), byzantine.membership()).ok()?;
    JustifiedViewChange::new(sign(byzantine, at, view_change), proof).ok()
}

impl Adversary<Replica> for SuspectAlways {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        byzantine.behave(at, input, out);
        if !once_in(3, "suspect", choose) {
            return;
        }
        let current = byzantine.core(at).view();
        let view = match choose.choose("which view", 8) {
            0 => current.plus(1),
            // A distant view, always the same one, so that the corrupted replicas agree on it. It still has many views
            // after it.
            1 => View::new(1 << 40),
            _ => current,
        };
        if let Some(justified) = jump(byzantine, at, current.plus(1 << choose.choose("how far", 16))) {
            for to in byzantine.honest() {
                tell(to, Vow::ViewChange(justified.clone()), out);
            }
        }
        let vote = sign(byzantine, at, Suspect { view });
        for to in byzantine.honest().collect::<Vec<_>>() {
            hint(to, Hint::Suspect(vote.clone()), out);
        }
    }
}
