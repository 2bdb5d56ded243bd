//! The paths that release 0.2.0 exported, when this crate re-exported seven other crates whole.
//!
//! They keep working, hidden from the documentation. Each is a fixed list, so nothing that is added to those crates
//! can be named through this one. An item that was renamed is listed under its old name. The private modules have old
//! forms of functions and types whose successors take other types.

#[cfg(feature = "testing")]
#[doc(hidden)]
pub mod attacks;
pub(crate) mod files;
pub(crate) mod genesis;
#[doc(hidden)]
pub mod kernel;
#[cfg(feature = "command")]
#[doc(hidden)]
pub mod kv;
#[doc(hidden)]
pub mod node;
mod parameters;
mod pbft;
#[cfg(feature = "testing")]
mod pbft_attacks;
#[doc(hidden)]
pub mod protocols;
#[doc(hidden)]
pub mod state;
#[doc(hidden)]
pub mod storage;
