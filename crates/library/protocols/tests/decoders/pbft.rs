//! What must hold of what PBFT says and records.

use super::{assert_piece, assert_range, assert_strong};
use crate::checker;
use crate::verdict::Verdict;
use synod_kernel::process::Binding;
use synod_kernel::{Certificate, Statement};
use synod_protocols::pbft::{
    Certified, Evidence, Fact, Hint, Inquiry, NewView, Replica, Reports, Round, ViewChange, Vote, Vow,
};

pub(crate) mod samples;

/// What one replica sends another.
pub(crate) fn message(input: &[u8]) -> Verdict {
    super::message::<Replica>(input, assert_vow, assert_hint)
}

/// What a replica writes to its log.
pub(crate) fn record(input: &[u8]) -> Verdict {
    super::record::<Replica>(input, assert_vow, assert_fact)
}

fn assert_vow(vow: &Vow) {
    assert!(checker::scope().membership.contains(vow.signer()), "a member's");
    let (question, answer) = (vow.question(), vow.answer());
    match vow {
        Vow::PrePrepare(proposal) => {
            assert_eq!(proposal.vote().statement().digest, proposal.batch().digest(), "it names its batch");
            assert_eq!(answer, proposal.batch().digest());
        }
        Vow::Prepare(_) | Vow::Commit(_) => assert!(question.view.is_some() && question.seq.is_some()),
        Vow::Checkpoint(vote) => assert_eq!(question.seq, Some(vote.statement().seq)),
        Vow::ViewChange(justified) => {
            assert_eq!(vow.leaves(), Some(justified.view()));
            assert_eq!(justified.proof().statement().view.next(), justified.view());
            assert!(justified.proof().signers().len() >= checker::scope().membership.weak());
            assert_view_change(justified.vote().statement());
        }
        Vow::NewView(message) => {
            assert_eq!(vow.leaves(), Some(message.statement().view()));
            assert_new_view(message.statement());
        }
    }
}

fn assert_fact(fact: &Fact) {
    match fact {
        Fact::Body(_) | Fact::Proposal(_) | Fact::Accepted(_) => {}
        Fact::Round { round, .. } => assert_round(round),
        Fact::PreparedInRound(proof) => assert_certified(proof),
        Fact::DecidedInRound(proof) => assert_certified(proof),
        Fact::Prepared(certificate) => assert_strong(certificate),
        Fact::Stable(certificate) => assert_strong(certificate),
        Fact::Decided(certificate) => assert_strong(certificate),
        Fact::NewView(message) => assert_new_view(message.statement()),
        Fact::Evidence(evidence) => assert_evidence(evidence),
    }
}

fn assert_round(round: &Round) {
    assert!((1..=16).contains(&round.batches().count()) && round.first().get() > 0);
    assert_eq!(round.batches().last().map(|(seq, _)| seq), Some(round.last()));
}

/// The certificate names the batch at that number, or a round that has it there.
fn assert_certified<S: Vote>(proof: &Certified<S>) {
    assert_strong(proof.certificate());
    let (_, last, digest) = proof.certificate().statement().parts();
    let Some(round) = proof.round() else { return assert_eq!((proof.seq(), proof.batch()), (last, digest)) };
    assert_round(round);
    assert_eq!((round.last(), round.digest()), (last, digest));
    assert!(round.batches().any(|entry| entry == (proof.seq(), proof.batch())));
}

fn assert_evidence(evidence: &Evidence) {
    let contradicts = match evidence {
        Evidence::Prepare(pair) => pair.first.statement().contradicts(pair.second.statement()),
        Evidence::Commit(pair) => pair.first.statement().contradicts(pair.second.statement()),
        Evidence::Checkpoint(pair) => pair.first.statement().contradicts(pair.second.statement()),
        Evidence::ViewChange(pair) => pair.first.statement().contradicts(pair.second.statement()),
    };
    assert!(contradicts && checker::scope().membership.contains(evidence.culprit()));
}

