//! Writes the [trace](synod_driver::trace) of a replica to a file, if the variable `SYNOD_TRACE` names a folder.
//!
//! The protocol's thread writes each event before anything that follows from it happens, and never syncs. So a trace is
//! whole after `kill -9`, but not after a power cut.

use super::error::RunError;
use std::fs::{DirBuilder, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::Path;
use synod_driver::trace::{Event, Header, frame};
use synod_folders::ReplicaFolder;

const VARIABLE: &str = "SYNOD_TRACE";

/// The file of this start, until a write fails.
pub(super) struct TraceWriter(Option<File>);

impl TraceWriter {
    /// Begins a new file, if a trace is wanted.
    pub(super) fn open(folder: &ReplicaFolder) -> Result<Self, RunError> {
        let Some(traces) = std::env::var_os(VARIABLE).filter(|traces| !traces.is_empty()) else {
            return Ok(Self(None));
        };
        let file = create(Path::new(&traces), folder).map_err(|error| {
            let source = io::Error::other(format!("{} is no folder that can be written: {error}", traces.display()));
            RunError::System { action: "begin the trace that SYNOD_TRACE asks for", source }
        });
        Ok(Self(Some(file?)))
    }

    pub(super) fn is_open(&self) -> bool {
        self.0.is_some()
    }

    /// Appends events to the trace. A replica goes on if its trace cannot be written.
    pub(super) fn write(&mut self, events: &[Event]) {
        let Some(file) = &mut self.0 else { return };
        if events.is_empty() {
            return;
        }
        let mut bytes = Vec::new();
        for event in events {
            frame(event, &mut bytes);
        }
        if let Err(error) = file.write_all(&bytes) {
            tracing::warn!("the trace ends here, because it cannot be written: {error}");
            self.0 = None;
        }
    }
}

/// The files of one replica are numbered without gaps, so a file that a crash has left empty is used again. A trace has
/// all requests in it, so only its owner may read it.
fn create(traces: &Path, folder: &ReplicaFolder) -> io::Result<File> {
    DirBuilder::new().recursive(true).mode(0o700).create(traces)?;
    let path = |number: u64| traces.join(format!("e{}-r{}-{number:06}.events", folder.cluster().epoch(), folder.id()));
    let number = (0..).find(|number| !path(*number).metadata().is_ok_and(|file| file.len() > 0)).unwrap_or_default();
    synod_folders::git::ignore_file(&path(number))?;
    let mut file = OpenOptions::new().append(true).create(true).mode(0o600).open(path(number))?;
    tracing::warn!("writing a trace with all requests to {}, without a limit", path(number).display());
    file.write_all(&Header::of(folder.cluster(), folder.id(), number).render()).map(|()| file)
}
