//! The resources of this machine and this process. If the system does not report a limit, none is assumed.

mod groups;

pub use groups::group_memory;

use crate::MemoryPlan;
use rustix::process::{Resource, getrlimit};
use std::fs;

/// The memory of this machine in bytes. This process may be allowed less: see [`group_memory`].
pub fn machine_memory() -> Option<u64> {
    parse_memory(&fs::read_to_string("/proc/meminfo").ok()?)
}

/// The memory that a state may take unless its operator says otherwise: a quarter of what this process may have.
pub fn default_memory_budget() -> u64 {
    MemoryPlan::within(None, group_memory(), machine_memory(), None).state_bytes()
}

/// How many files and sockets this process may have open at once.
pub(crate) fn open_files_max() -> Option<usize> {
    getrlimit(Resource::Nofile).current?.try_into().ok()
}

/// procfs refuses the whole file if one of 17 fields is missing, as under gVisor. The budget of memory would then
/// ignore the size of the machine.
fn parse_memory(text: &str) -> Option<u64> {
    let line = text.lines().find_map(|line| line.strip_prefix("MemTotal:"))?;
    let kibibytes: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    kibibytes.checked_mul(1024)
}

#[cfg(test)]
mod tests;
