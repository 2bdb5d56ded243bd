//! Which requests have to wait while a disk is full.

use bytes::Bytes;
use synod_governance::SystemOperation;
use synod_kernel::{Request, RequestId};
use synod_state::StateMachine;

/// What a replica takes at the moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Intake {
    /// Whether requests that may grow the state are taken.
    pub takes_growth: bool,
    /// Whether even deletions have to wait, because the next checkpoints free the space that they would need.
    pub is_settling: bool,
}

impl Intake {
    /// Whether to pass a request to the protocol. The service says which operations may grow its state.
    pub fn takes(self, machine: &dyn StateMachine, request: &Request) -> bool {
        if self.takes_growth && !self.is_settling {
            return true;
        }
        // Requests with the id 0 are never executed: with these, clients ask about their sessions.
        request.key().id == RequestId::default()
            || !request.operations().any(|operation| self.needs_room(machine, &operation))
    }

    /// Whether an operation has to wait while the disk is full.
    pub fn needs_room(self, machine: &dyn StateMachine, operation: &Bytes) -> bool {
        match SystemOperation::parse(operation) {
            // Each report of the time may remove a part of the history, and so rewrite as many records as a deletion.
            Some(SystemOperation::Tick(_) | SystemOperation::Report { .. }) => self.is_settling,
            // Operators must be able to replace a replica whose disk is full, and to revoke the client that fills it.
            Some(operation) => matches!(operation, SystemOperation::Register { .. }),
            None => machine.may_grow(operation) || (self.is_settling && machine.may_remove(operation)),
        }
    }
}
