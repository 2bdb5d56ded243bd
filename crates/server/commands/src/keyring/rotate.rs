//! `synod keyring admit` and `rotate`: an owner changes the readers, the secrets or the recovery key of its prefixes.

use super::arguments::{Admit, Rotate};
use super::owner::Owner;
use super::shares::{self, Outputs};
use super::values;
use crate::ceremony::text::{misuse, next, say};
use crate::failure::{Cause, Failure};
use crate::output::typed;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;
use synod_etcd::encryption::{Declaration, Fingerprint, MAX_APPOINTMENTS, Succession};
use synod_keyring::RecoveryKey;

pub(super) async fn admit(Admit { readers, prefixes, asker }: &Admit) -> Result<(), Failure> {
    let owner = Owner::connect(asker).await?;
    let owned = owner.owned(prefixes)?;
    let readers = owner.admissible(readers).await?;
    let mut drafts = Vec::new();
    for held in owned {
        let mut draft = owner.draft_after(held, owner.known.memory.own.as_ref()).await?;
        for reader in &readers {
            draft.admit(*reader);
        }
        drafts.push(draft);
    }
    owner.declare_all(drafts).await?;
    let sentence = "A client takes the secrets once it has named its owner:";
    next(sentence, format_args!("keyring trust {} --dir FOLDER", owner.keys().fingerprint()))
}

pub(super) async fn run(arguments: &Rotate) -> Result<(), Failure> {
    let Rotate { prefixes, without, rewrite, old_shares, splitting, asker } = arguments;
    let outputs = Outputs::of(splitting)?;
    let old_key = old_key(old_shares)?;
    let owner = Owner::connect(asker).await?;
    let owned = owner.owned(prefixes)?;
    if without.contains(&owner.keys().fingerprint()) {
        return Err(misuse("an owner cannot shut itself out; run `synod keyring recover` in a new client's folder"));
    }
    let unknown = unknown_among(&owner, &owned, without).await?;
    let own = match &outputs {
        Some(outputs) => {
            // Every earlier copy of the folder has a key that it has kept. So shares are never made of that key.
            let replaced = old_key.as_ref().or(owner.known.memory.kept.as_ref());
            Some(renew_shares(&owner, &owned, outputs, replaced)?)
        }
        None => owner.known.memory.own.clone(),
    };

    let mut drafts = Vec::new();
    for held in &owned {
        let mut draft = owner.draft_after(held, own.as_ref()).await?;
        draft.rotate();
        for reader in held.terms.readers.iter().filter(|reader| without.contains(&reader.keys.fingerprint())) {
            draft.shut_out(&reader.keys);
        }
        drafts.push(draft);
    }
    owner.declare_all(drafts).await?;
    say("\nEach of these prefixes has a new secret, and only the readers above can read what is written from now on.")?;
    if !without.is_empty() {
        say("A client that is shut out can still delete values, until the operators revoke it.")?;
    }
    if outputs.is_some() {
        say("Save a backup now, because the new shares open no earlier one.")?;
    }
    if *rewrite {
        let prefixes = owned.iter().map(|held| held.terms.prefix.clone()).collect();
        values::rewrite_below(&owner.replicas, Some(prefixes), false).await?;
    }
    match unknown {
        None => Ok(()),
        Some(fingerprint) => Err(Failure::new(
            Cause::Failed,
            format_args!(
                "the rotation is done, but {fingerprint} was neither a reader nor a client; if that is a mistyped \
                 fingerprint, the client that you mean still reads"
            ),
        )),
    }
}

fn old_key(paths: &[PathBuf]) -> Result<Option<RecoveryKey>, Failure> {
    let key = shares::read(paths)?.key;
    if key.is_none() && !paths.is_empty() {
        return Err(misuse("--old-shares takes shares of a recovery key, and these are of release 1.1.0"));
    }
    Ok(key)
}

/// A fingerprint that names nobody. One that is no reader any more may have been shut out by an interrupted command.
async fn unknown_among(
    owner: &Owner,
    owned: &[&Declaration],
    fingerprints: &[Fingerprint],
) -> Result<Option<Fingerprint>, Failure> {
    for fingerprint in fingerprints {
        let mut readers = owned.iter().flat_map(|held| &held.terms.readers);
        let is_reader = readers.any(|reader| reader.keys.fingerprint() == *fingerprint);
        if !is_reader && owner.replicas.find(*fingerprint).await?.is_none() {
            return Ok(Some(*fingerprint));
        }
    }
    Ok(None)
}

/// Writes new shares, unless an interrupted command has done so. Returns the succession that has their key.
fn renew_shares(
    owner: &Owner,
    owned: &[&Declaration],
    outputs: &Outputs,
    old_key: Option<&RecoveryKey>,
) -> Result<Succession, Failure> {
    let memory = &owner.known.memory;
    let signer = &**owner.replicas.folder.signer();
    let own = memory.own.as_ref().filter(|own| own.owner() == owner.keys());
    let written_before = |own: &Succession| {
        say("No shares were written, because an earlier command has made the new ones.\n\n")?;
        Ok(own.clone())
    };

    if let Some(old) = old_key {
        let is_replaced = |own: &&Succession| {
            own.recovery_key() != old.public() && own.appointed().any(|(_, key)| key == old.public())
        };
        if let Some(own) = own.filter(is_replaced) {
            return written_before(own);
        }
        let successions = own.into_iter().chain(owned.iter().map(|held| &held.terms.succession));
        let present = successions.filter(|it| it.recovery_key() == old.public()).max_by_key(|it| it.length());
        let present = present.ok_or_else(|| misuse("these are not the present shares of this owner"))?;
        let appoint = |new: &RecoveryKey| {
            present.appoint(owner.keys(), signer, [&old.for_signing(), &new.for_signing()]).ok_or_else(too_long)
        };
        return outputs.write(&owner.file, appoint);
    }

    let has_ended = |held: &&Declaration| owner.rule_in_force(&held.terms.prefix).is_none();
    let is_waiting_for =
        |own: &&Succession| owned.iter().any(|held| held.terms.succession.recovery_key() != own.recovery_key());
    if let Some(own) = own.filter(is_waiting_for) {
        return written_before(own);
    }
    if !owned.iter().all(has_ended) {
        return Err(misuse(
            "the shares that this owner has made cover every rotation, so leave --shares out; to replace them, give \
             them to --old-shares; if they are lost, the operators first have to run `synod keyring remove`",
        ));
    }
    let succession =
        outputs.write(&owner.file, |key| Ok(Succession::found(owner.keys(), signer, &key.for_signing())))?;
    let replaced: String =
        owned.iter().map(|held| format!(" --replace {}", typed(OsStr::from_bytes(&held.terms.prefix)))).collect();
    let sentence = "No earlier shares vouch for the new ones. So each reader refuses to write until it has run:";
    next(sentence, format_args!("keyring trust {}{replaced} --dir FOLDER", owner.keys().fingerprint()))?;
    say("\n")?;
    Ok(succession)
}

/// The failure for a succession that can get no further appointment.
pub(super) fn too_long() -> Failure {
    let why = format_args!(
        "owners and shares can be replaced {} times; have the operators run `synod keyring remove`, and then make new \
         shares with `synod keyring rotate --shares`",
        MAX_APPOINTMENTS - 1
    );
    Failure::new(Cause::Failed, why)
}
