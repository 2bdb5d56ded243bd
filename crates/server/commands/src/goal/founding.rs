//! `plan` and `apply` for a cluster that does not exist yet, and for a folder that does not belong to one yet.
//!
//! The plan of a new cluster is its draft, so its digest becomes the cluster's name.

use super::arguments::Source;
use super::file::{Goal, Identity, Restore};
use super::members::check_address;
use super::plan::listed;
use super::signed::{Signatures, SignedFolder};
use super::{Apply, advise_to_apply, offline};
use crate::ceremony::card::Card;
use crate::ceremony::folders::{self, Role};
use crate::ceremony::provenance::Unsigned;
use crate::ceremony::review::Detail;
use crate::ceremony::text::{misuse, refused, say, unusable};
use crate::ceremony::{self, capacity, notes};
use crate::failure::Failure;
use crate::genesis::ceremony::{compose, read_draft, show};
use crate::genesis::signer::Signer;
use crate::join::{self, Join};
use crate::output::typed;
use crate::snapshot::first::First;
use crate::snapshot::kept::KeptState;
use crate::snapshot::restore::{self, Choices};
use crate::vote::Outcome;
use serde_json::{Value, json};
use std::env;
use std::path::Path;
use synod_folders::ClusterFile;
use synod_kernel::Digest;
use synod_kernel::descriptor::{Descriptor, Draft};
use synod_terminal::cleanup::Cleanup;
use synod_terminal::temporary::TemporaryFolder;

pub(super) fn show_plan(goal: &Goal, source: &Source) -> Result<Value, Failure> {
    let Founding { draft, cards, first } = Founding::of(goal, source)?;
    show(&draft, first.as_ref(), &Unsigned::find(None, &draft.descriptor, &cards), Detail::Brief)?;
    let restore = if first.is_some() { ", with its own --restore and --descriptor" } else { "" };
    advise_to_apply(&format!("All operators have to agree. Each runs{restore}:"), &goal.path, &draft.digest())?;
    let names: Vec<_> = draft.descriptor.operators.iter().map(|operator| operator.name.clone()).collect();
    Ok(report(Outcome::Reviewed, goal, &draft, &names))
}

/// Takes the next step of a folder that belongs to no cluster: it signs the draft, or joins.
pub(super) fn enter(goal: &Goal, signed: &SignedFolder, arguments: &Apply) -> Result<Value, Failure> {
    let joining = |file: &Path, name| join::join(&Join::by_plan(file, &arguments.dir, name, arguments.start));
    let record = arguments.expect.and_then(|digest| signed.record(&digest));
    if let Some(record) = &record
        && let Some(content) = record.change()
        && let Ok(found) = offline::change_with(signed, &content)
        && record.is_for(&found.proposed.chain)
        && has_key_in(&found.proposed.successor.draft.descriptor, &arguments.dir)?
    {
        return joining(&found.path, Some(found.proposed.chain.clusters()[0].digest()));
    }
    if let Some(chain) = signed.descriptor_of(goal)? {
        let is_member = Role::Operator.find(&arguments.dir).or(Role::Replica.find(&arguments.dir)).is_some();
        if is_member && !has_key_in(chain.current().contents(), &arguments.dir)? {
            let why = "neither the cluster nor a valid change of this plan has these keys; pull, and if that does not \
                       help, tell the others, because somebody may have exchanged your card";
            return Err(unusable(&arguments.dir, why));
        }
        let last_signed = Role::Operator.find(&arguments.dir).map(|it| notes::signed(&it)).transpose()?.flatten();
        // The digest of a plan vouches for the descriptor from which the plan starts, and so for the cluster's name.
        let vouched = record.filter(|record| record.is_for(&chain)).map(|_| chain.clusters()[0].digest());
        let name = vouched.or(arguments.expect).or(last_signed).ok_or_else(needs_name)?;
        return joining(&signed.descriptor_path(), Some(name)).map_err(in_terms_of_apply);
    }
    let name = match Role::Operator.find(&arguments.dir) {
        Some(operator) => sign(goal, signed, arguments, &operator)?,
        None => arguments.expect.ok_or_else(needs_name)?,
    };
    match collect(goal, signed, &name)? {
        Some(pending) => Ok(pending),
        None => joining(&signed.descriptor_path(), Some(name)),
    }
}

