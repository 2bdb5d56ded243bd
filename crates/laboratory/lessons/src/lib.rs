//! Why PBFT is as it is, as lessons: designs that somebody would think of first, and what is wrong with each.
//!
//! * [`models`] has the designs, as small state machines.
//! * [`speculation`] has a reduced model of answers after one round, which needs three views.
//! * [`explore`] visits all states of a model, and finds the shortest counterexample to it. [`diagram`] draws that.
//! * A [`Lesson`] explains a design, and says what the search has to find out about it and about its repair.
//! * A [`Part`] explains a part of PBFT itself: real replicas play it in the simulator.
//! * The [`CHAPTERS`] put both in order, each with a question to answer before the run.
//! * [`pictures`] arranges counterexamples and repairs in rows with captions, for the laboratory's page.
//! * [`attacks()`] lists every attack that we know of, and the run that shows what comes of it.
//!
//! Tests hold the search to what lessons say. The counterexamples that it has to find are in `tests/counterexamples`.

mod attacks;
mod course;
pub mod diagram;
mod lessons;
pub mod models;
mod parts;
pub mod pictures;
mod search;
pub mod speculation;

pub use attacks::attacks;
pub use course::{Bridge, CHAPTERS, Chapter, FOR_RAFT, GLOSSARY, Term, Unit};
pub use lessons::{Experiment, Lesson, Repair, Search, lesson, lessons};
pub use models::Size;
pub use parts::{PARTS, Part, part};
pub use search::{
    Counterexample, Event, Faulty, Finding, Messages, Participant, SERVERS_MAX, Verdict, Waypoint, explore,
};
