//! The folder beside a cluster's file, through which the parties exchange what they have signed.
//!
//! ```text
//! cluster.signed/  descriptor.toml
//!                  draft-DIGEST/             draft.toml  alice.signature ...
//!                  plan-DIGEST.toml
//!                  change-CONTENT/DIGEST/    change.toml  alice.approval ...
//! ```
//!
//! Anybody may have written it, so every file is verified, and what does not verify is passed over. Names follow from
//! contents, so two parties who apply at the same time write no different files under one name.

use super::file::{FILE_BYTES_MAX, Goal};
use crate::ceremony::signed;
use crate::ceremony::text::{digits, refused, unusable};
use crate::change::Proposed;
use crate::failure::Failure;
use crate::reporting::warn;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use synod_folders::{ClusterFile, DESCRIPTOR_FILE, durable};
use synod_kernel::change::Chain;
use synod_kernel::descriptor::OperatorEntry;
use synod_kernel::{Digest, Encode};

/// How many datings of one change are looked at, at most. Honest operators make one each, if they do not pull first.
const DATINGS_MAX: usize = 128;

/// What the digest of a plan stands for. With this record, a party can tell that what is left to do is a part of the
/// plan that it has agreed to.
#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Record {
    /// The descriptor from which the plan starts.
    descriptor: Hex,
    /// The [content](Proposed::content) of its change.
    change: Option<Hex>,
    /// The [clients](Goal::clients_digest) that it ends with. Without this, a step that somebody has cut out of the
    /// file would look like one that is done.
    clients: Hex,
    /// The digests of its steps.
    votes: BTreeSet<Hex>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
