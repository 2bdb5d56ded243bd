//! Sends more votes for distant views than a replica can keep.
//!
//! Votes may overtake the NEW-VIEW message of their view, so replicas keep a few until it arrives. With f: they keep a
//! few for each sender, however many it sends. With f+1: the same. [PBFT-OSDI99 §4.2]

use super::catalogue::HERE;
use super::forge::{sign, tell};
use crate::description::Description;
use crate::strings::victim;
use synod_kernel::{Digest, Input, Outbox, ReplicaId, Seq};
use synod_protocols::pbft::{Commit, Replica, Vow};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "flood-later-views",
    tells: "The corrupted replicas send one replica thousands of votes for views that nobody is in.",
    withstood: "A few votes of each sender are kept until their view begins, and the others are dropped.",
    breaks: &[],
    sources: &["PBFT-OSDI99 §4.2"],
    rows: &["B-17", "V-17"],
    protocols: HERE,
};

/// Votes in one run: they would need more memory than everything else that a replica keeps.
const VOTES_MAX: u64 = 8_000;
/// Votes at a time.
const AT_ONCE: u64 = 16;
/// The distance of the views.
const FAR: u64 = 1 << 32;

/// Floods one replica.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct FloodLaterViews {
    victim: Option<ReplicaId>,
    sent: u64,
}

impl Adversary<Replica> for FloodLaterViews {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        byzantine.behave(at, input, out);
        if self.victim.is_none() {
            self.victim = victim(byzantine, choose);
        }
        let Some(to) = self.victim else { return };
        if self.sent >= VOTES_MAX {
            return;
        }
        let view = byzantine.core(at).view().plus(FAR);
        let vote = sign(byzantine, at, Commit { view, seq: Seq::new(self.sent), digest: Digest::ZERO });
        for _ in 0..AT_ONCE {
            tell(to, Vow::Commit(vote.clone()), out);
        }
        self.sent += AT_ONCE;
    }
}
