//! Tells a run of the reduced model with all the messages that it stands for.

use super::rule::ViewChange;
use super::{Move, Speculation, State};
use crate::models::{LIES, Value, Who, reporting, views};
use crate::search::{Counterexample, Event, Messages, Participant};
use std::collections::{BTreeMap, BTreeSet};
use synod_sim::transcript::{Meaning, Phase};

/// The clients come before the replicas in the cast.
const CLIENTS: usize = 2;
const PRIMARY: usize = 0;

impl Speculation {
    pub(super) fn story(&self, path: &[(State, Move)], sentence: String) -> Counterexample {
        let mut events = Vec::new();
        for (at, (state, how)) in path.iter().enumerate() {
            let view = state.view;
            let quorum = usize::from(self.size.quorum);
            let (who, does, heard, says) = match *how {
                Move::Accept(replica, value) => {
                    let heard = from(proposal(view, value), [PRIMARY]);
                    (CLIENTS + self.liars() + replica, "accepts it", heard, Some(vote(view, value)))
                }
                Move::Prepare(replica, value) => {
                    let heard = from(vote(view, value), self.acceptors(state, value).into_iter().take(quorum));
                    (CLIENTS + self.liars() + replica, "prepares it", heard, Some(commit(view, value)))
                }
                Move::BelieveAnswers(value) => {
                    let heard = from(vote(view, value), self.acceptors(state, value));
                    (usize::from(state.believed.is_some()), "learns that it is decided", heard, None)
                }
                Move::BelieveCommitted(value) => {
                    let heard = from(commit(view, value), self.committers(state, value));
                    (usize::from(state.believed.is_some()), "learns that it is decided", heard, None)
                }
                Move::ChangeView => {
                    events.extend(self.view_change(&self.after_view_change(state), &path[at + 1..]));
                    continue;
                }
            };
            events.push(Event { who, heard: vec![heard], does: does.to_owned(), says: says.into_iter().collect() });
        }
        let clients = [Who::Client(1), Who::Client(2)].map(|who| Participant { name: who.to_string(), lies: false });
        let replica = |(at, who): (usize, Who)| Participant { name: who.to_string(), lies: at < self.liars() };
        let cast = clients.into_iter().chain(self.size.all().enumerate().map(replica)).collect();
        Counterexample { cast, events, stuck_after: None, sentence, meanings: self.meanings() }
    }

    /// What every message of the model means.
    fn meanings(&self) -> BTreeMap<String, Meaning> {
        let all = (0..self.views).flat_map(|view| self.all_values().map(move |value| (view, value)));
        let mut meanings = BTreeMap::new();
        for (view, value) in all.clone() {
            meanings.extend([
                (proposal(view, value), views::in_view(Phase::Propose, "PRE-PREPARE", view, value)),
                (vote(view, value), views::vote(Phase::Prepare, ["accept", "acceptances"], view, value)),
                (commit(view, value), views::vote(Phase::Commit, ["COMMIT", "COMMITs"], view, value)),
            ]);
        }
        let reports = || all.clone().map(Some).chain([None]);
        for (accepted, prepared) in reports().flat_map(|accepted| reports().map(move |prepared| (accepted, prepared))) {
            let (done, report) = if prepared.is_some() { ("certificate", prepared) } else { ("accepted", accepted) };
            let detail =
                report.map_or("accepted: nothing".to_owned(), |(view, it)| format!("{done}: {it} in view {view}"));
            let meaning = |view| reporting(views::view_change(view), done, report).with(&detail);
            let report = ViewChange { accepted, prepared };
            meanings.extend((1..self.views).map(|view| (view_change(view, report), meaning(view))));
        }
        meanings
    }

    /// The reports and proposals for the values that the rest of the run accepts in the view that has just begun.
    fn view_change(&self, begun: &State, rest: &[(State, Move)]) -> Vec<Event> {
        let accepted = rest.iter().take_while(|(state, _)| state.view == begun.view).filter_map(|(_, how)| match how {
            Move::Accept(_, value) => Some(*value),
            _ => None,
        });
        let mut events = Vec::new();
        let mut told = BTreeSet::new();
        for value in accepted.collect::<BTreeSet<Value>>() {
            let mut heard = BTreeMap::<String, Vec<usize>>::new();
            for (replica, report) in self.proof(begun, value).unwrap_or_default() {
                let word = view_change(begun.view, report);
                if told.insert((replica, word.clone())) {
                    let does = if replica < self.liars() { LIES } else { "times out" }.to_owned();
                    events.push(Event { who: CLIENTS + replica, heard: Vec::new(), does, says: vec![word.clone()] });
                }
                heard.entry(word).or_default().push(replica);
            }
            let heard = heard.into_iter().map(|(word, replicas)| from(word, replicas)).collect();
            let says = vec![proposal(begun.view, value)];
            events.push(Event { who: CLIENTS + PRIMARY, heard, does: "proposes".to_owned(), says });
        }
        events
    }
}

fn from(word: String, replicas: impl IntoIterator<Item = usize>) -> Messages {
    Messages { word, by: replicas.into_iter().map(|replica| CLIENTS + replica).collect() }
}

fn proposal(view: u8, value: Value) -> String {
    format!("PRE-PREPARE {value} in view {view}")
}

/// It stands for both the answer to the client and the PREPARE.
fn vote(view: u8, value: Value) -> String {
    format!("vote for {value} in view {view}")
}

fn commit(view: u8, value: Value) -> String {
    format!("COMMIT {value} in view {view}")
}

fn view_change(view: u8, ViewChange { accepted, prepared }: ViewChange) -> String {
    let parts = [("accepted", accepted), ("prepared", prepared)].into_iter();
    let parts = parts.filter_map(|(how, report)| report.map(|(view, value)| format!("{value} {how} in {view}")));
    let parts = parts.reduce(|one, other| format!("{one}, {other}"));
    format!("VIEW-CHANGE to {view}, {}", parts.as_deref().unwrap_or("nothing accepted"))
}
