//! Sends clients wrong answers: a result with a wrong bit, or the right result with a wrong sequence number.
//!
//! All corrupted replicas send the same wrong answer, so there are f equal ones. With f: a client needs f+1. With f+1:
//! it believes an answer that no honest replica gave. [PBFT-OSDI99 §4.1]

use crate::description::{Description, Protocols};
use crate::strings::wishes;
use bytes::Bytes;
use synod_kernel::reply::{AcceptedIn, Answer, AnswerKind};
use synod_kernel::{Effect, Input, Outbox, Process, ReplicaId, Reply};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(crate) const DESCRIPTION: Description = Description {
    name: "lying-replies",
    tells: "The corrupted replicas send clients a result with a wrong bit, or the right result with a wrong sequence \
        number, all of them the same.",
    withstood: "A client believes only what f+1 replicas say.",
    breaks: &["AcknowledgedWrites", "Results"],
    sources: &["PBFT-OSDI99 §4.1"],
    rows: &["C-13", "C-14", "L-25"],
    protocols: Protocols::Every,
};

/// Answers wrongly.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct LyingReplies;

/// The wrong answer that all corrupted replicas send instead of a reply. None if the reply has only the digest of the
/// result: without the result, no wrong one can be made that a client still decodes.
fn lie<P: Process>(byzantine: &ByzantineReplicas<P>, at: ReplicaId, truth: &Reply) -> Option<Reply> {
    let Answer { request, seq, .. } = *truth.answer();
    let mut result = truth.result()?.to_vec();
    let mut seq = seq;
    match result.last_mut() {
        Some(last) if request.id.get().is_multiple_of(2) => *last ^= 1,
        Some(_) | None => seq = seq.plus(1),
    }
    if let Some(history) = truth.history() {
        let accepted = AcceptedIn { view: truth.view(), history };
        let lie = Reply::speculative(at, accepted, request, seq, Bytes::from(result));
        return Some(if truth.kind() == AnswerKind::Prepared { lie.when_prepared() } else { lie });
    }
    Some(Reply::sign(truth.view(), request, seq, Bytes::from(result), byzantine.domain(), byzantine.signer(at)))
}

impl<P: Process> Adversary<P> for LyingReplies {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<P>,
        at: ReplicaId,
        input: Input<P>,
        _: &mut dyn Chooser,
        out: &mut Outbox<P>,
    ) {
        for effect in wishes(byzantine, at, input) {
            match effect {
                Effect::Reply { reply, .. } => {
                    if let Some(lie) = lie(byzantine, at, &reply) {
                        out.reply(lie);
                    }
                }
                effect => out.append([effect]),
            }
        }
    }
}
