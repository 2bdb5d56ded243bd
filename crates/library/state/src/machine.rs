//! The trait of a service that can be replicated.

use crate::space::Space;
use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::descriptor::ServiceName;
use synod_kernel::{ClientId, Seq};

/// Bytes of a result that are always allowed, whatever else is in the request.
pub const MIN_RESULT_ROOM: usize = 32;

/// A deterministic service: it turns operations into results, and keeps its state in an ordered map that synod owns.
///
/// Every correct replica applies the same operations in the same order, and must get the same map and the same results.
/// So an implementation may depend on its arguments only: no clock, no randomness, no I/O, and no state of its own
/// outside the map. It must also handle every input: operations come from clients that may be hostile, so no bytes may
/// make it panic. For an operation that it does not understand, it returns a result that says so.
///
/// # If the client lacks the right or the budget
/// The replica undoes an operation that writes although its client may only read, or has used up its budget for the
/// history. It also withholds every result from a client that may not read everything. The request then has no results,
/// and the client cannot tell that from results which the replicas have forgotten. So
/// [`ResultForgotten`](crate::Refusal::ResultForgotten) means that the outcome is unknown. A machine that asks
/// [`Space::must_refuse_for_budget`] can answer for itself.
///
/// # If it panics anyway
/// The replica goes on. Everything that the operation wrote is undone, and the rest of its request is executed without
/// it. The request will not be executed again. Its client gets the result that [`StateMachine::after_panic`] names. If
/// there is none, the outcome of the whole request is [unknown](crate::Refusal::ResultForgotten) to the client. The log
/// and the metrics of every replica report the panic and its location. All replicas do the same, including one that
/// executes the operation later, because a deterministic service panics everywhere or nowhere.
///
/// This requires a program that unwinds, so a replica does not start with `panic = "abort"` in its Cargo profile. With
/// a panic hook that ends the process, such an operation ends every replica, and again after each restart, because the
/// operation is part of the agreed order, until all replicas run a version of the service that handles it. A hook can
/// recognize these panics with `synod::machine::is_service_panic`, except for those on threads that the service itself
/// has started. Nothing helps against an operation that exhausts the stack or the memory, or that never ends.
///
/// The same value is used after a panic, so a lock or a cache in it must not stay poisoned or half written: a restarted
/// replica has a new value, and would give other results.
///
/// The replicas take a checkpoint after the panic, so a corrected program does not execute the operation again. Start
/// that program on all replicas together, because it gives the next such operation another result.
pub trait StateMachine: Send + Sync + 'static {
    /// Applies one operation, and returns a result of at most [`Context::room`] bytes.
    fn apply(&self, space: &mut Space<'_>, context: &Context, operation: &Bytes) -> Bytes;

    /// The result of an operation that panicked, at most [`MIN_RESULT_ROOM`] bytes long; none by default.
    fn after_panic(&self) -> Option<Bytes> {
        None
    }

    /// Whether an operation may add to the state. A replica whose disk is full takes only requests without such
    /// operations: reads, and deletions that free space. By default every operation may.
    ///
    /// This is asked before the operation is ordered, so it decides nothing that replicas have to agree on.
    fn may_grow(&self, operation: &Bytes) -> bool {
        let _ = operation;
        true
    }

    /// Whether an operation that cannot grow the state may remove entries. On a full disk such an operation may have to
    /// wait until checkpoints have freed the space that it needs.
    fn may_remove(&self, operation: &Bytes) -> bool {
        let _ = operation;
        true
    }

    /// Names the setting that an operation overwrites, such as the password of one user. When the operators have
    /// decided on such an operation, the other proposals on that setting end. It has to be deterministic.
    fn setting_of(&self, operation: &Bytes) -> Option<Bytes> {
        let _ = operation;
        None
    }

    /// Reads a few entries that an operation will probably need, so that a state on disk has them in its cache. This
    /// runs on another thread with a copy of an earlier state, or not at all, so no result can depend on it.
    fn read_ahead(&self, space: &mut Space<'_>, operation: &Bytes) {
        let _ = (space, operation);
    }

    /// Answers a [local question](crate::local) of a client with at most
    /// [`MAX_LOCAL_BYTES`](crate::local::MAX_LOCAL_BYTES). None for a question that it does not know, and by default.
    ///
    /// This is no part of the replicated service: it sees no state, may depend on a clock, and must have no effect on
    /// [`StateMachine::apply`]. It runs on the thread that serves all clients' connections, so it has to be quick.
    fn answer_locally(&self, question: &Bytes) -> Option<Bytes> {
        let _ = question;
        None
    }

    /// Turns the state into that of the service with the name `successor`, when a change names another service. Returns
    /// false if it cannot, as by default; the change is then refused, as it is after a panic. It has to be
    /// deterministic.
    fn migrate(&self, space: &mut Space<'_>, successor: Option<&ServiceName>) -> bool {
        let _ = (space, successor);
        false
    }

    /// Says why this program cannot run on a state, if it cannot: the state has rules of a later release, for instance.
    /// The replica then stops before it shows that state, or any result of the batch that has led to it.
    ///
    /// # Errors
    /// The reason, as a sentence.
    fn check_state(&self, space: &Space<'_>) -> Result<(), String> {
        let _ = space;
        Ok(())
    }

    /// Numbers about a state, with their names, for the metrics of a replica. This is asked after each batch.
    fn measure(&self, space: &Space<'_>) -> Vec<(&'static str, f64)> {
        let _ = space;
        Vec::new()
    }
}

/// For code that is compiled once for all services.
impl StateMachine for Box<dyn StateMachine> {
    fn apply(&self, space: &mut Space<'_>, context: &Context, operation: &Bytes) -> Bytes {
        (**self).apply(space, context, operation)
    }

    fn after_panic(&self) -> Option<Bytes> {
        (**self).after_panic()
    }

    fn may_grow(&self, operation: &Bytes) -> bool {
        (**self).may_grow(operation)
    }

    fn may_remove(&self, operation: &Bytes) -> bool {
        (**self).may_remove(operation)
    }

    fn setting_of(&self, operation: &Bytes) -> Option<Bytes> {
        (**self).setting_of(operation)
    }

    fn read_ahead(&self, space: &mut Space<'_>, operation: &Bytes) {
        (**self).read_ahead(space, operation);
    }

    fn answer_locally(&self, question: &Bytes) -> Option<Bytes> {
        (**self).answer_locally(question)
    }

    fn migrate(&self, space: &mut Space<'_>, successor: Option<&ServiceName>) -> bool {
        (**self).migrate(space, successor)
    }

    fn check_state(&self, space: &Space<'_>) -> Result<(), String> {
        (**self).check_state(space)
    }

    fn measure(&self, space: &Space<'_>) -> Vec<(&'static str, f64)> {
        (**self).measure(space)
    }
}

/// The origin of an operation, and its position in the agreed order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Context {
    /// The client that signed the request. Its signature is verified.
    pub client: ClientId,
    /// The sequence number of the batch.
    pub seq: Seq,
    /// The position of the operation in the batch, counted from 0 over all requests of the batch that are executed.
    pub index: u32,
    /// The maximum length of the result in bytes, at least [`MIN_RESULT_ROOM`]. If the result would be longer, the
    /// service must shorten it, or return an error of its own instead. If it does neither, the operation keeps its
    /// effects, and the outcome of the whole request is [unknown](crate::Refusal::ResultForgotten) to the client.
    pub room: usize,
}
