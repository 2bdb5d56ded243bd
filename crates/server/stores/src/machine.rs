//! The state machine that a replica of a store runs.

use crate::level::{self, Consents};
use crate::migration;
use crate::name::StoreName;
use crate::quota::{LimitedStore, Quota};
use bytes::Bytes;
use std::time::Duration;
use synod_etcd::{Answer, Error, EtcdStore, KeyRights, LeaseId, Level, Levels};
use synod_etcd::{Question, Renewal, Revision, Seconds};
use synod_kernel::Encode;
use synod_kernel::descriptor::{Cluster, ServiceName};
use synod_kv::{KeyValueStore, Operation};
use synod_state::{Context, Space, StateMachine};

/// The key-value store, with the rights of its clients and its quota. It refuses in the words of etcd's data model,
/// because its own answers have none for that.
pub struct KeyValueMachine(pub StoreName);

impl StateMachine for KeyValueMachine {
    fn apply(&self, space: &mut Space<'_>, context: &Context, operation: &Bytes) -> Bytes {
        // Bytes that are no operation concern no key. Among them is the question about the quota.
        if let Some(rights) = space.take_over_rights()
            && Operation::parse(operation).is_ok_and(|operation| !KeyRights::of(&rights).allow_plain(&operation))
        {
            return Answer::Refused(Error::PermissionDenied).to_bytes().into();
        }
        let answer = match self.0.quota() {
            Some(quota) => LimitedStore(quota).apply(space, context, operation),
            None => KeyValueStore.apply(space, context, operation),
        };
        if space.must_refuse_for_budget() {
            space.abort();
            return Answer::Refused(Error::NoSpace).to_bytes().into();
        }
        answer
    }

    fn may_grow(&self, operation: &Bytes) -> bool {
        KeyValueStore.may_grow(operation)
    }

    fn may_remove(&self, operation: &Bytes) -> bool {
        KeyValueStore.may_remove(operation)
    }

    fn migrate(&self, space: &mut Space<'_>, successor: Option<&ServiceName>) -> bool {
        migration::migrate(space, self.0, successor)
    }
}

/// The clock with which a replica measures leases.
pub trait LeaseClock: Send + Sync {
    /// The store has granted or renewed a lease. Never waits.
    fn tell_of_news(&self);
    /// How much of its time a lease has left since this renewal, if the clock has begun to measure that.
    fn time_left(&self, id: LeaseId, renewal: Renewal) -> Option<Duration>;
}

/// etcd's data model, with what only this replica knows: its clock for leases, and its consents to levels.
pub struct EtcdMachine {
    name: StoreName,
    store: EtcdStore,
    levels: Levels,
    consents: Consents,
    /// The clock for leases; `None` in tests and in the simulator.
    clock: Option<Box<dyn LeaseClock>>,
    /// What the answers to grants and renewals of leases begin with.
    lease_tags: [u8; 2],
}

impl EtcdMachine {
    /// The store with this name in a cluster that has a client for each replica.
    pub fn of(cluster: &Cluster, name: StoreName) -> Self {
        let clocks = cluster.contents().replica_clients();
        let votes = cluster.scope().membership.weak();
        let store = EtcdStore::new(clocks, votes, name.quota().unwrap_or(Quota::OF_ETCD).bytes());
        Self::new(name, store, level::levels(cluster, name.first_level()))
    }

    /// A store that starts at the first of these levels. It has no clock yet, and consents to nothing.
    pub(crate) fn new(name: StoreName, store: EtcdStore, levels: Levels) -> Self {
        let revision = Revision::default();
        let grant = Answer::LeaseGrant { revision, id: LeaseId::NONE, ttl: Seconds::default() };
        let lease_tags = [grant, Answer::LeaseRenew { revision, leases: Vec::new() }].map(|it| it.to_bytes()[0]);
        Self { name, store: store.with_levels(levels), levels, consents: Consents::default(), clock: None, lease_tags }
    }

    /// Returns this store with smaller [steps of an undo](EtcdStore::with_undo_step), for the simulator.
    #[must_use]
    pub fn with_undo_step(self, undo_step: usize) -> Self {
        Self { store: self.store.with_undo_step(undo_step), ..self }
    }

    /// Returns this store for a replica with this clock and these consents.
    #[must_use]
    pub fn in_replica(self, clock: Box<dyn LeaseClock>, consents: Consents) -> Self {
        Self { clock: Some(clock), consents, ..self }
    }
}

impl StateMachine for EtcdMachine {
    fn apply(&self, space: &mut Space<'_>, context: &Context, operation: &Bytes) -> Bytes {
        let answer = self.store.apply(space, context, operation);
        if let Some(clock) = &self.clock
            && answer.first().is_some_and(|tag| self.lease_tags.contains(tag))
        {
            clock.tell_of_news();
        }
        answer
    }

    fn may_grow(&self, operation: &Bytes) -> bool {
        self.store.may_grow(operation)
    }

    fn may_remove(&self, operation: &Bytes) -> bool {
        self.store.may_remove(operation)
    }

    fn setting_of(&self, operation: &Bytes) -> Option<Bytes> {
        self.store.setting_of(operation)
    }

    fn read_ahead(&self, space: &mut Space<'_>, operation: &Bytes) {
        self.store.read_ahead(space, operation);
    }

    fn answer_locally(&self, question: &Bytes) -> Option<Bytes> {
        let answer = match Question::parse(question)? {
            Question::Consent { level } => self.consents.to(level)?.to_bytes(),
            Question::NewestLevel => Level::NEWEST.to_bytes(),
            Question::TimeLeft { id, renewal } => {
                let left = self.clock.as_ref()?.time_left(id, renewal);
                left.and_then(|left| left.as_millis().try_into().ok()).unwrap_or(u64::MAX).to_bytes()
            }
        };
        Some(answer.into())
    }

    fn migrate(&self, space: &mut Space<'_>, successor: Option<&ServiceName>) -> bool {
        // A batch may raise the level and switch. Then the epoch stays open here, and the replica stops.
        self.check_state(space).is_ok() && migration::migrate(space, self.name, successor)
    }

    fn check_state(&self, space: &Space<'_>) -> Result<(), String> {
        level::check_known(self.levels.of(space))
    }
}

#[cfg(test)]
mod tests;
