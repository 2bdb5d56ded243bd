//! `synod keyring recover`: whoever has enough shares becomes the owner of their prefixes.

use super::arguments::Recover;
use super::owner::{Owner, wait_for_all_clients};
use super::replicas::Replicas;
use super::rotate::too_long;
use super::shares::{self, Brought};
use super::show::is_reader;
use super::{HOW_TO_ADOPT, listed};
use crate::ceremony::consent::confirm;
use crate::ceremony::text::{misuse, next, quoted, say, unusable};
use crate::failure::{Cause, Failure};
use crate::output::typed;
use crate::reporting::{Reporting, warn};
use crate::session::{block_on, untold};
use crate::snapshot::summary::counted;
use std::collections::BTreeSet;
use std::path::Path;
use synod_etcd::encryption::{ClientKeys, Declaration, Rule, RuleState, Succession};
use synod_keyring::{Draft, Identity, KeyringFile, Memory, RecoveryKey};

pub(super) fn run(arguments: &Recover) -> Result<(), Failure> {
    let dir = arguments.asker.folder.path()?;
    let brought = shares::read(&arguments.shares)?;
    match &brought.key {
        Some(key) => block_on(take_over(arguments, &dir, key)),
        None => inherit(&dir, &brought),
    }
}

/// The rules that name this recovery key.
fn opened_by<'r>(rules: &'r [Rule], key: &RecoveryKey) -> impl Iterator<Item = &'r Rule> + use<'r> {
    let public = key.public();
    rules.iter().filter(move |rule| rule.recovery_key == public)
}

/// The valid declarations that a recovery key belongs to: those of the named prefixes, or else all that this client may
/// see.
pub(super) async fn declarations_of(
    replicas: &Replicas,
    rules: &[Rule],
    key: &RecoveryKey,
    named: &[String],
) -> Result<Vec<Declaration>, Failure> {
    let public = key.public();
    let is_wanted = |rule: &&Rule| named.is_empty() || named.iter().any(|prefix| *prefix == rule.prefix);
    let mut declarations = Vec::new();
    for rule in opened_by(rules, key).filter(is_wanted) {
        match synod_keyring::fetch(replicas, &rule.prefix).await.map_err(untold)? {
            Some((_, found)) if found.is_valid() && found.terms.succession.recovery_key() == public => {
                declarations.push(found);
            }
            Some(_) | None => {
                warn(format_args!("{} is LEFT OUT, because this client has no right to it.\n", quoted(&rule.prefix)))?;
            }
        }
    }
    let opened = listed(opened_by(rules, key).map(|rule| &rule.prefix));
    if !opened.is_empty() && !opened_by(rules, key).any(|rule| is_wanted(&rule)) {
        return Err(Failure::new(Cause::Failed, format_args!("these shares open no such prefix, but only {opened}")));
    }
    if declarations.is_empty() {
        let why = "these shares open no such prefix of this store; they may have been replaced, or the store may come \
                   from a backup that is older than they are";
        return Err(Failure::new(Cause::Failed, why));
    }
    Ok(declarations)
}

