//! The arguments of `synod export`, `plan` and `apply`, and their help.

use crate::arguments::{parse_duration, parse_validity};
use crate::reporting::Reporting;
use crate::trust::parse_digest;
use clap::Args;
use std::path::PathBuf;
use std::time::Duration;
use synod_kernel::Digest;

/// Print the file that says what a cluster is now
///
/// The file has the terms, the operators, the replicas and the clients, and no secret. Edit it, and have the operators
/// run `synod apply`.
#[derive(Args, Debug)]
#[command(after_help = "Example:\n  synod export --dir alice > cluster.toml")]
pub struct Export {
    /// The folder of an operator
    #[arg(long)]
    pub(super) dir: PathBuf,
    /// How long to wait for each answer, e.g. 500ms or 30s
    #[arg(long, value_name = "TIME", default_value = "15s", value_parser = parse_duration)]
    pub(super) timeout: Duration,
}

/// Show what a cluster's file would change, and who has to agree
///
/// It signs nothing, and writes no file. The digest at its end stands for the plan, and for the state from which the
/// plan starts.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  synod plan cluster.toml --dir alice
  synod plan cluster.toml --dir alice --json

Exit codes:
  0   the cluster is as its file says
  5   it differs, or does not exist yet
  78  the file has a mistake")]
pub struct ShowPlan {
    #[command(flatten)]
    pub(super) source: Source,
    /// The folder of an operator; a new cluster needs none
    #[arg(long)]
    pub(super) dir: Option<PathBuf>,
    /// How long to wait for each answer, e.g. 500ms or 30s
    #[arg(long, value_name = "TIME", default_value = "15s", value_parser = parse_duration)]
    pub(super) timeout: Duration,
    #[command(flatten)]
    pub(super) reporting: Reporting,
}

/// Do your part to make a cluster what its file says
///
/// It signs a draft, joins, votes, or approves and makes a change, as far as the keys in your folder allow. Then it
/// says who is still missing. You can run it again at any time.
///
/// It signs only with --expect, or if you confirm the plan at a terminal. Signatures go into a folder beside the file,
/// such as cluster.signed, which the other parties need.
#[derive(Args, Debug)]
#[command(after_help = "\
The exit code is 0 also if the plan still waits for others.

Examples:
  synod apply cluster.toml --dir alice
  synod apply cluster.toml --dir bob --expect DIGEST
  synod apply cluster.toml --dir alice --restore Mon.snapshot --descriptor old")]
pub struct Apply {
    #[command(flatten)]
    pub(super) source: Source,
    /// Your folder: the one that `init` or `client init` has made, or one of the folders in it
    #[arg(long)]
    pub(super) dir: PathBuf,
    /// Go ahead without a question if the plan has this digest. Take it from `synod plan`, and never from git
    #[arg(long, value_name = "DIGEST", value_parser = parse_digest)]
    pub(super) expect: Option<Digest>,
    /// Vote once more for a plan whose votes of yours have expired, or were withdrawn or used
    #[arg(long, requires = "expect")]
    pub(super) again: bool,
    /// Accept new keys in the name of this operator although the operator has not signed for them, for instance because
    /// the old key is lost
    #[arg(long, value_name = "NAME")]
    pub(super) unsigned: Vec<String>,
    /// How long your votes wait for the others, e.g. 10min or 3days
    #[arg(long, value_name = "TIME", default_value = "1day", value_parser = parse_validity)]
    pub(super) valid_for: Duration,
    /// How long to wait for each answer, e.g. 500ms or 30s
    #[arg(long, value_name = "TIME", default_value = "15s", value_parser = parse_duration)]
    pub(super) timeout: Duration,
    /// How long to wait until the replicas are ready for a change, e.g. 30s or 2h
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = parse_duration)]
    pub(super) switch_timeout: Duration,
    /// Then run the replica, as `synod start` does
    #[arg(long, conflicts_with = "json")]
    pub(super) start: bool,
    #[command(flatten)]
    pub(super) reporting: Reporting,
}

/// The file, and the backup that it may restore.
#[derive(Args, Debug)]
pub(super) struct Source {
    /// The file that says what the cluster should be
    pub(super) file: PathBuf,
    /// The backup, if the file has a table `restore`
    #[arg(long, value_name = "BACKUP", requires = "descriptor")]
    pub(super) restore: Option<PathBuf>,
    /// With --restore: your own copy of the old cluster's descriptor.toml, or a folder that has it
    #[arg(long, value_name = "FILE", requires = "restore")]
    pub(super) descriptor: Option<PathBuf>,
}
