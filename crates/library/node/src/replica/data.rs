//! Opens the data of a replica: marker, log, checkpoints.
//!
//! The invariant: an identity that may have voted never starts without its log, unless its protocol is told. The marker
//! outside the data folder is written after the log is created, and is durable before any message is sent. So after a
//! crash in between, the first start is simply repeated.

use super::aside::put_aside;
use super::error::RunError;
use super::executor_thread::ExecutorThread;
use super::machine::Machine;
use crate::MemoryPlan;
use crate::disk_space::DiskSpace;
use bytes::Bytes;
use std::fs;
use std::path::Path;
use std::sync::Arc;
use synod_client::snapshot;
use synod_driver::{EpochCoordinator, Markers, OwnPast, Start};
use synod_folders::{
    FIRST_STATE_FILE, FileError, FileProblem, RecoveringMarker, ReplicaFolder, has_voted, mark_as_voted,
};
use synod_kernel::codec::decode_own;
use synod_kernel::descriptor::Origin;
use synod_kernel::process::{Memory, Record};
use synod_kernel::{Digest, Epoch, Process, Seq};
use synod_state::Service;
use synod_state::map::{MerkleMap, Snapshot};
use synod_storage::checkpoint::CheckpointError;
use synod_storage::log::{Log, LogError, LogOptions};
use synod_storage::{
    Executor, ExecutorError, Opened, RECORDS_PREFIX, RealDisk, Saver, StateOptions, SyncCounter, try_read,
};

/// All durable data, open and locked.
pub(super) struct Data {
    pub(super) log: Log<RealDisk>,
    pub(super) states: States,
    /// Counts the syncs of the log.
    pub(super) log_syncs: SyncCounter,
}

/// The checkpoints and the current state, which outlast the epochs.
pub(super) struct States {
    pub(super) executor: Executor<Machine, RealDisk>,
    pub(super) saver: Saver<RealDisk>,
    /// Counts the syncs of checkpoints.
    pub(super) syncs: SyncCounter,
}

impl States {
    /// Tells a coordinator that these are the checkpoints of its replica from now on.
    pub(super) fn show_to(&self, coordinator: &mut EpochCoordinator) -> Result<(), CheckpointError> {
        let donor = self.executor.salvaged().or(self.saver.partly_fetched());
        coordinator.reopen(self.executor.durable_states(), donor.cloned())
    }
}

/// What a protocol starts from.
pub(super) struct Past {
    records: Vec<Vec<u8>>,
    /// The newest durable checkpoint.
    pub(super) executed: Seq,
    /// The digest of the state at that checkpoint.
    pub(super) state: Digest,
    /// Whether this replica may have forgotten what it signed.
    pub(super) memory: Memory,
}

impl Past {
    /// Takes the records of the log.
    pub(super) fn decode<P: Process>(&mut self, folder: &ReplicaFolder) -> Result<Vec<Record<P>>, RunError> {
        let records = std::mem::take(&mut self.records).into_iter().enumerate().map(|(number, record)| {
            let record = decode_own(Bytes::from(record), folder.cluster().scope());
            record.map_err(|error| RunError::BadRecord { path: folder.data(), number, error })
        });
        records.collect()
    }
}

/// Opens the checkpoints, and creates the data folder at the first start. Damaged checkpoints are put aside.
pub(super) fn open_states(folder: &ReplicaFolder) -> Result<States, RunError> {
    let path = folder.data();
    // Nothing is written to the empty mount point of a disk that is missing.
    let is_empty = !exists(&path)? || fs::read_dir(&path).is_ok_and(|mut entries| entries.next().is_none());
    if is_empty {
        if last_epoch(folder)?.is_some() && RecoveringMarker::of(folder.path()).read()? == Memory::Kept {
            return Err(RunError::VotesLost { path });
        }
        synod_folders::create_folder(&path)?;
    }
    let disk = RealDisk::open(&path).map_err(|error| RunError::log(path.clone(), error.into()))?;
    let Opened { mut executor, mut saver, .. } = open_executor(folder, &disk)?;
    saver.count_earlier_checkpoints();
    if executor.salvaged().is_some() {
        if folder.cluster().scope().membership.size() == 1 {
            return Err(damaged_records(folder));
        }
        tracing::warn!("{}: the state is damaged, and what it lacks is fetched from the others", path.display());
    }
    if let Some(part) = saver.partly_fetched() {
        tracing::info!("an interrupted fetch goes on with the {} entries that are here", part.len());
    }
    for file in saver.repaired() {
        tracing::warn!("{} was damaged, and is repaired from its parity; check the disk", path.join(file).display());
    }
    let first = folder.path().join(FIRST_STATE_FILE);
    if let Some(origin) = folder.cluster().contents().origin().filter(|origin| executor.executed() < origin.seq)
        && executor.salvaged().is_none()
        && exists(&first)?
    {
        let state = load_first_state(folder, origin, executor.empty_map())?;
        tracing::info!("loaded the first state from {}: {} entries", first.display(), state.len());
        let adopted = executor.adopt(&mut saver, origin.seq, state).and_then(|()| saver.renew());
        adopted.map_err(|error| RunError::executor(path, error))?;
    }
    Ok(States { executor, saver, syncs: disk.syncs().clone() })
}

