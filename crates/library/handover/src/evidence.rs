//! Evidence outside the log of its epoch: its name, its file, and the questions by which a client gets that file.
//!
//! Nothing here knows a protocol, so the evidence itself is opaque bytes, and nothing here verifies it.

use alloc::vec::Vec;
use bytes::Bytes;
use core::fmt;
use core::str::FromStr;
use synod_kernel::change::{Chain, Lineage, Possession};
use synod_kernel::descriptor::ReplicaEntry;
use synod_kernel::plain;
use synod_kernel::{Encode, Epoch, Malformed, wire};

/// Bytes of a file, at most.
pub const MAX_FILE_BYTES: usize = 64 << 20;
/// Bytes of every piece of a file but the last, which is shorter.
pub const PIECE_BYTES: usize = 1 << 20;
/// Names in a list, at most.
pub const MAX_LISTED: usize = 10_000;

/// What a file begins with, before the number of its format and a line end.
const KIND: &[u8] = b"synod evidence ";
const FORMAT: &[u8] = b"1\n";

/// The name of the evidence against one replica in one epoch, written as `e3-r2`. Replicas may hold different pairs of
/// statements under one name, and each pair proves the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct EvidenceId {
    /// The epoch in which the statements were signed.
    pub epoch: Epoch,
    /// The position of the culprit in that epoch.
    pub position: u16,
}

/// The contents of a file, not verified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EvidenceFile {
    /// What leads from the first descriptor to the epoch of the evidence.
    pub lineage: Lineage,
    /// The evidence, as the protocol of that epoch encodes it.
    pub evidence: Bytes,
}

/// Why bytes are no [`EvidenceFile`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FormatError {
    /// They do not begin as one.
    OtherKind,
    /// They have a format that this release does not know.
    OtherFormat(u32),
    /// They are cut off or damaged.
    Malformed(Malformed),
}

/// A question about the files that a replica keeps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Question {
    /// Asks for their names.
    List,
    /// Asks for a piece of one.
    Piece {
        /// Which file.
        id: EvidenceId,
        /// Which piece, counted from 0.
        number: u16,
    },
}

/// The answer to a [`Question`]. It proves nothing until a whole file is verified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The names, of the newest epochs if there are too many.
    List(Vec<EvidenceId>),
    /// The piece.
    Piece(Bytes),
    /// The replica cannot read the folder or the file.
    Unreadable,
}

wire!(struct EvidenceId { epoch, position });
wire!(struct EvidenceFile { lineage, evidence: bytes("evidence", MAX_FILE_BYTES) });
wire!(enum Question("question about evidence") { 0 => List, 1 => Piece { id, number } });
wire!(enum Answer("answer about evidence") {
    0 => List(ids: list("names of evidence", MAX_LISTED)),
    1 => Piece(piece: bytes("piece of a file", PIECE_BYTES)),
    2 => Unreadable,
});

impl EvidenceId {
    /// The name and the entry of each replica in each epoch of a chain.
    pub fn all_in(chain: &Chain) -> impl Iterator<Item = (Self, &ReplicaEntry)> {
        chain.clusters().iter().flat_map(|cluster| {
            let entries = (0..).zip(&cluster.contents().replicas);
            entries.map(|(position, entry)| (Self { epoch: cluster.epoch(), position }, entry))
        })
    }
}

impl fmt::Display for EvidenceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "e{}-r{}", self.epoch, self.position)
    }
}

impl FromStr for EvidenceId {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let parts = text.strip_prefix('e').and_then(|rest| rest.split_once("-r"));
        let id = parts.and_then(|(epoch, position)| {
            Some(Self { epoch: Epoch::new(number(epoch)?), position: number(position)? })
        });
        id.ok_or("an ID names an epoch and a replica, like e0-r2")
    }
}

impl EvidenceFile {
    /// The file for evidence of the newest epoch in a chain.
    pub fn new(chain: &Chain, evidence: Bytes) -> Self {
        let mut lineage = Lineage::of(chain, chain.epoch());
        // Whoever applies a change can add proofs that nobody needs or checks. In a file every byte is checked.
        for link in &mut lineage.links {
            link.successor.possessions.retain(Possession::is_valid);
        }
        Self { lineage, evidence }
    }

    /// Reads a file.
    ///
    /// # Errors
    /// [`FormatError`].
    pub fn parse(file: &Bytes) -> Result<Self, FormatError> {
        let rest = file.strip_prefix(KIND).ok_or(FormatError::OtherKind)?;
        let Some(body) = rest.strip_prefix(FORMAT) else {
            let line = rest.iter().position(|byte| *byte == b'\n').map(|end| &rest[..end]);
            let format = line.and_then(|line| number(core::str::from_utf8(line).ok()?));
            return Err(format.map_or(FormatError::OtherKind, FormatError::OtherFormat));
        };
        plain::decode(file.slice_ref(body)).map_err(FormatError::Malformed)
    }

    /// The bytes of the file.
    pub fn render(&self) -> Vec<u8> {
        [KIND, FORMAT, &self.to_bytes()].concat()
    }
}

impl fmt::Display for FormatError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OtherKind => write!(f, "it is not a file with evidence"),
            Self::OtherFormat(format) => {
                write!(f, "it has format {format}, and this release reads only format 1; use a newer release")
            }
            Self::Malformed(why) => write!(f, "it is cut off or damaged: {why}"),
        }
    }
}

impl core::error::Error for FormatError {}

/// A decimal number without a sign or leading zeros, so that each number has one spelling.
fn number<T: FromStr>(text: &str) -> Option<T> {
    let is_canonical = text == "0" || !text.starts_with(['0', '+']);
    if is_canonical { text.parse().ok() } else { None }
}
