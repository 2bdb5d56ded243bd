//! Makes up the questions of a replica that needs help, each for as much as its peers are likely to have.

use super::moves::Need;
use synod_kernel::process::KeyRange;
use synod_kernel::{Digest, Input, Message, Process, Status, View};
use synod_protocols::pbft::{Hint, Inquiry, Progress, Replica, Vow};

/// By how many batches the replica claims to lag: as many as one answer holds.
const LAG: u64 = 128;

/// What the replica has heard of, and can ask for.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Needs {
    latest_batch: Option<Digest>,
}

impl Needs {
    /// Notes the input if it names a batch.
    pub(super) fn overhear(&mut self, input: &Input<Replica>) {
        let Input::Deliver { message, .. } = input else { return };
        match message {
            Message::Vow(Vow::PrePrepare(proposal)) => self.latest_batch = Some(proposal.batch().digest()),
            Message::Hint(Hint::Offer { batch, .. }) => self.latest_batch = Some(batch.digest()),
            Message::Vow(_) | Message::Hint(_) => {}
        }
    }

    /// The question for this kind of help; none if there is nothing to ask for yet.
    pub(super) fn question(&self, need: Need, core: &Replica) -> Option<Hint> {
        let Status { view, executed, checkpoint, .. } = core.status();
        Some(match need {
            Need::Decisions => {
                let ordered = executed.minus(LAG.min(executed.get()));
                let stable = ordered.min(checkpoint);
                Hint::Progress(Progress { view, active: true, stable, ordered, stuck: true, ..Progress::default() })
            }
            Need::Batches => Hint::Fetch(self.latest_batch?),
            Need::Pieces => Hint::FetchChunk { seq: checkpoint, range: KeyRange::all() },
            Need::Votes => Hint::Inquiry(Inquiry::Ask { nonce: 0, view: View::default(), wanted: View::default() }),
        })
    }
}
