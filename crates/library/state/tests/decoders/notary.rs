//! Writes proofs, true and false ones, with all keys of a small cluster. The seed of each key is one byte, repeated.
//!
//! It is shared by the tests of the decoder, its fuzz target, and the test vectors.
#![allow(clippy::unwrap_used, dead_code, reason = "each of them needs a part")]

use bytes::Bytes;
use synod_kernel::change::{Chain, Endorsement, Lineage, Link, Possession, Successor};
use synod_kernel::descriptor::{
    Budget, ClientEntry, Descriptor, Draft, Governance, Grant, OperatorEntry, Parameters, Registry, ReplicaEntry,
    Retention, Rights, Rules, Succession,
};
use synod_kernel::ed25519::{Ed25519Signer, SecretKey};
use synod_kernel::reply::AnswerCertificate;
use synod_kernel::{
    ClientId, Digest, Encode, Faults, Membership, Protocol, ReplicaId, Reply, Request, RequestId, RequestKey, Seq,
    SessionId, Signature, View, Writer,
};
use synod_state::{ReplyBody, Resolution};

/// The seed of the client. Those of operators begin at 1 and voting keys at 10; a transport key is 100 above its owner.
pub(crate) const CLIENT: u8 = 30;
/// For each replica: the position of an answer among those that it signs together, and how many these are.
const TREES: [(usize, usize); 4] = [(0, 1), (4, 5), (1, 3), (2, 6)];

pub(crate) fn secret(seed: u8) -> SecretKey {
    SecretKey::from_seed(&[seed; 32].into())
}

pub(crate) fn public(seed: u8) -> [u8; 32] {
    secret(seed).public().to_bytes()
}

/// The secret of a public key in one of these clusters.
fn secret_of(key: &[u8; 32]) -> SecretKey {
    secret((1..20).chain(110..120).find(|seed| public(*seed) == *key).unwrap())
}

pub(crate) fn replica(operator: u16, seed: u8) -> ReplicaEntry {
    let (address, admin) = (format!("r{seed}.example:7600"), "127.0.0.1:7604".to_owned());
    ReplicaEntry { operator, voting_key: public(seed), transport_key: public(100 + seed), address, admin }
}

/// The seeds of the clients with which the operators vote under a retention. Those of the replicas follow.
pub(crate) const VOTERS: [u8; 4] = [40, 41, 42, 43];

/// Gives a draft joint governance and a retention, under which the client may do everything.
pub(crate) fn with_retention(Draft { descriptor, .. }: &mut Draft) {
    let client = |(name, seed)| ClientEntry { name, key: public(seed), transport_key: public(100 + seed) };
    let names = descriptor.operators.iter().map(|operator| operator.name.clone());
    descriptor.clients =
        names.chain((0..4).map(Descriptor::replica_client_name)).zip(VOTERS[0]..).map(client).collect();
    let budget = Budget { live_bytes: 1 << 20, history_bytes: 1 << 30 };
    let rights = Rights { users: true, logins: true, budget: Some(budget), ..Rights::full() };
    let registry = Some(Registry { grants: vec![Grant { client: client(("shop".into(), CLIENT)), rights }] });
    let governance = descriptor.governance.get_or_insert(Governance::usual(4, 1));
    governance.administrators = VOTERS.map(|seed| ClientId::new(public(seed))).into();
    governance.rules =
        Some(Rules { is_joint: true, registry, retention: Some(Retention { seconds: 60, budget }), edition: None });
}

/// A cluster in an epoch.
#[derive(Clone)]
pub(crate) struct Notary {
    pub(crate) chain: Chain,
    /// The signatures of the operators under the first descriptor.
    pub(crate) signatures: Vec<Signature>,
}

/// The parts of a receipt, before replicas sign it.
#[derive(Clone)]
pub(crate) struct Unsigned {
    pub(crate) request: Request,
    /// The request that the answer names.
    pub(crate) key: RequestKey,
    pub(crate) seq: u64,
    pub(crate) resolution: Bytes,
    pub(crate) signers: Vec<u16>,
}

impl Notary {
    /// Four operators run the key-value store under PBFT with a descriptor of format 1, unless `edit` changes that.
    pub(crate) fn new(edit: impl FnOnce(&mut Draft)) -> Self {
        let operator = |(seed, name): (u8, &str)| OperatorEntry { name: name.to_owned(), key: public(seed) };
        let descriptor = Descriptor {
            dev: false,
            epoch: 0,
            protocol: Protocol::Pbft,
            faults: 1,
            parameters: Parameters::default(),
            operators: (1..).zip(["alice", "bob", "carol", "dave"]).map(operator).collect(),
            replicas: (0..4).zip(10..).map(|(operator, seed)| replica(operator, seed)).collect(),
            clients: vec![ClientEntry {
                name: "shop".into(),
                key: public(CLIENT),
                transport_key: public(100 + CLIENT),
            }],
            governance: None,
        };
        let mut draft = Draft { descriptor, service: None };
        edit(&mut draft);
        let signatures: Vec<Signature> = (1..=4).map(|seed| secret(seed).sign(&draft.digest())).collect();
        let given: Vec<_> = signatures.iter().copied().map(Some).collect();
        Self { chain: Chain::new(draft.descriptor.verify_with(draft.service, &given).unwrap()), signatures }
    }

