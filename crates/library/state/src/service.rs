//! The replicated service: client sessions and a state machine, with all their data in one authenticated map.
//!
//! Replicas vote on the root of this map at a checkpoint, so it contains everything on which an answer may depend: the
//! state of the service, and the records of client sessions, which are separate from all keys of the service. Every
//! batch can be executed, whatever it contains, with the same result on all replicas. The null batch changes nothing.
//!
//! A clone costs O(1) and shares its data, so it can serve as a state to roll back to. The service does not deal with
//! durability, state transfer or the order of batches.

mod execution;
mod reading;

pub use reading::Reading;

use crate::machine::{Context, MIN_RESULT_ROOM, StateMachine};
use crate::map::stored::InStore;
use crate::map::{MerkleMap, Snapshot};
use crate::reply::{ReplyBody, Resolution};
use crate::sessions::{self, Execution, MAX_CACHED_RESULT, Verdict};
use crate::space::Space;
use alloc::sync::Arc;
use alloc::vec::Vec;
use bytes::Bytes;
use core::fmt;
use execution::BatchExecution;
use synod_governance::audit::{Log, Recorder, Usage};
use synod_governance::{Access, Allowed, Authority, SystemTables};
use synod_kernel::descriptor::{Cluster, ServiceName};
use synod_kernel::process::{Executed, ExecutionOutcome, Recalled};
use synod_kernel::request::{MAX_BATCH_REQUESTS, MAX_OPERATIONS, MAX_RESULT_BYTES};
use synod_kernel::{Batch, ClientId, Digest, Request, Rulebook, Seq};

/// Bytes of encoded results that every request may have, whatever else is in its batch.
pub const ROOM_PER_REQUEST: usize = MAX_CACHED_RESULT;
/// Bytes beyond [`ROOM_PER_REQUEST`] for all requests of a batch together; earlier requests are served first.
pub const ROOM_PER_BATCH: usize = 64 << 20;
/// Bytes of all results of one batch, at most.
pub const MAX_BATCH_RESULTS: usize = MAX_BATCH_REQUESTS * ROOM_PER_REQUEST + ROOM_PER_BATCH;
/// A client's further requests in a batch are postponed once its large results have more bytes. The postponement
/// arrives behind these results, so a burst of requests is spread over the time that reading them takes.
const RESULTS_OF_CLIENT: usize = MAX_RESULT_BYTES;

/// Bytes of an encoded [`Resolution`] without its results, and of an encoded result without its content.
const BODY_BYTES: usize = 32 + 5;
const RESULT_BYTES: usize = 4;
const _: () = assert!(BODY_BYTES + MAX_OPERATIONS * (RESULT_BYTES + MIN_RESULT_ROOM) <= ROOM_PER_REQUEST);

/// Calls the state machine for an operation. Returns `None` if it has no result; then the operation must have changed
/// nothing.
pub type Apply<'a, M> = dyn FnMut(&M, &mut Space<'_>, &Context, &Bytes) -> Option<Bytes> + 'a;

/// Calls [`StateMachine::migrate`].
pub type Migration<'a, M> = dyn FnMut(&M, &mut Space<'_>, Option<&ServiceName>) -> bool + 'a;

/// A state machine, its state, and the sessions of its clients.
pub struct Service<M> {
    machine: Arc<M>,
    map: MerkleMap,
    written: Seq,
    /// The last batch in which the state machine has panicked or a migration has failed; 0 before the first.
    last_defect: Seq,
    /// The last executed batch after which the cluster takes a checkpoint; 0 before the first such batch.
    last_checkpoint: Seq,
    /// None for a service outside any cluster, which serves every key and knows no system operations.
    authority: Option<Arc<Authority>>,
    is_closed: bool,
    /// The sum of the last batch's writes; `None` unless the writes of each batch are summed up.
    writes: Option<Writes>,
}

/// The writes of the last batch, summed up.
#[derive(Clone, Copy)]
struct Writes {
    sum: u64,
    /// The last batch for which the sum is that of the journal's module `legacy`.
    last_old: Seq,
}

impl<M: StateMachine> Service<M> {
    /// The service in its initial state.
    pub fn new(machine: Arc<M>) -> Self {
        Self::restore(machine, MerkleMap::new())
    }

    /// The service with this state, which was sealed or is vouched for by a checkpoint's certificate.
    pub fn restore(machine: Arc<M>, map: MerkleMap) -> Self {
        Self {
            machine,
            map,
            written: Seq::default(),
            last_defect: Seq::default(),
            last_checkpoint: Seq::default(),
            authority: None,
            is_closed: false,
            writes: None,
        }
    }

    /// The same service in the epoch of this cluster, whose descriptor says who its clients and operators are.
    #[must_use]
    pub fn in_epoch(self, cluster: Arc<Cluster>) -> Self {
        Self { authority: Some(Arc::new(Authority::new(cluster))), ..self }.with_state(None)
    }

