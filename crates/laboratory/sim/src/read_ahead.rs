//! Reads ahead for a simulated executor, with the code with which a node selects batches and reads them.
//!
//! A node has a thread for that. Here a batch is read as soon as the executor is asked for it, so that the tasks and
//! saves that come before the batch make the results as stale as they can be. Nothing is drawn.

use synod_kernel::process::Task;
use synod_state::{Service, StateMachine};
use synod_storage::read_ahead::{self, Selector, Thresholds};

/// Batches and runs are far smaller here than in a real cluster.
const THRESHOLDS: Thresholds = Thresholds { operations_min: 1, sample_operations: 4 };

/// Reads ahead for one executor.
#[derive(Debug)]
pub struct ReadAhead(Selector);

impl Default for ReadAhead {
    fn default() -> Self {
        Self(Selector::new(THRESHOLDS))
    }
}

impl ReadAhead {
    /// The executor of this service is asked for a task. Returns whether records were read from the disk for it.
    pub fn offer<M: StateMachine>(&mut self, service: &Service<M>, task: &Task) -> bool {
        let (Task::Execute { seq, batch } | Task::Speculate { seq, batch, .. }) = task else { return false };
        let state = service.seal();
        let misses = read_ahead::cache_misses(&state);
        if !self.0.offer(*seq, batch, misses) {
            return false;
        }
        read_ahead::read(&**service.machine(), &state, batch, || true);
        read_ahead::cache_misses(&state) > misses
    }
}
