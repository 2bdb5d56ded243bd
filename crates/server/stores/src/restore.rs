//! Turns the state in a backup into the first state of a new cluster.
//!
//! The old cluster went on after the backup, and nobody knows how far. So the new one takes its first sequence number
//! and its first revision from the clock: 100,000 for each second since 2026 began. No cluster keeps up that rate, so
//! the numbers are beyond those of every earlier cluster, including one that was restored from the same backup. They
//! stay below 10^14, which Lua prints exactly, for thirty years. Operators who know how far the old cluster
//! came can name a smaller first revision.

use crate::name::{Store, StoreName};
use crate::quota::USED;
use std::collections::BTreeMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use synod_governance as governance;
use synod_kernel::descriptor::{Cluster, Rights, ServiceName};
use synod_kernel::{ClientId, Seq};
use synod_state::Space;
use synod_state::map::Snapshot;

const BEGINNING_OF_2026: Duration = Duration::from_secs(1_767_225_600);
const PER_SECOND: u64 = 100_000;
/// What is added to a number that is ahead of the clock, at least: four months' worth.
const LEAP: u64 = 1_000_000_000_000;
/// How long ago a first state may have been made when it is checked.
pub const AGE_MAX: Duration = Duration::from_secs(24 * 3600);

/// The number that stands for a time.
pub fn number_at(time: SystemTime) -> u64 {
    time.duration_since(UNIX_EPOCH + BEGINNING_OF_2026).unwrap_or_default().as_secs().saturating_mul(PER_SECOND)
}

/// The first state of a new cluster.
#[derive(Clone, Debug)]
pub struct Restored {
    /// Its sequence number.
    pub seq: Seq,
    /// The service that runs on it.
    pub service: Option<ServiceName>,
    /// The state.
    pub state: Snapshot,
}

/// The state in a backup, and where the state comes from.
#[derive(Clone, Copy, Debug)]
pub struct BackedUpState<'a> {
    /// The cluster that had the state.
    pub cluster: &'a Cluster,
    /// The sequence number at which the cluster had the state.
    pub seq: Seq,
    /// The whole state, including the tables of governance.
    pub state: &'a Snapshot,
}

/// What the operators decide about a restore.
#[derive(Clone, Debug)]
pub struct Restoration {
    /// The clients that stay, with their rights.
    pub kept: BTreeMap<ClientId, Rights>,
    /// None for somebody's own service, whose part of the state stays as it is.
    pub store: Option<Store>,
    /// The [number](number_at) that stands for the present.
    pub now: u64,
    /// The revision at which the store starts, in place of one from the clock.
    pub first_revision: Option<u64>,
}

impl Restoration {
    /// Keeps those clients of a backup for which `stays` holds, with the rights that they have there.
    pub fn keeping(saved: BackedUpState<'_>, stays: impl Fn(ClientId) -> bool, store: Option<Store>, now: u64) -> Self {
        let clients = governance::clients(saved.cluster, saved.state.map()).into_iter();
        let kept = clients.filter(|it| stays(it.client)).map(|it| (it.client, it.rights)).collect();
        Self { kept, store, now, first_revision: None }
    }
}

/// Why a state was not restored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RestoreError {
    /// The state is not that of the store.
    OtherService,
    /// A first revision was named for a service that has no revisions.
    NoRevisions,
    /// The first revision that was named is not beyond this one, which the backup has.
    RevisionGoesBack(u64),
}

/// Restores a saved state.
///
/// # Errors
/// If the state or the first revision does not fit the store.
pub fn restore(saved: BackedUpState<'_>, restoration: &Restoration) -> Result<Restored, RestoreError> {
    let BackedUpState { cluster, seq, state } = saved;
    let Restoration { ref kept, store, now, first_revision } = *restoration;
    let seq = beyond(seq.get(), now);
    let mut map = governance::restored(cluster, state, kept);
    let mut service = cluster.service().cloned();
    let space = &mut Space::new(&mut map);
    let mut old_revision = 0;
    let mut later = |old: u64| {
        old_revision = old;
        first_revision.unwrap_or(beyond(old, seq))
    };
    match store {
        None if first_revision.is_some() => return Err(RestoreError::NoRevisions),
        None => {}
        Some(Store::KeyValue) => {
            // A key-value store with a name has a quota, whose count lies behind the entries of the store.
            let end = if service.is_some() { Some(USED) } else { None };
            if !synod_kv::restore(space, end, |old| synod_kv::Revision::new(later(old.get()))) {
                return Err(RestoreError::OtherService);
            }
        }
        Some(Store::Etcd) => {
            synod_etcd::restore(space, |old| synod_etcd::Revision::new(later(old.get().cast_unsigned()).cast_signed()));
            let name = StoreName::parse(service.as_ref()).ok_or(RestoreError::OtherService)?;
            service = name.for_new_cluster().service();
        }
    }
    if first_revision.is_some_and(|first| first <= old_revision) {
        return Err(RestoreError::RevisionGoesBack(old_revision));
    }
    Ok(Restored { seq: Seq::new(seq), service, state: map.seal() })
}

/// Grows with the clock in either case, so that a second restore from a backup is beyond the first.
fn beyond(old: u64, now: u64) -> u64 {
    if old < now { now } else { old.saturating_add(now.max(LEAP)) }
}

/// The reading of the clock from which somebody else has made the sequence number `first` for a backup at `old`. None
/// if that reading is implausible at the time `now`.
///
/// The maker must not choose numbers that the old cluster has given, or that leave none to give. So the reading lies
/// within a day of now, and nearer to now than to the backup's own number.
pub fn plausible_reading(first: Seq, old: Seq, now: SystemTime) -> Option<u64> {
    let first = first.get();
    let old = old.get();
    let halfway = if old < number_at(now) { old.midpoint(number_at(now)) } else { 0 };
    let plausible = number_at(now - AGE_MAX).max(halfway)..=number_at(now + AGE_MAX);
    [first, first.saturating_sub(old)].into_iter().find(|it| plausible.contains(it) && beyond(old, *it) == first)
}

#[cfg(test)]
mod tests;
