//! The file with the trace of one start of one replica: a line that names the format, a header, and the events.
//!
//! Before the header and each event stand its length, the complement of its length, and the first bytes of its digest.
//! So an event that `kill -9` has cut off can be told from damage.

use super::Event;
use alloc::vec::Vec;
use bytes::Bytes;
use core::fmt;
use synod_kernel::descriptor::Cluster;
use synod_kernel::{Decode, Digest, Encode, Epoch, Malformed, ReplicaId, Seq, plain, wire};

const KIND: &[u8] = b"synod trace ";
const FORMAT: &[u8] = b"3\n";
/// The formats that have only [some of the events](TraceFile::has_all_events). The first also lacks answers when
/// prepared.
const EARLIER_FORMATS: [&[u8]; 2] = [b"1\n", b"2\n"];

/// Whose trace a file has, and what is needed to read its records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Header {
    /// The number of the replica in its epoch.
    pub replica: u16,
    /// How many files this replica has begun before in this epoch.
    pub number: u64,
    /// The id of the cluster.
    pub cluster: Digest,
    /// The epoch.
    pub epoch: Epoch,
    /// The last batch before the epoch.
    pub start: Seq,
    /// The name of the protocol.
    pub protocol: Bytes,
    /// n
    pub replicas: u16,
    /// The number of faulty replicas that the cluster tolerates (f).
    pub tolerated: u16,
    /// L
    pub window: u64,
    /// The number of batches between two checkpoints (K).
    pub checkpoint_interval: u64,
}

wire!(struct Header {
    replica,
    number,
    cluster,
    epoch,
    start,
    protocol: bytes("name of a protocol", 64),
    replicas,
    tolerated,
    window,
    checkpoint_interval,
});

/// Why bytes are no trace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileError {
    /// They do not begin as one.
    OtherKind,
    /// They have a format that this release does not know.
    OtherFormat,
    /// The header or an event is damaged.
    Malformed(Malformed),
}

/// A trace that is being read. It yields its events, and ends where the file ends or is cut off.
#[derive(Clone, Debug)]
pub struct TraceFile {
    /// The header of the file.
    pub header: Header,
    /// False for the formats 1 and 2. They lack [`Event::Sent`], [`Event::Heard`] and [`Event::Discard`], and have no
    /// [`Event::Saved`] for an installed state.
    pub has_all_events: bool,
    rest: Bytes,
}

/// Appends a header or an event to the bytes of a file.
pub fn frame(item: &impl Encode, file: &mut Vec<u8>) {
    let bytes = item.to_bytes();
    let length = bytes.len() as u64;
    file.extend([length, !length, checksum(&bytes)].into_iter().flat_map(u64::to_le_bytes));
    file.extend(bytes);
}

fn checksum(bytes: &[u8]) -> u64 {
    Digest::of("synod trace v1", bytes).as_bytes().first_chunk().copied().map_or(0, u64::from_le_bytes)
}

/// None at the end of the file, and where it is cut off.
fn next_frame<T: Decode>(rest: &mut Bytes) -> Option<Result<T, FileError>> {
    const PREFIX: usize = 3 * size_of::<u64>();
    let damage = FileError::Malformed(Malformed::Inconsistent("bytes that do not match their checksum"));
    let words = rest.get(..PREFIX)?.as_chunks().0;
    let [length, complement, sum] = [0, 1, 2].map(|index| u64::from_le_bytes(words[index]));
    // Without a length that can be trusted, the next event cannot be found.
    if length != !complement {
        rest.clear();
        return Some(Err(damage));
    }
    let length = usize::try_from(length).ok().filter(|length| *length <= rest.len() - PREFIX)?;
    let bytes = rest.split_to(PREFIX + length).split_off(PREFIX);
    Some(if checksum(&bytes) == sum { plain::decode(bytes).map_err(FileError::Malformed) } else { Err(damage) })
}

impl Header {
    /// Creates the header for the trace file `number` of a replica.
    pub fn of(cluster: &Cluster, replica: ReplicaId, number: u64) -> Self {
        let scope = cluster.scope();
        let descriptor = cluster.contents();
        Self {
            replica: replica.get(),
            number,
            cluster: scope.domain.cluster,
            epoch: scope.domain.epoch,
            start: cluster.start(),
            protocol: descriptor.protocol.name().into(),
            replicas: scope.membership.size(),
            tolerated: scope.membership.tolerated(),
            window: scope.window,
            checkpoint_interval: descriptor.parameters.checkpoint_interval,
        }
    }

    /// The beginning of a file.
    pub fn render(&self) -> Vec<u8> {
        let mut file = [KIND, FORMAT].concat();
        frame(self, &mut file);
        file
    }
}

impl TraceFile {
    /// Reads the header of a file.
    ///
    /// # Errors
    /// [`FileError`].
    pub fn parse(file: &Bytes) -> Result<Self, FileError> {
        let rest = file.strip_prefix(KIND).ok_or(FileError::OtherKind)?;
        let has_all_events = rest.starts_with(FORMAT);
        let rest = EARLIER_FORMATS.into_iter().chain([FORMAT]).find_map(|format| rest.strip_prefix(format));
        let mut rest = file.slice_ref(rest.ok_or(FileError::OtherFormat)?);
        let header = next_frame(&mut rest).unwrap_or(Err(FileError::OtherKind))?;
        Ok(Self { header, has_all_events, rest })
    }
}

impl Iterator for TraceFile {
    type Item = Result<Event, FileError>;

    fn next(&mut self) -> Option<Self::Item> {
        next_frame(&mut self.rest)
    }
}

impl fmt::Display for FileError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OtherKind => write!(f, "it is not the trace of a replica"),
            Self::OtherFormat => {
                write!(f, "this release reads only traces of the formats 1 to 3; use a newer release")
            }
            Self::Malformed(why) => write!(f, "it is damaged: {why}"),
        }
    }
}

impl core::error::Error for FileError {}
