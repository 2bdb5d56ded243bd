//! Models of designs for a replicated service, most of them wrong: each is as small as its counterexample allows.
//!
//! They are state machines over messages, in the vocabulary of [`Design`]. A [search](crate::explore) visits every
//! state of a model and finds the shortest counterexample by itself. The last ones are the ideas of Paxos and of PBFT
//! in a few lines each; the implementations are in `synod-protocols`.
//!
//! They are models, not processes, which would need codecs and records, and memberships that refuse the sizes that
//! lessons are about. What a participant can do next is a function of its state and of everything that it may have
//! heard. Liars say every possible word, as long as what it shows as signed was signed. A model proves nothing about
//! the code that runs; real replicas are explored as well.
//!
//! * How many answers, acknowledgements and votes are enough? [`answers`], [`register`], [`votes`]
//! * Who chooses the order, who announces it, and who may forget it? [`arrival`], [`obedience`], [`announcement`],
//!   [`checkpoint`]
//! * What is each phase of PBFT for, and each proof in its view change? [`lecture`], [`views`]
//! * What does Paxos lack if acceptors and leaders may lie? [`paxos`], [`paxos::lies`]
//! * What has to be signed or proved? [`names`], [`transfer`], [`requests`], [`bans`]

pub mod announcement;
pub mod answers;
pub mod arrival;
pub mod bans;
pub mod checkpoint;
mod design;
pub mod lecture;
pub mod names;
pub mod obedience;
pub mod paxos;
pub mod register;
mod reports;
pub mod requests;
pub mod transfer;
pub mod views;
pub mod votes;

pub use design::{Design, Everybody, Heard, Lie, Pictured, Said, Size, Step, Value, Who};
pub use reports::Report;
pub(crate) use reports::reporting;

/// What a participant does in a step that breaks the rules.
pub(crate) const LIES: &str = "lies";
/// The client of a model that has one.
const CLIENT: Who = Who::Client(1);
/// The first primary, or leader.
const PRIMARY: Who = Who::Server(1);
/// Two requests, where two are enough to disagree.
const VALUES: [Value; 2] = [Value(0), Value(1)];

/// Two replicas that executed different requests at the same position, if there are two.
fn disagreement(executed: impl Iterator<Item = (Who, Option<Value>)>) -> Option<String> {
    let mut executed = executed.filter_map(|(who, value)| Some((who, value?)));
    let (one, first) = executed.next()?;
    let (other, second) = executed.find(|(_, value)| *value != first)?;
    Some(format!("{one} executed {first}, and {other} executed {second} at the same position"))
}
