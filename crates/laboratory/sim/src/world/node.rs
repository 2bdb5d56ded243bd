//! A simulated node: the state that a world keeps for one replica, honest or Byzantine.

use super::memory::Flip;
use super::old_copy::Backup;
use super::queries::Reads;
use super::small_disks::Space;
use crate::checkers::{Acceptance, Account};
use crate::scenario::{EngineError, Scenario, Setting};
use std::collections::{BTreeMap, VecDeque};
use synod_driver::Driver;
use synod_kernel::codec::decode_own;
use synod_kernel::process::{Completion, Memory, Process, Proof, Record, Task};
use synod_kernel::{Batch, Digest, ReplicaId, Seq, View};
use synod_storage::Failure;
use synod_storage::log::{Log, LogError, LogOptions};
use synod_testkit::disk::MemoryDisk;

/// Segments of a log that are kept for later use.
const SPARES_MAX: usize = 2;
/// Files of a log without records, at most: a segment, spares, and a file that is about to become either.
pub(crate) const LOG_FILES: u64 = SPARES_MAX as u64 + 2;

/// A simulated replica, honest or Byzantine.
pub(crate) enum Node<S: Scenario> {
    /// Follows the protocol.
    Honest(Box<Honest<S>>),
    /// Does what the adversary wants. It has no log, since nothing holds it to its vows, and it never crashes.
    Byzantine(Body<S>),
}

/// A replica that follows the protocol, up or down.
pub(crate) struct Honest<S: Scenario> {
    pub(crate) disk: MemoryDisk,
    /// The bytes that its reserve has taken from the capacity of the disk, if it has one.
    pub(crate) reserve: Option<u64>,
    pub(crate) running: Option<Running<S>>,
    /// Counts its crashes.
    pub(crate) life: u64,
    /// The number of effects until it crashes, if it is to crash.
    pub(crate) fuse: Option<u64>,
    /// Whether its disk will stop in the middle of an operation.
    pub(crate) disk_armed: bool,
    /// An older copy of its disk, if it is frail: its disk or memory may be damaged, so it counts as faulty.
    pub(crate) older_disk: Option<MemoryDisk>,
    /// The number of disk failures that it has stopped for.
    pub(crate) failures: u64,
    /// The highest view it was seen in.
    pub(crate) view: View,
    /// How often the checkers looked at it.
    pub(crate) looks: u64,
    /// Where the next bit flips in its memory, if it is frail.
    pub(crate) flip: Option<Flip>,
    /// Whether its log contains a record with a flipped bit.
    pub(crate) scrambled: bool,
    /// Whether its disk may have been damaged, so that nobody expects it to reach the right state.
    pub(crate) excused: bool,
    /// The last state that it computed or installed, if it is frail.
    pub(crate) state: Option<(Seq, Digest)>,
    /// The marker that says whether the replica has forgotten what it promised.
    pub(crate) memory: Memory,
    /// An older copy of its disk and the messages queued for it, in runs that restore such copies.
    pub(crate) backup: Backup<S::Process>,
}

/// A replica that is up.
pub(crate) struct Running<S: Scenario> {
    pub(crate) driver: Driver<S::Process>,
    pub(crate) log: Log<MemoryDisk>,
    pub(crate) body: Body<S>,
    /// Whether a sync is planned.
    pub(crate) syncing: bool,
    /// Certificates in records that are not durable yet. If they are lost, nobody has ever seen them.
    pub(crate) written: Vec<Proof>,
    /// What it accepted in these records.
    pub(crate) accepted: Vec<Acceptance>,
    /// What these records oblige its view-change messages to contain, and what those contain.
    pub(crate) accounts: Vec<Account>,
    /// What the service executed or looked up while there were such records.
    pub(crate) executed: Vec<(Option<Batch>, Completion)>,
    /// What was proved when the last view in its log began.
    pub(crate) proved: Vec<Acceptance>,
    /// The reads that wait.
    pub(crate) reads: Reads,
    pub(crate) space: Space,
}

