//! The arguments of `synod client`, and their help.

use super::editing::within_limits;
use crate::arguments::{CLIENT_FOLDER, parse_quota};
use crate::ceremony::text::parse_name;
use crate::failure::Failure;
use crate::reporting::Reporting;
use crate::trust::parse_digest;
use crate::vote::{Administrator, Voter};
use bytes::Bytes;
use clap::{ArgGroup, Args, Subcommand};
use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::PathBuf;
use synod_etcd::encryption::Fingerprint;
use synod_governance::Rights;
use synod_kernel::Digest;
use synod_kernel::descriptor::Budget;
use synod_stores::quota::Quota;

/// Make, register, restrict, suspend and revoke clients
///
/// Under joint governance `add`, `grant`, `budget`, `revoke`, `resume` and `renew-suspension` make a proposal, for
/// which other operators vote with `synod vote`.
#[derive(Debug, Subcommand)]
#[command(after_help = "\
Examples:
  synod client init --name shop --descriptor descriptor.toml \\
      --cluster DIGEST --dir shop
  synod client add shop.card --write /shop/ --read /prices/ --dir alice
  synod client grant shop --add --read /stock/ --dir alice
  synod client grant shop --remove --write /shop/ --dir alice
  synod client grant shop-2 --add --account shop --dir alice
  synod client budget shop --history-budget 64GiB --dir alice
  synod client suspend shop --dir alice
  synod client revoke shop --dir alice")]
pub enum ClientCommand {
    /// Make the keys of a client, and its card
    Init(NewClient),
    /// Register the client of a card
    #[command(group = given_rights())]
    Add {
        /// The card that `client init` has made
        card: PathBuf,
        /// The card's fingerprint, as its owner has told it to you. Without this option, the command asks at a
        /// terminal, and otherwise does nothing. A card that lies beside its client's secret keys needs neither
        #[arg(long, value_parser = parse_fingerprint)]
        fingerprint: Option<String>,
        /// The client's rights.
        #[command(flatten)]
        rights: GivenRights,
        /// The client that sends the request.
        #[command(flatten)]
        by: Voter,
    },
    /// Replace all rights of a client, or add or remove some
    ///
    /// Without --add, --remove or --replace, the client gets exactly the given rights. If it would lose any, the
    /// command asks at a terminal, and otherwise does nothing.
    #[command(group = given_rights())]
    Grant {
        /// The client's name or fingerprint
        name: String,
        /// What to do with the given rights.
        #[command(flatten)]
        edit: Edit,
        /// The client's rights.
        #[command(flatten)]
        rights: GivenRights,
        /// The client that sends the request.
        #[command(flatten)]
        by: Voter,
    },
    /// Under a retention, set a budget of a client, and of all that share its account
    #[command(group = ArgGroup::new("budgets").args(["live_budget", "history_budget"]).required(true).multiple(true))]
    Budget {
        /// The client's name or fingerprint
        name: String,
        /// How much it may store, e.g. 512MiB
        #[arg(long, value_name = "SIZE", value_parser = parse_quota)]
        live_budget: Option<Quota>,
        /// How much history it may cause within the retention, e.g. 64GiB
        #[arg(long, value_name = "SIZE", value_parser = parse_quota)]
        history_budget: Option<Quota>,
        /// The client that sends the request.
        #[command(flatten)]
        by: Voter,
    },
    /// Remove a client for good
    Revoke {
        /// The client's name or fingerprint
        name: String,
        /// The client that sends the request.
        #[command(flatten)]
        by: Voter,
    },
    /// Under joint governance, take all rights from a client at once and alone; each operator can do this once
    Suspend {
        /// The client's name or fingerprint
        name: String,
        /// The client that sends the request.
        #[command(flatten)]
        by: Administrator,
    },
    /// Give a suspended client its rights back
    Resume {
        /// The client's name or fingerprint
        name: String,
        /// The client that sends the request.
        #[command(flatten)]
        by: Voter,
    },
    /// Let an operator that has used its suspension suspend one more client
    RenewSuspension {
        /// The operator's name
        operator: String,
        /// The client that sends the request.
        #[command(flatten)]
        by: Voter,
    },
    /// List the clients and their rights; a client that is no administrator sees only itself
    #[command(mut_arg("dir", |dir| dir.required(false).default_value(CLIENT_FOLDER).help("The client's folder")))]
    List {
        /// The client that sends the request.
        #[command(flatten)]
        by: Administrator,
    },
}

