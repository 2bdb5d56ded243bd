//! What PBFT's vows depend on, and what view-change messages have to report, in terms that all checkers share.
//!
//! A replica that sends COMMIT says that it holds a prepared certificate. From then on each of its view-change messages
//! contains this certificate or a later one, until a stable checkpoint covers the sequence number. [PBFT-OSDI99 §4.4]

use synod_kernel::process::Record;
use synod_kernel::{Digest, Seq};
use synod_protocols::pbft::{Certified, Commit, Fact, Prepare, Replica, Vow};
use synod_sim::checkers::{Acceptance, Account, Prerequisite};

fn prepared(Prepare { view, seq, digest }: &Prepare) -> Acceptance {
    Acceptance { seq: *seq, ballot: *view, value: *digest }
}

/// The batch that a certificate proves at one sequence number.
fn batch_of(proof: &Certified<Prepare>) -> Acceptance {
    Acceptance { seq: proof.seq(), ballot: proof.view(), value: proof.batch() }
}

/// What the votes in a certificate name, which may be a round, if they stand at its sequence number.
fn votes_of(proof: &Certified<Prepare>) -> Option<Acceptance> {
    Some(prepared(proof.certificate().statement())).filter(|votes| votes.seq == proof.seq())
}

pub(super) fn accepted(acceptance: &synod_protocols::pbft::Acceptance) -> Acceptance {
    Acceptance { seq: acceptance.seq, ballot: acceptance.view, value: acceptance.digest }
}

/// What a COMMIT says is prepared.
fn claimed(Commit { view, seq, digest }: &Commit) -> Acceptance {
    Acceptance { seq: *seq, ballot: *view, value: *digest }
}

pub(super) fn account(vow: &Vow) -> Option<Account> {
    match vow {
        Vow::Commit(vote) => Some(Account::Owes(claimed(vote.statement()))),
        Vow::ViewChange(justified) => {
            let view_change = justified.vote().statement();
            let accepted = view_change
                .all_prepared()
                .flat_map(|proof| votes_of(&proof).into_iter().chain([batch_of(&proof)]))
                .collect();
            Some(Account::ViewChange { view: view_change.view(), stable: view_change.stable_seq(), accepted })
        }
        Vow::PrePrepare(_) | Vow::Prepare(_) | Vow::Checkpoint(_) | Vow::NewView(_) => None,
    }
}

/// Acceptances, the votes and reports that have to agree with them, and the batches of a round, which a COMMIT
/// for that round does not name.
pub(super) fn speculative_account(record: &Record<Replica>) -> Option<Account> {
    match record {
        Record::Fact(Fact::Accepted(acceptance)) => Some(Account::Accepts(accepted(acceptance))),
        Record::Fact(Fact::PreparedInRound(proof)) => Some(Account::Owes(batch_of(proof))),
        Record::Fact(Fact::Round { round, .. }) => Some(Account::Round(round.digest(), round.batches().collect())),
        Record::Vow(Vow::Prepare(vote)) => Some(Account::Votes(prepared(vote.statement()))),
        Record::Fact(Fact::NewView(message)) | Record::Vow(Vow::NewView(message)) => {
            Some(Account::Begins(message.statement().proposals().iter().map(|it| prepared(it.statement())).collect()))
        }
        Record::Vow(Vow::ViewChange(justified)) => {
            let message = justified.vote().statement();
            let accepted = message.reports().accepted.iter().map(accepted).collect();
            Some(Account::Reports { view: message.view(), stable: message.stable_seq(), accepted })
        }
        Record::Fact(_) | Record::Vow(_) => None,
    }
}

/// The prepared certificates in the view-change messages with which a view began, for the batches that it began with.
pub(super) fn proved(record: &Record<Replica>) -> Option<Vec<Acceptance>> {
    let (Record::Fact(Fact::NewView(message)) | Record::Vow(Vow::NewView(message))) = record else { return None };
    let proofs =
        message.statement().view_changes().iter().flat_map(|view_change| view_change.statement().all_prepared());
    let proposals = || message.statement().proposals().iter().map(|proposal| proposal.statement());
    let is_proposed = |proved: &Acceptance| proposals().any(|it| (it.seq, it.digest) == (proved.seq, proved.value));
    Some(proofs.map(|proof| batch_of(&proof)).filter(is_proposed).collect())
}

pub(super) fn prerequisites(record: &Record<Replica>) -> Vec<Prerequisite> {
    match record {
        Record::Fact(Fact::Body(batch)) => vec![Prerequisite::Batch(batch.digest())],
        Record::Vow(Vow::PrePrepare(message)) => vec![Prerequisite::Batch(message.batch().digest())],
        Record::Fact(Fact::Prepared(proof)) => vec![Prerequisite::Proof(prepared(proof.statement()))],
        Record::Fact(Fact::Stable(proof)) => vec![Prerequisite::Stable(proof.statement().seq)],
        Record::Fact(Fact::Round { round, .. }) => vec![Prerequisite::Batch(round.digest())],
        Record::Fact(Fact::PreparedInRound(proof)) => {
            vec![Prerequisite::Proof(votes_of(proof).unwrap_or(batch_of(proof)))]
        }
        Record::Fact(Fact::Decided(proof)) => vec![Prerequisite::Decision(proof.statement().seq)],
        Record::Fact(Fact::DecidedInRound(proof)) => vec![Prerequisite::Decision(proof.seq())],
        Record::Fact(Fact::Proposal(_) | Fact::NewView(_) | Fact::Evidence(_) | Fact::Accepted(_))
        | Record::Vow(Vow::Prepare(_) | Vow::Commit(_) | Vow::Checkpoint(_) | Vow::ViewChange(_) | Vow::NewView(_)) => {
            Vec::new()
        }
    }
}

/// The batch before PREPARE, and the prepared certificate before COMMIT. A replica that enters a view prepares all of O
/// at once.
pub(super) fn needs(vow: &Vow) -> Vec<(Seq, Prerequisite)> {
    let batch = |seq: Seq, digest: Digest| (seq, Prerequisite::Batch(digest));
    match vow {
        Vow::Prepare(vote) => vec![batch(vote.statement().seq, vote.statement().digest)],
        Vow::Commit(vote) => {
            let Commit { seq, digest, .. } = *vote.statement();
            vec![batch(seq, digest), (seq, Prerequisite::Proof(claimed(vote.statement())))]
        }
        Vow::NewView(message) => {
            let proposals = message.statement().proposals().iter().map(|vote| vote.statement());
            proposals.map(|proposal| batch(proposal.seq, proposal.digest)).collect()
        }
        // These contain what they depend on.
        Vow::PrePrepare(_) | Vow::Checkpoint(_) | Vow::ViewChange(_) => Vec::new(),
    }
}
