//! A view-change message together with the f+1 suspicions that justify it (decision 0007), and the newest such message
//! of every replica.

use crate::pbft::statement::{Suspect, ViewChange};
use alloc::collections::BTreeMap;
use synod_kernel::certificate::Weak;
use synod_kernel::{Certificate, Malformed, ReplicaId, Signed, View, wire};

/// View-change messages of our own in the log, at most.
const LOGGED_MAX: usize = 8;

/// A view-change message, with the proof that a correct replica suspected the primary of the view before. Whoever sees
/// it leaves that view as well.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct JustifiedViewChange {
    vote: Signed<ViewChange>,
    proof: Certificate<Suspect, Weak>,
}

impl JustifiedViewChange {
    /// Joins a view-change message to the suspicions that justify it.
    ///
    /// # Errors
    /// If the suspicions are not about the view just before the one that the message asks for.
    pub fn new(vote: Signed<ViewChange>, proof: Certificate<Suspect, Weak>) -> Result<Self, Malformed> {
        // A peer can name any view here, also the last one, so the addition must not overflow.
        if proof.statement().view.get().checked_add(1) != Some(vote.statement().view().get()) {
            return Err(Malformed::Inconsistent("a view is left because of another one"));
        }
        Ok(Self { vote, proof })
    }
    /// The signed part.
    pub fn vote(&self) -> &Signed<ViewChange> {
        &self.vote
    }
    /// The f+1 suspicions that justify the message.
    pub fn proof(&self) -> &Certificate<Suspect, Weak> {
        &self.proof
    }
    /// The view asked for.
    pub fn view(&self) -> View {
        self.vote.statement().view()
    }
}

wire!(struct JustifiedViewChange { vote, proof } => Self::new(vote, proof));

/// The newest view-change message of every replica, our own included: at most n.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct JustifiedViewChanges {
    newest: BTreeMap<ReplicaId, JustifiedViewChange>,
    /// How many of our own messages the log holds. Only the newest is needed.
    logged: usize,
}

impl JustifiedViewChanges {
    /// The newest message of one replica.
    pub(crate) fn of(&self, id: ReplicaId) -> Option<&JustifiedViewChange> {
        self.newest.get(&id)
    }

    /// The messages that ask for this view.
    pub(crate) fn asking_for(&self, view: View) -> impl Iterator<Item = &JustifiedViewChange> {
        self.newest.values().filter(move |justified| justified.view() == view)
    }

    /// Keeps a message, in place of an earlier one of the same replica.
    pub(crate) fn insert(&mut self, justified: JustifiedViewChange) {
        self.newest.insert(justified.vote().signer(), justified);
    }

    /// Forgets all messages.
    pub(crate) fn clear(&mut self) {
        self.newest.clear();
    }

    /// The log holds one more of our own messages. Returns whether the log has to be rewritten: no checkpoint may come
    /// and no view may start for a long time, and each message holds all prepared certificates.
    pub(crate) fn note_logged(&mut self) -> bool {
        self.logged += 1;
        self.logged > LOGGED_MAX
    }

    /// The log is written anew, with the newest message of this replica, if there is one.
    pub(crate) fn note_compacted(&mut self, own: ReplicaId) {
        self.logged = usize::from(self.newest.contains_key(&own));
    }
}
