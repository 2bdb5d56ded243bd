//! The state in a snapshot, which answers questions about its history with the code that replicas answer with.
//!
//! The replicas that have signed the snapshot may all have lied. So the state can lack what every state has, and a
//! panic while it is read is a verdict on the file.

use crate::ceremony::text::unusable;
use crate::failure::Failure;
use crate::files::scratch::with_empty_map;
use crate::proof::allowed::Allowed;
use crate::snapshot::{OpenBackup, open_backup, refusal};
use crate::trust::{Trust, unverified};
use bytes::Bytes;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use synod_client_logic::receipt::Weakness;
use synod_governance::{Authority, Registration};
use synod_handover::StateCertificate;
use synod_kernel::change::Chain;
use synod_kernel::descriptor::Retention;
use synod_state::Service;
use synod_state::map::MerkleMap;
use synod_stores::machine::EtcdMachine;
use synod_stores::name::{Store, StoreName};

/// A verified state of a cluster with a retention.
pub(super) struct SavedState {
    path: PathBuf,
    /// The descriptors up to that of the state's epoch.
    pub(super) chain: Arc<Chain>,
    pub(super) certificate: StateCertificate,
    pub(super) weaknesses: BTreeSet<Weakness>,
    pub(super) retention: Retention,
    map: MerkleMap,
    authority: Authority,
    /// None for another service than etcd's data model, which keeps no history of its own.
    store: Option<Service<EtcdMachine>>,
}

impl SavedState {
    /// Verifies a snapshot, and runs `work` with its state. A large state lies in a temporary folder meanwhile.
    pub(super) fn open<T>(
        path: &Path,
        trust: &Trust,
        allowed: &Allowed,
        work: impl FnOnce(Self) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let OpenBackup { reader, chain, certificate, weaknesses } = open_backup(path, trust)?;
        let cluster = chain.current().clone();
        let why = "the cluster had no retention when this snapshot was saved, so the snapshot has no history";
        let retention = cluster.contents().retention().ok_or_else(|| unusable(path, why))?;
        with_empty_map(|empty| {
            let map = reader.load_into(empty.clone()).map_err(refusal(path))?.to_map();
            allowed.check(path, &weaknesses)?;
            let name = StoreName::parse(cluster.service()).filter(|name| name.store == Store::Etcd);
            let store = name.map(|name| {
                let store = Service::restore(Arc::new(EtcdMachine::of(&cluster, name)), map.clone());
                let store = checked(path, || Some(store.in_epoch(cluster.clone())))?;
                checked(path, || Some(store.check_state()))?.map(|()| store).map_err(|why| unusable(path, why))
            });
            let chain = Arc::new(chain);
            let authority = Authority::new(cluster);
            work(Self {
                path: path.to_owned(),
                chain,
                certificate,
                weaknesses,
                retention,
                map,
                authority,
                store: store.transpose()?,
            })
        })
    }

    /// The result of an operation that changes nothing, for an operator that may read all keys.
    pub(super) fn read(&self, operation: &Bytes) -> Result<Bytes, Failure> {
        checked(&self.path, || {
            let operator = *self.chain.current().contents().administrators().first()?;
            match &self.store {
                Some(store) => store.inspect(operator, self.certificate.name.seq, operation),
                None => self.authority.read(&self.map, operator, operation),
            }
        })
    }

    /// The clients that the cluster served.
    pub(super) fn clients(&self) -> Result<Vec<Registration>, Failure> {
        checked(&self.path, || Some(synod_governance::clients(self.chain.current(), &self.map)))
    }
}

/// Reads from the state of a snapshot, and refuses the snapshot if that panics or finds nothing.
fn checked<T>(path: &Path, read: impl FnOnce() -> Option<T>) -> Result<T, Failure> {
    let why = "replicas have signed this state, but parts of its history are missing or malformed";
    synod_storage::survive(read).flatten().ok_or_else(|| unverified(path, why))
}
