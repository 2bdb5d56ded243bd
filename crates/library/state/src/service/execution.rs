//! Executes the requests of one batch, one operation after the other.
//!
//! Each operation runs against a journal, so that its writes can be undone. What the requests of a batch share, such as
//! the room for results, is counted in a [`BatchExecution`].

use super::{Apply, BODY_BYTES, Migration, RESULT_BYTES, RESULTS_OF_CLIENT, ROOM_PER_BATCH, ROOM_PER_REQUEST};
use super::{Service, Writes};
use crate::machine::{Context, MIN_RESULT_ROOM, StateMachine};
use crate::map::MerkleMap;
use crate::map::stored::InStore;
use crate::postponement;
use crate::reply::{ReplyBody, Resolution};
use crate::sessions::{self, Execution, Slot, Verdict};
use crate::space::{End, Journal, Space, Terms};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_governance::audit::{OPERATORS, Recorder};
use synod_governance::{Action, Allowed, MAX_VOTED_RESULT_BYTES, SystemAnswer};
use synod_kernel::descriptor::ServiceName;
use synod_kernel::process::{Executed, ExecutionOutcome};
use synod_kernel::request::MAX_RESULT_BYTES;
use synod_kernel::rulebook::LargeResults;
use synod_kernel::{ClientId, Request, RequestId, Seq};

/// The progress of executing a batch.
pub(super) struct BatchExecution<'c, 'a, M> {
    seq: Seq,
    /// The position of the next operation in the batch.
    index: u32,
    /// The remaining part of [`ROOM_PER_BATCH`].
    spare: usize,
    /// The clients that have had an operation, and the [work](Space::work) that was counted for each.
    served: BTreeMap<ClientId, u64>,
    /// The bytes of each client's results that exceed [`ROOM_PER_REQUEST`].
    answered: BTreeMap<ClientId, usize>,
    /// The values that the current operation has overwritten.
    journal: Journal,
    /// What the current request may ask of the service.
    allowed: Allowed,
    /// What records the current request, under a retention.
    recorder: Option<Recorder>,
    apply: &'c mut Apply<'a, M>,
}

impl<'c, 'a, M> BatchExecution<'c, 'a, M> {
    pub(super) fn new(seq: Seq, apply: &'c mut Apply<'a, M>) -> Self {
        Self {
            seq,
            index: 0,
            spare: ROOM_PER_BATCH,
            served: BTreeMap::new(),
            answered: BTreeMap::new(),
            journal: Journal::default(),
            allowed: Allowed::default(),
            recorder: None,
            apply,
        }
    }

    /// The context of the next operation, whose result may have `room` bytes.
    fn next_context(&mut self, client: ClientId, room: usize) -> Context {
        let context = Context { client, seq: self.seq, index: self.index, room };
        self.index += 1;
        context
    }
}

impl<M: StateMachine> Service<M> {
    /// Executes a request, or says why it is not executed now.
    pub(super) fn process(
        &mut self,
        batch: &mut BatchExecution<'_, '_, M>,
        request: &Request,
        migrate: &mut Migration<'_, M>,
    ) -> Executed {
        // The rights are looked up for each request, because an earlier one of the same batch may have changed them.
        let (verdict, allowed) = self.check(request);
        batch.allowed = allowed;
        // The memo may be about the last request's client, and governance writes without the journal.
        batch.journal.memo = None;
        let (fate, execution) = match verdict {
            Verdict::Execute(slot) => {
                // System operations come first and are never postponed. Their answers fit into the room of every
                // request.
                if let Some(execution) = self.govern(batch, request, &slot, migrate) {
                    (ExecutionOutcome::Executed, execution)
                } else if self.has_had_share_of_results(batch, request.key().client) {
                    // No session records a postponement, so the client can send the same request again.
                    let result = postponement(request);
                    (ExecutionOutcome::Deferred, Execution { seq: batch.seq, result, floor: RequestId::default() })
                } else {
                    (ExecutionOutcome::Executed, self.run(batch, request, slot))
                }
            }
            Verdict::Repeat(execution) => (ExecutionOutcome::Repeated, execution),
            Verdict::Refuse(refusal, floor) => {
                let fate = if refusal.is_final() { ExecutionOutcome::Refused } else { ExecutionOutcome::Deferred };
                let result = Resolution::encoded(request, ReplyBody::Refused(refusal));
                (fate, Execution { seq: batch.seq, result, floor })
            }
        };
        let Execution { seq, result, floor } = execution;
        Executed { request: request.key(), fate, seq, result, floor }
    }

