//! `synod audit`: who has changed what, what the clients have stored, and whether the history was rewritten.

mod arguments;
pub(crate) mod auditor;
mod chain;
mod log;
mod offline;
mod saved;
mod seals;
mod source;
mod standing;
mod status;
mod timetable;
mod witness;
mod words;

pub use arguments::AuditCommand;
pub(crate) use log::latest::LatestChanges;

use crate::failure::Failure;
use arguments::Verify;

/// Runs one command about the audit log.
pub fn run(command: &AuditCommand) -> Result<(), Failure> {
    match command {
        AuditCommand::Log(arguments) => log::run(arguments),
        AuditCommand::Status { json, source } => source.ask(async |auditor| status::run(auditor, *json).await),
        AuditCommand::Witness(arguments) => arguments.reporting.run(|| witness::run(arguments)),
        AuditCommand::Verify(Verify { earlier, later, snapshot, trust, allowed, reporting }) => {
            reporting.run(|| match (snapshot, earlier, later) {
                (Some(snapshot), witness, _) => offline::verify(snapshot, trust, allowed, witness.as_deref()),
                (None, Some(earlier), Some(later)) => witness::verify([earlier, later], trust, allowed),
                (None, ..) => unreachable!("both files are required without a snapshot"),
            })
        }
    }
}
