//! Executes operations on the space that the store is given.
//!
//! * [`tables`](crate::tables) says where the data are.
//! * `read` has ranges, `events` events, `write` puts and deletions, `txn` transactions, `lease` leases, `compact` what
//!   is forgotten, `hash` checksums, `auth` users and roles, `access` what they allow, `restricted` what a client's
//!   rights allow, `joint` what joint governance adds, `gateways` what gateways announce, `allowance` how much an
//!   operation may do, `plain` the operations of [`synod_kv`], `contents` the state without its history, and `import`
//!   the migration from that store and from a backup.
//! * `encryption` keeps the declarations of encrypted prefixes, and refuses other values there.
//! * `versions` finds what a key had at an earlier revision, and `recent` which keys were deleted since. `oldest` keeps
//!   the events of the oldest revision.
//! * Under a retention, `authors` records each change, `parties` numbers its client, `deltas` shrinks the value that it
//!   replaces, and `charges` charges it. `settings` keeps the earlier users and roles, `history` answers auditors and
//!   erases, and `undo` undoes.
//! * `legacy` has the rules of clusters below the newest edition or level. The [`Rulebook`] says when they hold.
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
mod deltas;
mod encryption;
mod events;
mod gateways;
mod hash;
mod history;
mod import;
mod joint;
mod lease;
mod legacy;
mod oldest;
mod parties;
mod plain;
mod read;
mod read_ahead;
mod rebuild;
mod recent;
mod restricted;
mod settings;
mod steps;
mod txn;
mod undo;
mod versions;
mod write;

pub use alarm::{Alarm, AlarmKind, AlarmRequest};
pub use charges::UpdateShape;
pub use contents::{Account, Contents};
pub use gateways::{AnnouncedGateway, Announcement, GatewayRequest};
pub use hash::{HashRequest, HashResponse};
pub use import::{import_key_value_store, restore};
pub use joint::setting_of;

