//! What is honestly said in PBFT's corpora; a liar says two things here and there.

use super::super::samples::{batch, certificate, range, signed, two};
use crate::checker;
use bytes::Bytes;
use synod_kernel::certificate::Weak;
use synod_kernel::{Batch, Certificate, Digest, Message, Record, ReplicaId, Seq, Tally, View};
use synod_protocols::pbft::{
    Acceptance, Certified, Checkpoint, Commit, Evidence, Fact, Hint, Inquiry, JustifiedViewChange, NewView, PrePrepare,
    Prepare, Progress, Replica, Reports, Round, Suspect, ViewChange, Vow,
};

pub(crate) fn prepare(view: u64, seq: u64, digest: Digest) -> Prepare {
    Prepare { view: View::new(view), seq: Seq::new(seq), digest }
}

fn commit(seq: u64, digest: Digest) -> Commit {
    Commit { view: View::new(0), seq: Seq::new(seq), digest }
}

pub(crate) fn checkpoint(content: &[u8]) -> Checkpoint {
    Checkpoint { seq: Seq::new(128), state: Digest::of("synod fuzz v1", content) }
}

fn stable() -> Certificate<Checkpoint> {
    certificate(&checkpoint(b"state"), [0, 1, 3])
}

/// Prepared in view 0, whose primary is replica 0.
pub(crate) fn prepared(seq: u64) -> Certificate<Prepare> {
    certificate(&prepare(0, seq, batch().digest()), [0, 2, 3])
}

/// Leaves for view 1.
fn view_change(stable: Option<Certificate<Checkpoint>>, prepared: Vec<Certificate<Prepare>>) -> ViewChange {
    ViewChange::new(View::new(1), stable, prepared, &checker::scope().membership).expect("consistent")
}

/// Batches prepared at 129 and 131, and nothing at 130.
pub(crate) fn new_view() -> NewView {
    let view_changes = vec![
        signed(0, view_change(Some(stable()), vec![prepared(129)])),
        signed(2, view_change(None, vec![prepared(129), prepared(131)])),
        signed(3, view_change(None, Vec::new())),
    ];
    let (body, null) = (batch().digest(), Batch::null().digest());
    let proposals = [(129, body), (130, null), (131, body)];
    let proposals = proposals.map(|(seq, digest)| signed(1, prepare(1, seq, digest))).to_vec();
    NewView::new(View::new(1), view_changes, proposals, &checker::scope().membership).expect("O follows from V")
}

fn empty_new_view() -> NewView {
    let view_changes = [0, 1, 2, 3].map(|position| signed(position, view_change(None, Vec::new()))).to_vec();
    NewView::new(View::new(1), view_changes, Vec::new(), &checker::scope().membership).expect("O follows from V")
}

/// Proof that two suspect the primary of a view.
pub(crate) fn suspicion(view: u64) -> Certificate<Suspect, Weak> {
    let (mut tally, statement) = (Tally::<Suspect, Weak>::default(), Suspect { view: View::new(view) });
    (0..2).for_each(|id| tally.cast(signed(id, statement)).expect("nothing contradicts a suspicion"));
    tally.certificate(&statement, &checker::scope().membership).expect("a weak quorum")
}

/// A view-change message with its reason.
fn justified(signer: u16, statement: ViewChange) -> JustifiedViewChange {
    JustifiedViewChange::new(signed(signer, statement), suspicion(0)).expect("about the view before")
}

/// Two batches, at 129 and 130.
fn round() -> Round {
    Round::new(Seq::new(130), vec![batch().digest(), Digest::ZERO]).expect("two batches")
}

fn acceptance() -> Acceptance {
    Acceptance { view: View::new(0), seq: Seq::new(131), digest: batch().digest() }
}

fn prepared_in_round() -> Vec<Certified<Prepare>> {
    Certified::each(certificate(&prepare(0, 130, round().digest()), [0, 2, 3]), Some(&round()))
}

fn decided_in_round() -> Certified<Commit> {
    Certified::each(certificate(&commit(130, round().digest()), [1, 2, 3]), Some(&round())).remove(0)
}

/// A view-change message of a replica that speculates.
fn reporting() -> ViewChange {
    let reports = Reports { prepared: prepared_in_round(), accepted: vec![acceptance()] };
    view_change(Some(stable()), Vec::new()).with_reports(reports, &checker::scope().membership).expect("consistent")
}

/// Every kind of vow.
fn vows() -> Vec<(&'static str, Vow)> {
    let digest = batch().digest();
    let null = PrePrepare::new(signed(0, prepare(0, 130, Batch::null().digest())), Batch::null());
    vec![
        ("pre-prepare", Vow::PrePrepare(PrePrepare::new(signed(0, prepare(0, 129, digest)), batch()))),
        ("null-pre-prepare", Vow::PrePrepare(null)),
        ("prepare", Vow::Prepare(signed(2, prepare(0, 129, digest)))),
        ("commit", Vow::Commit(signed(2, commit(129, digest)))),
        ("checkpoint", Vow::Checkpoint(signed(3, checkpoint(b"state")))),
        ("view-change", Vow::ViewChange(justified(2, view_change(Some(stable()), vec![prepared(129), prepared(131)])))),
        ("empty-view-change", Vow::ViewChange(justified(3, view_change(None, Vec::new())))),
        ("view-change-with-reports", Vow::ViewChange(justified(2, reporting()))),
        ("new-view", Vow::NewView(signed(1, new_view()))),
        ("empty-new-view", Vow::NewView(signed(1, empty_new_view()))),
    ]
}

