//! Several view changes in a row, with hardly any agreement in the views between them.
//!
//! The last votes before that reach only one replica, the witness, and from then on nothing that it sends arrives.
//! Perhaps it decides something, and the others have to reach the same decision through their view-change messages
//! alone, view after view. If every view agreed on something soon, the next would start from that, and a replica that
//! forgets older votes would do no harm. The world knows no protocol, but it can see which vows are about a sequence
//! number in a view: those are the votes.

use super::{Action, World};
use crate::counters::Count;
use crate::draw::{between, between_late};
use crate::scenario::Scenario;
use crate::transcript::{Event, Location};
use synod_kernel::process::{Binding, Message, Process};
use synod_kernel::{ReplicaId, View};
use synod_testkit::chooser::Chooser;

/// Views in which no vote arrives, at most.
const VIEWS_MAX: u64 = 3;

/// Which messages are lost while views change.
#[derive(Clone, Debug)]
pub(super) struct Churn {
    until: u64,
    /// The only replica that receives the last votes. Nothing that it sends arrives.
    witness: ReplicaId,
    /// The last view with votes. Those of this `kind` reach only the witness.
    last: View,
    kind: u8,
    /// The view from which on votes arrive again.
    calm: View,
}

/// The kind of a vote for something at a sequence number in a view.
fn kind_of_vote<P: Process>(message: &Message<P>) -> Option<u8> {
    let Message::Vow(vow) = message else { return None };
    let question = vow.question();
    question.view.and(question.seq).map(|_| question.statement)
}

impl Churn {
    /// Whether a message is lost when `view` is the highest view.
    fn loses<P: Process>(&self, view: View, from: ReplicaId, to: ReplicaId, message: &Message<P>) -> bool {
        if from == self.witness {
            return true;
        }
        if view <= self.last {
            return to != self.witness && kind_of_vote(message) == Some(self.kind);
        }
        to == self.witness || (view < self.calm && kind_of_vote(message).is_some())
    }
}

impl<S: Scenario> World<S> {
    pub(super) fn on_churn(&mut self, choose: &mut dyn Chooser) {
        self.plan_next(self.setting.options.faults.churn_every, Action::Churn, choose);
        let up = self.standing();
        if self.healed || up.is_empty() || self.votes.is_empty() {
            return;
        }
        let witness = up[choose.choose("victim", up.len())];
        let kind = self.votes.iter().copied().nth(choose.choose("kind of vote", self.votes.len()));
        let until = self.now + between(choose, "churn", 1, self.setting.options.faults.churn_max.max(1));
        let last = self.checkers.views.highest();
        let calm = last.plus(between_late(choose, "views", 2, VIEWS_MAX + 1));
        self.churn = kind.map(|kind| Churn { until, witness, last, kind, calm });
        self.counters.add(Count::Churns);
        let text = format!("until view {calm} or {} ms; only r{witness} hears the last votes", until / 1000);
        self.note(Location::World, Event::World("VIEW CHURN", text));
    }

    /// Whether a message is lost because views are to change. Also remembers which kinds of votes there are.
    pub(super) fn is_lost_in_churn(&mut self, from: ReplicaId, to: ReplicaId, message: &Message<S::Process>) -> bool {
        if self.setting.options.faults.churn_every == 0 {
            return false;
        }
        self.votes.extend(kind_of_vote(message));
        let Some(churn) = self.churn.as_ref().filter(|churn| churn.until > self.now && !self.healed) else {
            return false;
        };
        churn.loses(self.checkers.views.highest(), from, to, message)
    }
}