use crate::MAX_COUNTED;
use crate::answer::{Answer, KeyValue};
use crate::error::Error;
use crate::history::{HistoryRequest, Place};
use crate::level::{Level, LevelRequest, Levels};
use crate::number::Revision;
use crate::operation::{Operation, Position};
use crate::padding;
use crate::request::{Caller, Request};
use crate::tables::{Opened, Tables};
use alloc::collections::BTreeSet;
use allowance::{Allowance, CHANGE, READ_BYTES};
use bytes::Bytes;
use core::cell::{Cell, RefCell};
use rebuild::Rebuilt;
use restricted::Restricted;
use synod_governance::Rights;
use synod_kernel::rulebook::{
    Encryption, KeptValues, Operations, RecordedVotes, ReplicaClients, Rulebook, UndoRequests, Undoing, Work,
};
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
            undo_step: usize::MAX,
        }
    }

    /// The same store with these levels. The clocks are the clients of the replicas, which raise the level.
    #[must_use]
    pub fn with_levels(self, levels: Levels) -> Self {
        Self { levels, ..self }
    }

    /// Returns this store with an undo that looks at no more than `undo_step` keys and changes in one step. The
    /// simulator takes small steps.
    #[must_use]
    pub fn with_undo_step(self, undo_step: usize) -> Self {
        Self { undo_step, ..self }
    }

    /// The rules that hold now. An earlier operation of the same batch may have raised the level.
    fn rules(&self, space: &mut Space<'_>) -> Rulebook {
        Opened::with(space, |opened, space| {
            *opened.settings.rules.get_or_insert_with(|| space.terms().rules.at_level(self.levels.of(space).number))
        })
    }

    /// What the sender of an operation may do, or why it may not send that operation at all.
    fn sender<'r>(
        &self,
        space: &mut Space<'_>,
        rules: Rulebook,
        context: &Context,
        rights: Option<&'r Rights>,
        operation: &Bytes,
    ) -> Result<Sender<'r>, Error> {
        if !self.voters.clients.contains(&context.client) {
            let restricted = rights.map(|rights| Restricted::new(space, context.client, rights));
            return Ok(Sender { restricted, capacity: context.room });
        }
        // The client of a replica has no rights, and its job does not depend on any.
        let is_held_to_job = match rules.replica_clients {
            ReplicaClients::Restricted => true,
            ReplicaClients::Legacy => rights.is_some(),
        };
        if !is_held_to_job {
            return Ok(Sender { restricted: None, capacity: context.room });
        }
        check_job(space, operation)?;
        Ok(Sender { restricted: None, capacity: context.room.min(REPLICA_ANSWER_BYTES_MAX) })
    }

    /// Applies a request of etcd's data model. Whatever is refused has changed no key, but it may have swept.
    fn apply_request(&self, space: &mut Space<'_>, context: &Context, call: Call<'_>) -> Result<Bytes, Error> {
        let Call { request: Request { caller, operation }, sender, rules, kept_bytes_max } = call;
        check_known(rules, &sender, &operation)?;
        let needed_privilege = joint::needed_for(&operation);
        if needed_privilege > space.terms().privilege {
            return Err(Error::PermissionDenied);
        }
        // The audit log has the user as a claim of the client, which alone has signed the request.
        if let Some(Caller::User { name, .. }) = &caller
            && let Some(recorder) = space.recorder_mut()
        {
            recorder.claim_user(name.clone());
        }

        let allowance = Allowance::of(rules, space.work());
        let mut store = Store::open(space, rules, sender.capacity, self.quota, allowance);
        store.kept_bytes_left = kept_bytes_max;
        // The rights of the client come before those of the user, because a gateway can name any user.
        if let Some(client) = &sender.restricted {
            store.permit(client, &operation)?;
        }
        let is_read_only = operation.is_read_only();
        // Without a caller the client acts for itself, and etcd's users do not restrain it.
        let authorized = match &caller {
            Some(caller) => store.authorize(caller, &operation),
            None => Ok(()),
        };
        // From here on a refusal does not return early, because a refused write sweeps, too.
        let answer = match authorized {
            Ok(()) => self.answer(&mut store, context, sender.restricted.as_ref(), operation),
            Err(why) => Err(why),
        };
        if let Err(why) = &answer {
            store.note_refused_vote("refuse-vote", why.text());
        }

        // A transaction can fail after some of its writes, which then have to be taken back.
        let has_failed_late = answer.is_err() && store.changed > 0;
        let bytes = answer.unwrap_or_else(Answer::Refused).to_bytes();
        // Each write removes a little of what was compacted, so that the removal keeps up with the writes.
        if !is_read_only {
            store.sweep();
        }
        store.close();
        // The client is told of a refusal, so the writes must not stay.
        if bytes.len() > context.room {
            space.abort();
            return Err(Error::AnswerTooLarge);
        }
        if has_failed_late {
            space.abort();
        }
        Ok(Bytes::from(bytes))
    }

    /// Carries out an operation that its sender and its user may ask for.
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
        store.check_values(&operation)?;
        // The operation is described before the match consumes it, and is recorded only if it has succeeded.
        let setting = store.describe_setting(&operation);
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
                // A new lease has no keys by which rights could be checked, so the store has to remember whose it is.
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
                // Only replicas measure the time. With the vote of another client, faulty ones could end a lease.
                if !self.voters.clients.contains(&context.client) {
                    return Err(Error::PermissionDenied);
                }
                store.expired(id, renewal, context.client, &self.voters)
            }
            Operation::Events(request) => store.events(&request, store.uncompacted(), None)?,
            Operation::ReadableEvents(request) => {
                let client = restricted.ok_or(Error::Malformed)?;
                store.events(&request, store.uncompacted(), Some(client))?
            }
            Operation::RetainedEvents(request) => store.events(&request, store.retained(), restricted)?,
            Operation::Hash(request) => Answer::Hash(store.hash(&request)?),
            Operation::Status => store.status(),
            Operation::Sweep => store.sweep_much(),
            Operation::Gateways(request) => store.gateways(context.client, request)?,
            Operation::Encryption(request) => store.encryption(context.client, restricted, *request)?,
            Operation::Alarm(request) => store.alarm(request)?,
            Operation::Auth(request) => {
                let response = store.administer(&request)?;
                Answer::Auth { revision: store.revision(), response }
            }
        };
        if let Some((action, subject)) = setting {
            store.note_setting(None, action, subject);
        }
        Ok(answer)
    }
}

