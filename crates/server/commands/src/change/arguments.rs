//! The arguments of `synod change`, and their help.

use crate::arguments::{parse_duration, parse_validity};
use crate::ceremony::consent::Consent;
use crate::ceremony::sizing::Load;
use crate::ceremony::terms::Terms;
use crate::genesis::addresses::parse_address;
use crate::reporting::Reporting;
use clap::{Args, Subcommand};
use std::path::PathBuf;
use std::time::Duration;

/// Change the members, keys or terms of a running cluster
#[derive(Debug, Subcommand)]
pub enum ChangeCommand {
    /// Write a change into a file, for the operators to approve
    Propose(Box<Propose>),
    /// Review a change, and sign it with an operator's key
    Approve(Approve),
    /// Have the cluster switch to a change that enough operators have approved
    Apply(Apply),
}

/// The arguments of `synod change propose`.
#[derive(Args, Debug)]
#[command(after_help = "\
Options can be repeated and combined. N is a replica's number before the change.
What no option names stays, but f and the threshold follow the members.

Examples:
  synod change propose --edition 2028 --dir alice --out change.toml
  synod change propose --quota 8GiB --dir alice --out change.toml
  synod change propose --rate 300 --value-size 2KiB --dry-run --dir alice
  synod change propose --replace 3=erin.card --remove-operator dave \\
      --dir alice --out change.toml")]
pub struct Propose {
    /// The folder of any client; that of an administrator if the change has to name the clients that stay
    #[arg(long)]
    pub(super) dir: PathBuf,
    /// The file to create
    #[arg(long, value_name = "FILE", value_parser = crate::arguments::named_file())]
    #[arg(required_unless_present = "dry_run")]
    pub(super) out: Option<PathBuf>,
    /// Only show the plan, and write no file
    #[arg(long)]
    pub(super) dry_run: bool,
    /// How long the change can be approved and applied, e.g. 12h or 30days
    #[arg(long, value_name = "TIME", default_value = "14days", value_parser = parse_validity)]
    pub(super) valid_for: Duration,
    /// Add the replica of a card, and its operator and administrator if they are new
    #[arg(long, value_name = "CARD")]
    pub(super) add: Vec<PathBuf>,
    /// Add a card as --add does, with its replica in the place of replica N
    #[arg(long, value_name = "N=CARD", value_parser = parse_replacement)]
    pub(super) replace: Vec<(u16, PathBuf)>,
    /// Remove replica N; the replicas after it get lower numbers
    #[arg(long, value_name = "N")]
    pub(super) remove: Vec<u16>,
    /// Give replica N another address [default port: 7600]
    #[arg(long = "move", value_name = "N=HOST[:PORT]", value_parser = parse_move)]
    pub(super) moves: Vec<(u16, String)>,
    /// Remove an operator, and the administrator of the same name
    #[arg(long, value_name = "NAME")]
    pub(super) remove_operator: Vec<String>,
    /// Put the keys that `rotate` has made into use
    #[arg(long, value_name = "CARD")]
    pub(super) rotate: Vec<PathBuf>,
    /// Make an administrator of a client that the descriptor lists, or of the client on a card
    #[arg(long, value_name = "NAME|CARD")]
    pub(super) administrator: Vec<PathBuf>,
    /// Remove a client or an administrator
    #[arg(long, value_name = "NAME")]
    pub(super) remove_client: Vec<String>,
    /// Keep a client that would be revoked because somebody leaves, or because joint governance begins
    #[arg(long, value_name = "NAME")]
    pub(super) keep: Vec<String>,
    /// If the change begins a retention: let this gateway go on checking logins after the switch
    #[arg(long, value_name = "NAME")]
    pub(super) logins: Vec<String>,
    #[command(flatten)]
    pub(super) reporting: Reporting,
    #[command(flatten)]
    pub(super) terms: Terms,
    #[command(flatten)]
    pub(super) load: Load,
}

/// The arguments of `synod change approve`.
#[derive(Args, Debug)]
#[command(after_help = "\
This command needs no network. It signs only if you confirm the plan at a
terminal, or with --digest.

Examples:
  synod change approve change.toml --dir alice
  synod change approve change.toml --dir alice --dry-run
  synod change approve change.toml --dir alice --digest DIGEST")]
pub struct Approve {
    /// The change; the approval is written beside it
    pub(super) file: PathBuf,
    /// The operator's folder
    #[arg(long)]
    pub(super) dir: PathBuf,
    /// Only show the plan, and sign nothing
    #[arg(long = "dry-run")]
    pub(super) review: bool,
    #[command(flatten)]
    pub(super) consent: Consent,
    /// Under joint governance, approve new keys in the name of this operator although the operator has not signed for
    /// them, for instance because the old key is lost
    #[arg(long, value_name = "NAME")]
    pub(super) unsigned: Vec<String>,
    #[command(flatten)]
    pub(super) reporting: Reporting,
}

/// The arguments of `synod change apply`.
#[derive(Args, Debug)]
#[command(after_help = "\
The cluster goes on working while new replicas fetch the state. You can run
this command again at any time.

Examples:
  synod change apply change.toml *.approval --dir alice")]
pub struct Apply {
    /// The change
    pub(super) file: PathBuf,
    /// The approvals of the operators
    #[arg(value_name = "APPROVAL")]
    pub(super) approvals: Vec<PathBuf>,
    /// The folder of a client. With that of an administrator, the change is checked against later votes. Under joint
    /// governance, a change that names clients needs one
    #[arg(long)]
    pub(super) dir: PathBuf,
    /// How long to wait until the replicas are ready, e.g. 30s or 2h
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = parse_duration)]
    pub(super) timeout: Duration,
    #[command(flatten)]
    pub(super) reporting: Reporting,
}

fn numbered(text: &str) -> Option<(u16, &str)> {
    let (number, rest) = text.split_once('=')?;
    Some((number.parse().ok()?, rest))
}

fn parse_replacement(text: &str) -> Result<(u16, PathBuf), String> {
    let (position, card) = numbered(text).ok_or("write the number of a replica and a card, like 3=erin.card")?;
    Ok((position, card.into()))
}

fn parse_move(text: &str) -> Result<(u16, String), String> {
    let (position, address) =
        numbered(text).ok_or("write the number of a replica and an address, like 3=alpha:7600")?;
    Ok((position, parse_address(address)?))
}
