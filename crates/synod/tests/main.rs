//! All tests of the command, and of what the crate offers, from outside.
//!
//! They are one program: it links once, and tests of different files run at the same time.
#![allow(clippy::unwrap_used, reason = "a test that cannot go on fails")]

mod backup;
mod bad_input;
mod bench;
mod classroom;
mod command_line;
mod demo;
mod embedding;
mod evidence;
mod explore;
mod folders;
mod gateway;
mod import;
mod lab;
mod late_replicas;
mod levels;
mod liars;
mod lost_writes;
mod options;
mod page;
mod prices;
mod receipts;
mod released;
mod released_2_0;
mod released_keyrings;
mod released_services;
mod services;
mod shared_folder;
mod sim;
mod status;
mod support;
mod suspension;
mod twins;
mod wire;
