//! The [`Level`] of a store with etcd's data model.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use synod_etcd::{Level, LevelConsent, Levels};
use synod_kernel::descriptor::Cluster;

/// The consents to levels that a replica gives to whoever asks. Its clones share them.
#[derive(Clone, Debug, Default)]
pub struct Consents(Arc<Mutex<BTreeMap<Level, LevelConsent>>>);

impl Consents {
    /// Gives this consent from now on.
    pub fn give(&self, level: Level, consent: LevelConsent) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(level, consent);
    }

    /// The consent to a level, if the replica gives it.
    pub fn to(&self, level: Level) -> Option<LevelConsent> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).get(&level).copied()
    }
}

/// The levels of a cluster whose store starts at `first`.
pub fn levels(cluster: &Cluster, first: Level) -> Levels {
    let scope = cluster.scope();
    let needed = usize::from(scope.membership.size() - scope.membership.tolerated());
    Levels { cluster: scope.domain.cluster, first, needed }
}

/// Says why this program cannot run a store at this level, if it cannot.
pub fn check_known(level: Level) -> Result<(), String> {
    let newest = Level::NEWEST;
    if level <= newest {
        return Ok(());
    }
    Err(format!("the store is at level {level}, and this program knows levels up to {newest}: it needs an upgrade"))
}
