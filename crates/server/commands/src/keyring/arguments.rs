//! The command line of `synod keyring`.

use crate::arguments::{CLIENT_FOLDER, parse_duration};
use crate::ceremony::folders::Role;
use crate::failure::Failure;
use crate::vote::Voter;
use clap::{Args, Subcommand};
use std::path::PathBuf;
use std::time::Duration;
use synod_etcd::encryption::Fingerprint;

/// Encrypt values with secrets that no replica has
#[derive(Debug, Subcommand)]
pub enum KeyringCommand {
    /// Encrypt the values below some prefixes from now on, as their owner
    Add(Add),
    /// Let other clients read and write some prefixes of this owner
    Admit(Admit),
    /// Take the secrets of an owner, now and after each rotation
    Trust(Trust),
    /// Replace the secrets, and shut readers or leaked shares out
    Rotate(Rotate),
    /// Become the owner of the prefixes that some shares belong to
    Recover(Recover),
    /// Print the fingerprint of this client, and the prefixes that it knows
    Show(Show),
    /// Check that all current values are encrypted and readable, or try shares
    Check(Check),
    /// Encrypt the current values that are plain or have a retired secret
    Rewrite(Rewrite),
    /// Propose to end the store's rule for a prefix, as an operator
    Remove(Remove),
}

/// The folder that has the keyring.
#[derive(Args, Debug)]
pub(super) struct Folder {
    /// The folder of the client
    #[arg(long, default_value = CLIENT_FOLDER)]
    dir: PathBuf,
}

impl Folder {
    pub(super) fn path(&self) -> Result<PathBuf, Failure> {
        Role::Client.folder(&self.dir)
    }
}

/// The client that asks the replicas.
#[derive(Args, Debug)]
pub(super) struct Asker {
    #[command(flatten)]
    pub(super) folder: Folder,
    /// How long to wait for each answer, e.g. 500ms or 30s
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = parse_duration)]
    pub(super) timeout: Duration,
}

/// How a recovery key is split.
#[derive(Args, Debug)]
pub(super) struct Splitting {
    /// Split the recovery key into so many shares, which you hand to different holders
    #[arg(long, value_name = "N", requires_all = ["threshold", "out"])]
    pub(super) shares: Option<u8>,
    /// How many of the shares bring the secrets back; at least 2
    #[arg(long, value_name = "K", requires = "shares")]
    pub(super) threshold: Option<u8>,
    /// The folder for the shares. Or give this once for each share, with a file, a pipe, or - for standard output
    #[arg(long, value_name = "PATH", requires = "shares")]
    pub(super) out: Vec<PathBuf>,
}

/// The arguments of `synod keyring add`.
#[derive(Args, Debug)]
#[command(after_help = "\
This client becomes the owner. No gateway starts with its folder from then on,
except in a development cluster. It needs the right to write the prefixes. From
the end of the command on, no client writes a plain value there, and those
without the secret are refused. Names of keys are never encrypted.

An owner makes its shares once. They cover all its later prefixes and secrets.

Examples:
  synod keyring add /secrets/ --shares 3 --threshold 2 --out shares
  synod keyring add /tokens/ --reader 5c1e-0b7a-93d2-44f0-a861-7e3b
  synod keyring add --adopt --shares 3 --threshold 2 --out shares")]
pub struct Add {
    /// What the keys begin with; '' stands for all keys
    #[arg(value_name = "PREFIX", required_unless_present = "adopt")]
    pub(super) prefixes: Vec<String>,
    /// Admit the client with this fingerprint to the named prefixes at once. If it trusts this owner already, none of
    /// its calls fails
    #[arg(long = "reader", value_name = "FINGERPRINT", requires = "prefixes")]
    pub(super) readers: Vec<Fingerprint>,
    /// Declare the prefixes of a keyring of release 1.1.0 with their secrets: the keyring in this folder, and these
    /// copies or shares
    #[arg(long, value_name = "FILE", num_args = 0..)]
    pub(super) adopt: Option<Vec<PathBuf>>,
    #[command(flatten)]
    pub(super) splitting: Splitting,
    /// Keep the recovery key in this folder. If all folders of readers are lost, so are the values, in spite of backups
    #[arg(long, conflicts_with = "shares")]
    pub(super) without_shares: bool,
    #[command(flatten)]
    pub(super) asker: Asker,
}

