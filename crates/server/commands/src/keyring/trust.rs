//! `synod keyring trust`: a client names the owner whose secrets it takes.

use super::arguments::Trust;
use super::replicas::{Replicas, no_such_client, reaches};
use super::{listed, show};
use crate::ceremony::text::{misuse, next, quoted, say};
use crate::failure::{Cause, Failure};
use crate::output::typed;
use crate::reporting::warn;
use crate::session::untold;
use bytes::Bytes;
use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use synod_etcd::encryption::{Declaration, Fingerprint, Rule, RuleState};
use synod_keyring::{Distrust, Identity, KeyringFile, Memory, is_encrypted};

pub(super) async fn run(Trust { owner, replaced, withdraw, asker }: &Trust) -> Result<(), Failure> {
    let replicas = Replicas::connect(asker).await?;
    if let Some(named) = withdraw {
        return forget(&replicas, *owner, named).await;
    }
    let identity = Identity::of(&replicas.folder);
    let file = KeyringFile::in_folder(replicas.folder.path());
    // This is read before the store is asked, because a gateway may add a later declaration at any time.
    let before = file.read_whatever_is_there()?;
    let offered = declarations_of(&replicas, *owner).await?;
    // A mistyped fingerprint must not stay in the folder.
    if offered.is_empty() && replicas.find(*owner).await?.is_none() {
        return Err(no_such_client(*owner));
    }
    let is_offered = |prefix: &&String| offered.iter().any(|declaration| declaration.terms.prefix == **prefix);
    if let Some(prefix) = replaced.iter().find(|prefix| !is_offered(prefix)) {
        return Err(misuse(format_args!("this owner has not declared {}", quoted(prefix.as_bytes()))));
    }

    let take = |memory: &mut Memory| {
        for declaration in offered.iter().filter(|it| replaced.iter().any(|prefix| it.terms.prefix == *prefix)) {
            memory.insist_on(declaration.clone());
        }
        let why = "this folder knows that the shares have replaced this owner; trust its successor";
        memory.trust(*owner).map_err(|_| Failure::new(Cause::Unverified, why))?;
        memory.take_all(offered.clone(), &identity);
        Ok::<(), Failure>(())
    };
    file.change(take)?;
    let memory = file.read()?;
    let lacking = report(&memory, &offered, &identity, *owner)?;
    expect_no_rollback(&before, &offered, replaced, *owner)?;
    let has_owner = memory.declarations().any(|it| it.owner().fingerprint() == *owner);
    if has_owner && lacking.is_empty() {
        return Ok(());
    }
    advise_admission(&replicas, &identity, &lacking).await
}

/// Forgets the named prefixes of an owner, or else that owner with all its prefixes.
async fn forget(replicas: &Replicas, owner: Fingerprint, named: &[String]) -> Result<(), Failure> {
    let file = KeyringFile::in_folder(replicas.folder.path());
    let memory = file.read()?;
    let of_owner = memory.declarations().filter(|it| it.owner().fingerprint() == owner);
    let mut prefixes: Vec<Bytes> = of_owner.map(|declaration| declaration.terms.prefix.clone()).collect();
    prefixes.retain(|prefix| named.is_empty() || named.iter().any(|name| name == prefix));
    let is_awaited = memory.awaited().any(|awaited| awaited == owner);
    if prefixes.len() < named.len() || prefixes.is_empty() && !is_awaited {
        return Err(misuse("this folder has no such owner or prefix; `synod keyring show` lists what it has"));
    }

    let rules = synod_keyring::rules(replicas).await.map_err(untold)?;
    for prefix in &prefixes {
        let held = memory.declaration(prefix).map(Declaration::digest);
        let is_in_store = rules.iter().any(|rule| rule.state != RuleState::Ended && Some(rule.declaration) == held);
        if is_in_store && !named.is_empty() {
            let why = format_args!("the operators first have to run `synod keyring remove` for {}", quoted(prefix));
            return Err(Failure::new(Cause::Failed, why));
        }
        if !is_in_store && let Some(key) = replicas.first_key_where(prefix, |kv| is_encrypted(&kv.value)).await? {
            let why = format_args!("this folder may have the last secret for the value of {}; delete it", quoted(&key));
            return Err(Failure::new(Cause::Failed, why));
        }
    }
    let withdraw = |memory: &mut Memory| {
        memory.withdraw(owner, &prefixes);
        Ok::<(), Failure>(())
    };
    file.change(withdraw)?;
    let forgotten = if named.is_empty() { format!("{owner} and its prefixes") } else { listed(&prefixes) };
    say(format_args!("This folder has forgotten {forgotten}. A program that runs with it has not, so restart it."))
}

