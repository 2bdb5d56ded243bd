//! synod's own stores: the key-value store, which descriptors do not name, and etcd's data model.

use crate::level;
use crate::migration;
use crate::quota::{ADVICE, LimitedStore, Quota};
use bytes::Bytes;
use std::sync::Arc;
use synod_etcd::{Answer, Error, EtcdStore, LeaseId, Leases, Level, Levels, Question, Revision, Seconds};
use synod_kernel::Encode;
use synod_kernel::descriptor::{Cluster, ServiceName};
use synod_kv::KeyValueStore;
use synod_node::genesis::replica_clients;
use synod_node::{FileError, FileProblem, ReplicaFolder, ReplicaOptions, RunError, RunningClock, Services};
use synod_state::{Context, Space, StateMachine};
use synod_terminal::failure::{Cause, Failure};

/// The name of etcd's data model in a descriptor.
pub const ETCD: &str = "etcd";
/// The name of the key-value store, which descriptors have only with a quota.
const KV: &str = "kv";
/// What stands between the name of a store and its quota.
const WITH_QUOTA: &str = "/quota-";
/// What stands between `etcd` and the level at which a cluster starts. Without it that is 0.
const WITH_LEVEL: &str = "/level-";
/// An alarm has the same effect as a full store.
const DISARM: &str = "`etcdctl alarm disarm` if somebody has raised an alarm";

/// One of the services that come with synod.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Store {
    /// The key-value store.
    KeyValue,
    /// etcd's data model, which also executes the operations of the key-value store.
    Etcd,
}

impl Store {
    /// The service that a cluster runs. Refuses somebody's own: its replicas and clients are other programs.
    pub fn of(cluster: &Cluster) -> Result<Self, Failure> {
        let refuse = |sentence| Err(Failure::new(Cause::Configuration, sentence));
        let Some(service) = cluster.service() else { return Ok(Self::KeyValue) };
        let has_clocks = replica_clients(cluster.contents()).len() == cluster.contents().replicas.len();
        match Self::named(service) {
            Some((Self::Etcd, _)) if !has_clocks => refuse(
                "the descriptor names the service `etcd`, but no client for each replica, which it needs to end \
                 leases; make the cluster with `synod genesis dev --service etcd`"
                    .to_owned(),
            ),
            Some(_) if first_level(service) > Level::NEWEST => refuse(level::needs_upgrade(first_level(service))),
            Some((known, _)) => Ok(known),
            None => refuse(format!(
                "the descriptor says that this cluster runs the service `{service}`, and not one of synod's own; use \
                 the program of that service"
            )),
        }
    }

    /// The store that a name stands for, and its quota.
    pub fn named(name: &ServiceName) -> Option<(Self, Quota)> {
        let name = without_level(name);
        match name.split_once(WITH_QUOTA) {
            None if name == ETCD => Some((Self::Etcd, Quota::OF_ETCD)),
            Some((ETCD, quota)) => Some((Self::Etcd, quota.parse().ok()?)),
            Some((KV, quota)) => Some((Self::KeyValue, quota.parse().ok()?)),
            Some(_) | None => None,
        }
    }

    /// The store that a descriptor with this service runs; none for somebody's own service.
    pub fn of_service(service: Option<&ServiceName>) -> Option<Self> {
        service.map_or(Some(Self::KeyValue), |name| Self::named(name).map(|(store, _)| store))
    }

    /// The name of a store with a quota. Refuses a service of somebody's own.
    pub fn name_with(service: Option<&ServiceName>, quota: Quota) -> Result<ServiceName, Failure> {
        let name = ServiceName::new(&format!("{}{WITH_QUOTA}{quota}", service.map_or(KV, without_level)));
        let sentence = "--quota is for synod's stores; a service of your own limits its state itself";
        name.ok().filter(|name| Self::named(name).is_some()).ok_or_else(|| Failure::new(Cause::Usage, sentence))
    }

    /// The quota of the store that a cluster runs, if it has one.
    pub fn quota(cluster: &Cluster) -> Option<Quota> {
        Self::named(cluster.service()?).map(|(_, quota)| quota)
    }

    /// What the replica in this folder executes. For etcd's data model this starts the threads that measure leases and
    /// raise the level, which end with the epoch.
    pub fn start(self, folder: &ReplicaFolder, options: &mut ReplicaOptions) -> Result<Box<dyn StateMachine>, Failure> {
        Ok(migration::attend(folder.cluster().service(), self.machine(folder, options)?))
    }

    fn machine(self, folder: &ReplicaFolder, options: &mut ReplicaOptions) -> Result<Box<dyn StateMachine>, Failure> {
        let cluster = folder.cluster();
        let quota = match (self, Self::quota(cluster)) {
            (Self::KeyValue, None) => return Ok(Box::new(KeyValueStore)),
            (Self::KeyValue, Some(quota)) => return Ok(Box::new(LimitedStore(quota))),
            (Self::Etcd, quota) => quota.unwrap_or(Quota::OF_ETCD).bytes(),
        };
        let clock = RunningClock::start(&Leases, folder, options)?;
        let (clocks, votes) = (replica_clients(cluster.contents()), cluster.scope().membership.weak());
        let store = EtcdStore::new(clocks, votes, quota).with_levels(levels(cluster));
        level::attend(folder, levels(cluster), Box::new(Clocked { store, tags: tags(), clock }))
    }
}