fn assert_hint(hint: &Hint) {
    match hint {
        Hint::Decided { certificate, batch, .. } => {
            assert_strong(certificate);
            assert_eq!(certificate.statement().digest, batch.digest(), "it names its batch");
        }
        Hint::Stable(certificate) => assert_strong(certificate),
        Hint::NewView(message) => assert_new_view(message.statement()),
        Hint::FetchChunk { range, .. } => assert_range(range),
        Hint::Chunk { range, chunk, .. } => assert_piece(range, chunk.as_ref()),
        Hint::Evidence(evidence) => assert_evidence(evidence),
        Hint::Inquiry(Inquiry::Tell { held, .. }) => held.iter().for_each(assert_vow),
        Hint::Round { vote, round } => {
            assert_round(round);
            assert_eq!((vote.statement().seq, vote.statement().digest), (round.last(), round.digest()));
        }
        Hint::DecidedInRound { proof, batch, .. } => {
            assert_certified(proof);
            assert_eq!(proof.batch(), batch.digest(), "it names its batch");
        }
        Hint::Prepares(certificate) => assert_strong(certificate),
        Hint::Commits(certificate) => assert_strong(certificate),
        Hint::Inquiry(Inquiry::Ask { .. })
        | Hint::Accepted { .. }
        | Hint::Offer { .. }
        | Hint::Bypass
        | Hint::Ping(_)
        | Hint::Pong { .. } => {}
        Hint::Progress(_) | Hint::Suspect(_) | Hint::Proposal(_) | Hint::Fetch(_) | Hint::Body(_) => {}
    }
}

/// P ascends above C, was prepared in earlier views, and each of it with the word of the primary.
fn assert_view_change(message: &ViewChange) {
    message.stable().into_iter().for_each(assert_strong);
    message.all_prepared().for_each(|proof| assert_certified(&proof));
    let accepted = &message.reports().accepted;
    assert!(accepted.is_sorted_by(|a, b| a.seq < b.seq), "no acceptance counts twice");
    assert!(accepted.iter().all(|it| it.seq > message.stable_seq() && it.view < message.view()));
    let seqs: Vec<_> = message.prepared().iter().map(|certificate| certificate.statement().seq).collect();
    assert!(seqs.is_sorted_by(|a, b| a < b) && seqs.first().is_none_or(|&first| first > message.stable_seq()));
    for certificate in message.prepared() {
        let view = certificate.statement().view;
        assert!(view < message.view() && certificate.has_signer(checker::scope().membership.primary(view)));
    }
}

/// V is a strong quorum for the view, and O has one proposal for each sequence number up to the last that prepared:
/// what prepared there in the highest view.
fn assert_new_view(message: &NewView) {
    let members = checker::scope().membership;
    let view_changes = message.view_changes();
    assert!(view_changes.len() >= members.strong());
    assert!(view_changes.is_sorted_by(|a, b| a.signer() < b.signer()));
    for view_change in view_changes {
        assert_eq!(view_change.statement().view(), message.view());
        assert_view_change(view_change.statement());
    }
    if view_changes.iter().any(|it| *it.statement().reports() != Reports::default()) {
        // The simulator computes such an O a second time.
        return;
    }
    let prepared =
        || view_changes.iter().flat_map(|view_change| view_change.statement().prepared()).map(Certificate::statement);
    let lowest = view_changes.iter().map(|view_change| view_change.statement().stable_seq()).max().unwrap_or_default();
    let above = || prepared().filter(|vote| vote.seq > lowest);
    let last = above().map(|vote| vote.seq).max().unwrap_or(lowest);
    assert_eq!(message.proposals().len() as u64, last.get() - lowest.get());
    for proposal in message.proposals() {
        let vote = proposal.statement();
        assert!(proposal.signer() == members.primary(message.view()) && vote.view == message.view());
        let newest = above().filter(|other| other.seq == vote.seq).map(|other| other.view).max();
        let is_it =
            |digest| above().any(|other| (other.seq, Some(other.view)) == (vote.seq, newest) && other.digest == digest);
        assert!(newest.is_none_or(|_| is_it(vote.digest)), "what prepared in the highest view");
    }
}
