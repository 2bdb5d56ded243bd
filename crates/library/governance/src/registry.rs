//! Registers clients, sets their rights and revokes them.
//!
//! A client of the descriptor may read and write everything until an administrator says otherwise. The client of a
//! replica has no rights: its service alone knows what a replica's job is. Administrators cannot touch the clients that
//! the operators have named as administrators, so one faulty administrator cannot lock the others out.
//!
//! Under joint governance no client has a right to data that was not granted to it, and no registered client
//! administers.

use super::table::{self, CLIENTS, NAMES, REGISTERED};
use super::{Authority, BudgetChange, Denial, Rights, SystemAnswer, SystemTables, suspension};
use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use synod_kernel::change::Possession;
use synod_kernel::descriptor::{ClientEntry, Descriptor, Grant, read_key, read_text, write_key, write_text};
use synod_kernel::{ClientId, Digest, Encode, wire};
use synod_map::MerkleMap;

/// Clients that administrators register in one epoch, at most. Revoked ones count, because their keys are remembered.
pub const MAX_CLIENTS: usize = 10_000;

/// Bytes of a list of clients, about. Sessions remember a result of this size.
const LIST_BYTES: usize = 40 << 10;

/// A client that the replicas serve.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Registration {
    /// The key that signs its requests.
    pub client: ClientId,
    /// The key that authenticates its channels.
    pub transport_key: [u8; 32],
    /// What people call it.
    pub name: String,
    /// What it may do.
    pub rights: Rights,
    /// The administrator that has set or proposed the rights; none if they come from a descriptor.
    pub by: Option<ClientId>,
    /// Whether it is the client of a replica.
    pub is_replica: bool,
}

wire!(struct Registration {
    client,
    transport_key: with(write_key, read_key),
    name: with(write_text, read_text),
    rights,
    by,
    is_replica,
});

/// A name, and the client that was registered last under it. That client may have been revoked since.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Named {
    /// The name.
    pub name: String,
    /// The client.
    pub client: ClientId,
}

wire!(struct Named { name: with(write_text, read_text), client });

impl Registration {
    /// Whether only a change of the descriptor can alter it.
    pub fn is_named_by_operators(&self) -> bool {
        self.is_replica || (self.by.is_none() && self.rights.administer)
    }

    /// Whether it may see what other clients have asked of a service that keeps secrets from them. Operators answer for
    /// the cluster, and a snapshot has the audit log in any case.
    pub fn may_see_calls(&self) -> bool {
        self.rights.administer || self.rights.snapshots
    }

    /// The client's name and keys.
    pub fn entry(&self) -> ClientEntry {
        ClientEntry { name: self.name.clone(), key: *self.client.as_bytes(), transport_key: self.transport_key }
    }
}

/// The clients of a descriptor. The registry of a first descriptor is among them, because no switch has recorded it.
pub(super) fn listed(descriptor: &Descriptor) -> BTreeMap<ClientId, Registration> {
    let replica_clients = descriptor.replica_clients();
    let mut listed = BTreeMap::new();
    let mut add = |ClientEntry { name, key, transport_key }: ClientEntry, rights: Rights| {
        let client = ClientId::new(key);
        let is_replica = replica_clients.contains(&client);
        let administer = descriptor.administrators().contains(&client);
        let rights = if is_replica { Rights::default() } else { Rights { administer, ..rights } };
        listed.insert(client, Registration { client, transport_key, name, rights, by: None, is_replica });
    };
    let usual = if descriptor.is_joint() { Rights::default() } else { Rights::full() };
    for entry in &descriptor.clients {
        add(entry.clone(), usual.clone());
    }
    // A grant for a client of the descriptor replaces the usual rights.
    if descriptor.succession().is_none() {
        for Grant { client, rights } in descriptor.grants() {
            add(client.clone(), rights.clone());
        }
    }
    listed
}

impl Authority {
    /// The client with this key, if it is served. What the state says of it comes before what the descriptor says.
    pub(super) fn registration(&self, map: &MerkleMap, client: ClientId) -> Option<Registration> {
        let tables = SystemTables::of(map);
        if let Some(registration) = tables.registration(client) {
            return Some(registration);
        }
        let listed = self.listed.get(&client)?;
        // A client that was revoked is still in the descriptor.
        if tables.is_taken(client.as_bytes()) { None } else { Some(listed.clone()) }
    }

    /// Whether a client is served, and [may see the calls](Registration::may_see_calls) of others.
    pub fn may_see_calls(&self, map: &MerkleMap, client: ClientId) -> bool {
        self.registration(map, client).is_some_and(|registration| registration.may_see_calls())
    }

