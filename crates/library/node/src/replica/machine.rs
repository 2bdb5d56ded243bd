//! The service of a replica, whatever its type. So the executor and the checkpoints are compiled once, in this crate.

use bytes::Bytes;
use std::sync::Arc;
use synod_kernel::descriptor::ServiceName;
use synod_state::{Context, Space, StateMachine};

/// Any service.
pub(super) struct Machine(pub(super) Arc<dyn StateMachine>);

impl StateMachine for Machine {
    fn apply(&self, space: &mut Space<'_>, context: &Context, operation: &Bytes) -> Bytes {
        self.0.apply(space, context, operation)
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

impl Machine {
    /// Stands in for the service while no epoch runs, when nothing is executed.
    pub(super) fn idle() -> Self {
        struct Idle;
        impl StateMachine for Idle {
            fn apply(&self, _: &mut Space<'_>, _: &Context, _: &Bytes) -> Bytes {
                unreachable!("batches are executed only in an epoch")
            }
        }
        Self(Arc::new(Idle))
    }
}

#[cfg(test)]
mod tests;
