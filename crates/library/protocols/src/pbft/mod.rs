//! Practical Byzantine Fault Tolerance, with signatures. [PBFT-OSDI99] [PBFT-TOCS02]
//!
//! # Overview
//! Replicas go through views; the primary of view v is replica v mod n. In a view the primary gives batches of
//! client requests a sequence number. Three phases make that binding:
//!
//! | a replica … | when | and before that, durably |
//! |---|---|---|
//! | says PRE-PREPARE (the primary) | a request waits, within window and pipeline | vote and batch |
//! | says PREPARE | it accepts the primary's first proposal for the sequence number | the batch |
//! | says COMMIT | a strong quorum prepared the same: *prepared* | the prepared certificate |
//! | executes, in order | a strong quorum committed: *committed* | nothing more |
//! | says CHECKPOINT, every K batches | its state after that batch is durable | the state |
//! | forgets what is below | a strong quorum has the same state: *stable* | the certificate |
//! | suspects the primary, and goes on voting | a request waits too long, or a view does not start | nothing more |
//! | says VIEW-CHANGE | it holds f+1 suspicions of the primary, collected or from another VIEW-CHANGE | the message |
//! | says NEW-VIEW (the next primary) | a strong quorum left | the message |
//!
//! # Why it is safe
//! Two strong quorums share a correct replica, which prepares one batch per sequence number and view, before and after
//! a crash. So one view decides at most one batch per sequence number. If a batch committed, a strong quorum holds its
//! prepared certificate; every new view starts from a strong quorum of VIEW-CHANGE messages, one of which is of a
//! correct replica from that quorum, and the certificate of the highest view wins; so later views decide the same.
//!
//! # Where to find what
//! [`Replica`] holds the state in pieces and hands each message to the module that the paper's section has:
//!
//! | question | paper | module |
//! |---|---|---|
//! | When does the primary propose, and what? | §4.2 | `normal::propose` |
//! | What does a replica do with a PRE-PREPARE, a PREPARE, a COMMIT? | §4.2 | `normal::phases` |
//! | Where is a vote counted? When is a batch prepared, when committed? | §4.2 | `normal::slot` |
//! | Where are h and H, and what is kept between them? | §4.2 | `normal::slots` |
//! | How many bytes may the window hold? | | `normal::bytes` |
//! | When is a batch executed? | §4.2 | `normal::execution` |
//! | When is a checkpoint stable, and what is forgotten then? | §4.3 | `checkpoints` |
//! | When does a backup suspect the primary? | §4.4 | `view_change::monitor` |
//! | When does a replica leave its view? | §4.4 | `view_change::suspicion`, `view_change::leave` |
//! | What does the new primary send, and when is a view entered? | §4.4 | `view_change::enter` |
//! | Where is a NEW-VIEW message checked? | §4.4 | [`NewView::new`], by `view_change::new_view` |
//! | What becomes of a client's request, and who is answered? | §4.1 | `clients` |
//! | When is a client answered before any vote? | | `speculation` |
//! | When do votes go through the primary? | | `normal::collector` |
//! | How does a replica get what it missed? | TOCS | `catch_up` |
//! | What is in the log, and what happens after a crash? | | `catch_up::recovery` |
//!
//! # Deviations from the paper
//! * The primary's pre-prepare is its prepare: one statement, one strong quorum, no double count.
//! * A replica may commit a batch without having prepared it. A strong quorum of commits suffices, because each correct
//!   signer holds a durable prepared certificate: see `normal::slot`.
//! * A strong quorum of commits is a proof that is shown to replicas that lag, whatever their view.
//! * Retransmission is by progress reports only ([`Hint::Progress`]), and every peer has allowances for it.
//! * Decisions are kept beyond a stable checkpoint, within a bound, and shown to replicas that lag.
//! * State is fetched from several peers at once, and not given up because there is a newer one.
//! * A replica leaves a view only with f+1 suspicions, and never on its own timeout alone (decision 0007).
//! * The timer for a new view counts everybody who left the views below it, also those who ask for a later one.
//! * A view-change message that names a batch the new primary cannot get does not count towards V: perhaps only its
//!   author, which may be faulty, has that batch.
//! * The proposals of O that lie beyond a replica's window are kept until the window reaches them.
//! * The log is also rewritten when a view is entered, and after several view changes without one, so that it stays
//!   short while no checkpoint becomes stable.
//! * A replica shows the primary's signed proposal to a peer that votes for another batch, so that a primary that signs
//!   two proposals is convicted by its own signatures. Whoever holds such evidence shows it to all.
//! * A backup also suspects a primary that leaves a batch uncommitted, or that is slower than the network and the work
//!   explain. It is more patient than the paper's with a primary that gets other requests executed.
//! * Reads that are not ordered wait for what was prepared, and not only for f+1 equal answers: see `reads`.
//!
//! # What this does not do
//! No I/O, no clock of its own, no execution, no verification: drivers and the service do. No authenticators (MACs),
//! and no change of members.

mod catch_up;
mod checkpoints;
mod clients;
mod config;
mod evidence;
mod memory;
mod message;
mod normal;
mod proofs;
mod reads;
mod replica;
mod rule;
mod speculation;
mod stale;
mod statement;
mod timeless;
mod view_change;

pub(crate) use replica::Out;
pub(crate) use view_change::notes::Cause;
pub(crate) use view_change::succession::Succession;

pub use crate::config::HISTORY_BYTES;
pub use config::Config;
pub use evidence::{Evidence, Members};
pub use memory::{bounded_memory_max, memory_max, speculation_memory_max};
pub use message::{Fact, Hint, Inquiry, PrePrepare, Progress, Vow};
pub use normal::bytes::ByteBounds;
pub use proofs::{promises, proofs};
pub use replica::Replica;
pub use rule::{Rule, Timer};
pub use speculation::round::{Certified, Round, Vote};
pub use stale::Settled;
pub use statement::{Acceptance, Checkpoint, Commit, NewView, PROTOCOL, Prepare, Reports, Suspect, ViewChange};
pub use view_change::justified::JustifiedViewChange;