/// The arguments of `synod client init`.
#[derive(Args, Debug)]
pub struct NewClient {
    /// What administrators call the client
    #[arg(long, value_parser = parse_name)]
    pub(super) name: String,
    /// The folder to create; it may exist if it is empty, or if the same command has made it
    #[arg(long)]
    pub(super) dir: PathBuf,
    /// The descriptor.toml from any folder of the cluster. Without it, the client joins later, with `synod apply`. For
    /// `genesis draft`, give the rights that the client asks for instead
    #[arg(long, value_name = "FILE", conflicts_with_all = RIGHTS)]
    pub(super) descriptor: Option<PathBuf>,
    /// With --descriptor: the name of the cluster, as one of its operators has told it to you. It is needed unless all
    /// replicas are on this machine
    #[arg(long, value_name = "DIGEST", value_parser = parse_digest)]
    #[arg(requires = "descriptor", conflicts_with_all = RIGHTS)]
    pub(super) cluster: Option<Digest>,
    #[command(flatten)]
    pub(super) rights: GivenRights,
    #[command(flatten)]
    pub(super) reporting: Reporting,
}

/// What `client grant` does with the present rights.
#[derive(Args, Clone, Copy, Debug)]
pub struct Edit {
    /// Add the given rights, and keep all others and the budgets
    #[arg(long, conflicts_with_all = ["remove", "no_rights"])]
    pub(super) add: bool,
    /// Take only the given rights away. With --write the client may still read those keys
    #[arg(long, conflicts_with_all = ["no_rights", "live_budget"])]
    pub(super) remove: bool,
    /// Take away all rights that are not given, and also the client's own budgets and its account
    #[arg(long, conflicts_with_all = ["add", "remove"])]
    pub(super) replace: bool,
}

/// The options of [`GivenRights`].
const RIGHTS: [&str; 8] = ["read", "write", "administer", "users", "snapshots", "logins", "account", "no_rights"];

fn parse_fingerprint(text: &str) -> Result<String, &'static str> {
    let fingerprint = text.parse::<Fingerprint>().map_err(|_| "a fingerprint is like 3f0c-91aa-57d2-0be4-c618-7d35")?;
    Ok(fingerprint.to_string())
}

fn given_rights() -> ArgGroup {
    ArgGroup::new("rights").args(RIGHTS).required(true).multiple(true)
}

/// The rights on the command line.
#[derive(Args, Debug)]
pub struct GivenRights {
    /// The client may read the keys that begin with this; '' stands for all keys. Can be repeated
    #[arg(long, value_name = "PREFIX")]
    read: Vec<OsString>,
    /// The client may read, write and delete the keys that begin with this. Can be repeated
    #[arg(long, value_name = "PREFIX")]
    write: Vec<OsString>,
    /// Without joint governance: it may register and revoke clients, and set their rights and its own
    #[arg(long)]
    administer: bool,
    /// Under joint governance: it may change etcd's users and roles, which count at every gateway
    #[arg(long)]
    users: bool,
    /// Under joint governance: it may save snapshots, which hold all values and the hashes of passwords
    #[arg(long)]
    snapshots: bool,
    /// Under a retention: it may read the hashes of passwords, as a gateway has to that checks logins
    #[arg(long)]
    logins: bool,
    /// Under a retention: how much it may store, e.g. 512MiB. Give both budgets or none [default: the descriptor's]
    #[arg(long, value_name = "SIZE", requires = "history_budget", value_parser = parse_quota)]
    live_budget: Option<Quota>,
    /// Under a retention: how much it may overwrite and delete within the retention
    #[arg(long, value_name = "SIZE", requires = "live_budget", value_parser = parse_quota)]
    history_budget: Option<Quota>,
    /// Under a retention: it shares one pair of budgets with all clients that have this account. The name is yours to
    /// choose [default: it has budgets of its own]
    #[arg(long, value_name = "NAME", value_parser = parse_name, conflicts_with = "no_rights")]
    account: Option<String>,
    /// The client may do none of these
    #[arg(long, conflicts_with_all = ["read", "write", "administer", "users", "snapshots", "logins", "live_budget"])]
    pub(super) no_rights: bool,
}

impl GivenRights {
    /// The rights to give. Whoever may write keys may read them, too.
    pub(super) fn rights(&self) -> Result<Rights, Failure> {
        within_limits(Rights { read: sorted(self.read.iter().chain(&self.write)), ..self.as_named() })
    }

    /// Exactly the rights that the options name.
    pub(super) fn as_named(&self) -> Rights {
        let Self { administer, users, snapshots, logins, .. } = *self;
        let budget = self.live_budget.zip(self.history_budget);
        let budget = budget.map(|(live, history)| Budget { live_bytes: live.bytes(), history_bytes: history.bytes() });
        let [read, write] = [&self.read, &self.write].map(sorted);
        Rights { read, write, administer, users, snapshots, logins, budget, account: self.account.clone() }
    }
}

fn sorted<'a>(prefixes: impl IntoIterator<Item = &'a OsString>) -> Vec<Bytes> {
    let prefixes = prefixes.into_iter().map(|prefix| Bytes::copy_from_slice(prefix.as_encoded_bytes()));
    Vec::from_iter(BTreeSet::from_iter(prefixes))
}
