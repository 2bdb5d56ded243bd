//! What a search found out about a design: a verdict, and the shortest counterexample if there is one.

use super::world::{Faulty, Model, Move, State};
use crate::models::{Design, Pictured, Size, Step, Who};
use serde::Serialize;
use std::collections::BTreeMap;
use std::fmt;
use std::ops::ControlFlow;
use synod_sim::explore::Progress;
use synod_sim::explore::walk::{End, Walked, World, walk};
use synod_sim::transcript::Meaning;

/// The verdict on a design.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    /// All states were visited. Safety holds in each, and progress stays possible.
    Safe,
    /// A safety property can be violated.
    Violated,
    /// Safety holds, but a state can be reached from which the correct participants alone cannot make progress any
    /// more.
    Stuck,
    /// The limit on states was reached, and safety held so far.
    Open,
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Safe => "safe",
            Self::Violated => "violated",
            Self::Stuck => "stuck",
            Self::Open => "open",
        })
    }
}

/// What a search found out about a design.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Finding {
    /// The verdict.
    pub verdict: Verdict,
    /// Different states that were visited.
    pub states: usize,
    /// All states that are at most so many steps away were visited.
    pub depth: usize,
    /// The names of the faulty participants.
    pub lying: Vec<String>,
    /// The shortest counterexample, if there is one.
    pub story: Option<Counterexample>,
}

/// A run that violates safety, or after which no progress is possible.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Counterexample {
    /// All participants, in the order of the diagram.
    pub cast: Vec<Participant>,
    /// The steps, one after the other.
    pub events: Vec<Event>,
    /// After how many of them no progress is possible any more, if that is what is wrong. The others are all that the
    /// correct participants can still do.
    pub stuck_after: Option<usize>,
    /// What is wrong in the end.
    pub sentence: String,
    /// What each message of the events means.
    #[serde(skip)]
    pub meanings: BTreeMap<String, Meaning>,
}

/// A participant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Participant {
    /// Its name.
    pub name: String,
    /// Whether it is faulty.
    pub lies: bool,
}

/// A step of a participant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Event {
    /// The participant, by its index in the cast.
    pub who: usize,
    /// The messages that it acts on.
    pub heard: Vec<Messages>,
    /// What it does, as a verb.
    pub does: String,
    /// The messages that it sends to everybody.
    pub says: Vec<String>,
}

/// The same message from several participants.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Messages {
    /// The message.
    pub word: String,
    /// Its senders, by their indices in the cast.
    pub by: Vec<usize>,
}

/// Visits the states of a design, nearest first, until something is wrong, no state is left, or there are too many.
pub fn explore<D: Pictured>(
    design: &D,
    faulty: Faulty<'_, D>,
    states_max: usize,
    watch: &mut dyn FnMut(Progress) -> ControlFlow<()>,
) -> Finding {
    let mut model = Model::new(design, faulty);
    // The walk is compiled once for all designs.
    let mut world: &mut dyn World<State = State, Move = Move> = &mut model;
    let Walked { end, states, depth, .. } = walk(&mut world, states_max, watch);
    let (verdict, story) = match end {
        End::Complete => (Verdict::Safe, None),
        End::Incomplete => (Verdict::Open, None),
        End::Wrong { sentence, path } => (Verdict::Violated, Some(counterexample(&model, &path, None, sentence))),
        End::Stuck { mut path, rest } => {
            let after = path.len();
            path.extend(rest);
            let sentence = "no progress is possible any more, although all correct participants run".to_owned();
            (Verdict::Stuck, Some(counterexample(&model, &path, Some(after), sentence)))
        }
    };
    let lying =
        design.cast().into_iter().filter(|(who, _)| model.faulty.contains(*who)).map(|(who, _)| who.to_string());
    Finding { verdict, states, depth, lying: lying.collect(), story }
}

impl Finding {
    /// The model in a line: how many replicas there are, and who of them is faulty.
    pub fn model(&self, Size { servers, liars, quorum }: Size) -> String {
        let lie = match &self.lying[..] {
            [] => "nobody lies".to_owned(),
            [one] => format!("{one} lies"),
            [others @ .., last] => format!("{} and {last} lie", others.join(", ")),
        };
        format!("n = {servers} replicas, f = {liars}, quorums of {quorum}; {lie} in this model")
    }
}

fn counterexample<D: Pictured>(
    model: &Model<'_, D>,
    path: &[(State, Move)],
    stuck_after: Option<usize>,
    sentence: String,
) -> Counterexample {
    let cast: Vec<Who> = model.design.cast().into_iter().map(|(who, _)| who).collect();
    let mut meanings = BTreeMap::new();
    let mut describe = |who, step: &Step<'_, D>| {
        let words = step.heard.iter().map(|said| &said.word).chain(&step.says);
        meanings.extend(words.map(|word| (word.to_string(), D::meaning(word))));
        event(&cast, who, step)
    };
    let events = path.iter().map(|(state, how)| model.describe(state, *how, &mut describe)).collect();
    Counterexample { cast: cast_of(model), events, stuck_after, sentence, meanings }
}

pub(super) fn cast_of<D: Design>(model: &Model<'_, D>) -> Vec<Participant> {
    let everybody = model.design.cast().into_iter();
    everybody.map(|(who, _)| Participant { name: who.to_string(), lies: model.faulty.contains(who) }).collect()
}

pub(super) fn event<D: Design>(cast: &[Who], who: Who, step: &Step<'_, D>) -> Event {
    let index_of = |who: Who| cast.iter().position(|other| *other == who).expect("everybody is in the cast");
    let mut heard = BTreeMap::<&D::Word, Vec<usize>>::new();
    for said in &step.heard {
        heard.entry(&said.word).or_default().push(index_of(said.by));
    }
    let heard = heard.into_iter().map(|(word, by)| Messages { word: word.to_string(), by }).collect();
    let says = step.says.iter().map(ToString::to_string).collect();
    Event { who: index_of(who), heard, does: step.does.to_owned(), says }
}
