//! `synod keyring add`: a client becomes the owner of new prefixes, or of those of a keyring of release 1.1.0.

use super::arguments::Add;
use super::owner::{NEEDS_RIGHT, Owner, wait_for_all_clients};
use super::replicas::reaches;
use super::shares::{self, Brought, Outputs};
use crate::ceremony::text::{misuse, next, quoted, say, unusable};
use crate::failure::{Cause, Failure};
use crate::output::typed;
use bytes::Bytes;
use std::collections::BTreeSet;
use synod_etcd::encryption::{GenerationId, RuleState, Succession, overlap};
use synod_etcd::{KeyValue, MAX_KEY_BYTES};
use synod_governance::Rights;
use synod_keyring::{Draft, DraftError, Inherited, Memory, RecoveryKey};

pub(super) async fn run(arguments: &Add) -> Result<(), Failure> {
    let outputs = Outputs::of(&arguments.splitting)?;
    let brought = arguments.adopt.as_deref().map(shares::read).transpose()?;
    let owner = Owner::connect(&arguments.asker).await?;
    let adopted = brought.map(|brought| all_inherited(&owner, &brought)).transpose()?;
    let prefixes = prefixes(arguments, adopted.as_ref(), &owner)?;
    let readers = owner.admissible(&arguments.readers).await?;
    let rights = owner.replicas.rights().await;
    check_inherited(&owner.known.memory, &prefixes, adopted.as_ref())?;
    for prefix in &prefixes {
        check(&owner, prefix, &rights, adopted.as_ref()).await?;
    }

    let succession = succession(&owner, outputs.as_ref(), arguments.without_shares)?;
    let mut drafts = Vec::new();
    for prefix in prefixes {
        let mut draft = match owner.known.memory.declaration(&prefix) {
            Some(held) => owner.draft_after(held, Some(&succession)).await?,
            None => Draft::first(prefix.clone(), succession.clone()),
        };
        if let Some(adopted) = &adopted {
            draft.adopt(adopted).map_err(|why| lacks_secret(&prefix, why))?;
        }
        for reader in &readers {
            draft.admit(*reader);
        }
        drafts.push(draft);
    }
    // The command before this one may have been interrupted while it waited.
    let (declared, ()) = tokio::join!(owner.declare_all(drafts), wait_for_all_clients());
    declared?;
    advise(&owner, adopted.is_some())
}

/// The secrets of release 1.1.0 in the folder and in the files.
fn all_inherited(owner: &Owner, brought: &Brought) -> Result<Inherited, Failure> {
    if brought.key.is_some() {
        return Err(misuse("these shares have an owner already; `synod keyring recover` takes its place"));
    }
    let mut inherited = owner.known.memory.inherited.clone();
    inherited.merge(&brought.copied).map_err(misuse)?;
    inherited.merge_recovered(&brought.recovered).map_err(misuse)?;
    Ok(inherited)
}

/// The prefixes that are named, or else all of which a secret is to be adopted.
fn prefixes(arguments: &Add, adopted: Option<&Inherited>, owner: &Owner) -> Result<BTreeSet<Bytes>, Failure> {
    let mut names: Vec<&str> = arguments.prefixes.iter().map(String::as_str).collect();
    if names.is_empty()
        && let Some(adopted) = adopted
    {
        let usable = adopted.by_prefix().filter(|(_, generations)| generations.iter().any(|it| it.has_secret()));
        names.extend(usable.map(|(prefix, _)| prefix));
    }
    if names.is_empty() {
        let why = "this folder has no keyring of release 1.1.0; give --adopt a copy of one, or its shares";
        return Err(unusable(owner.replicas.folder.path(), why));
    }
    Ok(names.into_iter().map(|name| Bytes::copy_from_slice(name.as_bytes())).collect())
}

/// Refuses keys of a keyring of release 1.1.0 without its secrets, because no shares would open their values.
fn check_inherited(memory: &Memory, prefixes: &BTreeSet<Bytes>, adopted: Option<&Inherited>) -> Result<(), Failure> {
    for (inherited, _) in adopted.unwrap_or(&memory.inherited).by_prefix() {
        let inherited = inherited.as_bytes();
        let is_adopted = memory.declaration(inherited).is_some() || adopted.is_some() && prefixes.contains(inherited);
        if !is_adopted && prefixes.iter().any(|prefix| overlap(prefix, inherited)) {
            let why = format_args!(
                "a keyring of release 1.1.0 encrypts the values below {}; name that prefix, and add --adopt",
                quoted(inherited)
            );
            return Err(Failure::new(Cause::Configuration, why));
        }
    }
    Ok(())
}