pub(super) fn damaged_records(folder: &ReplicaFolder) -> RunError {
    let place = "records of its state are damaged beyond their parity".to_owned();
    let why = "only other replicas can repair that; without any, restore a snapshot";
    FileError { path: folder.data(), problem: FileProblem::Value { place, why } }.into()
}

fn load_first_state(folder: &ReplicaFolder, origin: Origin, empty: MerkleMap) -> Result<Snapshot, RunError> {
    let path = &folder.path().join(FIRST_STATE_FILE);
    let why = "put the right file there, or remove it, so that the state is fetched from the other replicas";
    let refuse = |place| FileError { path: path.to_owned(), problem: FileProblem::Value { place, why } };
    let reader = snapshot::open(path)?.map_err(|error| refuse(error.to_string()))?;
    if reader.header().name().root != origin.state {
        return Err(refuse("it is not the state that the descriptor names".to_owned()).into());
    }
    let loaded = try_read(|| reader.load_into(empty)).map_err(unreadable(folder))?;
    Ok(loaded.map_err(|error| refuse(error.to_string()))?)
}

/// The error of a replica that cannot read a record of its state.
pub(super) fn unreadable(folder: &ReplicaFolder) -> impl FnOnce(CheckpointError) -> RunError {
    |error| RunError::executor(folder.data(), error.into())
}

pub(super) fn budget(folder: &ReplicaFolder) -> u64 {
    MemoryPlan::of(folder).state_bytes()
}

/// Takes the checkpoints from the threads of an epoch that has ended.
pub(super) fn take_back(
    folder: &ReplicaFolder,
    threads: &mut ExecutorThread,
    syncs: SyncCounter,
) -> Result<States, RunError> {
    let (mut executor, saver) = threads.take_back::<Machine, RealDisk>().ok_or(RunError::ThreadEnded("executor"))?;
    executor.rewind(&saver).map_err(|error| RunError::executor(folder.data(), error))?;
    Ok(States { executor, saver, syncs })
}

/// The last epoch in which this replica may have voted.
fn last_epoch(folder: &ReplicaFolder) -> Result<Option<Epoch>, FileError> {
    let cluster = folder.cluster();
    let path = folder.path();
    let is_first_member = cluster.contents().replicas.get(folder.id().index()) == Some(folder.entry());
    let has_voted = match folder.chain().links().is_empty() && is_first_member {
        true => has_voted(path, cluster, folder.id())?,
        false => exists(&path.join("voted"))?,
    };
    Ok(synod_folders::entered(path, cluster.epoch())?.or(has_voted.then(Epoch::default)))
}

/// The options of a log, and the disk space that the log draws on.
#[derive(Clone, Copy)]
pub(super) struct LogSetup<'a> {
    pub(super) options: LogOptions,
    pub(super) space: &'a Arc<DiskSpace>,
}

