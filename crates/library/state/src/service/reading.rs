//! Executes the reads of one client in one state, without ordering them.
//!
//! The rights, the budgets and what the service decodes are looked up once for all of them. Each still gets the result
//! that it would get alone: after an operation that has changed anything, all that is made anew.

use super::{Apply, BODY_BYTES, RESULT_BYTES, Service};
use crate::machine::{Context, StateMachine};
use crate::map::MerkleMap;
use crate::map::stored::InStore;
use crate::space::{End, Journal, Space, Terms};
use bytes::Bytes;
use synod_governance::Allowed;
use synod_governance::audit::Recorder;
use synod_kernel::request::MAX_RESULT_BYTES;
use synod_kernel::{ClientId, Digest, Seq};

/// Bytes that a read may write before its writes go to the disk, although they will be thrown away.
const UNMERGED_READ_BYTES: usize = 32 << 20;

/// The reads of one client in one state.
pub struct Reading<M> {
    service: Service<M>,
    context: Context,
    /// None if the client may read nothing.
    allowed: Option<Allowed>,
    /// The [work](Space::work) that counts as done already.
    work: u64,
    /// What the last operation has left as it found it.
    scratch: Option<Scratch>,
}

/// A copy of the state, so that a write has no effect. Its journal tells whether there was one.
struct Scratch {
    map: MerkleMap,
    journal: Journal,
    recorder: Option<Recorder>,
}

impl<M: StateMachine> Reading<M> {
    pub(super) fn new(service: Service<M>, client: ClientId, seq: Seq, allowed: Option<Allowed>, work: u64) -> Self {
        let context = Context { client, seq, index: 0, room: MAX_RESULT_BYTES - BODY_BYTES - RESULT_BYTES };
        Self { service, context, allowed, work, scratch: None }
    }

    /// Whether the client may see the calls of others in the audit log.
    pub fn may_see_calls(&self) -> bool {
        self.service.may_see_calls(self.context.client)
    }

    /// What an operation returns if it is executed alone and changes nothing. None if it changes something or has no
    /// result.
    pub fn read(&mut self, operation: &Bytes, apply: &mut Apply<'_, M>) -> Option<Bytes> {
        let Allowed { rights, privilege } = self.allowed.clone()?;
        let Self { service, context, .. } = self;
        if let Some(result) = service.authority.as_ref().and_then(|it| it.read(&service.map, context.client, operation))
        {
            return Some(result);
        }
        let mut scratch = self.scratch.take().unwrap_or_else(|| Scratch::of(service, context.client));
        let Scratch { map, journal, recorder } = &mut scratch;
        let terms = Terms { rules: service.rules(), rights, privilege, ..Terms::default() };
        let mut space = Space::journaled(map, journal).on_terms(terms).recorded_by(recorder.as_mut());
        space.count_work(self.work);
        let result = apply(&service.machine, &mut space, context, operation);
        let end = space.end();
        let has_written = journal.keep();
        if result.is_some() && !has_written && recorder.as_ref().is_none_or(Recorder::is_unused) {
            map.unpin();
            if let Some(recorder) = recorder {
                recorder.discard();
            }
            self.scratch = Some(scratch);
        }
        // The result of a write would describe a state that is thrown away. Without a result the client has it ordered.
        let changes_nothing = !has_written || end == End::Aborted;
        if !changes_nothing || end == End::Refused {
            return None;
        }
        result.filter(|result| result.len() <= context.room)
    }
}

impl Scratch {
    fn of<M: StateMachine>(service: &Service<M>, client: ClientId) -> Self {
        let mut map = service.map.clone();
        map.postpone_merge(UNMERGED_READ_BYTES);
        Self { map, journal: Journal::default(), recorder: service.recorder(client, Digest::ZERO) }
    }
}
