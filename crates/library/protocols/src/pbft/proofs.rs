//! The certificates in what a replica sends and records, for the simulator's checkers.
//!
//! A certificate is listed only if no other may contradict it: which batch prepared at a sequence number in a view,
//! which batch was decided there, the state after a batch, and that a primary is suspected. A NEW-VIEW message is not
//! listed itself, because a view can begin with different ones.

use super::message::{Fact, Hint, Vow};
use super::replica::Replica;
use super::speculation::round::{Certified, Vote};
use super::statement::{Checkpoint, Commit, NewView, Prepare, Suspect, ViewChange};
use alloc::vec::Vec;
use synod_kernel::certificate::Weak;
use synod_kernel::process::{Binding, Message, Proof, Question, Quorum, Record, Shown};
use synod_kernel::{Certificate, Digest, Seq, Signed, Statement, View};

/// Added to the number of PREPARE for the question which batch a round has at a number. The plain question at its last
/// number is answered by the round itself.
const IN_ROUND: u8 = 100;

/// The certificates in a message or record.
pub fn proofs(shown: Shown<'_, Replica>) -> Vec<Proof> {
    let mut found = Vec::new();
    match shown {
        Shown::Message(Message::Vow(vow)) | Shown::Record(Record::Vow(vow)) => of_vow(vow, &mut found),
        Shown::Message(Message::Hint(hint)) => of_hint(hint, &mut found),
        Shown::Record(Record::Fact(fact)) => of_fact(fact, &mut found),
    }
    found
}

/// The statements that a replica makes with this vow: the vow itself, and with a NEW-VIEW a PREPARE for each sequence
/// number in O. [PBFT-OSDI99 §4.4]
pub fn promises(vow: &Vow) -> Vec<(Question, Digest)> {
    let mut answers = alloc::vec![(vow.question(), vow.answer())];
    if let Vow::NewView(message) = vow {
        answers.extend(message.statement().proposals().iter().map(|proposal| {
            let Prepare { view, seq, digest } = *proposal.statement();
            (Question { statement: Prepare::KIND.statement, view: Some(view), seq: Some(seq) }, digest)
        }));
    }
    answers
}

fn of_vow(vow: &Vow, found: &mut Vec<Proof>) {
    match vow {
        Vow::ViewChange(justified) => {
            of_view_change(justified.vote().statement(), found);
            found.push(suspected(justified.proof()));
        }
        Vow::NewView(message) => of_new_view(message, found),
        Vow::PrePrepare(_) | Vow::Prepare(_) | Vow::Commit(_) | Vow::Checkpoint(_) => {}
    }
}

fn of_fact(fact: &Fact, found: &mut Vec<Proof>) {
    match fact {
        Fact::Prepared(certificate) => found.push(prepared(certificate)),
        Fact::Stable(certificate) => found.push(stable(certificate)),
        Fact::Decided(certificate) => found.push(decided(certificate)),
        Fact::NewView(message) => of_new_view(message, found),
        Fact::PreparedInRound(proof) => of_round(proof, Some(proof.view()), found),
        Fact::DecidedInRound(proof) => of_round(proof, None, found),
        // What liars signed proves nothing but that they lie.
        Fact::Evidence(_) | Fact::Body(_) | Fact::Proposal(_) | Fact::Accepted(_) | Fact::Round { .. } => {}
    }
}

fn of_hint(hint: &Hint, found: &mut Vec<Proof>) {
    match hint {
        Hint::Decided { certificate, .. } => found.push(decided(certificate)),
        Hint::Stable(certificate) => found.push(stable(certificate)),
        Hint::NewView(message) => of_new_view(message, found),
        Hint::DecidedInRound { proof, .. } => of_round(proof, None, found),
        Hint::Prepares(certificate) => found.push(prepared(certificate)),
        Hint::Commits(certificate) => found.push(decided(certificate)),
        Hint::Offer { .. }
        | Hint::Round { .. }
        | Hint::Ping(_)
        | Hint::Pong { .. }
        | Hint::Bypass
        | Hint::Accepted { .. }
        | Hint::Progress(_)
        | Hint::Proposal(_)
        | Hint::Fetch(_)
        | Hint::Body(_)
        | Hint::Suspect(_)
        | Hint::Evidence(_)
        | Hint::FetchChunk { .. }
        | Hint::Chunk { .. }
        | Hint::Inquiry(_) => {}
    }
}

fn of_new_view(message: &Signed<NewView>, found: &mut Vec<Proof>) {
    for view_change in message.statement().view_changes() {
        of_view_change(view_change.statement(), found);
    }
}

fn of_view_change(view_change: &ViewChange, found: &mut Vec<Proof>) {
    found.extend(view_change.stable().map(stable));
    found.extend(view_change.prepared().iter().map(prepared));
    for proof in &view_change.reports().prepared {
        of_round(proof, Some(proof.view()), found);
    }
}

/// What a certificate for a round proves: that its signers have voted for the round, and which batch is prepared in
/// `view`, or decided in all views, at one sequence number.
fn of_round<S: Vote>(certified: &Certified<S>, view: Option<View>, found: &mut Vec<Proof>) {
    let certificate = certified.certificate();
    let (voted_in, last, round) = certificate.statement().parts();
    found.push(proof(certificate, Some(voted_in), last, Some(voted_in), round));

    let mut of_batch = proof(certificate, view, certified.seq(), None, certified.batch());
    // The signers have signed the digest of the round, and no statement about this batch.
    of_batch.promised = None;
    if view.is_some() {
        of_batch.question.statement += IN_ROUND;
    }
    found.push(of_batch);
}

fn prepared(certificate: &Certificate<Prepare>) -> Proof {
    let Prepare { view, seq, digest } = *certificate.statement();
    proof(certificate, Some(view), seq, Some(view), digest)
}

fn decided(certificate: &Certificate<Commit>) -> Proof {
    let Commit { view, seq, digest } = *certificate.statement();
    proof(certificate, None, seq, Some(view), digest)
}

fn stable(certificate: &Certificate<Checkpoint>) -> Proof {
    let Checkpoint { seq, state } = *certificate.statement();
    proof(certificate, None, seq, None, state)
}

/// A suspicion is no promise, and all suspicions of one primary say the same.
fn suspected(certificate: &Certificate<Suspect, Weak>) -> Proof {
    let question = Question { statement: Suspect::KIND.statement, view: Some(certificate.statement().view), seq: None };
    let signers = certificate.signers().collect();
    Proof { question, answer: Digest::ZERO, signers, promised: None, quorum: Quorum::Weak }
}

/// What a certificate proves about a sequence number, in one view or in all, and the view of the votes in it.
fn proof<S: Statement>(
    certificate: &Certificate<S>,
    view: Option<View>,
    seq: Seq,
    promised_in: Option<View>,
    answer: Digest,
) -> Proof {
    let ask = |view| Question { statement: S::KIND.statement, view, seq: Some(seq) };
    let signers = certificate.signers().collect();
    Proof { question: ask(view), answer, signers, promised: Some(ask(promised_in)), quorum: Quorum::Strong }
}
