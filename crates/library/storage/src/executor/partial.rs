//! Keeps what a newcomer has fetched of a large state, so that its next process fetches only the rest.
//!
//! The records are on the disk already. One small file names them: a tag, and a manifest. They are never used as a
//! state, only as the donor of a fetch. So a file that is lost or damaged costs only time.

use crate::records::{RecordStore, remove};
use crate::stripes::at_most;
use crate::tag::{Tag, TagKey};
use crate::{Disk, DiskError, DiskFile};
use std::sync::Arc;
use synod_state::map::stored::{InStore, Manifest, Store};
use synod_state::map::{MerkleMap, Snapshot};

const NAME: &str = "fetched-records";
const DRAFT: &str = "fetched-records-draft";
const CONTEXT: &str = "synod storage fetched records version 1";
/// The maximum size of the file that names a partly fetched state.
const BYTES_MAX: usize = 256;

/// The partly fetched state that the file of a folder names.
pub(super) struct Partial<D> {
    disk: D,
    /// The fetched part. Holding it keeps its records from being removed.
    part: Option<Snapshot>,
}

impl<D: Disk> Partial<D> {
    /// Opens the part, before any records are removed. After a failed read it is given up, because it may be damaged.
    pub(super) fn open(disk: D, records: &Arc<dyn RecordStore>) -> Result<Self, DiskError> {
        let is_there = disk.list()?.iter().any(|name| name == NAME);
        let manifest = if is_there && !records.is_marked()? { read(&disk)? } else { None };
        let map = manifest.and_then(|manifest| MerkleMap::open(records.clone() as Arc<dyn Store>, manifest).ok());
        if is_there && map.is_none() {
            remove(&disk, NAME).and_then(|()| disk.sync_dir())?;
        }
        Ok(Self { disk, part: map.map(|map| map.seal()) })
    }

    pub(super) fn part(&self) -> Option<&Snapshot> {
        self.part.as_ref()
    }

    /// Makes a part durable whose entries are all in these records.
    pub(super) fn keep(&mut self, part: Snapshot, records: &dyn RecordStore) -> Result<(), DiskError> {
        let kept = self.part.as_ref().and_then(|kept| kept.map().manifest());
        let Some(manifest) = part.map().manifest().filter(|it| it.top.is_some() && Some(*it) != kept) else {
            return Ok(());
        };
        // The records have to be durable before the file that names them.
        records.sync()?;
        remove(&self.disk, DRAFT)?;
        let mut file = self.disk.create(DRAFT)?;
        let body = manifest.encode();
        file.write_at(0, &[&TagKey::derive(CONTEXT, &[]).tag(&body).as_bytes()[..], &body].concat())?;
        file.sync()?;
        self.disk.rename(DRAFT, NAME)?;
        self.disk.sync_dir()?;
        // The earlier part has kept its records from being removed for as long as the file named them.
        self.part = Some(part);
        Ok(())
    }

    /// Gives the part up, because a whole state is durable.
    pub(super) fn forget(&mut self) -> Result<(), DiskError> {
        if self.part.is_some() {
            remove(&self.disk, NAME).and_then(|()| self.disk.sync_dir())?;
        }
        self.part = None;
        Ok(())
    }
}

/// The manifest in the file; `None` if the file was read and is not as it was written.
fn read(disk: &impl Disk) -> Result<Option<Manifest>, DiskError> {
    let file = disk.open(NAME)?;
    let mut bytes = vec![0; at_most(file.length()?, BYTES_MAX)];
    file.read_at(0, &mut bytes)?;
    Ok(parse(&bytes))
}

fn parse(bytes: &[u8]) -> Option<Manifest> {
    let (tag, body) = bytes.split_first_chunk()?;
    if TagKey::derive(CONTEXT, &[]).tag(body) != Tag::from_bytes(*tag) {
        return None;
    }
    Manifest::decode(body)
}