/// Whether a descriptor has one of the keys in `dir`. It does not have that of a client which a vote registers.
fn has_key_in(descriptor: &Descriptor, dir: &Path) -> Result<bool, Failure> {
    let keys = descriptor.keys();
    for role in Role::ALL {
        if let Some(folder) = role.find(dir)
            && keys.contains_key(&folders::public_key(&folder.join(role.key_file()))?)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Moves a client of the old cluster to the restored one.
pub(super) fn move_client(goal: &Goal, signed: &SignedFolder, arguments: &Apply) -> Result<Value, Failure> {
    let name = arguments.expect.ok_or_else(needs_name)?;
    if signed.descriptor_of(goal)?.is_none()
        && let Some(pending) = collect(goal, signed, &name)?
    {
        return Ok(pending);
    }
    join::join(&Join::to_restored(&signed.descriptor_path(), &arguments.dir, name)).map_err(in_terms_of_apply)
}

fn needs_name() -> Failure {
    misuse("ask an operator for the digest of the plan, by telephone or in person, and add --expect DIGEST")
}

/// `join` calls the digest `--name`.
fn in_terms_of_apply(failure: Failure) -> Failure {
    Failure::new(failure.cause(), failure.message().unwrap_or_default().replace("--name", "--expect"))
}

/// Publishes the descriptor if the draft with this digest has all signatures. Otherwise says who is missing, and
/// returns that report.
fn collect(goal: &Goal, signed: &SignedFolder, name: &Digest) -> Result<Option<Value>, Failure> {
    let path = signed.draft_path(name);
    let Some(draft) = stored_draft(&path, name) else {
        let why = "it has no draft and no plan with the digest that --expect names; the operators apply the file \
                   first, and commit this folder";
        return Err(unusable(&signed.0, why));
    };
    let signatures = Signatures::beside(&path, "signature", &draft.descriptor.operators, name)?;
    if signatures.missing.is_empty() {
        return signed.publish(&join::with_signatures(&path, &signatures.files)?).map(|()| None);
    }
    say(format_args!("The draft still needs the signatures of these operators: {}.", listed(&signatures.missing)))?;
    let sentence = format!(
        "Commit {}, and compare the digest with them outside git. When all have signed, everybody runs:",
        typed(&signed.0)
    );
    advise_to_apply(&sentence, &goal.path, name)?;
    Ok(Some(report(Outcome::Pending, goal, &draft, &signatures.missing)))
}

fn stored_draft(path: &Path, name: &Digest) -> Option<Draft> {
    read_draft(path).ok().map(|(draft, _)| draft).filter(|draft| draft.digest() == *name)
}

/// Signs the draft of the file, unless this operator has done so. Returns its digest.
fn sign(goal: &Goal, signed: &SignedFolder, arguments: &Apply, operator: &Path) -> Result<Digest, Failure> {
    let Apply { source, expect, unsigned: excused, .. } = arguments;
    let last = notes::signed(operator)?.filter(|last| expect.is_none_or(|expected| expected == *last));
    // To make the first state again would take as long as the first time.
    let keeps_state = goal.restore.is_some() && (expect.is_some() || source.restore.is_none());
    if keeps_state && let Some(draft) = last.and_then(|name| stored_draft(&signed.draft_path(&name), &name)) {
        write_signature(signed, &Signer::of(operator, &goal.path, &draft)?, &draft)?;
        return Ok(draft.digest());
    }

    let Founding { draft, cards, first } = Founding::of(goal, source)?;
    let name = draft.digest();
    let signer = Signer::of(operator, &goal.path, &draft)?;
    if last != Some(name) {
        let unsigned = signer.unsigned(&draft, cards.clone());
        show(&draft, first.as_ref(), &unsigned, Detail::Brief)?;
        signer.check(&unsigned, &draft, excused).map_err(|why| unusable(&goal.path, why))?;
        arguments.confirm(&name)?;
    }
    let path = signed.draft_path(&name);
    if stored_draft(&path, &name).is_none() {
        let file = ClusterFile::new(draft.descriptor.clone(), draft.service.clone(), Vec::new());
        signed.write_descriptor(&path, &file.with_cards(Card::attachments(cards.iter())))?;
    }
    let kept = first.as_ref().map(|_| KeptState::new(operator, &name)).transpose()?;
    if let Some((first, kept)) = first.as_ref().zip(kept) {
        first.copy_to(kept.path())?;
        kept.keep();
    }
    write_signature(signed, &signer, &draft)?;
    Ok(name)
}

/// Writes this operator's signature, unless it is there.
fn write_signature(signed: &SignedFolder, signer: &Signer, draft: &Draft) -> Result<(), Failure> {
    let name = draft.digest();
    let path = signed.draft_path(&name);
    if signer.has_signed(&path, &name)? {
        return Ok(());
    }
    signed.clear(&signer.signature_path(&path))?;
    signer.sign(&path, &name)?;
    say("You have signed the draft.")
}

fn report(outcome: Outcome, goal: &Goal, draft: &Draft, missing: &[String]) -> Value {
    json!({
        "outcome": outcome,
        "digest": hex::encode(draft.digest().0),
        "descriptor": ceremony::json::descriptor(draft),
        "missing": missing,
        "disk_bytes": capacity::disk_bytes(draft, goal.clients.iter().map(|client| &client.rights)),
    })
}

/// The draft that a file asks for.
struct Founding {
    draft: Draft,
    /// The cards as their owners have signed them.
    cards: Vec<Card>,
    first: Option<First>,
}

impl Founding {
    fn of(goal: &Goal, source: &Source) -> Result<Self, Failure> {
        let mut cards: Vec<Card> = Vec::new();
        let mut card_of = |identity: &Identity, why: &str| {
            let card = identity.card.clone().ok_or_else(|| goal.error(identity.line, why))?;
            if card.replaces.is_some() {
                return Err(
                    goal.error(identity.line, "this card rotates a key; a new cluster needs one from `synod init`")
                );
            }
            if !cards.contains(&card) {
                cards.push(card.clone());
            }
            Ok(card)
        };
        let no_card = "a new cluster needs a card here. If the cluster exists, give an operator's folder as --dir; a \
                       newcomer waits for an operator's `synod apply`, and adds --expect";
        // One card may stand for an operator and for its replica, so each entry takes only its own part of it.
        let mut parts = Vec::new();
        for operator in &goal.operators {
            parts.push(Card { replica: None, ..card_of(&operator.identity, no_card)? });
        }
        for (_, replica) in goal.replicas() {
            let card = card_of(&replica.identity, no_card)?;
            let on_card = &card.replica.as_ref().expect("the card has a replica").address;
            check_address(goal, &replica.identity, replica.address.as_deref(), on_card)?;
            parts.push(Card { operator: None, client: None, ..card });
        }
        if let Some(stolen) = goal.clients.iter().find(|client| client.theft.is_some()) {
            return Err(goal.error(stolen.identity.line, "a new cluster has no history to undo; remove this client"));
        }
        // The backup may be older than the suspension.
        if let Some(client) = goal.clients.iter().find(|client| client.is_suspended) {
            let why = "this client is suspended, and a new cluster would serve it; remove the client";
            return Err(goal.error(client.identity.line, why));
        }
        let first = first_state(goal, source)?;
        for client in &goal.clients {
            let identity = &client.identity;
            if first.as_ref().is_some_and(|first| first.keeps(identity.fingerprint)) {
                continue;
            }
            let not_kept = "the restore does not keep this client: the backup lacks it, or it was suspended or \
                            removed; remove the entry, or give the card of a new client";
            let card = card_of(identity, if first.is_some() { not_kept } else { no_card })?;
            if first.as_ref().is_some_and(|first| first.check_card(&goal.path, &card).is_err()) {
                return Err(goal.error(identity.line, not_kept));
            }
            parts.push(Card { rights: Some((&client.rights).into()), ..card });
        }
        let draft = compose(parts, &goal.terms, first.as_ref());
        let draft = draft.map_err(|failure| goal.contradiction(failure.message().unwrap_or_default()))?;
        if let Some(first) = &first {
            first.check(&draft)?;
            first.check_names(&draft.descriptor)?;
        }
        Ok(Self { draft, cards, first })
    }
}

/// Restores the backup, with the clients and the rights that the file has.
fn first_state(goal: &Goal, source: &Source) -> Result<Option<First>, Failure> {
    let given = source.restore.as_ref().zip(source.descriptor.as_ref());
    let (Restore { line, time, first_revision }, (backup, descriptor)) = match (goal.restore, given) {
        (Some(restore), Some(given)) => (restore, given),
        (None, None) => return Ok(None),
        (Some(_), None) => {
            return Err(misuse("the file restores a backup; add --restore BACKUP --descriptor OLD"));
        }
        (None, Some(_)) => return Err(misuse("--restore needs a table [restore] with the present time in the file")),
    };
    let wanted = goal.clients.iter().map(|client| (client.identity.fingerprint, client.rights.clone())).collect();
    let folder = TemporaryFolder::new("synod-first-").map_err(|error| refused(&env::temp_dir(), &error))?;
    let _cleanup = Cleanup::on_signal(folder.path())?;
    let path = folder.path().join("first.state");
    if !restore::make_at(time, backup, descriptor, &Choices::of_file(wanted, first_revision), &path)? {
        let why = "this time is more than a day from now, or too near to that of the backup; write the present time, \
                   and check this machine's clock";
        return Err(goal.error(line, why));
    }
    // The file stays open, so it outlasts its folder.
    First::read(&path).map(Some)
}
