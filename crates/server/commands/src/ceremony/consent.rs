//! Has an operator agree to what a command has shown, before the command signs it or votes for it.
//!
//! The number of a proposal and the name of a file do not say what they stand for. So a command that takes one goes on
//! only if a further argument names the content, or if a person confirms it at a terminal.

use super::text::misuse;
use crate::failure::{Cause, Failure};
use crate::reporting::Reporting;
use crate::trust::parse_digest;
use clap::Args;
use std::fmt::Display;
use synod_kernel::Digest;
use synod_terminal::question::ask_on_terminal;

/// The option with which a script names what it agrees to.
#[derive(Args, Debug)]
pub(crate) struct Consent {
    /// Go on only if this is the digest of what the command shows, as --dry-run prints it. Without this option, the
    /// command asks at a terminal, and otherwise does nothing
    #[arg(long, value_parser = parse_digest)]
    digest: Option<Digest>,
}

impl Consent {
    /// Whether the command line has a digest, so that nobody is asked.
    pub(crate) fn is_given(&self) -> bool {
        self.digest.is_some()
    }

    /// Fails if the command line names another digest. `what` is the subject of the message.
    pub(crate) fn check(&self, shown: &Digest, what: impl Display) -> Result<(), Failure> {
        if self.digest.is_none_or(|given| given == *shown) {
            return Ok(());
        }
        let why = format_args!(
            "nothing was done, because {what} has another digest: it is not what was reviewed, or has changed since; \
             look at it with --dry-run and without --digest"
        );
        Err(Failure::new(Cause::Failed, why))
    }

    /// Goes on only if the command line names the digest that was shown, or if a person answers `question` with yes.
    pub(crate) fn require(
        &self,
        shown: &Digest,
        what: impl Display,
        reporting: &Reporting,
        question: &str,
    ) -> Result<(), Failure> {
        if self.is_given() {
            return self.check(shown, what);
        }
        confirm(question, reporting, format_args!("if you agree, add --digest {}", hex::encode(shown.0)))
    }
}

/// Goes on only if a person at a terminal answers `question` with yes. `remedy` says how a script can agree.
pub(crate) fn confirm(question: &str, reporting: &Reporting, remedy: impl Display) -> Result<(), Failure> {
    // Standard output is reserved for the JSON, whose reader is a program.
    let answer = if reporting.json { None } else { ask_on_terminal(question)? };
    match answer {
        Some(true) => Ok(()),
        Some(false) => Err(Failure::new(Cause::Failed, "nothing was done")),
        None => Err(misuse(format_args!("nothing was done, because nobody can be asked; {remedy}"))),
    }
}
