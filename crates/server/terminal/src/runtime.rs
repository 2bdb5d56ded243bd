//! The asynchronous runtime of a command.

use crate::failure::{Cause, Failure};

/// Runs a future to its end, on a runtime in this thread.
///
/// # Errors
/// That of the future, or if the system has no runtime to give.
pub fn block_on<T>(future: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime =
        runtime.map_err(|error| Failure::new(Cause::Disk, format_args!("cannot start the runtime: {error}")))?;
    runtime.block_on(future)
}
