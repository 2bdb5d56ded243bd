//! `synod rotate`: makes the next keys of a replica or an operator. A change puts them into use.

use crate::ceremony::card::{Card, Key, Replica, Retired};
use crate::ceremony::folders::{self, OPERATOR_KEY, Role};
use crate::ceremony::json::written_card;
use crate::ceremony::text::{file_stem, next, say, unusable};
use crate::failure::Failure;
use crate::output::typed;
use crate::reporting::Reporting;
use clap::Args;
use serde_json::Value;
use std::path::{Path, PathBuf};
use synod_folders::genesis::{Endpoints, new_seed};
use synod_folders::{NEXT_FOLDER, SecretSeed, TRANSPORT_KEY, VOTING_KEY, replica_client_seeds};

/// Make new keys and their card for a replica or an operator
///
/// The new keys wait in the folder `next` until a change puts them into use. A replica can keep running. If keys are
/// waiting already, their card is written again.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  synod rotate --dir alice/replica
  synod rotate --dir alice/operator")]
pub struct Rotate {
    /// The folder of the replica or of the operator
    #[arg(long)]
    dir: PathBuf,
    #[command(flatten)]
    reporting: Reporting,
}

/// Makes the keys and the card.
pub fn run(arguments: &Rotate) -> Result<(), Failure> {
    arguments.reporting.run(|| make_keys(arguments))
}

fn make_keys(Rotate { dir, .. }: &Rotate) -> Result<Value, Failure> {
    let (card, path) = match (Role::Replica.find(dir), Role::Operator.find(dir)) {
        (Some(folder), None) => replica(&folder)?,
        (None, Some(folder)) => operator(&folder)?,
        (Some(_), Some(_)) => return Err(unusable(dir, "say whose keys: add /replica or /operator to --dir")),
        (None, None) => return Err(unusable(dir, "give the folder of a replica or of an operator as --dir")),
    };
    card.write(&path)?;
    let report = written_card(&card, &path);
    let path = typed(&path);
    say(format_args!("The public card {path} has the new keys, with these fingerprints:\n{}", card.fingerprints()))?;
    let propose = format_args!("change propose --rotate {path} --dir CLIENT --out change.toml");
    next("The old keys stay in use until this change is applied:", propose)?;
    Ok(report)
}

fn replica(dir: &Path) -> Result<(Card, PathBuf), Failure> {
    let chain = folders::chain(dir)?;
    let old_seed = synod_folders::read_key(&dir.join(VOTING_KEY))?;
    let old = Key::of(&old_seed).key;
    let descriptor = chain.current().contents();
    let Some((position, entry)) = descriptor.replicas.iter().enumerate().find(|(_, it)| it.voting_key == old) else {
        return Err(unusable(dir, "this replica is no member; start it so that it catches up, or use `synod init`"));
    };
    let transport = next_key(&dir.join(NEXT_FOLDER), TRANSPORT_KEY, "next transport key of a replica")?;
    let voting = next_key(&dir.join(NEXT_FOLDER), VOTING_KEY, "next voting key of a replica")?;
    let endpoints = Endpoints { address: entry.address.clone(), admin: entry.admin.clone() };
    let name = file_stem(&descriptor.operators[usize::from(entry.operator)].name);
    let client = replica_client_seeds(&voting);
    let seeds = [voting, transport];
    let replica = Some(Replica::of(endpoints, &seeds));
    let card = Card { name, replaces: Some(Retired(old)), replica, ..Card::default() };
    let card = card.signed(seeds.iter().chain(&client).chain([&old_seed]));
    Ok((card, dir.join(format!("replica-{position}-next.card"))))
}

fn operator(dir: &Path) -> Result<(Card, PathBuf), Failure> {
    let chain = folders::chain(dir)?;
    folders::finish_rotation(dir, &chain)?;
    let (entry, old) = folders::operator(dir, chain.current().contents())?;
    let seed = next_key(&dir.join(NEXT_FOLDER), OPERATOR_KEY, "key of an operator")?;
    let name = file_stem(&entry.name);
    let path = dir.join(format!("{name}-next.card"));
    let mut card = Card { name, replaces: Some(Retired(entry.key)), operator: Some(Key::of(&seed)), ..Card::default() };
    card.sign(&old);
    Ok((card.signed([&seed]), path))
}

/// The key that waits in a file, or a new one. A key is never replaced, because a change may name it already.
fn next_key(folder: &Path, file: &'static str, what: impl AsRef<str>) -> Result<SecretSeed, Failure> {
    let path = folder.join(file);
    if path.exists() {
        return Ok(synod_folders::read_key(&path)?);
    }
    if !folder.exists() {
        synod_folders::create_folder(folder)?;
    }
    let seed = new_seed()?;
    synod_folders::write_key(&path, what.as_ref(), &seed)?;
    Ok(seed)
}

#[cfg(test)]
mod tests;
