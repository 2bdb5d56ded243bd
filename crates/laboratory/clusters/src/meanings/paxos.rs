//! What the messages of Paxos mean.

use super::{fetch_batch, fetch_state, reporting, routine, state};
use synod_kernel::ReplicaId;
use synod_kernel::process::Message;
use synod_protocols::paxos::{Accepted, Ballot, Hint, Promise, Replica, Vow};
use synod_sim::transcript::{Meaning, Needs, Phase, Stage};

pub(crate) fn meaning(message: &Message<Replica>) -> Meaning {
    match message {
        Message::Vow(vow) => self::vow(vow),
        Message::Hint(hint) => self::hint(hint),
    }
}

pub(super) fn vow(vow: &Vow) -> Meaning {
    match vow {
        Vow::Promise(Promise { ballot, accepted, .. }) => {
            let meaning = Meaning::new(Phase::View, "promise").in_view(ballot.get());
            let meaning = meaning.votes("promises", format!("for ballot {ballot}"), Needs::Strong).told(
                format!("promise ballot {ballot}"),
                "A promise says: I will accept nothing in a lower ballot. It reports what was accepted before.",
            );
            reporting(meaning, "accepted", accepted.iter().map(|it| it.value))
        }
        Vow::Accepted(accepted) => vote("accept", accepted)
            .told(format!("accept {}", accepted.value), "A value is chosen once a majority has accepted it."),
    }
}

pub(super) fn hint(hint: &Hint) -> Meaning {
    match hint {
        Hint::Prepare(ballot) => prepare(*ballot),
        Hint::Accept { ballot, seq, value } => propose(&Accepted { ballot: *ballot, seq: *seq, value: value.digest() }),
        Hint::Chosen(it) | Hint::Learned { chosen: it, .. } => chosen(&it.accepted, it.acceptors.iter().copied()),
        Hint::Progress(_) | Hint::Learn { .. } | Hint::AskLatest { .. } | Hint::Latest { .. } => routine(),
        Hint::FetchValue(accepted) => fetch_batch(accepted.value),
        Hint::Value(value) => Meaning::new(Phase::Other, "batch").of(value.digest()),
        Hint::FetchChunk { seq, .. } => fetch_state(*seq),
        Hint::Chunk { chunk, .. } => state(chunk.is_some()),
    }
}

pub(super) fn prepare(ballot: Ballot) -> Meaning {
    Meaning::new(Phase::View, format!("begin ballot {ballot}")).in_view(ballot.get()).told(
        format!("ask for promises for ballot {ballot}"),
        "Whoever wants to lead needs the promises of a majority for a new ballot.",
    )
}

pub(super) fn propose(&Accepted { ballot, seq, value }: &Accepted) -> Meaning {
    let meaning = Meaning::new(Phase::Propose, "propose").of(value).at(seq.get(), None).in_view(ballot.get());
    meaning.told(format!("propose {value} as number {seq}"), "The leader chooses the order.")
}

pub(super) fn chosen(accepted: &Accepted, acceptors: impl IntoIterator<Item = ReplicaId>) -> Meaning {
    vote("chosen:", accepted).signed_by(acceptors).told(
        format!("announce that {} is chosen", accepted.value),
        "The leader counts the votes, and names the majority that has accepted the value.",
    )
}

fn vote(name: &str, &Accepted { ballot, seq, value }: &Accepted) -> Meaning {
    let meaning = Meaning::new(Phase::Commit, name).of(value).at(seq.get(), Some(Stage::Accepted));
    meaning.in_view(ballot.get()).votes(
        "votes",
        format!("for {value} as number {seq} in ballot {ballot}"),
        Needs::Strong,
    )
}
