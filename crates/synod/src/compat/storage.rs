//! What release 0.2.0 exported as `synod::storage`. Nothing is added to this list.

pub use synod_storage::{
    CHUNK_BYTES, Damage, Disk, DiskError, DiskFile, Executor, ExecutorError, Failure, Identity, Inspected, Inspector,
    Opened, Operation, Performed, RealDisk, RealFile, RealLock, Relief, Save, Saved, Saver, SerialExecutor,
    ServicePanic, SyncCounter, is_service_panic, read,
};
pub use synod_testkit::disk::{Counters, MemoryDisk, MemoryFile, MemoryLock};

pub mod checkpoint {
    pub use synod_storage::checkpoint::{
        BASE_BYTES_PER_DELTA, CheckpointError, CheckpointStore, DELTAS_CROWDED_MAX, DELTAS_MAX, Loaded, MAX_ENTRY_PART,
        Replayed,
    };
}

pub mod log {
    pub use synod_storage::log::{
        BLOCK_BYTES, Log, LogError, LogOptions, MAX_PENDING, MAX_RECORD, Position, Recovered, Repaired,
    };
}
