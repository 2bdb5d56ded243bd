//! A cluster for courses: each node knows only the address of a coordinator. The commands `synod lab coordinator`,
//! `synod lab node` and `synod lab demo`.
//!
//! The nodes run the replicas of `synod start`, with a service that stores one value at each position of a log. The
//! coordinator takes no part in consensus: it tells the nodes of one another, shows what they report, and has them
//! propose values.

// `tell!` and `output` are used instead: `eprintln!` and `println!` panic without a reader.
#![warn(clippy::print_stderr, clippy::print_stdout)]

mod arguments;
mod attacks;
mod coordinator;
mod demo;
mod gathering;
mod messages;
mod node;
mod record;

pub use arguments::{CoordinatorArguments, DemoArguments, NodeArguments, check_victims, guarded};
pub use attacks::{attack, catalogue_name, classic_name, classic_names};
pub use coordinator::run as coordinate;
pub use demo::run as demonstrate;
pub use node::{RunReplica, run as join};
pub use record::outcome;
