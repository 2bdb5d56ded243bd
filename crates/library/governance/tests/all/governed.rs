//! For the tests of governance and the handover: a cluster with real keys, and a service in its current epoch.
#![allow(clippy::unwrap_used)]

use crate::fixture::{Counter, ask_as, body, run, service};
use alloc::sync::Arc;
use synod_governance::{Denial, SystemAnswer, SystemOperation};
use synod_kernel::change::{Endorsement, Possession, Successor, consent_statement};
use synod_kernel::descriptor::{
    ClientEntry, Cluster, Descriptor, Draft, Governance, OperatorEntry, Parameters, ReplicaEntry, Rules, Succession,
};
use synod_kernel::ed25519::SecretKey;
use synod_kernel::{ClientId, Protocol, Seq};
use synod_state::{ReplyBody, Service, StateMachine};

/// The numbers of keys. Voting keys begin at 10, and a transport key is 100 above the key of its owner.
pub(crate) const OPERATOR: u8 = 1;
pub(crate) const ADMINISTRATOR: u8 = 30;
pub(crate) const WORKER: u8 = 31;
/// The client of replica 0.
pub(crate) const REPLICA_CLIENT: u8 = 32;
/// No descriptor lists it at first.
pub(crate) const GUEST: u8 = 33;

pub(crate) fn secret(number: u8) -> SecretKey {
    SecretKey::from_seed(&[number; 32].into())
}

pub(crate) fn public(number: u8) -> [u8; 32] {
    secret(number).public().to_bytes()
}

pub(crate) fn id(number: u8) -> ClientId {
    ClientId::new(public(number))
}

pub(crate) fn replica(number: u8) -> ReplicaEntry {
    let (voting_key, transport_key) = (public(number), public(100 + number));
    ReplicaEntry { operator: 0, voting_key, transport_key, address: number.to_string(), admin: String::new() }
}

pub(crate) fn client(number: u8) -> ClientEntry {
    let name = if number == REPLICA_CLIENT { Descriptor::replica_client_name(0) } else { number.to_string() };
    ClientEntry { name, key: public(number), transport_key: public(100 + number) }
}

pub(crate) fn governance() -> Governance {
    Governance { administrators: vec![id(ADMINISTRATOR)], ..Governance::usual(1, 1) }
}

/// A service, and what is needed to send it requests.
pub(crate) struct Governed<M = Counter> {
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) service: Service<M>,
    pub(crate) seq: u64,
}

impl Governed {
    /// A cluster of four. Without governance its descriptor has format 1.
    pub(crate) fn new(governance: Option<Governance>) -> Self {
        Self::of(Descriptor {
            dev: false,
            epoch: 0,
            protocol: Protocol::Pbft,
            faults: 1,
            parameters: Parameters::default(),
            operators: vec![OperatorEntry { name: "operator".into(), key: public(OPERATOR) }],
            replicas: (10..14).map(replica).collect(),
            clients: (ADMINISTRATOR..GUEST).map(client).collect(),
            governance,
        })
    }

    /// The keys of the descriptor's operators are numbered from [`OPERATOR`] on.
    pub(crate) fn of(descriptor: Descriptor) -> Self {
        let sign = |number| Some(descriptor.sign(&secret(number)));
        let signatures: Vec<_> = (OPERATOR..).take(descriptor.operators.len()).map(sign).collect();
        let cluster = Arc::new(descriptor.verify(&signatures).unwrap());
        Self { service: service().in_epoch(cluster.clone()), cluster, seq: 0 }
    }
}

