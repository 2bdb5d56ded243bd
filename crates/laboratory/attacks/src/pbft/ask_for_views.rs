//! A slow primary that was replaced says that it has lost its log, and asks for view after view until it leads again.
//!
//! Nobody can check that claim. With f or more: this costs time. It asks one replica at a time, so that the others do
//! not learn who has asked. Replicas grant few views in a row, and hold each primary to the same pace.

use super::catalogue::HERE;
use super::forge::sign;
use super::slow::is_proposal;
use crate::description::Description;
use crate::strings::wishes;
use alloc::vec::Vec;
use synod_kernel::{Effect, Input, Outbox, ReplicaId, Target};
use synod_protocols::pbft::{Hint, Inquiry, Replica, Suspect, Timer};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "ask-for-views",
    tells: "A corrupted replica says that it has lost its log, and asks for view after view until it is the primary. \
        Then it proposes only once in a status interval.",
    withstood: "Few views are granted in a row, and a slow primary is replaced within seconds.",
    breaks: &[],
    sources: &["AARDVARK-09"],
    rows: &["L-29"],
    protocols: HERE,
};

/// Proposals held, at most.
const HELD_MAX: usize = 64;

/// Asks for views, and leads slowly.
#[derive(Clone, Debug, Default, Hash)]
pub struct AskForViews {
    held: Vec<(ReplicaId, Effect<Replica>)>,
}

impl Adversary<Replica> for AskForViews {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        _: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        let is_time = matches!(input, Input::Timeout(Timer::Status));
        for effect in wishes(byzantine, at, input) {
            let is_held = is_proposal(&effect) && self.held.len() < HELD_MAX;
            if is_held { self.held.push((at, effect)) } else { out.append([effect]) }
        }
        if !is_time {
            return;
        }
        out.append(self.held.extract_if(.., |(holder, _)| *holder == at).map(|(_, effect)| effect));
        let view = byzantine.core(at).view();
        if !byzantine.contains(byzantine.membership().primary(view)) {
            let backups = (1..).map(|later| byzantine.membership().primary(view.plus(later)));
            let asked = backups.take(byzantine.membership().size().into()).find(|id| !byzantine.contains(*id));
            out.hint(
                asked.map_or(Target::Others, Target::One),
                Hint::Inquiry(Inquiry::Ask { nonce: 0, view, wanted: view.next() }),
            );
            out.hint(Target::Others, Hint::Suspect(sign(byzantine, at, Suspect { view })));
        }
    }
}
