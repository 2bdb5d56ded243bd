//! What a seed plans: the cluster in each epoch, its liars, and the keys and descriptors that follow from that.
//!
//! No epoch has more than f liars. Logs are lost only in runs without liars, because a replica that has forgotten its
//! votes counts among the f.

mod past;

use crate::dice::Dice;
use crate::service;
use bytes::Bytes;
use past::Past;
use synod_kernel::change::{Endorsement, Possession, Successor};
use synod_kernel::descriptor::{
    ClientEntry, Cluster, Descriptor, Draft, Governance, OperatorEntry, Parameters, ReplicaEntry, Succession,
};
use synod_kernel::ed25519::SecretKey;
use synod_kernel::{ClientId, Digest, Protocol, SessionId};
use synod_state::governance::{Rights, SystemOperation};

use std::collections::BTreeMap;

/// The changes of a run.
pub(crate) const CHANGES: usize = 3;
/// The client that the operators name as administrator. It applies the planned changes.
pub(crate) const ADMINISTRATOR: usize = 0;
/// The client that tries other changes, and what only administrators may do.
pub(crate) const ROGUE: usize = 1;
/// The client that also makes backups.
pub(crate) const WORKER: usize = 2;
/// The last client of the first descriptor. It may be restricted, revoked, or left out of a successor.
pub(crate) const SUSPECT: usize = 3;
/// The client that no descriptor lists.
pub(crate) const GUEST: usize = 4;
pub(crate) const CLIENTS: usize = 5;
/// The session in which each client begins.
pub(crate) const SESSION: SessionId = SessionId::new(1);
const OPERATORS: usize = 3;

/// The owner of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Owner {
    Operator(usize),
    /// A host, and how often it has rotated its keys.
    Voting(usize, usize),
    Transport(usize, usize),
    /// The same for the keys of a host's own client, which votes on timers.
    Clock(usize, usize),
    ClockTransport(usize, usize),
    Client(usize),
    ClientTransport(usize),
}

impl Owner {
    pub(crate) fn secret(self) -> SecretKey {
        SecretKey::from_seed(&Digest::of("synod simulated key", format!("{self:?}").as_bytes()).0.into())
    }

    pub(crate) fn public(self) -> [u8; 32] {
        thread_local!(static KNOWN: std::cell::RefCell<BTreeMap<Owner, [u8; 32]>> = Default::default());
        KNOWN.with_borrow_mut(|known| *known.entry(self).or_insert_with(|| self.secret().public().to_bytes()))
    }
}

pub(crate) fn client_id(client: usize) -> ClientId {
    ClientId::new(Owner::Client(client).public())
}

/// A member in one epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Member {
    pub(crate) host: usize,
    pub(crate) rotations: usize,
    pub(crate) moves: usize,
}

impl Member {
    pub(crate) fn address(self) -> String {
        format!("{}:{}", self.host, self.moves)
    }

    /// The client with which it votes on timers.
    pub(crate) fn clock(self) -> ClientId {
        ClientId::new(Owner::Clock(self.host, self.rotations).public())
    }

    /// The host at an address, and how often it has moved when it has that address.
    pub(crate) fn locate(address: &str) -> Option<(usize, usize)> {
        let (host, moves) = address.split_once(':')?;
        host.parse().ok().zip(moves.parse().ok())
    }
}

/// The cluster in one epoch.
#[derive(Clone, Debug)]
pub(crate) struct Shape {
    /// The change that has led to it.
    pub(crate) change: &'static str,
    pub(crate) members: Vec<Member>,
    pub(crate) protocol: Protocol,
    pub(crate) faults: u16,
    pub(crate) parameters: Parameters,
    pub(crate) service: u64,
    /// How many clients the descriptor lists.
    pub(crate) clients: usize,
}

/// All that is decided before a run.
#[derive(Debug)]
pub(crate) struct Plan {
    /// By epoch.
    pub(crate) shapes: Vec<Shape>,
    pub(crate) hosts: usize,
    pub(crate) liars: Vec<usize>,
    /// The host that may lose its log.
    pub(crate) forgetful: Option<usize>,
    pub(crate) is_format_1: bool,
    /// None if the cluster starts with the empty state.
    pub(crate) past: Option<Past>,
    protocols: &'static [Protocol],
}

