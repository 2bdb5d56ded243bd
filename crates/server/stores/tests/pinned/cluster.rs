//! One replica's service in a cluster with fixed keys, and the digest of all that it has answered and stored.

use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};
use synod_governance::{Rights, SystemOperation};
use synod_kernel::change::{Endorsement, Possession, Successor, consent_statement};
use synod_kernel::descriptor::{self, Budget, ClientEntry, Descriptor, Draft, Governance, Grant, OperatorEntry};
use synod_kernel::descriptor::{Origin, Parameters, ReplicaEntry, Retention, Rules, ServiceName, Succession};
use synod_kernel::ed25519::{Ed25519Signer, SecretKey};
use synod_kernel::{Batch, ClientId, Digest, Protocol, Request, RequestId, Seq, SessionId, plain};
use synod_state::{Context, ReplyBody, Resolution, Service, Space, StateMachine};
use synod_stores::machine::{EtcdMachine, KeyValueMachine};
use synod_stores::name::{Store, StoreName};
use synod_stores::restore::Restored;

/// Parties are numbers, from which their keys are derived.
pub(crate) type Party = u8;

const OPERATORS: [Party; 4] = [1, 2, 3, 4];
const REPLICAS: [Party; 4] = [10, 11, 12, 13];
/// The clients of the operators, and those of the replicas.
pub(crate) const VOTERS: [Party; 4] = [20, 21, 22, 23];
pub(crate) const CLOCKS: [Party; 4] = [24, 25, 26, 27];
/// The clients that have all rights to data at first.
pub(crate) const WRITERS: [Party; 3] = [30, 31, 32];
/// The clients that no descriptor names.
pub(crate) const GUESTS: [Party; 3] = [33, 34, 35];

pub(crate) const RETENTION_MS: u64 = 600_000;

/// What a descriptor says about governance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Terms {
    /// Format 1.
    Fixed,
    /// Format 2, or format 3 in a cluster that was restored.
    Registry,
    /// Format 4, without and with joint governance.
    Individual,
    Joint,
    /// Format 5.
    Retained,
    /// Format 6: as it is recommended, without a retention, and also without joint governance.
    Edition,
    EditionAlone,
    EditionOfIndividuals,
    /// Format 6 with the edition 2028: as it is recommended, and without a retention.
    Edition2028,
    Edition2028Alone,
}

/// The sizes by which the seeds of one test differ.
#[derive(Clone, Copy)]
pub(crate) struct Sizes {
    pub(crate) budget: Budget,
    pub(crate) undo_step: usize,
}

pub(crate) struct Cluster {
    pub(crate) verified: Arc<descriptor::Cluster>,
    pub(crate) service: Service<Box<dyn StateMachine>>,
    pub(crate) digest: Digest,
    pub(crate) seq: Seq,
    sizes: Sizes,
    /// How many requests each party has sent, and the last request of all.
    sent: BTreeMap<Party, u64>,
    pub(crate) last_request: Option<Request>,
}

pub(crate) fn secret(party: Party) -> SecretKey {
    SecretKey::from_seed(&[party; 32].into())
}

/// Deriving a key for each request would take most of the time of these tests.
fn signer(party: Party) -> &'static Ed25519Signer {
    static SIGNERS: LazyLock<Vec<Ed25519Signer>> =
        LazyLock::new(|| (0..=Party::MAX).map(secret).map(Ed25519Signer::client).collect());
    &SIGNERS[usize::from(party)]
}

pub(crate) fn public(party: Party) -> [u8; 32] {
    static KEYS: LazyLock<Vec<[u8; 32]>> =
        LazyLock::new(|| (0..=Party::MAX).map(|party| secret(party).public().to_bytes()).collect());
    KEYS[usize::from(party)]
}

pub(crate) fn id(party: Party) -> ClientId {
    ClientId::new(public(party))
}

pub(crate) fn possessions(party: Party) -> Box<[Possession; 2]> {
    Box::new([party, party + 100].map(|key| Possession::prove(&secret(key))))
}

fn client(party: Party) -> ClientEntry {
    let name = match CLOCKS.iter().position(|clock| *clock == party) {
        Some(position) => Descriptor::replica_client_name(position),
        None => format!("party-{party}"),
    };
    ClientEntry { name, key: public(party), transport_key: public(party + 100) }
}

