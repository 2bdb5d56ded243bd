//! `synod client`: makes the keys of a client, and has administrators register, restrict, suspend, list and revoke
//! clients.

mod arguments;
mod editing;
mod listing;

pub use arguments::ClientCommand;
pub(crate) use editing::within_limits;

use crate::audit::auditor::Auditor;
use crate::ceremony::card::{Card, Pair};
use crate::ceremony::connection::{self, order};
use crate::ceremony::folders::{self, Role};
use crate::ceremony::json::written_card;
use crate::ceremony::retention::{as_argument, is_called};
use crate::ceremony::review::{allowed, exact};
use crate::ceremony::text::{label, misuse, next, say, shown, spelled, unusable};
use crate::failure::{Cause, Failure};
use crate::init::{earlier_card, make_client};
use crate::output::typed;
use crate::reporting::warn;
use crate::session::block_on;
use crate::trust::{refuse_unless_local, tell_if_development};
use crate::vote::{self, Administrator, Decision, Outcome, Unnamed, Voter};
use arguments::{Edit, GivenRights, NewClient};
use listing::Listing;
use serde_json::Value;
use std::path::Path;
use synod_client::Client;
use synod_folders::{CLIENT_KEY, ClusterFile, DESCRIPTOR_FILE, RightsTable};
use synod_governance::{Action, BudgetChange, Denial, Registration, Rights, SystemOperation};
use synod_kernel::ClientId;
use synod_kernel::descriptor::{Budget, Descriptor, Edition};
use synod_kernel::rulebook::{Leases, Rulebook};
use synod_stores::name::Store;
use synod_stores::quota::Quota;

/// Runs one command about clients.
pub fn run(command: &ClientCommand) -> Result<(), Failure> {
    match command {
        ClientCommand::Init(arguments) => arguments.reporting.run(|| init(arguments)),
        ClientCommand::Add { card, fingerprint, rights, by } => by.run(add(card, fingerprint.as_deref(), rights, by)),
        ClientCommand::Grant { name, edit, rights, by } => by.run(grant(name, *edit, rights, by)),
        ClientCommand::Budget { name, live_budget, history_budget, by } => {
            let [live_bytes, history_bytes] = [live_budget, history_budget].map(|size| size.map(Quota::bytes));
            by.run(budget(name, BudgetChange { live_bytes, history_bytes }, by))
        }
        ClientCommand::Revoke { name, by } => by.run(revoke(name, by)),
        ClientCommand::Suspend { name, by } => by.reporting.run(|| block_on(suspend(name, by))),
        ClientCommand::Resume { name, by } => by.run(resume(name, by)),
        ClientCommand::RenewSuspension { operator, by } => by.run(renew(operator, by)),
        ClientCommand::List { by } => block_on(async {
            let listing = Listing::ask(&connect(by).await?).await?;
            if by.reporting.json { listing.print_json() } else { say(listing.describe()) }
        }),
    }
}

fn init(NewClient { name, dir, descriptor, cluster: expected, rights, .. }: &NewClient) -> Result<Value, Failure> {
    let Some(descriptor) = descriptor else { return init_without_cluster(name, dir, &rights.rights()?) };
    let file = ClusterFile::read(descriptor)?.without_proposal();
    let chain = file.chain(descriptor)?;
    let cluster = chain.clusters()[0].digest();
    match expected {
        None => refuse_unless_local(chain.clusters().iter().map(|cluster| cluster.contents()), "--cluster")?,
        Some(expected) if *expected != cluster => {
            return Err(unusable(descriptor, "this is another cluster than --cluster says; get the file again"));
        }
        Some(_) => {}
    }
    let (path, mut report) = make_card(name, dir, None)?;
    if dir.join(DESCRIPTOR_FILE).exists() {
        folders::longer_chain(dir, &chain)?;
    } else {
        file.write(&dir.join(DESCRIPTOR_FILE))?;
    }
    say(format_args!("The client is for the cluster of this name:\n  {}", spelled(&cluster)))?;
    tell_if_development(&chain);
    let prefix = if Store::of_service(chain.current().service()).is_some() { "PREFIX" } else { "''" };
    let add = format_args!("client add {path} --write {prefix} --dir ADMINISTRATOR");
    next("Add the card to the cluster's file. Or send it to an administrator, who runs:", add)?;
    report["cluster"] = hex::encode(cluster.0).into();
    Ok(report)
}