    /// A link that ends the epoch with the batch `seq`, signed by just enough operators and replicas.
    pub(crate) fn link(&self, seq: u64, edit: impl FnOnce(&mut Draft)) -> Link {
        let (before, last_seq) = (self.chain.current(), Seq::new(1_000));
        let (cluster, predecessor) = (before.scope().domain.cluster, before.digest());
        let succession = Some(Succession { cluster, predecessor, proposed_ms: 1, expires_ms: 2, last_seq });
        let (epoch, governance) =
            (before.epoch().get() + 1, Some(Governance { succession, ..Governance::usual(4, 1) }));
        let descriptor = Descriptor { epoch, governance, ..before.contents().clone() };
        let mut draft = Draft { descriptor, service: before.service().cloned() };
        edit(&mut draft);
        let new = draft.descriptor.keys().into_keys().filter(|key| !before.contents().keys().contains_key(key));
        let possessions = new.map(|key| Possession::prove(&secret_of(&key))).collect();
        let operators = before.contents().operators.iter().take(before.contents().threshold());
        let approvals = endorse(operators.map(|operator| operator.key), &draft.digest());
        let (successor, state) = (Successor { draft, possessions, approvals }, Digest([7; 32]));
        let link = Link { successor, seq: Seq::new(seq), state, votes: Vec::new() };
        let replicas = before.contents().replicas.iter().take(before.scope().membership.strong());
        Link { votes: endorse(replicas.map(|replica| replica.voting_key), &link.closing().digest(before)), ..link }
    }

    /// The cluster after such a link.
    pub(crate) fn changed(&self, seq: u64, edit: impl FnOnce(&mut Draft)) -> Self {
        let mut next = self.clone();
        next.chain.extend(self.link(seq, edit)).unwrap();
        next
    }

    /// A request that was executed at `seq`, with a result for each operation. Replicas 1 and 2 will sign.
    pub(crate) fn executed(&self, seq: u64, steps: &[(Vec<u8>, Vec<u8>)]) -> Unsigned {
        let (operations, results) = steps.iter().cloned().map(|(one, other)| (one.into(), other.into())).unzip();
        let (domain, signer) = (self.chain.current().scope().domain, Ed25519Signer::client(secret(CLIENT)));
        let request = Request::sign(SessionId::new(7), RequestId::new(seq), operations, &domain, &signer).unwrap();
        let resolution = Resolution::encoded(&request, ReplyBody::Executed(results));
        Unsigned { key: request.key(), request, seq, resolution, signers: vec![1, 2] }
    }

    /// The certificate of the replicas of this epoch, however few they are.
    pub(crate) fn certificate(&self, unsigned: &Unsigned) -> AnswerCertificate {
        let (cluster, seq) = (self.chain.current(), Seq::new(unsigned.seq));
        let reply = |id: &u16| {
            let ((index, count), entry) = (TREES[usize::from(*id)], &cluster.contents().replicas[usize::from(*id)]);
            let mut answers = vec![(RequestKey { id: RequestId::new(999), ..unsigned.key }, seq, Bytes::new()); count];
            answers[index] = (unsigned.key, seq, unsigned.resolution.clone());
            let signer = Ed25519Signer::replica(ReplicaId::new(*id), secret_of(&entry.voting_key));
            Reply::sign_all(View::default(), answers, &cluster.scope().domain, &signer).swap_remove(index)
        };
        let replies: Vec<Reply> = unsigned.signers.iter().map(reply).collect();
        AnswerCertificate::gather(replies[0].answer(), &replies, &Membership::new(4, Faults::Crash(1)).unwrap())
            .unwrap()
    }

    /// An encoded receipt.
    pub(crate) fn sign(&self, unsigned: &Unsigned) -> Vec<u8> {
        let mut writer = Writer::default();
        unsigned.request.encode(&mut writer);
        writer.bytes(&unsigned.resolution);
        self.certificate(unsigned).encode(&mut writer);
        writer.into_bytes()
    }

    pub(crate) fn lineage(&self) -> Lineage {
        Lineage::of(&self.chain, self.chain.epoch())
    }

    /// The file of a proof from this epoch.
    pub(crate) fn prove(&self, receipts: &[Unsigned]) -> Vec<u8> {
        file(&self.lineage(), &receipts.iter().map(|unsigned| self.sign(unsigned)).collect::<Vec<_>>())
    }
}

/// The file of a proof with these links and these encoded receipts.
pub(crate) fn file(lineage: &Lineage, receipts: &[Vec<u8>]) -> Vec<u8> {
    let mut writer = Writer::default();
    writer.raw(b"synod proof 1\n");
    lineage.encode(&mut writer);
    writer.count(receipts.len());
    receipts.iter().for_each(|receipt| writer.bytes(receipt));
    writer.into_bytes()
}

fn endorse(keys: impl Iterator<Item = [u8; 32]>, digest: &Digest) -> Vec<Endorsement> {
    (0..).zip(keys).map(|(position, key)| Endorsement { position, signature: secret_of(&key).sign(digest) }).collect()
}
