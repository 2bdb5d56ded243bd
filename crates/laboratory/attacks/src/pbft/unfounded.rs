//! Sends invalid certificates, with too few signers, one signer several times, or forged signatures, and messages that
//! would follow from them.
//!
//! The types cannot express any of this, so it is written byte by byte. The receiver has to notice it by the form, or
//! because a signature is not by the replica that it names. An invalid certificate is refused, however many replicas
//! send it. [PBFT-OSDI99 §4.2, §4.4]

use super::catalogue::HERE;
use super::forge::{overhear, provoke, sign};
use crate::description::Description;
use crate::strings::{any, once_in, wishes};
use alloc::vec::Vec;
use synod_kernel::codec::decode_own;
use synod_kernel::descriptor::MAX_WINDOW;
use synod_kernel::statement::Kind;
use synod_kernel::{
    Batch, Digest, Effect, Encode, Input, Membership, Message, Outbox, ReplicaId, Request, Scope, Seq, Signed,
    Statement, View, Writer,
};
use synod_protocols::pbft::{
    Checkpoint, Commit, Hint, JustifiedViewChange, NewView, PrePrepare, Prepare, Replica, Suspect, ViewChange, Vow,
};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "unfounded",
    tells: "The corrupted replicas send certificates with too few signers, with themselves several times, or with \
        forged signatures; new views that do not follow from their view-change messages; and requests that no client \
        signed.",
    withstood: "Every replica refuses what does not prove itself, and closes the connection to the sender.",
    breaks: &[],
    sources: &["PBFT-OSDI99 §4.2", "PBFT-OSDI99 §4.4"],
    rows: &["L-03", "L-11", "V-08", "V-12", "V-13", "R-06"],
    protocols: HERE,
};

/// How far above a stable checkpoint the sequence numbers of false certificates are, at most.
const AHEAD_MAX: usize = 12;
/// How often each VIEW-CHANGE and NEW-VIEW message is sent.
const COPIES: usize = 16;

/// Sends invalid certificates.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Unfounded {
    seen: Vec<Request>,
}

impl Adversary<Replica> for Unfounded {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        overhear(&mut self.seen, &input, choose);
        provoke(byzantine, at, choose, out);
        for effect in wishes(byzantine, at, input) {
            // View changes are rare, and each copy of their messages is falsified in a way of its own.
            if let Effect::Send { to, message: Message::Vow(vow @ (Vow::ViewChange(_) | Vow::NewView(_))) } = &effect {
                out.append((1..COPIES).map(|_| Effect::Send { to: *to, message: Message::Vow(vow.clone()) }));
            }
            out.append([effect]);
        }
    }

    fn write(
        &mut self,
        byzantine: &ByzantineReplicas<Replica>,
        at: ReplicaId,
        message: &Message<Replica>,
        choose: &mut dyn Chooser,
    ) -> Vec<u8> {
        let truth = message.to_bytes();
        let liar = Liar { byzantine, at, seen: &self.seen };
        // The content comes last in a message.
        let (carried, lie) = match message {
            // These offer more to falsify than the other messages.
            Message::Vow(Vow::ViewChange(_) | Vow::NewView(_)) if once_in(5, "truth", choose) => return truth,
            Message::Vow(Vow::PrePrepare(_)) | Message::Hint(_) if !once_in(3, "lie", choose) => return truth,
            Message::Vow(Vow::ViewChange(justified)) => {
                (justified.to_bytes(), liar.justified_view_change(justified, choose))
            }
            Message::Vow(Vow::NewView(message)) if message.signer() == at => {
                (message.to_bytes(), liar.new_view(message.statement(), choose))
            }
            Message::Vow(Vow::PrePrepare(message)) => (message.to_bytes(), liar.proposal(message, choose)),
            Message::Hint(Hint::Stable(certificate)) => {
                let Checkpoint { seq, .. } = *certificate.statement();
                let statement = Checkpoint { seq, state: false_state() };
                (certificate.to_bytes(), Some(liar.proof(&statement, liar.members().strong(), choose)))
            }
            Message::Hint(Hint::Decided { certificate, batch, more }) => {
                let carried = [certificate.to_bytes(), batch.to_bytes(), more.to_bytes()].concat();
                let Commit { view, seq, .. } = *certificate.statement();
                let null = Batch::null();
                let statement = Commit { view, seq, digest: null.digest() };
                let proof = liar.proof(&statement, liar.members().strong(), choose);
                (carried, Some([proof, null.to_bytes(), more.to_bytes()].concat()))
            }
            Message::Vow(_) | Message::Hint(_) => return truth,
        };
        match lie {
            Some(lie) => [&truth[..truth.len() - carried.len()], &lie].concat(),
            None => truth,
        }
    }
}

