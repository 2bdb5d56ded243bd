//! Runs synod's own stores in a replica, and says what they have refused.

pub mod level;
mod refused;
pub mod usage;

pub use refused::refusal;
pub(crate) use refused::{explained_refusal, lack_of_all_rights};

use std::sync::Arc;
use std::time::Duration;
use synod_etcd::{LeaseId, Leases, Renewal};
use synod_folders::{FileError, FileProblem, ReplicaFolder};
use synod_kernel::descriptor::{Cluster, ServiceName};
use synod_node::{ReplicaOptions, RunError, RunningClock, Services};
use synod_state::StateMachine;
use synod_stores::level::{check_known, levels};
use synod_stores::machine::{EtcdMachine, KeyValueMachine, LeaseClock};
use synod_stores::name::{Store, StoreName};
use synod_terminal::failure::{Cause, Failure};

/// The store that a cluster runs. Refuses somebody's own service: its replicas and clients are other programs.
pub fn store_of(cluster: &Cluster) -> Result<Store, Failure> {
    name_of(cluster).map(|name| name.store)
}

/// The refusal of a quota for somebody's own service.
pub fn no_quota_for_own_service() -> Failure {
    Failure::new(Cause::Usage, "--quota is for synod's stores; a service of your own limits its state itself")
}

/// The name of the store that a cluster runs, if this program can run that store.
fn name_of(cluster: &Cluster) -> Result<StoreName, Failure> {
    let refusal = |sentence| Failure::new(Cause::Configuration, sentence);
    let name = StoreName::parse(cluster.service()).ok_or_else(|| {
        let service = cluster.service().map(ServiceName::as_str).unwrap_or_default();
        refusal(format!(
            "the descriptor says that this cluster runs the service `{service}`, and not one of synod's own; use the \
             program of that service"
        ))
    })?;
    if name.store == Store::Etcd && cluster.contents().replica_clients().len() != cluster.contents().replicas.len() {
        let sentence = "the descriptor names the service `etcd`, but no client for each replica, which it needs to end \
                        leases; make the cluster with `synod genesis dev`";
        return Err(refusal(sentence.to_owned()));
    }
    check_known(name.first_level()).map(|()| name).map_err(refusal)
}

/// What the replica in this folder executes. For etcd's data model this starts the threads that measure leases and
/// raise the level, which end with the epoch.
fn start(folder: &ReplicaFolder, options: &mut ReplicaOptions) -> Result<Box<dyn StateMachine>, Failure> {
    let cluster = folder.cluster();
    let name = name_of(folder.cluster())?;
    if name.store == Store::KeyValue {
        return Ok(Box::new(KeyValueMachine(name)));
    }
    let clock = ThreadClock(RunningClock::start(&Leases, options));
    let consents = level::take_part(folder, levels(cluster, name.first_level()))?;
    Ok(Box::new(EtcdMachine::of(cluster, name).in_replica(Box::new(clock), consents)))
}

/// The clock for leases that runs on a thread of this replica.
struct ThreadClock(Arc<RunningClock>);

impl LeaseClock for ThreadClock {
    fn tell_of_news(&self) {
        self.0.tell_of_news();
    }

    fn time_left(&self, id: LeaseId, renewal: Renewal) -> Option<Duration> {
        self.0.show(|clock, now| Leases::time_left(clock, id, renewal, now))
    }
}

/// The stores as the services of a program, so that a change can move a cluster from one to another.
#[derive(Clone, Copy, Debug)]
pub struct Stores;

impl Services for Stores {
    fn can_run(&self, name: Option<&ServiceName>) -> bool {
        StoreName::parse(name).is_some_and(|name| check_known(name.first_level()).is_ok())
    }

    fn can_switch_to(&self, name: Option<&ServiceName>) -> bool {
        StoreName::parse(name).is_some()
    }

    fn is_checked(&self) -> bool {
        true
    }

    fn needs_clocks(&self, name: Option<&ServiceName>) -> bool {
        Store::of_service(name) == Some(Store::Etcd)
    }

    fn quota_bytes(&self, name: Option<&ServiceName>) -> Option<u64> {
        Some(StoreName::parse(name)?.quota()?.bytes())
    }

    fn shows_all_to_readers(&self) -> bool {
        true
    }

    fn start(&self, folder: &ReplicaFolder, options: &mut ReplicaOptions) -> Result<Arc<dyn StateMachine>, RunError> {
        let store = start(folder, options).map_err(|failure| {
            let place = failure.message().unwrap_or_default().to_owned();
            let problem = FileProblem::Value { place, why: "the store cannot start" };
            FileError { path: folder.path().to_owned(), problem }
        })?;
        Ok(Arc::new(store))
    }
}
