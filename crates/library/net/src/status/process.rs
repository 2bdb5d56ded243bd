//! What the operating system reports about this process.

use procfs_core::FromRead;
use procfs_core::process::StatM;
use rustix::time::{ClockId, clock_gettime};
use std::time::Duration;

/// The processor time that the process has used, user and system, in microseconds.
pub fn cpu_microseconds() -> Option<u64> {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    Duration::try_from(time).ok()?.as_micros().try_into().ok()
}

/// The resident memory of the process in bytes; `None` without `/proc`.
pub fn resident_bytes() -> Option<u64> {
    let pages = StatM::from_file("/proc/self/statm").ok()?.resident;
    pages.checked_mul(rustix::param::page_size() as u64)
}
