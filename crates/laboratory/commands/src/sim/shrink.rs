//! `synod sim shrink`: shortens the trace of a failure.

use super::arguments::Shrink;
use super::{interruption, replay, report::count, traces};
use crate::failure::{Cause, Failure};
use crate::output;
use crate::stderr::tell;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use synod_lab::shrink::{Progress, shrink};
use synod_lab::{Detail, Next};
use synod_testkit::chooser::Fit;

/// How often a line is printed where there is no bar.
const LINE: Duration = Duration::from_secs(10);

/// Shortens the trace, writes the result, and shows its events.
pub(super) fn run(arguments: &Shrink) -> Result<(), Failure> {
    let interrupted = interruption("ending with the shortest run so far")?;
    tell(arguments, &interrupted)
}

/// Shortens the trace until `interrupted` is set at the latest, writes the result, and shows its events.
pub(super) fn tell(arguments: &Shrink, interrupted: &AtomicBool) -> Result<(), Failure> {
    let trace = traces::read(&arguments.file)?;
    let out = arguments.out.clone().unwrap_or_else(|| beside(arguments));
    let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::stderr());
    bar.set_style(ProgressStyle::with_template("{spinner} {msg}").expect("the template is right"));
    let begun = Instant::now();
    let mut told = Instant::now();
    let time = arguments.time();
    let watch = |progress: &Progress| {
        let Progress { attempts, events, choices } = *progress;
        let text = format!("{} attempts: {} events, {} choices", count(attempts), count(events), count(choices as u64));
        if !bar.is_hidden() {
            bar.set_message(text);
            bar.tick();
        } else if told.elapsed() >= LINE {
            told = Instant::now();
            tell!("{text}");
        }
        let is_over = interrupted.load(Ordering::Relaxed) || time.is_some_and(|time| begun.elapsed() >= time);
        if is_over { Next::Stop } else { Next::GoOn }
    };
    let shrunk = shrink(&trace, arguments.attempts, watch);
    bar.finish_and_clear();
    let mut shrunk =
        shrunk.map_err(|error| Failure::new(Cause::Usage, format_args!("{}: {error}", arguments.file.display())))?;
    let replay = shrunk.replay(Fit::Exact);
    shrunk.notes = traces::notes(&replay.report);
    traces::write(&out, &shrunk)?;
    tell!(
        "{} events and {} choices, of {} and {}\nthe trace is in {}",
        count(shrunk.events),
        count(shrunk.choices.len() as u64),
        count(trace.events),
        count(trace.choices.len() as u64),
        out.display()
    );
    output::print(&replay::describe(&shrunk, &replay, &out, Detail::Summary))?;
    match &replay.difference {
        None => Ok(()),
        Some(difference) => {
            Err(Failure::new(Cause::Internal, format_args!("the shortened run changes when replayed: {difference}")))
        }
    }
}

/// The default file for the result.
fn beside(arguments: &Shrink) -> PathBuf {
    arguments.file.with_extension("min.trace")
}
