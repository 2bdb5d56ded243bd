//! Collects evidence from the replicas, or from the folder of one, and keeps only what verifies.
//!
//! Each replica is asked by itself and has its own deadline, so a liar cannot hide what a correct replica holds. It is
//! asked only for names that the chain makes possible, and for nothing more once it has sent a file that proves
//! nothing.

use super::arguments::Source;
use crate::ceremony::{connection, folders};
use crate::failure::{Cause, Failure};
use crate::session::block_on;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use synod_client::evidence::EvidenceConnection;
use synod_folders::ClientFolder;
use synod_folders::{EvidenceFolder, read_evidence};
use synod_handover::evidence::EvidenceId;
use synod_kernel::change::Chain;
use synod_kernel::descriptor::ReplicaEntry;
use synod_replica::evidence::{Verified, verify};
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::timeout;

/// What was found, and what stood in the way.
#[derive(Debug, Default)]
pub(crate) struct Gathered {
    pub(crate) found: BTreeMap<EvidenceId, Held>,
    pub(super) problems: Vec<Problem>,
    /// How many replicas were asked; none if a folder was read.
    pub(super) asked: Option<usize>,
}

/// One verified piece of evidence.
#[derive(Debug)]
pub(crate) struct Held {
    pub(crate) verified: Verified,
    pub(super) file: Bytes,
    /// The replicas of the newest epoch that have sent a file of this name that verifies.
    pub(super) holders: Vec<u16>,
}

/// Why something may be missing. It proves nothing.
#[derive(Debug)]
pub(super) struct Problem {
    /// The replica that cannot tell what it holds; none for a file in a folder.
    pub(super) replica: Option<u16>,
    pub(super) why: String,
}

impl Gathered {
    /// Why the command fails, if it cannot say what evidence there is.
    pub(super) fn ignorance(&self) -> Option<Cause> {
        match self.asked {
            Some(asked) => (self.found.is_empty() && self.problems.len() == asked).then_some(Cause::Unreachable),
            None => (!self.problems.is_empty()).then_some(Cause::Unverified),
        }
    }
}

impl Problem {
    pub(super) fn sentence(&self) -> String {
        self.replica.map_or(self.why.clone(), |replica| format!("replica {replica} cannot tell: {}", self.why))
    }
}

/// The chain of a folder, and all evidence that can be had with it, or only that of one name.
pub(super) fn from(source: &Source, only: Option<EvidenceId>) -> Result<(Chain, Gathered), Failure> {
    let is_wanted = |id: &EvidenceId| only.is_none_or(|only| only == *id);
    // A replica that has left the cluster has no keys any more, but it still has its settings.
    if source.dir.join("replica.toml").exists() {
        return read(&source.dir, is_wanted);
    }
    block_on(async {
        let folder = connection::open(&source.dir).await?;
        let wanted = EvidenceId::all_in(folder.chain()).map(|(id, _)| id).filter(is_wanted).collect();
        let everybody = 0..folder.cluster().scope().membership.size();
        let gathered = ask(&folder, everybody, wanted, source.timeout).await;
        Ok((folder.chain().clone(), gathered))
    })
}

/// Asks the replicas at these positions for the evidence of these names, all at once and for `time` at most.
pub(crate) async fn ask(
    folder: &ClientFolder,
    positions: impl Iterator<Item = u16>,
    wanted: BTreeSet<EvidenceId>,
    time: Duration,
) -> Gathered {
    let wanted = Arc::new(wanted);
    let replicas = &folder.cluster().contents().replicas;
    let mut asked = JoinSet::new();
    for (position, entry) in positions.filter_map(|at| Some((at, replicas.get(usize::from(at))?.clone()))) {
        let folder = folder.clone();
        let wanted = wanted.clone();
        asked.spawn(async move {
            let mut files = Vec::new();
            let ended = timeout(time, fetch(&folder, &entry, &wanted, &mut files)).await;
            (position, files, ended.unwrap_or_else(|_| Err(format!("it has not answered in full within {time:?}"))))
        });
    }
    let mut answers = asked.join_all().await;
    answers.sort_unstable_by_key(|(position, ..)| *position);
    let mut gathered = Gathered { asked: Some(answers.len()), ..Gathered::default() };
    for (position, files, ended) in answers {
        gathered.problems.extend(ended.err().map(|why| Problem { replica: Some(position), why }));
        for mut held in files {
            let id = held.verified.id();
            let culprit = held.verified.position_in(folder.cluster());
            match gathered.found.remove(&id) {
                // A culprit does not choose which of its lies is shown.
                Some(first) if culprit.is_some_and(|culprit| first.holders == [culprit]) => {
                    held.holders = first.holders
                }
                Some(first) => held = first,
                None => {}
            }
            held.holders.push(position);
            gathered.found.insert(id, held);
        }
    }
    gathered
}

/// Adds the wanted evidence of one replica to `files`, that of the newest epoch first.
async fn fetch(
    folder: &ClientFolder,
    replica: &ReplicaEntry,
    wanted: &BTreeSet<EvidenceId>,
    files: &mut Vec<Held>,
) -> Result<(), String> {
    let mut connection =
        EvidenceConnection::open(folder.transport(), replica).await.map_err(|error| error.to_string())?;
    let listed = connection.list().await.map_err(|error| error.to_string())?;
    for &id in listed.iter().rev().filter(|id| wanted.contains(id)) {
        let file = connection.file(id).await.map_err(|error| error.to_string())?;
        let chain = folder.chain().clone();
        // A large file takes seconds, which must not pass on the deadlines of the other replicas.
        let held = spawn_blocking(move || check(id, file, &chain)).await.map_err(|error| error.to_string())?;
        files.push(held.map_err(|why| format!("it has sent a file that proves nothing: {why}"))?);
    }
    Ok(())
}

fn read(dir: &Path, is_wanted: impl Fn(&EvidenceId) -> bool) -> Result<(Chain, Gathered), Failure> {
    let chain = folders::chain(dir)?;
    let folder = EvidenceFolder::of(dir);
    let mut gathered = Gathered::default();
    for id in folder.list()?.into_iter().filter(is_wanted) {
        let path = folder.path(id);
        let file = read_evidence(&path).map_err(|error| error.problem.to_string());
        match file.and_then(|file| check(id, file, &chain)) {
            Ok(held) => drop(gathered.found.insert(id, held)),
            Err(why) => {
                let why = format!("{} proves nothing: {why}", path.display());
                gathered.problems.push(Problem { replica: None, why });
            }
        }
    }
    Ok((chain, gathered))
}

/// The evidence in a file, if it verifies and is what its name says.
fn check(id: EvidenceId, file: Bytes, trusted: &Chain) -> Result<Held, String> {
    match verify(&file, trusted) {
        Ok(verified) if verified.id() == id => Ok(Held { verified, file, holders: Vec::new() }),
        Ok(verified) => Err(format!("it is named {id}, but holds {}", verified.id())),
        Err(error) => Err(error.to_string()),
    }
}
