//! The [`Level`] of a store with etcd's data model.

use synod_etcd::{Level, Levels};
use synod_kernel::descriptor::Cluster;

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
