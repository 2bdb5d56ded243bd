//! Stale messages, which this replica no longer needs: votes for a batch that is prepared or committed already,
//! evidence against a replica that is accused already, and view changes to views that it has left or is in.
//!
//! Once a replica holds the prepared certificate of its view for a batch, it needs no more PREPAREs of that view for
//! that batch; once it holds the committed certificate, no more COMMITs. The certificates are kept for as long as votes
//! for the sequence number count. They survive a crash, or are built again from votes that are then asked for again.
//! View-change messages carry the certificates, and replicas that lag are shown them: no replica passes on the votes of
//! another, and none infers from votes how far others are. So nothing depends on whether a late vote arrives.
//!
//! A vote for another batch is always needed, because it is evidence. Once one was counted, all votes of that kind are
//! needed, because one that agrees may be its author's second vote. If a faulty replica votes for another batch after
//! its first vote was dropped here, this replica has no evidence, as if the first vote had been sent to others only.
//!
//! The first piece of evidence against each replica is enough. Once a view has begun, its view-change and new-view
//! messages are not needed any more, but faulty replicas may send old ones without end. Each may hold thousands of
//! signatures, and to check them all would take longer than to order requests.

use super::evidence::Members;
use super::message::{Hint, Inquiry, Vow};
use super::replica::Replica;
use alloc::vec::Vec;
use synod_kernel::{Digest, Message, Seq, View};

/// How many sequence numbers the filter covers on each side of the last ordered batch. Further below, most votes came
/// long ago. Above, only the batches in the pipeline have votes.
const SLOTS_EACH: u64 = 8;

/// The filter of stale messages, which a replica does not need any more: votes for at most 16 sequence numbers in its
/// view, messages that start this view or an earlier one, and evidence against replicas that it accuses.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Settled {
    view: View,
    is_active: bool,
    slots: Vec<StaleVotes>,
    accused: Members,
    /// The nonce of the replica's inquiry, while it still wants answers.
    asked: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct StaleVotes {
    seq: Seq,
    /// The batch for which no more PREPAREs of this view are needed.
    prepared: Option<Digest>,
    /// The batch for which no more COMMITs are needed.
    committed: Option<Digest>,
}

impl Settled {
    fn slot(&self, view: View, seq: Seq) -> Option<&StaleVotes> {
        self.slots.iter().find(|slot| view == self.view && slot.seq == seq)
    }

    /// Whether a view has begun here already, or a later one has been asked for.
    fn is_past(&self, view: View) -> bool {
        view < self.view || (view == self.view && self.is_active)
    }

    /// Whether this replica does not need the message.
    pub(crate) fn covers(&self, message: &Message<Replica>) -> bool {
        match message {
            Message::Vow(vow) => self.covers_vow(vow),
            Message::Hint(Hint::NewView(message)) => self.is_past(message.statement().view()),
            Message::Hint(Hint::Evidence(evidence)) => self.accused.contains(evidence.culprit()),
            Message::Hint(Hint::Inquiry(Inquiry::Tell { nonce, .. })) => self.asked != Some(*nonce),
            Message::Hint(_) => false,
        }
    }

    fn covers_vow(&self, vow: &Vow) -> bool {
        match vow {
            Vow::Prepare(vote) => {
                let vote = vote.statement();
                self.slot(vote.view, vote.seq).is_some_and(|slot| slot.prepared == Some(vote.digest))
            }
            Vow::Commit(vote) => {
                let vote = vote.statement();
                self.slot(vote.view, vote.seq).is_some_and(|slot| slot.committed == Some(vote.digest))
            }
            Vow::ViewChange(justified) => self.is_past(justified.view()),
            Vow::NewView(message) => self.is_past(message.statement().view()),
            // A pre-prepare may bring the batch.
            Vow::PrePrepare(_) | Vow::Checkpoint(_) => false,
        }
    }
}

impl Replica {
    /// The filter of the messages that this replica does not need any more.
    pub(crate) fn stale_filter(&self) -> Settled {
        Settled {
            view: self.view(),
            is_active: self.is_active(),
            slots: self.stale_votes(),
            accused: self.evidence.accused().collect(),
            asked: self.wanted_answers(),
        }
    }

    /// The votes of the current view that are not needed any more, around the last ordered batch.
    fn stale_votes(&self) -> Vec<StaleVotes> {
        // A replica that has left a view needs every vote of the next one.
        if !self.is_active() {
            return Vec::new();
        }
        let ordered = self.execution.ordered();
        let first = Seq::new((ordered.get() + 1).saturating_sub(SLOTS_EACH));
        let last = ordered.plus(SLOTS_EACH);
        let mut stale = Vec::new();
        for (seq, slot) in self.slots.range(first..=last) {
            let prepared = slot.stale_prepares(self.view());
            let committed = slot.stale_commits();
            if prepared.is_some() || committed.is_some() {
                stale.push(StaleVotes { seq, prepared, committed });
            }
        }
        stale
    }
}
