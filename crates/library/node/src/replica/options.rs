//! The options of one replica. They need not be the same on other replicas.

use super::reader_thread::InspectionOptions;
use super::waiting::Questions;
use std::net::TcpListener;
use std::num::NonZeroUsize;
use std::thread::available_parallelism;
use synod_net::transport::Limits;
use synod_storage::log::LogOptions;

/// The options of one replica.
#[derive(Debug)]
pub struct ReplicaOptions {
    /// How many threads verify signatures.
    pub verify_threads: NonZeroUsize,
    /// The limits of its connections.
    pub limits: Limits,
    /// The options of the log.
    pub log: LogOptions,
    /// How often and how fast it reads its files again.
    pub inspection: InspectionOptions,
    /// Listens on this socket instead of the address in the folder.
    pub listener: Option<TcpListener>,
    /// Serves the admin pages on this socket instead of the admin address in the folder.
    pub admin_listener: Option<TcpListener>,
    /// Answers who asks in this process which requests wait.
    pub questions: Questions,
}

impl Default for ReplicaOptions {
    /// One verification thread less than there are processors, but at least one.
    fn default() -> Self {
        let processors = available_parallelism().map_or(1, NonZeroUsize::get);
        let verify_threads = NonZeroUsize::new(processors.saturating_sub(1)).unwrap_or(NonZeroUsize::MIN);
        Self {
            verify_threads,
            limits: Limits::default(),
            log: LogOptions::default(),
            inspection: InspectionOptions::default(),
            listener: None,
            admin_listener: None,
            questions: Questions::default(),
        }
    }
}