/// Opens the log of the current epoch, or creates it. A damaged log is put aside if the protocol has rules for a
/// replica that has lost its log. `resume` tells the protocol what is known of the log, and returns whether it can
/// start so.
pub(super) fn open(
    folder: &ReplicaFolder,
    mut states: States,
    has_seen_switch: bool,
    setup: LogSetup<'_>,
    resume: &mut dyn FnMut(Memory) -> bool,
) -> Result<(Data, Past), RunError> {
    let LogSetup { options, space } = setup;
    let epoch = folder.cluster().epoch();
    let path = folder.data();
    let identity = folder.log_identity();
    let entered = last_epoch(folder)?;
    let marker = RecoveringMarker::of(folder.path());
    let memory = marker.read()?;
    let is_first = epoch == Epoch::default();
    let lost = || RunError::VotesLost { path: path.clone() };
    let log_failed = |error| RunError::log(path.clone(), error);
    let disk = RealDisk::open(&path).map_err(|error| log_failed(error.into()))?.relieved_by(space.clone());
    let executed = states.executor.executed();
    let state = states.executor.read(Service::root).map_err(unreadable(folder))?;
    let markers = Markers { entered, memory, executed, has_seen_switch };
    let past = OwnPast::find(&disk, folder.chain(), identity, markers).map_err(log_failed)?;
    let start = past.start(epoch);
    let log_syncs = disk.syncs().clone();
    if start == Start::Refused {
        return Err(lost());
    }
    let mut is_resumed = false;
    let (log, records) = match past.has_log.then(|| Log::open(disk.clone(), identity, options)) {
        None => (Log::create(disk, identity, options).map_err(log_failed)?, Vec::new()),
        Some(Ok((log, recovered))) => {
            for block in &recovered.repaired {
                tracing::warn!("{}: {block}", path.display());
            }
            if recovered.torn_bytes > 0 {
                tracing::info!("{} bytes of an unfinished write were left out of the log", recovered.torn_bytes);
            }
            (log, recovered.records)
        }
        Some(Err(error)) if is_damage(&error) && resume(Memory::Lost) => {
            is_resumed = true;
            // The marker comes first, so that after a crash the replica still knows that its log lacks votes.
            marker.write()?;
            let aside = put_aside(&path, "log-")?;
            tracing::warn!(
                "{}. The files of the log are now in {}, and this replica recovers by itself; check the disk",
                without_advice(&error),
                aside.display()
            );
            (Log::create(disk, identity, options).map_err(log_failed)?, Vec::new())
        }
        Some(Err(error)) => return Err(log_failed(error)),
    };
    // A protocol without rules for a lost log refuses here, because it could contradict its forgotten votes.
    if !is_resumed
        && let Start::Resumed(memory) = start
        && !resume(memory)
    {
        return Err(lost());
    }
    // The marker follows the log. In the other order, a crash between the two would look like a lost log.
    if entered < Some(epoch) {
        if is_first {
            mark_as_voted(folder.path(), folder.cluster(), folder.id())?;
        } else {
            synod_folders::mark_as_entered(folder.path(), epoch)?;
        }
    }
    states.executor.purge_with(&log);
    // The marker is read again, because a damaged log has had it written above.
    Ok((Data { log, states, log_syncs }, Past { records, executed, state, memory: marker.read()? }))
}

/// What is wrong, without what to do about it: that is done here.
pub(super) fn without_advice(error: &impl ToString) -> String {
    let text = error.to_string();
    text.split_once(';').map_or(text.as_str(), |(fault, _)| fault).to_owned()
}

/// Whether the log is this replica's, and not as it was written.
fn is_damage(error: &LogError) -> bool {
    matches!(error, LogError::Damaged { .. } | LogError::Missing { .. })
}

/// Opens the checkpoints. If they are damaged, the replica starts without: the others have the state.
fn open_executor(folder: &ReplicaFolder, disk: &RealDisk) -> Result<Opened<Machine, RealDisk>, RunError> {
    // The checkpoints may be those of an earlier epoch.
    let window = folder.chain().clusters().iter().map(|cluster| cluster.contents().parameters.window).max();
    let path = folder.data();
    let options = StateOptions::within(budget(folder), window.unwrap_or(u64::MAX));
    let open = || Executor::open_within(disk.clone(), folder.identity(), Arc::new(Machine::idle()), options);
    let failed = |error| RunError::executor(path.clone(), error);
    let error = match open() {
        Ok(opened) => return Ok(opened),
        Err(error) => error,
    };
    let is_damage = matches!(
        error,
        ExecutorError::WrongState { .. }
            | ExecutorError::Checkpoint(CheckpointError::Damaged { .. } | CheckpointError::Missing { .. })
    );
    // Damaged records stay, so that the next opening salvages what it can. A single replica has no peer to fetch from,
    // so its files may be the only copy.
    if !is_damage || error.is_damaged_record() || folder.cluster().scope().membership.size() == 1 {
        return Err(failed(error));
    }
    // The records go first. After a crash in between, the next start would remove records that no checkpoint names.
    put_aside(&path, RECORDS_PREFIX)?;
    let aside = put_aside(&path, "checkpoint-")?;
    tracing::warn!(
        "{}. All saved states are now in {}, and the newest is fetched from the others; check the disk",
        without_advice(&error),
        aside.display()
    );
    open().map_err(failed)
}

fn exists(path: &Path) -> Result<bool, FileError> {
    fs::exists(path).map_err(|source| {
        let action = "look for it";
        FileError { path: path.to_owned(), problem: FileProblem::System { action, source } }
    })
}
