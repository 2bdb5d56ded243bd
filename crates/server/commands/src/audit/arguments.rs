//! The arguments of `synod audit`, and their help.

use super::source::{Asker, Source};
use crate::proof::allowed::Allowed;
use crate::reporting::Reporting;
use crate::trust::Trust;
use clap::{Args, Subcommand};
use std::ffi::OsString;
use std::path::PathBuf;

/// See who has changed what, and check the history
///
/// The cluster needs a retention.
#[derive(Debug, Subcommand)]
pub enum AuditCommand {
    /// List the retained changes of data and of governance with their authors, the newest first
    ///
    /// Operators see all keys and no values. A client sees the history of a key that it may read, and everything if it
    /// may read all keys. The calls of a service of your own are shown only to operators, and to readers with the
    /// right --snapshots. The client of a change is proved, and its user is only what that client claims. A snapshot
    /// shows everything to whoever has it, and needs no cluster.
    Log(Log),
    /// Show how far the history reaches, how much of its budget each client has used, and the last undo
    Status {
        /// Report as JSON
        #[arg(long)]
        json: bool,
        /// The cluster or the snapshot whose history is read.
        #[command(flatten)]
        source: Source,
    },
    /// Check that the history extends what it was at the last check; end with code 4 if it does not
    ///
    /// The command also compares every retained record and value with its digest, which needs the right to read all
    /// keys. Any client can check with --seals-only.
    Witness(Witness),
    /// Verify offline the history in a snapshot, or the proof of a rollback or a rewrite; end with code 4 if it fails
    ///
    /// With --snapshot the command compares the seals, the records and the values in that snapshot with their digests,
    /// as a witness does. If a file of a witness is given too, the history has to extend what it was at that check.
    /// Without --snapshot the command verifies that two files of a witness contradict each other.
    Verify(Verify),
}

/// The arguments of `synod audit log`.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  synod audit log --key /registry/namespaces/default --dir alice
  synod audit log --client gateway --prefix /registry/ --dir alice
  synod audit log --from 4100 --until 4200 --json --dir alice
  synod audit log --snapshot nightly.snapshot --descriptor descriptor.toml")]
pub struct Log {
    /// Only the changes of this key
    #[arg(long, allow_hyphen_values = true, conflicts_with = "prefix")]
    pub(super) key: Option<OsString>,
    /// Only the changes of the keys that begin with this
    #[arg(long, allow_hyphen_values = true)]
    pub(super) prefix: Option<OsString>,
    /// Only what this client has done, by its name or its fingerprint; it may be revoked
    #[arg(long, value_name = "NAME")]
    pub(super) client: Option<String>,
    /// Only this revision and later ones
    #[arg(long, value_name = "REVISION")]
    pub(super) from: Option<u64>,
    /// Only this revision and earlier ones
    #[arg(long = "until", value_name = "REVISION")]
    pub(super) to: Option<u64>,
    /// Also show the values of the key, which needs the right to read it
    #[arg(long, requires = "key")]
    pub(super) values: bool,
    /// How many changes to show, at most. The table shows the keys of one revision as one change
    #[arg(long, value_name = "N", default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    pub(super) limit: u32,
    /// Report as JSON
    #[arg(long)]
    pub(super) json: bool,
    #[command(flatten)]
    pub(super) source: Source,
}

/// The arguments of `synod audit witness`.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  synod audit witness cluster.witness --dir reader")]
pub struct Witness {
    /// The file with what the replicas have signed at the last check. Each check that succeeds makes or replaces it
    #[arg(value_parser = crate::arguments::named_file())]
    pub(super) file: PathBuf,
    /// Check only the seals, which is quick and needs no right
    #[arg(long)]
    pub(super) seals_only: bool,
    /// Keep the time and the result of the last check in this file, for the textfile collector of Prometheus' node
    /// exporter
    #[arg(long, value_name = "FILE")]
    pub(super) metrics_file: Option<PathBuf>,
    #[command(flatten)]
    pub(super) by: Asker,
    #[command(flatten)]
    pub(super) reporting: Reporting,
}

/// The arguments of `synod audit verify`.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  synod audit verify --snapshot nightly.snapshot --descriptor descriptor.toml
  synod audit verify cluster.witness --snapshot nightly.snapshot \\
      --descriptor descriptor.toml
  synod audit verify cluster.witness cluster.witness.refuted \\
      --descriptor descriptor.toml")]
pub struct Verify {
    /// The file of the last check that has succeeded
    #[arg(required_unless_present = "snapshot")]
    pub(super) earlier: Option<PathBuf>,
    /// The file that the failed check has written beside it
    #[arg(required_unless_present = "snapshot", conflicts_with = "snapshot")]
    pub(super) later: Option<PathBuf>,
    /// Verify the history in this snapshot; - is standard input
    #[arg(long, value_name = "FILE")]
    pub(super) snapshot: Option<PathBuf>,
    #[command(flatten)]
    pub(super) trust: Trust,
    #[command(flatten)]
    pub(super) allowed: Allowed,
    #[command(flatten)]
    pub(super) reporting: Reporting,
}
