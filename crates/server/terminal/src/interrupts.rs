//! The signals that ask a command to end.

use crate::failure::{Cause, Failure};
use synod_node::signals::SignalError;
pub use synod_node::signals::{INTERRUPTED, Interrupts, end_on_signals};

impl From<SignalError> for Failure {
    fn from(error: SignalError) -> Self {
        Self::new(Cause::Disk, error)
    }
}
