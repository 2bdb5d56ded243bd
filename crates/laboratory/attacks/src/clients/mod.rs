//! Attacks of lying clients. Any number of clients may lie, whatever the protocol: all they can do is send requests.
//!
//! None of this may harm an honest client, break a rule among honest replicas, or replace an honest primary for good.
//! So unlike attacks of replicas, these have no number of participants from which on they succeed. Tests recognise that
//! an attack took place by the rules that it makes replicas apply.

mod backups;
mod bodies;
mod catalogue;
mod flood;
mod garble;
mod ids;
mod nonsense;
pub(crate) mod numbers;
mod old;

pub use backups::BackupsOnly;
pub use bodies::TwoBodies;
pub use catalogue::{ClientAttack, catalogue};
pub use flood::Flood;
pub use garble::Garble;
pub use ids::WildIds;
pub use nonsense::Nonsense;
pub use old::OldRequests;
