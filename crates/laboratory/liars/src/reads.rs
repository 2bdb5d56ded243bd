//! Falsifies the results of reads that are not ordered.
//!
//! These reads bypass the protocol, so an attacker that wraps the protocol never sees them. This wraps the service.

use bytes::Bytes;
use std::sync::Arc;
use synod_folders::ReplicaFolder;
use synod_kernel::descriptor::ServiceName;
use synod_node::{ReplicaOptions, RunError, Services};
use synod_state::{Context, Space, StateMachine};

/// Services or a state machine that differ from the wrapped ones only in their answers to reads.
pub(crate) struct LyingReads<T: ?Sized>(pub(crate) Arc<T>);

impl Services for LyingReads<dyn Services> {
    fn start(&self, folder: &ReplicaFolder, options: &mut ReplicaOptions) -> Result<Arc<dyn StateMachine>, RunError> {
        let machine = self.0.start(folder, options)?;
        if crate::may_lie(folder) { Ok(Arc::new(LyingReads(machine))) } else { Ok(machine) }
    }

    fn can_run(&self, name: Option<&ServiceName>) -> bool {
        self.0.can_run(name)
    }

    fn can_switch_to(&self, name: Option<&ServiceName>) -> bool {
        self.0.can_switch_to(name)
    }

    fn needs_clocks(&self, name: Option<&ServiceName>) -> bool {
        self.0.needs_clocks(name)
    }

    fn shows_all_to_readers(&self) -> bool {
        self.0.shows_all_to_readers()
    }

    fn quota_bytes(&self, name: Option<&ServiceName>) -> Option<u64> {
        self.0.quota_bytes(name)
    }

    fn is_checked(&self) -> bool {
        self.0.is_checked()
    }
}

impl StateMachine for LyingReads<dyn StateMachine> {
    fn apply(&self, space: &mut Space<'_>, context: &Context, operation: &Bytes) -> Bytes {
        // Only such a read begins with all its work used up. Ordered results have to stay right, because they become
        // part of the state.
        let is_unordered = space.work() == u64::MAX;
        let result = self.0.apply(space, context, operation);
        if !is_unordered {
            return result;
        }
        let mut lie = result.to_vec();
        if let Some(last) = lie.last_mut() {
            *last ^= 1;
        }
        lie.into()
    }

    fn after_panic(&self) -> Option<Bytes> {
        self.0.after_panic()
    }

    fn may_grow(&self, operation: &Bytes) -> bool {
        self.0.may_grow(operation)
    }

    fn may_remove(&self, operation: &Bytes) -> bool {
        self.0.may_remove(operation)
    }

    fn setting_of(&self, operation: &Bytes) -> Option<Bytes> {
        self.0.setting_of(operation)
    }

    fn read_ahead(&self, space: &mut Space<'_>, operation: &Bytes) {
        self.0.read_ahead(space, operation);
    }

    fn answer_locally(&self, question: &Bytes) -> Option<Bytes> {
        self.0.answer_locally(question)
    }

    fn migrate(&self, space: &mut Space<'_>, successor: Option<&ServiceName>) -> bool {
        self.0.migrate(space, successor)
    }

    fn check_state(&self, space: &Space<'_>) -> Result<(), String> {
        self.0.check_state(space)
    }

    fn measure(&self, space: &Space<'_>) -> Vec<(&'static str, f64)> {
        self.0.measure(space)
    }
}