fn false_state() -> Digest {
    Digest::of("unfounded", b"state")
}

/// Raw bytes in place of a value.
struct Raw(Vec<u8>);

impl Encode for Raw {
    fn encode(&self, writer: &mut Writer) {
        writer.raw(&self.0);
    }
}

/// The corrupted replica that writes.
struct Liar<'a> {
    byzantine: &'a ByzantineReplicas<Replica>,
    at: ReplicaId,
    seen: &'a [Request],
}

impl Liar<'_> {
    fn members(&self) -> &Membership {
        self.byzantine.membership()
    }

    /// A certificate with signers that are not enough, or did not sign.
    fn proof<S: Statement>(&self, statement: &S, size: usize, choose: &mut dyn Chooser) -> Vec<u8> {
        let signers: Vec<ReplicaId> = match choose.choose("signers", 3) {
            0 => [self.at].into(),
            1 => core::iter::repeat_n(self.at, size).collect(),
            _ => self.members().replicas().collect(),
        };
        let own = sign(self.byzantine, self.at, statement.clone()).signature();
        let mut writer = Writer::default();
        statement.encode(&mut writer);
        writer.count(signers.len());
        for signer in signers {
            signer.encode(&mut writer);
            own.encode(&mut writer);
        }
        writer.into_bytes()
    }

    /// A signed message with any content and any author. The signature is by the corrupted replica.
    fn signed(&self, kind: Kind, statement: Vec<u8>, name: ReplicaId) -> Vec<u8> {
        let digest = self.byzantine.domain().digest(kind, &statement);
        let signature = self.byzantine.signer(self.at).sign(&digest);
        [statement, name.to_bytes(), signature.to_bytes()].concat()
    }

    /// The digest of a batch that others have, or could have.
    fn some_digest(&self, choose: &mut dyn Chooser) -> Digest {
        match any(self.seen, "request", choose) {
            Some(request) if choose.choose("whose batch", 2) == 0 => Batch::new([request.clone()].into()).digest(),
            Some(_) | None => Batch::null().digest(),
        }
    }

    /// The newest view below `view` with the corrupted replica as primary, or just the view before: only in its own
    /// views can a certificate of its own name the primary.
    fn below(&self, view: View, choose: &mut dyn Chooser) -> View {
        let last = view.get().saturating_sub(1);
        let size = u64::from(self.members().size());
        let mut earlier = (last.saturating_sub(size)..=last).rev().map(View::new);
        match earlier.find(|view| self.members().primary(*view) == self.at) {
            Some(own) if choose.choose("whose view", 2) == 0 => own,
            Some(_) | None => View::new(last),
        }
    }

    /// A view-change message with a false certificate in it, or without a reason for leaving the view.
    fn justified_view_change(&self, truth: &JustifiedViewChange, choose: &mut dyn Chooser) -> Option<Vec<u8>> {
        let view_change = truth.vote().statement();
        let low = view_change.stable_seq();
        let ahead = low.plus(1 + choose.choose("how far ahead", AHEAD_MAX) as u64);
        let mut writer = Writer::default();
        view_change.view().encode(&mut writer);
        match choose.choose("what is unfounded", 4) {
            0 => {
                true.encode(&mut writer);
                let stable = Checkpoint { seq: ahead, state: false_state() };
                writer.raw(&self.proof(&stable, self.members().strong(), choose));
                writer.count(0);
            }
            1 => {
                let suspicion = Suspect { view: View::new(view_change.view().get().saturating_sub(1)) };
                let proof = self.proof(&suspicion, self.members().weak(), choose);
                return Some([truth.vote().to_bytes(), proof].concat());
            }
            _ => {
                view_change.stable().cloned().encode(&mut writer);
                let view = self.below(view_change.view(), choose);
                let lie = Prepare { view, seq: ahead, digest: self.some_digest(choose) };
                let mut all: Vec<(Seq, Raw)> = Vec::new();
                let others = view_change.prepared().iter().filter(|proof| proof.statement().seq != ahead);
                all.extend(others.map(|proof| (proof.statement().seq, Raw(proof.to_bytes()))));
                all.push((ahead, Raw(self.proof(&lie, self.members().strong(), choose))));
                all.sort_by_key(|(seq, _)| *seq);
                let all: Vec<Raw> = all.into_iter().map(|(_, proof)| proof).collect();
                writer.list(all.iter());
            }
        }
        let vote = self.signed(ViewChange::KIND, writer.into_bytes(), self.at);
        Some([vote, truth.proof().to_bytes()].concat())
    }

    /// A NEW-VIEW that does not follow from its view-change messages, or with forged ones.
    fn new_view(&self, truth: &NewView, choose: &mut dyn Chooser) -> Option<Vec<u8>> {
        let view = truth.view();
        let mut view_changes: Vec<Signed<ViewChange>> = truth.view_changes().to_vec();
        let mut proposals: Vec<Prepare> = truth.proposals().iter().map(|proposal| *proposal.statement()).collect();
        let mut shown: Vec<Raw> = view_changes.iter().map(|view_change| Raw(view_change.to_bytes())).collect();
        match choose.choose("what does not follow", 5) {
            0 => {
                let index = choose.choose("whose report", view_changes.len());
                view_changes.remove(index);
                shown.remove(index);
                proposals = NewView::wanted_of(view, &view_changes, self.members())?;
            }
            1 | 2 if proposals.is_empty() => {
                let min_s = view_changes.iter().map(|view_change| view_change.statement().stable_seq()).max()?;
                proposals.push(Prepare { view, seq: min_s.next(), digest: self.some_digest(choose) });
            }
            1 => {
                let index = choose.choose("which place", proposals.len());
                proposals[index].digest = self.some_digest(choose);
            }
            2 => drop(proposals.pop()),
            3 => {
                // Its own view-change message is shown as many times as a quorum needs.
                let own = view_changes.iter().position(|view_change| view_change.signer() == self.at)?;
                view_changes = alloc::vec![view_changes[own].clone(); view_changes.len()];
                shown = view_changes.iter().map(|view_change| Raw(view_change.to_bytes())).collect();
                proposals = NewView::wanted_of(view, &view_changes, self.members())?;
            }
            _ => {
                // Forged view-change messages, by which nobody else has anything to report.
                let empty = ViewChange::new(view, None, Vec::new(), self.members()).ok()?;
                for (view_change, shown) in view_changes.iter_mut().zip(&mut shown) {
                    shown.0 = self.signed(ViewChange::KIND, empty.to_bytes(), view_change.signer());
                    *view_change = sign(self.byzantine, self.at, empty.clone());
                }
                proposals = NewView::wanted_of(view, &view_changes, self.members())?;
            }
        }
        let proposals: Vec<Signed<Prepare>> =
            proposals.into_iter().map(|proposal| sign(self.byzantine, self.at, proposal)).collect();
        let mut writer = Writer::default();
        view.encode(&mut writer);
        writer.list(shown.iter());
        writer.list(proposals.iter());
        Some(self.signed(NewView::KIND, writer.into_bytes(), self.at))
    }

    /// A proposal with another batch than it names, or with a request that its client did not sign.
    fn proposal(&self, truth: &PrePrepare, choose: &mut dyn Chooser) -> Option<Vec<u8>> {
        if choose.choose("what is wrong", 2) == 0 {
            let other = Batch::new([any(self.seen, "request", choose)?.clone()].into());
            return Some([truth.vote().to_bytes(), other.to_bytes()].concat());
        }
        let Prepare { view, seq, .. } = *truth.vote().statement();
        let batch = Batch::new([self.altered(truth.batch().requests().first()?, choose)?].into());
        let vote = sign(self.byzantine, self.at, Prepare { view, seq, digest: batch.digest() });
        Some(PrePrepare::new(vote, batch).to_bytes())
    }

    /// A request with one bit changed, if that still decodes.
    fn altered(&self, request: &Request, choose: &mut dyn Chooser) -> Option<Request> {
        let mut bytes = request.to_bytes();
        let index = choose.choose("byte", bytes.len());
        bytes[index] ^= 1 << choose.choose("bit", 8);
        let scope = Scope { domain: *self.byzantine.domain(), membership: *self.members(), window: MAX_WINDOW };
        decode_own(bytes.into(), &scope).ok()
    }
}
