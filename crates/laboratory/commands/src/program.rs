//! The command line of `synod`: the commands of the server and those of the laboratory in one program.

use crate::{attacks, bench, demo, lab, sim, start};
use clap::{Parser, Subcommand};
use std::process::ExitCode;
use synod_server::program::{self, SharedCommand, quietly};

const EXAMPLES: &str = "\
Examples:
  synod demo                               # a cluster to use and to break
  synod lab serve                          # the course in your browser
  synod genesis dev --dir cluster
  synod start --dir cluster/replica-0      # and so for replicas 1 to 3
  synod kv put hello world";

/// Byzantine fault-tolerant replication
///
/// A cluster of n replicas keeps one state. Up to f of them, with n at least 3f+1, may be hacked, broken or corrupted,
/// and clients still get correct results. Any number may crash, and no acknowledged write is lost.
#[derive(Debug, Parser)]
#[command(name = "synod", version, after_help = EXAMPLES, after_long_help = program::with_exit_codes(EXAMPLES))]
#[command(subcommand_required = true, arg_required_else_help = false)]
pub struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    #[command(flatten)]
    Shared(SharedCommand),
    Demo(demo::Demo),
    Start(start::Start),
    Bench(bench::Bench),
    Lab(lab::Lab),
    Sim(sim::Sim),
    Attacks(attacks::Attacks),
}

/// Reads the command line, and runs the command.
pub fn main() -> ExitCode {
    program::main(|Cli { command }| match command {
        Command::Shared(command) => command.run::<Cli>(),
        Command::Lab(arguments) if arguments.is_node() => lab::run(&arguments),
        Command::Demo(arguments) => quietly(demo::run, &arguments),
        Command::Start(arguments) => start::run(&arguments),
        Command::Bench(arguments) => quietly(bench::run, &arguments),
        Command::Lab(arguments) => quietly(lab::run, &arguments),
        Command::Sim(arguments) => quietly(sim::run, &arguments),
        Command::Attacks(arguments) => quietly(attacks::run, &arguments),
    })
}
