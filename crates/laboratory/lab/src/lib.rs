//! The laboratory runs protocols and attacks in the simulator, which itself knows neither.
//!
//! * A [`Setup`] is one run: [`Protocol`], [`Attack`], the corrupted replicas, and every number. A seed draws it. It
//!   comes from the crate `clusters`.
//! * [`run_seed`] runs a seed, and also checks the tester itself. A [`Campaign`] does that for many seeds on all cores,
//!   and adds them up in a [`Summary`], which can be merged with those of other machines.
//! * An [`Enumeration`] runs all scenarios of a bounded family instead: which replicas have a twin, and how the network
//!   is partitioned.
//! * A [`Trace`] is one run as text, with every choice that was made in it. It can be replayed, and
//!   [shrunk](shrink::shrink) to a short run with the same failure.
//! * A [fuzzer](fuzz::run) can make the choices of a run.
//! * A [`Demonstration`] tries one attack on one protocol, and shows the worst result in a readable run.
//! * A [`Script`] is a run that its author directs event by event.
//! * A [`Search`] varies the moves of a faulty replica, and looks for those that keep correct clients waiting.
//! * An [`Exploration`] enumerates everything that can happen in a small world.
//!
//! The simulator's checkers decide what is right and wrong. The laboratory adds which rules have to hold in which
//! setup, and the means to repeat a run.

pub mod campaign;
pub mod coverage;
pub mod demonstration;
mod etcd;
pub mod explore;
pub mod fuzz;
pub mod grid;
pub mod picture;
pub mod positions;
pub mod script;
pub mod search;
pub mod service;
pub mod shrink;
pub mod summary;
pub mod trace;
pub mod trial;
pub mod twins;
mod verdict;
pub mod workload;

pub use campaign::{Campaign, Next, Series, Shard};
pub use demonstration::Demonstration;
pub use etcd::harmful_operations;
pub use explore::Exploration;
pub use script::Script;
pub use search::Search;
pub use service::NamedService;
pub use summary::Summary;
/// One run, and what it is made of.
pub use synod_clusters::{Assault, Attack, Protocol, Setup, Sizes, attack, names, protocol, setup};
/// How runs are shown as text.
pub use synod_sim::transcript::{Detail, EVENTS, in_words};
/// The result of one run, with its options, its counters and the rules that were broken.
pub use synod_sim::{Options, Report, Rule};
pub use trace::{Outcome, Trace};
pub use trial::{Defect, Trial, run_seed};
pub use twins::Enumeration;
pub use verdict::Verdict;
pub use workload::Workload;
