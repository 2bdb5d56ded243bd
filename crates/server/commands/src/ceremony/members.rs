//! The members of a descriptor while they are edited. Positions are given out only at the end.

use super::card::{Card, Pair, Replica};
use super::text::misuse;
use crate::failure::Failure;
use synod_kernel::ClientId;
use synod_kernel::descriptor::{ClientEntry, Descriptor, Governance, OperatorEntry, ReplicaEntry};

/// Operators, replicas and clients.
#[derive(Clone, Debug, Default)]
pub(crate) struct Members {
    pub(crate) operators: Vec<OperatorEntry>,
    pub(crate) replicas: Vec<Member>,
    /// The clients that belong to no replica.
    pub(crate) clients: Vec<ClientEntry>,
    pub(crate) administrators: Vec<ClientId>,
}

/// One replica.
#[derive(Clone, Debug)]
pub(crate) struct Member {
    /// The operator, which [`ReplicaEntry::operator`] does not name while positions change.
    pub(crate) operator: OperatorEntry,
    pub(crate) entry: ReplicaEntry,
    /// The replica's own client, if that client's keys are known.
    pub(crate) client: Option<ClientEntry>,
}

impl Members {
    /// The members of a descriptor that was checked.
    pub(crate) fn of(descriptor: &Descriptor) -> Self {
        let own = descriptor.replica_clients();
        let member = |(position, entry): (usize, &ReplicaEntry)| {
            let name = Descriptor::replica_client_name(position);
            let client = descriptor.clients.iter().find(|client| client.name == name).cloned();
            Member { operator: descriptor.operators[usize::from(entry.operator)].clone(), entry: entry.clone(), client }
        };
        let clients = descriptor.clients.iter().filter(|client| !own.contains(&ClientId::new(client.key)));
        Self {
            operators: descriptor.operators.clone(),
            replicas: descriptor.replicas.iter().enumerate().map(member).collect(),
            clients: clients.cloned().collect(),
            administrators: descriptor.governance.iter().flat_map(|it| it.administrators.clone()).collect(),
        }
    }

    /// Adds the operator of a card and its administrator, unless the card has none or the operator is there already.
    pub(crate) fn admit_operator(&mut self, card: &Card) -> Result<(), Failure> {
        let name = &card.name;
        if card.replaces.is_some() {
            return Err(misuse(format_args!(
                "this card of {name} rotates a key; give it to `change propose --rotate`"
            )));
        }
        let Some(operator) = card.operator else { return Ok(()) };
        match self.operators.iter().find(|other| other.name == *name) {
            Some(other) if other.key == operator.key => return Ok(()),
            Some(_) => {
                return Err(misuse(format_args!(
                    "two operators would be called {name}; make one card again with another --name, or with \
                     --replica-only for a further or reinstalled replica of {name}. A change that replaces all \
                     keys of {name} needs --remove-operator {name}"
                )));
            }
            None => self.operators.push(OperatorEntry { name: name.clone(), key: operator.key }),
        }
        card.client.map_or(Ok(()), |keys| self.admit_administrator(name, keys))
    }

    /// Lists a client, and makes it an administrator.
    pub(crate) fn admit_administrator(&mut self, name: &str, keys: Pair) -> Result<(), Failure> {
        let entry = keys.entry(name.to_owned());
        match self.clients.iter().find(|other| other.name == name) {
            Some(other) if *other == entry => {}
            Some(_) => {
                let why = format_args!("two clients would be called {name}; add --remove-client {name} to replace it");
                return Err(misuse(why));
            }
            None => self.clients.push(entry),
        }
        self.appoint(ClientId::new(keys.signing.key));
        Ok(())
    }

    /// Makes a listed client an administrator.
    pub(crate) fn appoint(&mut self, client: ClientId) {
        if !self.administrators.contains(&client) {
            self.administrators.push(client);
        }
    }

    /// The replica of a card whose operator is a member.
    pub(crate) fn member(&self, card: &Card) -> Result<Member, Failure> {
        let name = &card.name;
        let Some(replica @ Replica { client, .. }) = &card.replica else {
            return Err(misuse(format_args!("the card of {name} has no replica; use one that `synod init` has made")));
        };
        let operator = self.operators.iter().find(|operator| operator.name == *name).ok_or_else(|| {
            misuse(format_args!("a card has a further replica of {name}, who is no operator; add {name}'s first card"))
        })?;
        Ok(Member { operator: operator.clone(), entry: replica.entry(0), client: Some(client.entry(String::new())) })
    }

    /// Writes the members into a descriptor, with the clients of the replicas that have one.
    pub(crate) fn write_into(self, descriptor: &mut Descriptor) -> Result<(), Failure> {
        let Self { operators, replicas, clients, administrators } = self;
        descriptor.replicas = Vec::new();
        descriptor.clients = clients;
        for (position, Member { operator, entry, client }) in replicas.into_iter().enumerate() {
            let Some((operator, _)) = (0..).zip(&operators).find(|(_, other)| **other == operator) else {
                let name = operator.name;
                let address = entry.address;
                let why =
                    format!("{name} would leave and still run the replica at {address}; --replace or --remove it");
                return Err(misuse(why));
            };
            descriptor.replicas.push(ReplicaEntry { operator, ..entry });
            let name = Descriptor::replica_client_name(position);
            descriptor.clients.extend(client.map(|client| ClientEntry { name, ..client }));
        }
        descriptor.operators = operators;
        descriptor.governance = Some(Governance { administrators, ..Governance::usual(1, 0) });
        Ok(())
    }

    /// Leaves out the clients of the replicas, for a service that needs none.
    pub(crate) fn drop_replica_clients(&mut self) {
        for member in &mut self.replicas {
            member.client = None;
        }
    }
}
