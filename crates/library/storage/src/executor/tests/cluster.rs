//! The descriptor of a cluster with one replica, under the edition.

use std::sync::Arc;
use synod_kernel::descriptor::{
    ClientEntry, Cluster, Descriptor, Edition, Governance, Grant, OperatorEntry, Parameters, Registry, ReplicaEntry,
    Rights, Rules,
};
use synod_kernel::ed25519::SecretKey;
use synod_kernel::{ClientId, Protocol};

/// The numbers of the keys of two clients.
pub(crate) const WORKER: u8 = 30;
pub(crate) const OWN_CLIENT: u8 = 31;

pub(crate) fn public(number: u8) -> [u8; 32] {
    SecretKey::from_seed(&[number; 32].into()).public().to_bytes()
}

pub(crate) fn cluster() -> Arc<Cluster> {
    let client = |name, number| ClientEntry { name, key: public(number), transport_key: public(100 + number) };
    let (address, admin) = ("replica".to_owned(), String::new());
    let worker = Grant { client: client("worker".into(), WORKER), rights: Rights::full() };
    let (registry, administrators) = (Some(Registry { grants: vec![worker] }), vec![ClientId::new(public(4))]);
    let rules = Some(Rules { is_joint: true, registry, edition: Some(Edition::E2027), ..Rules::default() });
    let descriptor = Descriptor {
        dev: false,
        epoch: 0,
        protocol: Protocol::Pbft,
        faults: 0,
        parameters: Parameters::default(),
        operators: vec![OperatorEntry { name: "operator".into(), key: public(1) }],
        replicas: vec![ReplicaEntry { operator: 0, voting_key: public(2), transport_key: public(3), address, admin }],
        clients: vec![client("operator".into(), 4), client(Descriptor::replica_client_name(0), OWN_CLIENT)],
        governance: Some(Governance { administrators, rules, ..Governance::usual(1, 0) }),
    };
    let signature = descriptor.sign(&SecretKey::from_seed(&[1; 32].into()));
    Arc::new(descriptor.verify(&[Some(signature)]).unwrap())
}
