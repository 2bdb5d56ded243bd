//! The descriptors that follow from a plan, and what correct operators sign.

use super::{ADMINISTRATOR, CONSPIRATORS, PARTIES, TENANT, THIEF, operator_name};
use super::{Form, GUEST, Government, Member, Owner, PUPPET, Plan, ROGUE, SUSPECT, Shape, TRAITOR, client_id};
use synod_kernel::change::{Endorsement, Possession, Successor};
use synod_kernel::descriptor::{
    ClientEntry, Cluster, Descriptor, Draft, Governance, Grant, OperatorEntry, Registry, ReplicaEntry, Rules,
    Succession,
};

impl Plan {
    /// The first descriptor, signed.
    pub(crate) fn first(&self) -> Cluster {
        let mut draft = self.draft(0, None);
        draft.descriptor.governance.take_if(|_| self.is_format_1);
        sign(draft)
    }

    /// The descriptor that is planned for an epoch.
    pub(crate) fn draft(&self, epoch: usize, succession: Option<Succession>) -> Draft {
        let Shape { members, protocol, faults, parameters, service, government, .. } = self.shapes[epoch].clone();
        let operator = |&it| OperatorEntry { name: operator_name(it), key: Owner::Operator(it).public() };
        let replica = |member: &Member| {
            let owner = if Some(member.host) == self.traitors_host { government.position(TRAITOR) } else { None };
            member.entry(owner.or(government.position(ADMINISTRATOR)).unwrap_or_default())
        };
        let clients = (0..PARTIES).filter(|it| self.lists(epoch, *it)).map(|it| self.entry(it));
        let clocks = members.iter().enumerate().map(|(position, member)| member.clock_entry(position));
        let descriptor = Descriptor {
            dev: self.is_format_1,
            epoch: epoch as u64,
            protocol,
            faults,
            parameters,
            operators: government.operators.iter().map(operator).collect(),
            replicas: members.iter().map(replica).collect(),
            clients: clients.chain(clocks).collect(),
            governance: Some(Governance {
                faulty_operators: government.faulty,
                threshold: u16::try_from(government.operators.len()).unwrap_or_default() - government.faulty,
                administrators: government.administrators.iter().copied().map(client_id).collect(),
                succession,
                origin: if epoch == 0 { self.past.as_ref().map(|past| past.origin) } else { None },
                rules: self.rules(epoch),
            }),
        };
        Draft { descriptor, service: self.service.name(service) }
    }

    /// Whether the descriptor of an epoch lists a client.
    pub(crate) fn lists(&self, epoch: usize, client: usize) -> bool {
        let Shape { clients, government, .. } = &self.shapes[epoch];
        (client < *clients && !self.is_inherited(client))
            || government.administrators.contains(&client)
            || ([THIEF, TENANT].contains(&client) && self.has_retention())
    }

    /// Whether a client comes from the old cluster, so that no descriptor lists it.
    pub(crate) fn is_inherited(&self, client: usize) -> bool {
        self.past.is_some() && [ROGUE, SUSPECT].contains(&client)
    }

    /// The true name and keys of a client.
    pub(crate) fn entry(&self, client: usize) -> ClientEntry {
        let name = match client {
            _ if self.is_inherited(client) => format!("client-{client}.old"),
            ROGUE..=GUEST | PUPPET | THIEF | TENANT => format!("client-{client}"),
            _ => operator_name(client),
        };
        let [key, transport_key] = [Owner::Client(client), Owner::ClientTransport(client)].map(Owner::public);
        ClientEntry { name, key, transport_key }
    }

    /// Whether a descriptor for an epoch gives a host all the keys that it starts with, if it is a member.
    pub(crate) fn can_start(&self, epoch: usize, host: usize, descriptor: &Descriptor) -> bool {
        self.seat(epoch, host).is_none_or(|(position, member)| {
            let entry = &descriptor.replicas[usize::from(position)];
            let own = [Owner::Voting, Owner::Transport].map(|owner| owner(host, member.rotations).public());
            own == [entry.voting_key, entry.transport_key]
                && descriptor.clients.contains(&member.clock_entry(position.into()))
        })
    }

    fn rules(&self, epoch: usize) -> Option<Rules> {
        let government = &self.shapes[epoch].government;
        let registry = government.registry.clone().map(|all| Registry {
            grants: all.into_iter().map(|(client, rights)| Grant { client: self.entry(client), rights }).collect(),
        });
        let &Government { form, retention, edition, .. } = government;
        (form != Form::Early).then_some(Rules { is_joint: government.is_joint(), registry, retention, edition })
    }
}

impl Member {
    pub(crate) fn entry(self, operator: u16) -> ReplicaEntry {
        ReplicaEntry {
            operator,
            voting_key: Owner::Voting(self.host, self.rotations).public(),
            transport_key: Owner::Transport(self.host, self.rotations).public(),
            address: self.address(),
            admin: String::new(),
        }
    }

    pub(crate) fn clock_entry(self, position: usize) -> ClientEntry {
        ClientEntry {
            name: Descriptor::replica_client_name(position),
            key: *self.clock().as_bytes(),
            transport_key: Owner::ClockTransport(self.host, self.rotations).public(),
        }
    }
}

/// Adds to a draft the proofs of its new keys, and just enough approvals. Faulty operators give none.
pub(crate) fn approve(before: &Descriptor, draft: Draft) -> Successor {
    let digest = draft.digest();
    let known = before.keys();
    let new = draft.descriptor.keys().into_keys().filter(|key| !known.contains_key(key));
    let possessions = new.map(|key| Possession::prove(&Owner::of(key).secret())).collect();
    let operators = (0..).zip(before.operators.iter().map(|entry| Owner::of(entry.key)));
    let correct =
        operators.filter(|(_, owner)| !CONSPIRATORS.map(Owner::Operator).contains(owner)).take(before.threshold());
    let approvals = correct.map(|(position, owner)| Endorsement { position, signature: owner.secret().sign(&digest) });
    Successor { possessions, approvals: approvals.collect(), draft }
}

/// The cluster of a first descriptor.
pub(crate) fn sign(draft: Draft) -> Cluster {
    let digest = draft.digest();
    let Draft { descriptor, service } = draft;
    let sign = |operator: &OperatorEntry| Some(Owner::of(operator.key).secret().sign(&digest));
    let signatures: Vec<_> = descriptor.operators.iter().map(sign).collect();
    descriptor.verify_with(service, &signatures).expect("the plan makes a cluster")
}
