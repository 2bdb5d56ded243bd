//! The marker of the last epoch in which a replica has taken part, stored outside the data folder.
//!
//! For the epochs after the first it does what the marker `voted` does for the first: it is written after the log of
//! the epoch is created, and is durable before the first message is sent.

use super::durable;
use super::error::{FileError, FileProblem};
use super::marker;
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};
use synod_kernel::Epoch;

const FILE: &str = "entered";
const TEXT: &str = "# This replica has taken part in this epoch: without its log it must never vote there again.";

/// The epoch that is marked. A damaged marker counts as that of the `current` epoch, which is the cautious reading.
///
/// # Errors
/// If the system refuses.
pub fn entered(folder: &Path, current: Epoch) -> Result<Option<Epoch>, FileError> {
    match durable::read_small_text(&folder.join(FILE), "the marker of an epoch", 4096) {
        Err(FileError { problem: FileProblem::Missing { .. }, .. }) => Ok(None),
        Err(error) if matches!(error.problem, FileProblem::System { .. }) => Err(error),
        text => {
            let text = text.unwrap_or_default();
            let mut epochs = (0..current.get()).map(Epoch::new);
            Ok(Some(epochs.find(|epoch| text.lines().eq(render(*epoch).lines())).unwrap_or(current)))
        }
    }
}

/// When the replica first took part in its `current` epoch, as the time since 1970. This is the date of the marker, so
/// it is too late if the folder was copied without its dates.
pub fn entered_at(folder: &Path, current: Epoch) -> Option<Duration> {
    let path = if current == Epoch::default() { marker::path(folder) } else { folder.join(FILE) };
    path.metadata().ok()?.modified().ok()?.duration_since(UNIX_EPOCH).ok()
}

/// Marks an epoch, durably.
///
/// # Errors
/// If the marker cannot be written.
pub fn mark_as_entered(folder: &Path, epoch: Epoch) -> Result<(), FileError> {
    durable::write_anew(&folder.join(FILE), 0o600, &render(epoch))
}

/// The number stands twice, so that one damaged digit does not make the marker of an earlier epoch.
fn render(epoch: Epoch) -> String {
    format!("{TEXT}\nepoch {epoch}\nepoch {epoch}\n")
}
