//! How a member starts the protocol of an epoch: whether it can have voted there and forgotten it.

use synod_kernel::change::Chain;
use synod_kernel::process::Memory;
use synod_kernel::{Epoch, Seq};
use synod_storage::log::{Log, LogError};
use synod_storage::{Disk, Identity};

/// What a member knows of its past without looking at its log.
#[derive(Clone, Copy, Debug)]
pub struct Markers {
    /// The last epoch for which it has noted, apart from its data and before its first message, that it takes part.
    pub entered: Option<Epoch>,
    /// Whether a marker says that the member may have forgotten votes.
    pub memory: Memory,
    /// The last batch in the member's newest durable state.
    pub executed: Seq,
    /// Whether the [coordinator](crate::EpochCoordinator::has_seen_switch) has seen the previous epoch running.
    pub has_seen_switch: bool,
}

/// What a member knows of its own past when it starts an epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OwnPast {
    /// The last epoch in which the member may have voted.
    pub entered: Option<Epoch>,
    /// Whether it has a log of this epoch.
    pub has_log: bool,
    /// Whether it is noted that it may have forgotten votes. That note outlasts a switch, unless the voting key
    /// changes.
    pub memory: Memory,
    /// Whether this process has seen the epoch before running, so that no earlier process can have voted in this one.
    pub has_seen_switch: bool,
}

/// How the protocol starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    /// With an empty log that is certainly whole. The protocol need not ask the others, so clients need not wait.
    Fresh,
    /// The protocol is [told](synod_kernel::Process::resume) this of its log.
    Resumed(Memory),
    /// Not at all: the log is lost, and the operator has not said so.
    Refused,
}

impl OwnPast {
    /// Looks for the log of the chain's newest epoch, which has the identity `log`. Removes a log that names itself as
    /// this member's of an earlier epoch, if the member has not entered the newest one. Any other log stays, whatever
    /// the markers say.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn find<D: Disk>(disk: &D, chain: &Chain, log: Identity, markers: Markers) -> Result<Self, LogError> {
        let Markers { entered, memory, executed, has_seen_switch } = markers;
        let is_new = chain.epoch() > Epoch::default() && entered < Some(chain.epoch());
        if is_new {
            remove_earlier_log(disk, log, chain.epoch())?;
        }
        // A cluster that starts with the empty state has a checkpoint only after votes.
        let entered = entered.or((chain.origin().is_none() && executed > Seq::default()).then_some(chain.epoch()));
        Ok(Self { entered, has_log: Log::exists(disk)?, memory, has_seen_switch })
    }

    /// How the member starts this epoch.
    pub fn start(self, epoch: Epoch) -> Start {
        let may_have_voted = self.entered >= Some(epoch);
        match self.memory {
            Memory::Lost => Start::Resumed(Memory::Lost),
            Memory::Kept if self.has_log => Start::Resumed(Memory::Kept),
            Memory::Kept if may_have_voted => Start::Refused,
            Memory::Kept if self.has_seen_switch => Start::Fresh,
            // Only the markers say that this member has not voted, and its whole folder may be an old copy.
            Memory::Kept => Start::Resumed(Memory::Kept),
        }
    }
}

/// Removes the log if it is this member's of an epoch before `epoch`, whose log has the identity `log`. The incarnation
/// in that identity grows by one with each epoch.
fn remove_earlier_log<D: Disk>(disk: &D, log: Identity, epoch: Epoch) -> Result<(), LogError> {
    let previous = Identity { incarnation: log.incarnation - 1, ..log };
    // The parity of a header serves only its own identity, so both are tried.
    let owner = match Log::owner(disk, log).or_else(|_| Log::owner(disk, previous)) {
        Ok(owner) => owner,
        Err(error @ LogError::Disk(_)) => return Err(error),
        // A log that does not say whose it is may have votes of this epoch. Whoever opens it deals with the error.
        Err(_) => return Ok(()),
    };
    let is_own = owner.cluster == log.cluster && owner.replica == log.replica;
    let earlier = log.incarnation - epoch.get()..log.incarnation;
    if is_own && earlier.contains(&owner.incarnation) {
        for name in disk.list()?.iter().filter(|name| name.starts_with("log-")) {
            disk.remove(name)?;
        }
        disk.sync_dir()?;
    }
    Ok(())
}

#[cfg(test)]
mod tests;
