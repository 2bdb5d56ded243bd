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
//! later leader gets the promise of a member of that majority. The highest ballot that its promises report is then b or
//! a later one, whose value is the same by induction. So the leader proposes that value, and no other value can be
//! chosen. [PAXOS-01 §2.2] P2c
//!
//! Paxos needs n ≥ 2f+1 replicas, of which at most f are down. One lying replica breaks it: a leader that proposes two
//! values in one ballot is enough. [`crate::pbft`] tolerates such replicas.
//!
//! # Deviations from the papers
//! * A promise names values by digest. A candidate fetches the values that it lacks before it leads.
//! * An acceptor forgets the slots up to its own durable checkpoint, and names that checkpoint in its promise. A
//!   candidate counts the promise only when it has learned all slots up to that checkpoint.
//! * *Accept* is sent before the leader has accepted the value durably itself. The leader still cannot contradict the
//!   message, because its ballot is durable and is not used again after a crash.
//! * An acceptor that accepts a value in a higher ballot than it has promised thereby promises that ballot.
//! * Leaders are elected by silence, not by a clock that all share: see the module `election`.
//! * A replica that has lost its log comes back by leading once: see the module `amnesia`.
//! * Only answers to clients are signed. Channels are authenticated, and a replica believes whatever a peer sends.
//!
//! # What this does not do
//! No I/O, no clock, no execution, no verification: drivers and the service do. No leases, no reads that are not
//! ordered, no change of members, and no detection of lies.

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
