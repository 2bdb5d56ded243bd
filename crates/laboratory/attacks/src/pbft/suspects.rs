//! Suspects every primary in every view, all the time, and also in distant views.
//!
//! With f: leaving a view takes f+1 suspicions. With f+1: the suspicions of the corrupted replicas alone prove that any
//! view may be left, so all replicas are sent from one distant view to the next before anything is decided. (decision
//! 0007)

use super::forge::{hint, sign, tell};
use super::gallery::HERE;
use crate::story::Story;
use crate::strings::once_in;
use alloc::vec::Vec;
use synod_kernel::adversary::{Adversary, Puppets};
use synod_kernel::certificate::Weak;
use synod_kernel::chooser::Chooser;
use synod_kernel::{Input, Outbox, ReplicaId, Tally, View};
use synod_protocols::pbft::{Departure, Hint, Replica, Suspect, ViewChange, Vow};

pub(super) const STORY: Story = Story {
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
fn jump(puppets: &Puppets<Replica>, at: ReplicaId, view: View) -> Option<Departure> {
    let statement = Suspect { view };
    let mut tally = Tally::<Suspect, Weak>::default();
    puppets.ids().try_for_each(|id| tally.cast(sign(puppets, id, statement)).ok())?;
    let proof = tally.certificate(&statement, puppets.membership())?;
    let report = ViewChange::new(view.plus(1), None, Vec::new(), puppets.membership()).ok()?;
    Departure::new(sign(puppets, at, report), proof).ok()
}

impl Adversary<Replica> for SuspectAlways {
    fn step(
        &mut self,
        puppets: &mut Puppets<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        puppets.behave(at, input, out);
        if !once_in(3, "suspect", choose) {
            return;
        }
        let current = puppets.core(at).view();
        let view = match choose.choose("which view", 8) {
            0 => current.plus(1),
            // A distant view, always the same one, so that the corrupted replicas agree on it. It still has many views
            // after it.
            1 => View::new(1 << 40),
            _ => current,
        };
        if let Some(departure) = jump(puppets, at, current.plus(1 << choose.choose("how far", 16))) {
            puppets.honest().for_each(|to| tell(to, Vow::ViewChange(departure.clone()), out));
        }
        let vote = sign(puppets, at, Suspect { view });
        for to in puppets.honest().collect::<Vec<_>>() {
            hint(to, Hint::Suspect(vote.clone()), out);
        }
    }
}
