//! Keeps the suspicions of honest replicas, and uses them when these no longer suspect anybody.
//!
//! One honest suspicion and those of f corrupted replicas prove that a view may be left. If they are kept, they prove
//! it at any later moment of that view, when all goes well, and with a view-change message that reports nothing
//! prepared. With f: this costs one view change each time, and nothing is lost. With f+1: no honest suspicion is
//! needed. (decision 0007)

use super::catalogue::HERE;
use super::forge::{sign, tell};
use crate::description::Description;
use crate::strings::{once_in, victim};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use synod_kernel::certificate::Weak;
use synod_kernel::{Input, Message, Outbox, ReplicaId, Signed, Tally, View};
use synod_protocols::pbft::{Hint, JustifiedViewChange, Replica, Suspect, ViewChange, Vow};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "hoard-suspicions",
    tells: "The corrupted replicas keep suspicions of other replicas, and use them to leave a view while all goes \
        well, with an empty view-change message.",
    withstood: "This costs one view change for each view in which an honest replica had suspected the primary, and \
        nothing else.",
    breaks: &[],
    sources: &["PBFT-OSDI99 §4.5.2"],
    rows: &["V-01", "V-09", "V-18"],
    protocols: HERE,
};

/// Views whose suspicions are kept, at most.
const VIEWS_MAX: usize = 16;

/// Keeps suspicions for later.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct HoardSuspicions {
    kept: BTreeMap<View, BTreeMap<ReplicaId, Signed<Suspect>>>,
}

impl HoardSuspicions {
    /// Leaves a view, if the kept suspicions and those of the corrupted replicas prove that it may be left.
    fn justified_view_change(
        &self,
        byzantine: &ByzantineReplicas<Replica>,
        at: ReplicaId,
        view: View,
    ) -> Option<JustifiedViewChange> {
        let statement = Suspect { view };
        let mut tally = Tally::<Suspect, Weak>::default();
        let ours = byzantine.ids().map(|id| sign(byzantine, id, statement));
        for vote in self.kept.get(&view)?.values().cloned().chain(ours) {
            tally.cast(vote).ok()?;
        }
        let proof = tally.certificate(&statement, byzantine.membership())?;
        let view_change = ViewChange::new(view.plus(1), None, Vec::new(), byzantine.membership()).ok()?;
        JustifiedViewChange::new(sign(byzantine, at, view_change), proof).ok()
    }
}

impl Adversary<Replica> for HoardSuspicions {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        if let Input::Deliver { message: Message::Hint(Hint::Suspect(vote)), .. } = &input {
            self.kept.entry(vote.statement().view).or_default().insert(vote.signer(), vote.clone());
            if self.kept.len() > VIEWS_MAX {
                self.kept.pop_first();
            }
        }
        byzantine.behave(at, input, out);
        if !once_in(20, "use it", choose) {
            return;
        }
        let current = byzantine.core(at).view();
        // Suspicions of earlier views are useless now.
        self.kept.retain(|view, _| *view >= current);
        if let (Some(to), Some(justified)) =
            (victim(byzantine, choose), self.justified_view_change(byzantine, at, current))
        {
            tell(to, Vow::ViewChange(justified), out);
        }
    }
}