/// Every kind of hint.
fn hints() -> Vec<(&'static str, Hint)> {
    let (digest, seq, range) = (batch().digest(), Seq::new(128), range());
    let ordered = Seq::new(131);
    let progress = Progress {
        view: View::new(1),
        active: true,
        stable: seq,
        ordered,
        stuck: false,
        accused: [ReplicaId::new(3)].into_iter().collect(),
    };
    let certificate = certificate(&commit(129, digest), [1, 2, 3]);
    let chunk = Some(Bytes::from_static(b"not looked at here"));
    let held = vec![Vow::Prepare(signed(3, prepare(0, 129, digest))), Vow::Commit(signed(3, commit(129, digest)))];
    vec![
        ("progress", Hint::Progress(progress)),
        ("proposal", Hint::Proposal(signed(0, prepare(0, 129, digest)))),
        ("suspect", Hint::Suspect(signed(2, Suspect { view: View::new(0) }))),
        ("fetch", Hint::Fetch(digest)),
        ("body", Hint::Body(batch())),
        ("commits", Hint::Commits(certificate.clone())),
        ("decided", Hint::Decided { certificate, batch: batch(), more: true }),
        ("offer", Hint::Offer { view: View::new(0), seq: ordered, batch: batch() }),
        ("round", Hint::Round { vote: signed(0, prepare(0, 130, round().digest())), round: round() }),
        ("decided-in-round", Hint::DecidedInRound { proof: decided_in_round(), batch: batch(), more: false }),
        ("prepares", Hint::Prepares(prepared(129))),
        ("bypass", Hint::Bypass),
        ("ping", Hint::Ping(7)),
        ("pong", Hint::Pong { ping: 7, sync: 500 }),
        ("stable", Hint::Stable(stable())),
        ("shown-new-view", Hint::NewView(signed(1, new_view()))),
        ("fetch-chunk", Hint::FetchChunk { seq, range: range.clone() }),
        ("chunk", Hint::Chunk { seq, range: range.clone(), chunk }),
        ("no-chunk", Hint::Chunk { seq, range, chunk: None }),
        ("evidence", Hint::Evidence(Box::new(evidence().remove(0).1))),
        ("inquiry", Hint::Inquiry(Inquiry::Ask { nonce: 7, view: View::new(1), wanted: View::new(2) })),
        ("answer", Hint::Inquiry(Inquiry::Tell { nonce: 7, view: View::new(1), is_sure: true, held })),
        ("accepted", Hint::Accepted { nonce: 7, accepted: vec![Acceptance { view: View::new(1), seq, digest }] }),
    ]
}

/// Every kind of evidence.
fn evidence() -> Vec<(&'static str, Evidence)> {
    let (one, other) = (batch().digest(), Batch::null().digest());
    let (left, left_with_more) = (view_change(None, Vec::new()), view_change(None, vec![prepared(129)]));
    vec![
        ("two-prepares", Evidence::Prepare(two(0, prepare(0, 129, one), prepare(0, 129, other)))),
        ("two-commits", Evidence::Commit(two(3, commit(129, one), commit(129, other)))),
        ("two-checkpoints", Evidence::Checkpoint(two(3, checkpoint(b"state"), checkpoint(b"other")))),
        ("two-view-changes", Evidence::ViewChange(two(2, left, left_with_more))),
    ]
}

/// Every kind of message.
pub(crate) fn messages() -> Vec<(&'static str, Message<Replica>)> {
    let vows = vows().into_iter().map(|(name, vow)| (name, Message::Vow(vow)));
    vows.chain(hints().into_iter().map(|(name, hint)| (name, Message::Hint(hint)))).collect()
}

/// Every kind of record; of vows one is enough, as messages have the others.
pub(crate) fn records() -> Vec<(&'static str, Record<Replica>)> {
    let facts = vec![
        ("body", Fact::Body(batch())),
        ("proposal", Fact::Proposal(signed(0, prepare(0, 129, batch().digest())))),
        ("prepared", Fact::Prepared(prepared(129))),
        ("decided", Fact::Decided(certificate(&commit(129, batch().digest()), [1, 2, 3]))),
        ("stable", Fact::Stable(stable())),
        ("accepted", Fact::Accepted(acceptance())),
        ("round", Fact::Round { view: View::new(0), round: round() }),
        ("prepared-in-round", Fact::PreparedInRound(prepared_in_round().remove(0))),
        ("decided-in-round", Fact::DecidedInRound(decided_in_round())),
        ("new-view", Fact::NewView(signed(1, new_view()))),
    ];
    let evidence = evidence().into_iter().map(|(name, evidence)| (name, Fact::Evidence(evidence)));
    let facts = facts.into_iter().chain(evidence).map(|(name, fact)| (name, Record::Fact(fact)));
    vows().into_iter().take(1).map(|(name, vow)| (name, Record::Vow(vow))).chain(facts).collect()
}
