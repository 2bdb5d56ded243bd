//! `synod alarm`: raises and disarms etcd's alarms, which stop writes at every gateway.

use crate::ceremony::text::say;
use crate::failure::Failure;
use crate::vote::{self, Decision, Outcome, Voter};
use clap::{Subcommand, ValueEnum};
use synod_etcd::{Alarm, AlarmKind, AlarmRequest, Operation};

/// Raise or end an alarm, which stops the writes of etcd's clients
///
/// Under joint governance these commands make a proposal, for which other operators vote with `synod vote`.
#[derive(Debug, Subcommand)]
#[command(after_help = "\
Examples:
  synod alarm raise corrupt --dir alice
  synod alarm disarm --dir alice")]
pub enum AlarmCommand {
    /// Raise an alarm
    Raise {
        /// Which alarm
        kind: Kind,
        /// The client that sends the request.
        #[command(flatten)]
        by: Voter,
    },
    /// End all alarms
    Disarm(Voter),
}

/// What an alarm stops.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum Kind {
    /// Stops puts and grants of leases, as a full store does
    Nospace,
    /// Also stops deletions and compactions
    Corrupt,
}

/// Runs one command about alarms.
pub fn run(command: &AlarmCommand) -> Result<(), Failure> {
    match command {
        AlarmCommand::Raise { kind, by } => by.run(raise(*kind, by)),
        AlarmCommand::Disarm(by) => by.run(disarm(by)),
    }
}

async fn raise(kind: Kind, by: &Voter) -> Result<Decision, Failure> {
    let kind = match kind {
        Kind::Nospace => AlarmKind::NoSpace,
        Kind::Corrupt => AlarmKind::Corrupt,
    };
    let raise = Operation::Alarm(AlarmRequest::Raise(Alarm { kind, member: 0 }));
    vote::execute(&vote::connect_to_etcd(by).await?, by, &[raise], "The alarm is raised.").await
}

async fn disarm(by: &Voter) -> Result<Decision, Failure> {
    let client = vote::connect_to_etcd(by).await?;
    let alarms = vote::alarms(&client).await?;
    if alarms.is_empty() {
        say("No alarm is raised. A gateway also reports NOSPACE while a disk, the store or its budget is full; \
                    `synod status` says what helps then.")?;
        if !by.dry_run {
            vote::withdraw_from(&client, vote::is_about_alarms).await?;
        }
        return Ok(Decision::new(Outcome::Unchanged));
    }
    let operations: Vec<_> = alarms.into_iter().map(|alarm| Operation::Alarm(AlarmRequest::Disarm(alarm))).collect();
    vote::execute(&client, by, &operations, "All alarms have ended.").await
}
