//! What a replica stores on disk: a write-ahead log and a checkpoint store, both on top of one small [`Disk`] trait.
//!
//! Everything above [`Disk`] is the same code on a real disk ([`RealDisk`]) and in the simulator (`testkit::disk`), so
//! the formats, the recovery rules and the reactions to faults that run in production are the ones that are tested.
//!
//! The invariant of the whole crate: data that were reported as durable are read back exactly as they were written, or
//! reading fails with the name of the file and the offset. Nothing is ever returned that was not written, and no
//! durable data are ever skipped. The crate does not interpret records, keys or values, and it makes no decisions about
//! the protocol: the caller decides what to do about a damaged or missing file.

pub mod checkpoint;
mod executor;
mod identity;
mod inspection;
pub mod log;
pub mod read_ahead;
mod records;
mod stripes;
mod tag;

pub use executor::{CHUNK_BYTES, Executor, ExecutorError, Opened, Performed, Save, Saved, Saver, SerialExecutor};
pub use executor::{Erasing, RESERVE_FILE, is_superseded};
pub use executor::{ServicePanic, is_service_panic, migrate, panic_message, read, read_next, survive};
pub use identity::Identity;
pub use inspection::{Damage, Inspected, Inspector};
pub use records::{RECORDS_PREFIX, StateOptions, scratch_map, try_read};
pub use synod_disk::{Disk, DiskError, DiskFile, Failure, Operation, Untouched};
#[cfg(unix)]
pub use synod_disk::{RealDisk, RealFile, RealLock, Relief, SyncCounter};
