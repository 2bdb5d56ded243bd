//! A run of a model that an author has chosen. The model has to allow every step of it.
//!
//! A search finds nothing to show in a design that is safe. A route shows how one attack on that design fails.

use super::finding::{Counterexample, Finding, Verdict, cast_of, event};
use super::world::{Faulty, Model};
use crate::models::{Heard, Pictured, Said, Step};
use std::collections::BTreeMap;
use synod_sim::explore::walk::World;

/// One step of a route, as in `r1 votes: PREPARE A < r0`.
#[derive(Clone, Copy, Debug)]
pub struct Waypoint<'a> {
    who: &'a str,
    /// The verb that the model has for the step.
    does: &'a str,
    /// The beginning of a message that the step sends or acts on. It tells steps with the same verb apart.
    message: &'a str,
    /// The names of the other participants whose messages have arrived.
    senders: &'a str,
}

impl<'a> Waypoint<'a> {
    /// Reads a waypoint. The message and the senders may be left out.
    pub fn parse(text: &'a str) -> Self {
        let (text, senders) = text.split_once(" < ").unwrap_or((text, ""));
        let (text, message) = text.split_once(": ").unwrap_or((text, ""));
        let (who, does) = text.split_once(' ').unwrap_or((text, ""));
        Self { who, does, message, senders }
    }

    fn hears<W>(&self, said: &Said<W>) -> bool {
        self.senders.split(' ').chain([self.who]).any(|name| said.by.to_string() == name)
    }

    fn describes<D: Pictured>(&self, step: &Step<'_, D>) -> bool {
        let mut words = step.heard.iter().map(|said| &said.word).chain(&step.says);
        step.does == self.does && words.any(|word| word.to_string().starts_with(self.message))
    }
}

/// Follows a route. The story of the finding ends before the first waypoint that the design does not allow.
pub(crate) fn follow<D: Pictured>(design: &D, faulty: Faulty<'_, D>, route: &[Waypoint<'_>]) -> Finding {
    let mut model = Model::new(design, faulty);
    let everybody: Vec<_> = design.cast().into_iter().map(|(who, _)| who).collect();
    let mut state = model.start();
    let mut events = Vec::new();
    for waypoint in route {
        let Some((who, local)) = model.correct(&state).into_iter().find(|(who, _)| who.to_string() == waypoint.who)
        else {
            break;
        };
        let mut arrived = model.receivable(state.sent);
        arrived.retain(|said| waypoint.hears(said));
        let Some(step) = design.next(who, local, Heard::new(&arrived)).into_iter().find(|it| waypoint.describes(it))
        else {
            break;
        };
        events.push(event(&everybody, who, &step));
        let Step { becomes, says, .. } = step;
        state = model.after(&state, who, becomes, says);
    }
    let sent = model.receivable(state.sent);
    let liars = || everybody.iter().filter(|who| model.faulty.contains(**who));
    // A picture may also show lies that lack their proofs, which the model never delivers.
    let lies: Vec<D::Word> = liars().flat_map(|liar| design.vocabulary(*liar, Heard::new(&sent))).collect();
    let words = sent.iter().map(|said| &said.word).chain(&lies);
    let meanings: BTreeMap<_, _> = words.map(|word| (word.to_string(), D::meaning(word))).collect();
    let wrong = design.wrong(&model.correct(&state), Heard::new(&sent));
    Finding {
        verdict: if wrong.is_some() { Verdict::Violated } else { Verdict::Open },
        states: events.len() + 1,
        depth: 0,
        lying: liars().map(ToString::to_string).collect(),
        story: Some(Counterexample {
            cast: cast_of(&model),
            events,
            stuck_after: None,
            sentence: wrong.unwrap_or_default(),
            meanings,
        }),
    }
}
