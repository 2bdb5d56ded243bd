//! Clients' requests and the answers to them. [PBFT-OSDI99 §4.1]
//!
//! The backlog and the answers themselves are those of every protocol ([`crate::clients`]). Here is what PBFT does with
//! them:
//!
//! * [`requests`]: what becomes of a request that arrives.
//! * [`timeout`]: the timer that a backup runs for it.
//! * [`answers`]: what clients are answered.

pub(crate) mod answers;
pub(crate) mod requests;
pub(crate) mod timeout;
