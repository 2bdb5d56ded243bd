//! `synod sim explore`: goes through everything that can happen in a small cluster, and shows a shortest sequence of
//! steps to any violation.

mod arguments;
mod progress;
mod report;

pub(super) use arguments::Explore;

use crate::failure::{Cause, Failure};
use progress::Progress;
use std::ops::ControlFlow;
use std::sync::atomic::Ordering;
use synod_lab::summary::Verdict;

/// Explores until all states or the limit are reached, and prints the report.
pub(super) fn run(arguments: &Explore) -> Result<(), Failure> {
    let exploration = arguments.exploration()?;
    let interrupted = super::interruption("ending with what was explored so far")?;
    crate::unoptimised::mention();
    let mut progress = Progress::new(&exploration);
    let findings = exploration.run(|choice, so_far| {
        progress.hear(choice, so_far);
        if interrupted.load(Ordering::Relaxed) { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    });
    progress.clear();
    report::tell(&findings, arguments.is_json())?;
    match findings.verdict() {
        Verdict::AsExpected => Ok(()),
        Verdict::Violated => Err(Failure::told(Cause::Failed)),
        Verdict::Inconclusive => Err(Failure::told(Cause::Inconclusive)),
        Verdict::TesterFailed => Err(Failure::told(Cause::Internal)),
    }
}
