//! Outbids every other ballot at once. This attacks liveness.
//!
//! The corrupted replica answers every sign of another replica's ballot with a higher one of its own, keeps raising it,
//! and does nothing with the promises that it gets. No wrong value is ever chosen, but in the end none at all. A guard
//! gives each ballot a chance, and a replica that wastes one waits twice as long for its next. [PAXOS-01 §2.4]

use super::catalogue::HERE;
use crate::description::Description;
use synod_kernel::{Input, Message, Outbox, ReplicaId, Target};
use synod_protocols::paxos::{Ballot, Hint, Replica, Vow};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "climb",
    tells: "Whenever another replica has a ballot, the corrupted one asks for a higher one, and does nothing with it.",
    withstood: "A guard gives each ballot a chance, and the corrupted replica waits longer and longer for its own.",
    breaks: &["Liveness"],
    sources: &["PAXOS-01 §2.4"],
    rows: &["V-04"],
    protocols: HERE,
};

/// The variant that takes the largest ballot at once, so that nobody can ask for a higher one.
pub(super) const DESCRIPTION_LARGEST: Description = Description {
    name: "largest-ballot",
    tells: "The corrupted replica asks for the largest ballot that it owns, so that nobody can ask for a higher one.",
    withstood: "A guard ignores ballots that are far above all known ones.",
    breaks: &["Liveness"],
    sources: &["PAXOS-01 §2.2"],
    rows: &["V-03", "V-05"],
    protocols: HERE,
};

/// Outbids every ballot.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Climb {
    highest: Option<Ballot>,
}

/// Takes the largest ballot.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct LargestBallot;

/// The ballot that an input mentions.
fn heard(input: &Input<Replica>) -> Option<Ballot> {
    match input {
        Input::Deliver { message: Message::Hint(hint), .. } => match hint {
            Hint::Prepare(ballot) | Hint::Accept { ballot, .. } => Some(*ballot),
            Hint::Chosen(chosen) => Some(chosen.accepted.ballot),
            Hint::Progress(progress) => progress.ballot,
            Hint::Learn { .. }
            | Hint::Learned { .. }
            | Hint::AskLatest { .. }
            | Hint::Latest { .. }
            | Hint::FetchValue(_)
            | Hint::Value(_)
            | Hint::FetchChunk { .. }
            | Hint::Chunk { .. } => None,
        },
        Input::Start { .. }
        | Input::Deliver { message: Message::Vow(_), .. }
        | Input::Request { .. }
        | Input::Timeout(_)
        | Input::Done(_) => None,
    }
}

impl Adversary<Replica> for Climb {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        _: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        let ballot = heard(&input).filter(|ballot| Some(*ballot) > self.highest);
        let is_time = matches!(input, Input::Timeout(_));
        // It never becomes the leader, whatever others promise.
        if !matches!(input, Input::Deliver { message: Message::Vow(Vow::Promise(_)), .. }) {
            byzantine.behave(at, input, out);
        }
        let outbids = ballot.filter(|ballot| ballot.owner(byzantine.membership()) != at);
        // Without a rival it outbids its own ballot whenever a timer fires.
        let own = if is_time { self.highest } else { None };
        if let Some(ballot) = outbids.or(own) {
            self.highest = Ballot::next(Some(ballot), at, byzantine.membership());
            if let Some(ballot) = self.highest {
                out.hint(Target::Others, Hint::Prepare(ballot));
            }
        }
    }
}

impl Adversary<Replica> for LargestBallot {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        _: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        let is_time = matches!(input, Input::Timeout(_) | Input::Request { .. });
        byzantine.behave(at, input, out);
        if is_time {
            let size = u64::from(byzantine.membership().size());
            let own = u64::from(at.get());
            let largest = Ballot::new(u64::MAX - (u64::MAX - own) % size);
            out.hint(Target::Others, Hint::Prepare(largest));
        }
    }
}
