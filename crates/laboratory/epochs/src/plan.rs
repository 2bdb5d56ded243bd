//! What a seed plans: the cluster in each epoch, its liars, and the keys and descriptors that follow from that.
//!
//! No epoch has more than f liars. Logs are lost only in runs without liars, because a replica that has forgotten its
//! votes counts among the f.

mod descriptors;
mod government;
mod history;
mod past;

pub(crate) use descriptors::approve;
pub(crate) use government::{Form, Government};
pub(crate) use past::OLD_LEASE_SECONDS;

use crate::dice::Dice;
use crate::service::Service;
use crate::service::store::{FIRST_ETCD, NEWEST_ETCD};
use bytes::Bytes;
use past::Past;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::LazyLock;
use synod_governance::{Action, Rights, SystemOperation};
use synod_kernel::change::Possession;
use synod_kernel::descriptor::Parameters;
use synod_kernel::ed25519::SecretKey;
use synod_kernel::{ClientId, Digest, Protocol, SessionId};

/// The changes of a run.
pub(crate) const CHANGES: usize = 3;
/// The client that the operators name as administrator. It applies the planned changes.
pub(crate) const ADMINISTRATOR: usize = 0;
/// The client that carries and tries other changes, and what only administrators may do.
pub(crate) const ROGUE: usize = 1;
/// The owner of an encrypted prefix, in which role the rogue is correct. It outlasts a restore.
pub(crate) const OWNER: usize = ROGUE;
/// The client that also makes backups.
pub(crate) const WORKER: usize = 2;
/// The last client of the first descriptor. It may be restricted, revoked, or left out of a successor.
pub(crate) const SUSPECT: usize = 3;
/// The client that no descriptor lists.
pub(crate) const GUEST: usize = 4;
/// The clients with lower numbers than this wait for their answers.
pub(crate) const CLIENTS: usize = 5;
/// The clients of further correct operators. The first 2g of them are in office.
pub(crate) const COLLEAGUES: [usize; 4] = [5, 6, 7, 8];
/// The client of the correct operator that may replace the faulty one.
pub(crate) const HEIR: usize = 9;
/// The client of the faulty operator.
pub(crate) const TRAITOR: usize = 10;
/// The client of the second faulty operator where g is 2. It votes with the traitor, and leaves with it.
pub(crate) const ACCOMPLICE: usize = 11;
/// A second client of the faulty operator, which no correct operator wants.
pub(crate) const PUPPET: usize = 12;
/// The clients that have to go when the faulty operators are dismissed.
pub(crate) const CONSPIRATORS: [usize; 3] = [TRAITOR, ACCOMPLICE, PUPPET];
/// In a cluster with a retention, a client with all rights whose key is stolen.
pub(crate) const THIEF: usize = 13;
/// In a cluster with a retention, a correct client that also deletes, revokes leases and compacts.
pub(crate) const TENANT: usize = 14;
/// All clients, except those of replicas.
pub(crate) const PARTIES: usize = 15;
/// The session in which each client begins.
pub(crate) const SESSION: SessionId = SessionId::new(1);

thread_local!(static KNOWN: RefCell<BTreeMap<Owner, [u8; 32]>> = RefCell::default());

/// The owner of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Owner {
    /// An operator, identified by the client with which it votes.
    Operator(usize),
    /// A host, and how often it has rotated its keys.
    Voting(usize, usize),
    Transport(usize, usize),
    /// The own client of a host, which votes on timers: the host, and how often it has rotated the keys.
    Clock(usize, usize),
    ClockTransport(usize, usize),
    Client(usize),
    ClientTransport(usize),
    /// The recovery key for the encrypted prefixes of a client.
    Recovery(usize),
    /// A key that signs no request.
    Stranger(usize),
}

impl Owner {
    pub(crate) fn secret(self) -> SecretKey {
        SecretKey::from_seed(&Digest::of("synod simulated key", format!("{self:?}").as_bytes()).0.into())
    }

    pub(crate) fn public(self) -> [u8; 32] {
        KNOWN.with_borrow_mut(|known| *known.entry(self).or_insert_with(|| self.secret().public().to_bytes()))
    }

    pub(crate) fn possession(self) -> Possession {
        Possession::prove(&self.secret())
    }

    fn of(key: [u8; 32]) -> Self {
        let owner = KNOWN.with_borrow(|known| known.iter().find(|(_, it)| **it == key).map(|(owner, _)| *owner));
        owner.expect("every key of a run was made for an owner")
    }
}

pub(crate) fn client_id(client: usize) -> ClientId {
    ClientId::new(Owner::Client(client).public())
}

