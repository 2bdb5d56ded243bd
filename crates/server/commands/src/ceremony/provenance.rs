//! Finds the entries of a draft or a change that stand in somebody's name without that party's signature.
//!
//! Whoever assembles the file can write any name beside any key. A signed card proves more. For an operator that the
//! cluster knows, it proves that the entry is that operator's. For a newcomer, it proves that all entries belong to the
//! holder of one operator's key, so that one fingerprint is enough to compare.

use super::card::{Card, Retired, check_addresses};
use super::members::{Member, Members};
use super::text::{label, parse_name};
use std::collections::BTreeMap;
use synod_kernel::ClientId;
use synod_kernel::descriptor::{ClientEntry, Descriptor, Grant, Rights};

/// For each name, the new entries that its owner has not signed, in words.
#[derive(Debug, Default)]
pub(crate) struct Unsigned(BTreeMap<String, Vec<String>>);

impl Unsigned {
    /// Compares a checked descriptor with the one before it, if there is one, and with checked cards.
    pub(crate) fn find(before: Option<&Descriptor>, after: &Descriptor, cards: &[Card]) -> Self {
        let old = before.map(Members::of).unwrap_or_default();
        let new = Members::of(after);
        let mut unsigned = Self::default();
        let mut require = |name: &str, what: String, proves: &dyn Fn(&Card) -> bool| {
            if !cards.iter().any(|card| card.name == name && proves(card)) {
                unsigned.0.entry(name.to_owned()).or_default().push(what);
            }
        };
        // The key that the cluster has known under a name counts, and never one that the file brings along.
        let key_of =
            |name: &str| old.operators.iter().chain(&new.operators).find(|it| it.name == name).map(|it| it.key);
        let is_owners = |card: &Card| key_of(&card.name).is_some_and(|key| card.is_signed_by(&key));
        for operator in new.operators.iter().filter(|operator| !old.operators.contains(operator)) {
            let has_key = |card: &Card| card.operator.is_some_and(|it| it.key == operator.key);
            require(&operator.name, "the operator's key".to_owned(), &|card| has_key(card) && is_owners(card));
        }
        for (position, member) in new.replicas.iter().enumerate() {
            if !old.replicas.iter().any(|other| identity(other) == identity(member)) {
                let proves = |card: &Card| {
                    has_replica(card, member) && (is_owners(card) || is_rotation(card, member, [&old, &new], cards))
                };
                require(&member.operator.name, format!("replica {position}"), &proves);
            }
        }
        let is_administrator = |members: &Members, client: &ClientEntry| {
            members.clients.contains(client) && members.administrators.contains(&ClientId::new(client.key))
        };
        for client in &new.clients {
            let is_promoted = is_administrator(&new, client) && !is_administrator(&old, client);
            if !old.clients.contains(client) || is_promoted && key_of(&client.name).is_some() {
                let signer = key_of(&client.name).unwrap_or(client.key);
                require(&client.name, "the client".to_owned(), &|it| {
                    has_client(it, client) && it.is_signed_by(&signer)
                });
            }
        }
        let first_grants = if before.is_none() { after.grants() } else { &[] };
        for Grant { client, rights } in first_grants {
            // A client's card that names no rights leaves them to the operators, as it does in a running cluster.
            let asks = |card: &Card| match &card.rights {
                Some(asked) => Rights::from(asked.clone()) == *rights,
                None => card.operator.is_none(),
            };
            let proves = |card: &Card| has_client(card, client) && asks(card) && card.is_signed_by(&client.key);
            require(&client.name, "the client with its rights".to_owned(), &proves);
        }
        unsigned
    }

    /// One warning for each name.
    pub(crate) fn warnings(&self) -> impl Iterator<Item = String> {
        self.0.iter().map(|(name, entries)| {
            let name = label(name);
            let entries = entries.join(", ");
            format!(
                "{name} has NOT SIGNED for these entries: {entries}. Their card has no signatures or \
                 lacks `synod endorse`, or somebody else has made it. Compare each fingerprint and address with {name}."
            )
        })
    }

