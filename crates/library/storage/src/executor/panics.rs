//! Handles panics of the replicated service, which end neither the replica nor the process.
//!
//! Any client may send an operation that makes the service panic, and that operation is part of the agreed order. If
//! the replica ended, every replica would end, and again after each restart. So the operation is undone and the replica
//! goes on, see [`Service::execute_by`]. A panic in synod itself must end the process, because a confused replica must
//! be silent. The two are distinguished by whether the state machine was running on this thread.
//!
//! A record of the state that cannot be read unwinds, too. That is the fault of this replica's disk, so it must not
//! give the operation the result of a panic: the unwinding goes on.
//!
//! Only the panic hook knows the location of a panic. It is recorded when the program's hook calls
//! [`is_service_panic`].

use crate::records::Unreadable;
use bytes::Bytes;
use std::any::Any;
use std::cell::{Cell, RefCell};
use std::fmt;
use std::panic::{self, AssertUnwindSafe, PanicHookInfo};
use synod_kernel::descriptor::ServiceName;
use synod_kernel::process::Executed;
use synod_kernel::{Batch, ClientId, Seq};
use synod_state::{Apply, Context, Reading, Service, Space, StateMachine};

/// Characters of a panic's message that are kept, at most, because it may quote what a client has sent.
const MESSAGE_MAX: usize = 500;

thread_local! {
    /// Whether the state machine is running on this thread.
    static IS_RUNNING: Cell<bool> = const { Cell::new(false) };
    /// The location of its last panic, if the hook has recorded it.
    static LOCATION: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Whether a panic comes from the replicated service; the replica survives such a panic and logs it. Call this from the
/// panic hook of a program that ends the process, or writes a report, for all other panics.
///
/// Always false in a program that is built with `panic = "abort"`, because it survives no panic.
pub fn is_service_panic(panic: &PanicHookInfo<'_>) -> bool {
    let is_survived = cfg!(panic = "unwind") && IS_RUNNING.get();
    if is_survived {
        LOCATION.set(panic.location().map(ToString::to_string));
    }
    is_survived
}

/// The panics of the service in one batch, to be logged.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ServicePanic {
    /// The sequence number of the batch.
    pub seq: Seq,
    /// How many of its operations panicked, at least one. The other fields describe the first of them.
    pub count: u64,
    /// The client that sent the operation.
    pub client: ClientId,
    /// The position of the operation in the batch, from 0.
    pub index: u32,
    /// The message of the panic, without control characters.
    pub message: String,
    /// The file and the line, if the program's panic hook calls [`is_service_panic`].
    pub place: Option<String>,
}

impl ServicePanic {
    fn at(&self) -> String {
        self.place.as_ref().map_or_else(String::new, |place| format!(" at {place}"))
    }
}

impl fmt::Display for ServicePanic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { seq, count, client, index, message, place: _ } = self;
        write!(f, "the replicated service panicked{}: {message}", self.at())?;
        write!(f, " (operation {index} of batch {seq}, asked for by client {client}")?;
        match count - 1 {
            0 => write!(f, ")")?,
            others => write!(f, "; {others} more in that batch)")?,
        }
        write!(f, ". This is a defect of the service, not of synod: what panicked was undone, on every replica")
    }
}

/// Executes a batch, and undoes operations that panic. Also returns a description if there was a panic.
pub(super) fn execute<M: StateMachine>(
    service: &mut Service<M>,
    seq: Seq,
    batch: &Batch,
) -> (Vec<Executed>, Option<ServicePanic>) {
    let mut first: Option<ServicePanic> = None;
    let apply: &mut Apply<'_, M> = &mut |machine, space, context, operation| {
        let panicked = match apply(machine, space, context, operation) {
            Ok(answer) => return Some(answer),
            Err(panicked) => panicked,
        };
        first.get_or_insert(panicked).count += 1;
        space.note_defect();
        space.abort();
        machine.after_panic()
    };
    let outcomes = service.execute_with(seq, batch, apply, &mut migrate);
    (outcomes, first)
}

/// Migrates a state to the service `successor`. Returns false if the state machine cannot, or panics; the state is of
/// no use then.
pub fn migrate<M: StateMachine + ?Sized>(machine: &M, space: &mut Space<'_>, successor: Option<&ServiceName>) -> bool {
    let migrated = survive(|| machine.migrate(space, successor));
    space.check_store();
    migrated.unwrap_or(false) && space.refused().is_none()
}

/// Runs work whose panic counts as a panic of the service, so that it does not end the process. None if it panics. The
/// caller has to check afterwards whether a record of the state could not be read.
pub fn survive<T>(work: impl FnOnce() -> T) -> Option<T> {
    let was_running = IS_RUNNING.replace(true);
    let result = panic::catch_unwind(AssertUnwindSafe(work));
    IS_RUNNING.set(was_running);
    result.ok()
}

/// What an operation of this client returns in the state of the service, whose last batch is `seq`, if it changes
/// nothing. None if it does, has no result, or panics.
pub fn read<M: StateMachine>(service: &Service<M>, client: ClientId, seq: Seq, operation: &Bytes) -> Option<Bytes> {
    read_next(&mut service.reading(client, seq), operation)
}

/// The same for one of several operations of a client.
pub fn read_next<M: StateMachine>(reading: &mut Reading<M>, operation: &Bytes) -> Option<Bytes> {
    reading.read(operation, &mut |machine, space, context, operation| apply(machine, space, context, operation).ok())
}

/// Applies an operation, or describes its panic, with a count of 0.
fn apply<M: StateMachine>(
    machine: &M,
    space: &mut Space<'_>,
    context: &Context,
    operation: &Bytes,
) -> Result<Bytes, ServicePanic> {
    let was_running = IS_RUNNING.replace(true);
    // Safe to continue: everything that the operation wrote is undone, and the state machine has no state of its own.
    let answer = panic::catch_unwind(AssertUnwindSafe(|| machine.apply(space, context, operation)));
    IS_RUNNING.set(was_running);
    // A record that could not be read has unwound like a panic. As a result, it would differ from that of the other
    // replicas.
    space.check_store();
    answer.map_err(|payload| {
        let panicked = ServicePanic {
            seq: context.seq,
            count: 0,
            client: context.client,
            index: context.index,
            message: panic_message(&*payload),
            place: LOCATION.take(),
        };
        // A panic inside the map is a defect of synod, and may have left a state that cannot be undone.
        assert!(space.is_whole(), "the map panicked{}: {}", panicked.at(), panicked.message);
        panicked
    })
}

/// The message of a panic, shortened and without control characters.
pub fn panic_message(payload: &(dyn Any + Send)) -> String {
    if let Some(Unreadable(error)) = payload.downcast_ref() {
        return error.to_string();
    }
    let text = payload.downcast_ref::<String>().map(String::as_str);
    let text = text.or_else(|| payload.downcast_ref::<&str>().copied()).unwrap_or("without a message");
    text.chars().take(MESSAGE_MAX).map(|letter| if letter.is_control() { ' ' } else { letter }).collect()
}

#[cfg(test)]
mod tests;
