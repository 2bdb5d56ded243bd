//! Guarded Paxos: a wrapper that detects Byzantine replicas in a Paxos cluster, and how far that protects it.
//!
//! [`Guarded`] wraps a [`paxos::Replica`](crate::paxos::Replica), or anything that speaks like one, and does not change
//! it. Paxos signs nothing; the guard signs what its replica says, so that what one replica says to another can be
//! shown to a third. And it checks each message before its replica receives it:
//!
//! | message | what the guard asks for | the attack that this stops |
//! |---|---|---|
//! | *prepare* (1a), or a mention of one | its author's turn, and a ballot near those known | using up all ballots |
//! | *promise* (1b) | every vote of its author that is known here | hiding what was accepted |
//! | *accept* (2a) | the promises that it rests on, and the value that follows from them | proposing one's own value |
//! | | that all reachable replicas have seen the same proposal | proposing different values to different replicas |
//! | *chosen* | the votes of a majority | announcing a value that nobody accepted |
//! | a state to fetch | that f+1 replicas have the same one, less those that are unreachable | an invented state |
//!
//! # Evidence and suspicion
//! A replica that signed two statements which exclude each other is convicted by its own signatures ([`Evidence`]): its
//! messages are ignored from then on, and the operator is told. Nobody can be framed, because only the author's own
//! signature counts. A replica that merely costs time is never convicted, since a correct one behind a bad link does
//! the same: it has to wait before its next ballot, twice as long after each ballot that decided nothing, and no longer
//! than others once one of its ballots decided something.
//!
//! # What it does not protect from
//! Guarded Paxos does not tolerate Byzantine faults. With any number of replicas:
//!
//! * **An acceptor may report votes that it never cast, in a ballot that never existed, and is believed**: nothing
//!   shows what was proposed there. The next leader has to propose the invented value, and an acknowledged write is
//!   lost.
//! * Among three replicas, an acceptor that hides its vote from the only two that could know of it is believed.
//! * A client believes a result that one replica alone gives it.
//! * A leader that ignores a client, or all of them, stays as long as it says that it leads.
//! * A replica fetches a state that only one peer announces in three cases: if all other peers are silent or do not
//!   answer; if it has accepted a value in that slot and not heard what became of it; or if it lags for long and no
//!   state is confirmed by enough replicas.
//! * A proposal waits for others to confirm it only as long as they seem to be reachable. With a majority that answers,
//!   and a network partition at the right moment, two values are accepted first and the proof comes later.
//!
//! To tolerate all that takes 3f+1 replicas: [`crate::pbft`], [`crate::byzantine_paxos`].
//!
//! In the code, the wrapped replica is called the *core*.

mod ballots;
mod evidence;
mod memory;
mod message;
mod outgoing;
mod presence;
mod replica;
mod rule;
mod slots;
mod statement;
mod states;

pub use evidence::Evidence;
pub use memory::memory_max;
pub use message::{Fact, Hint, Vow};
pub use replica::{Drive, Guarded, PaxosLike, Stance};
pub use rule::Rule;
pub use statement::{Asked, Mandate, PROTOCOL, Promised, Proposed, Voted};