/// The name of a service with etcd's data model, for a new cluster: it starts at the newest level.
pub fn at_newest_level(name: &ServiceName) -> ServiceName {
    let name = format!("{}{WITH_LEVEL}{}", without_level(name), Level::NEWEST);
    ServiceName::new(&name).expect("the name of a store is short")
}

/// A name of etcd's data model, and the level that ends it.
fn split_level(name: &ServiceName) -> Option<(&str, Level)> {
    let (store, number) = name.as_str().rsplit_once(WITH_LEVEL)?;
    let is_etcd = store.split_once(WITH_QUOTA).map_or(store, |(store, _)| store) == ETCD;
    Some((store, Level { number: number.parse().ok()? })).filter(|_| is_etcd)
}

/// The name of a service as its operator has typed it.
pub fn without_level(name: &ServiceName) -> &str {
    split_level(name).map_or(name.as_str(), |(store, _)| store)
}

pub(crate) fn first_level(name: &ServiceName) -> Level {
    split_level(name).map(|(_, level)| level).unwrap_or_default()
}

/// The levels of a cluster with etcd's data model.
fn levels(cluster: &Cluster) -> Levels {
    level::levels(cluster, cluster.service().map(first_level).unwrap_or_default())
}

/// What etcd's data model answers to an operation of the key-value store that it does not carry out, if `result` is
/// that.
pub fn refusal(result: &Bytes) -> Option<Failure> {
    let Ok(Answer::Refused(why)) = Answer::parse(result) else { return None };
    let sentence = match why {
        Error::NoSpace => {
            format!("a write was refused, because the store is full. {ADVICE}, and {DISARM}")
        }
        Error::Compacted => {
            "the store has forgotten this revision meanwhile, because somebody has compacted it; read again".to_owned()
        }
        Error::PermissionDenied => {
            "the store refused, because this client lacks the right, is suspended, or is a replica's own client; \
             `synod client list` shows its rights, and `synod status` a suspension"
                .to_owned()
        }
        why => format!("the store refused: {}", why.text()),
    };
    Some(Failure::new(Cause::Failed, sentence))
}

/// A store that tells the clock of its replica of operations on leases, and tells clients what that clock shows.
struct Clocked {
    store: EtcdStore,
    /// What the answers to these operations begin with.
    tags: [u8; 2],
    clock: Arc<RunningClock>,
}

fn tags() -> [u8; 2] {
    let revision = Revision::default();
    let grant = Answer::LeaseGrant { revision, id: LeaseId::NONE, ttl: Seconds::default() };
    let renew = Answer::LeaseRenew { revision, leases: Vec::new() };
    [grant, renew].map(|answer| answer.to_bytes()[0])
}

impl StateMachine for Clocked {
    fn apply(&self, space: &mut Space<'_>, context: &Context, operation: &Bytes) -> Bytes {
        let answer = self.store.apply(space, context, operation);
        if answer.first().is_some_and(|tag| self.tags.contains(tag)) {
            self.clock.tell_of_news();
        }
        answer
    }

    fn may_grow(&self, operation: &Bytes) -> bool {
        self.store.may_grow(operation)
    }

    fn answer_locally(&self, question: &Bytes) -> Option<Bytes> {
        if let Some(Question::TimeLeft { id, renewal }) = Question::parse(question) {
            let left = self.clock.show(|clock, now| Leases::time_left(clock, id, renewal, now));
            return Some(left.and_then(|left| left.as_millis().try_into().ok()).unwrap_or(u64::MAX).to_bytes().into());
        }
        self.store.answer_locally(question)
    }
}

#[cfg(test)]
mod tests;

/// The stores as the services of a program, so that a change can move a cluster from one to another.
#[derive(Clone, Copy, Debug)]
pub struct Stores;

impl Services for Stores {
    fn can_run(&self, name: Option<&ServiceName>) -> bool {
        name.is_none_or(|name| Store::named(name).is_some() && first_level(name) <= Level::NEWEST)
    }

    fn needs_clocks(&self, name: Option<&ServiceName>) -> bool {
        Store::of_service(name) == Some(Store::Etcd)
    }

    fn shows_all_to_readers(&self) -> bool {
        true
    }

    fn start(&self, folder: &ReplicaFolder, options: &mut ReplicaOptions) -> Result<Arc<dyn StateMachine>, RunError> {
        let store = Store::of(folder.cluster()).and_then(|store| store.start(folder, options)).map_err(|failure| {
            let place = failure.message().unwrap_or_default().to_owned();
            let problem = FileProblem::Value { place, why: "the store cannot start" };
            FileError { path: folder.path().to_owned(), problem }
        })?;
        Ok(Arc::new(store))
    }
}