/// The arguments of `synod keyring admit`.
#[derive(Args, Debug)]
#[command(after_help = "\
Take the fingerprint from the client's keeper, who sees it with
`synod keyring show`. A reader can decrypt the history and the backups, too.

Example:
  synod keyring admit 5c1e-0b7a-93d2-44f0-a861-7e3b --prefix /secrets/ \\
    --dir owner")]
pub struct Admit {
    /// The fingerprints of the clients
    #[arg(value_name = "FINGERPRINT", required = true)]
    pub(super) readers: Vec<Fingerprint>,
    /// A prefix whose secrets they get; give this once for each prefix
    #[arg(long = "prefix", value_name = "PREFIX", required = true)]
    pub(super) prefixes: Vec<String>,
    #[command(flatten)]
    pub(super) asker: Asker,
}

/// The arguments of `synod keyring trust`.
#[derive(Args, Debug)]
#[command(after_help = "\
The owner can read all that this client writes below its prefixes. So take the
fingerprint from the owner, and not from a message of the store. A gateway that
runs with this folder has the secrets within seconds.

Example:
  synod keyring trust 91d4-27c0-e6b5-0f38-7a12-c94d --dir gateway")]
pub struct Trust {
    /// The fingerprint of the owner
    #[arg(value_name = "FINGERPRINT")]
    pub(super) owner: Fingerprint,
    /// Take this prefix from that owner, although the folder has it from another owner or under another recovery key
    #[arg(long = "replace", value_name = "PREFIX")]
    pub(super) replaced: Vec<String>,
    /// Stop trusting this owner and forget its prefixes, or forget only these. Stop the folder's gateways first
    #[arg(long, value_name = "PREFIX", num_args = 0.., conflicts_with = "replaced")]
    pub(super) withdraw: Option<Vec<String>>,
    #[command(flatten)]
    pub(super) asker: Asker,
}

/// The arguments of `synod keyring rotate`.
#[derive(Args, Debug)]
#[command(after_help = "\
The readers take the new secret by themselves, and no call fails at a gateway.
Readers that are revoked or suspended are shut out. Earlier secrets stay, so the
history and the backups stay readable. After a restore, a prefix takes values
again once it is rotated.

Examples:
  synod keyring rotate --dir owner
  synod keyring rotate --without 5c1e-0b7a-93d2-44f0-a861-7e3b --rewrite
  synod keyring rotate --old-shares a.toml b.toml \\
    --shares 3 --threshold 2 --out new-shares")]
pub struct Rotate {
    /// Rotate only these prefixes
    #[arg(value_name = "PREFIX", conflicts_with = "shares")]
    pub(super) prefixes: Vec<String>,
    /// Shut the reader with this fingerprint out
    #[arg(long, value_name = "FINGERPRINT")]
    pub(super) without: Vec<Fingerprint>,
    /// Then encrypt the current values anew, as `synod keyring rewrite` does
    #[arg(long)]
    pub(super) rewrite: bool,
    /// Replace these shares by new ones, so that they read nothing that is written from now on
    #[arg(long, value_name = "SHARE", num_args = 1.., requires = "shares")]
    pub(super) old_shares: Vec<PathBuf>,
    #[command(flatten)]
    pub(super) splitting: Splitting,
    #[command(flatten)]
    pub(super) asker: Asker,
}

/// The arguments of `synod keyring recover`.
#[derive(Args, Debug)]
#[command(after_help = "\
Run this in the folder of a new client, if the owner's folder is lost or stolen.
It rotates, and shuts out the earlier owner and each reader that you do not
name. If it could give one tenant the secret of another, it shows what each
reader would get, and asks. A script runs it once for each tenant, with --prefix
for that tenant's prefixes. In the owner's own folder it changes nothing.
`synod keyring check --shares` tries shares in any folder.

