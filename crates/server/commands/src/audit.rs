//! `synod audit`: who has changed what, what the clients have stored, and whether the history was rewritten.

mod arguments;
pub(crate) mod auditor;
mod chain;
mod log;
mod standing;
mod status;
mod timetable;
mod witness;
mod words;

pub use arguments::AuditCommand;

use crate::failure::Failure;
use crate::session::block_on;

/// Runs one command about the audit log.
pub fn run(command: &AuditCommand) -> Result<(), Failure> {
    match command {
        AuditCommand::Log(arguments) => block_on(log::run(arguments)),
        AuditCommand::Status { json, by } => block_on(status::run(by, *json)),
        AuditCommand::Witness(arguments) => block_on(witness::run(arguments)),
        AuditCommand::Verify(arguments) => witness::verify(arguments),
    }
}
