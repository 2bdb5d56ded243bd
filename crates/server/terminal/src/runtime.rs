//! The asynchronous runtime of a command.

use crate::failure::{Cause, Failure};
use std::num::NonZeroUsize;
use tokio::runtime::Builder;

/// Runs a future to its end, on a runtime in this thread.
///
/// # Errors
/// That of the future, or if the system has no runtime to give.
pub fn block_on<T>(future: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    run(Builder::new_current_thread(), future)
}

/// Runs a future to its end. The tasks that the future spawns run on so many threads.
///
/// # Errors
/// As [`block_on`].
pub fn block_on_threads<T>(
    threads: NonZeroUsize,
    future: impl Future<Output = Result<T, Failure>>,
) -> Result<T, Failure> {
    let mut builder = Builder::new_multi_thread();
    builder.worker_threads(threads.get());
    run(builder, future)
}

fn run<T>(mut builder: Builder, future: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let runtime = builder.enable_all().build();
    let runtime =
        runtime.map_err(|error| Failure::new(Cause::Disk, format_args!("cannot start the runtime: {error}")))?;
    runtime.block_on(future)
}