/// Refuses a prefix that the store would decline, or whose values a new secret would split in two.
async fn check(owner: &Owner, prefix: &Bytes, rights: &Rights, adopted: Option<&Inherited>) -> Result<(), Failure> {
    let refuse = |why: String| Failure::new(Cause::Configuration, format_args!("{}: {why}", quoted(prefix)));
    if prefix.len() > MAX_KEY_BYTES {
        return Err(misuse(DraftError::LongPrefix));
    }
    if !reaches(&rights.write, prefix) {
        return Err(refuse(NEEDS_RIGHT.to_owned()));
    }
    let memory = &owner.known.memory;
    let own = owner.keys().fingerprint();
    for rule in owner.known.rules.iter().filter(|it| it.state != RuleState::Ended && overlap(&it.prefix, prefix)) {
        let encrypted = format!("the values below {} are encrypted already", quoted(&rule.prefix));
        if rule.owner != owner.keys() && owner.known.keyring.writer_of(&rule.prefix).is_ok() {
            return Err(refuse(format!("{encrypted}, and this client has their secret")));
        }
        if rule.owner != owner.keys() {
            return Err(refuse(format!(
                "{encrypted}; their owner {} runs `synod keyring admit {own} --prefix PREFIX`, and this client \
                 `synod keyring trust`",
                rule.owner.fingerprint()
            )));
        }
        if memory.declaration(&rule.prefix).is_none() {
            return Err(refuse(format!("{encrypted}, by this client; `synod keyring trust {own}` brings that back")));
        }
    }
    if let Some(held) = memory.declarations().find(|it| overlap(&it.terms.prefix, prefix) && it.owner() != owner.keys())
    {
        return Err(refuse(format!("this folder has these keys from the owner {}", held.owner().fingerprint())));
    }

    let generations = || adopted.iter().flat_map(|adopted| adopted.generations()).filter(|it| it.prefix == *prefix);
    if generations().any(|generation| !generation.has_secret()) {
        return Err(lacks_secret(prefix, DraftError::LacksSecret));
    }
    let is_new = memory.declaration(prefix).is_none();
    if is_new
        && reaches(&rights.read, prefix)
        && let Some(key) = foreign_value(owner, prefix, adopted).await?
    {
        return Err(refuse(format!(
            "the value of {} is encrypted already, with another secret; give --adopt every keyring that has written \
             here, or its shares, or delete such keys",
            quoted(&key)
        )));
    }
    Ok(())
}

/// A key below a prefix whose value was encrypted with a secret that the owner would not have.
async fn foreign_value(owner: &Owner, prefix: &Bytes, adopted: Option<&Inherited>) -> Result<Option<Bytes>, Failure> {
    let is_adopted = |id| adopted.is_some_and(|adopted| adopted.find(id).is_some());
    let is_foreign = |kv: &KeyValue| {
        let is_other = GenerationId::named_by(&kv.value).is_some_and(|id| !is_adopted(id));
        is_other && owner.known.keyring.lacks_secret_of(&kv.key, &kv.value)
    };
    owner.replicas.first_key_where(prefix, is_foreign).await
}

/// The succession of this owner. Its first prefix founds one, and the shares of its recovery key are written then.
fn succession(owner: &Owner, outputs: Option<&Outputs>, declines_shares: bool) -> Result<Succession, Failure> {
    let memory = &owner.known.memory;
    let found =
        |key: &RecoveryKey| Succession::found(owner.keys(), &**owner.replicas.folder.signer(), &key.for_signing());
    match (memory.succession_of(owner.keys()), outputs) {
        (Some(_), Some(_)) if memory.kept.is_some() => {
            Err(misuse("this owner has declined shares before; `synod keyring rotate --shares` makes them"))
        }
        (Some(existing), Some(_)) => {
            say("No shares were written, because those that this owner has made before cover its new prefixes.\n\n")?;
            Ok(existing.clone())
        }
        (Some(existing), None) => Ok(existing.clone()),
        (None, Some(outputs)) => outputs.write(&owner.file, |key| Ok(found(key))),
        (None, None) if declines_shares => {
            let key = RecoveryKey::generate();
            let succession = found(&key);
            let note = |memory: &mut Memory| {
                memory.own = Some(succession.clone());
                memory.kept = Some(key);
                memory.unsplit = None;
                Ok::<(), Failure>(())
            };
            owner.file.change(note)?;
            say("NO SHARES WERE MADE, so whoever gets this folder can read all later values, until \
                 `synod keyring rotate --shares` makes some.\n\n")?;
            Ok(succession)
        }
        (None, None) => Err(misuse(
            "secrets have to be saved before they are used; add `--shares 3 --threshold 2 --out FOLDER`, or decline \
             that with --without-shares",
        )),
    }
}

fn lacks_secret(prefix: &[u8], why: DraftError) -> Failure {
    Failure::new(Cause::Configuration, format_args!("{}: {why}", quoted(prefix)))
}

fn advise(owner: &Owner, has_adopted: bool) -> Result<(), Failure> {
    let dir = typed(owner.replicas.folder.path());
    let others = if has_adopted { "Folders with the old keyring go on until the first rotation. " } else { "" };
    let sentence = format_args!(
        "The store takes only encrypted values there from now on. {others}Admit each client that needs the secrets, by \
         the fingerprint that `synod keyring show` prints in its folder:"
    );
    next(sentence, format_args!("keyring admit FINGERPRINT --prefix PREFIX --dir {dir}"))?;
    next("That client names its owner:", format_args!("keyring trust {} --dir FOLDER", owner.keys().fingerprint()))?;
    next("To encrypt the values that are there already, run:", format_args!("keyring rewrite --dir {dir}"))
}

#[cfg(test)]
mod tests;
