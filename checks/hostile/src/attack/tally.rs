//! The counts of an attack, and whether it took place: an attack that reached no replica tests nothing.

use crate::channel::Outcome;
use std::io;

/// The counts of an attack.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tally {
    /// Connections or requests that were attempted.
    pub(crate) actions: u64,
    /// Connections that the replica closed.
    pub(crate) closed: u64,
    /// Connections that we closed.
    pub(crate) left: u64,
    /// Actions that failed because there was no connection.
    pub(crate) failed: u64,
    /// Bytes received on the permanent connections.
    pub(crate) heard: u64,
    /// Accepted answers, for attacks that wait for answers.
    pub(crate) answered: u64,
}

/// What must have happened at least once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mark {
    /// A replica closed a connection.
    Closed,
    /// We closed an established connection.
    Left,
    /// Either of the two.
    ClosedOrLeft,
    /// A replica has sent something.
    Heard,
    /// An answer was accepted.
    Answered,
}

impl Tally {
    /// Counts a connection that has ended or could not be established.
    pub(super) fn count(&mut self, outcome: io::Result<Outcome>) {
        match outcome {
            Ok(Outcome::Closed) => self.closed += 1,
            Ok(Outcome::Left) => self.left += 1,
            Err(_) => self.failed += 1,
        }
    }

    /// The reasons why the attack did not take place, if any.
    pub(super) fn wrong(&self, mark: Mark) -> Vec<String> {
        let mut wrong = Vec::new();
        let Self { actions, failed, .. } = self;
        if *actions == 0 || *failed > actions / 2 {
            wrong.push(format!("the attack failed itself: {failed} of {actions} actions did not come about"));
        }
        let (count, what) = match mark {
            Mark::Closed => (self.closed, "no connection was closed by a replica"),
            Mark::Left => (self.left, "no connection came about"),
            Mark::ClosedOrLeft => (self.closed + self.left, "no connection came to an end"),
            Mark::Heard => (self.heard, "no replica said anything"),
            Mark::Answered => (self.answered, "no answer was believed"),
        };
        if count == 0 {
            wrong.push(what.to_owned());
        }
        wrong
    }
}

#[cfg(test)]
mod tests;
