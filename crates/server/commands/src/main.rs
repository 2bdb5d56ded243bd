//! The command `synod-server`, which operators deploy. It has no simulator, no lessons and no means to lie.

use clap::{Parser, Subcommand};
use std::process::ExitCode;
use synod_server::program::{self, quietly};
use synod_server::proof;
use synod_server::{alarm, audit, auth, endorse, undo, vote};
use synod_server::{change, client, completion, gateway, genesis, init, join, kv, man, recover, rotate, start, status};
use synod_server::{evidence, snapshot, state};

/// Replicas and clients make many small allocations that are freed on another thread.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const EXAMPLES: &str = "\
Examples:
  Make a cluster, and start its four replicas, each in a terminal of its own:
      synod-server genesis dev --edition 2027 --dir cluster
      synod-server start --dir cluster/replica-0

  Check the status of the cluster, and serve etcd's clients:
      synod-server status --dir cluster/client
      synod-server gateway --dir cluster/client";

/// Byzantine fault-tolerant replication: synod's server, without its laboratory
///
/// A cluster of n replicas keeps one state. Up to f of them, with n at least 3f+1, may be hacked, broken or corrupted,
/// and clients still get correct results. Any number may crash, and no acknowledged write is lost.
#[derive(Debug, Parser)]
#[command(name = "synod-server", version, after_help = program::after_help(EXAMPLES))]
#[command(subcommand_required = true, arg_required_else_help = false)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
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
    Status(status::StatusArguments),
    #[command(subcommand)]
    Snapshot(snapshot::SnapshotCommand),
    #[command(subcommand)]
    State(state::StateCommand),
    #[command(subcommand)]
    Evidence(evidence::EvidenceCommand),
    Completion(completion::Completion),
    Man(man::Man),
}

fn main() -> ExitCode {
    program::main(|Cli { command }| match command {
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
        Command::Snapshot(arguments) => quietly(snapshot::run, &arguments),
        Command::State(arguments) => quietly(state::run, &arguments),
        Command::Evidence(arguments) => quietly(evidence::run, &arguments),
        Command::Completion(arguments) => quietly(completion::run::<Cli>, &arguments),
        Command::Man(arguments) => quietly(man::run::<Cli>, &arguments),
    })
}