    /// Whether a client has had so many large results in this batch that its further requests have to wait.
    fn has_had_share_of_results(&self, batch: &BatchExecution<'_, '_, M>, client: ClientId) -> bool {
        match self.rules().large_results {
            LargeResults::Rationed => batch.answered.get(&client).is_some_and(|bytes| *bytes > RESULTS_OF_CLIENT),
            LargeResults::Legacy => false,
        }
    }

    /// Executes a request if it is a system operation.
    fn govern(
        &mut self,
        batch: &mut BatchExecution<'_, '_, M>,
        request: &Request,
        slot: &Slot,
        migrate: &mut Migration<'_, M>,
    ) -> Option<Execution> {
        let seq = batch.seq;
        let machine = &*self.machine;
        let mut migrate_map = |map: &mut MerkleMap, to: Option<&ServiceName>| {
            let is_migrated = migrate(machine, &mut Space::new(map), to);
            if !is_migrated {
                self.last_defect = seq;
            }
            is_migrated
        };
        let authority = self.authority.as_ref()?;
        let (mut answer, consequences) = authority.execute(&mut self.map, request, seq, &mut migrate_map)?;

        // The last vote for operations of the service has them applied, in the name of all operators. So does the
        // report of a replica, for the next step of an undo or of the removal of expired history.
        if !consequences.voted.is_empty() {
            self.begin_record(batch, OPERATORS, request);
            let results = self.apply_voted(batch, request.key().client, &consequences.voted);
            self.finish_record(batch, request);
            if let Some(authority) = &self.authority {
                let decided = Action::Execute { operations: consequences.voted };
                authority.end_rivals(&mut self.map, &decided, &|operation| self.machine.setting_of(operation));
            }
            answer = SystemAnswer::Executed { results };
        }

        let result = Resolution::encoded(request, ReplyBody::Executed(Vec::from([answer.encoded()])));
        let floor = sessions::record(&mut self.map, slot.clone(), seq, &result);
        // This comes after the record, because a client may have revoked itself.
        for client in consequences.revoked {
            sessions::forget(&mut self.map, client);
        }
        if let Some(authority) = &self.authority {
            authority.scrub(&mut self.map, seq, sessions::scrub);
        }
        // Clients that follow changes read again, and so learn that their rights have changed.
        self.written = seq;
        // The operation may have been a switch, behind which no request of this batch may be executed.
        self.note_closing();
        Some(Execution { seq, result, floor })
    }

    /// Applies operations in the name of the operators, with all rights. `client` has cast the last vote, or has sent
    /// the report.
    fn apply_voted(
        &mut self,
        batch: &mut BatchExecution<'_, '_, M>,
        client: ClientId,
        operations: &[Bytes],
    ) -> Vec<Bytes> {
        // The sender's rights must not apply: the client of a replica has none, and that of an operator may have none.
        batch.allowed = Allowed::default();
        let mut results = Vec::with_capacity(operations.len());
        for operation in operations {
            let context = batch.next_context(client, MAX_VOTED_RESULT_BYTES);
            let result = self.answer(batch, &context, operation);
            // A missing result becomes an empty one, so that the others keep the positions of their operations.
            results.push(result.filter(|result| result.len() <= context.room).unwrap_or_default());
        }
        results
    }

    /// Executes a request for the service, and records that in its session.
    fn run(&mut self, batch: &mut BatchExecution<'_, '_, M>, request: &Request, slot: Slot) -> Execution {
        let seq = batch.seq;
        self.begin_record(batch, request.key().client, request);
        let result = match self.apply(batch, request) {
            Some(results) => Resolution::encoded(request, ReplyBody::Executed(results)),
            // Other operations of the request may have taken effect, so it is recorded as executed even without
            // results.
            None => sessions::forgotten(request, seq),
        };
        self.finish_record(batch, request);
        // What exceeds the room of every request comes out of the room that the whole batch shares.
        if result.len() > ROOM_PER_REQUEST {
            batch.spare -= result.len() - ROOM_PER_REQUEST;
            *batch.answered.entry(request.key().client).or_default() += result.len();
        }
        let floor = sessions::record(&mut self.map, slot, seq, &result);
        Execution { seq, result, floor }
    }

