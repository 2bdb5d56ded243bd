//! The option `--json` of the steps of a ceremony, a change or a vote.
//!
//! A step runs the same code with and without the option, so the option skips no check. The step's text for people
//! moves to standard error, and standard output gets one object: the step's report or its failure, with all warnings.

use crate::ceremony::text::say;
use crate::failure::Failure;
use crate::output::{self, Text};
use clap::Args;
use serde::Serialize;
use serde_json::{Value, json};
use std::cell::RefCell;
use std::fmt::Display;
use std::path::Path;

thread_local! {
    /// The warnings of the step, which runs on one thread. No loop that waits for the cluster adds to them.
    static WARNINGS: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
}

/// How a step reports what it has done.
#[derive(Args, Debug)]
pub(crate) struct Reporting {
    /// Report as JSON; any text for people goes to standard error
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Serialize)]
struct WithWarnings<T> {
    #[serde(flatten)]
    report: T,
    warnings: Vec<String>,
}

impl Reporting {
    /// Runs a step, and with `--json` prints the object that the step returns.
    pub(crate) fn run<T: Serialize>(&self, step: impl FnOnce() -> Result<T, Failure>) -> Result<(), Failure> {
        self.run_with_failure_report(|_| step())
    }

    /// Runs a step, and with `--json` prints its report. The step can add keys to the report of its failure.
    pub(crate) fn run_with_failure_report<T: Serialize>(
        &self,
        step: impl FnOnce(&mut Value) -> Result<T, Failure>,
    ) -> Result<(), Failure> {
        let mut report = json!({ "outcome": "failed" });
        if !self.json {
            return step(&mut report).map(drop);
        }
        let ended = output::on_standard_error(|| step(&mut report));
        let warnings = WARNINGS.take();
        match ended {
            Ok(report) => output::print_json(&WithWarnings { report, warnings }),
            Err(failure) => {
                report["code"] = json!(failure.cause().code());
                report["error"] = json!(failure.message());
                // The step's failure decides the exit code, even if standard output cannot be written.
                let _ = output::print_json(&WithWarnings { report, warnings });
                Err(failure)
            }
        }
    }
}

/// Prints a warning, and keeps it for the JSON.
pub(crate) fn warn(text: impl Display) -> Result<(), Failure> {
    note_warning(&text);
    say(text)
}

/// Keeps a warning for the JSON. The caller prints the warning.
pub(crate) fn note_warning(text: impl Display) {
    WARNINGS.with_borrow_mut(|warnings| warnings.push(text.to_string().trim_end().to_owned()));
}

/// A path for JSON, also if the path is not UTF-8.
pub(crate) fn path_json(path: &Path) -> Text<'_> {
    Text(path.as_os_str().as_encoded_bytes())
}
