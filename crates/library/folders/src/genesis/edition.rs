//! A development cluster of an edition. Its descriptor is like that of a ceremony with four operators.

use super::{DevCluster, DevOptions, GenesisError, PairOfKeys, client_entry, describe, new_seed, numbered};
use super::{own_entries, public, write_operator, write_replicas};
use crate::{ClusterFile, OperatorSignature, ReplicaSettings, SecretSeed, create_folder, write_client_folder};
use std::path::Path;
use synod_kernel::ClientId;
use synod_kernel::descriptor::{
    Descriptor, Draft, Governance, Grant, OperatorEntry, Origin, Registry, Rights, Rules, ServiceName,
};
use synod_kernel::ed25519::SecretKey;

/// The names of the operators, and of their folders. They take turns in running the replicas.
pub const DEV_OPERATORS: [&str; 4] = ["alice", "bob", "carol", "dave"];
const OPERATOR_COUNT: u16 = 4;
/// So that no operator decides alone, however few replicas there are. It is also the most that four operators allow,
/// so a restored cluster cannot inherit more.
const FAULTY_OPERATORS: u16 = 1;

/// The terms of a development cluster of an edition, besides its [`DevOptions`].
#[derive(Clone, Debug)]
pub struct Founding {
    /// What the replicas run; none for the key-value store without a quota.
    pub service: Option<ServiceName>,
    /// The edition, the kind of governance and the retention. The registry is filled in.
    pub rules: Rules,
    /// The state to start from, if it is not empty. The caller puts its file into at least one replica's folder.
    pub origin: Option<Origin>,
    /// The names of the clients that this state has already.
    pub taken_names: Vec<String>,
    /// The names of the new clients and of their folders. If there are none, the clients are numbered.
    pub client_names: Vec<String>,
}

/// The secret keys of all parties.
struct Keys {
    operators: Vec<SecretSeed>,
    /// The client of each operator.
    administrators: Vec<PairOfKeys>,
    replicas: Vec<PairOfKeys>,
    /// The client of each replica.
    own_clients: Vec<PairOfKeys>,
    clients: Vec<PairOfKeys>,
}

/// Creates all keys and the signed descriptor. In `folder` it makes `replica-0` … `replica-(n-1)`, and `client`,
/// `client-2` … or the [named](Founding::client_names) folders for clients that have every right to data. The first
/// client may also save snapshots. Each of the [`DEV_OPERATORS`] gets a folder with `operator` and `client` in it.
/// [`DevCluster::operator`] is the first of those folders `operator`.
///
/// # Errors
/// If the options are not valid, `folder` exists and is not empty, or the system refuses.
pub fn dev_of_edition(
    folder: &Path,
    options: &DevOptions,
    mut founding: Founding,
    settings: impl Fn(u16) -> ReplicaSettings,
) -> Result<DevCluster, GenesisError> {
    if founding.client_names.is_empty() {
        let numbers = 1..=usize::from(options.clients.max(1));
        founding.client_names = numbers.map(|number| numbered("client", number)).collect();
    }
    let clients: Vec<_> = founding.client_names.iter().map(|name| folder.join(name)).collect();
    let keys = Keys {
        operators: DEV_OPERATORS.iter().map(|_| new_seed()).collect::<Result<_, _>>()?,
        administrators: PairOfKeys::several(DEV_OPERATORS.len())?,
        replicas: PairOfKeys::several(options.endpoints.len())?,
        own_clients: PairOfKeys::several(options.endpoints.len())?,
        clients: PairOfKeys::several(clients.len())?,
    };
    let draft = keys.draft(options, founding);
    let sign =
        |(operator, seed)| OperatorSignature { operator, signature: SecretKey::from_seed(seed).sign(&draft.digest()) };
    let signatures = (0..).zip(&keys.operators).map(sign).collect();
    let file = ClusterFile::new(draft.descriptor, draft.service, signatures);
    let cluster = file.clone().verify()?;

    create_folder(folder)?;
    let replicas = write_replicas(folder, &file, &keys.replicas, &keys.own_clients, settings)?;
    for (path, client) in clients.iter().zip(&keys.clients) {
        write_client_folder(path, &file, &client.signing, &client.transport)?;
    }
    for (name, (seed, client)) in DEV_OPERATORS.into_iter().zip(keys.operators.iter().zip(&keys.administrators)) {
        let home = folder.join(name);
        create_folder(&home)?;
        write_operator(&home.join("operator"), &file, name, seed)?;
        write_client_folder(&home.join("client"), &file, &client.signing, &client.transport)?;
    }
    let client = clients[0].clone();
    let operator = folder.join(DEV_OPERATORS[0]).join("operator");
    Ok(DevCluster { cluster, replicas, client, clients, operator })
}

impl Keys {
    fn draft(&self, options: &DevOptions, founding: Founding) -> Draft {
        let Founding { service, rules, origin, taken_names, client_names } = founding;
        let mut descriptor = describe(options, &self.operators[0], &self.replicas, &[]);
        for (replica, operator) in descriptor.replicas.iter_mut().zip((0..OPERATOR_COUNT).cycle()) {
            replica.operator = operator;
        }
        let names = || DEV_OPERATORS.into_iter().map(str::to_owned);
        let operators = names().zip(&self.operators).map(|(name, seed)| OperatorEntry { name, key: public(seed) });
        let voters: Vec<_> = names().zip(&self.administrators).map(|(name, keys)| client_entry(name, keys)).collect();
        let is_joint = rules.is_joint;
        let has_retention = rules.retention.is_some();
        let mut grants = Vec::new();
        for (mut name, keys) in client_names.into_iter().zip(&self.clients) {
            while taken_names.contains(&name) {
                name += ".new";
            }
            // A snapshot has what a service keeps from its clients, such as the calls of the others.
            let snapshots = is_joint && grants.is_empty();
            let rights = Rights { users: is_joint, snapshots, logins: has_retention, ..Rights::full() };
            grants.push(Grant { client: client_entry(name, keys), rights });
        }
        let registry = Some(Registry { grants });
        let governance = Governance {
            administrators: voters.iter().map(|voter| ClientId::new(voter.key)).collect(),
            origin,
            rules: Some(Rules { registry, ..rules }),
            ..Governance::usual(OPERATOR_COUNT, FAULTY_OPERATORS)
        };
        let descriptor = Descriptor {
            operators: operators.collect(),
            clients: voters.into_iter().chain(own_entries(&self.own_clients)).collect(),
            governance: Some(governance),
            ..descriptor
        };
        Draft { descriptor, service }
    }
}