/// Makes a client that joins its cluster later. Its card may ask for rights in a draft.
fn init_without_cluster(name: &str, dir: &Path, rights: &Rights) -> Result<Value, Failure> {
    if *rights == Rights::default() {
        let (_, report) = make_card(name, dir, None)?;
        let sentence = "Add the card to the cluster's file, with the client's rights. When the operators have applied \
                        that, ask one of them for the digest of the plan, and run:";
        next(sentence, format_args!("apply cluster.toml --dir {} --expect DIGEST", typed(dir)))?;
        return Ok(report);
    }
    if rights.administer {
        return Err(misuse(Denial::NoFurtherAdministrator));
    }
    let (path, report) = make_card(name, dir, Some(rights.into()))?;
    say(format_args!("It asks for these rights:\n{}", allowed(rights)))?;
    say("This client is for a new cluster. For a cluster that runs already, make a client with --descriptor.")?;
    let draft = format_args!("genesis draft {path} OTHER.card... --out draft.toml");
    next("Send the card to whoever makes the draft, who runs:", draft)?;
    let join = format_args!("join draft.toml *.signature --dir {} --name DIGEST", typed(dir));
    next("When all operators have signed, ask one of them for the digest of the draft, and run:", join)?;
    Ok(report)
}

/// Makes the folder and the card of a client. Returns the card's path as it is typed, and the report.
fn make_card(name: &str, dir: &Path, rights: Option<RightsTable>) -> Result<(String, Value), Failure> {
    let path = dir.join(format!("{name}.card"));
    let is_same = |card: &Card| card.operator.is_none() && card.client.is_some() && card.rights == rights;
    if let Some(report) = earlier_card(&path, is_same)? {
        return Ok((typed(&path), report));
    }
    let seeds = make_client(dir)?;
    let card = Card { name: name.to_owned(), client: Some(Pair::of(&seeds)), rights, ..Card::default() }.signed(&seeds);
    card.write(&path)?;
    let report = written_card(&card, &path);
    let path = typed(&path);
    say(format_args!("Made a client. Its public card {path} has this fingerprint:\n{}", card.fingerprints()))?;
    Ok((path, report))
}

async fn add(path: &Path, expected: Option<&str>, rights: &GivenRights, by: &Voter) -> Result<Decision, Failure> {
    let Card { name, client: keys, .. } = Card::read(path)?;
    let keys = keys.ok_or_else(|| unusable(path, "this card has no client; make one with `synod client init`"))?;
    let fingerprint = keys.fingerprint();
    let unnamed = match expected {
        Some(expected) if expected == fingerprint => Unnamed::Nothing,
        Some(_) => return Err(unusable(path, "this card has another fingerprint than --fingerprint; get it again")),
        None if is_beside_its_key(path, keys) => Unnamed::Nothing,
        None => Unnamed::Keys { name: &name, fingerprint: &fingerprint },
    };
    let rights = rights.rights()?;
    let client = connect(&by.administrator).await?;
    let rights = fitted(&client, ClientId::new(keys.possessions()[0].key), rights.budget, rights).await?;
    let register = Action::Register { name: name.clone(), keys: Box::new(keys.possessions()), rights: rights.clone() };
    let decided = vote::decide_with(&client, by, register, unnamed).await?;
    if decided.outcome != Outcome::Done {
        return warn_of_prefixes(&client, &rights).map(|()| decided);
    }
    say(format_args!("Registered {name}, {fingerprint}, which may:\n{}", allowed(&rights)))?;
    warn_of_prefixes(&client, &rights)?;
    let list = format_args!("client list --dir {}", typed(&by.administrator.dir));
    next("The client can work now. To see all clients, run:", list)?;
    Ok(decided)
}

/// Whether a card lies in the folder in which it was made, so that nobody has carried it.
fn is_beside_its_key(card: &Path, keys: Pair) -> bool {
    let Some(folder) = card.parent().and_then(|parent| Role::Client.find(parent)) else { return false };
    // A key that others can read, such as one from a repository, does not open.
    folders::public_key(&folder.join(CLIENT_KEY)).is_ok_and(|key| key == keys.signing.key)
}

