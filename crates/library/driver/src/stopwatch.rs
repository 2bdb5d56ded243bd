//! Measures how long the syncs of the log take, by the times that the driver is told.

use core::time::Duration;
use synod_kernel::process::Time;

/// The latest sync has a weight of `1 / PARTS` in the moving average.
const PARTS: u32 = 8;

/// The time, and the sync that is running.
#[derive(Debug, Default)]
pub(crate) struct Stopwatch {
    time: Time,
    sync_began: Option<Duration>,
}

impl Stopwatch {
    /// Moves the clock, which never goes back.
    pub(crate) fn set(&mut self, now: Duration) -> Time {
        self.time.now = self.time.now.max(now);
        self.time
    }

    /// The log has something to sync.
    pub(crate) fn begin_sync(&mut self) {
        self.sync_began.get_or_insert(self.time.now);
    }

    /// A sync has ended.
    pub(crate) fn end_sync(&mut self) {
        if let Some(began) = self.sync_began.take() {
            let took = self.time.now - began;
            let usual = self.time.sync;
            self.time.sync = if usual.is_zero() { took } else { (usual * (PARTS - 1) + took) / PARTS };
        }
    }
}
