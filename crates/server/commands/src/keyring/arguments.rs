//! The command line of `synod keyring`.

use crate::arguments::{CLIENT_FOLDER, parse_duration};
use crate::ceremony::folders::Role;
use crate::failure::Failure;
use clap::{Args, Subcommand};
use std::path::PathBuf;
use std::time::Duration;

/// Encrypt values with secrets that no replica has
#[derive(Debug, Subcommand)]
pub enum KeyringCommand {
    /// Encrypt the values below some prefixes from now on
    Add(Add),
    /// Add a new secret to each prefix, which `activate` puts to use
    Rotate(Rotate),
    /// Encrypt with the newest secret of each prefix from now on
    Activate(Folder),
    /// List the prefixes and their generations, without the secrets
    Show(Show),
    /// Write a copy of the keyring for another client
    Export(Export),
    /// Add what a copy of a keyring has
    Import(Import),
    /// Split the keyring into shares anew
    Split(Split),
    /// Bring a keyring back from its shares
    Recover(Recover),
    /// Check that all current values below the prefixes are encrypted and readable
    Check(Check),
    /// Encrypt the current values that are plain or have an earlier secret
    Rewrite(Rewrite),
}

/// The folder that has the keyring.
#[derive(Args, Debug)]
pub struct Folder {
    /// The folder of the client, such as that of a gateway
    #[arg(long, default_value = CLIENT_FOLDER)]
    dir: PathBuf,
}

impl Folder {
    pub(super) fn path(&self) -> Result<PathBuf, Failure> {
        Role::Client.folder(&self.dir)
    }
}

/// How a new secret is saved before it is used.
#[derive(Args, Debug)]
pub(super) struct Saving {
    /// Split the keyring into so many shares first, which you hand to different holders
    #[arg(long, value_name = "N", requires_all = ["threshold", "out"])]
    pub(super) shares: Option<u8>,
    /// How many of the shares bring the keyring back; at least 2
    #[arg(long, value_name = "K", requires = "shares")]
    pub(super) threshold: Option<u8>,
    /// The folder to create for the shares
    #[arg(long, value_name = "FOLDER", requires = "shares")]
    pub(super) out: Option<PathBuf>,
    /// Make no shares. If all copies of the keyring are lost, so are the values, in spite of all backups
    #[arg(long, conflicts_with = "shares")]
    pub(super) without_shares: bool,
}

/// The arguments of `synod keyring add`.
#[derive(Args, Debug)]
#[command(after_help = "\
A gateway that runs with this folder encrypts from its next call on. Releases
before 1.1 refuse the folder afterwards, but one that is running goes on writing
in the clear, so upgrade it first. Names of keys are never encrypted.

Examples:
  synod keyring add /secrets/ --shares 3 --threshold 2 --out shares
  synod keyring add /secrets/ /tokens/ --without-shares --inactive")]
pub struct Add {
    /// What the keys begin with; '' stands for all keys
    #[arg(value_name = "PREFIX", required = true)]
    pub(super) prefixes: Vec<String>,
    /// Go on writing plain values until `keyring activate`, so that other gateways can get the keyring first
    #[arg(long)]
    pub(super) inactive: bool,
    #[command(flatten)]
    pub(super) saving: Saving,
    #[command(flatten)]
    pub(super) folder: Folder,
}

/// The arguments of `synod keyring rotate`.
#[derive(Args, Debug)]
#[command(after_help = "\
Earlier secrets stay in the keyring, so history and backups stay readable.

Example:
  synod keyring rotate --shares 3 --threshold 2 --out new-shares")]
pub struct Rotate {
    /// Rotate only these prefixes
    #[arg(value_name = "PREFIX")]
    pub(super) prefixes: Vec<String>,
    #[command(flatten)]
    pub(super) saving: Saving,
    #[command(flatten)]
    pub(super) folder: Folder,
}

/// The arguments of `synod keyring show`.
#[derive(Args, Debug)]
pub struct Show {
    #[command(flatten)]
    pub(super) folder: Folder,
    /// Report as JSON
    #[arg(long)]
    pub(super) json: bool,
}