    /// Refuses the unsigned entries of the `guarded` names, except of the names that the operator has `excused`.
    pub(crate) fn check(&self, guarded: impl Fn(&str) -> bool, excused: &[String]) -> Result<(), String> {
        let Some(name) = self.0.keys().find(|name| guarded(name) && !excused.contains(name)) else { return Ok(()) };
        let name = label(name);
        Err(format!(
            "it has entries in the name of {name} that {name} has not signed; have their card endorsed, or else \
             compare their fingerprints with {name} and add --unsigned {name}"
        ))
    }
}

/// Refuses new names and addresses that no card could have, because they could imitate the words of a review or
/// another operator's name.
pub(crate) fn check_texts(before: Option<&Descriptor>, after: &Descriptor) -> Result<(), String> {
    let old = before.map(Members::of).unwrap_or_default();
    let new = Members::of(after);
    let names = |members: &Members| {
        let operators = members.operators.iter().map(|operator| operator.name.clone());
        operators.chain(members.clients.iter().map(|client| client.name.clone())).collect::<Vec<_>>()
    };
    let known = names(&old);
    let first_grants = if before.is_none() { after.grants() } else { &[] };
    let mut all = names(&new);
    all.extend(first_grants.iter().map(|grant| grant.client.name.clone()));
    all.extend(first_grants.iter().filter_map(|grant| grant.rights.account.clone()));
    for name in all.iter().filter(|name| !known.contains(name)) {
        parse_name(name).map_err(|why| format!("it has the name {}, but {why}", label(name)))?;
        let mut operators = old.operators.iter().chain(&new.operators);
        if let Some(other) = operators.find(|it| it.name != *name && it.name.eq_ignore_ascii_case(name)) {
            return Err(format!("the name {name} could be taken for {}; have its card made again", label(&other.name)));
        }
    }
    let is_known = |new: &&Member| {
        old.replicas.iter().any(|old| (&old.entry.address, &old.entry.admin) == (&new.entry.address, &new.entry.admin))
    };
    for member in new.replicas.iter().filter(|it| !is_known(it)) {
        check_addresses(&member.entry.address, &member.entry.admin)?;
    }
    Ok(())
}

/// Whose replica it is, and its keys. Its addresses can change without a card.
fn identity(Member { operator, entry, .. }: &Member) -> (&str, [u8; 32], [u8; 32]) {
    (&operator.name, entry.voting_key, entry.transport_key)
}

fn has_replica(card: &Card, Member { entry, client, .. }: &Member) -> bool {
    card.replica.as_ref().is_some_and(|replica| {
        let on_card = replica.entry(entry.operator);
        let has_keys = (on_card.voting_key, on_card.transport_key) == (entry.voting_key, entry.transport_key);
        // A replica can move in the change that rotates its keys.
        (on_card == *entry || card.replaces.is_some() && has_keys)
            && client.iter().all(|client| *client == replica.client.entry(client.name.clone()))
    })
}

/// Whether a replica of the card's operator has signed the card, and gives way to this card alone, at the same address.
/// Otherwise whoever has hacked one replica could sign for further ones, or move it to a machine of its own.
fn is_rotation(card: &Card, successor: &Member, [old, new]: [&Members; 2], cards: &[Card]) -> bool {
    card.replaces.is_some_and(|Retired(key)| {
        let has_key = |member: &Member| member.entry.voting_key == key;
        let is_in_place = |it: &Member| it.operator.name == card.name && it.entry.address == successor.entry.address;
        card.is_signed_by(&key)
            && old.replicas.iter().any(|member| has_key(member) && is_in_place(member))
            && !new.replicas.iter().any(has_key)
            && cards.iter().all(|other| other == card || other.replaces != card.replaces)
    })
}

fn has_client(card: &Card, client: &ClientEntry) -> bool {
    card.client.is_some_and(|keys| keys.entry(card.name.clone()) == *client)
}
