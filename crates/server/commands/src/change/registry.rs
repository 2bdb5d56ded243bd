//! Fixes in a change which clients outlast it, if somebody leaves or joint governance begins.
//!
//! Revoking clients one by one would lose the race against an administrator that registers further ones.

use crate::ceremony::retention::{self, Choice};
use crate::ceremony::text::misuse;
use crate::ceremony::{connection, review};
use crate::failure::Failure;
use crate::reporting::warn;
use crate::vote;
use std::time::Duration;
use synod_client::Client;
use synod_folders::ClientFolder;
use synod_governance::{self as governance, Item, Registration};
use synod_kernel::descriptor::{Descriptor, Grant, Registry, Rights};
use synod_state::map::MerkleMap;

/// How long to wait for a page of the list of clients.
const PATIENCE: Duration = Duration::from_secs(15);

/// Whether a change has to name the clients that stay, for its own sake or for that of these options.
pub(super) fn is_needed(before: &Descriptor, after: &Descriptor, Choice { keep, remove }: Choice<'_>) -> bool {
    let is_registered = |name: &String| before.clients.iter().all(|client| client.name != *name);
    needs_registry(before, after) || !keep.is_empty() || remove.iter().any(is_registered)
}

/// Whether a change has to name the clients that stay.
pub(crate) fn needs_registry(before: &Descriptor, after: &Descriptor) -> bool {
    let has_administrators = !before.administrators().is_empty();
    is_adopted(before, after)
        || (before.is_joint() && !after.is_joint())
        || (has_administrators && after.dismisses_somebody_of(before))
}

/// Whether the change ends the power of each operator to decide alone.
fn is_adopted(before: &Descriptor, after: &Descriptor) -> bool {
    after.is_joint() && (!before.is_joint() || before.votes_needed() == 1 && after.votes_needed() > 1)
}

/// Refuses to lift a suspension in passing. The client may be a thief's, or the victim of the operator that leaves.
pub(super) async fn check_suspensions(
    folder: &ClientFolder,
    after: &Descriptor,
    served: &[Registration],
    choice: Choice<'_>,
) -> Result<(), Failure> {
    if !folder.cluster().contents().is_joint() {
        return Ok(());
    }
    for item in vote::agenda(&connection::connect(folder, PATIENCE).await?).await? {
        let Item::Suspended { client, by } = item else { continue };
        if !upholds_suspension(after, &by) && !served.iter().any(|it| it.entry() == client && choice.names(it)) {
            let name = retention::as_argument(&client);
            return Err(misuse(format_args!(
                "{by} has suspended {name}, and this change ends that suspension; add --keep {name} to give the client \
                 its rights back, or --remove-client {name}"
            )));
        }
    }
    Ok(())
}

/// Names the clients that a change lets in again, because they may have been suspended after its proposal. The change
/// goes on, or an operator could hold off its own removal by a suspension.
pub(super) async fn warn_of_ended_suspensions(client: &Client, after: &Descriptor) -> Result<(), Failure> {
    if !vote::is_voter(client, client.cluster().contents()) {
        return Ok(());
    }
    for item in vote::agenda(client).await? {
        let Item::Suspended { client, by } = item else { continue };
        if !upholds_suspension(after, &by) && after.grants().iter().any(|grant| grant.client == client) {
            let name = retention::as_argument(&client);
            warn(format_args!("{by} has suspended {name}, and the switch ENDS THAT SUSPENSION."))?;
        }
    }
    Ok(())
}

fn upholds_suspension(after: &Descriptor, by: &str) -> bool {
    after.is_joint() && after.operators.iter().any(|operator| operator.name == by)
}

/// All clients that the cluster serves; none if the client of this folder may not list them.
pub(super) async fn served(folder: &ClientFolder) -> Result<Option<Vec<Registration>>, Failure> {
    if folder.cluster().contents().administrators().is_empty() {
        return Ok(Some(governance::clients(folder.cluster(), &MerkleMap::new())));
    }
    listed_to(&connection::connect(folder, PATIENCE).await?).await
}

/// All clients that a cluster with administrators serves; none if this client may not list them.
pub(super) async fn listed_to(client: &Client) -> Result<Option<Vec<Registration>>, Failure> {
    let clients = connection::clients(client).await?;
    Ok(clients.iter().any(|it| it.client == client.identity() && it.rights.administer).then_some(clients))
}