async fn take_over(arguments: &Recover, dir: &Path, key: &RecoveryKey) -> Result<(), Failure> {
    let memory = KeyringFile::in_folder(dir).read_whatever_is_there()?;
    let owner = Owner::connect_with(&arguments.asker, memory).await?;
    let mut found = declarations_of(&owner.replicas, &owner.known.rules, key, &arguments.prefixes).await?;
    if arguments.prefixes.is_empty() {
        // The operators may have ended a rule because a stolen owner had declared somebody else's prefix.
        for ended in found.extract_if(.., |it| owner.rule_in_force(&it.terms.prefix).is_none()) {
            warn(format_args!("The rule for {} has ended, so it takes --prefix.\n", quoted(&ended.terms.prefix)))?;
        }
    }
    // After a restore, this folder may know later secrets and owners than the store does.
    for declaration in &mut found {
        let held = owner.known.memory.declaration(&declaration.terms.prefix);
        let is_later =
            |held: &&Declaration| held.outranks(declaration) && held.terms.succession.recovery_key() == key.public();
        if let Some(held) = held.filter(is_later) {
            declaration.clone_from(held);
        }
    }
    let is_done =
        |it: &Declaration| it.owner() == owner.keys() && owner.known.memory.declaration(&it.terms.prefix) == Some(it);
    let (done, wanted): (Vec<Declaration>, Vec<Declaration>) = found.into_iter().partition(is_done);
    if wanted.is_empty() {
        // The command before this one may have been interrupted while it waited.
        wait_for_all_clients().await;
        expect_no_other_owner(&owner, &done).await?;
        return say_that_nothing_changes(&done);
    }

    let readers = owner.admissible(&arguments.readers).await?;
    if readers.is_empty() && !arguments.without_readers {
        expect_no_writers(&owner, &wanted)?;
    }
    if arguments.prefixes.is_empty() {
        expect_earlier_readers(&readers, &[&done[..], &wanted].concat())?;
    }
    if !arguments.accept_losses {
        for earlier in &wanted {
            expect_all_secrets(&owner.identity, earlier, key)?;
        }
    }
    // The prefixes of one owner may belong to different tenants.
    let is_named = !arguments.prefixes.is_empty();
    let gets = |reader: &ClientKeys, declaration: &Declaration| is_named || is_reader(declaration, *reader);
    let may_mix_tenants = if is_named {
        let has_newcomer = wanted.iter().any(|it| readers.iter().any(|reader| !is_reader(it, *reader)));
        wanted.len() > 1 && readers.len() > 1 && has_newcomer
    } else {
        // A stolen owner may have admitted a reader to further prefixes.
        done.len() + wanted.len() > 1 && !readers.is_empty()
    };
    if may_mix_tenants {
        confirm_readers(&owner, &readers, &wanted, gets)?;
    }
    let succession = appoint(&owner, &wanted, key)?;
    let mut drafts = Vec::new();
    for earlier in &wanted {
        let mut draft = Draft::recovered(earlier, key, &owner.identity, succession.clone());
        for reader in readers.iter().filter(|reader| gets(reader, earlier)) {
            draft.admit(*reader);
        }
        drafts.push(draft);
    }
    owner.declare_all(drafts).await?;
    let recovered = [done, wanted].concat();
    expect_no_other_owner(&owner, &recovered).await?;
    let is_left = |rule: &&Rule| {
        let is_recovered = recovered.iter().any(|it| it.terms.prefix == rule.prefix);
        !is_recovered && rule.state != RuleState::Ended && rule.owner != owner.keys()
    };
    let left = listed(opened_by(&owner.known.rules, key).filter(is_left).map(|rule| &rule.prefix));
    let about_shares = if left.is_empty() {
        "The shares stay valid, so delete their copies on this machine.".to_owned()
    } else {
        format!("THE EARLIER OWNER STILL HAS {left}, so run this command for that, too.")
    };
    let sentence = format_args!(
        "This client owns these prefixes now, and each has a new secret. No gateway starts with its folder. \
         {about_shares} Folders that trusted the earlier owner follow by themselves, once you admit them:"
    );
    next(sentence, format_args!("keyring admit FINGERPRINT --prefix PREFIX --dir {}", typed(dir)))
}

/// Refuses a client that is to stay a reader, and is none.
fn expect_earlier_readers(readers: &[ClientKeys], declarations: &[Declaration]) -> Result<(), Failure> {
    let is_new = |reader: &&ClientKeys| !declarations.iter().any(|declaration| is_reader(declaration, **reader));
    let Some(reader) = readers.iter().find(is_new) else { return Ok(()) };
    Err(misuse(format_args!(
        "{} is no reader of these prefixes; leave it out, and admit it afterwards with `synod keyring admit`",
        reader.fingerprint()
    )))
}

/// Shows which new secrets each reader would get and who would get none, and asks.
fn confirm_readers(
    owner: &Owner,
    readers: &[ClientKeys],
    declarations: &[Declaration],
    gets: impl Fn(&ClientKeys, &Declaration) -> bool,
) -> Result<(), Failure> {
    for reader in readers {
        let own = declarations.iter().filter(|declaration| gets(reader, declaration));
        let prefixes = listed(own.map(|declaration| &declaration.terms.prefix));
        if !prefixes.is_empty() {
            say(format_args!("{} would read {prefixes}.", reader.fingerprint()))?;
        }
    }
    let earlier = declarations.iter().flat_map(|declaration| &declaration.terms.readers);
    let others = earlier.filter(|it| it.keys != owner.keys() && !readers.contains(&it.keys));
    let others: BTreeSet<String> = others.map(|it| it.keys.fingerprint().to_string()).collect();
    if !others.is_empty() {
        say(format_args!("These clients would be shut out: {}.", Vec::from_iter(others).join(", ")))?;
    }
    let remedy = "run the command for each tenant, and name its prefixes with --prefix and its readers with --reader";
    confirm("Is each of these prefixes meant for its reader?", &Reporting { json: false }, remedy)
}

/// Refuses to drop secrets that a stolen owner has kept from the shares, because its readers may still have them.
fn expect_all_secrets(heir: &Identity, earlier: &Declaration, key: &RecoveryKey) -> Result<(), Failure> {
    let recovered = Draft::recovered(earlier, key, heir, earlier.terms.succession.clone()).secret_count();
    let spoilt = earlier.terms.generations.len().saturating_sub(recovered);
    if spoilt == 0 {
        return Ok(());
    }
    let why = format_args!(
        "the earlier owner has kept {} of {} from the shares; run this command in the folder of a reader first, which \
         has them, or give up their values with --accept-losses",
        counted(spoilt as u64, "secret", "secrets"),
        quoted(&earlier.terms.prefix)
    );
    Err(Failure::new(Cause::Failed, why))
}

