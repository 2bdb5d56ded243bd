//! Opens the data of a replica: marker, log, checkpoints.
//!
//! The invariant: an identity that may have voted never starts without its log, unless its protocol is told. The marker
//! outside the data folder is written after the log is created, and is durable before any message is sent. So after a
//! crash in between, the first start is simply repeated.

use super::aside::put_aside;
use super::error::RunError;
use super::machine::Machine;
use crate::disk_space::DiskSpace;
use crate::files::{self, FileError, FileProblem, RecoveringMarker, ReplicaFolder, has_voted, mark_as_voted};
use bytes::Bytes;
use std::fs;
use std::path::Path;
use std::sync::Arc;
use synod_kernel::codec::decode_own;
use synod_kernel::process::{Memory, MemoryNote};
use synod_kernel::{Digest, Input, Process, Seq};
use synod_storage::checkpoint::CheckpointError;
use synod_storage::log::{Log, LogError, LogOptions};
use synod_storage::{Executor, ExecutorError, Identity, Opened, RealDisk, Saver, SyncCounter};

/// All durable data, open and locked.
pub(super) struct Data {
    pub(super) log: Log<RealDisk>,
    pub(super) executor: Executor<Machine, RealDisk>,
    pub(super) saver: Saver<RealDisk>,
    /// Counts the syncs of the log.
    pub(super) log_syncs: SyncCounter,
    /// Counts the syncs of checkpoints.
    pub(super) checkpoint_syncs: SyncCounter,
    /// Whether this replica may have forgotten what it signed.
    pub(super) memory: MemoryNote,
    /// Where that is kept.
    pub(super) marker: RecoveringMarker,
}

/// What a protocol starts from.
pub(super) struct Past {
    records: Vec<Vec<u8>>,
    /// The newest durable checkpoint.
    executed: Seq,
    /// The digest of the state at that checkpoint.
    state: Digest,
}

impl Past {
    /// The first input of the protocol.
    pub(super) fn start<P: Process>(self, folder: &ReplicaFolder) -> Result<Input<P>, RunError> {
        let records = self.records.into_iter().enumerate().map(|(number, record)| {
            let record = decode_own(Bytes::from(record), folder.cluster().scope());
            record.map_err(|error| RunError::BadRecord { path: folder.data(), number, error })
        });
        Ok(Input::Start { records: records.collect::<Result<_, _>>()?, executed: self.executed, state: self.state })
    }
}

/// Opens the data folder, and creates it at the first start. Damaged files are put aside if the replica can do without
/// them: a state can be fetched, and a protocol may have rules for a replica that has lost its log. `resume` tells the
/// protocol what is known of the log, and returns whether it can start so.
pub(super) fn open(
    folder: &ReplicaFolder,
    machine: Arc<Machine>,
    (options, space): (LogOptions, &Arc<DiskSpace>),
    resume: &mut dyn FnMut(Memory) -> bool,
) -> Result<(Data, Past), RunError> {
    let (cluster, id, path) = (folder.cluster(), folder.id(), folder.data());
    let voted = has_voted(folder.path(), cluster, id)?;
    let marker = RecoveringMarker::of(folder.path());
    let memory = marker.read()?;
    let lost = || RunError::VotesLost { path: path.clone() };
    let log_failed = |error| RunError::log(path.clone(), error);
    if !exists(&path)? {
        if voted && memory == Memory::Kept {
            return Err(lost());
        }
        files::create_folder(&path)?;
    }
    let identity = Identity { cluster: cluster.scope().domain.cluster.0, replica: id.get(), incarnation: 0 };
    let disk = RealDisk::open(&path).map_err(|error| log_failed(error.into()))?;
    let has_log = Log::exists(&disk).map_err(log_failed)?;
    if voted && !has_log && memory == Memory::Kept {
        return Err(lost());
    }
    let checkpoint_disk = disk.counted_apart();
    let disk = disk.relieved_by(space.clone());
    let (log_syncs, checkpoint_syncs) = (disk.syncs().clone(), checkpoint_disk.syncs().clone());
    let opened = open_executor(folder, &checkpoint_disk, identity, &machine)?;
    let Opened { executor, saver, executed, state } = opened;
    for file in saver.repaired() {
        tracing::warn!("{} was damaged, and is repaired from its parity; check the disk", path.join(file).display());
    }
    if !has_log && executed > Seq::default() && memory == Memory::Kept {
        // A checkpoint exists only after votes, so the log was lost.
        return Err(lost());
    }
    let mut is_resumed = false;
    let (log, records) = match has_log.then(|| Log::open(disk.clone(), identity, options)) {
        None => (Log::create(disk, identity, options).map_err(log_failed)?, Vec::new()),
        Some(Ok((log, recovered))) => {
            recovered.repaired.iter().for_each(|block| tracing::warn!("{}: {block}", path.display()));
            if recovered.torn_bytes > 0 {
                tracing::info!("{} bytes of an unfinished write were left out of the log", recovered.torn_bytes);
            }
            (log, recovered.records)
        }
        Some(Err(error)) if is_damage(&error) && resume(Memory::Lost) => {
            is_resumed = true;
            marker.write()?;
            let aside = put_aside(&path, "log-", memory == Memory::Lost)?;
            tracing::warn!(
                "{}. The files of the log are now in {}, and this replica recovers by itself; check the disk",
                without_advice(&error),
                aside.display()
            );
            (Log::create(disk, identity, options).map_err(log_failed)?, Vec::new())
        }
        Some(Err(error)) => return Err(log_failed(error)),
    };
    if !is_resumed && !resume(memory) {
        return Err(lost());
    }
    if !voted {
        mark_as_voted(folder.path(), cluster, id)?;
    }
    let memory = MemoryNote::new(marker.read()?);
    Ok((Data { log, executor, saver, log_syncs, checkpoint_syncs, memory, marker }, Past { records, executed, state }))
}

/// What is wrong, without what to do about it: that is done here.
fn without_advice(error: &impl ToString) -> String {
    let text = error.to_string();
    text.split_once(';').map_or(text.as_str(), |(fault, _)| fault).to_owned()
}

/// Whether the log is this replica's, and not as it was written.
fn is_damage(error: &LogError) -> bool {
    matches!(error, LogError::Damaged { .. } | LogError::Missing { .. })
}

/// Opens the checkpoints. If they are damaged, the replica starts without: the others have the state.
fn open_executor(
    folder: &ReplicaFolder,
    disk: &RealDisk,
    identity: Identity,
    machine: &Arc<Machine>,
) -> Result<Opened<Machine, RealDisk>, RunError> {
    let path = folder.data();
    let failed = |error| RunError::executor(path.clone(), error);
    let error = match Executor::open(disk.clone(), identity, machine.clone()) {
        Ok(opened) => return Ok(opened),
        Err(error) => error,
    };
    let is_damage = matches!(
        error,
        ExecutorError::WrongState { .. }
            | ExecutorError::Checkpoint(CheckpointError::Damaged { .. } | CheckpointError::Missing { .. })
    );
    if !is_damage || folder.cluster().scope().membership.size() == 1 {
        return Err(failed(error));
    }
    let aside = put_aside(&path, "checkpoint-", false)?;
    tracing::warn!(
        "{}. All saved states are now in {}, and the newest is fetched from the others; check the disk",
        without_advice(&error),
        aside.display()
    );
    Executor::open(disk.clone(), identity, machine.clone()).map_err(failed)
}

fn exists(path: &Path) -> Result<bool, FileError> {
    fs::exists(path).map_err(|source| {
        let action = "look for it";
        FileError { path: path.to_owned(), problem: FileProblem::System { action, source } }
    })
}