impl StateMachine for EtcdStore {
    fn apply(&self, space: &mut Space<'_>, context: &Context, operation: &Bytes) -> Bytes {
        let rules = self.rules(space);
        let (operation, kept_bytes_max) = match rules.kept_values {
            KeptValues::Padded => (&padding::without_padding(operation), padding::kept_bytes_max(operation)),
            KeptValues::Legacy => (operation, usize::MAX),
        };
        // With these two calls the store takes it upon itself to enforce the rights, and to record its changes.
        let rights = space.take_over_rights();
        if let Some(recorder) = space.recorder_mut() {
            recorder.describe();
        }

        // Requests about the history and about the level have their own answers, and their own rules of access.
        if let Some(request) = history_request(space, rules, operation) {
            return history::apply(space, rules, context.room, rights.as_deref(), request, self.undo_step);
        }
        if let Some(request) = LevelRequest::parse(operation) {
            return self.levels.answer(space, context.client, &self.voters.clients, &request).to_bytes().into();
        }

        let sender = match self.sender(space, rules, context, rights.as_deref(), operation) {
            Ok(sender) => sender,
            Err(why) => return refused(why),
        };
        if plain::is_plain(operation) {
            return plain::apply(space, rules, context.room, self.quota, sender.restricted.as_ref(), operation);
        }
        let request = match Request::parse(operation) {
            Ok(request) => request,
            Err(why) => return refused(why),
        };
        self.apply_request(space, context, Call { request, sender, rules, kept_bytes_max }).unwrap_or_else(refused)
    }

    fn may_grow(&self, operation: &Bytes) -> bool {
        let operation = &padding::without_padding(operation);
        if plain::is_plain(operation) {
            return synod_kv::Operation::parse(operation).is_ok_and(|operation| operation.may_grow());
        }
        Request::parse(operation).is_ok_and(|request| request.operation.may_grow())
    }

    /// A lease must not end because its renewals have had to wait.
    fn may_remove(&self, operation: &Bytes) -> bool {
        let operation = &padding::without_padding(operation);
        if plain::is_plain(operation) {
            return synod_kv::KeyValueStore.may_remove(operation);
        }
        let keeps_all = |it: &Operation| it.is_read_only() || matches!(it, Operation::LeaseRenew { .. });
        !Request::parse(operation).is_ok_and(|request| keeps_all(&request.operation))
    }

    fn setting_of(&self, operation: &Bytes) -> Option<Bytes> {
        setting_of(operation)
    }

    fn read_ahead(&self, space: &mut Space<'_>, operation: &Bytes) {
        // What is read ahead is the same under all rules.
        Store::open(space, Rulebook::FIRST, 0, self.quota, Allowance::Small).read_ahead(operation);
    }
}

/// The client that sends an operation.
struct Sender<'r> {
    /// Its rights, unless it may read and write everything or is the client of a replica.
    restricted: Option<Restricted<'r>>,
    /// Bytes that keys and values may take in its answer.
    capacity: usize,
}

/// A request of etcd's data model, and what it is applied with.
struct Call<'r> {
    request: Request,
    sender: Sender<'r>,
    rules: Rulebook,
    /// Bytes of old values that its puts with `ignore_value` may write again.
    kept_bytes_max: usize,
}