fn rules(terms: Terms, budget: Budget) -> Option<Rules> {
    use Terms::{Edition, Edition2028, Edition2028Alone, EditionAlone, Fixed, Individual, Joint, Registry, Retained};
    if matches!(terms, Fixed | Registry) {
        return None;
    }
    let is_joint = matches!(terms, Joint | Retained | Edition | EditionAlone | Edition2028 | Edition2028Alone);
    let has_retention = matches!(terms, Retained | Edition | Edition2028);
    let edition = match terms {
        Individual | Joint | Retained => None,
        Edition2028 | Edition2028Alone => Some(descriptor::Edition::E2028),
        _ => Some(descriptor::Edition::E2027),
    };
    let grant = |party| {
        let is_first = party == WRITERS[0];
        let rights = Rights { users: is_joint && is_first, logins: has_retention && is_first, ..Rights::full() };
        Grant { client: client(party), rights }
    };
    Some(Rules {
        is_joint,
        registry: Some(descriptor::Registry { grants: WRITERS.map(grant).into() }),
        retention: has_retention.then_some(Retention { seconds: RETENTION_MS / 1000, budget }),
        edition,
    })
}

fn draft(terms: Terms, service: &str, budget: Budget) -> Draft {
    let replica = |(operator, party): (u16, Party)| ReplicaEntry {
        operator,
        voting_key: public(party),
        transport_key: public(party + 100),
        address: format!("replica-{party}:7600"),
        admin: String::new(),
    };
    let operator = |(key, voter)| OperatorEntry { name: client(voter).name, key: public(key) };
    let governance =
        Governance { administrators: VOTERS.map(id).into(), rules: rules(terms, budget), ..Governance::usual(4, 1) };
    let descriptor = Descriptor {
        dev: false,
        epoch: 0,
        protocol: Protocol::Pbft,
        faults: 1,
        parameters: Parameters::default(),
        operators: OPERATORS.into_iter().zip(VOTERS).map(operator).collect(),
        replicas: (0..).zip(REPLICAS).map(replica).collect(),
        clients: VOTERS.into_iter().chain(CLOCKS).chain(WRITERS).map(client).collect(),
        governance: (terms != Terms::Fixed).then_some(governance),
    };
    Draft { descriptor, service: ServiceName::new(service).ok() }
}

/// A service that knows nothing of rights and budgets. It stores each operation of an odd length under its first byte.
struct Own;

impl StateMachine for Own {
    fn apply(&self, space: &mut Space<'_>, _: &Context, operation: &Bytes) -> Bytes {
        let key = &operation[..operation.len().min(1)];
        let before = space.get(key).cloned().unwrap_or_default();
        if operation.len() % 2 == 1 {
            space.set(key, operation);
        }
        before
    }
}

fn machine(cluster: &descriptor::Cluster, sizes: Sizes) -> Arc<Box<dyn StateMachine>> {
    Arc::new(match StoreName::parse(cluster.service()) {
        Some(name) if name.store == Store::Etcd => {
            Box::new(EtcdMachine::of(cluster, name).with_undo_step(sizes.undo_step))
        }
        Some(name) => Box::new(KeyValueMachine(name)),
        None => Box::new(Own),
    })
}

fn signed(draft: Draft) -> Arc<descriptor::Cluster> {
    let signatures = OPERATORS.map(|operator| Some(secret(operator).sign(&draft.digest())));
    Arc::new(draft.descriptor.verify_with(draft.service, &signatures).unwrap())
}

impl Cluster {
    pub(crate) fn new(terms: Terms, service: &str, sizes: Sizes) -> Self {
        let verified = signed(draft(terms, service, sizes.budget));
        let mut service = Service::new(machine(&verified, sizes)).in_epoch(verified.clone());
        service.digest_writes(Seq::new(100));
        let sent = BTreeMap::new();
        Self { verified, service, digest: Digest::ZERO, seq: Seq::new(0), sizes, sent, last_request: None }
    }

    pub(crate) fn note(&mut self, bytes: &[u8]) {
        self.digest = Digest::of_parts("synod pinned rules", &[self.digest.as_bytes(), bytes]);
    }

