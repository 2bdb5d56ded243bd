//! The undo that a cluster's file asks for after a theft.

use super::{Preview, Task, auditor_of, follow, reach_for};
use crate::ceremony::text::say;
use crate::failure::Failure;
use bytes::Bytes;
use synod_client::Client;
use synod_etcd::Revision;
use synod_etcd::history::{HistoryAnswer, HistoryError, HistoryRequest, Undo};
use synod_kernel::ClientId;

/// All changes of a client after a revision.
pub(crate) struct Stolen {
    pub(crate) client: ClientId,
    pub(crate) after: Revision,
    pub(crate) overwrites: bool,
    /// Whether the client is not revoked yet.
    pub(crate) is_served: bool,
}

impl Stolen {
    /// What the undo would change. None if it needs no vote, because it is done or is running.
    pub(crate) async fn outstanding(&self, voter: &Client) -> Result<Option<Preview>, Failure> {
        let auditor = auditor_of(voter)?;
        let undo = Undo {
            to: self.after,
            until: None,
            prefix: Bytes::new(),
            client: Some(self.client),
            overwrites: self.overwrites,
            drops_leases: false,
        };
        let last = auditor.last_undo().await?;
        let same = last.filter(|last| last.undo == Undo { until: Some(last.begun), ..undo.clone() });
        if same.as_ref().is_some_and(|same| !same.is_finished) {
            return Ok(None);
        }
        let task = Task { reach: reach_for(voter, &undo).await?, undo };
        if !self.is_served {
            // The entry may stay in the file for longer than the history.
            let first_page =
                auditor.try_store(&HistoryRequest::to_preview(task.undo.clone(), task.reach, None)).await?;
            if matches!(first_page, HistoryAnswer::Refused(HistoryError::NotRetained { .. })) {
                return Ok(None);
            }
        }
        let lists_all = false;
        let preview = Preview::read(&auditor, task, lists_all).await?;
        // The first undo also covers what the thief writes until the vote.
        let is_first = self.is_served && same.is_none();
        Ok((is_first || !preview.changes_nothing()).then_some(preview))
    }
}

/// Waits until no undo is running.
pub(crate) async fn await_end(client: &Client) -> Result<(), Failure> {
    let auditor = auditor_of(client)?;
    let Some(mut running) = auditor.last_undo().await?.filter(|last| !last.is_finished) else { return Ok(()) };
    say("Waiting for the end of the undo that is running.")?;
    follow(&auditor, &mut running).await.map(drop)
}