/// Checks that the earlier owner has kept no part of these prefixes. It can declare one until it is replaced there.
async fn expect_no_other_owner(owner: &Owner, recovered: &[Declaration]) -> Result<(), Failure> {
    let rules = synod_keyring::rules(&owner.replicas).await.map_err(untold)?;
    let is_inside = |rule: &&Rule| recovered.iter().any(|it| rule.prefix.starts_with(&it.terms.prefix));
    let is_foreign = |rule: &&Rule| rule.state != RuleState::Ended && rule.owner != owner.keys();
    let foreign = listed(rules.iter().filter(is_inside).filter(is_foreign).map(|rule| &rule.prefix));
    if foreign.is_empty() {
        return Ok(());
    }
    let why = format_args!(
        "ANOTHER CLIENT STILL OWNS {foreign}; have the operators suspend the earlier owner, and run this command again \
         without --prefix; what is left then takes their vote for `synod keyring remove`"
    );
    Err(Failure::new(Cause::Failed, why))
}

fn say_that_nothing_changes(done: &[Declaration]) -> Result<(), Failure> {
    if done.is_empty() {
        return Err(Failure::new(Cause::Failed, "nothing was recovered"));
    }
    say(format_args!(
        "These shares belong to {}. NOTHING WAS CHANGED, because this client is their owner already. If this folder \
         was stolen, run the command in the folder of a new client.",
        listed(done.iter().map(|declaration| &declaration.terms.prefix))
    ))
}

/// Refuses to shut clients out by accident.
fn expect_no_writers(owner: &Owner, wanted: &[Declaration]) -> Result<(), Failure> {
    let is_open = |it: &&Declaration| owner.rule(&it.terms.prefix).is_some_and(|rule| rule.state == RuleState::Open);
    let readers = wanted.iter().filter(is_open).flat_map(|declaration| &declaration.terms.readers);
    let others: BTreeSet<String> =
        readers.filter(|it| it.keys != owner.keys()).map(|it| it.keys.fingerprint().to_string()).collect();
    if others.is_empty() {
        return Ok(());
    }
    Err(misuse(format_args!(
        "this would shut out the owner and all readers, which are {}; name each client that is to stay with --reader, \
         or add --without-readers; to try the shares, run `synod keyring check --shares`",
        Vec::from_iter(others).join(", ")
    )))
}

/// The succession that names this client. It is noted before any declaration has it, so that an interrupted command
/// goes on with the same one.
fn appoint(owner: &Owner, wanted: &[Declaration], key: &RecoveryKey) -> Result<Succession, Failure> {
    let memory = &owner.known.memory;
    let known = memory.own.iter().chain(memory.declarations().chain(wanted).map(|it| &it.terms.succession));
    let longest = known.filter(|it| it.recovery_key() == key.public()).max_by_key(|it| it.length());
    let longest = longest.expect("a declaration is wanted");
    if longest.owner() == owner.keys() && wanted.iter().all(|it| it.terms.succession.length() < longest.length()) {
        return Ok(longest.clone());
    }
    let key = key.for_signing();
    let succession =
        longest.appoint(owner.keys(), &**owner.replicas.folder.signer(), [&key, &key]).ok_or_else(too_long)?;
    let note = |memory: &mut Memory| {
        memory.own = Some(succession.clone());
        Ok::<(), Failure>(())
    };
    owner.file.change(note)?;
    Ok(succession)
}

/// Gives a folder the secrets that shares or copies of release 1.1.0 have. That needs no cluster.
fn inherit(dir: &Path, Brought { recovered, copied, .. }: &Brought) -> Result<(), Failure> {
    let mut brought = copied.clone();
    brought.merge(recovered).map_err(misuse)?;
    if brought.generations().is_empty() {
        return Err(misuse("this keyring has an owner, so a copy of it gives no secret; run `synod keyring trust`"));
    }
    let file = KeyringFile::in_folder(dir);
    let merge = |memory: &mut Memory| {
        memory.inherited.merge(copied).map_err(|why| unusable(dir, why))?;
        memory.inherited.merge_recovered(recovered).map_err(|why| unusable(dir, why))
    };
    file.change(merge)?;
    let memory = file.read()?;
    let prefixes: Vec<&str> = brought.by_prefix().map(|(prefix, _)| prefix).collect();
    let secrets = counted(brought.generations().len() as u64, "secret", "secrets");
    say(format_args!("The folder has these {secrets} of release 1.1.0 for {}. {HOW_TO_ADOPT}", listed(&prefixes)))?;

    let own = memory.inherited.generations().iter().filter(|it| prefixes.contains(&&*it.prefix));
    let lacking = own.filter(|generation| brought.find(generation.id()).is_none());
    let lacking: Vec<String> =
        lacking.map(|it| format!("generation {} of {}", it.number, quoted(it.prefix.as_bytes()))).collect();
    if !lacking.is_empty() {
        let why =
            format!("these files are OUTDATED: they lack {}, which this folder has and keeps", lacking.join(", "));
        return Err(Failure::new(Cause::Failed, why));
    }
    let sentence = "They lack every prefix that was added after they were made. Look for such values with:";
    next(sentence, format_args!("keyring check --all-keys --dir {}", typed(dir)))
}

#[cfg(test)]
mod tests;
