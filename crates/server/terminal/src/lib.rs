//! What the commands of synod share: how they fail, print, log and end.
//!
//! * [`failure`]: a message on standard error, and an exit code.
//! * [`output`]: results on standard output, for people and as JSON.
//! * [`stderr`] and [`logging`]: everything else.
//! * [`password`] and [`question`]: what a person types.
//! * [`interrupts`]: the signals that ask a process to end.
//! * [`temporary`] and [`cleanup`]: folders and files that do not outlast their command.

// `tell!` and `output` are used instead: `eprintln!` and `println!` panic without a reader, which must not end a
// replica.
#![warn(clippy::print_stderr, clippy::print_stdout)]

pub mod cleanup;
pub mod failure;
pub mod interrupts;
pub mod logging;
pub mod output;
pub mod password;
pub mod question;
pub mod runtime;
pub mod stderr;
pub mod temporary;