/// The client with this key; none for a replica's client, and for a key that signs no request.
pub(crate) fn number(client: ClientId) -> Option<usize> {
    static CLIENTS: LazyLock<[ClientId; PARTIES]> = LazyLock::new(|| std::array::from_fn(client_id));
    CLIENTS.iter().position(|known| *known == client)
}

pub(crate) fn operator_name(operator: usize) -> String {
    format!("operator-{operator}")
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

    /// The client with which the member votes on timers.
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
    /// The version of the service.
    pub(crate) service: u64,
    /// How many clients the descriptor lists, besides further administrators.
    pub(crate) clients: usize,
    pub(crate) government: Government,
}

/// All that is decided before a run.
#[derive(Debug)]
pub(crate) struct Plan {
    /// By epoch.
    pub(crate) shapes: Vec<Shape>,
    pub(crate) service: Service,
    /// Whether the cluster begins as the manual recommends: with etcd's data model, speculation, joint governance and a
    /// retention. Most of its replicas keep the state on disk. Some such clusters lack the edition, or get the
    /// retention only with their first change.
    pub(crate) is_recommended: bool,
    /// Whether the thief draws on the account of the tenant.
    has_shared_account: bool,
    pub(crate) hosts: usize,
    pub(crate) liars: Vec<usize>,
    /// Whether the liars stick to one story between epochs: they keep back every closing statement and every link, and
    /// serve a state that they have made up. Otherwise they draw each answer anew, which seldom deceives for long.
    pub(crate) has_steady_liars: bool,
    /// The host that may lose its log.
    pub(crate) forgetful: Option<usize>,
    pub(crate) is_format_1: bool,
    /// The replica of the faulty operator, if there is one. It leaves with its operator, and lies if any replica does.
    pub(crate) traitors_host: Option<usize>,
    /// None if the cluster starts with the empty state.
    pub(crate) past: Option<Past>,
    protocols: &'static [Protocol],
}

impl Plan {
    pub(crate) fn draw(seed: u64, dice: &mut Dice) -> Self {
        let has_liars = dice.percent(55);
        let all = &[
            Protocol::Pbft,
            Protocol::ByzantinePaxos,
            Protocol::SpeculativePbft,
            Protocol::LinearPbft,
            Protocol::Paxos,
        ];
        let protocols = if has_liars { &all[..4] } else { &all[..] };
        let is_recommended = dice.percent(40);
        let has_traitor = is_recommended || dice.percent(if has_liars { 70 } else { 45 });
        let is_format_1 = !has_traitor && dice.percent(55);
        let governments = match has_traitor {
            true if is_recommended => Government::draw_with_traitor(0..CHANGES + 1, dice),
            true => Government::draw_with_traitor(Government::draw_joint_epochs(dice), dice),
            false => Government::draw_correct(dice),
        };
        let mut plan = Self {
            shapes: Vec::new(),
            service: if is_recommended || dice.percent(45) { Service::Store } else { Service::Counters },
            is_recommended,
            has_shared_account: false,
            hosts: 0,
            liars: Vec::new(),
            has_steady_liars: has_liars && dice.percent(45),
            forgetful: None,
            is_format_1,
            traitors_host: None,
            past: None,
            protocols,
        };
        let mut shape = plan.draw_genesis(governments[0].clone(), dice);
        plan.shapes.push(shape.clone());
        for government in governments.into_iter().skip(1) {
            let is_dismissal = shape.government.has_traitor() && !government.has_traitor();
            if is_dismissal {
                plan.traitors_host = Some(dice.pick(&shape.members).host);
            }
            shape.change = plan.change(&mut shape, dice);
            shape.government = government;
            shape.members.retain(|member| Some(member.host) != plan.traitors_host);
            plan.fill(&mut shape, dice);
            plan.shapes.push(shape.clone());
        }
        plan.draw_retention(seed, dice);
        plan.draw_edition(dice);
        if has_liars {
            // The traitor's host comes first, before other liars can use up the faults of an epoch.
            if let Some(host) = plan.traitors_host {
                plan.try_to_corrupt(host);
            }
            for _ in 0..plan.hosts {
                plan.try_to_corrupt(dice.below(plan.hosts));
            }
        } else {
            plan.forgetful = Some(dice.below(plan.hosts));
        }
        if !is_format_1 && dice.percent(35) {
            plan.past = Some(Past::draw(&plan, dice));
            // These have the rights that the old cluster has given them.
            if let Some(registry) = &mut plan.shapes[0].government.registry {
                registry.retain(|client, _| ![ROGUE, SUSPECT, GUEST].contains(client));
            }
        }
        plan
    }