    pub(super) fn check_administrator(&self, map: &MerkleMap, sender: ClientId) -> Result<(), Denial> {
        let is_one = self.registration(map, sender).is_some_and(|registration| registration.rights.administer);
        if is_one { Ok(()) } else { Err(Denial::NotAllowed) }
    }

    /// Looks up a client that may be changed without a change of the descriptor.
    pub(super) fn changeable(&self, map: &MerkleMap, client: ClientId) -> Result<Registration, Denial> {
        let registration = self.registration(map, client).ok_or(Denial::NoSuchClient)?;
        if registration.is_named_by_operators() { Err(Denial::NamedByOperators) } else { Ok(registration) }
    }

    /// Checks the rights that a client is to get.
    fn check_rights(&self, map: &MerkleMap, client: ClientId, rights: &Rights) -> Result<(), Denial> {
        if self.is_joint() && rights.administer {
            return Err(Denial::NoFurtherAdministrator);
        }
        let Some(account) = &rights.account else { return Ok(()) };
        if self.voter(client).is_ok() {
            return Err(Denial::OperatorShares);
        }
        let other = self.clients_of(map, account).find(|other| other.client != client);
        if other.is_some_and(|other| rights.contradict_budget_of(&other.rights)) {
            return Err(Denial::OtherBudgets);
        }
        Ok(())
    }