struct Hex(#[serde(with = "digits")] [u8; 32]);

impl Record {
    pub(super) fn new(
        descriptor: Digest,
        clients: Digest,
        votes: impl Iterator<Item = Digest>,
        change: Option<Digest>,
    ) -> Self {
        let hex = |digest: Digest| Hex(digest.0);
        Self {
            descriptor: hex(descriptor),
            change: change.map(hex),
            clients: hex(clients),
            votes: votes.map(hex).collect(),
        }
    }

    pub(super) fn digest(&self) -> Digest {
        let votes: Vec<u8> = self.votes.iter().flat_map(|vote| vote.0).collect();
        // The encoding says whether there is a change, so that no vote can pass for one.
        let change = self.change().to_bytes();
        Digest::of_parts("synod plan v1", &[&self.descriptor.0, &self.clients.0, &change, &votes])
    }

    pub(super) fn change(&self) -> Option<Digest> {
        self.change.map(|change| Digest(change.0))
    }

    /// Whether this plan starts from one of the descriptors of a chain, and so is for that cluster.
    pub(super) fn is_for(&self, chain: &Chain) -> bool {
        chain.clusters().iter().any(|cluster| cluster.digest().0 == self.descriptor.0)
    }

    pub(super) fn starts_from(&self, descriptor: &Digest) -> bool {
        self.descriptor.0 == descriptor.0
    }

    /// Whether another plan is this one, or what remains of it after some of its votes.
    pub(super) fn covers(&self, rest: &Self) -> bool {
        rest.descriptor == self.descriptor
            && rest.change == self.change
            && rest.clients == self.clients
            && rest.votes.is_subset(&self.votes)
    }

    /// Whether an empty plan is what this one leaves when it is done.
    pub(super) fn ends_with(&self, empty: &Self) -> bool {
        empty.clients == self.clients && (self.change.is_none() || empty.descriptor != self.descriptor)
    }
}

/// The files of the operators who have signed something, and the names of the others.
pub(super) struct Signatures {
    pub(super) files: Vec<PathBuf>,
    pub(super) missing: Vec<String>,
}

impl Signatures {
    /// Looks for the files with this ending beside `file`.
    pub(super) fn beside(
        file: &Path,
        ending: &str,
        operators: &[OperatorEntry],
        digest: &Digest,
    ) -> Result<Self, Failure> {
        let mut found = Self { files: Vec::new(), missing: Vec::new() };
        for operator in operators {
            let path = signed::beside(file, operator, ending);
            // Only this operator counts, or a copy of another's file could pass for its signature.
            match signed::read(std::slice::from_ref(&path), std::slice::from_ref(operator), digest) {
                Ok(_) => found.files.push(path),
                Err(failure) => {
                    if path.symlink_metadata().is_ok() {
                        warn(format_args!("This file does not count: {}", failure.message().unwrap_or_default()))?;
                    }
                    found.missing.push(operator.name.clone());
                }
            }
        }
        Ok(found)
    }
}

/// A change in the folder, with its approvals.
pub(super) struct Found {
    pub(super) path: PathBuf,
    pub(super) proposed: Proposed,
    pub(super) approvals: Signatures,
}

impl Found {
    pub(super) fn new(path: PathBuf, proposed: Proposed) -> Result<Self, Failure> {
        let operators = &proposed.chain.current().contents().operators;
        let approvals = Signatures::beside(&path, "approval", operators, &proposed.successor.draft.digest())?;
        Ok(Self { path, proposed, approvals })
    }
}

/// The folder, which may not exist yet.
pub(super) struct SignedFolder(pub(super) PathBuf);

impl SignedFolder {
    pub(super) fn beside(file: &Path) -> Self {
        Self(file.with_extension("signed"))
    }

    pub(super) fn descriptor_path(&self) -> PathBuf {
        self.0.join(DESCRIPTOR_FILE)
    }

    /// The descriptors of the file's cluster, if that exists. Nothing vouches for them yet.
    pub(super) fn descriptor_of(&self, goal: &Goal) -> Result<Option<Chain>, Failure> {
        Ok(self.chain()?.filter(|chain| goal.is_about(chain)))
    }

    pub(super) fn chain(&self) -> Result<Option<Chain>, Failure> {
        let path = self.descriptor_path();
        Ok(if path.exists() { Some(ClusterFile::read(&path)?.chain(&path)?) } else { None })
    }

    /// Writes the descriptors for newcomers and clients, unless the folder has them.
    pub(super) fn publish(&self, file: &ClusterFile) -> Result<(), Failure> {
        let path = self.descriptor_path();
        let newest = file.chain(&path)?.current().digest();
        let has_it = |chain: Chain| chain.clusters().iter().any(|cluster| cluster.digest() == newest);
        if self.chain().ok().flatten().is_some_and(has_it) { Ok(()) } else { self.write_descriptor(&path, file) }
    }

    pub(super) fn draft_path(&self, digest: &Digest) -> PathBuf {
        self.0.join(format!("draft-{}", short(digest))).join("draft.toml")
    }

    fn record_path(&self, digest: &Digest) -> PathBuf {
        self.0.join(format!("plan-{}.toml", short(digest)))
    }

    /// The record of the plan with this digest, if the folder has the true one.
    pub(super) fn record(&self, digest: &Digest) -> Option<Record> {
        let read = synod_folders::read_toml::<Record>(&self.record_path(digest), "a plan", FILE_BYTES_MAX);
        read.ok().map(|(record, _)| record).filter(|record| record.digest() == *digest)
    }

    /// The digest of the largest plan in the folder of which this is the rest, or else its own. So an operator who
    /// comes late is shown the digest that the first one had.
    pub(super) fn digest_of_whole(&self, rest: &Record) -> Digest {
        let paths = fs::read_dir(&self.0).into_iter().flatten().flatten().map(|entry| entry.path());
        let records = paths.filter(|path| path.is_file()).filter_map(|path| {
            let (record, _) = synod_folders::read_toml::<Record>(&path, "a plan", FILE_BYTES_MAX).ok()?;
            (path == self.record_path(&record.digest()) && record.covers(rest)).then_some(record)
        });
        records.max_by_key(|record| (record.votes.len(), record.digest())).as_ref().unwrap_or(rest).digest()
    }

    pub(super) fn keep_record(&self, record: &Record) -> Result<(), Failure> {
        if self.record(&record.digest()).is_some() {
            return Ok(());
        }
        let body = toml::to_string_pretty(record).expect("strings and lists are always TOML");
        let head = "# The steps of a plan of synod. With them, `synod apply` recognises what is left of that plan.";
        self.write(&self.record_path(&record.digest()), &format!("{head}\n{body}"))
    }

    /// The change with this content that has the most approvals, among those that are `usable`. Each operator dates a
    /// change anew if it finds none, so there may be several.
    pub(super) fn change(
        &self,
        content: &Digest,
        is_usable: impl Fn(&Proposed) -> bool,
    ) -> Result<Option<Found>, Failure> {
        let entries = fs::read_dir(self.0.join(format!("change-{}", short(content)))).into_iter().flatten().flatten();
        let mut paths: Vec<_> = entries.map(|entry| entry.path().join("change.toml")).collect();
        paths.sort();
        let mut best: Option<Found> = None;
        for path in paths.into_iter().take(DATINGS_MAX) {
            let Ok(proposed) = Proposed::read(&path) else { continue };
            if proposed.content() != *content || path != self.change_path(&proposed) || !is_usable(&proposed) {
                continue;
            }
            let found = Found::new(path, proposed)?;
            if best.as_ref().is_none_or(|best| found.approvals.files.len() > best.approvals.files.len()) {
                best = Some(found);
            }
        }
        Ok(best)
    }

    pub(super) fn change_path(&self, proposed: &Proposed) -> PathBuf {
        let datings = self.0.join(format!("change-{}", short(&proposed.content())));
        datings.join(short(&proposed.successor.draft.digest())).join("change.toml")
    }

    /// Writes a descriptor, a draft or a change.
    pub(super) fn write_descriptor(&self, path: &Path, file: &ClusterFile) -> Result<(), Failure> {
        self.write(path, &file.render().map_err(|why| unusable(path, why))?)
    }

    fn write(&self, path: &Path, text: &str) -> Result<(), Failure> {
        self.prepare(path)?;
        durable::replace(path, 0o644, text.as_bytes()).map_err(|error| refused(path, &error))
    }

    /// Makes room for a signature, by removing a file of its name that does not count.
    pub(super) fn clear(&self, path: &Path) -> Result<(), Failure> {
        self.prepare(path)?;
        if path.exists() { fs::remove_file(path).map_err(|error| refused(path, &error)) } else { Ok(()) }
    }

    /// Makes the folders around a file. Refuses a symbolic link among them, which git can carry, and which could lead
    /// into a folder with keys.
    fn prepare(&self, path: &Path) -> Result<(), Failure> {
        if let Some(link) = path.ancestors().take_while(|it| it.starts_with(&self.0)).find(|it| it.is_symlink()) {
            return Err(unusable(link, "this is a symbolic link, which synod has not made; remove it"));
        }
        crate::genesis::make_parent(path)
    }
}

/// The beginning of a digest, as a part of a file's name.
fn short(digest: &Digest) -> String {
    hex::encode(&digest.0[..8])
}

#[cfg(test)]
mod tests;
