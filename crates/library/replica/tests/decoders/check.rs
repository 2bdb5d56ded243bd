//! The check of files with evidence, and the clusters that it trusts.

use crate::verdict::Verdict;
use bytes::Bytes;
use std::sync::LazyLock;
use synod_handover::evidence::EvidenceFile;
use synod_kernel::Protocol;
use synod_kernel::change::Chain;
use synod_kernel::descriptor::{Descriptor, OperatorEntry, Parameters, ReplicaEntry};
use synod_kernel::ed25519::SecretKey;
use synod_replica::evidence::{EvidenceError, verify};

/// The key of the operator. Voting keys begin at 10, and each transport key is 100 more.
pub(crate) const OPERATOR: u8 = 1;
/// The only keys that have signed contradictory statements in the corpus.
const LIARS: [u8; 2] = [11, 14];

/// The first descriptors of a cluster of PBFT, and of one of guarded Paxos.
pub(crate) static TRUSTED: LazyLock<[Chain; 2]> = LazyLock::new(|| [Protocol::Pbft, Protocol::GuardedPaxos].map(first));

pub(crate) fn secret(number: u8) -> SecretKey {
    SecretKey::from_seed(&[number; 32].into())
}

pub(crate) fn replica(key: u8) -> ReplicaEntry {
    let [voting_key, transport_key] = [key, key + 100].map(|key| secret(key).public().to_bytes());
    ReplicaEntry { operator: 0, voting_key, transport_key, address: format!("host-{key}:1"), admin: String::new() }
}

fn first(protocol: Protocol) -> Chain {
    let descriptor = Descriptor {
        dev: false,
        epoch: 0,
        protocol,
        faults: 1,
        parameters: Parameters::default(),
        operators: vec![OperatorEntry { name: "alice".to_owned(), key: secret(OPERATOR).public().to_bytes() }],
        replicas: (10..14).map(replica).collect(),
        clients: Vec::new(),
        governance: None,
    };
    let signature = descriptor.sign(&secret(OPERATOR));
    Chain::new(descriptor.verify(&[Some(signature)]).expect("it is a cluster"))
}

/// A file is refused, or it is canonical, convicts a key that has lied, and shows where the statements differ.
pub(crate) fn evidence(input: &[u8]) -> Verdict {
    let file = Bytes::copy_from_slice(input);
    let Ok(parsed) = EvidenceFile::parse(&file) else { return Verdict::Malformed };
    assert_eq!(parsed.render(), input);
    let trusted = TRUSTED.iter().find(|chain| chain.current().digest() == parsed.lineage.cluster);
    match verify(&file, trusted.unwrap_or(&TRUSTED[0])) {
        Ok(verified) => {
            assert!(LIARS.map(replica).contains(verified.culprit()));
            assert!(verified.contradiction().rows.iter().any(|row| row.differs));
            Verdict::Valid
        }
        Err(EvidenceError::Format(_) | EvidenceError::Statements(_)) => Verdict::Malformed,
        Err(EvidenceError::Lineage(_) | EvidenceError::Possession) => Verdict::Forged,
        Err(EvidenceError::Protocol(_) | EvidenceError::Signature(_)) => Verdict::Forged,
    }
}