/// The request about the history that these bytes are, if the cluster has a retention and knows that request.
fn history_request(space: &Space<'_>, rules: Rulebook, operation: &Bytes) -> Option<HistoryRequest> {
    let has_retention = space.recorder().is_some();
    if !has_retention {
        return None;
    }
    let request = HistoryRequest::parse(operation)?;
    // Only the preview of a full undo, which is another request, can stand among the earlier changes of a key.
    if let HistoryRequest::Preview { from: Some(Place::EarlierChanges { .. }), .. } = request {
        return None;
    }
    // A request that the rules of its batch do not know has to stay malformed in every replay.
    let is_known = match (rules.undoing, rules.undo_requests) {
        (Undoing::KeysAndLeases, UndoRequests::Full) => true,
        (Undoing::KeysAndLeases, UndoRequests::Legacy) => !legacy::is_about_full_undo(&request),
        (Undoing::Legacy, _) => legacy::knows_request(&request),
    };
    if is_known { Some(request) } else { None }
}

/// Refuses an operation that the rules of its batch do not know. It has to stay malformed in every replay.
fn check_known(rules: Rulebook, sender: &Sender<'_>, operation: &Operation) -> Result<(), Error> {
    let is_known = match (rules.operations, rules.encryption) {
        (Operations::Large, Encryption::Declared) => true,
        (Operations::Large, Encryption::Legacy) => operation.level() < Level::DECLARED_ENCRYPTION,
        (Operations::Legacy, _) => legacy::knows_operation(operation),
    };
    // Only restricted clients have ever had this operation.
    let lacks_rights = matches!(operation, Operation::ReadableEvents(_)) && sender.restricted.is_none();
    if !is_known || lacks_rights { Err(Error::Malformed) } else { Ok(()) }
}

/// Bytes of a list of leases for a replica, at most: some 250 leases.
const REPLICA_ANSWER_BYTES_MAX: usize = 6 << 10;

/// Checks that an operation is part of a replica's job. A replica lists leases only once in a batch, or it could keep
/// the others busy with that for so long that no write and no renewal is executed in time.
fn check_job(space: &Space<'_>, operation: &Bytes) -> Result<(), Error> {
    let request = Request::parse(operation).ok().filter(|request| request.caller.is_none());
    match request.map(|request| request.operation) {
        Some(Operation::Leases { .. }) if space.terms().is_further => Err(Error::TooManyRequests),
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
    rules: Rulebook,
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
    rebuilt: RefCell<Rebuilt>,
}

impl<'s, 'a> Store<'s, 'a> {
    fn open(space: &'s mut Space<'a>, rules: Rulebook, capacity: usize, quota: u64, allowance: Allowance) -> Self {
        Self {
            tables: Tables::open(space),
            rules,
            changed: 0,
            allowance,
            visits: MAX_COUNTED,
            may_visit_many: false,
            bytes_left: capacity,
            kept_bytes_left: usize::MAX,
            quota,
            searched: Cell::new(0),
            rebuilt: RefCell::default(),
        }
    }

    fn close(mut self) {
        // The revision advances only here, so that all changes of a transaction share one.
        self.tables.totals.revision = self.revision();
        self.tables.count_work(self.changed as usize * CHANGE);
        // A value may have been rebuilt that then did not fit into the answer.
        self.tables.count_work(self.take_rebuilding() * allowance::VISIT);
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
        if self.changed == 0 {
            self.begin_listing_deletions(position);
        }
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
        self.weight_of_length(value.len())
    }

    fn weight_of_length(&self, bytes: usize) -> usize {
        match self.rules.work {
            Work::KeysAndBytes => bytes / READ_BYTES,
            Work::Legacy => 0,
        }
    }

    /// Notes that a search or a sort has read a change with this value.
    fn note_searched(&self, value: &[u8]) {
        let keys = match self.rules.work {
            Work::KeysAndBytes => 1 + self.weight_of(value),
            Work::Legacy => 0,
        };
        self.searched.set(self.searched.get() + keys);
    }

    /// Records that an operation was refused, if the operators have voted for it. The audit log has their last vote,
    /// and must not leave the impression that the operation was carried out.
    fn note_refused_vote(&mut self, action: &str, subject: &str) {
        let is_voted = self.tables.space().recorder().is_some_and(|recorder| recorder.is_for_operators());
        match self.rules.recorded_votes {
            RecordedVotes::WithOperations if is_voted => self.note_setting(None, action, subject.into()),
            RecordedVotes::WithOperations | RecordedVotes::Legacy => {}
        }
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