    /// Whether the faulty operator was in office before this epoch, and is no longer.
    pub(crate) fn is_dismissed(&self, epoch: usize) -> bool {
        self.traitors_host.is_some() && !self.shapes[epoch].government.has_traitor()
    }

    /// Whether a client may lack a right at some time, so that its requests may be refused.
    pub(crate) fn may_be_refused(&self, client: usize) -> bool {
        client >= SUSPECT || (client == ADMINISTRATOR && self.shapes.iter().any(|it| it.government.is_joint()))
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

    fn draw_genesis(&mut self, government: Government, dice: &mut Dice) -> Shape {
        let (protocol, service) = match self.service {
            _ if self.is_recommended => (Protocol::SpeculativePbft, NEWEST_ETCD),
            Service::Store => (dice.pick(self.protocols), dice.pick(&[0, 1, 1, FIRST_ETCD, NEWEST_ETCD, NEWEST_ETCD])),
            Service::Counters => (dice.pick(self.protocols), 0),
        };
        let parameters = draw_parameters(dice);
        let faults = if dice.percent(6) { 2 } else { 1 };
        let mut shape = Shape {
            change: "genesis",
            members: Vec::new(),
            protocol,
            faults,
            parameters,
            service,
            clients: GUEST,
            government,
        };
        self.fill(&mut shape, dice);
        if dice.percent(25) {
            self.add(&mut shape, dice);
        }
        shape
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
        let position = dice.below(shape.members.len());
        let has_spare = shape.members.len() > shape.fewest();
        let changes = ["replace", "replace", "add", "remove", "rotate", "move", "parameters", "protocol", "service"];
        let lacks_leases = self.service == Service::Store && !self.service.is_etcd(shape.service);
        let change = match dice.below(100) {
            0..6 => "faults",
            6..50 if lacks_leases => "service",
            // A move is at risk only if the liars keep back what the replica that moves takes with it.
            75.. if self.has_steady_liars => "move",
            _ => dice.pick(&changes),
        };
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
            "rotate" => {
                for member in shape.members[position..].iter_mut().take(dice.pick(&[1, 4])) {
                    member.rotations += 1;
                }
            }
            "move" => {
                for member in shape.members[position..].iter_mut().take(dice.pick(&[1, 2])) {
                    member.moves += 1;
                }
            }
            "parameters" => {
                shape.parameters = draw_parameters(dice);
                shape.clients = SUSPECT;
            }
            "protocol" => {
                let others: Vec<_> = self.protocols.iter().copied().filter(|other| *other != shape.protocol).collect();
                shape.protocol = dice.pick(&others);
            }
            "service" => shape.service += 1,
            _ => {
                // A cluster that tolerates one fault comes to tolerate two, and the other way round.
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

    /// How many members include a correct one.
    pub(crate) fn weak(&self) -> usize {
        if self.protocol == Protocol::Paxos { 1 } else { usize::from(self.faults) + 1 }
    }

    fn fewest(&self) -> usize {
        self.protocol.fewest_replicas(self.faults) as usize
    }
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

/// Registers the guest or the puppet.
pub(crate) fn register(client: usize, rights: Rights) -> Action {
    let keys = [Owner::Client(client), Owner::ClientTransport(client)].map(Owner::possession);
    Action::Register { name: format!("client-{client}"), keys: Box::new(keys), rights }
}

/// The operation with which an administrator decides an action alone, if there is one.
pub(crate) fn alone(action: Action) -> Option<SystemOperation> {
    match action {
        Action::Register { name, keys, rights } => Some(SystemOperation::Register { name, keys, rights }),
        Action::Grant { client, rights } => Some(SystemOperation::Grant { client, rights }),
        Action::Revoke { client } => Some(SystemOperation::Revoke { client }),
        Action::Resume { .. } | Action::Renew { .. } | Action::Execute { .. } | Action::Budget { .. } => None,
    }
}

fn draw_parameters(dice: &mut Dice) -> Parameters {
    let checkpoint_interval = dice.pick(&[2, 3, 8, 16]);
    let window = checkpoint_interval * dice.pick(&[2, 4]);
    let pipeline = dice.pick(&[1, 2, 4]);
    Parameters {
        checkpoint_interval,
        window,
        pipeline,
        // With the smaller batches, a few requests fill the bytes of an interval under the edition.
        batch_bytes: if pipeline == 2 { 1 << 11 } else { 1 << 13 },
        view_timeout_ms: dice.pick(&[100, 300]),
        status_interval_ms: dice.pick(&[50, 100]),
    }
}
