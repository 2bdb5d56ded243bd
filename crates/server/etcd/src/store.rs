//! Executes operations on the space that the store is given.
//!
//! * [`tables`](crate::tables) says where the data are.
//! * `read` has ranges and events, `write` puts and deletions, `txn` transactions, `lease` leases, `compact` what is
//!   forgotten, `hash` checksums, `auth` users and roles, `access` what they allow, `restricted` what a client's
//!   rights allow, `joint` what joint governance adds, `gateways` what gateways announce, `allowance` how much an
//!   operation may do, `plain` the operations of [`synod_kv`], `contents` the state without its history, and `import`
//!   the migration from that store and from a backup.
//! * `versions` finds what a key had at an earlier revision.
//! * Under a retention, `authors` records each change, `charges` charges it, `settings` keeps the earlier users and
//!   roles, `history` answers auditors and erases, and `undo` undoes.
//!
//! Whatever is refused has changed nothing but that some of what a compaction has left was removed.

mod access;
mod alarm;
mod allowance;
mod auth;
mod authors;
mod charges;
mod compact;
mod contents;
mod gateways;
mod hash;
mod history;
mod import;
mod joint;
mod lease;
mod plain;
mod read;
mod read_ahead;
mod restricted;
mod settings;
mod txn;
mod undo;
mod versions;
mod write;

pub use alarm::{Alarm, AlarmKind, AlarmRequest};
pub use charges::PUT_BYTES;
pub use contents::{Account, Contents};
pub use gateways::{AnnouncedGateway, Announcement, GatewayRequest};
pub use hash::{HashRequest, HashResponse};
pub use import::{import_key_value_store, restore};

use crate::MAX_COUNTED;
use crate::answer::{Answer, KeyValue};
use crate::error::Error;
use crate::history::HistoryRequest;
use crate::level::{Level, LevelRequest, Levels};
use crate::number::Revision;
use crate::operation::{FIRST_TAG, Operation, Position};
use crate::padding;
use crate::request::{Caller, Request};
use crate::tables::Tables;
use alloc::collections::BTreeSet;
use allowance::{Allowance, CHANGE, READ_BYTES};
use bytes::Bytes;
use core::cell::Cell;
use restricted::Restricted;
use synod_kernel::{ClientId, Encode};
use synod_state::clock::Voters;
use synod_state::{Context, Space, StateMachine};

/// The store as a state machine: it decodes a [`Request`] or an operation of [`synod_kv`], and returns an encoded
/// answer of the same kind.
///
/// All replicas of a cluster must have been given the same arguments.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct EtcdStore {
    voters: Voters,
    quota: u64,
    levels: Levels,
    undo_step: usize,
}

impl EtcdStore {
    /// A store in which `clocks` say that leases have expired, and `votes` of them end one. With one clock for each
    /// replica and f+1 votes, at least one honest replica has measured the time. Puts and grants are refused once the
    /// state has `quota_bytes`. It stays at level 0 unless it is given [levels](Self::with_levels).
    ///
    /// # Panics
    /// If no vote is needed, or more than there are clocks.
    pub fn new(clocks: impl IntoIterator<Item = ClientId>, votes: usize, quota_bytes: u64) -> Self {
        let clocks: BTreeSet<ClientId> = clocks.into_iter().collect();
        assert!((1..=clocks.len()).contains(&votes), "{votes} votes of {} clocks", clocks.len());
        Self {
            voters: Voters { clients: clocks, needed: votes },
            quota: quota_bytes,
            levels: Levels::NONE,
            undo_step: undo::STEP_VISITS,
        }
    }

    /// The same store with these levels. The clocks are the clients of the replicas, which raise the level.
    #[must_use]
    pub fn with_levels(self, levels: Levels) -> Self {
        Self { levels, ..self }
    }

    /// Returns this store with an undo that looks at `undo_step` keys and changes in one step. The simulator takes
    /// small steps.
    #[must_use]
    pub fn with_undo_step(self, undo_step: usize) -> Self {
        Self { undo_step, ..self }
    }

