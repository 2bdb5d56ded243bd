//! The lessons: designs that look right, what is wrong with them, and what repairs them.
//!
//! A lesson contains no counterexample. It names a model, who is faulty in it, and the verdict that the search has to
//! come to by itself. Its repair has to survive the same faulty replicas.

mod order;
mod paxos;
mod quorums;
mod speculation;
mod trust;
mod views;

use crate::models::{Lie, Pictured, Size, Who};
use crate::parts::PARTS;
use crate::search::{Faulty, Finding, Verdict, Waypoint, explore, follow};
use std::ops::ControlFlow;
use synod_lab::names::UnknownName;
use synod_sim::explore::Progress;

/// A search for a counterexample, and its limits.
pub struct Search<'a> {
    /// States that are visited, at most.
    pub states_max: usize,
    /// Is told how far it is, and can end it.
    pub watch: &'a mut dyn FnMut(Progress) -> ControlFlow<()>,
    /// If this is not empty, nothing is searched, and the model takes these steps.
    pub route: &'a [Waypoint<'a>],
}

/// A model of a design, and what the search has to find out about it.
#[derive(Clone, Copy, Debug)]
pub struct Experiment {
    /// How many replicas there are, how many of them are faulty, and how large a quorum is.
    pub size: Size,
    /// Searches a model of any size.
    pub model: fn(Size, &mut Search<'_>) -> Finding,
    /// The verdict on this size.
    pub expected: Verdict,
}

/// A design, and what can be learned from it.
#[derive(Clone, Copy, Debug)]
pub struct Lesson {
    /// Its name on the command line.
    pub id: &'static str,
    /// The design in a line.
    pub title: &'static str,
    /// Why it looks right, and why it is not.
    pub text: [&'static str; 2],
    /// The design.
    pub design: Experiment,
    /// What repairs it, if anything is wrong with it.
    pub repair: Option<Repair>,
    /// A question to go on with.
    pub question: &'static str,
    /// The command that answers it, after `synod lab`.
    pub command: &'static str,
}

/// What repairs a design.
#[derive(Clone, Copy, Debug)]
pub struct Repair {
    /// What is changed, in a line.
    pub what: &'static str,
    /// The repaired design. It is safe, or what is still wrong with it is another lesson.
    pub design: Experiment,
}

/// Four replicas, of which one may be faulty, and quorums of three.
const FOUR: Size = Size::new(4, 1);

/// All lessons. What repairs one is often what is wrong with the next.
pub fn lessons() -> impl Iterator<Item = &'static Lesson> + Clone {
    [quorums::LESSONS, order::LESSONS, views::LESSONS, paxos::LESSONS, trust::LESSONS, speculation::LESSONS]
        .into_iter()
        .flatten()
}

/// The lesson of this name.
///
/// # Errors
/// If there is none.
pub fn lesson(id: &str) -> Result<&'static Lesson, UnknownName> {
    lessons().find(|lesson| lesson.id == id).ok_or_else(|| UnknownName {
        kind: "lesson",
        name: id.to_owned(),
        known: PARTS.iter().map(|part| part.id).chain(lessons().map(|lesson| lesson.id)).collect(),
    })
}

type Model = fn(Size, &mut Search<'_>) -> Finding;

/// A design in which nothing is wrong.
const fn safe(size: Size, model: Model) -> Experiment {
    Experiment { size, model, expected: Verdict::Safe }
}

/// A design that can violate safety.
const fn violated(size: Size, model: Model) -> Experiment {
    Experiment { size, model, expected: Verdict::Violated }
}

/// A design that can come to a state without progress.
const fn stuck(size: Size, model: Model) -> Experiment {
    Experiment { size, model, expected: Verdict::Stuck }
}

const fn repaired(what: &'static str, design: Experiment) -> Option<Repair> {
    Some(Repair { what, design })
}

impl Search<'_> {
    /// Nobody is faulty.
    pub fn correct<D: Pictured>(&mut self, design: &D) -> Finding {
        self.explore(design, Faulty::Arbitrary(Vec::new()))
    }

    /// The first f replicas are faulty, among them the first primary.
    pub fn first_faulty<D: Pictured>(&mut self, design: &D, size: Size) -> Finding {
        self.explore(design, Faulty::Arbitrary(size.all().take(size.liars.into()).collect()))
    }

    /// The last f replicas are faulty.
    pub fn last_faulty<D: Pictured>(&mut self, design: &D, size: Size) -> Finding {
        self.explore(design, Faulty::Arbitrary(size.all().skip((size.servers - size.liars).into()).collect()))
    }

    /// This participant is faulty.
    pub fn faulty<D: Pictured>(&mut self, design: &D, who: Who) -> Finding {
        self.explore(design, Faulty::Arbitrary(vec![who]))
    }

    /// This participant tells one kind of lie.
    pub fn lying<D: Pictured>(&mut self, design: &D, who: Who, lie: &dyn Lie<D>) -> Finding {
        self.explore(design, Faulty::Lying(who, lie))
    }

    fn explore<D: Pictured>(&mut self, design: &D, faulty: Faulty<'_, D>) -> Finding {
        match self.route {
            [] => explore(design, faulty, self.states_max, &mut *self.watch),
            route => follow(design, faulty, route),
        }
    }
}
