//! The commands of the laboratory. Each public module has one command: its arguments, and a function `run`.

// `tell!` and `output` are used instead: `eprintln!` and `println!` panic without a reader, which must not end a
// replica.
#![warn(clippy::print_stderr, clippy::print_stdout)]

pub mod attacks;
pub mod bench;
mod classroom;
pub mod demo;
pub mod lab;
mod latencies;
mod local;
pub mod program;
mod results;
pub mod sim;
pub mod start;
#[cfg(test)]
mod tests;
mod unoptimised;
mod web;

use synod_terminal::{failure, interrupts, output, stderr};