    fn answer(
        &self,
        store: &mut Store<'_, '_>,
        context: &Context,
        restricted: Option<&Restricted<'_>>,
        operation: Operation,
    ) -> Result<Answer, Error> {
        use Operation::{Compact, DeleteRange, LeaseGrant, LeaseRevoke, Put, Txn};
        let is_stopped_by_alarm = matches!(
            operation,
            Put(_) | DeleteRange(_) | Txn(_) | Compact { .. } | LeaseGrant { .. } | LeaseRevoke { .. }
        );
        if is_stopped_by_alarm && !operation.is_read_only() {
            store.check_sound()?;
        }
        store.check_budget(&operation)?;
        let setting = store.setting_of(&operation);
        let answer = match operation {
            Operation::Range(request) => Answer::Range(store.range(&request)?),
            Operation::HeldRange(request) => Answer::Range(store.held_range(&request)?),
            Operation::Put(request) => {
                store.check_space()?;
                // As in etcd, this comes first only if the put is by itself.
                store.check_lease(request.lease)?;
                Answer::Put(store.put(&request)?)
            }
            Operation::DeleteRange(request) => Answer::DeleteRange(store.delete_range(&request)?),
            Operation::Txn(request) => Answer::Txn(store.txn(&request)?),
            Operation::Compact { revision } => store.compact(revision)?,
            Operation::LeaseGrant { id, ttl } => {
                let answer = store.grant(id, ttl, context)?;
                if let (Answer::LeaseGrant { id, .. }, Some(client)) = (&answer, restricted) {
                    store.note_grantee(*id, client);
                }
                answer
            }
            Operation::LeaseRevoke { id } => store.revoke(id)?,
            Operation::LeaseRenew { ids } => store.renew(&ids, context.client),
            Operation::LeaseTimeToLive { id, keys } => store.time_to_live(id, keys)?,
            Operation::LeaseKeys { id, after } => store.lease_keys(id, &after)?,
            Operation::Leases { after } => store.leases(after),
            Operation::LeaseExpired { id, renewal } => {
                if !self.voters.clients.contains(&context.client) {
                    return Err(Error::PermissionDenied);
                }
                store.expired(id, renewal, context.client, &self.voters)
            }
            Operation::Events(request) => store.events(&request)?,
            Operation::ReadableEvents(request) => {
                store.readable_events(&request, restricted.ok_or(Error::Malformed)?)?
            }
            Operation::Hash(request) => Answer::Hash(store.hash(&request)?),
            Operation::Status => store.status(),
            Operation::Sweep => store.sweep_much(),
            Operation::Gateways(request) => store.gateways(context.client, request)?,
            Operation::Alarm(request) => store.alarm(request)?,
            Operation::Auth(request) => {
                let response = store.administer(&request)?;
                Answer::Auth { revision: store.revision(), response }
            }
        };
        setting.into_iter().for_each(|(action, subject)| store.note_setting(None, action, subject));
        Ok(answer)
    }
}

