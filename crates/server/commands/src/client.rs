//! `synod client`: makes the keys of a client, and has administrators register, restrict, list and revoke clients.

mod arguments;

pub use arguments::ClientCommand;

use crate::ceremony::card::Card;
use crate::ceremony::connection::{self, order};
use crate::ceremony::text::{fingerprint, misuse, next, say, shown, spelled, unusable};
use crate::failure::{Cause, Failure};
use crate::init::make_client;
use crate::output::{self, Layout, Text, typed};
use crate::session::block_on;
use arguments::{Administrator, GivenRights, NewClient};
use bytes::Bytes;
use serde_json::json;
use std::path::Path;
use synod_node::Client;
use synod_node::files::{ClusterFile, DESCRIPTOR_FILE};
use synod_state::governance::{Denial, Registration, Rights, SystemAnswer, SystemOperation};
use synod_stores::store::Store;

/// Runs one command about clients.
pub fn run(command: &ClientCommand) -> Result<(), Failure> {
    match command {
        ClientCommand::Init(arguments) => init(arguments),
        ClientCommand::Add { card, rights, by } => block_on(add(card, rights, by)),
        ClientCommand::Grant { name, rights, by } => block_on(grant(name, rights, by)),
        ClientCommand::Revoke { name, by } => block_on(revoke(name, by)),
        ClientCommand::List { json, by } => {
            let clients = block_on(async { list(&connect(by).await?).await })?;
            if *json { print_json(&clients) } else { say(clients.iter().map(describe).collect::<String>()) }
        }
    }
}

fn init(NewClient { name, dir, descriptor }: &NewClient) -> Result<(), Failure> {
    let file = ClusterFile::read(descriptor)?.without_proposal();
    let chain = file.chain(descriptor)?;
    let cluster = spelled(&chain.clusters()[0].digest());
    let card = Card { name: name.clone(), client: Some(make_client(dir)?), ..Card::default() };
    file.write(&dir.join(DESCRIPTOR_FILE))?;
    let path = dir.join(format!("{name}.card"));
    card.write(&path)?;
    let (path, fingerprints) = (typed(&path), card.fingerprints());
    say(format_args!("Made a client for the cluster of this name; compare it with an operator:\n  {cluster}"))?;
    say(format_args!("The public card {path} has this fingerprint:\n{fingerprints}"))?;
    let prefix = if Store::of_service(chain.current().service()).is_some() { "PREFIX" } else { "''" };
    let add = format_args!("client add {path} --write {prefix} --dir ADMINISTRATOR");
    next("Send the card to an administrator, who runs:", add)
}

async fn add(path: &Path, rights: &GivenRights, by: &Administrator) -> Result<(), Failure> {
    let (Card { name, client: keys, .. }, rights) = (Card::read(path)?, rights.rights()?);
    let keys = keys.ok_or_else(|| unusable(path, "this card has no client; make one with `synod client init`"))?;
    let client = connect(by).await?;
    let is_same = |it: &Registration| *it.client.as_bytes() == keys.signing.key && it.rights == rights;
    let possessions = Box::new(keys.possessions());
    let register = SystemOperation::Register { name: name.clone(), keys: possessions, rights: rights.clone() };
    if let Err(failure) = order(&client, &register).await {
        // An earlier attempt may have succeeded without an answer.
        if failure.cause() != Cause::Failed || !list(&client).await?.iter().any(is_same) {
            return Err(failure);
        }
    }
    say(format_args!("Registered {name}, {}, which may:\n{}", keys.fingerprint(), allowed(&rights)))?;
    warn_of_prefixes(&client, &rights)?;
    next("The client can work now. To see all clients, run:", format_args!("client list --dir {}", typed(&by.dir)))
}

async fn grant(name: &str, rights: &GivenRights, by: &Administrator) -> Result<(), Failure> {
    let (rights, client) = (rights.rights()?, connect(by).await?);
    let found = find(&client, name).await?;
    order(&client, &SystemOperation::Grant { client: found.client, rights: rights.clone() }).await?;
    say(format_args!("From now on {} may only:\n{}", shown(&found.name), allowed(&rights)))?;
    warn_of_prefixes(&client, &rights)
}

