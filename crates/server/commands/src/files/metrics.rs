//! The file in which a command that runs from a timer leaves its result for Prometheus.
//!
//! It has the text format that the node exporter's textfile collector reads. That collector may read at any time, so
//! the file is replaced as a whole. It drops a series that another file has too, and one job would then hide the
//! failure of another. So each series has the path of its file as a label.

use crate::ceremony::text::{refused, unusable};
use crate::failure::Failure;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{self, Path};
use synod_folders::durable;

/// The exporter runs as another user, and the metrics are no secret.
const MODE: u32 = 0o644;

/// One metric.
pub(crate) struct Gauge {
    pub(crate) name: &'static str,
    pub(crate) help: &'static str,
    pub(crate) value: u64,
}

/// Replaces the file by these metrics. Refuses a file that has anything else, which a mistyped path could name.
pub(crate) fn write(path: &Path, gauges: &[Gauge]) -> Result<(), Failure> {
    check(path, gauges)?;
    let absolute = path::absolute(path).map_err(|error| refused(path, &error))?;
    let file = absolute.to_string_lossy().replace('\\', r"\\").replace('"', r#"\""#).replace('\n', r"\n");
    let lines = |Gauge { name, help, value }: &Gauge| {
        format!("# HELP {name} {help}\n# TYPE {name} gauge\n{name}{{file=\"{file}\"}} {value}\n")
    };
    let text: String = gauges.iter().map(lines).collect();
    durable::replace(path, MODE, text.as_bytes()).map_err(|error| refused(path, &error))?;
    // The umask of a service that handles secrets takes the bits for other users away.
    fs::set_permissions(path, fs::Permissions::from_mode(MODE)).map_err(|error| refused(path, &error))
}

/// Writes these metrics, unless an earlier run has left its own.
pub(crate) fn initialize(path: &Path, gauges: &[Gauge]) -> Result<(), Failure> {
    let has_content = fs::metadata(path).is_ok_and(|metadata| metadata.len() > 0);
    if has_content { check(path, gauges) } else { write(path, gauges) }
}

/// Fails if the path names a file that has other content than these metrics.
fn check(path: &Path, gauges: &[Gauge]) -> Result<(), Failure> {
    if !path.exists() {
        return Ok(());
    }
    let text = synod_folders::read_small_text(path, "a file of metrics", 64 << 10)?;
    if text.is_empty() || gauges.iter().any(|gauge| text.starts_with(&format!("# HELP {} ", gauge.name))) {
        return Ok(());
    }
    Err(unusable(path, "this file has no metrics of this command; give --metrics-file another name"))
}

#[cfg(test)]
mod tests;
