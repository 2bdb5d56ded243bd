//! Checks the traces that real replicas have written, which have no clock in common.
//!
//! Each replica's events keep their order, and an event is taken once the specification allows it. What a guard asks
//! about other replicas stays true once it is true, so the order of the tries does not matter. The traces are refused
//! when the next event of every replica is.

use crate::{Conformance, Setting};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use synod_driver::trace::{Event, FileError, Header, TraceFile};
use synod_kernel::{Digest, Domain, Epoch, Protocol, ReplicaId, Scope};

/// What was checked in one epoch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Checked {
    /// The epoch.
    pub epoch: Epoch,
    /// The number of files, each of which has one start of a correct replica.
    pub files: usize,
    /// How often each action of the specification was taken.
    pub steps: BTreeMap<&'static str, u64>,
    /// For each replica whose next event the specification refuses, a sentence. One of these replicas is at fault, and
    /// the others may only wait for it. Empty if the traces are accepted.
    pub refusals: Vec<String>,
}

/// Why traces cannot be checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TraceError {
    /// The file with this name cannot be read.
    File(String, FileError),
    /// The file with this name is of another cluster than the first file, or describes its epoch otherwise.
    OtherCluster(String),
    /// The specification does not cover the protocol of the file with this name.
    NotCovered(String),
    /// More replicas are said to be faulty than this epoch tolerates, or one of them is no member.
    Faulty(Epoch),
    /// No trace of this correct replica begins with an empty log.
    Missing(Epoch, ReplicaId),
}

impl fmt::Display for TraceError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(name, why) => write!(f, "cannot use {name}: {why}"),
            Self::OtherCluster(name) => write!(f, "{name} is of another cluster than the other traces"),
            Self::NotCovered(name) => write!(f, "the specification does not cover the protocol of {name}"),
            Self::Faulty(epoch) => {
                write!(f, "the faulty replicas are more than epoch {epoch} tolerates, or no members")
            }
            Self::Missing(epoch, id) => write!(f, "no trace has the first start of replica {id} in epoch {epoch}"),
        }
    }
}

impl std::error::Error for TraceError {}

/// The files of one replica that are still to be read, each with its name.
type Files = VecDeque<(String, TraceFile)>;

/// Checks each epoch of these files, whose names sort in the order of each replica's starts. The files of faulty
/// replicas are not looked at.
///
/// # Errors
/// [`TraceError`].
pub fn check_files(files: &BTreeMap<String, Bytes>, faulty: &BTreeSet<ReplicaId>) -> Result<Vec<Checked>, TraceError> {
    let mut epochs = BTreeMap::<Epoch, (Setting, BTreeMap<ReplicaId, Files>)>::new();
    // A replica that is killed as it starts leaves an empty file.
    for (name, bytes) in files.iter().filter(|(_, bytes)| !bytes.is_empty()) {
        let file = TraceFile::parse(bytes).map_err(|why| TraceError::File(name.clone(), why))?;
        let (at, setting) = (ReplicaId::new(file.header.replica), setting_of(&file.header, faulty));
        let setting = setting.ok_or_else(|| TraceError::NotCovered(name.clone()))?;
        let is_foreign = epochs.values().any(|(other, _)| other.scope.domain.cluster != file.header.cluster);
        let (known, replicas) = epochs.entry(file.header.epoch).or_insert_with(|| (setting.clone(), BTreeMap::new()));
        if is_foreign || *known != setting || !setting.scope.membership.contains(at) {
            return Err(TraceError::OtherCluster(name.clone()));
        }
        replicas.entry(at).or_default().push_back((name.clone(), file));
    }
    epochs.into_values().map(|(setting, replicas)| check_epoch(setting, replicas)).collect()
}

fn setting_of(header: &Header, faulty: &BTreeSet<ReplicaId>) -> Option<Setting> {
    let protocol = Protocol::named(std::str::from_utf8(&header.protocol).ok()?).filter(|it| it.survives_lies())?;
    let (domain, window) = (Domain { cluster: header.cluster, epoch: header.epoch }, header.window);
    let scope = Scope { domain, membership: protocol.membership(header.replicas, header.tolerated).ok()?, window };
    let Header { checkpoint_interval, start, .. } = *header;
    Some(Setting { scope, protocol, checkpoint_interval, start, faulty: faulty.clone() })
}

fn check_epoch(setting: Setting, mut replicas: BTreeMap<ReplicaId, Files>) -> Result<Checked, TraceError> {
    let (epoch, members) = (setting.scope.domain.epoch, setting.scope.membership);
    let are_members = setting.faulty.iter().all(|id| members.contains(*id));
    let mut checker = Conformance::new(setting).filter(|_| are_members).ok_or(TraceError::Faulty(epoch))?;
    replicas.retain(|id, _| checker.is_correct(*id));
    for id in members.replicas().filter(|id| checker.is_correct(*id)) {
        let first = replicas.get(&id).and_then(|files| files.iter().find_map(|(_, file)| file.clone().next()));
        if !matches!(first, Some(Ok(Event::Start { log: Digest::ZERO, .. }) | Err(_))) {
            return Err(TraceError::Missing(epoch, id));
        }
    }
    let files = replicas.values().map(VecDeque::len).sum();
    loop {
        let (mut refusals, mut has_moved) = (Vec::new(), false);
        for (&at, files) in &mut replicas {
            let before = checker.items;
            refusals.extend(read_on(&mut checker, at, files)?);
            has_moved |= checker.items > before;
        }
        if refusals.is_empty() || !has_moved {
            return Ok(Checked { epoch, files, steps: checker.taken().clone(), refusals });
        }
    }
}

/// Takes the events of one replica until one is refused, and returns the sentence about that event.
fn read_on(checker: &mut Conformance, at: ReplicaId, files: &mut Files) -> Result<Option<String>, TraceError> {
    while let Some((name, file)) = files.front_mut() {
        if let Err(sentence) = checker.advance(at) {
            return Ok(Some(format!("{name}: {sentence}")));
        }
        match file.next() {
            Some(event) => checker.queues[at.index()].push(event.map_err(|why| TraceError::File(name.clone(), why))?),
            None => drop(files.pop_front()),
        }
    }
    Ok(None)
}
