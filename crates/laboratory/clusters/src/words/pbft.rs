//! The messages of PBFT. [PBFT-OSDI99 §4.2, §4.3, §4.4]

use super::{all, replicas};
use synod_kernel::process::{Message, Question};
use synod_kernel::{Digest, ReplicaId, Seq, View};
use synod_protocols::pbft::{Evidence, Hint, Inquiry, NewView, Prepare, Progress, Replica, Timer, ViewChange, Vow};

/// A message as text.
pub fn message(message: &Message<Replica>) -> String {
    match message {
        Message::Vow(vow) => self::vow(vow),
        Message::Hint(hint) => self::hint(hint),
    }
}

/// A timer as text: what takes too long, or what is due.
pub fn timer(timer: Timer) -> String {
    match timer {
        Timer::Request(key, view) => format!("request {key:?} has waited too long in view {view}"),
        Timer::NewView(view) => format!("new view {view} does not come"),
        Timer::Status => "status report is due".to_owned(),
        Timer::Piece(seq, from) => format!("piece of the state at {seq} does not come from r{from}"),
        Timer::Gather => "clients that the next batch waits for do not ask".to_owned(),
        Timer::Round => "offered batches have waited for their round".to_owned(),
        Timer::Transfer(seq) => format!("transfer of the state at {seq} is tried again"),
    }
}

fn vow(vow: &Vow) -> String {
    match vow {
        Vow::PrePrepare(message) => format!("PRE-PREPARE {}", prepare(message.vote().statement())),
        Vow::Prepare(vote) => format!("PREPARE {}", prepare(vote.statement())),
        Vow::Commit(vote) => {
            let vote = vote.statement();
            format!("COMMIT {}", batch_at(vote.digest, vote.seq, vote.view))
        }
        Vow::Checkpoint(vote) => format!("CHECKPOINT {} with state {}", vote.statement().seq, vote.statement().state),
        Vow::ViewChange(justified) => {
            let why = replicas(justified.proof().signers());
            format!("VIEW-CHANGE {} (primary suspected by {why})", view_change(justified.vote().statement()))
        }
        Vow::NewView(message) => new_view(message.statement()),
    }
}

fn hint(hint: &Hint) -> String {
    match hint {
        Hint::Progress(progress) => self::progress(progress),
        Hint::Proposal(vote) => format!("proposal of r{}: {}", vote.signer(), prepare(vote.statement())),
        Hint::Offer { view, seq, batch } => format!("OFFER {}", batch_at(batch.digest(), *seq, *view)),
        Hint::Round { vote, round } => {
            let batches = all(round.batches().map(|(seq, batch)| format!("{batch} as number {seq}")), "nothing");
            format!("ROUND {} in view {}: {batches}", round.digest(), vote.statement().view)
        }
        Hint::DecidedInRound { proof, .. } => {
            let what = batch_at(proof.batch(), proof.seq(), proof.view());
            let who = replicas(proof.certificate().signers());
            format!("decided {what}: COMMITs of {who} for its round")
        }
        Hint::Prepares(certificate) => {
            format!("PREPAREs of {} for {}", replicas(certificate.signers()), prepare(certificate.statement()))
        }
        Hint::Commits(certificate) => {
            let vote = certificate.statement();
            format!("COMMITs of {} for {}", replicas(certificate.signers()), batch_at(vote.digest, vote.seq, vote.view))
        }
        Hint::Ping(_) => "answer at once, so that I can measure the round trip".to_owned(),
        Hint::Pong { sync, .. } => format!("here is my answer, and my syncs take {sync} microseconds"),
        Hint::Bypass => "send me your votes directly".to_owned(),
        Hint::Fetch(digest) => format!("fetch {digest}"),
        Hint::Body(batch) => format!("body of {}", batch.digest()),
        Hint::Decided { certificate, .. } => {
            let vote = certificate.statement();
            format!(
                "decided {}: COMMITs of {}",
                batch_at(vote.digest, vote.seq, vote.view),
                replicas(certificate.signers())
            )
        }
        Hint::Stable(certificate) => {
            let vote = certificate.statement();
            let who = replicas(certificate.signers());
            format!("stable checkpoint {} with state {}: CHECKPOINTs of {who}", vote.seq, vote.state)
        }
        Hint::NewView(message) => new_view(message.statement()),
        Hint::Suspect(vote) => format!("suspect the primary of view {}", vote.statement().view),
        Hint::FetchChunk { seq, .. } => format!("fetch the state at {seq}"),
        Hint::Chunk { seq, chunk: Some(_), .. } => format!("piece of the state at {seq}"),
        Hint::Chunk { seq, chunk: None, .. } => format!("no state at {seq}"),
        Hint::Evidence(evidence) => self::evidence(evidence),
        Hint::Inquiry(Inquiry::Ask { wanted, .. }) if *wanted == View::default() => "what do you hold of mine?".into(),
        Hint::Inquiry(Inquiry::Ask { wanted, .. }) => {
            format!("what do you hold of mine? I can vote from view {wanted} on")
        }
        Hint::Inquiry(Inquiry::Tell { view, is_sure, held, .. }) => {
            let held = all(held.iter().map(self::vow), "nothing");
            let doubt = if *is_sure { "" } else { ", and may have forgotten votes" };
            format!("I am in view {view}{doubt}; I hold {held}")
        }
        Hint::Accepted { accepted, .. } => {
            let accepted = accepted.iter().map(|it| batch_at(it.digest, it.seq, it.view));
            format!("I have accepted {}", all(accepted, "nothing"))
        }
    }
}

