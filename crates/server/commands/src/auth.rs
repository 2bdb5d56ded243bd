//! `synod auth`: switches etcd's authentication on and off, and takes it back from whoever holds the root password.
//!
//! These requests name no user, so they work whatever the users and their passwords are.

use crate::ceremony::text::{parse_name, say};
use crate::failure::Failure;
use crate::session::block_on;
use crate::vote::{self, Decision, Voter};
use bytes::Bytes;
use clap::Subcommand;
use serde_json::{Value, json};
use synod_etcd::{AuthRequest, Operation};
use synod_folders::genesis::new_seed;

/// The role that allows everything, and the user that has to have it.
const ROOT: &str = "root";
/// The cost of bcrypt, as in etcd.
const COST: u32 = 10;

/// Require logins at the gateways, or replace the root password
///
/// Under joint governance these commands make a proposal, for which other operators vote with `synod vote`.
#[derive(Debug, Subcommand)]
#[command(after_help = "\
Examples:
  synod auth reset-root --dir alice
  synod auth enable --dir alice")]
pub enum AuthCommand {
    /// Require a login at every gateway; the user root has to exist
    Enable(Voter),
    /// Let every gateway serve everybody without a login
    Disable(Voter),
    /// Give root a new random password and print it; adds the user and its role if they are missing
    ResetRoot {
        /// The user that gets the password and the role root. Name a new one if root was added without a password
        #[arg(long, value_name = "NAME", default_value = ROOT, value_parser = parse_name)]
        user: String,
        /// The client that sends the request.
        #[command(flatten)]
        by: Voter,
    },
}

/// Runs one command about authentication.
pub fn run(command: &AuthCommand) -> Result<(), Failure> {
    match command {
        AuthCommand::Enable(by) => by.run(ask(by, AuthRequest::Enable, "Every gateway requires a login now.")),
        AuthCommand::Disable(by) => by.run(ask(by, AuthRequest::Disable, "No gateway requires a login now.")),
        AuthCommand::ResetRoot { user, by } => {
            by.administrator.reporting.run_with_failure_report(|report| block_on(reset_root(user, by, report)))
        }
    }
}

async fn ask(by: &Voter, request: AuthRequest, done: &str) -> Result<Decision, Failure> {
    vote::execute(&vote::connect_to_etcd(by).await?, by, &[Operation::Auth(request)], done).await
}

/// Authentication stays on throughout, so a step that fails never opens the gateways.
async fn reset_root(user: &str, by: &Voter, failure_report: &mut Value) -> Result<Decision, Failure> {
    let random = new_seed()?;
    let password = hex::encode(&random[..16]);
    let salt = *random.last_chunk().expect("a seed has 32 bytes");
    let hash = Bytes::from(bcrypt::hash_with_salt(&password, COST, salt).expect("the cost is valid").to_string());
    let requests = [
        AuthRequest::UserAdd { name: user.to_owned(), password: Some(hash.clone()) },
        AuthRequest::UserChangePassword { name: user.to_owned(), password: hash },
        AuthRequest::UserGrantRole { name: user.to_owned(), role: ROOT.to_owned() },
    ];
    let client = vote::connect_to_etcd(by).await?;
    let operations = requests.map(Operation::Auth);
    let done = "The old password and its logins are void. Other users stay; check them with `etcdctl user list`.";
    if by.dry_run {
        // The real run chooses another password, so neither this one nor the digest would ever hold.
        return Ok(Decision { digest: None, ..vote::execute(&client, by, &operations, done).await? });
    }
    // The password may be set although another step is refused, or although no answer comes. So a person sees it
    // first, and a program gets it with a failure too. It stays off standard error, which is often logged.
    failure_report["password"] = json!(password);
    if !by.wants_json() {
        say(format_args!("The new password of {user} is shown only this once:\n  {password}\n"))?;
    }
    let decided = vote::execute(&client, by, &operations, done).await?;
    Ok(Decision { password: Some(password), ..decided })
}