impl Plan {
    pub(crate) fn draw(dice: &mut Dice) -> Self {
        let has_liars = dice.percent(55);
        let all = &[
            Protocol::Pbft,
            Protocol::ByzantinePaxos,
            Protocol::SpeculativePbft,
            Protocol::LinearPbft,
            Protocol::Paxos,
        ];
        let protocols = if has_liars { &all[..4] } else { &all[..] };
        let is_format_1 = dice.percent(30);
        let mut plan = Self {
            shapes: Vec::new(),
            hosts: 0,
            liars: Vec::new(),
            forgetful: None,
            is_format_1,
            past: None,
            protocols,
        };
        let (protocol, parameters, members) = (dice.pick(protocols), draw_parameters(dice), Vec::new());
        let faults = if dice.percent(6) { 2 } else { 1 };
        let mut shape = Shape { change: "genesis", members, protocol, faults, parameters, service: 0, clients: GUEST };
        plan.fill(&mut shape, dice);
        if dice.percent(25) {
            plan.add(&mut shape, dice);
        }
        plan.shapes.push(shape.clone());
        for _ in 0..CHANGES {
            shape.change = plan.change(&mut shape, dice);
            plan.fill(&mut shape, dice);
            plan.shapes.push(shape.clone());
        }
        if has_liars {
            (0..plan.hosts).for_each(|_| plan.try_to_corrupt(dice.below(plan.hosts)));
        } else {
            plan.forgetful = Some(dice.below(plan.hosts));
        }
        plan.past = (!is_format_1 && dice.percent(40)).then(|| Past::draw(&plan, dice));
        plan
    }

    /// The first descriptor, signed.
    pub(crate) fn first(&self) -> Cluster {
        let mut draft = self.draft(0, None);
        draft.descriptor.governance.take_if(|_| self.is_format_1);
        sign(draft)
    }

    /// Whether a client comes from the old cluster, so that no descriptor lists it.
    pub(crate) fn is_inherited(&self, client: usize) -> bool {
        self.past.is_some() && [ROGUE, SUSPECT].contains(&client)
    }

    /// The descriptor that is planned for an epoch.
    pub(crate) fn draft(&self, epoch: usize, succession: Option<Succession>) -> Draft {
        let Shape { members, protocol, faults, parameters, service, clients, .. } = self.shapes[epoch].clone();
        let operator = |it| OperatorEntry { name: format!("operator-{it}"), key: Owner::Operator(it).public() };
        let replica = |member: Member| ReplicaEntry {
            operator: 0,
            voting_key: Owner::Voting(member.host, member.rotations).public(),
            transport_key: Owner::Transport(member.host, member.rotations).public(),
            address: member.address(),
            admin: String::new(),
        };
        let client = |it| ClientEntry {
            name: format!("client-{it}"),
            key: Owner::Client(it).public(),
            transport_key: Owner::ClientTransport(it).public(),
        };
        let clock = |(position, member): (usize, &Member)| ClientEntry {
            name: Descriptor::replica_client_name(position),
            key: *member.clock().as_bytes(),
            transport_key: Owner::ClockTransport(member.host, member.rotations).public(),
        };
        let clients = (0..clients).filter(|it| !self.is_inherited(*it)).map(client);
        let clients = clients.chain(members.iter().enumerate().map(clock)).collect();
        let administrators = vec![client_id(ADMINISTRATOR)];
        let descriptor = Descriptor {
            dev: self.is_format_1,
            epoch: epoch as u64,
            protocol,
            faults,
            parameters,
            operators: (0..OPERATORS).map(operator).collect(),
            replicas: members.into_iter().map(replica).collect(),
            clients,
            governance: Some(Governance {
                faulty_operators: 1,
                threshold: 2,
                administrators,
                succession,
                origin: self.past.as_ref().map(|past| past.origin).filter(|_| epoch == 0),
                rules: None,
            }),
        };
        Draft { descriptor, service: service::name(service) }
    }

    /// Adds to a draft for the epoch after `epoch` the proofs of its new keys, and just enough approvals.
    pub(crate) fn approve(&self, epoch: usize, draft: Draft) -> Successor {
        let new = self.newcomers(epoch + 1).map(|(_, it)| it);
        let keys = [Owner::Voting, Owner::Transport, Owner::Clock, Owner::ClockTransport];
        let owners = new.flat_map(|it| keys.map(|owner| owner(it.host, it.rotations)));
        let (digest, needed) = (draft.digest(), if self.is_format_1 && epoch == 0 { 3 } else { 2 });
        let approval = |position: u16| {
            let signature = Owner::Operator(position.into()).secret().sign(&digest);
            Endorsement { position, signature }
        };
        let possessions = owners.map(|owner| Possession::prove(&owner.secret())).collect();
        Successor { draft, possessions, approvals: (0..needed).map(approval).collect() }
    }

    /// The members that have new keys in an epoch after the first, with their positions.
    pub(crate) fn newcomers(&self, epoch: usize) -> impl Iterator<Item = (u16, Member)> {
        let is_new =
            move |it: &Member| self.seat(epoch - 1, it.host).is_none_or(|(_, old)| old.rotations != it.rotations);
        (0..).zip(self.shapes[epoch].members.iter().copied()).filter(move |(_, member)| is_new(member))
    }

    /// The position of a host in an epoch, if it is a member.
    pub(crate) fn seat(&self, epoch: usize, host: usize) -> Option<(u16, Member)> {
        (0..).zip(self.shapes.get(epoch)?.members.iter().copied()).find(|(_, member)| member.host == host)
    }

