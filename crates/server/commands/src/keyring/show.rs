//! `synod keyring show`: what a folder knows, without its secrets. It asks no replica.

use super::arguments::Show;
use super::{HOW_TO_ADOPT, listed};
use crate::ceremony::text::{quoted, say};
use crate::failure::Failure;
use crate::output::{self, Text};
use crate::snapshot::summary::counted;
use serde_json::{Value, json};
use synod_etcd::encryption::{ClientKeys, Declaration};
use synod_folders::ClientFolder;
use synod_keyring::{Identity, InheritedGeneration, KeyringFile, Memory};

pub(super) fn run(Show { folder, fingerprint, json }: &Show) -> Result<(), Failure> {
    let dir = folder.path()?;
    let identity = Identity::of(&ClientFolder::open(&dir)?);
    let own = identity.keys().fingerprint();
    if *fingerprint {
        return output::print(&own.to_string());
    }
    let memory = KeyringFile::in_folder(&dir).read()?;
    if *json {
        return print_json(&memory, &identity);
    }
    say(format_args!("This client has the fingerprint {own}."))?;
    if memory.is_empty() {
        return say("It has no secrets. `synod keyring add` makes some, and `synod keyring trust` takes an owner's.");
    }
    let declarations: Vec<&Declaration> = memory.declarations().collect();
    if !declarations.is_empty() {
        say("\n")?;
        print_declarations(&declarations, &identity)?;
    }
    for owner in memory.awaited() {
        say(format_args!("\nIt trusts {owner}, and has no prefix from it yet."))?;
    }
    if memory.kept.is_some() {
        say("\nThe recovery key is in this folder, and has NO SHARES. `synod keyring rotate --shares` makes some.")?;
    }
    let inherited = listed(memory.not_adopted());
    if !inherited.is_empty() {
        say(format_args!("\nIt has a keyring of release 1.1.0 for {inherited}. {HOW_TO_ADOPT}"))?;
    }
    Ok(())
}

/// Whether a declaration has a box for a client.
pub(super) fn is_reader(declaration: &Declaration, client: ClientKeys) -> bool {
    declaration.terms.readers.iter().any(|reader| reader.keys == client)
}

/// Prints each prefix with its owner and its readers.
pub(super) fn print_declarations(declarations: &[&Declaration], identity: &Identity) -> Result<(), Failure> {
    let name = |keys: ClientKeys| {
        let remark = if keys == identity.keys() { ", this client" } else { "" };
        format!("{}{remark}", keys.fingerprint())
    };
    let mut text = String::new();
    for declaration in declarations {
        let terms = &declaration.terms;
        let generations = counted(terms.generations.len() as u64, "generation", "generations");
        text += &format!("{} has {generations}\n  owner   {}\n", quoted(&terms.prefix), name(declaration.owner()));
        for reader in terms.readers.iter().filter(|reader| reader.keys != declaration.owner()) {
            text += &format!("  reader  {}\n", name(reader.keys));
        }
    }
    output::print(&text)
}

fn print_json(memory: &Memory, identity: &Identity) -> Result<(), Failure> {
    let declared = |declaration: &Declaration| {
        let terms = &declaration.terms;
        let readers: Vec<String> = terms.readers.iter().map(|reader| reader.keys.fingerprint().to_string()).collect();
        json!({
            "prefix": Text(&terms.prefix),
            "owner": declaration.owner().fingerprint().to_string(),
            "readers": readers,
            "generations": terms.generations.len(),
            "id": terms.accepted[0].to_string(),
            "has_secret": is_reader(declaration, identity.keys()),
        })
    };
    let inherited = |generation: &InheritedGeneration| {
        json!({
            "prefix": generation.prefix,
            "number": generation.number,
            "id": generation.id().to_string(),
            "active": generation.is_active,
            "has_secret": generation.has_secret(),
        })
    };
    let not_adopted: Vec<&str> = memory.not_adopted().collect();
    let generations = memory.inherited.generations().iter().filter(|it| not_adopted.contains(&&*it.prefix));
    output::print_json(&json!({
        "fingerprint": identity.keys().fingerprint().to_string(),
        "prefixes": memory.declarations().map(declared).collect::<Vec<Value>>(),
        "awaited_owners": memory.awaited().map(|owner| owner.to_string()).collect::<Vec<String>>(),
        "has_recovery_key": memory.kept.is_some(),
        "generations": generations.map(inherited).collect::<Vec<Value>>(),
    }))
}
