//! One sequence number of a protocol whose clients believe equal answers after one round, and its view change.
//! [ZYZZYVA-07] [ABRAHAM-17] [SBFT-19]
//!
//! The flaws of such protocols need three views, and a [`Design`](crate::models::Design) with three views has too many
//! states. So this model is reduced in four ways, of which the first three lose no run:
//!
//! * Views follow each other. A correct replica never returns to a view, and votes count only with votes of the same
//!   view, so the steps of any run can be sorted by their views.
//! * A faulty replica is the primary of every view. It can do whatever a correct primary would.
//! * Faulty replicas take no steps. They vote for everything, and hold every certificate that can be made.
//! * In one proof of a new view all faulty replicas give the same report. That loses no run if f is 1.
//!
//! The model has no crashes, no checkpoints and no second sequence number, and it says nothing about progress.

mod rule;
mod story;

pub use rule::Rule;

use crate::lessons::Search;
use crate::models::{Report, Size, Value};
use crate::search::{Finding, Verdict};
use rule::ViewChange;
use synod_sim::explore::walk::{End, Next, Walked, World, walk};

/// A design with answers after one round. Its first f replicas are faulty.
#[derive(Clone, Copy, Debug)]
pub struct Speculation {
    /// How many replicas there are, and how many make a quorum.
    pub size: Size,
    /// How many views there are.
    pub views: u8,
    /// How many different batches a primary can propose.
    pub values: u8,
    /// How many equal answers after one round a client believes.
    pub answers: u8,
    /// What a new view has to propose.
    pub rule: Rule,
}

/// A state of the model.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct State {
    view: u8,
    /// The values for which the primary of this view can show a proof.
    allowed: Vec<Value>,
    /// What each correct replica would report now.
    correct: Vec<ViewChange>,
    /// The certificates of earlier views, whoever has seen them.
    certificates: Vec<(u8, Value)>,
    believed: Option<Value>,
}

/// A step. Correct replicas are counted from 0.
#[derive(Clone, Copy, Debug)]
pub enum Move {
    /// A correct replica accepts a proposal, answers the client, and votes.
    Accept(usize, Value),
    /// A correct replica gets a certificate, and sends COMMIT.
    Prepare(usize, Value),
    /// A client believes the answers of one round.
    BelieveAnswers(Value),
    /// A client believes a batch that is committed.
    BelieveCommitted(Value),
    /// The next view begins.
    ChangeView,
}

impl Speculation {
    /// Visits all states, nearest first.
    pub fn search(mut self, search: &mut Search<'_>) -> Finding {
        let Walked { end, states, depth, .. } = walk(&mut self, search.states_max, &mut *search.watch);
        let (verdict, story) = match end {
            End::Complete => (Verdict::Safe, None),
            End::Wrong { sentence, path } => (Verdict::Violated, Some(self.story(&path, sentence))),
            // The model has no goal, so it is never stuck.
            End::Incomplete | End::Stuck { .. } => (Verdict::Open, None),
        };
        let lying = self.size.all().take(self.liars()).map(|who| who.to_string()).collect();
        Finding { verdict, states, depth, lying, story }
    }

    fn liars(&self) -> usize {
        self.size.liars.min(self.size.servers).into()
    }

    fn all_values(&self) -> impl Iterator<Item = Value> + Clone + use<> {
        (0..self.values).map(Value)
    }

    /// The replicas, the faulty ones first, that have accepted or prepared a value in this view.
    fn supporters(&self, state: &State, value: Value, part: fn(&ViewChange) -> Report) -> Vec<usize> {
        let correct = (self.liars()..).zip(&state.correct).filter(|(_, it)| part(it) == Some((state.view, value)));
        (0..self.liars()).chain(correct.map(|(replica, _)| replica)).collect()
    }

    fn acceptors(&self, state: &State, value: Value) -> Vec<usize> {
        self.supporters(state, value, |replica| replica.accepted)
    }

    fn committers(&self, state: &State, value: Value) -> Vec<usize> {
        self.supporters(state, value, |replica| replica.prepared)
    }

