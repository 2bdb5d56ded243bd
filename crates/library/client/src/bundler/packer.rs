//! The queue of the operations that wait, and which of them are sent together.
//!
//! A request takes the waiting operations in order, up to its bounds. Operations whose callers no longer wait are
//! dropped. The task that packs them is woken for the first operation and for the one that completes a bundle, and not
//! for those between.

use super::Carrier;
use super::rhythm::Linger;
use crate::handle::ClientError;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use synod_kernel::request::{MAX_OPERATIONS, MAX_REQUEST_BYTES};
use tokio::sync::{Notify, Semaphore, oneshot};
use tokio::time::{Instant, timeout_at};

/// Operations that wait to be sent, at most. Further callers wait.
pub(super) const QUEUE_OPERATIONS: usize = 4096;
/// Bytes of operations that wait to be sent, at most. Further callers wait.
pub(super) const QUEUE_BYTES: usize = 2 * MAX_REQUEST_BYTES;

type Told<C> = Result<<C as Carrier>::Outcome, ClientError>;

/// An operation, and its caller.
struct Waiting<C: Carrier> {
    operation: C::Operation,
    caller: oneshot::Sender<Told<C>>,
}

/// Operations that are sent as one request, and their callers in the same order.
pub(super) struct Bundle<C: Carrier> {
    pub(super) operations: Vec<C::Operation>,
    pub(super) callers: Callers<C>,
    _turn: C::Turn,
}

/// The callers of a bundle.
pub(super) struct Callers<C: Carrier>(Vec<oneshot::Sender<Told<C>>>);

/// The end of the queue at which operations are added. The packer ends when this is dropped and the queue is empty.
pub(super) struct Inlet<C: Carrier>(Arc<Queue<C>>);

/// The other end.
pub(super) struct Packer<C: Carrier>(Arc<Queue<C>>);

struct Queue<C: Carrier> {
    state: Mutex<State<C>>,
    /// The [room](room_of) that is left.
    room: Semaphore,
    /// Wakes the packer.
    is_ready: Notify,
}

struct State<C: Carrier> {
    waiting: VecDeque<Waiting<C>>,
    /// Bytes of the waiting operations.
    bytes: usize,
    /// When the latest of them came.
    came: Instant,
    /// For how many operations the packer waits, if it does.
    wanted: Option<usize>,
    /// Whether either end was dropped.
    is_closed: bool,
}

/// What an operation of so many bytes takes of the queue. A small one counts for more, which bounds their number.
fn room_of(bytes: usize) -> usize {
    bytes.max(QUEUE_BYTES / QUEUE_OPERATIONS)
}

impl<C: Carrier> Queue<C> {
    fn state(&self) -> MutexGuard<'_, State<C>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until so many operations are there, or until it is pointless to wait for more.
    async fn reaches(&self, wanted: usize) {
        loop {
            {
                let mut state = self.state();
                if state.has(wanted) {
                    return;
                }
                state.wanted = Some(wanted);
            }
            self.is_ready.notified().await;
        }
    }
}

impl<C: Carrier> State<C> {
    fn has(&self, wanted: usize) -> bool {
        self.waiting.len() >= wanted.min(MAX_OPERATIONS) || self.bytes >= MAX_REQUEST_BYTES || self.is_closed
    }
}

impl<C: Carrier> Inlet<C> {
    /// Adds an operation as soon as there is room. It has to fit into a request. Cancel-safe.
    pub(super) async fn add(&self, operation: C::Operation) -> Result<oneshot::Receiver<Told<C>>, ClientError> {
        let bytes = operation.as_ref().len();
        let room = u32::try_from(room_of(bytes)).expect("the bytes of a request fit 32 bits");
        // The packer gives the room back, for a whole bundle at once.
        self.0.room.acquire_many(room).await.map_err(|_| ClientError::Ended)?.forget();

        let (caller, answered) = oneshot::channel();
        let mut state = self.0.state();
        if state.is_closed {
            return Err(ClientError::Ended);
        }
        state.waiting.push_back(Waiting { operation, caller });
        state.bytes += bytes;
        state.came = Instant::now();
        if state.wanted.is_some_and(|wanted| state.has(wanted)) {
            state.wanted = None;
            self.0.is_ready.notify_one();
        }
        Ok(answered)
    }