    pub(crate) fn request(&mut self, sender: Party, operations: Vec<Bytes>) -> Request {
        let sent = self.sent.entry(sender).or_default();
        let (session, id) = (SessionId::new(1 + *sent / 50), RequestId::new(1 + *sent % 50));
        *sent += 1;
        Request::sign(session, id, operations, &self.verified.scope().domain, signer(sender)).unwrap()
    }

    /// Executes a batch, and returns the results of its last request.
    pub(crate) fn execute(&mut self, requests: Vec<Request>) -> Vec<Bytes> {
        self.seq = self.seq.next();
        self.last_request = requests.last().cloned();
        let outcomes = self.service.execute(self.seq, &Batch::new(requests));
        for outcome in &outcomes {
            self.note(&outcome.result);
            self.note(&outcome.floor.get().to_le_bytes());
        }
        self.note(self.service.root().as_bytes());
        self.note(&self.service.writes().to_le_bytes());
        match plain::decode(outcomes.last().unwrap().result.clone()) {
            Ok(Resolution { body: ReplyBody::Executed(results), .. }) => results,
            // The request was refused or postponed.
            Ok(_) | Err(_) => Vec::new(),
        }
    }

    /// Executes one operation in a batch of its own, and returns its result, or nothing if it was refused.
    pub(crate) fn call(&mut self, sender: Party, operation: impl Into<Bytes>) -> Bytes {
        let request = self.request(sender, vec![operation.into()]);
        self.execute(vec![request]).pop().unwrap_or_default()
    }

    /// Executes an operation as a read that is not ordered.
    pub(crate) fn read(&mut self, sender: Party, operation: &Bytes) -> Bytes {
        let result = self.service.read_by(id(sender), self.seq, operation, &mut |machine, space, context, it| {
            Some(machine.apply(space, context, it))
        });
        self.note(&[u8::from(result.is_some())]);
        let result = result.unwrap_or_default();
        self.note(&result);
        result
    }

    /// A successor with the approvals of so many operators.
    pub(crate) fn successor(&self, terms: Terms, service: &str, approvals: usize) -> Successor {
        let mut draft = draft(terms, service, self.sizes.budget);
        draft.descriptor.epoch = self.verified.epoch().get() + 1;
        draft.descriptor.governance.as_mut().unwrap().succession = Some(Succession {
            cluster: self.verified.scope().domain.cluster,
            predecessor: self.verified.digest(),
            proposed_ms: self.seq.get(),
            expires_ms: u64::MAX / 4,
            last_seq: self.seq.plus(10),
        });
        let approve = |(position, key)| Endorsement { position, signature: secret(key).sign(&draft.digest()) };
        let approvals = (0..).zip(OPERATORS).take(approvals).map(approve).collect();
        Successor { draft, possessions: Vec::new(), approvals }
    }

    /// Goes through a change, and begins the next epoch.
    pub(crate) fn change(&mut self, terms: Terms, service: &str) {
        let successor = self.successor(terms, service, OPERATORS.len());
        self.call(VOTERS[0], SystemOperation::Announce(Box::new(successor.clone())).encoded());
        let digest = successor.draft.digest();
        let statement = consent_statement(&digest);
        let consent = |(position, key)| Endorsement { position, signature: secret(key).sign(&statement) };
        let consents = (0..).zip(REPLICAS).map(consent).collect();
        self.call(VOTERS[0], SystemOperation::Switch { successor: digest, consents }.encoded());
        assert!(self.service.is_closed(), "the switch to {terms:?} was denied");

        self.verified = Arc::new(successor.verify(&self.verified).unwrap());
        let state = self.service.seal().to_map();
        self.service = Service::restore(machine(&self.verified, self.sizes), state).in_epoch(self.verified.clone());
        self.service.digest_writes(Seq::new(0));
    }

    /// Replaces the cluster by a new one that starts from a restored state.
    pub(crate) fn begin_anew(&mut self, terms: Terms, service: &str, first: &Restored) {
        let mut draft = draft(terms, service, self.sizes.budget);
        draft.descriptor.governance.as_mut().unwrap().origin =
            Some(Origin { seq: first.seq, state: first.state.root() });
        self.verified = signed(draft);
        let machine = machine(&self.verified, self.sizes);
        self.service = Service::restore(machine, first.state.to_map()).in_epoch(self.verified.clone());
        self.service.digest_writes(Seq::new(0));
        self.seq = first.seq;
        self.last_request = None;
    }
}