/// The arguments of `synod keyring export`.
#[derive(Args, Debug)]
#[command(after_help = "\
The copy is a secret, and is not encrypted. Carry it over a channel that you
trust, and delete it after `keyring import`.

Example:
  synod keyring export copy.keyring --prefix /secrets/")]
pub struct Export {
    /// The file to create
    pub(super) file: PathBuf,
    /// Copy only the secrets of this prefix. Its holder then refuses to write below the other prefixes
    #[arg(long)]
    pub(super) prefix: Vec<String>,
    #[command(flatten)]
    pub(super) folder: Folder,
}

/// The arguments of `synod keyring import`.
#[derive(Args, Debug)]
#[command(after_help = "\
Nothing is removed from the keyring. Whoever has made the copy can read all that
this client encrypts with its secrets, so take it only from the owner.")]
pub struct Import {
    /// The copy, from `keyring export`
    pub(super) file: PathBuf,
    #[command(flatten)]
    pub(super) folder: Folder,
}

/// The arguments of `synod keyring split`.
#[derive(Args, Debug)]
#[command(after_help = "\
Earlier shares stay valid for the secrets that they have, so have their holders
destroy them once the new shares have been tried.

Example:
  synod keyring split --shares 5 --threshold 3 --out new-shares")]
pub struct Split {
    /// How many shares to make
    #[arg(long, value_name = "N")]
    pub(super) shares: u8,
    /// How many of them bring the keyring back; at least 2
    #[arg(long, value_name = "K")]
    pub(super) threshold: u8,
    /// The folder to create for the shares
    #[arg(long, value_name = "FOLDER")]
    pub(super) out: PathBuf,
    #[command(flatten)]
    pub(super) folder: Folder,
}

/// The arguments of `synod keyring recover`.
#[derive(Args, Debug)]
#[command(after_help = "\
Secrets that are new to the folder become active, and the others stay as they
are. So you can try shares in the folder that has made them, also during a
rotation. Use the newest shares, because earlier ones lack the secrets and the
prefixes that were added since. The exit code is 1 if the shares lack a secret
that the folder has.

Example:
  synod keyring recover share-1.toml share-3.toml")]
pub struct Recover {
    /// The shares
    #[arg(value_name = "SHARE", required = true)]
    pub(super) shares: Vec<PathBuf>,
    #[command(flatten)]
    pub(super) folder: Folder,
}

/// The arguments of `synod keyring check`.
#[derive(Args, Debug)]
#[command(after_help = "\
It reads from the replicas, and so trusts no gateway. It needs the whole
keyring, and the right to read its prefixes. Run it on a machine without a
gateway.

Exit codes:
  0   all values are encrypted and readable
  1   a value is plain or unreadable, a prefix is not active, or --all-keys has
      found an encrypted value outside the prefixes
  3   too few replicas have answered")]
pub struct Check {
    #[command(flatten)]
    pub(super) reading: Reading,
    /// Keep the result in this file, for the textfile collector of Prometheus' node exporter
    #[arg(long, value_name = "FILE")]
    pub(super) metrics_file: Option<PathBuf>,
    /// Also look for encrypted values among all other keys that this client may read, to find a prefix that the keyring
    /// lacks. Any writer can imitate such a value, so this is for a recovery and not for alerts
    #[arg(long, conflicts_with = "metrics_file")]
    pub(super) all_keys: bool,
}

/// The arguments of `synod keyring rewrite`.
#[derive(Args, Debug)]
#[command(after_help = "\
Each value is written again with its lease, unless somebody changes it
meanwhile. That wakes watches, counts for this client's budget, and makes an
undo of earlier changes see conflicts. The earlier values stay in the history
and in backups.")]
pub struct Rewrite {
    #[command(flatten)]
    pub(super) reading: Reading,
}

/// How the current values are read, and reported.
#[derive(Args, Debug)]
pub(super) struct Reading {
    #[command(flatten)]
    pub(super) folder: Folder,
    /// How long to wait for each answer, e.g. 500ms or 30s
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = parse_duration)]
    pub(super) timeout: Duration,
    /// Report as JSON
    #[arg(long)]
    pub(super) json: bool,
}
