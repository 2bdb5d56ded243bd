//! The name of a store in a descriptor: `kv/quota-1GiB`, `etcd`, or `etcd/quota-8GiB/level-2`.
//!
//! Only this module reads and writes such names. A descriptor that names no service runs the key-value store without a
//! quota. Every other name is that of somebody's own service.

use crate::quota::Quota;
use std::fmt;
use synod_etcd::Level;
use synod_kernel::descriptor::ServiceName;

/// What people call etcd's data model, and what its names begin with.
pub const ETCD: &str = "etcd";
/// What people call the key-value store, and what its names begin with.
pub const KEY_VALUE: &str = "kv";

/// One of the services that come with synod.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Store {
    /// The key-value store.
    KeyValue,
    /// etcd's data model, which also executes the operations of the key-value store.
    Etcd,
}

impl Store {
    /// The store that a descriptor with this service runs; none for somebody's own service.
    pub fn of_service(service: Option<&ServiceName>) -> Option<Self> {
        StoreName::parse(service).map(|name| name.store)
    }
}

/// All that the name of a store says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StoreName {
    /// Which store it is.
    pub store: Store,
    /// The quota; `None` if the name leaves it out.
    quota: Option<Quota>,
    /// The level, which only etcd's data model has. None if the name leaves it out.
    level: Option<Level>,
}

impl StoreName {
    /// The shortest name of a store.
    pub fn of(store: Store) -> Self {
        Self { store, quota: None, level: None }
    }

    /// Reads the service of a descriptor. None for somebody's own service.
    pub fn parse(service: Option<&ServiceName>) -> Option<Self> {
        let Some(service) = service else { return Some(Self::of(Store::KeyValue)) };
        let (rest, level) = match service.as_str().rsplit_once("/level-") {
            Some((rest, number)) => (rest, Some(Level { number: number.parse().ok()? })),
            None => (service.as_str(), None),
        };
        let (word, quota) = match rest.split_once("/quota-") {
            Some((word, quota)) => (word, Some(quota.parse().ok()?)),
            None => (rest, None),
        };
        match word {
            ETCD => Some(Self { store: Store::Etcd, quota, level }),
            KEY_VALUE if quota.is_some() && level.is_none() => Some(Self { store: Store::KeyValue, quota, level }),
            _ => None,
        }
    }

    /// Reads what somebody has typed as a service. There, `kv` stands for the key-value store without a quota.
    pub fn typed(service: Option<&ServiceName>) -> Option<Self> {
        Self::parse(service.filter(|service| service.as_str() != KEY_VALUE))
    }

    /// The service that a descriptor names.
    pub fn service(self) -> Option<ServiceName> {
        let is_named = self != Self::of(Store::KeyValue);
        is_named.then(|| ServiceName::new(&self.to_string()).expect("the name of a store is short"))
    }

    /// The quota that holds. Only the key-value store can have none.
    pub fn quota(self) -> Option<Quota> {
        self.quota.or((self.store == Store::Etcd).then_some(Quota::OF_ETCD))
    }

    /// The level at which the store starts.
    pub fn first_level(self) -> Level {
        self.level.unwrap_or_default()
    }

    /// Returns this name with the given quota.
    #[must_use]
    pub fn with_quota(self, quota: Quota) -> Self {
        Self { quota: Some(quota), ..self }
    }

    /// The name of this store for a new cluster.
    #[must_use]
    pub fn for_new_cluster(self) -> Self {
        self.at_level(Level::NEWEST)
    }

    /// The name of this store if it starts at a level. The key-value store has none.
    #[must_use]
    pub fn at_level(self, level: Level) -> Self {
        Self { level: (self.store == Store::Etcd).then_some(level), ..self }
    }

    /// The name of this store for a cluster that has run `before` so far. The name of etcd's data model keeps its
    /// level, because the replicas raise the level by themselves when all of them can.
    #[must_use]
    pub fn succeeding(self, before: Option<Self>) -> Self {
        match before.filter(|before| before.store == Store::Etcd && self.store == Store::Etcd) {
            Some(before) => Self { level: before.level, ..self },
            None => self.for_new_cluster(),
        }
    }

    /// The name as an operator types it.
    #[must_use]
    pub fn without_level(self) -> Self {
        Self { level: None, ..self }
    }
}

impl fmt::Display for StoreName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.store {
            Store::KeyValue => KEY_VALUE,
            Store::Etcd => ETCD,
        })?;
        if let Some(quota) = self.quota {
            write!(f, "/quota-{quota}")?;
        }
        if let Some(level) = self.level {
            write!(f, "/level-{level}")?;
        }
        Ok(())
    }
}

/// What people call the service of a descriptor: a store without its quota and its level, or the whole name of another
/// service.
pub fn short_name(service: Option<&ServiceName>) -> String {
    let store = StoreName::parse(service).map(|name| StoreName::of(name.store).to_string());
    store.or(service.map(ServiceName::to_string)).unwrap_or_default()
}

#[cfg(test)]
mod tests;
