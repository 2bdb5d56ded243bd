//! The marker that this replica's identity has been used, stored outside the data folder.
//!
//! A replica that has voted must remember its votes: if it restarted without its log, it could contradict itself, which
//! is a Byzantine fault. The marker is written after the log is created, and is durable before the first message is
//! sent. So a marker without a log means that the log was lost, never that a first start was interrupted. The existence
//! of the file is what counts; its content only says which identity it belongs to. A damaged marker is therefore as
//! good as an intact one, and is rewritten.
//!
//! Programs up to release 0.2.0 know no levels of a store, and would replay an upgraded log with other results.
//! They do refuse the marker of another identity. So a marker can be *fenced*: it then has the cluster's name with all
//! bits inverted.

use super::error::{FileError, FileProblem};
use super::{ReplicaFolder, durable, parse_hex};
use std::fs;
use std::path::{Path, PathBuf};
use synod_kernel::ReplicaId;
use synod_kernel::descriptor::Cluster;

const FILE: &str = "voted";
const WHAT: &str = "the marker of a used identity";
const MAX_BYTES: u64 = 4096;
const MODE: u32 = 0o600;

/// The identity that a marker belongs to.
struct Mark {
    cluster: [u8; 32],
    replica: String,
    key: [u8; 32],
    is_fenced: bool,
}

impl Mark {
    fn new(cluster: &Cluster, id: ReplicaId) -> Self {
        Self {
            cluster: *cluster.scope().domain.cluster.as_bytes(),
            replica: id.to_string(),
            key: cluster.contents().replicas[id.index()].voting_key,
            is_fenced: false,
        }
    }

    fn fenced(cluster: &Cluster, id: ReplicaId) -> Self {
        let own = Self::new(cluster, id);
        Self { cluster: own.cluster.map(|byte| !byte), is_fenced: true, ..own }
    }

    fn render(&self) -> String {
        let fence = "# Its data are upgraded. Earlier programs would misread them, and must refuse this file.\n";
        format!(
            "# This identity has voted: without the log in the data folder it must never vote again. Do not remove.\n\
             {}cluster {}\nreplica {}\nkey {}\n",
            if self.is_fenced { fence } else { "" },
            hex::encode(self.cluster),
            self.replica,
            hex::encode(self.key)
        )
    }

    /// `None` if the text is not a marker.
    fn parse(text: &str) -> Option<Self> {
        let mut lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
        let mut value = |name: &str| lines.next()?.strip_prefix(name)?.strip_prefix(' ');
        let cluster = parse_hex(value("cluster")?)?;
        let replica = value("replica")?.to_owned();
        let key = parse_hex(value("key")?)?;
        Some(Self { cluster, replica, key, is_fenced: false })
    }

    /// Whether this is the marker of another identity. The digests and keys of two identities differ in nearly every
    /// byte; if only a few bytes differ, the marker is damaged.
    fn is_foreign_to(&self, own: &Self) -> bool {
        [(&self.cluster, &own.cluster), (&self.key, &own.key)].iter().any(|(found, expected)| {
            let differing = found.iter().zip(*expected).filter(|(found, expected)| found != expected).count();
            differing > found.len() / 2
        })
    }
}

pub(super) fn path(folder: &Path) -> PathBuf {
    folder.join(FILE)
}

/// Whether the identity of this folder has ever been used. Repairs a damaged marker.
///
/// # Errors
/// If the marker belongs to another identity, or cannot be read.
pub fn has_voted(folder: &Path, cluster: &Cluster, id: ReplicaId) -> Result<bool, FileError> {
    let path = path(folder);
    let own = [Mark::new(cluster, id), Mark::fenced(cluster, id)];
    let mut file = match durable::open(&path, WHAT) {
        Ok(file) => file,
        Err(FileError { problem: FileProblem::Missing { .. }, .. }) => return Ok(false),
        Err(error) => return Err(error),
    };
    let found = match durable::read_text(&mut file, &path, WHAT, MAX_BYTES) {
        Err(error) if matches!(error.problem, FileProblem::System { .. }) => return Err(error),
        found => found.unwrap_or_default(),
    };
    if own.iter().any(|own| found.lines().eq(own.render().lines())) {
        return Ok(true);
    }
    if Mark::parse(&found).is_some_and(|mark| own.iter().all(|own| mark.is_foreign_to(own))) {
        return Err(FileError::new(&path, FileProblem::ForeignMarker));
    }
    mend(&path, &own[0])?;
    Ok(true)
}

fn mend(path: &Path, own: &Mark) -> Result<(), FileError> {
    tracing::warn!(
        "{}: this file is damaged. That it exists means that this identity has voted, so it is written again. Other \
         files may be damaged, too; check the disk",
        path.display()
    );
    durable::write_anew(path, MODE, &own.render())
}

/// Records durably that the identity of this folder is in use.
///
/// # Errors
/// If the marker cannot be written.
pub fn mark_as_voted(folder: &Path, cluster: &Cluster, id: ReplicaId) -> Result<(), FileError> {
    durable::write_new(&path(folder), MODE, &Mark::new(cluster, id).render())
}

/// Makes programs up to release 0.2.0 refuse a folder that has been used, because they would misread its data.
///
/// # Errors
/// If the marker belongs to another identity, or cannot be read or written.
pub fn fence_off_earlier_programs(folder: &ReplicaFolder) -> Result<(), FileError> {
    // They refuse a descriptor of format 2 anyway.
    if folder.cluster().contents().governance.is_some() {
        return Ok(());
    }
    let path = path(folder.path());
    let fenced = Mark::fenced(folder.cluster(), folder.id()).render();
    let is_used = has_voted(folder.path(), folder.cluster(), folder.id())?;
    if is_used && !fs::read_to_string(&path).is_ok_and(|found| found == fenced) {
        durable::write_anew(&path, MODE, &fenced)?;
    }
    Ok(())
}
