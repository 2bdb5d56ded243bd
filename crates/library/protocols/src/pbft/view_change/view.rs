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
    /// Whether the operator is to be told of the first batch decided in this view.
    tells_decision: bool,
}

impl Default for CurrentView {
    fn default() -> Self {
        Self { number: View::default(), mode: Mode::Normal, proof: None, attempts: 0, tells_decision: false }
    }
}

impl CurrentView {
    /// v
    pub(crate) fn number(&self) -> View {
        self.number
    }

    /// Whether the replica votes in it.
    pub(crate) fn mode(&self) -> Mode {
        self.mode
    }

    /// The new-view message of the view entered last; none in view 0.
    pub(crate) fn proof(&self) -> Option<&Signed<NewView>> {
        self.proof.as_ref()
    }

    /// min-s of that message: O begins above it. [PBFT-OSDI99 §4.4]
    pub(crate) fn min_s(&self) -> Seq {
        self.proof.as_ref().map(|message| new_view::min_s(message.statement().view_changes())).unwrap_or_default()
    }

    /// max-s of that message: O ends there, unless it is empty. [PBFT-OSDI99 §4.4]
    pub(crate) fn max_s(&self) -> Seq {
        let last = self.proof.as_ref().and_then(|message| message.statement().proposals().last());
        last.map_or_else(|| self.min_s(), |proposal| proposal.statement().seq)
    }

    /// View changes since a request was last executed.
    pub(crate) fn attempts(&self) -> u32 {
        self.attempts
    }

    /// Leaves every view below this one.
    pub(crate) fn leave_for(&mut self, view: View) {
        (self.number, self.mode) = (view, Mode::ViewChange(Wait::Quorum));
    }

    /// Waits for something else before the view starts.
    pub(crate) fn wait(&mut self, wait: Wait) {
        self.mode = Mode::ViewChange(wait);
    }

    /// Enters the view that this message starts.
    pub(crate) fn enter(&mut self, message: Signed<NewView>) {
        (self.number, self.mode) = (message.statement().view(), Mode::Normal);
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

    /// The operator is to be told of the first batch decided in this view.
    pub(crate) fn tell_decision(&mut self) {
        self.tells_decision = true;
    }

    /// A batch was executed that was decided in some view. Returns whether it is the one to tell of.
    pub(crate) fn is_told(&mut self, decided_in: View) -> bool {
        let is_told = self.tells_decision && decided_in == self.number;
        self.tells_decision &= !is_told;
        is_told
    }
}
