//! The state machine that a replica of a store runs.

use crate::level;
use crate::migration;
use crate::name::StoreName;
use crate::quota::LimitedStore;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::Arc;
use synod_etcd::{Answer, Consent, Error, EtcdStore, KeyRights, LeaseId, Leases, Level, Levels};
use synod_etcd::{Question, Revision, Seconds};
use synod_kernel::Encode;
use synod_kernel::descriptor::ServiceName;
use synod_kv::{KeyValueStore, Operation};
use synod_node::RunningClock;
use synod_state::{Context, Space, StateMachine};

/// The key-value store, with the rights of its clients and its quota. It refuses in the words of etcd's data model,
/// because its own answers have none for that.
pub(crate) struct KeyValueMachine(pub(crate) StoreName);

impl StateMachine for KeyValueMachine {
    fn apply(&self, space: &mut Space<'_>, context: &Context, operation: &Bytes) -> Bytes {
        // Bytes that are no operation concern no key. Among them is the question about the quota.
        if let Some(rights) = space.rights()
            && Operation::parse(operation).is_ok_and(|operation| !KeyRights::of(&rights).allow_plain(&operation))
        {
            return Answer::Refused(Error::PermissionDenied).to_bytes().into();
        }
        match self.0.quota() {
            Some(quota) => LimitedStore(quota).apply(space, context, operation),
            None => KeyValueStore.apply(space, context, operation),
        }
    }

    fn may_grow(&self, operation: &Bytes) -> bool {
        KeyValueStore.may_grow(operation)
    }

    fn migrate(&self, space: &mut Space<'_>, successor: Option<&ServiceName>) -> bool {
        migration::migrate(space, self.0, successor)
    }
}

/// etcd's data model, with what only this replica knows: its clock for leases, and its consents to levels.
pub(crate) struct EtcdMachine {
    name: StoreName,
    store: EtcdStore,
    levels: Levels,
    consents: BTreeMap<Level, Consent>,
    /// None in tests of the store alone.
    clock: Option<Arc<RunningClock>>,
    /// What the answers to grants and renewals of leases begin with.
    lease_tags: [u8; 2],
}

impl EtcdMachine {
    /// A store that starts at the first of these levels. It has no clock yet, and consents to nothing.
    pub(crate) fn new(name: StoreName, store: EtcdStore, levels: Levels) -> Self {
        let revision = Revision::default();
        let grant = Answer::LeaseGrant { revision, id: LeaseId::NONE, ttl: Seconds::default() };
        let lease_tags = [grant, Answer::LeaseRenew { revision, leases: Vec::new() }].map(|it| it.to_bytes()[0]);
        Self { name, store: store.with_levels(levels), levels, consents: BTreeMap::new(), clock: None, lease_tags }
    }

    /// The same store in a replica with this clock and these consents.
    pub(crate) fn in_replica(self, clock: Arc<RunningClock>, consents: BTreeMap<Level, Consent>) -> Self {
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

    fn answer_locally(&self, question: &Bytes) -> Option<Bytes> {
        let answer = match Question::parse(question)? {
            Question::Consent { level } => self.consents.get(&level)?.to_bytes(),
            Question::TimeLeft { id, renewal } => {
                let left = self.clock.as_ref()?.show(|clock, now| Leases::time_left(clock, id, renewal, now));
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
