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
    /// The replicas whose traces were allowed to their end.
    pub ended: Vec<ReplicaId>,
}

/// Why traces cannot be checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TraceError {
    /// The file with this name cannot be read.
    File(String, FileError),
    /// The files with these names are of different clusters, or describe their epoch differently.
    OtherCluster(String, String),
    /// The files with these names are of the same start of one replica.
    Duplicate(String, String),
    /// The specification does not cover the protocol with this name.
    NotCovered(String),
    /// A replica that is said to be faulty is no member of this epoch.
    NoMember(Epoch, ReplicaId),
    /// More replicas are said to be faulty than this epoch tolerates.
    TooManyFaulty(Epoch),
    /// The file with this number of this correct replica is missing.
    Missing(Epoch, ReplicaId, u64),
    /// The first file of this correct replica does not begin with an empty log.
    Late(Epoch, ReplicaId),
}

impl fmt::Display for TraceError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(name, why) => write!(f, "cannot use {name}: {why}"),
            Self::OtherCluster(one, other) => write!(f, "{one} and {other} are traces of different clusters"),
            Self::Duplicate(one, other) => write!(f, "{one} and {other} are traces of the same start"),
            Self::NotCovered(name) => write!(f, "the specification covers PBFT's code, and not {name:?}"),
            Self::NoMember(epoch, id) => write!(f, "epoch {epoch} has no replica {id}"),
            Self::TooManyFaulty(epoch) => write!(f, "epoch {epoch} does not tolerate so many faulty replicas"),
            Self::Missing(epoch, id, number) => write!(f, "the trace e{epoch}-r{id}-{number:06}.events is missing"),
            Self::Late(epoch, id) => write!(f, "replica {id} had run in epoch {epoch} before its first trace began"),
        }
    }
}

impl std::error::Error for TraceError {}

/// The files of one replica that are still to be read, each with its name.
type Files = VecDeque<(String, TraceFile)>;

/// Checks each epoch of these files, which are given by their names. The events of faulty replicas are not read.
///
/// # Errors
/// [`TraceError`].
pub fn check_files(files: &BTreeMap<String, Bytes>, faulty: &BTreeSet<ReplicaId>) -> Result<Vec<Checked>, TraceError> {
    let mut epochs = BTreeMap::<Epoch, (&String, Setting, BTreeMap<ReplicaId, Files>)>::new();
    // A replica that is killed as it starts leaves an empty file.
    for (name, bytes) in files.iter().filter(|(_, bytes)| !bytes.is_empty()) {
        let file = TraceFile::parse(bytes).map_err(|why| TraceError::File(name.clone(), why))?;
        let not_covered = || TraceError::NotCovered(String::from_utf8_lossy(&file.header.protocol).into_owned());
        let setting = setting_of(&file.header, faulty).ok_or_else(not_covered)?;
        let differs = |other: &Setting| match other.scope.domain.epoch == file.header.epoch {
            true => *other != setting,
            false => other.scope.domain.cluster != file.header.cluster,
        };
        if let Some((first, ..)) = epochs.values().find(|(_, other, _)| differs(other)) {
            return Err(TraceError::OtherCluster((*first).clone(), name.clone()));
        }
        let (.., replicas) = epochs.entry(file.header.epoch).or_insert((name, setting, BTreeMap::new()));
        replicas.entry(ReplicaId::new(file.header.replica)).or_default().push_back((name.clone(), file));
    }
    epochs.into_values().map(|(_, setting, replicas)| check_epoch(setting, replicas)).collect()
}

/// Sorts the files of a correct replica, which have to cover all its starts.
fn put_in_order(epoch: Epoch, id: ReplicaId, files: &mut Files) -> Result<(), TraceError> {
    let files = files.make_contiguous();
    files.sort_by_key(|(_, file)| file.header.number);
    if let Some([(one, _), (other, _)]) = files.windows(2).find(|pair| pair[0].1.header == pair[1].1.header) {
        return Err(TraceError::Duplicate(one.clone(), other.clone()));
    }
    let gap = (0..).zip(files.iter()).find(|(number, (_, file))| file.header.number != *number).map(|it| it.0);
    if let Some(number) = gap.or(files.is_empty().then_some(0)) {
        return Err(TraceError::Missing(epoch, id, number));
    }
    match files.iter().find_map(|(_, file)| file.clone().next()) {
        Some(Ok(Event::Start { log, .. })) if log != Digest::ZERO => Err(TraceError::Late(epoch, id)),
        _ => Ok(()),
    }
}

fn setting_of(header: &Header, faulty: &BTreeSet<ReplicaId>) -> Option<Setting> {
    let protocol = Protocol::named(std::str::from_utf8(&header.protocol).ok()?).filter(|it| it.survives_lies())?;
    let domain = Domain { cluster: header.cluster, epoch: header.epoch };
    let membership = protocol.membership(header.replicas, header.tolerated).ok()?;
    let scope = Scope { domain, membership, window: header.window };
    let Header { checkpoint_interval, start, .. } = *header;
    Some(Setting { scope, protocol, checkpoint_interval, start, faulty: faulty.clone() })
}

fn check_epoch(setting: Setting, mut replicas: BTreeMap<ReplicaId, Files>) -> Result<Checked, TraceError> {
    let epoch = setting.scope.domain.epoch;
    let members = setting.scope.membership;
    if let Some(id) = setting.faulty.iter().chain(replicas.keys()).find(|id| !members.contains(**id)) {
        return Err(TraceError::NoMember(epoch, *id));
    }
    let mut checker = Conformance::new(setting).ok_or(TraceError::TooManyFaulty(epoch))?;
    replicas.retain(|id, _| checker.is_correct(*id));
    for id in members.replicas().filter(|id| checker.is_correct(*id)) {
        put_in_order(epoch, id, replicas.entry(id).or_default())?;
    }
    let is_partly_traced = |files: &Files| files.iter().any(|(_, file)| !file.has_all_events);
    checker.partly_traced.extend(replicas.iter().filter(|(_, files)| is_partly_traced(files)).map(|(id, _)| *id));
    let files = replicas.values().map(VecDeque::len).sum();
    // A refused event may rely on an event of another replica, so the turns go on while any replica moves.
    loop {
        let mut refusals = Vec::new();
        let mut has_moved = false;
        for (&at, files) in &mut replicas {
            let before = checker.items;
            refusals.extend(read_on(&mut checker, at, files)?);
            has_moved |= checker.items > before;
        }
        if refusals.is_empty() || !has_moved {
            let ended = replicas.iter().filter(|(_, files)| files.is_empty()).map(|(id, _)| *id).collect();
            return Ok(Checked { epoch, files, steps: checker.taken().clone(), refusals, ended });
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
