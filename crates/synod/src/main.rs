//! The command `synod`: the commands of the server and those of the laboratory in one program.

use clap::{Parser, Subcommand};
use std::process::ExitCode;
use synod_lab_commands::{attacks, bench, demo, lab, sim, start, status};
use synod_server::evidence;
use synod_server::program::{self, quietly};
use synod_server::proof;
use synod_server::{alarm, audit, auth, endorse, undo, vote};
use synod_server::{change, client, completion, gateway, genesis, init, join, kv, man, recover, rotate};
use synod_server::{snapshot, state};

/// Replicas and clients make many small allocations that are freed on another thread.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const EXAMPLES: &str = "\
Examples:
  See a cluster of four replicas survive a lying primary, in a few seconds:
      synod demo --attack equivocate --exit

  Make a cluster, and start its four replicas, each in a terminal of its own:
      synod genesis dev --edition 2027 --dir cluster
      synod start --dir cluster/replica-0

  Write and read a key, check the status of the cluster, and measure it:
      synod kv --dir cluster/client put hello world
      synod kv --dir cluster/client get hello
      synod status --dir cluster/client
      synod bench --dir cluster/client --clients 16

  Simulate a thousand clusters under faults and attacks, and check every run:
      synod sim --attack any

  See why PBFT needs each of its parts, by breaking simpler protocols:
      synod lab lessons";

/// Byzantine fault-tolerant replication
///
/// A cluster of n replicas keeps one state. Up to f of them, with n at least 3f+1, may be hacked, broken or corrupted,
/// and clients still get correct results. Any number may crash, and no acknowledged write is lost.
#[derive(Debug, Parser)]
#[command(name = "synod", version, after_help = program::after_help(EXAMPLES))]
#[command(subcommand_required = true, arg_required_else_help = false)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Demo(demo::Demo),
    Init(init::Init),
    #[command(subcommand)]
    Genesis(genesis::GenesisCommand),
    Join(join::Join),
    Start(start::Start),
    Recover(recover::Recover),
    #[command(subcommand)]
    Change(change::ChangeCommand),
    Rotate(rotate::Rotate),
    Endorse(endorse::Endorse),
    #[command(subcommand)]
    Client(client::ClientCommand),
    Vote(vote::Vote),
    #[command(subcommand)]
    Auth(auth::AuthCommand),
    #[command(subcommand)]
    Alarm(alarm::AlarmCommand),
    #[command(subcommand)]
    Audit(audit::AuditCommand),
    Undo(undo::Undo),
    Erase(undo::Erase),
    Kv(kv::Kv),
    #[command(subcommand)]
    Proof(proof::ProofCommand),
    Gateway(gateway::Gateway),
    Status(status::Status),
    #[command(subcommand)]
    Evidence(evidence::EvidenceCommand),
    Bench(bench::Bench),
    Lab(lab::Lab),
    Sim(sim::Sim),
    Attacks(attacks::Attacks),
    #[command(subcommand)]
    Snapshot(snapshot::SnapshotCommand),
    #[command(subcommand)]
    State(state::StateCommand),
    Completion(completion::Completion),
    Man(man::Man),
}

fn main() -> ExitCode {
    program::main(|Cli { command }| match command {
        Command::Lab(arguments) if arguments.is_node() => lab::run(&arguments),
        Command::Demo(arguments) => quietly(demo::run, &arguments),
        Command::Genesis(arguments) => quietly(genesis::run, &arguments),
        Command::Start(arguments) => start::run(&arguments),
        Command::Recover(arguments) => quietly(recover::run, &arguments),
        Command::Init(arguments) => quietly(init::run, &arguments),
        Command::Join(arguments) => quietly(join::run, &arguments),
        Command::Change(arguments) => quietly(change::run, &arguments),
        Command::Rotate(arguments) => quietly(rotate::run, &arguments),
        Command::Client(arguments) => quietly(client::run, &arguments),
        Command::Endorse(arguments) => quietly(endorse::run, &arguments),
        Command::Vote(arguments) => quietly(vote::run, &arguments),
        Command::Auth(arguments) => quietly(auth::run, &arguments),
        Command::Alarm(arguments) => quietly(alarm::run, &arguments),
        Command::Audit(arguments) => quietly(audit::run, &arguments),
        Command::Undo(arguments) => quietly(undo::run, &arguments),
        Command::Erase(arguments) => quietly(undo::erase, &arguments),
        Command::Kv(arguments) => quietly(kv::run, &arguments),
        Command::Proof(arguments) => quietly(proof::run, &arguments),
        Command::Gateway(arguments) => gateway::run(&arguments),
        Command::Status(arguments) => quietly(status::run, &arguments),
        Command::Evidence(arguments) => quietly(evidence::run, &arguments),
        Command::Bench(arguments) => quietly(bench::run, &arguments),
        Command::Lab(arguments) => quietly(lab::run, &arguments),
        Command::Sim(arguments) => quietly(sim::run, &arguments),
        Command::Attacks(arguments) => quietly(attacks::run, &arguments),
        Command::Snapshot(arguments) => quietly(snapshot::run, &arguments),
        Command::State(arguments) => quietly(state::run, &arguments),
        Command::Completion(arguments) => quietly(completion::run::<Cli>, &arguments),
        Command::Man(arguments) => quietly(man::run::<Cli>, &arguments),
    })
}

#[cfg(test)]
mod tests;