impl<M: StateMachine> Governed<M> {
    /// An approved successor that may be executed up to batch 50.
    pub(crate) fn successor(&self, proposed_ms: u64, change: impl FnOnce(&mut Draft)) -> Successor {
        let (cluster, predecessor) = (self.cluster.scope().domain.cluster, self.cluster.digest());
        let succession =
            Some(Succession { cluster, predecessor, proposed_ms, expires_ms: 1000, last_seq: Seq::new(50) });
        let before = self.cluster.contents().governance.clone().unwrap_or_else(governance);
        let rules = before.rules.clone().map(|rules| Rules { registry: None, ..rules });
        let (epoch, governance) = (self.cluster.epoch().get() + 1, Some(Governance { succession, rules, ..before }));
        let descriptor = Descriptor { epoch, governance, ..self.cluster.contents().clone() };
        let mut draft = Draft { descriptor, service: None };
        change(&mut draft);
        let (before, keys) = (self.cluster.contents().keys(), draft.descriptor.keys());
        let is_new = |number: &u8| keys.contains_key(&public(*number)) && !before.contains_key(&public(*number));
        let possessions = (10..40).chain(110..140).filter(is_new).map(|it| Possession::prove(&secret(it))).collect();
        let approve = |(position, number)| Endorsement { position, signature: secret(number).sign(&draft.digest()) };
        let approvals = (0..).zip(OPERATOR..).take(self.cluster.contents().threshold()).map(approve).collect();
        Successor { draft, possessions, approvals }
    }

    /// Executes one operation in a batch of its own.
    pub(crate) fn send(&mut self, sender: u8, operation: &[u8]) -> ReplyBody {
        self.seq += 1;
        // An id may not be far ahead of the sender's last id in its session.
        let (session, number) = (1 + self.seq / 60, 1 + self.seq % 60);
        body(&run(&mut self.service, self.seq, &ask_as(id(sender), session, number, &[operation])))
    }

    pub(crate) fn answer(&mut self, sender: u8, operation: &SystemOperation) -> SystemAnswer {
        let ReplyBody::Executed(results) = self.send(sender, &operation.encoded()) else { panic!("refused") };
        SystemAnswer::parse(&results[0]).unwrap()
    }

    pub(crate) fn govern(&mut self, sender: u8, operation: &SystemOperation) -> Result<(), Denial> {
        if let SystemAnswer::Denied(denial) = self.answer(sender, operation) { Err(denial) } else { Ok(()) }
    }

    /// The first administrator of this epoch, which a change may have replaced. Clients are named by their numbers.
    fn administrator(&self) -> u8 {
        let descriptor = self.cluster.contents();
        let first = descriptor.administrators().first();
        let entry = descriptor.clients.iter().find(|entry| first.is_some_and(|it| *it.as_bytes() == entry.key));
        entry.map_or(ADMINISTRATOR, |entry| entry.name.parse().unwrap())
    }

    pub(crate) fn announce(&mut self, successor: &Successor) -> Result<(), Denial> {
        self.govern(self.administrator(), &SystemOperation::Announce(Box::new(successor.clone())))
    }

    /// Switches with the consents of the successor's replicas at these positions.
    pub(crate) fn switch(&mut self, successor: &Successor, positions: &[u16]) -> Result<(), Denial> {
        let digest = successor.draft.digest();
        let consent = |position: &u16| {
            let number = successor.draft.descriptor.replicas[usize::from(*position)].address.parse().unwrap();
            Endorsement { position: *position, signature: secret(number).sign(&consent_statement(&digest)) }
        };
        let consents = positions.iter().map(consent).collect();
        self.govern(self.administrator(), &SystemOperation::Switch { successor: digest, consents })
    }

    /// Goes through a whole change.
    pub(crate) fn change(&mut self, change: impl FnOnce(&mut Draft)) {
        let successor = self.successor(1, change);
        self.announce(&successor).unwrap();
        self.complete(&successor);
    }

    /// Switches to a successor that was announced, and begins its epoch.
    pub(crate) fn complete(&mut self, successor: &Successor) {
        self.switch(successor, &[0, 1, 2, 3]).unwrap();
        self.cluster = Arc::new(successor.verify(&self.cluster).unwrap());
        self.service = self.service.clone().in_epoch(self.cluster.clone());
    }
}