    /// The clients that share an account.
    fn clients_of<'a>(&'a self, map: &'a MerkleMap, account: &'a str) -> impl Iterator<Item = Registration> + 'a {
        self.served(map, None).filter(move |client| client.shared_account() == Some(account))
    }

    /// A client, and all others that share its account.
    pub(super) fn with_sharers(&self, map: &MerkleMap, client: ClientId) -> Vec<Registration> {
        let Some(registration) = self.registration(map, client) else { return Vec::new() };
        match registration.shared_account() {
            Some(account) => self.clients_of(map, account).collect(),
            None => Vec::from([registration]),
        }
    }

    pub(super) fn register(
        &self,
        map: &mut MerkleMap,
        by: ClientId,
        name: String,
        keys: [Possession; 2],
        rights: Rights,
    ) -> Result<(), Denial> {
        let [signing, transport] = keys;
        self.check_rights(map, ClientId::new(signing.key), &rights)?;
        if signing.key == transport.key || !signing.is_valid() || !transport.is_valid() {
            return Err(Denial::BadKey);
        }
        let tables = SystemTables::of(map);
        if self.is_any_key_taken(tables, [signing.key, transport.key]) {
            return Err(Denial::KeyTaken);
        }
        if self.is_name_taken(tables, &name) {
            return Err(Denial::NameTaken);
        }
        let registered = tables.registered();
        if registered >= MAX_CLIENTS as u64 {
            return Err(Denial::TooManyClients);
        }

        let client = ClientId::new(signing.key);
        let transport_key = transport.key;
        table::take(map, &signing.key);
        table::take(map, &transport_key);
        table::set(map, NAMES, name.as_bytes(), Some(client.to_bytes()));
        table::set(map, REGISTERED, &[], Some((registered + 1).to_bytes()));
        store(map, &Registration { client, transport_key, name, rights, by: Some(by), is_replica: false });
        Ok(())
    }

    /// Whether one of these keys is in use, was once, or is about to be.
    fn is_any_key_taken(&self, tables: SystemTables<'_>, keys: [[u8; 32]; 2]) -> bool {
        let of_descriptor = self.cluster.contents().keys();
        // Otherwise an administrator could spoil a change by registering the key of a newcomer.
        let announced = tables.announced().map(|successor| successor.draft.descriptor.keys()).unwrap_or_default();
        keys.iter().any(|key| {
            // The keys in the registry of a first descriptor are only found here.
            let has_key = |listed: &Registration| listed.client.as_bytes() == key || listed.transport_key == *key;
            tables.is_taken(key)
                || of_descriptor.contains_key(key)
                || announced.contains_key(key)
                || self.listed.values().any(has_key)
        })
    }

    /// Whether a name is reserved, or is that of a client which is served. The name of a revoked client is free.
    fn is_name_taken(&self, tables: SystemTables<'_>, name: &str) -> bool {
        let is_reserved = name.is_empty() || name.starts_with("replica-");
        let has_name = |listed: &Registration| listed.name == name && !tables.is_taken(listed.client.as_bytes());
        is_reserved || tables.has_name(name) || self.listed.values().any(has_name)
    }

    pub(super) fn grant(
        &self,
        map: &mut MerkleMap,
        by: ClientId,
        client: ClientId,
        rights: Rights,
    ) -> Result<(), Denial> {
        self.check_rights(map, client, &rights)?;
        self.set_rights(map, by, client, rights)
    }

    fn set_rights(&self, map: &mut MerkleMap, by: ClientId, client: ClientId, rights: Rights) -> Result<(), Denial> {
        let after = match self.registration(map, client) {
            // An operator's client can be given rights to data, and keeps its vote whatever the others decide.
            Some(voter) if self.is_joint() && voter.rights.administer => {
                Registration { rights: Rights { administer: true, ..rights }, ..voter }
            }
            Some(_) | None => Registration { rights, by: Some(by), ..self.changeable(map, client)? },
        };
        store(map, &after);
        Ok(())
    }

    /// Sets a budget of a client, and of all that share its account. Their other rights are those that they have now,
    /// whatever they were at the proposal.
    pub(super) fn set_budget(
        &self,
        map: &mut MerkleMap,
        by: ClientId,
        client: ClientId,
        change: BudgetChange,
    ) -> Result<(), Denial> {
        let retention = self.cluster.contents().retention().ok_or(Denial::Malformed)?;
        let clients = self.with_sharers(map, client);
        if clients.is_empty() {
            return Err(Denial::NoSuchClient);
        }
        for Registration { client, rights, .. } in clients {
            self.set_rights(map, by, client, change.applied_to(rights, retention))?;
        }
        Ok(())
    }

    pub(super) fn revoke(&self, map: &mut MerkleMap, client: ClientId) -> Result<(), Denial> {
        let registration = self.changeable(map, client)?;
        remove(map, &registration);
        Ok(())
    }

    /// The clients after `after`, in the order of their keys. A page of them costs only what it holds.
    pub(super) fn served<'a>(
        &'a self,
        map: &'a MerkleMap,
        after: Option<ClientId>,
    ) -> impl Iterator<Item = Registration> + 'a {
        let tables = SystemTables::of(map);
        let is_only_listed =
            move |client: &&ClientId| Some(**client) > after && tables.registration(**client).is_none();
        let listed = self.listed.keys().filter(is_only_listed);
        let mut listed = listed.filter_map(move |client| self.registration(map, *client)).peekable();
        let mut registered = tables.registrations(after).peekable();
        // Both lists are in the order of the keys, and are merged.
        core::iter::from_fn(move || {
            let is_first = |it: &Registration| registered.peek().is_none_or(|other| it.client < other.client);
            listed.next_if(is_first).or_else(|| registered.next())
        })
    }

    pub(super) fn list(&self, map: &MerkleMap, sender: ClientId, after: Option<ClientId>) -> SystemAnswer {
        if self.check_administrator(map, sender).is_err() {
            let own = self.registration(map, sender).filter(|own| Some(own.client) > after);
            return SystemAnswer::Clients { clients: own.into_iter().collect(), more: false };
        }
        let mut rest = self.served(map, after);
        let mut clients = Vec::new();
        let mut bytes = 0;
        while bytes < LIST_BYTES
            && let Some(registration) = rest.next()
        {
            bytes += registration.to_bytes().len();
            clients.push(registration);
        }
        SystemAnswer::Clients { clients, more: rest.next().is_some() }
    }

    /// A page of the names, for an operator or for a client that may read the audit log.
    pub(super) fn names(&self, map: &MerkleMap, sender: ClientId, after: &str) -> SystemAnswer {
        let may_audit = self.recorder(map, sender, Digest::ZERO).is_some_and(|recorder| recorder.may_audit());
        if !may_audit && self.voter(sender).is_err() {
            return SystemAnswer::Denied(Denial::NotAllowed);
        }
        let mut names = Vec::new();
        let mut bytes = 0;
        for named in SystemTables::of(map).names(after) {
            bytes += named.to_bytes().len();
            if bytes > LIST_BYTES {
                break;
            }
            names.push(named);
        }
        SystemAnswer::Names(names)
    }
}

fn store(map: &mut MerkleMap, registration: &Registration) {
    table::set(map, CLIENTS, registration.client.as_bytes(), Some(registration.to_bytes()));
}

/// Removes a client for good.
pub(super) fn remove(map: &mut MerkleMap, Registration { client, transport_key, .. }: &Registration) {
    table::set(map, CLIENTS, client.as_bytes(), None);
    table::take(map, client.as_bytes());
    table::take(map, transport_key);
    suspension::forget(map, *client);
}
