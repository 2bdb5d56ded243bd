//! Exhaustive exploration of a protocol under attack, in worlds that are small enough.
//!
//! * A [`SmallWorld`] has a protocol, corrupted replicas that may send anything, and a few views and sequence numbers.
//!   What the world of a protocol leaves out, and why it may, is documented with its plan.
//! * An [`Exploration`] runs through every choice of corrupted replicas, except for equivalent ones, and returns
//!   [`Findings`].
//!
//! The explorer itself is the simulator's: [`synod_sim::explore`].

mod choices;
mod exploration;
mod findings;

pub use choices::{Choice, choices};
pub use exploration::{Exploration, Liars};
pub use findings::{Bounds, Findings, Looked, Step, Violation};
pub use synod_clusters::small::{SLOTS_MAX, SmallWorld, VIEWS_MAX};
pub use synod_sim::explore::{Found, Limits, Outcome, Progress, REPLICAS_MAX};