/// Only synod's stores know which keys an operation concerns.
fn warn_of_prefixes(client: &Client, rights: &Rights) -> Result<(), Failure> {
    let has_prefix = rights.read.iter().any(|prefix| !prefix.is_empty());
    if has_prefix && Store::of_service(client.cluster().service()).is_none() {
        say(
            "Warning: with a service on the library, a prefix grants nothing. Grant --read '' or --write '', and let \
             the service check who calls.",
        )?;
    }
    Ok(())
}

async fn revoke(name: &str, by: &Administrator) -> Result<(), Failure> {
    let client = connect(by).await?;
    let found = find(&client, name).await?;
    order(&client, &SystemOperation::Revoke { client: found.client }).await?;
    say(format_args!("Revoked {}. Its keys can never be used again.", shown(&found.name)))
}

async fn connect(Administrator { dir, timeout }: &Administrator) -> Result<Client, Failure> {
    let folder = connection::open(dir).await?;
    if folder.cluster().contents().governance.is_none() {
        let why = "this cluster has no administrators yet; name one with `synod change propose --administrator NAME`";
        return Err(Failure::new(Cause::Configuration, why));
    }
    connection::connect(&folder, *timeout).await
}

/// All clients that this client may see, in the order of their names.
async fn list(client: &Client) -> Result<Vec<Registration>, Failure> {
    let mut all: Vec<Registration> = Vec::new();
    loop {
        let after = all.last().map(|last| last.client);
        let SystemAnswer::Clients { clients, more } = order(client, &SystemOperation::Clients { after }).await? else {
            return Err(Failure::new(Cause::Unverified, Denial::Malformed));
        };
        all.extend(clients);
        if !more {
            all.sort_by(|one, other| one.name.cmp(&other.name));
            return Ok(all);
        }
    }
}

/// The client with this name or this fingerprint.
async fn find(client: &Client, name: &str) -> Result<Registration, Failure> {
    let mut clients = list(client).await?;
    if !clients.iter().any(|it| it.client == client.identity() && it.rights.administer) {
        return Err(Failure::new(Cause::Failed, Denial::NotAllowed));
    }
    clients.retain(|it| it.name == name || fingerprint_of(it) == name);
    match (clients.pop(), clients.is_empty()) {
        (Some(found), true) => Ok(found),
        (Some(_), false) => Err(misuse(format_args!("several clients are called {name}; give the fingerprint"))),
        (None, _) => Err(Failure::new(
            Cause::Failed,
            format_args!("there is no client {}; see `synod client list`", shown(name)),
        )),
    }
}

fn fingerprint_of(registration: &Registration) -> String {
    fingerprint(&[*registration.client.as_bytes(), registration.transport_key])
}

fn describe(registration: &Registration) -> String {
    let (name, keys) = (shown(&registration.name), fingerprint_of(registration));
    if registration.is_replica {
        return format!("{name}, {keys}, belongs to a replica\n");
    }
    let origin = if registration.is_named_by_operators() { ", named by the operators" } else { "" };
    format!("{name}, {keys}{origin}\n{}", allowed(&registration.rights))
}

/// One line for each right.
pub(crate) fn allowed(Rights { read, write, administer }: &Rights) -> String {
    let keys = |prefix: &Bytes| match &prefix[..] {
        [] => "all keys".to_owned(),
        prefix => format!("keys that begin with `{}`", output::escaped(prefix, Layout::Cell)),
    };
    let verb = |prefix| if read.contains(prefix) { "read and write" } else { "write" };
    let writes = write.iter().map(|prefix| format!("  {} {}\n", verb(prefix), keys(prefix)));
    let reads = read.iter().filter(|prefix| !write.contains(prefix)).map(|prefix| format!("  read {}\n", keys(prefix)));
    writes.chain(reads).chain(administer.then(|| "  administer clients\n".to_owned())).collect()
}

fn print_json(clients: &[Registration]) -> Result<(), Failure> {
    let texts = |prefixes: &[Bytes]| json!(prefixes.iter().map(|prefix| Text(prefix)).collect::<Vec<_>>());
    let report = |it: &Registration| {
        json!({
            "name": it.name,
            "fingerprint": fingerprint_of(it),
            "key": hex::encode(it.client.as_bytes()),
            "read": texts(&it.rights.read),
            "write": texts(&it.rights.write),
            "administer": it.rights.administer,
            "replica": it.is_replica,
            "granted_by": it.by.map(|by| hex::encode(by.as_bytes())),
        })
    };
    output::print_json(&clients.iter().map(report).collect::<Vec<_>>())
}