async fn grant(name: &str, edit: Edit, given: &GivenRights, by: &Voter) -> Result<Decision, Failure> {
    let client = connect(&by.administrator).await?;
    let found = find(&client, name).await?;
    let mut present = found.rights;
    // An operator's client keeps its vote, and a proposal cannot name that right.
    present.administer &= !client.cluster().contents().is_joint();
    let (rights, unnamed) = match edit {
        Edit { add: true, .. } => (editing::added(&present, &given.rights()?)?, Unnamed::Nothing),
        Edit { remove: true, .. } => (editing::removed(&present, &given.as_named())?, Unnamed::Nothing),
        Edit { replace, .. } if replace || given.no_rights => (given.rights()?, Unnamed::Nothing),
        Edit { .. } => (given.rights()?, Unnamed::Losses),
    };
    let rights = fitted(&client, found.client, given.as_named().budget, rights).await?;
    let action = Action::Grant { client: found.client, rights: rights.clone() };
    let sentence = format!("From now on {} may only:\n{}", label(&found.name), allowed(&rights));
    let decided = vote::decide_with(&client, by, action, unnamed).await?.say_if_done(sentence)?;
    warn_of_prefixes(&client, &rights).map(|()| decided)
}

async fn budget(name: &str, change: BudgetChange, by: &Voter) -> Result<Decision, Failure> {
    let client = connect(&by.administrator).await?;
    let retention = Auditor::of(client.clone())?.retention;
    check_live_budget(&client, change.live_bytes)?;
    let found = find(&client, name).await?;
    if found.rights.administer && found.rights.write.is_empty() {
        return Err(Failure::new(Cause::Failed, "an operator that may not write has a fixed budget for its votes"));
    }
    // Without an edition, the proposal has to repeat the rights that the client has now.
    let rights = change.applied_to(Rights { administer: false, ..found.rights.clone() }, retention);
    let action = match client.cluster().contents().edition() {
        Some(_) => Action::Budget { client: found.client, change },
        None => Action::Grant { client: found.client, rights },
    };
    let decided = vote::decide(&client, by, action).await?;
    let owner = found.shared_account().map_or_else(|| label(&found.name), |it| format!("the account {}", label(it)));
    decided.say_if_done(format_args!("From now on {owner} has that budget."))
}

/// Checks the rights that `subject` is to get, and gives it the budgets of its account. The options have named `given`.
async fn fitted(client: &Client, subject: ClientId, given: Option<Budget>, rights: Rights) -> Result<Rights, Failure> {
    let cluster = client.cluster();
    check_rights(cluster.contents(), &rights)?;
    check_live_budget(client, given.map(|budget| budget.live_bytes))?;
    if rights.account.is_none() {
        return Ok(rights);
    }
    if cluster.contents().administrators().contains(&subject) {
        return Err(misuse(Denial::OperatorShares));
    }
    let mut others = connection::clients(client).await?;
    others.retain(|other| other.client != subject);
    editing::in_account(rights, given, &others)
}

/// Refuses rights that a cluster with this descriptor does not have.
pub(crate) fn check_rights(descriptor: &Descriptor, rights: &Rights) -> Result<(), Failure> {
    if rights.need_joint_governance() && !descriptor.is_joint() {
        return Err(misuse(
            "--users and --snapshots need joint governance. Without it, --write '' allows a client to change users, \
             and --read '' to save snapshots",
        ));
    }
    if rights.account.is_some() && descriptor.edition() < Some(Edition::E2028) {
        return Err(misuse("--account needs the edition 2028; adopt it with `synod change propose --edition 2028`"));
    }
    if rights.need_retention() && descriptor.retention().is_none() {
        return Err(misuse(
            "--logins, --account and budgets need a retention. Without it, every gateway may check logins",
        ));
    }
    Ok(())
}

/// Refuses a live budget that would bound nothing. The usual one passes, because a budget of history comes with one.
pub(crate) fn check_live_budget(client: &Client, live_bytes: Option<u64>) -> Result<(), Failure> {
    let cluster = client.cluster();
    let Some(usual) = cluster.contents().retention().map(|retention| retention.budget.live_bytes) else {
        return Ok(());
    };
    if Store::of_service(cluster.service()).is_some() || live_bytes.is_none_or(|bytes| bytes == usual) {
        return Ok(());
    }
    Err(misuse(format_args!(
        "a live budget has no effect on a service, whose entries have no owner, and whose quota bounds them all; \
         leave it at {}",
        exact(usual)
    )))
}

