//! When a replica consents to a successor. A switch needs such consents, so that the next epoch can work at once.

use super::{Duty, Handover};
use core::fmt;
use synod_kernel::change::{Endorsement, Successor, consent_statement};
use synod_kernel::descriptor::{Descriptor, ReplicaKeys};
use synod_kernel::process::Memory;
use synod_kernel::{Digest, Seq, wire};

/// Why a replica does not consent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Objection {
    /// The descriptor is no approved successor of the newest one that the replica knows.
    NoSuccessor,
    /// The successor has none of the replica's voting keys, or gives it another key whose secret it lacks.
    NotNamed,
    /// By its clock the change has expired.
    Expired,
    /// It has no recent state yet.
    Fetching {
        /// The entries that it has of the state that it fetches.
        entries: u64,
        /// The entries of that state; 0 before the first chunk.
        total: u64,
    },
    /// It may have forgotten votes, and would begin the next epoch as one of the f faulty replicas.
    Recovering,
    /// Its program cannot run the successor's service, or the trial of the migration has failed.
    CannotMigrate,
    /// The trial of the migration is not over.
    Migrating,
    /// It cannot listen on the address that the successor gives it.
    Elsewhere,
    /// The replica cannot listen on the admin address that the successor gives it.
    NoAdminAddress,
    /// The successor brings back a key that has left the cluster.
    KeyReturns,
    /// The successor gives another replica a new key, in a format whose switch would not wait for that replica.
    Unawaited,
}

/// The result of a migration that a replica has tried on a copy of its state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Trial {
    /// The last batch in the state.
    pub seq: Seq,
    /// The digest of the migrated state.
    pub root: Digest,
}

wire!(enum Objection("objection") {
    0 => NoSuccessor,
    1 => NotNamed,
    2 => Expired,
    3 => Fetching { entries, total },
    4 => Recovering,
    5 => CannotMigrate,
    6 => Migrating,
    7 => Elsewhere,
    8 => NoAdminAddress,
    9 => KeyReturns,
    10 => Unawaited,
});
wire!(struct Trial { seq, root });

impl Handover {
    /// Signs this replica's consent. `own` has each set of keys with which it could start, and `now_ms` is its clock,
    /// in milliseconds since 1970. A driver gives the signature away only if it can run the successor at its addresses,
    /// and has tried the migration.
    ///
    /// # Errors
    /// Why the replica does not consent.
    pub fn consent(
        &self,
        successor: &Successor,
        own: &[ReplicaKeys],
        memory: Memory,
        now_ms: u64,
    ) -> Result<Endorsement, Objection> {
        let next = successor.verify(self.chain.current()).map_err(|_| Objection::NoSuccessor)?;
        let (id, key) = self.member_of(&next).ok_or(Objection::NotNamed)?;
        let all = next.contents().replica_keys();
        // Where any replica has a client of its own, the service needs one at each replica.
        let lacks_client = all[id.index()].client.is_none() && all.iter().any(|keys| keys.client.is_some());
        if !own.contains(&all[id.index()]) || lacks_client {
            return Err(Objection::NotNamed);
        }
        if self.chain.has_retired_a_key_of(next.contents()) {
            return Err(Objection::KeyReturns);
        }
        if strands_a_replica(self.chain.current().contents(), next.contents()) {
            return Err(Objection::Unawaited);
        }
        if next.contents().succession().is_none_or(|succession| now_ms > succession.expires_ms) {
            return Err(Objection::Expired);
        }
        let member = self.member_of(self.chain.current());
        if memory == Memory::Lost && member.is_some_and(|(_, current)| current.public() == key.public()) {
            return Err(Objection::Recovering);
        }
        let is_ready = match self.duty() {
            Duty::Run(_) => true,
            // What was recent before this replica learned of the current epoch is so no longer.
            Duty::Fetch => member.is_none() && self.fetch.is_recent() && self.has_state(),
            Duty::Serve | Duty::Leave => false,
        };
        if !is_ready {
            let (entries, total) = self.fetched();
            return Err(Objection::Fetching { entries, total });
        }
        Ok(Endorsement { position: id.get(), signature: key.sign(&consent_statement(&next.digest())) })
    }
}

/// Whether a successor alters a replica for whose consent the switch does not wait. Whoever orders the switch could
/// then leave that replica unable to start. The exception is a replica that only gains a client.
fn strands_a_replica(before: &Descriptor, after: &Descriptor) -> bool {
    let old_keys = before.replica_keys();
    let new_keys = after.replica_keys();
    let awaited = after.awaited_since(before);
    for position in after.renewed_since(before) {
        if awaited.contains(&position) {
            continue;
        }
        let position = usize::from(position);
        let without_client = ReplicaKeys { client: None, ..new_keys[position] };
        let admin = &after.replicas[position].admin;
        let mut old_replicas = old_keys.iter().zip(&before.replicas);
        let only_gains_client = old_replicas.any(|(keys, entry)| *keys == without_client && entry.admin == *admin);
        if !only_gains_client {
            return true;
        }
    }
    false
}

impl fmt::Display for Objection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NoSuccessor => "it has not reached the current epoch",
            Self::NotNamed => "it does not have the keys that the change names",
            Self::Expired => "by its clock the change has expired",
            Self::Fetching { total: 0, .. } => "it is about to fetch the state",
            Self::Fetching { entries, total } => return write!(f, "it has fetched {entries} of {total} entries"),
            Self::Recovering => "it recovers from the loss of its log",
            Self::CannotMigrate => {
                "it cannot migrate: its program lacks the new service, or the trial has failed and its log says why"
            }
            Self::Migrating => "it tries the migration",
            Self::Elsewhere => "it cannot listen on its new address, and has to be moved there after the switch",
            Self::NoAdminAddress => "it cannot listen on its admin address; set `admin` in its replica.toml",
            Self::KeyReturns => "the change brings back a key that has left the cluster",
            Self::Unawaited => "the change alters a replica without waiting for its consent; propose it again",
        })
    }
}
