//! Notices when the replay after a restart gives other results than the replica gave before.
//!
//! A replica replays its log with the program that it has now. If that program has a changed rule, an acknowledged
//! write can silently turn into a refusal. So the replica notes a digest of the results and of the writes of each
//! batch. It stops at the first difference, before it answers anybody or saves anything.
//!
//! The file is a ring of records with checksums, and is never synced. A record that is missing or torn is not compared,
//! so a power cut or a full disk can only make the replica compare less.
//!
//! Records of version 1 have a costly digest of the writes, and those of version 2 a cheap checksum. An upgrade is when
//! the comparison matters most, so a batch that has a record of version 1 keeps that version.

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions};
use std::io::Read;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use synod_folders::{FileError, FileProblem};
use synod_kernel::{Digest, Executed, Seq};

/// The file in the data folder.
pub(super) const FILE: &str = "results";
/// How many batches the file remembers. A replay executes at most one window of batches.
const RECORDS: u64 = 8192;
/// A record has a sequence number, three digests and a checksum, of eight bytes each.
const RECORD_BYTES: usize = 40;

const CHANGED: &str = "the service has changed without a new name, is not deterministic, or has met faulty memory. If \
                       the program has changed, start the one that ran here before; nothing is lost yet. If only this \
                       replica is affected, remove this file";
const DENIED: &str = "this switch was denied, and to carry it out now would drop all later writes. Start the program \
                      that ran here before, until `synod status` shows a checkpoint beyond this batch";

/// What a replica has computed in this process and in earlier ones.
#[derive(Debug)]
pub(super) struct Replay {
    path: PathBuf,
    file: File,
    /// What earlier processes have computed for the batches that this process has not executed yet.
    earlier: BTreeMap<Seq, Record>,
    last_old: Seq,
}

/// What a batch has done.
pub(super) struct Effects<'a> {
    pub(super) outcomes: &'a [Executed],
    /// A digest of the batch's writes.
    pub(super) writes: u64,
    pub(super) has_closed: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Version {
    One,
    Two,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Record {
    version: Version,
    batch: u64,
    results: u64,
    writes: u64,
}

impl Replay {
    /// Opens the file in a data folder. Without space for a new file, nothing is compared.
    pub(super) fn open(data: &Path) -> Option<Self> {
        let path = data.join(FILE);
        let mut bytes = Vec::new();
        let opened = OpenOptions::new().read(true).write(true).create(true).truncate(false).mode(0o600).open(&path);
        let read =
            opened.and_then(|file| (&file).take(RECORDS * RECORD_BYTES as u64).read_to_end(&mut bytes).map(|_| file));
        let file = read.inspect_err(|error| tracing::warn!("{}: {error}; the replay is not checked", path.display()));
        let earlier: BTreeMap<Seq, Record> = bytes.as_chunks().0.iter().filter_map(Record::parse).collect();
        let last_old = earlier.iter().rfind(|(_, record)| record.version == Version::One).map(|(seq, _)| *seq);
        Some(Self { file: file.ok()?, path, earlier, last_old: last_old.unwrap_or_default() })
    }

    /// The last batch whose writes have to be summed up as for version 1; 0 if there is none.
    pub(super) fn last_old(&self) -> Seq {
        self.last_old
    }

    /// The replica has executed the batch with this digest.
    ///
    /// # Errors
    /// If an earlier process has computed something else from the same batch.
    pub(super) fn executed(&mut self, seq: Seq, batch: Digest, effects: &Effects<'_>) -> Result<(), FileError> {
        let Effects { outcomes, writes, has_closed } = *effects;
        let results: Vec<&[u8]> = outcomes.iter().map(|outcome| &outcome.result[..]).collect();
        let results = short(Digest::of_parts("synod replay v1", &results));
        let version = if seq <= self.last_old { Version::One } else { Version::Two };
        let record = Record { version, batch: short(batch), results, writes };
        // The versions sum the writes up differently, so comparing across them would stop a correct replica.
        match self.earlier.remove(&seq).filter(|earlier| earlier.version == version) {
            Some(earlier) if earlier == record => return Ok(()),
            Some(earlier) if earlier.batch == record.batch => {
                let differs =
                    if earlier.results == record.results { "writes something else" } else { "gives other results" };
                let place = format!("the replay of batch {seq} {differs} than before the restart");
                let problem = FileProblem::Value { place, why: if has_closed { DENIED } else { CHANGED } };
                return Err(FileError { path: self.path.clone(), problem });
            }
            // A batch that was executed before its decision was replaced, so all later results may differ.
            Some(_) => self.forget(),
            None => {}
        }
        let mut bytes = [seq.get(), record.batch, record.results, record.writes].map(u64::to_le_bytes).concat();
        bytes.extend(version.checksum(&bytes).to_le_bytes());
        // A full disk is reported by those who need the space.
        let _ = self.file.write_all_at(&bytes, seq.get() % RECORDS * RECORD_BYTES as u64);
        Ok(())
    }

    /// The state was replaced, so batches may be executed again with other results.
    pub(super) fn forget(&mut self) {
        self.earlier.clear();
        if let Err(error) = self.file.set_len(0) {
            tracing::warn!("{}: {error}; check the disk", self.path.display());
        }
    }

    /// Removes the records up to a batch durably, because they would confirm the guess of an erased value.
    pub(super) fn forget_up_to(&mut self, last: Seq) {
        let forgotten = fs::read(&self.path).and_then(|mut bytes| {
            let is_later = |record: &[u8]| record.try_into().ok().and_then(Record::parse).is_some_and(|it| it.0 > last);
            for record in bytes.chunks_mut(RECORD_BYTES) {
                if !is_later(record) {
                    record.fill(0);
                }
            }
            self.file.write_all_at(&bytes, 0).and_then(|()| self.file.sync_data())
        });
        // On a full disk the holes of the file cannot be filled.
        if forgotten.is_err() {
            self.forget();
        }
    }
}

impl Record {
    fn parse(bytes: &[u8; RECORD_BYTES]) -> Option<(Seq, Self)> {
        let words: [[u8; 8]; 5] = bytes.as_chunks().0.try_into().ok()?;
        let [seq, batch, results, writes, noted] = words.map(u64::from_le_bytes);
        let fits = |version: &Version| noted == version.checksum(&bytes[..RECORD_BYTES - 8]);
        let version = [Version::Two, Version::One].into_iter().find(fits)?;
        Some((Seq::new(seq), Self { version, batch, results, writes }))
    }
}

impl Version {
    /// The checksum of a record, which also tells its version.
    fn checksum(self, bytes: &[u8]) -> u64 {
        short(match self {
            Self::One => Digest::of("synod replay record v1", bytes),
            Self::Two => Digest::of("synod replay record v2", bytes),
        })
    }
}

/// Eight bytes suffice, because the file guards against mistakes and not against liars.
fn short(Digest([a, b, c, d, e, f, g, h, ..]): Digest) -> u64 {
    u64::from_le_bytes([a, b, c, d, e, f, g, h])
}

#[cfg(test)]
mod tests;
