//! Attacks on Paxos.
//!
//! Paxos tolerates replicas that are silent, slow, ignore others or repeat themselves, but never send anything wrong:
//! [`gallery`]. A single replica that lies is enough to break it: [`lies`]. With a [guard](synod_protocols::guard) most
//! of these attacks fail, and their authors are proved faulty: [`lies_to_guarded`] runs them there.

mod ambition;
mod behind;
mod climb;
mod forget;
mod gallery;
mod invent;
mod pair;
mod two_values;
mod usurp;

pub use behind::Behind;
pub use climb::{Climb, LargestBallot};
pub use forget::{Discard, HideVotes};
pub use gallery::{NAME, gallery, lies, lies_to_guarded};
pub use invent::InventVotes;
pub use two_values::TwoValues;
pub use usurp::{EarlyCommit, OwnValue};
