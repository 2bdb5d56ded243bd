//! The view that a replica is in, or wants to be in.

use super::new_view;
use crate::pbft::statement::NewView;
use synod_kernel::{Seq, Signed, View};

/// Whether the replica votes in its view or only wants it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Mode {
    /// In the view, voting.
    Normal,
    /// Left the views below; waits for the new-view message of this one.
    ViewChange(Wait),
}

/// What a replica that has left a view waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Wait {
    /// Until a strong quorum asks for the next view.
    Quorum,
    /// Until that view starts, which it should before a timer fires.
    Start,
    /// The timer has fired: the primary of that view is suspected.
    Over,
}

/// The view, how this replica stands to it, and how it began.
#[derive(Clone, Debug, Hash)]
pub(crate) struct CurrentView {
    number: View,
    mode: Mode,
    /// The new-view message of the view entered last; none in view 0.
    proof: Option<Signed<NewView>>,
    /// View changes since a request was last executed: the exponent of the view timeout.
    attempts: u32,
    /// Whether the first batch that is decided in this view has yet to get its note for the operator.
    awaits_first_decision: bool,
}

impl Default for CurrentView {
    fn default() -> Self {
        Self { number: View::default(), mode: Mode::Normal, proof: None, attempts: 0, awaits_first_decision: false }
    }
}

impl CurrentView {
    /// v
    pub(crate) fn number(&self) -> View {
        self.number
    }

    /// Whether the replica votes in the view, or only wants it.
    pub(crate) fn mode(&self) -> Mode {
        self.mode
    }

    /// The new-view message of the view entered last; none in view 0.
    pub(crate) fn proof(&self) -> Option<&Signed<NewView>> {
        self.proof.as_ref()
    }

    /// min-s of the new-view message: O begins above this number. [PBFT-OSDI99 §4.4]
    pub(crate) fn min_s(&self) -> Seq {
        let Some(message) = &self.proof else { return Seq::default() };
        new_view::min_s(message.statement().view_changes())
    }

    /// max-s of the new-view message: the last number of O, or min-s if O is empty. [PBFT-OSDI99 §4.4]
    pub(crate) fn max_s(&self) -> Seq {
        let Some(message) = &self.proof else { return Seq::default() };
        match message.statement().proposals().last() {
            Some(proposal) => proposal.statement().seq,
            None => self.min_s(),
        }
    }

    /// View changes since a request was last executed.
    pub(crate) fn attempts(&self) -> u32 {
        self.attempts
    }

    /// Leaves every view below this one.
    pub(crate) fn leave_for(&mut self, view: View) {
        self.number = view;
        self.mode = Mode::ViewChange(Wait::Quorum);
    }

    /// Waits for something else before the view starts.
    pub(crate) fn wait(&mut self, wait: Wait) {
        self.mode = Mode::ViewChange(wait);
    }

    /// Enters the view that this message starts.
    pub(crate) fn enter(&mut self, message: Signed<NewView>) {
        self.number = message.statement().view();
        self.mode = Mode::Normal;
        self.proof = Some(message);
    }

    /// One more view change without progress: the next view gets twice as long. [PBFT-OSDI99 §4.5.2]
    pub(crate) fn note_attempt(&mut self) {
        self.attempts = self.attempts.saturating_add(1);
    }

    /// A request was executed: the view timeout returns to its base.
    pub(crate) fn note_progress(&mut self) {
        self.attempts = 0;
    }

    /// The first batch that is decided in this view is to get a note for the operator.
    pub(crate) fn await_first_decision(&mut self) {
        self.awaits_first_decision = true;
    }

    /// Whether the first decision of this view has yet to get its note.
    pub(crate) fn awaits_first_decision(&self) -> bool {
        self.awaits_first_decision
    }

    /// The first decision of this view has got its note.
    pub(crate) fn note_first_decision(&mut self) {
        self.awaits_first_decision = false;
    }
}