/// Only synod's stores know which keys an operation concerns.
fn warn_of_prefixes(client: &Client, rights: &Rights) -> Result<(), Failure> {
    let has_prefix = rights.read.iter().any(|prefix| !prefix.is_empty());
    if has_prefix && Store::of_service(client.cluster().service()).is_none() {
        warn(
            "Warning: with a service on the library, a prefix grants nothing. Grant --read '' or --write '', and let \
             the service check who calls.",
        )?;
    }
    Ok(())
}

async fn revoke(name: &str, by: &Voter) -> Result<Decision, Failure> {
    let client = connect(&by.administrator).await?;
    let found = find(&client, name).await?;
    let action = Action::Revoke { client: found.client };
    let decided = vote::decide(&client, by, action).await?;
    decided.say_if_done(format_args!("Revoked {}. Its keys can never be used again.", label(&found.name)))
}

async fn suspend(name: &str, by: &Administrator) -> Result<Decision, Failure> {
    let client = vote::joint(connect(by).await?)?;
    let found = find(&client, name).await?;
    let suspended = order(&client, &SystemOperation::Suspend { client: found.client }).await;
    // Even if this operator has no suspension left, a faulty one must not end another's with this operator's vote.
    let withdrawn = vote::withdraw_from(&client, |action| *action == Action::Resume { client: found.client }).await;
    suspended?;
    withdrawn.map_err(|why| why.and("the client is suspended, but `synod vote` may list your vote to resume it"))?;
    let name = as_argument(&found.entry());
    let dir = typed(&by.dir);
    say(match Rulebook::of(client.cluster().contents()).leases {
        Leases::OfGrantee => format!(
            "{name} is suspended: it has no rights, and its own leases do not expire. So a lock on \
             such a lease stays until you revoke that lease or this client."
        ),
        Leases::Legacy => format!(
            "{name} is suspended: it has no rights, and its leases do not expire. Neither does another client's lease \
             that it has renewed last, so a lock may stay until you revoke that lease or this client."
        ),
    })?;
    say(
        "You have used your suspension, even if another operator was first. `synod client renew-suspension` proposes \
         to give you another.",
    )?;
    if client.cluster().contents().retention().is_some() {
        next("To see what it has done, before an undo, run:", format_args!("audit log --client {name} --dir {dir}"))?;
    }
    next("To propose that it is removed for good, run:", format_args!("client revoke {name} --dir {dir}"))?;
    next("To propose that it gets its rights back, run:", format_args!("client resume {name} --dir {dir}"))?;
    Ok(Decision::new(Outcome::Done))
}

async fn resume(name: &str, by: &Voter) -> Result<Decision, Failure> {
    let client = vote::joint(connect(&by.administrator).await?)?;
    let found = find(&client, name).await?;
    let action = Action::Resume { client: found.client };
    let decided = vote::decide(&client, by, action).await?;
    decided.say_if_done(format_args!("{} has its rights back.", label(&found.name)))
}

async fn renew(operator: &str, by: &Voter) -> Result<Decision, Failure> {
    let client = vote::joint(connect(&by.administrator).await?)?;
    if client.cluster().contents().operators.iter().all(|entry| entry.name != operator) {
        return Err(Failure::new(Cause::Failed, format_args!("there is no operator {}", label(operator))));
    }
    let decided = vote::decide(&client, by, Action::Renew { operator: operator.to_owned() }).await?;
    decided.say_if_done(format_args!("{} can suspend a client again.", label(operator)))
}

async fn connect(by: &Administrator) -> Result<Client, Failure> {
    let folder = connection::open(&by.dir).await?;
    if folder.cluster().contents().governance.is_none() {
        let why = "this cluster has no administrators yet; name one with `synod change propose --administrator NAME`";
        return Err(Failure::new(Cause::Configuration, why));
    }
    connection::connect(&folder, by.timeout).await
}

/// The client with this name or this fingerprint.
async fn find(client: &Client, name: &str) -> Result<Registration, Failure> {
    let mut clients = connection::clients(client).await?;
    if !clients.iter().any(|it| it.client == client.identity() && it.rights.administer) {
        return Err(Failure::new(Cause::Failed, Denial::NotAllowed));
    }
    clients.retain(|it| is_called(it, name));
    match (clients.pop(), clients.is_empty()) {
        (Some(found), true) => Ok(found),
        (Some(_), false) => Err(misuse(format_args!("several clients are called {name}; give the fingerprint"))),
        (None, _) => Err(Failure::new(
            Cause::Failed,
            format_args!("there is no client {}; see `synod client list`", shown(name)),
        )),
    }
}

#[cfg(test)]
mod tests;