    #[cfg(test)]
    pub(super) fn room(&self) -> usize {
        self.0.room.available_permits()
    }
}

impl<C: Carrier> Drop for Inlet<C> {
    fn drop(&mut self) {
        self.0.state().is_closed = true;
        self.0.is_ready.notify_one();
    }
}

impl<C: Carrier> Packer<C> {
    /// The two ends of an empty queue.
    pub(super) fn open() -> (Inlet<C>, Self) {
        let state = State { waiting: VecDeque::new(), bytes: 0, came: Instant::now(), wanted: None, is_closed: false };
        let queue = Queue { state: Mutex::new(state), room: Semaphore::new(QUEUE_BYTES), is_ready: Notify::new() };
        let queue = Arc::new(queue);
        (Inlet(queue.clone()), Self(queue))
    }

    /// Waits for an operation, for others as long as `linger` says, and for a turn. Then combines the operations as far
    /// as they fit. `None` when the queue is closed and empty. Cancel-safe.
    pub(super) async fn next<F>(&self, linger: Linger, turn: impl Fn() -> F) -> Option<Bundle<C>>
    where
        F: Future<Output = C::Turn>,
    {
        loop {
            self.0.reaches(1).await;
            if self.waiting() == 0 {
                return None;
            }
            self.linger(linger).await;
            let bundle = self.pack(turn().await);
            // The bundle is empty if all its callers have stopped waiting.
            if !bundle.operations.is_empty() {
                return Some(bundle);
            }
        }
    }

    async fn linger(&self, Linger { wanted, until, gap }: Linger) {
        let mut since = Instant::now();
        while timeout_at(until.min(since + gap), self.0.reaches(wanted)).await.is_err() {
            let came = self.0.state().came;
            if came <= since || Instant::now() >= until {
                return;
            }
            since = came;
        }
    }

    /// How many operations wait.
    pub(super) fn waiting(&self) -> usize {
        self.0.state().waiting.len()
    }

    fn pack(&self, turn: C::Turn) -> Bundle<C> {
        let mut state = self.0.state();
        let most = state.waiting.len().min(MAX_OPERATIONS);
        let mut operations = Vec::with_capacity(most);
        let mut callers = Vec::with_capacity(most);
        let mut bytes_left = MAX_REQUEST_BYTES;
        let mut freed = 0;
        while let Some(next) = state.waiting.pop_front() {
            let bytes = next.operation.as_ref().len();
            if !next.caller.is_closed() {
                if operations.len() == MAX_OPERATIONS || bytes > bytes_left {
                    state.waiting.push_front(next);
                    break;
                }
                bytes_left -= bytes;
                operations.push(next.operation);
                callers.push(next.caller);
            }
            state.bytes -= bytes;
            freed += room_of(bytes);
        }
        drop(state);
        self.0.room.add_permits(freed);
        Bundle { operations, callers: Callers(callers), _turn: turn }
    }
}

impl<C: Carrier> Drop for Packer<C> {
    /// The runtime ends. Callers learn that from their channels.
    fn drop(&mut self) {
        self.0.room.close();
        let mut state = self.0.state();
        state.is_closed = true;
        state.waiting.clear();
    }
}

impl<C: Carrier> Callers<C> {
    /// Waits until all have stopped waiting.
    pub(super) async fn leave(&mut self) {
        for caller in &mut self.0 {
            caller.closed().await;
        }
    }

    /// Gives each the outcome of its operation. Some may have stopped waiting.
    pub(super) fn tell(self, outcomes: Result<Vec<C::Outcome>, ClientError>) {
        match outcomes {
            Ok(outcomes) => {
                for (caller, outcome) in self.0.into_iter().zip(outcomes) {
                    let _ = caller.send(Ok(outcome));
                }
            }
            Err(error) => {
                for caller in self.0 {
                    let _ = caller.send(Err(error));
                }
            }
        }
    }
}
