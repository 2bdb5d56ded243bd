//! Multi-Paxos: consensus among replicas that crash and restart, and have no other faults. [PAXOS-98] [PAXOS-01]
//!
//! # Overview
//! Every slot of the log is an instance of consensus. Ballots are numbered, and ballot b belongs to replica b mod n.
//! Whoever opens a ballot asks once for all slots what was accepted before, and leads from then on:
//!
//! | a replica … | when | and before that, durably |
//! |---|---|---|
//! | says *prepare* (1a) | a majority misses the leader, and it is its turn | its ballot |
//! | says *promise* (1b), with what it accepted | the ballot is higher than all it promised | the promise |
//! | leads | a majority promised | nothing more |
//! | says *accept* (2a) | a request waits, or the slot was open before | nothing more |
//! | says *accepted* (2b) | it promised no higher ballot | the value, and that it accepted it |
//! | says *chosen* (the leader) | a majority accepted the value in its ballot | nothing more |
//! | executes, in order | the value is chosen | nothing more |
//! | forgets what is below, every K batches | its state is durable | the state |
//!
//! # Why it is safe
//! Two majorities share an acceptor, before and after a crash. If a majority accepted a value in ballot b, then every
//! later leader hears of it from one of them, or of something accepted in a ballot between, which by induction is the
//! same value; so it proposes that value, and nothing else can be chosen. [PAXOS-01 §2.2] P2c
//!
//! It takes n ≥ 2f+1 replicas of which at most f are down. One that lies breaks it: a leader that proposes two values
//! in one ballot is enough. What it costs to survive that is the difference to [`crate::pbft`].
//!
//! # Deviations from the papers
//! * A promise names values by digest. A candidate that lacks one fetches it, and leads when it has all.
//! * An acceptor forgets what its own durable checkpoint includes, and says so when it promises. A candidate comes to
//!   the highest checkpoint that a majority tells of before it leads.
//! * *Accept* leaves before its author has accepted the value durably itself. It binds all the same, because the ballot
//!   is durable and not used again after a crash.
//! * To accept in a higher ballot than was promised is to promise it.
//! * Leaders are elected by silence, not by a clock that all share: see the module `election`.
//! * A replica that has lost its log comes back by leading once: see the module `amnesia`.
//! * Nothing is signed but answers to clients. Channels are authenticated, and a peer's word is as good as our own.
//!
//! # What this does not do
//! No I/O, no clock, no execution, no verification: drivers and the service do. No leases, no reads that are not
//! ordered, no change of members. And it doubts nobody.

mod acceptor;
mod amnesia;
mod ballot;
mod checkpoint;
mod election;
mod learner;
mod memory;
mod message;
mod notes;
mod proofs;
mod proposer;
mod replica;
mod requests;
mod rule;
mod transfer;

pub use crate::config::{Config, HISTORY_BYTES};
pub use ballot::Ballot;
pub use memory::memory_max;
pub use message::{Accepted, Chosen, Fact, Hint, PROTOCOL, Progress, Promise, Vow};
pub use proofs::proofs;
pub use replica::Replica;
pub use rule::{Rule, Timer};
