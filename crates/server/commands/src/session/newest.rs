//! What commands do with the [newest sequence number](NewestFile) that was proved to the programs of a client's folder.

use crate::failure::{Cause, Failure};
use crate::output::typed;
use synod_folders::ClientFolder;
use synod_folders::{NewestFile, Proved};
use synod_kernel::Seq;

/// The newest sequence number, as it was when the command began.
#[derive(Clone, Debug)]
pub(crate) struct Newest {
    file: NewestFile,
    proved: Proved,
}

impl Newest {
    /// Reads what the folder has.
    pub(super) fn read(folder: &ClientFolder) -> Self {
        let file = NewestFile::of(folder);
        Self { proved: file.read(), file }
    }

    /// The newest sequence number; 0 if none is known.
    pub(crate) fn seq(&self) -> u64 {
        self.proved.seq().get()
    }

    /// Whether the cluster was found to be behind it, and the operator has not acted since.
    pub(crate) fn is_behind(&self) -> bool {
        self.proved.is_behind()
    }

    /// What an operator can do if the cluster has fallen behind.
    pub(crate) fn remedy(&self) -> String {
        let file = typed(self.file.path());
        // Whoever only removes the file goes on with revoked clients, retired secrets and requests that count again.
        format!("{file} records that. Stop all clients, and follow \"The cluster has fallen behind\" in the manual")
    }

    /// Refuses to go on with a cluster that was found to be behind.
    ///
    /// # Errors
    /// If it was.
    pub(super) fn check(&self) -> Result<(), Failure> {
        if !self.is_behind() {
            return Ok(());
        }
        let seq = self.seq();
        let remedy = self.remedy();
        let sentence = format!(
            "the cluster had fallen behind batch {seq}, which was proved to this client: acknowledged \
             writes are lost. Nothing was sent; {remedy}"
        );
        Err(Failure::new(Cause::Unverified, sentence))
    }

    /// Whether a verified read of the state after this batch shows a loss, which is then recorded.
    pub(crate) fn is_lost_at(&self, seq: Seq) -> bool {
        let is_lost = seq < self.proved.seq();
        if is_lost {
            self.file.add(self.proved.found_behind());
        }
        is_lost
    }

    /// An answer to a request of this command was proved, for this sequence number.
    ///
    /// # Errors
    /// If the cluster was further before the command began.
    pub(crate) fn vouched(&self, seq: u64) -> Result<(), Failure> {
        if !self.proved.admits_execution(Seq::new(seq)) {
            self.file.add(self.proved.found_behind());
            let before = self.seq();
            let remedy = self.remedy();
            let sentence = format!(
                "the cluster has fallen behind: it answers from batch {seq}, and had proved batch \
                 {before} to this client before. What was acknowledged in between is lost, as when all replicas are \
                 restored from old copies. This request was carried out on the older state; {remedy}"
            );
            return Err(Failure::new(Cause::Unverified, sentence));
        }
        self.file.add(Proved::new(Seq::new(seq), 0));
        Ok(())
    }
}

#[cfg(test)]
mod tests;
