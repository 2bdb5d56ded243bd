//! Catching up: after lost messages, after a long absence, after a crash. [PBFT-TOCS02]
//!
//! * [`progress`]: replicas tell each other how far they are; whoever is stuck asks for help.
//! * [`goal`]: a replica that advances too slowly counts as stuck, too.
//! * [`lag`]: when a replica tells its operator that it is catching up.
//! * [`retransmission`]: what a replica that lags is sent: votes, decisions and proofs.
//! * [`help`]: how much of that one peer can ask for.
//! * [`pieces`]: how much of a state it can ask for, and how fast.
//! * [`history`]: decisions that are kept for replicas that lag.
//! * [`transfer`]: fetching a state, where decisions are no longer kept.
//! * [`recovery`]: what a replica has in its log, and how it restarts with it.
//! * [`old_copy`]: how a replica finds out that its log is an older copy.
//! * [`amnesia`]: what a replica does that may have forgotten what it signed.

pub(crate) mod amnesia;
#[cfg(test)]
mod fixture;
pub(crate) mod goal;
pub(crate) mod help;
pub(crate) mod history;
mod lag;
pub(crate) mod old_copy;
pub(crate) mod pieces;
pub(crate) mod progress;
pub(crate) mod recovery;
pub(crate) mod retransmission;
pub(crate) mod transfer;