impl StateMachine for EtcdStore {
    fn apply(&self, space: &mut Space<'_>, context: &Context, operation: &Bytes) -> Bytes {
        let (operation, kept_bytes_max) = match space.edition() {
            Some(_) => (&padding::without_padding(operation), padding::kept_bytes_max(operation)),
            None => (operation, usize::MAX),
        };
        let rights = space.rights();
        if let Some(recorder) = space.recorder_mut() {
            recorder.describe();
            let is_known = |request: &HistoryRequest| space.edition().is_some() || !request.needs_edition();
            if let Some(request) = HistoryRequest::parse(operation).filter(is_known) {
                return history::apply(space, context.room, rights.as_deref(), request, self.undo_step);
            }
        }
        if let Some(request) = LevelRequest::parse(operation) {
            return self.levels.answer(space, context.client, &self.voters.clients, &request).to_bytes().into();
        }
        let (level, mut capacity) = (self.levels.of(space), context.room);
        // The client of a replica has no rights where clients have rights. Its job does not depend on them.
        let is_replica = self.voters.clients.contains(&context.client);
        if is_replica && (level >= Level::REPLICAS_RESTRICTED || rights.is_some()) {
            if let Err(why) = check_job(space, operation) {
                return refused(why);
            }
            capacity = capacity.min(REPLICA_ANSWER_BYTES_MAX);
        }
        let restricted = rights.as_ref().filter(|_| !is_replica).map(|rights| Restricted::new(context.client, rights));
        if operation.first().is_none_or(|tag| *tag < FIRST_TAG) {
            return plain::apply(space, context.room, self.quota, restricted.as_ref(), operation);
        }
        let Request { caller, operation } = match Request::parse(operation) {
            Ok(request) if request.operation.level() > level => return refused(Error::Malformed),
            Ok(Request { operation: Operation::ReadableEvents(_), .. }) if restricted.is_none() => {
                return refused(Error::Malformed);
            }
            Ok(request) if joint::needed_for(&request.operation) > space.privilege() => {
                return refused(Error::PermissionDenied);
            }
            Ok(request) => request,
            Err(why) => return refused(why),
        };
        if let (Some(recorder), Some(Caller::User { name, .. })) = (space.recorder_mut(), &caller) {
            recorder.claim_user(name.clone());
        }
        let is_voted = space.recorder().is_some_and(|recorder| recorder.is_for_operators());
        let is_read_only = operation.is_read_only();
        let allowance = Allowance::of(level, space.work());
        let mut store =
            Store { kept_bytes_left: kept_bytes_max, ..Store::open(space, capacity, self.quota, allowance) };
        if let Some(Err(why)) = restricted.as_ref().map(|client| store.permit(client, &operation)) {
            return refused(why);
        }
        let allowed = caller.map_or(Ok(()), |caller| store.authorize(&caller, &operation));
        let answer = allowed.and_then(|()| self.answer(&mut store, context, restricted.as_ref(), operation));
        // The log has the last vote for the operation, and must not leave the impression that it was carried out.
        if let Some(why) = answer.as_ref().err().filter(|_| is_voted && store.edition().is_some()) {
            store.note_setting(None, "refuse-vote", why.text().into());
        }
        let has_failed_late = answer.is_err() && store.changed > 0;
        let bytes = answer.unwrap_or_else(Answer::Refused).to_bytes();
        if !is_read_only {
            store.sweep();
        }
        store.close();
        if bytes.len() > context.room {
            space.abort();
            return refused(Error::AnswerTooLarge);
        }
        if has_failed_late {
            space.abort();
        }
        Bytes::from(bytes)
    }

    fn may_grow(&self, operation: &Bytes) -> bool {
        let operation = &padding::without_padding(operation);
        if operation.first().is_none_or(|tag| *tag < FIRST_TAG) {
            return synod_kv::Operation::parse(operation).is_ok_and(|operation| operation.may_grow());
        }
        Request::parse(operation).is_ok_and(|request| request.operation.may_grow())
    }

    /// A lease must not end because its renewals have had to wait.
    fn may_remove(&self, operation: &Bytes) -> bool {
        let operation = &padding::without_padding(operation);
        if operation.first().is_none_or(|tag| *tag < FIRST_TAG) {
            return synod_kv::KeyValueStore.may_remove(operation);
        }
        let keeps_all = |it: &Operation| it.is_read_only() || matches!(it, Operation::LeaseRenew { .. });
        !Request::parse(operation).is_ok_and(|request| keeps_all(&request.operation))
    }

    fn read_ahead(&self, space: &mut Space<'_>, operation: &Bytes) {
        Store::open(space, 0, self.quota, Allowance::Small).read_ahead(operation);
    }
}

/// Bytes of a list of leases for a replica, at most: some 250 leases.
const REPLICA_ANSWER_BYTES_MAX: usize = 6 << 10;

