//! A write-ahead log of opaque records, with group commit, atomic compaction and strict recovery.
//!
//! # What it promises
//!
//! After a crash at any moment, [`Log::open`] returns a prefix of the records that were appended since the last
//! [`Log::replace_all`], which includes every record that [`Log::sync`] had reported as durable. Otherwise it fails
//! with file and offset, and changes nothing. It does not interpret records. Whether a missing log is an error is for
//! the caller to decide, with [`Log::exists`].
//!
//! # Layout
//!
//! The log is a sequence of *segments*, files called `log-` and a sequence number. A segment is a header block and data
//! blocks, all of 4096 bytes, filled with zeros or with stale blocks of an earlier use, and synced, before it gets its
//! name. So writing never changes the length of a file or allocates space, which is what makes a sync cheap. The last
//! blocks of a segment are for parity.
//!
//! Everything appended between two syncs is one *batch*. A batch has a number, starts at a block boundary, never
//! crosses a segment, and its last block says so. Starting at a block boundary means that a write never touches a block
//! that holds durable data. Records are laid end to end through the payloads of a batch's blocks, each after its
//! length.
//!
//! Every data block carries its own header: batch number, position in the segment, index in the batch, the tag of the
//! block before it, and a tag over all of that and its payload. The key of the tags is derived from the segment's
//! header, which names identity, sequence number and the end of the chain before it. Thus a block left over from an
//! earlier use of the file, or written to the wrong offset, or to the wrong file, or in the wrong order, does not
//! verify. Since headers stand at fixed offsets where payload never does, no record content can imitate a block.
//!
//! # Torn tail or damage?
//!
//! Batch `n + 1` is written only after batch `n` was synced. Therefore:
//!
//! - A bad block in batch `n`, and anywhere behind it a block of a *later* batch that verifies, or a later segment:
//!   batch `n` had been durable and is damaged. Opening is refused with [`LogError::Damaged`].
//! - A bad block in batch `n`, and nothing of a later batch: `n` may never have been synced. Its blocks may have
//!   reached the disk in any order, so that later blocks of `n` itself are intact proves nothing. The batch is cut as a
//!   whole and reported in [`Recovered::torn_bytes`].
//! - The first batch of a base segment (see below) was durable before the file had its name: if it is bad, that is
//!   damage. So are a header that does not verify, a file of the wrong length, and a bad block that parity covers.
//!
//! One kind of damage cannot be detected: if the very last batch is damaged after it was synced and before parity
//! covers it, that looks like a torn tail, unless only a bit has flipped. To prevent this, whoever is idle calls
//! [`Log::protect`], and an orderly shutdown calls [`Log::seal`], which also writes an empty batch that proves
//! everything before it. It cannot be detected either that a log was replaced by an older copy of itself.
//!
//! # A lost block
//!
//! Disks lose whole blocks, or cannot read them any more, and that alone puts no replica out. Each segment ends with
//! two *slots*, which are written in turns. A slot has a header, which says how many blocks of the segment it *covers*,
//! and up to 32 *lanes*. Lane `l` is the XOR of the covered blocks at positions `l`, `l + 32`, `l + 64` and so on, the
//! header of the segment among them; what no tag covers counts as zeros. So one block of each lane can be lost, such as
//! 32 neighbours, and is computed from the others. It is accepted only if it verifies as the next block of the chain,
//! so it is what was written.
//!
//! - A slot covers only what was synced before the slot is written, or, in a base, what is synced together with it
//!   before the file has its name. So a bad block that is covered is never a torn tail.
//! - A slot is written together with a batch, whenever an eighth of the segment is new, and synced with it. Only then
//!   is the other slot written. So a power cut leaves at least one of them as it was. Everything is covered at the end
//!   of a segment, and when idle.
//! - The key of a slot's tags is derived from the identity and the number of the segment, so slots of an earlier use of
//!   the file do not verify, and a lost header can be computed, too.
//! - A segment may have been written without parity, and may then have data where the slots would be. What is left of
//!   a slot then is still right, because covered blocks never change. Where data reach into the area for parity, none
//!   is written until the next segment. Segments of less than 8 blocks have none either.
//!
//! # A flipped bit
//!
//! If parity does not help, each bit of a bad block is flipped in turn. If it verifies then, it is the block that was
//! written, since a tag has 128 bits. The same goes for the header of a segment. At most 32 bits are found in one
//! opening.
//!
//! A search is made only where a header names the next position in the chain, but for one bit at most. So zeros and
//! stale blocks behind the end cost nothing, and never become part of the log. It may happen that a crash has torn off
//! one bit of a batch that was never synced. Then that batch becomes whole again, as if all of it had reached the disk,
//! which a crash may leave as well.
//!
//! # What was put right
//!
//! After the whole log was read, blocks that were lost or had a flipped bit are written in place and synced, before
//! anything else is written, and reported in [`Recovered::repaired`]. A power cut meanwhile may leave any mixture of
//! the old and the right block. The next opening puts it right again: the parity from which a lost block was computed
//! is still there, and of two blocks that differ in one bit, every mixture is one of the two.
//!
//! # Before the records are returned
//!
//! A batch that is read when the log is opened may exist only in the page cache: its sync may have failed, or may never
//! have been requested. The last batch is therefore written again and synced before it is returned, because after a
//! failed sync the system may consider pages clean that were never written to the disk.
//!
//! # Compaction
//!
//! [`Log::replace_all`] writes a *base* segment: its header marks it as a base, and its first batch contains all the
//! new records. It is written completely and synced under the name of a spare; renaming it and syncing the directory is
//! the commit point. The newest segment names the base that it depends on, and everything older is obsolete. Obsolete
//! segments become spares only after the commit point; if a power cut brings their old names back, they are still
//! obsolete. Opening the log removes all obsolete segments and all spares.
//!
//! # After a failure
//!
//! The first failed write or sync poisons the log: every later call returns the same error. A sync is never retried.

mod batch;
mod block;
mod error;
mod inspection;
mod parity;
mod recovery;
mod repair;
mod segment;
mod spares;
mod wipe;
mod writer;

pub use block::BLOCK_BYTES;
pub use error::LogError;
pub(crate) use inspection::Inspection;
pub use repair::Repaired;
pub(crate) use wipe::Wipe;
pub use writer::{Log, LogOptions, Position, Recovered};

/// The longest record, in bytes.
pub const MAX_RECORD: usize = 64 << 20;

/// Bytes of records that wait for a sync, at most. An append that would exceed this syncs first.
pub const MAX_PENDING: usize = 2 * MAX_RECORD;

#[cfg(test)]
mod tests;
