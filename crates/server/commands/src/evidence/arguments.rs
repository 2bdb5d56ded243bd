//! The arguments of `synod evidence`, and their help.

use crate::arguments::{CLIENT_FOLDER, parse_duration};
use crate::proof::allowed::Allowed;
use crate::trust::Trust;
use clap::{Args, Subcommand};
use std::path::PathBuf;
use std::time::Duration;
use synod_handover::evidence::EvidenceId;

/// Show and hand over proof that a replica has lied
#[derive(Debug, Subcommand)]
pub enum EvidenceCommand {
    /// List the replicas that are proved faulty, in all epochs
    List(List),
    /// Show both statements of one piece of evidence, and who signed them
    Show(Show),
    /// Write one piece of evidence into a file that anybody can verify
    Export(Export),
    /// Check a file with evidence offline, and show what it proves
    Verify(Verify),
}

/// Where evidence is looked for.
#[derive(Args, Debug)]
pub(super) struct Source {
    /// A client's folder, to ask the replicas; or a replica's folder, to read its files whether it runs or not
    #[arg(long, default_value = CLIENT_FOLDER)]
    pub(super) dir: PathBuf,
    /// How long a replica may take to send all its evidence, e.g. 5s or 2m
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = parse_duration)]
    pub(super) timeout: Duration,
}

/// The arguments of `synod evidence list`.
#[derive(Args, Debug)]
#[command(after_help = "\
Only evidence that verifies is listed. A replica that is slow, silent or merely
accused is not. Ends with code 3 if no replica can tell what it holds, and with
code 4 if a file in a replica's folder does not verify.

Examples:
  synod evidence list --dir cluster/client
  synod evidence list --dir cluster/replica-1 --json")]
pub struct List {
    #[command(flatten)]
    pub(super) source: Source,
    /// Report as JSON
    #[arg(long)]
    pub(super) json: bool,
}

/// The arguments of `synod evidence show`.
#[derive(Args, Debug)]
#[command(after_help = "\
Ends with code 1 if there is no such evidence.

Examples:
  synod evidence show e0-r2 --dir cluster/client")]
pub struct Show {
    /// The ID from `evidence list`: e0-r2 is the evidence against replica 2 of epoch 0
    pub(super) id: EvidenceId,
    #[command(flatten)]
    pub(super) source: Source,
    /// Report as JSON
    #[arg(long)]
    pub(super) json: bool,
}

/// The arguments of `synod evidence export`.
#[derive(Args, Debug)]
#[command(after_help = "\
The file holds two signed statements and the descriptors that lead to their
epoch. It holds no secret, and no key or value of the store.

Examples:
  synod evidence export e0-r2 --dir cluster/client --out carol.evidence")]
pub struct Export {
    /// The ID from `evidence list`
    pub(super) id: EvidenceId,
    /// The file to create, or - for standard output
    #[arg(long, value_name = "FILE")]
    pub(super) out: PathBuf,
    #[command(flatten)]
    pub(super) source: Source,
    /// Report as JSON
    #[arg(long)]
    pub(super) json: bool,
}

/// The arguments of `synod evidence verify`.
#[derive(Args, Debug)]
#[command(after_help = "\
This command needs no network and no key. It ends with code 0 if the file proves
a replica faulty, and with code 4 if it does not, or has a weakness that --allow
does not name.

Examples:
  synod evidence verify carol.evidence --descriptor descriptor.toml")]
pub struct Verify {
    /// The file that `evidence export` has written, or - for standard input
    pub(super) file: PathBuf,
    #[command(flatten)]
    pub(super) trust: Trust,
    #[command(flatten)]
    pub(super) allowed: Allowed,
    /// Report as JSON
    #[arg(long)]
    pub(super) json: bool,
}