/// Checks that an operation is part of a replica's job. A replica lists leases only once in a batch, or it could keep
/// the others busy with that for so long that no write and no renewal is executed in time.
fn check_job(space: &Space<'_>, operation: &Bytes) -> Result<(), Error> {
    let request = Request::parse(operation).ok().filter(|request| request.caller.is_none());
    match request.map(|request| request.operation) {
        Some(Operation::Leases { .. }) if space.is_further_operation() => Err(Error::TooManyRequests),
        Some(Operation::Leases { .. } | Operation::LeaseExpired { .. } | Operation::Status) => Ok(()),
        Some(_) | None => Err(Error::PermissionDenied),
    }
}

fn refused(why: Error) -> Bytes {
    Bytes::from(Answer::Refused(why).to_bytes())
}

/// The state during one operation.
struct Store<'s, 'a> {
    tables: Tables<'s, 'a>,
    /// How many keys the operation has changed. All changes are at the next revision.
    changed: u32,
    allowance: Allowance,
    /// How many keys it may still count. To look at one costs [`allowance::VISIT`] of these.
    visits: usize,
    /// Whether the operation is a transaction at a level with large operations.
    may_visit_many: bool,
    /// Bytes that keys and values may still take in the answer.
    bytes_left: usize,
    /// Bytes of old values that puts with `ignore_value` may still write again.
    kept_bytes_left: usize,
    quota: u64,
    /// What searches for earlier values and sorts have read, in keys that are looked at. It is not in `visits` yet.
    searched: Cell<usize>,
}

impl<'s, 'a> Store<'s, 'a> {
    fn open(space: &'s mut Space<'a>, capacity: usize, quota: u64, allowance: Allowance) -> Self {
        Self {
            tables: Tables::open(space),
            changed: 0,
            allowance,
            visits: MAX_COUNTED,
            may_visit_many: false,
            bytes_left: capacity,
            kept_bytes_left: usize::MAX,
            quota,
            searched: Cell::new(0),
        }
    }

    fn close(mut self) {
        self.tables.totals.revision = self.revision();
        self.tables.count_work(self.changed as usize * CHANGE);
        self.tables.close();
    }

    /// The revision of the store, as far as the operation has come.
    fn revision(&self) -> Revision {
        let before = self.tables.totals.revision;
        if self.changed > 0 { before.next() } else { before }
    }

    /// Checks that the operation may change so many more keys.
    fn check_changes(&self, more: usize) -> Result<(), Error> {
        if self.changed as usize + more > self.allowance.changes() { Err(self.allowance.exceeded()) } else { Ok(()) }
    }

    /// The position of the next change.
    fn advance(&mut self) -> Position {
        let position = Position { revision: self.tables.totals.revision.next(), index: self.changed };
        self.changed += 1;
        position
    }

    /// Notes that the operation may count only so many keys from now on.
    fn leave_visits(&mut self, visits: usize) {
        self.tables.count_work(self.visits - visits);
        self.visits = visits;
    }

    /// The work of reading this value, expressed as a number of further keys to look at.
    fn weight_of(&self, value: &[u8]) -> usize {
        self.edition().map_or(0, |_| value.len() / READ_BYTES)
    }

    /// Notes that a search or a sort has read a change with this value.
    fn note_searched(&self, value: &[u8]) {
        self.searched.set(self.searched.get() + self.edition().map_or(0, |_| 1 + self.weight_of(value)));
    }

    /// Puts a key into the answer, if space is left.
    fn show(&mut self, kv: &KeyValue) -> Result<(), Error> {
        self.bytes_left = self.bytes_left.checked_sub(kv.size()).ok_or(Error::AnswerTooLarge)?;
        Ok(())
    }

    /// Whether the state may grow.
    fn check_quota(&self) -> Result<(), Error> {
        if self.used_bytes() < self.quota { Ok(()) } else { Err(Error::NoSpace) }
    }

    fn status(&self) -> Answer {
        let totals = &self.tables.totals;
        let unswept = self.sweep_end().get().saturating_sub(totals.swept.revision.get());
        Answer::Status {
            revision: totals.revision,
            compact_revision: totals.compacted,
            bytes: self.used_bytes(),
            quota: self.quota,
            unswept: u64::try_from(unswept).unwrap_or(0),
        }
    }
}

#[cfg(test)]
mod tests;
