//! The change that gives a running cluster the members and the terms of its file.
//!
//! Members that stay keep their places, and a new replica takes the number of one that leaves. So the order of the
//! file's entries means nothing, and every operator makes the same successor.

use super::clients::Present;
use super::file::{Goal, Identity, Operator, Replica};
use crate::ceremony::card::{Card, Retired};
use crate::ceremony::members::{Member, Members};
use crate::ceremony::text::label;
use crate::change::{self, Proposed};
use crate::failure::Failure;
use synod_etcd::encryption::Fingerprint;
use synod_kernel::ClientId;
use synod_kernel::change::Chain;
use synod_kernel::descriptor::{Descriptor, Grant, OperatorEntry, Registry};
use synod_stores::name::StoreName;

/// None if the cluster has these members and terms already. `grants` has the clients as the votes leave them.
pub(super) fn change(
    goal: &Goal,
    chain: &Chain,
    present: &Present,
    grants: &[Grant],
) -> Result<Option<Proposed>, Failure> {
    let cluster = chain.current();
    let before = cluster.contents();
    if let Some(edition) =
        before.edition().filter(|edition| goal.terms.safeguards.edition.is_some_and(|it| it < *edition))
    {
        let line = goal.line_of_term("edition").unwrap_or(1);
        return Err(goal.error(line, format_args!("the cluster has the edition {edition}, and cannot go back")));
    }
    let mut members = Members::of(before);
    let mut cards = Vec::new();
    place_operators(goal, &mut members, &mut cards)?;
    place_replicas(goal, &mut members, &mut cards)?;
    let mut terms = goal.terms.clone();
    // The name of a service leaves the default quota out. To name that quota would give the service another name.
    let quota = StoreName::parse(cluster.service()).and_then(StoreName::quota);
    terms.quota.take_if(|wanted| Some(*wanted) == quota);
    let successor = change::successor_with(cluster, members, &terms, &cards);
    let mut successor = successor.map_err(|failure| goal.contradiction(failure.message().unwrap_or_default()))?;
    let after = &mut successor.draft.descriptor;
    if change::needs_registry(before, after) {
        check_survivors(goal, [before, after], present, grants)?;
        let rules = after.governance.as_mut().and_then(|governance| governance.rules.as_mut());
        rules.expect("joint governance has rules").registry = Some(Registry { grants: grants.to_vec() });
    }
    let proposed = Proposed { chain: chain.clone(), successor, cards };
    let is_empty = proposed.plan().map_err(|why| goal.contradiction(&why))?.is_empty();
    Ok((!is_empty).then_some(proposed))
}

/// The card of keys that are new to the cluster. It is added to those that prove the change.
fn new_card<'a>(goal: &Goal, identity: &'a Identity, cards: &mut Vec<Card>) -> Result<&'a Card, Failure> {
    let why = "the cluster has no member with this fingerprint in this place. New keys need a card, and keys that have \
               left cannot come back";
    let card = identity.card.as_ref().ok_or_else(|| goal.error(identity.line, why))?;
    if !cards.contains(card) {
        cards.push(card.clone());
    }
    Ok(card)
}

fn place_operators(goal: &Goal, members: &mut Members, cards: &mut Vec<Card>) -> Result<(), Failure> {
    for old in members.operators.clone() {
        let wanted = goal.operators.iter().find(|operator| operator.name == old.name);
        match wanted.map(|operator| &operator.identity) {
            Some(identity) if identity.fingerprint == Fingerprint::of(&[old.key]) => {}
            Some(identity) if identity.card.as_ref().is_some_and(|card| card.replaces == Some(Retired(old.key))) => {
                let key = new_card(goal, identity, cards)?.operator.expect("the card has an operator").key;
                members.operators.iter_mut().find(|operator| **operator == old).expect("it is a member").key = key;
            }
            Some(_) | None => dismiss(members, &old),
        }
    }
    for Operator { name, identity, .. } in &goal.operators {
        if members.operators.iter().any(|operator| operator.name == *name) {
            continue;
        }
        let card = new_card(goal, identity, cards)?;
        if card.replaces.is_some() {
            return Err(goal.error(identity.line, "this card rotates a key that the cluster does not have"));
        }
        members
            .admit_operator(card)
            .map_err(|failure| goal.error(identity.line, failure.message().unwrap_or_default()))?;
    }
    Ok(())
}

/// Removes an operator and its administrator.
fn dismiss(members: &mut Members, operator: &OperatorEntry) {
    let Members { operators, clients, administrators, .. } = members;
    operators.retain(|other| other != operator);
    clients.retain(|client| client.name != operator.name);
    administrators.retain(|key| clients.iter().any(|client| ClientId::new(client.key) == *key));
}

fn place_replicas(goal: &Goal, members: &mut Members, cards: &mut Vec<Card>) -> Result<(), Failure> {
    let old = std::mem::take(&mut members.replicas);
    let mut places: Vec<Option<Member>> = vec![None; old.len()];
    let mut new = Vec::new();
    for (operator, Replica { identity, address }) in goal.replicas() {
        let is_same = |member: &Member| {
            let fingerprint = Fingerprint::of(&[member.entry.voting_key, member.entry.transport_key]);
            fingerprint == identity.fingerprint && member.operator.name == operator.name
        };
        if let Some(position) = old.iter().position(is_same) {
            let mut member = old[position].clone();
            member.operator =
                members.operators.iter().find(|it| it.name == operator.name).expect("it was placed").clone();
            member.entry.address = address.clone().unwrap_or(member.entry.address);
            places[position] = Some(member);
            continue;
        }
        let card = new_card(goal, identity, cards)?;
        let member = members.member(card)?;
        check_address(goal, identity, address.as_deref(), &member.entry.address)?;
        new.push(member);
    }
    let mut newcomers = Vec::new();
    for member in new {
        // A replica that is rotated or reinstalled at its address keeps its number.
        match old.iter().position(|old| old.entry.address == member.entry.address) {
            Some(position) if places[position].is_none() => places[position] = Some(member),
            Some(_) | None => newcomers.push(member),
        }
    }
    let mut newcomers = newcomers.into_iter();
    members.replicas = places.into_iter().filter_map(|place| place.or_else(|| newcomers.next())).collect();
    members.replicas.extend(newcomers);
    Ok(())
}

/// Refuses another address for a new replica than the one that its owner has signed.
pub(super) fn check_address(
    goal: &Goal,
    identity: &Identity,
    given: Option<&str>,
    on_card: &str,
) -> Result<(), Failure> {
    if given.is_none_or(|given| given == on_card) {
        return Ok(());
    }
    Err(goal.error(identity.line, format_args!("the card of this new replica has the address {}", label(on_card))))
}

/// Refuses a change that would keep the administrator of an operator who leaves, or end a suspension.
fn check_survivors(
    goal: &Goal,
    [before, after]: [&Descriptor; 2],
    present: &Present,
    grants: &[Grant],
) -> Result<(), Failure> {
    let line_of = |name: &str| goal.clients.iter().find(|it| it.name == name).map_or(1, |it| it.identity.line);
    for Grant { client, .. } in grants {
        if before.clients.contains(client) && !after.clients.contains(client) {
            return Err(goal.error(line_of(&client.name), "this client leaves with its operator; remove its entry"));
        }
    }
    for (client, by) in present.suspensions() {
        if grants.iter().any(|grant| grant.client == *client) && after.operators.iter().all(|it| it.name != by) {
            let why = format_args!(
                "{by} has suspended this client, and the suspension would end when {by} leaves; remove this entry, or \
                 first vote for `synod client resume`"
            );
            return Err(goal.error(line_of(&client.name), why));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests;