    /// Under a retention, begins to note what a request changes in the name of `author`.
    fn begin_record(&self, batch: &mut BatchExecution<'_, '_, M>, author: ClientId, request: &Request) {
        let recorder = self.recorder(author, request.digest());
        batch.recorder = recorder.map(|recorder| recorder.for_request(batch.seq, request));
    }

    /// Writes what was noted into the audit log.
    fn finish_record(&mut self, batch: &mut BatchExecution<'_, '_, M>, request: &Request) {
        if let Some(recorder) = batch.recorder.take() {
            recorder.finish(&mut self.map, batch.seq, request);
        }
    }

    /// Applies every operation of a request. Returns `None` if a result was too large or missing.
    fn apply(&mut self, batch: &mut BatchExecution<'_, '_, M>, request: &Request) -> Option<Vec<Bytes>> {
        let count = request.operations().len();
        let mut bytes_left = MAX_RESULT_BYTES.min(ROOM_PER_REQUEST + batch.spare) - BODY_BYTES;
        let mut results = Vec::with_capacity(count);
        for (position, operation) in request.operations().enumerate() {
            // Each later operation keeps the least room that a service can count on.
            let reserved = (count - 1 - position) * (RESULT_BYTES + MIN_RESULT_ROOM);
            let context = batch.next_context(request.key().client, bytes_left - reserved - RESULT_BYTES);
            match self.answer(batch, &context, &operation) {
                Some(result) if result.len() <= context.room => {
                    bytes_left -= RESULT_BYTES + result.len();
                    results.push(result);
                }
                // The later operations are applied all the same.
                Some(_) | None => bytes_left -= RESULT_BYTES + MIN_RESULT_ROOM,
            }
        }
        if results.len() == count { Some(results) } else { None }
    }

    /// Applies one operation. If it has no result, its writes are undone.
    fn answer(&mut self, batch: &mut BatchExecution<'_, '_, M>, context: &Context, operation: &Bytes) -> Option<Bytes> {
        let has_checksum = self.writes.is_some_and(|writes| batch.seq > writes.last_old);
        batch.journal.checksum = if has_checksum { Some(0) } else { None };

        let Allowed { rights, privilege } = batch.allowed.clone();
        // The service learns what this client has cost so far in this batch, so that it can bound that.
        let is_further = batch.served.contains_key(&context.client);
        let terms = Terms { rules: self.rules(), rights, privilege, is_further, is_trial: false };
        let space = Space::journaled(&mut self.map, &mut batch.journal);
        let mut space = space.on_terms(terms).recorded_by(batch.recorder.as_mut());
        let work = batch.served.entry(context.client).or_default();
        space.count_work(*work);

        let result = (batch.apply)(&self.machine, &mut space, context, operation);
        *work = space.work();
        let has_erased = space.has_erased();
        let end = space.end();
        if space.has_defect() {
            self.last_defect = batch.seq;
        }

        // An operation that the service has aborted loses its writes, but keeps its result, which can say why.
        let has_succeeded = end == End::Complete && result.is_some();
        if has_succeeded {
            self.keep_writes(batch, operation);
            if has_erased && let Some(authority) = &self.authority {
                authority.note_erasure(&mut self.map, batch.seq);
            }
        } else {
            self.roll_back_writes(batch);
        }
        self.map.unpin();
        if end == End::Refused { None } else { result }
    }

    /// An operation has failed, so neither the audit log nor the state keeps what it has written.
    fn roll_back_writes(&mut self, batch: &mut BatchExecution<'_, '_, M>) {
        if let Some(recorder) = &mut batch.recorder {
            recorder.discard();
        }
        batch.journal.roll_back(&mut self.map);
    }

    /// An operation has succeeded, so what it has written stays.
    fn keep_writes(&mut self, batch: &mut BatchExecution<'_, '_, M>, operation: &Bytes) {
        if let Some(Writes { sum, .. }) = &mut self.writes {
            // A batch from before running checksums began has none, and has to replay with its old digest.
            let checksum = batch.journal.checksum.unwrap_or_else(|| batch.journal.legacy_digest(&self.map));
            *sum = sum.wrapping_add(checksum);
        }
        let has_written = batch.journal.keep();
        if has_written {
            self.written = batch.seq;
        }
        if let Some(recorder) = &mut batch.recorder {
            recorder.keep(operation, has_written);
        }
    }
}
