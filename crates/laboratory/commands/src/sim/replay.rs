//! `synod sim replay`: replays one run and shows its events.

use super::arguments::Replay;
use super::program;
use super::traces::{self, told};
use crate::failure::{Cause, Failure};
use crate::output::{self, Layout, columns, fitted};
use std::num::NonZero;
use std::path::Path;
use synod_lab::trace::{self, Difference, Outcome, Trace};
use synod_lab::{Detail, EVENTS, Options};
use synod_testkit::chooser::Fit;

/// Replays a trace, prints its events, and compares the outcome with the one recorded in the trace.
pub(super) fn run(arguments: &Replay) -> Result<(), Failure> {
    let trace = traces::read(&arguments.file)?;
    let fit = if arguments.near { Fit::Near } else { Fit::Exact };
    let replay = trace.replay_and_tell(fit, arguments.last.map_or(EVENTS, NonZero::get));
    let detail = if arguments.everything { Detail::Everything } else { Detail::Summary };
    output::print(&describe(&trace, &replay, &arguments.file, detail))?;
    if let Some(difference) = &replay.difference {
        return Err(diverged(&trace, difference, &arguments.file));
    }
    if replay.outcome == trace.expected { Ok(()) } else { Err(Failure::told(Cause::Failed)) }
}

/// The report: the cluster, the events, and the outcome.
pub(super) fn describe(trace: &Trace, replay: &trace::Replay, file: &Path, detail: Detail) -> String {
    let mut text = opening(trace, detail);
    let transcript = &replay.transcript;
    let left_out = transcript.events - transcript.lines.len() as u64;
    if left_out > 0 {
        text += &format!("... {left_out} events before these ...\n");
    }
    for line in if detail == Detail::Everything { &transcript.lines } else { &transcript.play } {
        text += line;
        text.push('\n');
    }
    let mut text = fitted(&text, columns());
    // If the run differs from the trace, its outcome says nothing about the trace.
    if replay.difference.is_none() {
        let (outcome, _) = Outcome::of(&replay.report);
        let comparison = if outcome == trace.expected {
            "as expected".to_owned()
        } else {
            format!("NOT AS EXPECTED: in this trace {}", told(trace.expected))
        };
        let program = program();
        let file = output::typed(file);
        text += &fitted(&format!("\n{}, {comparison}\n", told(outcome)), columns());
        text += &format!("to see it again: {program} sim replay {file}\n");
    }
    // A panic message may contain any characters.
    output::escaped(text.as_bytes(), Layout::Lines)
}

/// Describes the cluster, and explains the columns.
pub(crate) fn opening(trace: &Trace, detail: Detail) -> String {
    let setup = &trace.setup;
    let membership = setup.options.membership;
    let mut text = String::new();
    for note in &trace.notes {
        text += &format!("{note}\n");
    }
    text += &format!(
        "{}: replicas r0 to r{}, of which {} may be faulty; clients from c0 on: {}; seed {}.\n",
        setup.protocol,
        membership.size() - 1,
        membership.tolerated(),
        setup.options.load.clients,
        setup.options.seed,
    );
    let agents = setup.subject().agents().len();
    let clients = setup.options.load.clients;
    if agents > 0 {
        let last = clients + agents - 1;
        text += &format!("c{clients} to c{last} are the clocks of the replicas, and watches.\n");
    }
    if let Some(description) = setup.attack.description() {
        let liars: Vec<String> = setup.options.corrupt.iter().map(|id| format!("r{id}")).collect();
        text += &format!("The attacker owns {}. {}: {}\n", liars.join(" and "), description.name, description.tells);
    }
    if let Some(description) = setup.clients.description() {
        let first = clients + agents;
        let liars: Vec<String> = (first..first + setup.options.load.liars).map(|client| format!("c{client}")).collect();
        text += &format!("These clients lie: {}. {}: {}\n", liars.join(" and "), description.name, description.tells);
    }
    if !setup.options.frail.is_empty() {
        let frail: Vec<String> = setup.options.frail.iter().map(|id| format!("r{id}")).collect();
        text += &format!(
            "{} of {} may be damaged, which counts as lying.\n",
            frail_part(&setup.options),
            frail.join(" and ")
        );
    }
    text += match detail {
        Detail::Everything => "Times are milliseconds; ",
        Detail::Summary | Detail::Nothing => "Replicas that do the same at the same time share a line; ",
    };
    text + "-- marks the simulated world. In brackets: the protocol's rules that were applied.\n\n"
}

/// Which part of a replica is subject to damage. Such a replica counts as faulty.
fn frail_part(options: &Options) -> &'static str {
    match (options.faults.damage > 0, options.faults.flip_every > 0) {
        (true, true) => "The disk and the memory",
        (false, true) => "The memory",
        _ => "The disk",
    }
}

fn diverged(trace: &Trace, difference: &Difference, file: &Path) -> Failure {
    let made_by = &trace.made_by;
    let ours = env!("CARGO_PKG_VERSION");
    Failure::new(
        Cause::Internal,
        format_args!(
            "this is not the run of the trace: {difference}\nThe trace was made by synod {made_by}, and this is \
             {ours}; the code may have changed since. `{} sim replay --near {}` replays it as closely as possible.",
            program(),
            output::typed(file)
        ),
    )
}