    fn has_certificate(&self, state: &State, value: Value) -> bool {
        self.acceptors(state, value).len() >= self.size.quorum.into()
    }

    /// The reports of a quorum that allow a value in the view that begins with this state, each with its author.
    fn proof(&self, state: &State, value: Value) -> Option<Vec<(usize, ViewChange)>> {
        let claims = (0..state.view).flat_map(|view| self.all_values().map(move |value| Some((view, value))));
        let certificates = || [None].into_iter().chain(state.certificates.iter().copied().map(Some));
        let lies = [None].into_iter().chain(claims);
        let lies = lies.flat_map(|accepted| certificates().map(move |prepared| ViewChange { accepted, prepared }));
        let quorums = (0..1_u32 << self.size.servers).filter(|set| set.count_ones() == self.size.quorum.into());
        let reports = |(lie, set): (ViewChange, u32)| -> Vec<(usize, ViewChange)> {
            let all = std::iter::repeat_n(lie, self.liars()).chain(state.correct.iter().copied());
            all.enumerate().filter(|(replica, _)| set & 1 << replica != 0).collect()
        };
        let mut proofs = lies.flat_map(|lie| quorums.clone().map(move |set| (lie, set))).map(reports);
        proofs.find(|reports| self.rule.choice(reports, self.liars() + 1).is_none_or(|chosen| chosen == value))
    }

    fn after_view_change(&self, state: &State) -> State {
        let made = self.all_values().filter(|value| self.has_certificate(state, *value));
        let mut next = State { view: state.view + 1, ..state.clone() };
        next.certificates.extend(made.map(|value| (state.view, value)));
        next.allowed = self.all_values().filter(|value| self.proof(&next, *value).is_some()).collect();
        next
    }

    fn after(&self, state: &State, how: Move) -> Result<State, String> {
        let mut next = state.clone();
        match how {
            Move::Accept(replica, value) => next.correct[replica].accepted = Some((state.view, value)),
            Move::Prepare(replica, value) => next.correct[replica].prepared = Some((state.view, value)),
            Move::BelieveAnswers(value) | Move::BelieveCommitted(value) => {
                if let Some(first) = next.believed.replace(value) {
                    return Err(format!("c0 believed {first}, and c1 believed {value} at the same position"));
                }
            }
            Move::ChangeView => next = self.after_view_change(state),
        }
        Ok(next)
    }
}

impl World for Speculation {
    type State = State;
    type Move = Move;

    fn start(&mut self) -> State {
        let correct = vec![ViewChange::default(); usize::from(self.size.servers) - self.liars()];
        State { view: 0, allowed: self.all_values().collect(), correct, certificates: Vec::new(), believed: None }
    }

    fn next(&mut self, state: &State, into: &mut Vec<Next<State, Move>>) {
        let is_earlier = |report: Report| report.is_none_or(|(view, _)| view < state.view);
        let mut moves = Vec::new();
        for &value in &state.allowed {
            for (replica, ViewChange { accepted, prepared }) in state.correct.iter().enumerate() {
                moves.extend(is_earlier(*accepted).then_some(Move::Accept(replica, value)));
                let may_prepare = is_earlier(*prepared) && self.has_certificate(state, value);
                moves.extend(may_prepare.then_some(Move::Prepare(replica, value)));
            }
            if state.believed != Some(value) {
                let is_answered = self.acceptors(state, value).len() >= self.answers.into();
                let is_committed = self.committers(state, value).len() >= self.size.quorum.into();
                moves.extend(is_answered.then_some(Move::BelieveAnswers(value)));
                moves.extend(is_committed.then_some(Move::BelieveCommitted(value)));
            }
        }
        moves.extend((state.view + 1 < self.views).then_some(Move::ChangeView));
        into.extend(moves.into_iter().map(|how| Next { how, leads: self.after(state, how), is_honest: true }));
    }

    fn wrong(&mut self, _: &State, _: &Move) -> Option<String> {
        None
    }
}
