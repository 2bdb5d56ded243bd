//! The commands of the server. Most modules have one command: its arguments, and a function `run`.
//!
//! Nothing here depends on the laboratory, whose commands build on these.

// `tell!` and `output` are used instead: `eprintln!` and `println!` panic without a reader, which must not end a
// replica.
#![warn(clippy::print_stderr, clippy::print_stdout)]

pub mod alarm;
pub mod arguments;
pub mod audit;
pub mod auth;
mod ceremony;
pub mod change;
pub mod client;
mod clocks;
pub mod completion;
pub mod endorse;
pub mod evidence;
pub mod files;
pub mod gateway;
pub mod genesis;
pub mod goal;
pub mod init;
pub mod join;
pub mod keyring;
pub mod kv;
pub mod man;
pub mod page;
pub mod program;
mod progress;
pub mod proof;
pub mod recover;
mod reporting;
pub mod requests;
pub mod rotate;
pub mod session;
pub mod snapshot;
pub mod start;
pub mod state;
pub mod status;
pub mod store;
mod trust;
pub mod undo;
pub mod vote;

use synod_terminal::{failure, interrupts, logging, output, stderr};