    /// The clients of the members of all epochs.
    pub(crate) fn clocks(&self) -> impl Iterator<Item = ClientId> {
        self.shapes.iter().flat_map(|shape| &shape.members).map(|member| member.clock())
    }

    /// How many correct members every strong quorum of an epoch has.
    pub(crate) fn correct_in_quorum(&self, epoch: usize) -> usize {
        self.shapes[epoch].strong() - self.liars_in(&self.shapes[epoch])
    }

    fn liars_in(&self, shape: &Shape) -> usize {
        shape.members.iter().filter(|member| self.liars.contains(&member.host)).count()
    }

    fn try_to_corrupt(&mut self, host: usize) {
        if !self.liars.contains(&host) {
            self.liars.push(host);
            if self.shapes.iter().any(|shape| self.liars_in(shape) > usize::from(shape.faults)) {
                self.liars.pop();
            }
        }
    }

    fn add(&mut self, shape: &mut Shape, dice: &mut Dice) {
        let position = dice.below(shape.members.len() + 1);
        shape.members.insert(position, Member { host: self.hosts, rotations: 0, moves: 0 });
        self.hosts += 1;
    }

    fn fill(&mut self, shape: &mut Shape, dice: &mut Dice) {
        while shape.members.len() < shape.fewest() {
            self.add(shape, dice);
        }
    }

    /// Makes one change, and returns its name.
    fn change(&mut self, shape: &mut Shape, dice: &mut Dice) -> &'static str {
        let (position, has_spare) = (dice.below(shape.members.len()), shape.members.len() > shape.fewest());
        let changes = ["replace", "replace", "add", "remove", "rotate", "move", "parameters", "protocol", "service"];
        let change = if dice.percent(6) { "faults" } else { dice.pick(&changes) };
        match change {
            "remove" if has_spare => drop(shape.members.remove(position)),
            "replace" | "remove" => {
                for _ in 0..dice.pick(&[1, 1, 1, 2, 3]) {
                    shape.members.remove(dice.below(shape.members.len()));
                    self.add(shape, dice);
                }
                return "replace";
            }
            "add" => self.add(shape, dice),
            "rotate" => shape.members[position..].iter_mut().take(dice.pick(&[1, 4])).for_each(|it| it.rotations += 1),
            "move" => shape.members[position..].iter_mut().take(dice.pick(&[1, 2])).for_each(|it| it.moves += 1),
            "parameters" => (shape.parameters, shape.clients) = (draw_parameters(dice), SUSPECT),
            "protocol" => {
                let others: Vec<_> = self.protocols.iter().copied().filter(|other| *other != shape.protocol).collect();
                shape.protocol = dice.pick(&others);
            }
            "service" => shape.service += 1,
            _ => {
                shape.faults = 3 - shape.faults;
                shape.members.truncate(shape.fewest());
            }
        }
        change
    }
}

impl Shape {
    pub(crate) fn strong(&self) -> usize {
        let size = u16::try_from(self.members.len()).expect("clusters are small");
        self.protocol.membership(size, self.faults).expect("the plan makes a cluster").strong()
    }

    fn fewest(&self) -> usize {
        self.protocol.fewest_replicas(self.faults) as usize
    }
}

/// The cluster of a first descriptor.
fn sign(Draft { descriptor, service }: Draft) -> Cluster {
    let signatures = [0, 1, 2].map(|operator| Some(descriptor.sign(&Owner::Operator(operator).secret())));
    descriptor.verify_with(service, &signatures).expect("the plan makes a cluster")
}

/// The right to read, no right that the service knows, or all rights.
pub(crate) fn draw_rights(dice: &mut Dice) -> Rights {
    let some = || vec![Bytes::from_static(b"some")];
    match dice.below(4) {
        0 => Rights { write: Vec::new(), ..Rights::full() },
        1 => Rights { read: some(), write: some(), ..Rights::default() },
        _ => Rights::full(),
    }
}

pub(crate) fn register_guest(rights: Rights) -> SystemOperation {
    let keys = [Owner::Client(GUEST), Owner::ClientTransport(GUEST)].map(|it| Possession::prove(&it.secret()));
    SystemOperation::Register { name: "guest".into(), keys: Box::new(keys), rights }
}

fn draw_parameters(dice: &mut Dice) -> Parameters {
    let checkpoint_interval = dice.pick(&[2, 3, 8, 16]);
    Parameters {
        checkpoint_interval,
        window: checkpoint_interval * dice.pick(&[2, 4]),
        pipeline: dice.pick(&[1, 2, 4]),
        batch_bytes: 1 << 13,
        view_timeout_ms: dice.pick(&[100, 300]),
        status_interval_ms: dice.pick(&[50, 100]),
    }
}
