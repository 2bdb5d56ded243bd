//! What the messages of PBFT mean.

use super::{evidence, fetch_batch, fetch_state, reporting, routine, state};
use synod_kernel::process::Message;
use synod_kernel::{Digest, ReplicaId, Seq, Signed, View};
use synod_protocols::pbft::{Commit, Hint, NewView, Prepare, Replica, ViewChange, Vow};
use synod_sim::transcript::{Meaning, Needs, Phase, Stage};

pub(crate) fn meaning(message: &Message<Replica>) -> Meaning {
    match message {
        Message::Vow(vow) => self::vow(vow),
        Message::Hint(hint) => self::hint(hint),
    }
}

fn vow(vow: &Vow) -> Meaning {
    match vow {
        Vow::PrePrepare(message) => {
            let vote @ Prepare { digest, seq, .. } = message.vote().statement();
            prepare(Phase::Propose, "PRE-PREPARE", vote).told(
                format!("propose the batch {digest} as number {seq}"),
                "The primary chooses the order. Its proposal also counts as its own PREPARE.",
            )
        }
        Vow::Prepare(vote) => prepare(Phase::Prepare, "PREPARE", vote.statement()).told(
            format!("vote for {} with PREPARE", vote.statement().digest),
            "A PREPARE repeats the proposal, so that replicas notice if the primary has told them different things.",
        ),
        Vow::Commit(vote) => commit("COMMIT", vote.statement()).told(
            format!("send COMMIT for {}", vote.statement().digest),
            "A COMMIT says: I have seen a quorum of PREPAREs, and will report that to every later primary.",
        ),
        Vow::Checkpoint(vote) => checkpoint("CHECKPOINT", vote.statement().seq, vote.statement().state).told(
            "announce the digest of the state",
            "Once a quorum has announced one digest, the votes before this checkpoint can be discarded.",
        ),
        Vow::ViewChange(justified) => view_change(justified.vote().statement()),
        Vow::NewView(message) => new_view(message),
    }
}

fn hint(hint: &Hint) -> Meaning {
    match hint {
        Hint::Progress(_) | Hint::Inquiry(_) | Hint::Accepted { .. } | Hint::Ping(_) | Hint::Pong { .. } => routine(),
        Hint::Proposal(vote) => Meaning::new(Phase::Other, "I was told").of(vote.statement().digest).told(
            format!("show that the primary has signed {}", vote.statement().digest),
            "A replica that sees a vote for another batch shows its own proposal. Two proposals expose the primary.",
        ),
        Hint::Offer { view, seq, batch } => {
            entry(Phase::Propose, "OFFER", BatchAt { digest: batch.digest(), seq: *seq, view: *view }, None).told(
                format!("offer the batch {} as number {seq}", batch.digest()),
                "An offer is a proposal that replicas try at once. They vote on it later.",
            )
        }
        Hint::Round { vote, round } => {
            let entries: Vec<(u64, String)> = round.batches().map(|(seq, it)| (seq.get(), it.to_string())).collect();
            let names = entries.iter().map(|(_, batch)| batch.as_str()).collect::<Vec<_>>().join(", ");
            let meaning = prepare(Phase::Propose, "ROUND", vote.statement())
                .with(format!("for {names}"))
                .told(format!("start the round {}", round.digest()), "A round is one vote on the batches in brackets.");
            Meaning { entries, ..meaning }
        }
        Hint::Prepares(votes) => prepare(Phase::Prepare, "PREPAREs for", votes.statement())
            .signed_by(votes.signers())
            .told("pass on the PREPAREs as one certificate", COLLECTOR),
        Hint::Commits(votes) => commit("COMMITs for", votes.statement())
            .signed_by(votes.signers())
            .told("pass on the COMMITs as one certificate", COLLECTOR),
        Hint::Decided { certificate, .. } => decided(certificate.statement(), certificate.signers()),
        Hint::DecidedInRound { proof, .. } => {
            let vote = Commit { view: proof.view(), seq: proof.seq(), digest: proof.batch() };
            decided(&vote, proof.certificate().signers())
        }
        Hint::Bypass => Meaning::new(Phase::Other, "bypass")
            .told("ask for the votes directly", "A backup that gets no certificates goes around the collector."),
        Hint::Fetch(digest) => fetch_batch(*digest),
        Hint::Body(batch) => Meaning::new(Phase::Other, "batch").of(batch.digest()),
        Hint::Stable(votes) => checkpoint("CHECKPOINTs", votes.statement().seq, votes.statement().state)
            .signed_by(votes.signers())
            .told("show the stable checkpoint", "The signed CHECKPOINTs of a quorum prove which state is right."),
        Hint::NewView(message) => new_view(message),
        Hint::Suspect(vote) => {
            let view = vote.statement().view;
            Meaning::new(Phase::View, "suspicion").votes("suspicions", format!("of view {view}"), Needs::Weak).told(
                "suspect the primary",
                "A replica that waits too long says so. One suspicion may be a lie, so it takes f+1.",
            )
        }
        Hint::FetchChunk { seq, .. } => fetch_state(*seq),
        Hint::Chunk { chunk, .. } => state(chunk.is_some()),
        Hint::Evidence(found) => evidence(found.culprit()),
    }
}

