//! The rules of governance for clusters that lack one of the recommended terms.
//!
//! Such a cluster may have logs, and even replicas, of a release that could not decode the operations of a later term.
//! Those bytes have to keep the result that they had.

use crate::audit::AuditQuestion;
use crate::table::{self, CLIENTS, TAKEN};
use crate::{Action, Denial, Registration, SystemOperation, SystemTables, registry};
use alloc::vec::Vec;
use synod_kernel::descriptor::{Cluster, Descriptor, Edition, KeyUse};
use synod_kernel::{ClientId, Encode};
use synod_map::MerkleMap;

/// The maximum size in bytes of each operation in a proposal, before the edition 2028.
pub(crate) const VOTED_BYTES_MAX: usize = 512;

/// With a descriptor of format 1, whether bytes with the mark of a system operation go to the service after all.
///
/// The first releases passed them on. So until its operators have announced a change, such a cluster passes on
/// everything but a valid announcement. No old log holds one, because no operator could sign it.
pub(crate) fn is_for_service(map: &MerkleMap) -> bool {
    SystemTables::of(map).version() == 0
}

/// Whether a cluster with these terms knows an operation.
pub(crate) fn knows(cluster: &Cluster, operation: &SystemOperation) -> bool {
    let descriptor = cluster.contents();
    if !descriptor.is_joint() && needs_joint_governance(cluster, operation) {
        return false;
    }
    if descriptor.retention().is_none() && needs_retention(cluster, operation) {
        return false;
    }
    if descriptor.edition().is_some() {
        // The cluster's clock has replaced the reports of dates.
        return !matches!(operation, SystemOperation::Report { .. });
    }
    !needs_edition(cluster, operation)
}

// In each of the next four functions, a valid announcement is known whatever its terms are. That is how a cluster gets
// new terms, and no old log can hold one.

/// Whether releases before 0.7.0 cannot decode an operation.
fn needs_joint_governance(cluster: &Cluster, operation: &SystemOperation) -> bool {
    use SystemOperation::{Agenda, Announce, Audit, Clients, Expire, Grant, Names, Propose, Register, Report, Revoke};
    use SystemOperation::{Scrub, Seal, Suspend, Switch, Tick, Vote, Withdraw};
    match operation {
        Announce(successor) => {
            let brings_rules = successor.draft.descriptor.rules().is_some() && cluster.contents().rules().is_none();
            brings_rules && successor.verify(cluster).is_err()
        }
        Register { rights, .. } | Grant { rights, .. } => rights.need_joint_governance(),
        Switch { .. } | Revoke { .. } | Clients { .. } => false,
        Propose { .. } | Vote { .. } | Withdraw { .. } | Suspend { .. } | Expire { .. } | Agenda { .. } => true,
        Report { .. } | Audit(_) | Names { .. } | Scrub { .. } | Tick(_) | Seal => true,
    }
}

/// Whether releases before 0.8.0 cannot decode an operation.
fn needs_retention(cluster: &Cluster, operation: &SystemOperation) -> bool {
    use SystemOperation::{Announce, Audit, Grant, Propose, Register, Report, Seal, Tick};
    match operation {
        Announce(successor) => {
            let descriptor = &successor.draft.descriptor;
            let has_new_rights = descriptor.grants().iter().any(|grant| grant.rights.need_retention());
            let has_new_terms = descriptor.retention().is_some() || has_new_rights;
            has_new_terms && successor.verify(cluster).is_err()
        }
        Register { rights, .. }
        | Grant { rights, .. }
        | Propose { action: Action::Register { rights, .. } | Action::Grant { rights, .. }, .. } => {
            rights.need_retention()
        }
        Report { .. } | Audit(_) | Tick(_) | Seal => true,
        _ => false,
    }
}

/// Whether releases before 1.0.0 cannot decode an operation.
fn needs_edition(cluster: &Cluster, operation: &SystemOperation) -> bool {
    use SystemOperation::{Announce, Audit, Propose, Scrub, Seal, Tick};
    match operation {
        Announce(successor) => successor.draft.descriptor.edition().is_some() && successor.verify(cluster).is_err(),
        Propose { action: Action::Budget { .. }, .. } => true,
        Audit(AuditQuestion::Usage { .. } | AuditQuestion::Timed { .. }) => true,
        Scrub { .. } | Tick(_) | Seal => true,
        _ => false,
    }
}

/// Whether releases before 2.0.0 cannot decode an operation, because it has that edition or an account.
pub(crate) fn needs_edition_2028(cluster: &Cluster, operation: &SystemOperation) -> bool {
    use SystemOperation::{Announce, Grant, Propose, Register};
    match operation {
        Announce(successor) => {
            let descriptor = &successor.draft.descriptor;
            let has_account = descriptor.grants().iter().any(|grant| grant.rights.account.is_some());
            let has_new_terms = descriptor.edition() >= Some(Edition::E2028) || has_account;
            has_new_terms && successor.verify(cluster).is_err()
        }
        Register { rights, .. }
        | Grant { rights, .. }
        | Propose { action: Action::Register { rights, .. } | Action::Grant { rights, .. }, .. } => {
            rights.account.is_some()
        }
        _ => false,
    }
}

/// For a successor from before format 4, checks that no key comes back that has left. Nobody guards such a key any
/// more.
pub(crate) fn check_keys(map: &MerkleMap, current: &Descriptor, successor: &Descriptor) -> Result<(), Denial> {
    let tables = SystemTables::of(map);
    let is_registered = |key: &[u8; 32], usage: KeyUse| match usage {
        KeyUse::Client => tables.registration(ClientId::new(*key)).is_some(),
        KeyUse::ClientTransport(client) => tables.registration(client).is_some_and(|it| it.transport_key == *key),
        KeyUse::Operator | KeyUse::Voting | KeyUse::Transport | KeyUse::ReplicaClient => false,
    };
    let current_keys = current.keys();
    for (key, usage) in successor.keys() {
        if !current_keys.contains_key(&key) && tables.is_taken(&key) && !is_registered(&key, usage) {
            return Err(Denial::KeyTaken);
        }
    }
    for administrator in successor.administrators() {
        let is_revoked = tables.is_taken(administrator.as_bytes()) && tables.registration(*administrator).is_none();
        if is_revoked {
            return Err(Denial::KeyTaken);
        }
    }
    Ok(())
}

/// At a switch to a successor from before format 4, retires the keys that leave, and gives the successor's
/// administrators their rights.
pub(crate) fn replace_clients(
    map: &mut MerkleMap,
    current: &Descriptor,
    successor: &Descriptor,
    revoked: &mut Vec<ClientId>,
) {
    let staying = successor.keys();
    for (key, usage) in current.keys() {
        if staying.contains_key(&key) {
            continue;
        }
        table::take(map, &key);
        if matches!(usage, KeyUse::Client | KeyUse::ReplicaClient) {
            table::set(map, CLIENTS, &key, None);
            revoked.push(ClientId::new(key));
        }
    }
    for (client, listed) in registry::listed(successor) {
        if listed.is_named_by_operators() {
            table::set(map, CLIENTS, client.as_bytes(), None);
            table::set(map, TAKEN, client.as_bytes(), None);
        } else if let Some(Registration { rights, by, .. }) = SystemTables::of(map).registration(client) {
            // The rights are the administrators' business, and the name and the transport key the operators'.
            table::set(map, CLIENTS, client.as_bytes(), Some(Registration { rights, by, ..listed }.to_bytes()));
        }
    }
}