/// The valid declarations of an owner that are in force, and that this client may see.
async fn declarations_of(replicas: &Replicas, owner: Fingerprint) -> Result<Vec<Declaration>, Failure> {
    let rules = synod_keyring::rules(replicas).await.map_err(untold)?;
    let is_wanted = |rule: &&Rule| rule.state != RuleState::Ended && rule.owner.fingerprint() == owner;
    let mut declarations = Vec::new();
    for rule in rules.iter().filter(is_wanted) {
        let fetched = synod_keyring::fetch(replicas, &rule.prefix).await.map_err(untold)?;
        let declaration = fetched.map(|(_, declaration)| declaration);
        declarations.extend(declaration.filter(|it| it.is_valid() && it.owner().fingerprint() == owner));
    }
    Ok(declarations)
}

/// Says what the folder has from an owner. Returns the prefixes of that owner of which this client is no reader.
fn report(
    memory: &Memory,
    offered: &[Declaration],
    identity: &Identity,
    owner: Fingerprint,
) -> Result<BTreeSet<Bytes>, Failure> {
    let held: Vec<&Declaration> = memory.declarations().filter(|it| it.owner().fingerprint() == owner).collect();
    if held.is_empty() {
        say(format_args!("This client trusts {owner}, and has no prefix from it yet."))?;
    } else {
        show::print_declarations(&held, identity)?;
        say("\nThis client writes no plain value below these prefixes, whatever the store says.")?;
    }

    let withheld = held.iter().filter(|it| !show::is_reader(it, identity.keys()));
    let mut lacking: BTreeSet<Bytes> = withheld.map(|declaration| declaration.terms.prefix.clone()).collect();
    let mut has_conflict = false;
    for declaration in offered {
        let prefix = &declaration.terms.prefix;
        if memory.declaration(prefix).is_some_and(|held| held == declaration || held.outranks(declaration)) {
            continue;
        }
        match memory.examine(declaration, identity) {
            Ok(()) | Err(Distrust::NotAdopted) if !show::is_reader(declaration, identity.keys()) => {
                lacking.insert(prefix.clone());
            }
            Ok(()) => {}
            Err(why) => {
                has_conflict = true;
                warn(format_args!("{} was NOT TAKEN, because {why}.\n", quoted(prefix)))?;
            }
        }
    }
    if has_conflict {
        let why = "if the owner confirms these declarations and their readers, add --replace PREFIX for each of them";
        return Err(Failure::new(Cause::Failed, why));
    }
    Ok(lacking)
}

/// Fails if the store has gone back behind what the folder knew before, because its secret may be a retired one then.
fn expect_no_rollback(
    before: &Memory,
    offered: &[Declaration],
    replaced: &[String],
    owner: Fingerprint,
) -> Result<(), Failure> {
    let is_outdated = |it: &&Declaration| before.declaration(&it.terms.prefix).is_some_and(|held| held.outranks(it));
    let outdated = offered.iter().filter(is_outdated).map(|declaration| &declaration.terms.prefix);
    let prefixes = listed(outdated.filter(|prefix| !replaced.iter().any(|name| name == *prefix)));
    if prefixes.is_empty() {
        return Ok(());
    }
    let why = format_args!(
        "the store has gone back to an earlier declaration of {prefixes}, whose secret may be retired; this client \
         writes no value there until the owner {owner} has run `synod keyring rotate`; if it has done so with an \
         earlier copy of its folder, have it confirm the readers, and add --replace PREFIX"
    );
    Err(Failure::new(Cause::Failed, why))
}

/// Prints the owner's command. It may be pasted unread, so it names only prefixes whose keys this client may all read.
async fn advise_admission(replicas: &Replicas, identity: &Identity, lacking: &BTreeSet<Bytes>) -> Result<(), Failure> {
    let rights = replicas.known_rights().await.unwrap_or_default();
    let readable = lacking.iter().filter(|prefix| reaches(&rights.read, prefix));
    let mut prefixes: Vec<String> = readable.map(|prefix| typed(OsStr::from_bytes(prefix))).collect();
    if prefixes.is_empty() {
        prefixes.push("PREFIX".to_owned());
    }
    let prefixes = prefixes.join(" --prefix ");
    let sentence = "It gets the secrets of a prefix once the owner has admitted it:";
    next(sentence, format_args!("keyring admit {} --prefix {prefixes} --dir OWNER", identity.keys().fingerprint()))
}

#[cfg(test)]
mod tests;
