//! Uses the largest views and sequence numbers, which cannot be counted any further.
//!
//! With f: numbers that are far away are ignored, and no replica counts past the last one. A view-change message that
//! leaves the last view is invalid, and so is one that leaves a view for another than the next one. Such messages are
//! written byte by byte, because the types cannot express them. With f+1: the same. [PBFT-OSDI99 §4.4]

use super::catalogue::HERE;
use super::forge::{hint, sign, tell};
use crate::description::Description;
use crate::strings::once_in;
use alloc::vec::Vec;
use synod_kernel::certificate::Weak;
use synod_kernel::codec::decode_own;
use synod_kernel::descriptor::MAX_WINDOW;
use synod_kernel::{Certificate, Digest, Encode, Input, Message, Outbox, ReplicaId, Scope, Seq, View, Writer};
use synod_protocols::pbft::{
    Checkpoint, Commit, Hint, JustifiedViewChange, Prepare, Progress, Replica, Suspect, ViewChange, Vow,
};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "last-numbers",
    tells: "The corrupted replicas vote, suspect, leave views and report progress at the largest view and sequence \
        numbers that exist.",
    withstood: "Such numbers are ignored or refused, and no replica counts past them.",
    breaks: &[],
    sources: &["PBFT-OSDI99 §4.4"],
    rows: &["L-04", "L-05", "V-18"],
    protocols: HERE,
};

/// How far below the largest number the numbers are, at most.
const BELOW: usize = 3;

/// Uses the largest numbers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct LastNumbers;

fn last(question: &'static str, choose: &mut dyn Chooser) -> u64 {
    u64::MAX - choose.choose(question, BELOW) as u64
}

/// A weak certificate that the primary of a view is suspected, in which all signatures are by the corrupted replica.
fn suspicion(byzantine: &ByzantineReplicas<Replica>, at: ReplicaId, view: View) -> Vec<u8> {
    let own = sign(byzantine, at, Suspect { view });
    let mut writer = Writer::default();
    own.statement().encode(&mut writer);
    writer.count(usize::from(byzantine.membership().size()));
    for signer in byzantine.membership().replicas() {
        signer.encode(&mut writer);
        own.signature().encode(&mut writer);
    }
    writer.into_bytes()
}

/// The bytes of a view-change message that leaves `left`, even if that is the last view. The types cannot express it.
fn justified_view_change(byzantine: &ByzantineReplicas<Replica>, at: ReplicaId, left: View) -> Option<Vec<u8>> {
    let scope = Scope { domain: *byzantine.domain(), membership: *byzantine.membership(), window: MAX_WINDOW };
    let view_change =
        |view| Some(sign(byzantine, at, ViewChange::new(view, None, Vec::new(), byzantine.membership()).ok()?));
    let first: Certificate<Suspect, Weak> =
        decode_own(suspicion(byzantine, at, View::default()).into(), &scope).ok()?;
    let possible = JustifiedViewChange::new(view_change(View::new(1))?, first).ok()?;
    let carried = possible.to_bytes().len();
    let mut bytes = Message::<Replica>::Vow(Vow::ViewChange(possible)).to_bytes();
    // The vow comes last in a message.
    bytes.truncate(bytes.len() - carried);
    bytes.extend(view_change(left.plus(1))?.to_bytes());
    bytes.extend(suspicion(byzantine, at, left));
    Some(bytes)
}

/// A copy of the view-change message `truth`, with the same certificate, but for a view far above the next one.
fn jump(
    byzantine: &ByzantineReplicas<Replica>,
    at: ReplicaId,
    truth: &JustifiedViewChange,
    view: View,
) -> Option<Vec<u8>> {
    let view_change = sign(byzantine, at, ViewChange::new(view, None, Vec::new(), byzantine.membership()).ok()?);
    let mut bytes = Message::<Replica>::Vow(Vow::ViewChange(truth.clone())).to_bytes();
    bytes.truncate(bytes.len() - truth.to_bytes().len());
    bytes.extend(view_change.to_bytes());
    bytes.extend(truth.proof().to_bytes());
    Some(bytes)
}

impl Adversary<Replica> for LastNumbers {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        byzantine.behave(at, input, out);
        if !once_in(20, "last numbers", choose) {
            return;
        }
        let view = View::new(last("last view", choose));
        let seq = Seq::new(last("last place", choose));
        let digest = Digest::of("last numbers", b"");
        for to in byzantine.honest().collect::<Vec<_>>() {
            match choose.choose("what about it", 6) {
                0 => tell(to, Vow::Prepare(sign(byzantine, at, Prepare { view, seq, digest })), out),
                1 => tell(to, Vow::Commit(sign(byzantine, at, Commit { view, seq, digest })), out),
                2 => tell(to, Vow::Checkpoint(sign(byzantine, at, Checkpoint { seq, state: digest })), out),
                3 => {
                    let progress =
                        Progress { view, active: true, stable: seq, ordered: seq, stuck: true, ..Progress::default() };
                    hint(to, Hint::Progress(progress), out);
                }
                _ => hint(to, Hint::Suspect(sign(byzantine, at, Suspect { view })), out),
            }
        }
    }

    fn write(
        &mut self,
        byzantine: &ByzantineReplicas<Replica>,
        at: ReplicaId,
        message: &Message<Replica>,
        choose: &mut dyn Chooser,
    ) -> Vec<u8> {
        let lie = match message {
            Message::Hint(Hint::Suspect(vote)) if vote.statement().view.plus(BELOW as u64).get() == u64::MAX => {
                let leaves = choose.choose("leave it", 2) == 0;
                if leaves { justified_view_change(byzantine, at, vote.statement().view) } else { None }
            }
            Message::Vow(Vow::ViewChange(truth)) if choose.choose("jump", 2) == 0 => {
                jump(byzantine, at, truth, View::new(last("last view", choose)))
            }
            Message::Hint(_) | Message::Vow(_) => None,
        };
        lie.unwrap_or_else(|| message.to_bytes())
    }
}
