//! The explorer: everything that can happen in a small world, in every order.
//!
//! [`explore`] visits each reachable state of a [`Plan`] once, breadth first, so the first violation it meets has a
//! shortest path. A state consists of the states of the honest replicas and of all messages sent so far. A message may
//! arrive at any time, any number of times, or never; corrupted replicas send whatever the plan lets them, as often as
//! they like; timers fire in any order; a replica may crash between any two effects. So loss, duplication, delay and
//! reordering are covered without being enumerated one by one.
//!
//! This is fast because few different replica states occur in many combinations. Each distinct replica state, message
//! and set of messages is stored once under a number, each step is computed once, and a state of the world is a handful
//! of numbers.
//!
//! The number of states is finite only if replicas do not keep counting repeated messages. What has to be removed from
//! a replica's state for that after each step, and why no behaviour is lost by it, is up to the plan
//! ([`Plan::normalize`]).
//!
//! A general model checker would need a second model of the protocol, and copies of the simulator's world cost tens of
//! microseconds each, with a time that makes every state another one. Honest replicas that could be exchanged are told
//! apart: of four replicas at most half of the states could be saved, and a mistake in renaming would hide states. That
//! no state is lost or invented was compared with another explorer.
//!
//! The search itself is [`walk`], which works on any [`World`](walk::World): that of a plan, or one of models.
//!
//! Not covered are time (any timer may fire next, each once), disks (what is durable is durable at the end of a step,
//! or up to the effect before which the replica crashed), checkpoints and state transfer; the service only remembers
//! what it executed. A violation is one of the real process; a run without violations proves something only within the
//! bounds of the plan, which [`Found`] repeats.

mod intern;
mod local;
mod plan;
mod report;
mod search;
mod soup;
pub mod walk;

pub use intern::Interned;
pub use plan::{Limits, Plan};
pub use report::{Found, Outcome, Path, Progress, Step};
pub use search::{REPLICAS_MAX, explore, explore_while};
