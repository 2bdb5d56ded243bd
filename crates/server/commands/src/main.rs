//! The command `synod-server`, which operators deploy. It has no simulator, no lessons and no means to lie.

use clap::{Parser, Subcommand};
use std::process::ExitCode;
use synod_server::program::{self, SharedCommand};
use synod_server::start;

/// Replicas and clients make many small allocations that are freed on another thread.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const EXAMPLES: &str = "\
Examples:
  synod-server genesis dev --dir cluster
  synod-server start --dir cluster/replica-0    # and so for replicas 1 to 3
  synod-server status --dir cluster/client
  synod-server gateway --dir cluster/client";

/// Byzantine fault-tolerant replication: synod's server, without its laboratory
///
/// A cluster of n replicas keeps one state. Up to f of them, with n at least 3f+1, may be hacked, broken or corrupted,
/// and clients still get correct results. Any number may crash, and no acknowledged write is lost.
#[derive(Debug, Parser)]
#[command(name = "synod-server", version, after_help = EXAMPLES, after_long_help = program::with_exit_codes(EXAMPLES))]
#[command(subcommand_required = true, arg_required_else_help = false)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    #[command(flatten)]
    Shared(Box<SharedCommand>),
    Start(start::Start),
}

fn main() -> ExitCode {
    program::main(|Cli { command }| match command {
        Command::Shared(command) => command.run::<Cli>(),
        Command::Start(arguments) => start::run(&arguments),
    })
}
