//! The command-line arguments of `synod proof`.

use super::allowed::Allowed;
use crate::arguments::{CLIENT_FOLDER, parse_duration};
use crate::trust::Trust;
use clap::{Args, Subcommand};
use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

/// Prove to a third party what keys held, and verify such proofs
///
/// A proof is a small file with the signatures of f+1 replicas. Anybody verifies it offline, with nothing but the
/// cluster's first descriptor. For the receipt of a write, give --receipt to `kv put`, `kv del` or `kv cas`.
#[derive(Debug, Subcommand)]
pub enum ProofCommand {
    /// Make a proof that a key has a value or is absent, or that a range has exactly these keys
    ///
    /// The client needs the right to read what it proves. The file contains the keys and their values, and has at most
    /// 64 MiB. An absent key is proved like any other, and the command ends with code 0.
    Make(Make),
    /// Verify a proof or a receipt offline, and say what it proves; end with code 4 if it does not verify
    ///
    /// Check that it proves what you wanted to know: whoever made the file has chosen the key and the revision.
    Verify(Verify),
}

/// The arguments of `synod proof make`.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  synod proof make --dir cluster/client color --out color.proof
  synod proof make --dir cluster/client --prefix shop/ --out shop.proof
  synod proof make --dir cluster/client --range a n --revision 42 --out old.proof")]
pub struct Make {
    #[command(flatten)]
    pub(super) subject: Subject,
    /// Prove it as of this revision, which must not be compacted; only with etcd's data model [default: the newest]
    #[arg(long = "revision", value_name = "REVISION")]
    #[arg(value_parser = clap::value_parser!(i64).range(1..))]
    pub(super) rev: Option<i64>,
    /// Also prove which client has written the value of the key; only under a retention
    #[arg(long, conflicts_with_all = ["prefix", "range", "rev"])]
    pub(super) author: bool,
    /// The file to write, which must be new or empty, or - for standard output
    #[arg(long, value_name = "FILE")]
    pub(super) out: PathBuf,
    /// The client's folder
    #[arg(long, default_value = CLIENT_FOLDER)]
    pub(super) dir: PathBuf,
    /// Report as JSON, as `verify` does
    #[arg(long)]
    pub(super) json: bool,
    /// How long to wait for each answer, e.g. 500ms or 30s
    #[arg(long, value_name = "TIME", default_value = "15s", value_parser = parse_duration)]
    pub(super) timeout: Duration,
}

/// What to prove; exactly one of these is given.
#[derive(Args, Debug)]
#[group(required = true, multiple = false)]
pub(super) struct Subject {
    /// The key
    pub(super) key: Option<OsString>,
    /// All keys that begin with this; '' for the whole store
    #[arg(long, allow_hyphen_values = true)]
    pub(super) prefix: Option<OsString>,
    /// The keys from FROM up to, but not including, TO
    #[arg(long, num_args = 2, value_names = ["FROM", "TO"], action = clap::ArgAction::Set)]
    #[arg(allow_hyphen_values = true)]
    pub(super) range: Option<Vec<OsString>>,
}

/// The arguments of `synod proof verify`.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  synod proof verify color.proof --descriptor descriptor.toml
  synod proof verify shop.proof --descriptor cluster/client --json")]
pub struct Verify {
    /// The proof or the receipt, or - for standard input
    pub(super) file: PathBuf,
    #[command(flatten)]
    pub(super) trust: Trust,
    #[command(flatten)]
    pub(super) allowed: Allowed,
    /// Report as JSON: the verdict, the claim with all keys and values, and the replicas that signed
    #[arg(long)]
    pub(super) json: bool,
}