/// Writes the clients that stay into a successor.
pub(super) fn choose(
    before: &Descriptor,
    after: &mut Descriptor,
    served: Vec<Registration>,
    choice: Choice<'_>,
) -> Result<(), Failure> {
    let was_voted_on = takes_votes(before);
    let is_adopted = is_adopted(before, after);
    let is_trusted = |client: &Registration| match client.by {
        _ if has_no_place(client, before, after) => false,
        _ if was_voted_on => true,
        // The rights of an administrator come with its office.
        None => !client.rights.administer && !after.administrators().contains(&client.client),
        Some(by) => !is_adopted && [before, &*after].iter().all(|it| it.administrators().contains(&by)),
    };
    let (kept, _) = choice.divide(served, is_trusted)?;
    if let Some(Registration { name, .. }) = kept.iter().find(|client| has_no_place(client, before, after)) {
        return Err(misuse(format_args!("{name} cannot be kept: it leaves, or a member gets its name or its keys")));
    }
    let is_joint = after.is_joint();
    let grant = |client: Registration| Grant { client: client.entry(), rights: carried_over(client.rights, after) };
    let has_office = |it: &Registration| after.administrators().contains(&it.client);
    let kept = kept.into_iter().filter(|it| !has_office(it) || is_joint && !review::rights(&it.rights).is_empty());
    let registry = Some(Registry { grants: kept.map(grant).collect() });
    after.governance.as_mut().expect("a successor has it").rules.get_or_insert_default().registry = registry;
    Ok(())
}

/// Whether no operator alone can decide about a client.
pub(super) fn takes_votes(descriptor: &Descriptor) -> bool {
    descriptor.is_joint() && descriptor.votes_needed() > 1
}

/// The rights of a client that stays, as the registry of a successor has them.
pub(super) fn carried_over(rights: Rights, after: &Descriptor) -> Rights {
    let is_joint = after.is_joint();
    Rights { administer: false, users: rights.users && is_joint, snapshots: rights.snapshots && is_joint, ..rights }
}

/// Gives some of the clients that stay the right to check logins.
pub(super) fn allow_logins(after: &mut Descriptor, names: &[String]) -> Result<(), Failure> {
    let rules = after.governance.iter_mut().flat_map(|governance| &mut governance.rules);
    let mut grants: Vec<_> = rules.flat_map(|rules| &mut rules.registry).flat_map(|it| &mut it.grants).collect();
    for name in names {
        let grant = grants.iter_mut().find(|grant| retention::has_name(&grant.client, name));
        grant
            .ok_or_else(|| misuse(format_args!("no client that stays is called {name}; name it with --keep, too")))?
            .rights
            .logins = true;
    }
    Ok(())
}

/// Whether a client leaves the descriptor, or stands in the way of somebody who enters it.
fn has_no_place(client: &Registration, before: &Descriptor, after: &Descriptor) -> bool {
    let entry = client.entry();
    let keys = after.keys();
    !after.clients.contains(&entry)
        && (before.clients.contains(&entry)
            || after.clients.iter().any(|listed| listed.name == entry.name)
            || [entry.key, entry.transport_key].iter().any(|key| keys.contains_key(key)))
}

/// Says which of the clients that are served now lose their rights at the switch to a successor with a registry.
pub(super) fn tell_of_losers([before, after]: [&Descriptor; 2], served: Vec<Registration>) -> Result<(), Failure> {
    let is_kept = |client: &Registration| after.grants().iter().any(|grant| grant.client == client.entry());
    let loses = |it: &Registration| !it.is_replica && !is_kept(it) && !review::rights(&it.rights).is_empty();
    // The plan shows those that leave the descriptor.
    let leaves = |it: &Registration| before.clients.contains(&it.entry()) && !after.clients.contains(&it.entry());
    let losers = served.into_iter().filter(|it| loses(it) && !leaves(it));
    let (administrators, others): (Vec<_>, _) = losers.partition(|it| after.administrators().contains(&it.client));
    if after.is_joint() {
        let sentence = "These operators' own clients lose their rights to data at the switch. Give the programs that \
                        use them clients of their own first:";
        retention::tell_of(sentence, &administrators)?;
    }
    let sentence = "These clients ARE REVOKED at the switch, and programs that use them will stop. To keep one, \
                    propose the change with --keep NAME:";
    retention::tell_of(sentence, &others)
}
