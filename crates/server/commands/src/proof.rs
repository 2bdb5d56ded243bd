//! `synod proof`: files that prove to a third party what the cluster has answered.

pub(crate) mod allowed;
mod arguments;
mod claim;
pub(crate) mod file;
mod make;
mod report;

pub use arguments::ProofCommand;

use crate::failure::Failure;
use crate::output;
use arguments::Verify;
use claim::Claim;
use report::ProofReport;
use synod_client_logic::receipt::Proof;

/// Makes or verifies a proof.
pub fn run(command: &ProofCommand) -> Result<(), Failure> {
    match command {
        ProofCommand::Make(arguments) => make::run(arguments),
        ProofCommand::Verify(arguments) => verify(arguments),
    }
}

fn verify(arguments: &Verify) -> Result<(), Failure> {
    let trusted = arguments.trust.chain()?;
    let content = file::read(&arguments.file)?;
    match Proof::from_file(&content).and_then(|proof| proof.verify(&trusted, &arguments.allowed.allow)) {
        Ok(proved) => {
            let claim = Claim::of(proved.executions());
            let report = ProofReport::new(&proved, &claim);
            if arguments.json { output::print_json(&report) } else { report.print_with_data() }
        }
        Err(why) => {
            if arguments.json {
                output::print_json(&report::refusal(&why))?;
            }
            Err(allowed::refusal(&arguments.file, &why))
        }
    }
}