/// Timers and service, which honest and corrupted replicas have in common.
pub(crate) struct Body<S: Scenario> {
    pub(crate) engine: S::Engine,
    /// The last arming of each timer: earlier ones are void.
    pub(crate) timers: BTreeMap<<S::Process as Process>::Timer, u64>,
    /// The service's tasks, each with the number of log commands that had been given before it.
    pub(crate) tasks: VecDeque<(u64, Task)>,
    /// Whether the next task is planned.
    pub(crate) working: bool,
    /// Whether the next save is planned.
    pub(crate) saving: bool,
    /// Whether a corrupted replica gave its service an impossible task, so that it does nothing any more.
    pub(crate) ended: bool,
    /// The life in which the adversary has taken the replica over.
    pub(crate) life: u64,
}

impl<S: Scenario> Honest<S> {
    pub(crate) fn new(disk: MemoryDisk) -> Self {
        Self {
            disk,
            reserve: None,
            running: None,
            life: 0,
            fuse: None,
            disk_armed: false,
            older_disk: None,
            failures: 0,
            view: View::default(),
            looks: 0,
            flip: None,
            scrambled: false,
            excused: false,
            state: None,
            memory: Memory::Kept,
            backup: Backup::default(),
        }
    }
}

impl<S: Scenario> Body<S> {
    pub(crate) fn new(engine: S::Engine) -> Self {
        Self {
            engine,
            timers: BTreeMap::new(),
            tasks: VecDeque::new(),
            working: false,
            saving: false,
            ended: false,
            life: 0,
        }
    }
}

impl<S: Scenario> Node<S> {
    /// Timers and service, unless the replica is down.
    pub(crate) fn body(&mut self) -> Option<&mut Body<S>> {
        match self {
            Self::Honest(honest) => honest.running.as_mut().map(|running| &mut running.body),
            Self::Byzantine(body) => Some(body),
        }
    }

    /// The honest replica here, if it is honest and up.
    pub(crate) fn running(&mut self) -> Option<&mut Running<S>> {
        match self {
            Self::Honest(honest) => honest.running.as_mut(),
            Self::Byzantine(_) => None,
        }
    }

    /// The number of its life. Corrupted replicas have only one.
    pub(crate) fn life(&self) -> u64 {
        match self {
            Self::Honest(honest) => honest.life,
            Self::Byzantine(body) => body.life,
        }
    }
}

/// An opened log, and what was in it.
pub(crate) struct OpenLog<P: Process> {
    pub(crate) log: Log<MemoryDisk>,
    pub(crate) raw: Vec<Vec<u8>>,
    pub(crate) records: Vec<Record<P>>,
    pub(crate) torn: bool,
}

/// Translates an error of the log.
pub(crate) fn log_error(error: &LogError) -> EngineError {
    match error {
        LogError::Disk(disk) if disk.failure == Failure::PowerOff => EngineError::PowerOff,
        other => EngineError::Broken(other.to_string()),
    }
}

/// Opens the log on this disk, or makes a new one on an empty disk.
pub(crate) fn open_log<P: Process>(
    setting: &Setting,
    id: ReplicaId,
    disk: &MemoryDisk,
) -> Result<OpenLog<P>, EngineError> {
    let owner = setting.identity(id);
    if !Log::exists(disk).map_err(|error| log_error(&error))? {
        let log = Log::create(disk.clone(), owner, log_options(setting)).map_err(|error| log_error(&error))?;
        return Ok(OpenLog { log, raw: Vec::new(), records: Vec::new(), torn: false });
    }
    let (log, recovered) = Log::open(disk.clone(), owner, log_options(setting)).map_err(|error| log_error(&error))?;
    let torn = recovered.torn_bytes > 0;
    let raw = recovered.records;
    let decode = |bytes: &Vec<u8>| decode_own(bytes.clone().into(), &setting.scope);
    let records = raw.iter().map(decode).collect::<Result<Vec<Record<P>>, _>>();
    let records = records.map_err(|error| EngineError::Broken(format!("a record of its own log: {error}")))?;
    Ok(OpenLog { log, raw, records, torn })
}

/// What the log would contain if the power failed now and no unsynced write survived.
pub(crate) fn durable_records(setting: &Setting, id: ReplicaId, disk: &MemoryDisk) -> Result<Vec<Vec<u8>>, LogError> {
    let mut copy = disk.fork();
    copy.power_cut(|_, _| false);
    Log::read(&copy, setting.identity(id))
}

fn log_options(setting: &Setting) -> LogOptions {
    LogOptions { segment_bytes: setting.options.segment_bytes, spares_max: SPARES_MAX }
}