const COLLECTOR: &str = "A certificate contains the signed votes of a quorum, so the collector cannot invent it.";

/// A batch at a sequence number in a view.
#[derive(Clone, Copy)]
struct BatchAt {
    digest: Digest,
    seq: Seq,
    view: View,
}

/// A message about a batch at a sequence number in a view.
fn entry(phase: Phase, name: &str, BatchAt { digest, seq, view }: BatchAt, stage: Option<Stage>) -> Meaning {
    let meaning = Meaning::new(phase, name).of(digest).at(seq.get(), stage).in_view(view.get());
    if view == View::default() { meaning } else { meaning.with(format!("view {view}")) }
}

fn prepare(phase: Phase, name: &str, &Prepare { view, seq, digest }: &Prepare) -> Meaning {
    let subject = format!("for {digest} as number {seq} in view {view}");
    entry(phase, name, BatchAt { digest, seq, view }, Some(Stage::Accepted)).votes("PREPAREs", subject, Needs::Strong)
}

fn commit(name: &str, &Commit { view, seq, digest }: &Commit) -> Meaning {
    let subject = format!("for {digest} as number {seq} in view {view}");
    entry(Phase::Commit, name, BatchAt { digest, seq, view }, Some(Stage::Prepared)).votes(
        "COMMITs",
        subject,
        Needs::Strong,
    )
}

fn decided(vote: &Commit, signers: impl IntoIterator<Item = ReplicaId>) -> Meaning {
    commit("decided:", vote).signed_by(signers).told(
        format!("prove the decision for {}", vote.digest),
        "A replica that has missed a decision gets the signed COMMITs from another replica.",
    )
}

fn checkpoint(name: &str, seq: Seq, state: Digest) -> Meaning {
    let subject = format!("for the state {state} after number {seq}");
    Meaning::new(Phase::State, name).with(format!("number {seq}")).votes("CHECKPOINTs", subject, Needs::Strong)
}

fn view_change(message: &ViewChange) -> Meaning {
    let view = message.view();
    let meaning = Meaning::new(Phase::View, "VIEW-CHANGE").in_view(view.get());
    let meaning = meaning.votes("VIEW-CHANGEs", format!("to view {view}"), Needs::Strong).told(
        format!("leave for view {view}"),
        "A VIEW-CHANGE reports which batches its sender has prepared, with the signed votes as proof.",
    );
    match &message.reports().accepted[..] {
        accepted @ [_, ..] if message.all_prepared().next().is_none() => {
            reporting(meaning, "accepted", accepted.iter().map(|it| it.digest))
        }
        _ => reporting(meaning, "prepared", message.all_prepared().map(|proof| proof.batch())),
    }
}

fn new_view(signed: &Signed<NewView>) -> Meaning {
    let message = signed.statement();
    let view = message.view();
    let proposals = || message.proposals().iter().map(Signed::statement);
    let meaning = Meaning::new(Phase::View, "NEW-VIEW").in_view(view.get()).told(
        format!("announce view {view}"),
        "The next primary signs NEW-VIEW, with the reports in it. So all can check that it keeps what was prepared.",
    );
    // It is also the primary's PREPARE for each batch that it keeps.
    let last = proposals()
        .next_back()
        .map(|vote| prepare(Phase::View, "", vote).signed_by([signed.signer()]))
        .unwrap_or_default();
    let entries = proposals().map(|it| (it.seq.get(), it.digest.to_string())).collect();
    let meaning = reporting(meaning, "keeps", proposals().map(|it| it.digest));
    Meaning { entries, stage: Some(Stage::Accepted), vote: last.vote, ..meaning }
}
