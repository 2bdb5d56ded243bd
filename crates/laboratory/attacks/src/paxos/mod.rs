//! Attacks on Paxos.
//!
//! Paxos tolerates replicas that are silent, slow, ignore others or repeat themselves, but never send anything wrong:
//! [`catalogue`]. A single replica that lies is enough to break it: [`lies`]. With a [guard](synod_protocols::guard)
//! most of these attacks fail, and their authors are proved faulty: [`lies_to_guarded`] runs them there.

mod ambition;
mod behind;
mod catalogue;
mod climb;
mod forget;
mod invent;
mod pair;
mod two_values;
mod usurp;

pub use behind::Behind;
pub use catalogue::{NAME, catalogue, lies, lies_to_guarded};
pub use climb::{Climb, LargestBallot};
pub use forget::{Discard, HideVotes};
pub use invent::InventVotes;
pub use two_values::TwoValues;
pub use usurp::{EarlyCommit, OwnValue};
