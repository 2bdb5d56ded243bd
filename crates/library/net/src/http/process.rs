//! The metrics of a gateway's process, under Prometheus' usual names.

use crate::status::{cpu_microseconds, resident_bytes};
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Registry;
use rustix::process::{Resource, getrlimit};
use std::fs;
use std::time::Duration;

/// Adds the present processor time, memory and open files, as far as the system tells them.
pub fn register_process(registry: &mut Registry) {
    if let Some(time) = cpu_microseconds().map(Duration::from_micros) {
        registry.register(
            "process_cpu_seconds",
            "Processor time of the gateway",
            ConstCounter::new(time.as_secs_f64()),
        );
    }
    let files = fs::read_dir("/proc/self/fd").map(|files| files.count() as u64);
    for (name, help, value) in [
        ("process_resident_memory_bytes", "Resident memory of the gateway", resident_bytes()),
        ("process_open_fds", "Files and sockets that the gateway has open", files.ok()),
        ("process_max_fds", "The gateway's limit on open files", getrlimit(Resource::Nofile).current),
    ] {
        if let Some(value) = value {
            registry.register(name, help, ConstGauge::new(value));
        }
    }
}