/// The d, n and v of the paper.
fn batch_at(digest: Digest, seq: Seq, view: View) -> String {
    format!("{digest} as number {seq} in view {view}")
}

fn prepare(Prepare { view, seq, digest }: &Prepare) -> String {
    batch_at(*digest, *seq, *view)
}

/// The v+1, n and P of the paper.
fn view_change(message: &ViewChange) -> String {
    let prepared = message.all_prepared().map(|proof| batch_at(proof.batch(), proof.seq(), proof.view()));
    let stable = match message.stable_seq().get() {
        0 => String::new(),
        seq => format!(" after checkpoint {seq}"),
    };
    let prepared = all(prepared.map(|what| format!("prepared {what}")), "nothing prepared");
    let accepted =
        message.reports().accepted.iter().map(|it| format!(", accepted {}", batch_at(it.digest, it.seq, it.view)));
    format!("to view {}{stable}, {prepared}{}", message.view(), accepted.collect::<String>())
}

/// A question as text.
pub fn question(question: Question) -> String {
    let Question { statement, view, seq } = question;
    let name = match statement {
        1 => "PREPARE",
        2 => "COMMIT",
        3 => "CHECKPOINT",
        4 => "VIEW-CHANGE",
        5 => "NEW-VIEW",
        _ => "another statement",
    };
    let seq = seq.map_or_else(String::new, |seq| format!(" for number {seq}"));
    let view = view.map_or_else(String::new, |view| format!(" in view {view}"));
    format!("{name}{seq}{view}")
}

/// The v+1, V and O of the paper.
fn new_view(message: &NewView) -> String {
    let who = replicas(message.view_changes().iter().map(synod_kernel::Signed::signer));
    let proposals = message.proposals().iter().map(synod_kernel::Signed::statement);
    let proposals = proposals.map(|proposal| format!("{} as number {}", proposal.digest, proposal.seq));
    format!("NEW-VIEW {}: VIEW-CHANGEs of {who}, so propose {}", message.view(), all(proposals, "nothing again"))
}

fn progress(progress: &Progress) -> String {
    let Progress { view, active, stable, ordered, stuck, accused } = progress;
    let view = if *active { format!("in view {view}") } else { format!("on the way to view {view}") };
    let stuck = if *stuck { ", stuck" } else { "" };
    let accused: Vec<ReplicaId> = (0..100).map(ReplicaId::new).filter(|id| accused.contains(*id)).collect();
    let accused = if accused.is_empty() { String::new() } else { format!(", accuses {}", replicas(accused)) };
    format!("progress: {view}, ordered up to {ordered}, stable checkpoint {stable}{stuck}{accused}")
}

/// What a replica signed although no honest replica would.
fn evidence(evidence: &Evidence) -> String {
    let two = |first: String, second: String| format!("evidence: r{} signed {first}, and {second}", evidence.culprit());
    match evidence {
        Evidence::Prepare(pair) => {
            let [first, second] = [&pair.first, &pair.second].map(|vote| prepare(vote.statement()));
            two(format!("PREPARE {first}"), second)
        }
        Evidence::Commit(pair) => {
            let votes = [&pair.first, &pair.second].map(|vote| vote.statement());
            let [first, second] = votes.map(|vote| batch_at(vote.digest, vote.seq, vote.view));
            two(format!("COMMIT {first}"), second)
        }
        Evidence::Checkpoint(pair) => {
            let [first, second] = [&pair.first, &pair.second].map(|vote| vote.statement());
            two(format!("CHECKPOINT {} with state {}", first.seq, first.state), format!("with state {}", second.state))
        }
        Evidence::ViewChange(pair) => {
            let [first, second] = [&pair.first, &pair.second].map(|vote| view_change(vote.statement()));
            two(format!("VIEW-CHANGE {first}"), second)
        }
    }
}
