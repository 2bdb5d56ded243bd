//! What the messages of all protocols mean, for pictures: their labels, what they vote for, and what a teacher would
//! say of them. [`words`](crate::words) has the full text of each message.

pub(crate) mod guard;
pub(crate) mod paxos;
pub(crate) mod pbft;

use synod_kernel::{Digest, ReplicaId, Seq};
use synod_sim::transcript::{Meaning, Phase};

fn routine() -> Meaning {
    Meaning::new(Phase::Routine, "status")
}

/// A report of earlier votes, such as `prepared: A, B`. It is about the last of these values.
fn reporting(meaning: Meaning, what: &str, values: impl Iterator<Item = Digest>) -> Meaning {
    let values: Vec<String> = values.map(|value| value.to_string()).collect();
    match values.last() {
        None => meaning.with(format!("{what}: nothing")),
        Some(last) => meaning.with(format!("{what}: {}", values.join(", "))).about(last),
    }
}

fn fetch_batch(batch: Digest) -> Meaning {
    Meaning::new(Phase::Other, "fetch").of(batch).told(
        format!("ask for the requests in {batch}"),
        "Votes name a batch only by its digest, so a replica that has missed the batch has to fetch it.",
    )
}

fn fetch_state(seq: Seq) -> Meaning {
    Meaning::new(Phase::State, "fetch state").told(
        format!("ask for the state after number {seq}"),
        "The others have discarded the votes before the checkpoint, so only the state itself can help.",
    )
}

fn state(is_there: bool) -> Meaning {
    let (label, deed) = if is_there { ("state", "send the state") } else { ("no state", "lack that state") };
    Meaning::new(Phase::State, label).told(deed, "The receiver checks a state against the digest of its checkpoint.")
}

fn evidence(culprit: ReplicaId) -> Meaning {
    Meaning::new(Phase::Other, "evidence").with(format!("against r{culprit}")).told(
        format!("pass on the evidence against r{culprit}"),
        "Evidence consists of signed messages that no correct replica would sign together.",
    )
}
