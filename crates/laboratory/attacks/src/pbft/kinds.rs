//! Presents the PREPAREs of a quorum as its COMMITs.
//!
//! Both name a view, a sequence number and a digest, in the same bytes. A replica that mistook one for the other would
//! treat a batch as decided although no quorum has to remember it. With f: a signature also covers the kind of message,
//! so the certificate is refused. It is written byte by byte, because the types of honest replicas cannot express it.
//! [PBFT-OSDI99 §4.2]

use super::catalogue::HERE;
use super::forge::sign;
use crate::description::Description;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use synod_kernel::codec::decode_own;
use synod_kernel::descriptor::MAX_WINDOW;
use synod_kernel::signature::Signature;
use synod_kernel::{Batch, Digest, Encode, Input, Message, Outbox, ReplicaId, Scope, Signed, Target, Writer};
use synod_protocols::pbft::{Commit, Hint, Prepare, Replica, Vow};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "other-kinds",
    tells: "When a quorum has signed PREPAREs for a batch, the corrupted replicas present the signatures as those of \
        COMMITs.",
    withstood: "A signature covers the kind of message, so every replica refuses the certificate.",
    breaks: &[],
    sources: &["PBFT-OSDI99 §4.2"],
    rows: &["B-16", "R-04"],
    protocols: HERE,
};

/// Sequence numbers whose signatures are kept, at most. The oldest are dropped first.
const SLOTS_MAX: usize = 64;
/// Batches that are kept, at most.
const BATCHES_MAX: usize = 64;

/// Presents signatures as those of other messages.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct OtherKinds {
    batches: BTreeMap<Digest, Batch>,
    signed: BTreeMap<Prepare, BTreeMap<ReplicaId, Signature>>,
    /// The bytes that replace a request for a batch when it is written.
    ready: BTreeMap<Digest, Vec<u8>>,
}

impl OtherKinds {
    /// Remembers a signature, and adds those of the corrupted replicas. Returns the statement if that completes a
    /// quorum.
    fn note(&mut self, byzantine: &ByzantineReplicas<Replica>, vote: &Signed<Prepare>) -> Option<Prepare> {
        let about = *vote.statement();
        let needed = byzantine.membership().strong();
        let signatures = self.signed.entry(about).or_default();
        let before = signatures.len();
        signatures.extend(byzantine.ids().map(|id| (id, sign(byzantine, id, about).signature())));
        signatures.insert(vote.signer(), vote.signature());
        let is_complete = before < needed && signatures.len() >= needed;
        if self.signed.len() > SLOTS_MAX {
            self.signed.pop_first();
        }
        is_complete.then_some(about)
    }

    /// The PREPAREs for a batch, presented as a certificate that it is committed.
    fn lie(&self, byzantine: &ByzantineReplicas<Replica>, at: Prepare) -> Option<Vec<u8>> {
        let Prepare { view, seq, digest } = at;
        let batch = self.batches.get(&digest)?;
        let signatures = self.signed.get(&at)?;
        let mut writer = Writer::default();
        Commit { view, seq, digest }.encode(&mut writer);
        writer.count(signatures.len());
        for (signer, signature) in signatures {
            signer.encode(&mut writer);
            signature.encode(&mut writer);
        }
        let scope = Scope { domain: *byzantine.domain(), membership: *byzantine.membership(), window: MAX_WINDOW };
        // `decode_own` does not check signatures.
        let certificate = decode_own(writer.into_bytes().into(), &scope).ok()?;
        let hint = Hint::Decided { certificate, batch: batch.clone(), more: false };
        Some(Message::<Replica>::Hint(hint).to_bytes())
    }
}

impl Adversary<Replica> for OtherKinds {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        _: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        let vote = match &input {
            Input::Deliver { message: Message::Vow(Vow::PrePrepare(message)), .. } => {
                self.batches.insert(message.batch().digest(), message.batch().clone());
                if self.batches.len() > BATCHES_MAX {
                    self.batches.pop_first();
                }
                Some(message.vote().clone())
            }
            Input::Deliver { message: Message::Vow(Vow::Prepare(vote)), .. } => Some(vote.clone()),
            Input::Start { .. }
            | Input::Deliver { .. }
            | Input::Request { .. }
            | Input::Timeout(_)
            | Input::Done(_) => None,
        };
        if let Some(about) = vote.and_then(|vote| self.note(byzantine, &vote))
            && let Some(lie) = self.lie(byzantine, about)
        {
            self.ready.insert(about.digest, lie);
            out.hint(Target::Others, Hint::Fetch(about.digest));
        }
        byzantine.behave(at, input, out);
    }

    fn write(
        &mut self,
        _: &ByzantineReplicas<Replica>,
        _: ReplicaId,
        message: &Message<Replica>,
        _: &mut dyn Chooser,
    ) -> Vec<u8> {
        let lie = match message {
            Message::Hint(Hint::Fetch(digest)) => self.ready.remove(digest),
            Message::Hint(_) | Message::Vow(_) => None,
        };
        lie.unwrap_or_else(|| message.to_bytes())
    }
}