Shares and copies of a keyring of release 1.1.0 only give this folder their
secrets.

Examples:
  synod keyring recover a.toml b.toml --reader 5c1e-0b7a-93d2-44f0-a861-7e3b
  synod keyring recover <(gpg -d a.gpg) <(gpg -d b.gpg) --without-readers")]
pub struct Recover {
    /// The shares: files, pipes, or - for standard input
    #[arg(value_name = "SHARE", required = true)]
    pub(super) shares: Vec<PathBuf>,
    /// Keep the client with this fingerprint as a reader of the prefixes that it has, so that none of its calls fails.
    /// With --prefix, admit it to those prefixes
    #[arg(long = "reader", value_name = "FINGERPRINT")]
    pub(super) readers: Vec<Fingerprint>,
    /// Shut out all clients that write now, until you admit them
    #[arg(long, conflicts_with = "readers")]
    pub(super) without_readers: bool,
    /// Give up the secrets that a stolen owner has kept from the shares, and the values that they have encrypted
    #[arg(long)]
    pub(super) accept_losses: bool,
    /// Recover only this prefix, even if its rule has ended
    #[arg(long = "prefix", value_name = "PREFIX")]
    pub(super) prefixes: Vec<String>,
    #[command(flatten)]
    pub(super) asker: Asker,
}

/// The arguments of `synod keyring show`.
#[derive(Args, Debug)]
pub struct Show {
    #[command(flatten)]
    pub(super) folder: Folder,
    /// Print only the fingerprint of this client
    #[arg(long, conflicts_with = "json")]
    pub(super) fingerprint: bool,
    /// Report as JSON
    #[arg(long)]
    pub(super) json: bool,
}

/// The arguments of `synod keyring check`.
#[derive(Args, Debug)]
#[command(after_help = "\
It reads from the replicas, and so trusts no gateway. It checks the prefixes
whose secrets this client has, and needs the right to read them. Run it on a
machine without a gateway.

Exit codes:
  0   all values are encrypted and readable
  1   a value is plain or unreadable, a rotation is due, or --all-keys has found
      an encrypted value outside the prefixes
  3   too few replicas have answered")]
pub struct Check {
    #[command(flatten)]
    pub(super) reading: Reading,
    /// Decrypt with these shares instead of the folder's secrets. That changes nothing, here or in the store
    #[arg(long, value_name = "SHARE", num_args = 1..)]
    pub(super) shares: Vec<PathBuf>,
    /// Keep the result in this file, for the textfile collector of Prometheus' node exporter
    #[arg(long, value_name = "FILE")]
    pub(super) metrics_file: Option<PathBuf>,
    /// Also look for encrypted values among all other keys that this client may read, to find a prefix that a keyring
    /// of release 1.1.0 lacks. Any writer can imitate such a value, so this is for a recovery and not for alerts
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

/// The arguments of `synod keyring remove`.
#[derive(Args, Debug)]
#[command(after_help = "\
This is for a prefix that the wrong client has declared, or whose shares are
lost. Clients that do not trust its owner then write plain values there, and
anybody who may write the prefix can declare it anew. The declaration stays for
the shares.

Example:
  synod keyring remove /shop/ --dir alice")]
pub struct Remove {
    /// The prefix
    pub(super) prefix: String,
    /// Delete the declaration of a rule that has ended. The shares then open its values only in earlier backups
    #[arg(long)]
    pub(super) declaration: bool,
    #[command(flatten)]
    pub(super) by: Voter,
}

/// How the current values are read, and reported.
#[derive(Args, Debug)]
pub(super) struct Reading {
    #[command(flatten)]
    pub(super) asker: Asker,
    /// Report as JSON
    #[arg(long)]
    pub(super) json: bool,
}
