//! A restored cluster inherits data and clients, but no authority and no unfinished business of the old cluster.
//!
//! What is wrongly inherited does harm only if the old administrator acts at the right moment, which few runs bring
//! about. So this checker looks at the first state itself.

use super::{Verdict, ensure};
use crate::plan::{Plan, number};
use synod_governance::{SystemTables, clients};
use synod_kernel::descriptor::Cluster;

/// Checks the first state of the cluster, if the cluster was restored.
pub(crate) fn check_first_state(plan: &Plan, genesis: &Cluster) -> Verdict {
    let Some(past) = &plan.past else { return Ok(()) };
    let tables = SystemTables::of(past.state.map());
    let named = &plan.shapes[0].government.administrators;
    ensure!(tables.announced().is_none(), Legitimacy, "a change of the old cluster is announced after the restore");
    ensure!(tables.proposals().next().is_none(), Ballots, "a proposal of the old cluster is open after the restore");
    ensure!(tables.suspended().is_empty(), Suspensions, "a suspension of the old cluster outlasts the restore");
    for administrator in clients(genesis, past.state.map()).iter().filter(|client| client.rights.administer) {
        let is_named = number(administrator.client).is_some_and(|client| named.contains(&client));
        ensure!(is_named, Rights, "{} administers the restored cluster, and nobody has named it", administrator.name);
    }
    Ok(())
}
