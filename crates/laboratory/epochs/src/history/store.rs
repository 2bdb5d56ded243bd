//! The real service of a jointly governed cluster with a retention, and the means to ask it.

use super::RETENTION_MS;
use crate::plan::{Owner, SESSION, client_id, sign};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};
use synod_etcd::{Answer, Contents, EtcdStore, Level, Levels, Operation};
use synod_governance::audit::{Account, AuditAnswer, AuditQuestion, Status};
use synod_governance::{Rights, SystemAnswer, SystemOperation};
use synod_kernel::descriptor::{Budget, ClientEntry, Cluster, Descriptor, Draft, Governance, Grant, OperatorEntry};
use synod_kernel::descriptor::{Parameters, Registry, Retention, Rules};
use synod_kernel::signature::Author;
use synod_kernel::{Batch, ClientId, Digest, Encode, Protocol, Request, RequestId, Seq, plain};
use synod_state::{ReplyBody, Resolution, Service, Space};
use synod_testkit::symbolic::Referee;

/// The clients before these are those of the four operators.
pub(super) const THIEF: usize = 4;
pub(super) const HONEST: usize = 5;
pub(super) const BUDGET: Budget = Budget { live_bytes: 60_000, history_bytes: 900_000 };
/// More than all keys that the clients use can take, and less than their history.
pub(super) const QUOTA: u64 = 450_000;

/// The client of a replica. That of replica 3 is faulty.
pub(super) fn clock(replica: usize) -> ClientId {
    member(replica).clock()
}

fn member(host: usize) -> crate::plan::Member {
    crate::plan::Member { host, rotations: 0, moves: 0 }
}

static CLUSTER: LazyLock<Arc<Cluster>> = LazyLock::new(|| {
    let entry = |number| {
        let [key, transport_key] = [Owner::Client(number), Owner::ClientTransport(number)].map(Owner::public);
        ClientEntry { name: format!("party-{number}"), key, transport_key }
    };
    let thief = Grant { client: entry(THIEF), rights: Rights { users: true, logins: true, ..Rights::full() } };
    let registry = Some(Registry { grants: vec![thief, Grant { client: entry(HONEST), rights: Rights::full() }] });
    let retention = Some(Retention { seconds: RETENTION_MS / 1000, budget: BUDGET });
    let (administrators, rules) =
        ((0..4).map(client_id).collect(), Some(Rules { is_joint: true, registry, retention }));
    let operator = |number| OperatorEntry { name: entry(number).name, key: Owner::Operator(number).public() };
    let descriptor = Descriptor {
        dev: false,
        epoch: 0,
        protocol: Protocol::Pbft,
        faults: 1,
        parameters: Parameters::default(),
        operators: (0..4).map(operator).collect(),
        replicas: (0..4).map(|host| member(host).entry(0)).collect(),
        clients: (0..4).map(entry).chain((0..4).map(|host| member(host).clock_entry(host))).collect(),
        governance: Some(Governance { administrators, rules, ..Governance::usual(4, 1) }),
    };
    Arc::new(sign(Draft { descriptor, service: None }))
});

/// The service after the last batch.
pub(super) struct Store {
    service: Service<EtcdStore>,
    seq: Seq,
    requests: BTreeMap<ClientId, u64>,
}

impl Store {
    /// An empty store whose undo takes steps of this size.
    pub(super) fn new(undo_step: usize) -> Self {
        let levels = Levels { cluster: Digest::ZERO, first: Level::NEWEST, needed: usize::MAX };
        let machine = EtcdStore::new((0..4).map(clock), 2, QUOTA).with_levels(levels).with_undo_step(undo_step);
        let service = Service::new(Arc::new(machine)).in_epoch(CLUSTER.clone());
        Self { service, seq: Seq::default(), requests: BTreeMap::new() }
    }

    /// Executes a request in a batch of its own, and returns its results.
    pub(super) fn execute(&mut self, sender: ClientId, operations: Vec<Bytes>) -> Vec<Bytes> {
        let (scope, id) = (CLUSTER.scope(), self.requests.entry(sender).and_modify(|id| *id += 1).or_insert(1));
        let signer = Referee::new(0, scope.membership, []).signer(Author::Client(sender));
        let request = Request::sign(SESSION, RequestId::new(*id), operations, &scope.domain, &signer);
        self.seq = self.seq.next();
        let outcome = self.service.execute(self.seq, &Batch::new(vec![request.expect("it is short")])).remove(0);
        match plain::decode::<Resolution>(outcome.result).expect("a result is decodable").body {
            ReplyBody::Executed(results) => results,
            ReplyBody::Refused(why) => panic!("a request is refused: {why}"),
        }
    }

    /// The result of a read that is not ordered.
    pub(super) fn read(&self, sender: ClientId, operation: &Bytes) -> Bytes {
        let result = synod_storage::read(&self.service, sender, self.seq, operation);
        result.expect("a question changes nothing")
    }

    /// What the first operator learns of the audit log.
    pub(super) fn ask(&self, question: AuditQuestion) -> AuditAnswer {
        match SystemAnswer::parse(&self.read(client_id(0), &SystemOperation::Audit(question).encoded())) {
            Some(SystemAnswer::Audit(answer)) => answer,
            other => panic!("an operator gets {other:?}"),
        }
    }

    pub(super) fn status(&self) -> Status {
        let answer = self.ask(AuditQuestion::Status { seal: 0, after: Digest::ZERO });
        if let AuditAnswer::Status(status) = answer { status } else { panic!("{answer:?} is no status") }
    }

    pub(super) fn accounts(&self) -> Vec<Account> {
        let answer = self.ask(AuditQuestion::Accounts { after: None });
        if let AuditAnswer::Accounts(accounts) = answer { accounts } else { panic!("{answer:?} are no accounts") }
    }

    /// The bytes that count for the quota.
    pub(super) fn used_bytes(&self) -> u64 {
        let answer = Answer::parse(&self.read(client_id(HONEST), &Operation::Status.to_bytes().into()));
        if let Ok(Answer::Status { bytes, .. }) = answer { bytes } else { panic!("{answer:?} is no status") }
    }

    pub(super) fn contents(&self) -> Contents {
        Contents::of(&mut Space::new(&mut self.service.seal().to_map()))
    }

    /// Whether the store's part of the state has these bytes anywhere.
    pub(super) fn holds(&self, bytes: &[u8]) -> bool {
        let state = self.service.seal();
        state.map().prefix(&[1]).any(|(_, value)| value.windows(bytes.len()).any(|window| window == bytes))
    }
}
