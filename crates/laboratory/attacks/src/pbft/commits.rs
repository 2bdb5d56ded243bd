//! Follows the protocol, except that each COMMIT is followed by another one for another digest.
//!
//! With f or more: the first vote counts, and the two signatures prove their author faulty. No other vow gives the
//! replica away, so this shows whether COMMITs are compared. [PBFT-OSDI99 §4.2]

use super::catalogue::HERE;
use super::forge::sign;
use crate::description::Description;
use crate::strings::wishes;
use synod_kernel::{Digest, Effect, Input, Message, Outbox, ReplicaId};
use synod_protocols::pbft::{Commit, Replica, Vow};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "double-commit",
    tells: "The corrupted replicas follow the protocol, and send a second COMMIT, for another batch, after each one.",
    withstood: "Only the first vote counts, and the two signatures prove their author faulty.",
    breaks: &[],
    sources: &["PBFT-OSDI99 §4.2"],
    rows: &["B-02"],
    protocols: HERE,
};

/// Commits twice.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct DoubleCommit;

impl Adversary<Replica> for DoubleCommit {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        _: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        for effect in wishes(byzantine, at, input) {
            let Effect::Send { to, message: Message::Vow(Vow::Commit(vote)) } = &effect else {
                out.append([effect]);
                continue;
            };
            let other = sign(byzantine, at, Commit { digest: Digest::ZERO, ..*vote.statement() });
            let second = Effect::Send { to: *to, message: Message::Vow(Vow::Commit(other)) };
            out.append([effect, second]);
        }
    }
}