    /// The same service in the same epoch, with another state if one is given.
    #[must_use]
    pub fn with_state(&self, map: Option<MerkleMap>) -> Self {
        let mut service = Self {
            written: Seq::default(),
            last_defect: Seq::default(),
            last_checkpoint: Seq::default(),
            ..self.clone()
        };
        if let Some(map) = map {
            service.map = map;
        }
        service.note_closing();
        service
    }

    /// Moves the state onto the records of the checkpoint `saved`. Its content stays the same.
    pub fn follow(&mut self, recent_merges: &crate::map::stored::RecentMerges, saved: Seq) {
        recent_merges.follow(&mut self.map);
        if saved < self.last_checkpoint {
            self.map.leave_to_checkpoint();
        }
    }

    /// Whether the state belongs to another epoch, so that nothing is executed and no read is answered.
    pub fn is_closed(&self) -> bool {
        self.is_closed
    }

    /// The tables of governance in the current state.
    pub fn system_tables(&self) -> SystemTables<'_> {
        SystemTables::of(&self.map)
    }

    /// The audit log in the current state.
    pub fn audit_log(&self) -> Log<'_> {
        Log::of(&self.map)
    }

    /// What each client has used of its budgets in the current state, with forecasts as of `now_ms`.
    pub fn usages(&self, now_ms: u64) -> Vec<Usage> {
        self.authority.iter().flat_map(|authority| authority.usages(&self.map, None, now_ms)).collect()
    }

    /// Whether a client may see the calls of others in the audit log, in the current state.
    pub fn may_see_calls(&self, client: ClientId) -> bool {
        self.authority.as_ref().is_some_and(|authority| authority.may_see_calls(&self.map, client))
    }

    fn note_closing(&mut self) {
        self.is_closed = self.authority.as_ref().is_some_and(|it| self.system_tables().epoch() != it.cluster().epoch());
    }

    /// What to do with a request, and what its client may ask of the service.
    fn check(&self, request: &Request) -> (Verdict, Allowed) {
        match self.access(request.key().client) {
            Access::Granted(allowed) => (sessions::check(&self.map, request), allowed),
            Access::Unknown => (sessions::refuse_unknown(), Allowed::default()),
            Access::Revoked => (sessions::refuse_revoked(request), Allowed::default()),
        }
    }

    fn access(&self, client: ClientId) -> Access {
        let access = self.authority.as_ref().map(|authority| authority.access(&self.map, client));
        access.unwrap_or_else(|| Access::Granted(Allowed::default()))
    }

    fn rules(&self) -> Rulebook {
        self.authority.as_ref().map_or(Rulebook::FIRST, |authority| authority.rules())
    }

    fn recorder(&self, client: ClientId, request: Digest) -> Option<Recorder> {
        self.authority.as_ref()?.recorder(&self.map, client, request)
    }

    /// Executes the batch at `seq`. Returns one entry for each request, in order.
    pub fn execute(&mut self, seq: Seq, batch: &Batch) -> Vec<Executed> {
        self.execute_by(seq, batch, &mut |machine, space, context, operation| {
            Some(machine.apply(space, context, operation))
        })
    }

    /// The same, for a caller that can catch panics of the state machine, which is not possible in this crate: `apply`
    /// calls the state machine, and may report that there is no result.
    ///
    /// Everything that such an operation wrote is undone. The other operations of its request are executed; later ones
    /// see the state before it. The request counts as executed, and will not be executed again. Its client learns that,
    /// but gets no results.
    ///
    /// # Panics
    /// If there is no answer because the map itself panicked.
    pub fn execute_by(&mut self, seq: Seq, batch: &Batch, apply: &mut Apply<'_, M>) -> Vec<Executed> {
        self.execute_with(seq, batch, apply, &mut |machine, space, successor| machine.migrate(space, successor))
    }

    /// The same for a caller that also catches panics of a migration. Requests behind a switch to the next epoch are
    /// not executed, and have no entry.
    pub fn execute_with(
        &mut self,
        seq: Seq,
        batch: &Batch,
        apply: &mut Apply<'_, M>,
        migrate: &mut Migration<'_, M>,
    ) -> Vec<Executed> {
        if let Some(writes) = &mut self.writes {
            writes.sum = 0;
        }
        let mut progress = BatchExecution::new(seq, apply);
        let mut outcomes = Vec::with_capacity(batch.requests().len());
        for request in batch.requests() {
            if self.is_closed {
                break;
            }
            outcomes.push(self.process(&mut progress, request, migrate));
        }
        // Replicas that merge at the same batch pause together, so their backups do not blame the primary for the
        // pause. The sealing of the state comes too late for that, because speculation runs ahead of it.
        if self.is_checkpoint(seq) {
            self.last_checkpoint = seq;
            self.map.leave_to_checkpoint();
        }
        outcomes
    }

    /// Whether the cluster takes a checkpoint after this batch.
    fn is_checkpoint(&self, seq: Seq) -> bool {
        self.authority.as_ref().map(|authority| authority.cluster()).is_some_and(|cluster| {
            let in_epoch = seq.get().saturating_sub(cluster.start().get());
            in_epoch.is_multiple_of(cluster.contents().parameters.checkpoint_interval)
        })
    }

    /// The answer to this particular request, without executing it. Changes nothing.
    ///
    /// If the request is refused for good, the answer is given without ordering it, with the sequence number 0. It
    /// depends only on the client's sessions, so replicas that know the same sessions give the same answer.
    pub fn recall(&self, request: &Request) -> Recalled {
        let key = request.key();
        match self.check(request).0 {
            Verdict::Repeat(Execution { seq, result, floor }) => {
                Recalled::Executed(Executed { request: key, fate: ExecutionOutcome::Repeated, seq, result, floor })
            }
            Verdict::Refuse(refusal, floor) if refusal.is_final() => {
                let result = Resolution::encoded(request, ReplyBody::Refused(refusal));
                Recalled::Over(Executed {
                    request: key,
                    fate: ExecutionOutcome::Refused,
                    seq: Seq::default(),
                    result,
                    floor,
                })
            }
            // A refusal that is not final depends on the place of the request in the order, so the request has to get
            // one.
            Verdict::Execute(_) | Verdict::Refuse(..) => Recalled::Unknown,
        }
    }

    /// Begins reads of this client in the current state, whose last batch is `seq`.
    pub fn reading(&self, client: ClientId, seq: Seq) -> Reading<M> {
        let allowed = match self.access(client) {
            // The next epoch may have changed a closed state already.
            Access::Granted(_) if self.is_closed => None,
            Access::Granted(allowed) => Some(allowed),
            Access::Unknown | Access::Revoked => None,
        };
        Reading::new(self.clone(), client, seq, allowed, u64::MAX)
    }

    /// The result of a single [read](Reading::read).
    pub fn read_by(&self, client: ClientId, seq: Seq, operation: &Bytes, apply: &mut Apply<'_, M>) -> Option<Bytes> {
        self.reading(client, seq).read(operation, apply)
    }

    /// Executes a read for somebody who holds the whole state, as in a snapshot. The client may read all keys, and the
    /// work of the read delays no batch.
    pub fn inspect(&self, client: ClientId, seq: Seq, operation: &Bytes) -> Option<Bytes> {
        let mut reading = Reading::new(self.clone(), client, seq, Some(Allowed::default()), 0);
        reading
            .read(operation, &mut |machine, space, context, operation| Some(machine.apply(space, context, operation)))
    }

    /// The current state, in O(1): it is hashed only when somebody needs a digest. The service can go on.
    pub fn seal(&self) -> Snapshot {
        self.map.seal()
    }

    /// The digest of the state. Hashes only what has changed since the last call.
    pub fn root(&self) -> Digest {
        self.map.root()
    }

    /// The last batch in which the state machine has written something since this service was made; 0 if it has not.
    /// What is undone does not count, nor do the records of sessions.
    pub fn written(&self) -> Seq {
        self.written
    }

    /// Whether the state machine has [panicked](Space::note_defect) or a migration has failed since the last batch that
    /// leads to a checkpoint. A corrected program would replay such a batch with other results.
    pub fn has_defect_in_replay(&self) -> bool {
        self.last_defect > self.last_checkpoint
    }

    /// From now on, computes [`Service::writes`] for each batch, and up to `last_old` in the legacy way.
    pub fn digest_writes(&mut self, last_old: Seq) {
        self.writes = Some(Writes { sum: 0, last_old });
    }

    /// A short digest of what the state machine has changed in the last batch, which is much cheaper than the root. It
    /// is 0 unless it was [asked for](Service::digest_writes).
    pub fn writes(&self) -> u64 {
        self.writes.map_or(0, |writes| writes.sum)
    }

    /// Says why the state machine [cannot run](StateMachine::check_state) on the current state, if it cannot.
    ///
    /// # Errors
    /// The reason, as a sentence.
    pub fn check_state(&self) -> Result<(), alloc::string::String> {
        let switched = if self.is_closed { self.system_tables().switched() } else { None };
        let service = self.authority.as_ref().map(|authority| authority.cluster().service());
        if switched.is_some_and(|switched| Some(switched.successor.draft.service.as_ref()) != service) {
            // The state is that of the next service, and this replica only signs and serves it.
            return Ok(());
        }
        self.machine.check_state(&Space::new(&mut self.map.clone()))
    }

    /// The state machine.
    pub fn machine(&self) -> &Arc<M> {
        &self.machine
    }
}

impl<M> Clone for Service<M> {
    fn clone(&self) -> Self {
        Self { machine: Arc::clone(&self.machine), map: self.map.clone(), authority: self.authority.clone(), ..*self }
    }
}

impl<M> fmt::Debug for Service<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Service").field("map", &self.map).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
