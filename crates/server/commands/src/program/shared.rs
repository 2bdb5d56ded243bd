//! The commands that are the same in `synod` and in `synod-server`.

use super::quietly;
use crate::failure::Failure;
use crate::{alarm, audit, auth, change, client, completion, endorse, evidence, gateway, genesis, init, join, kv, man};
use crate::{goal, keyring, proof, recover, rotate, snapshot, state, status, undo, vote};
use clap::{CommandFactory, Subcommand};

#[allow(missing_docs, reason = "a comment on a variant would replace the help of its command")]
#[derive(Debug, Subcommand)]
pub enum SharedCommand {
    Init(init::Init),
    Export(goal::Export),
    Plan(goal::ShowPlan),
    Apply(goal::Apply),
    #[command(subcommand)]
    Genesis(genesis::GenesisCommand),
    Join(join::Join),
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
    #[command(subcommand)]
    Keyring(keyring::KeyringCommand),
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

impl SharedCommand {
    /// Runs the command in the program whose command line is `Cli`.
    pub fn run<Cli: CommandFactory>(&self) -> Result<(), Failure> {
        match self {
            Self::Genesis(arguments) => quietly(genesis::run, arguments),
            Self::Recover(arguments) => quietly(recover::run, arguments),
            Self::Init(arguments) => quietly(init::run, arguments),
            Self::Export(arguments) => quietly(goal::export, arguments),
            Self::Plan(arguments) => quietly(goal::plan, arguments),
            Self::Apply(arguments) => quietly(goal::apply, arguments),
            Self::Join(arguments) => quietly(join::run, arguments),
            Self::Change(arguments) => quietly(change::run, arguments),
            Self::Rotate(arguments) => quietly(rotate::run, arguments),
            Self::Client(arguments) => quietly(client::run, arguments),
            Self::Endorse(arguments) => quietly(endorse::run, arguments),
            Self::Vote(arguments) => quietly(vote::run, arguments),
            Self::Auth(arguments) => quietly(auth::run, arguments),
            Self::Alarm(arguments) => quietly(alarm::run, arguments),
            Self::Audit(arguments) => quietly(audit::run, arguments),
            Self::Undo(arguments) => quietly(undo::run, arguments),
            Self::Erase(arguments) => quietly(undo::erase, arguments),
            Self::Kv(arguments) => quietly(kv::run, arguments),
            Self::Proof(arguments) => quietly(proof::run, arguments),
            Self::Gateway(arguments) => gateway::run(arguments),
            Self::Keyring(arguments) => quietly(keyring::run, arguments),
            Self::Status(arguments) => quietly(status::run, arguments),
            Self::Snapshot(arguments) => quietly(snapshot::run, arguments),
            Self::State(arguments) => quietly(state::run, arguments),
            Self::Evidence(arguments) => quietly(evidence::run, arguments),
            Self::Completion(arguments) => quietly(completion::run::<Cli>, arguments),
            Self::Man(arguments) => quietly(man::run::<Cli>, arguments),
        }
    }
}
