//! `synod lab find`: the design of a lesson with other numbers of replicas and faults.

use super::paint::Paint;
use super::progress::search;
use super::verdict::{check_verdict, meaning, told};
use crate::failure::{Cause, Failure};
use crate::output::{self, columns, fitted};
use crate::sim;
use clap::Args;
use indicatif::MultiProgress;
use serde::Serialize;
use synod_lessons::{Experiment, Finding, SERVERS_MAX, Size, Verdict, lesson, part};

/// States if nobody says.
const STATES: u64 = 1_000_000;

/// Look for a counterexample to a design
///
/// All states of a model are visited, nearest first, until something is wrong, none is left, or their limit is reached.
/// So the counterexample is a shortest one.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  Is the design of a lesson right with more replicas?
      synod lab find --design shared-liars --replicas 6 --faults 2 --quorum 4

  And its repair?
      synod lab find --design shared-liars --repaired --replicas 7 --faults 2

Exit codes:
  0   all states were visited, and nothing is wrong
  1   safety can be violated, or progress become impossible
  2   inconclusive: the search reached the limit on states, or was interrupted
  64  the command line makes no sense")]
pub(super) struct Find {
    /// The design of this lesson: `synod lab lessons` lists them
    #[arg(long, value_name = "ID")]
    design: String,
    /// Search the repaired design instead
    #[arg(long)]
    repaired: bool,
    /// How many replicas [default: as in the lesson]
    #[arg(long = "replicas", value_name = "N")]
    #[arg(value_parser = clap::value_parser!(u8).range(2..=i64::from(SERVERS_MAX)))]
    n: Option<u8>,
    /// How many of them are faulty, unless the lesson says who is [default: as in the lesson]
    #[arg(long = "faults", value_name = "F")]
    f: Option<u8>,
    /// How large a quorum is [default: as in the lesson; with --replicas or --faults, the smallest of which any two
    /// share more than f replicas]
    #[arg(long, value_name = "Q")]
    quorum: Option<u8>,
    /// How many states are visited, at most
    #[arg(long, value_name = "N", default_value_t = STATES)]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=100_000_000))]
    states: u64,
    /// Report as JSON
    #[arg(long)]
    json: bool,
}

#[derive(Serialize)]
struct Found {
    design: &'static str,
    repaired: bool,
    servers: u8,
    liars: u8,
    quorum: u8,
    #[serde(flatten)]
    trial: Finding,
}

pub(super) fn run(arguments: &Find) -> Result<(), Failure> {
    let usage = |sentence: String| Failure::new(Cause::Usage, sentence);
    if let Some(part) = part(&arguments.design) {
        return Err(usage(format!(
            "--design {}: this lesson shows simulated replicas, and has no model to search; one that lacks a part of \
             it: --design {}",
            part.id,
            part.broken().id
        )));
    }
    let lesson = lesson(&arguments.design).map_err(|error| usage(format!("--design: {error}")))?;
    let (design, what) = match &lesson.repair {
        Some(repair) if arguments.repaired => (repair.design, repair.what),
        None if arguments.repaired => return Err(usage(format!("--repaired: nothing is wrong with {}", lesson.id))),
        _ => (lesson.design, lesson.title),
    };
    let size = resized(arguments, design.size).map_err(usage)?;
    let states = usize::try_from(arguments.states).map_err(|_| usage("--states: too many".to_owned()))?;
    let interrupted = sim::interruption("ending with what was found by now")?;
    let trial = search(&Experiment { size, ..design }, states, &MultiProgress::new(), &interrupted);
    let verdict = check_verdict(trial.verdict, Verdict::Safe);
    if arguments.json {
        let Size { servers, liars, quorum } = size;
        output::print_json(&Found { design: lesson.id, repaired: arguments.repaired, servers, liars, quorum, trial })?;
    } else {
        let head = fitted(&format!("{what}\n{}\n", trial.model(size)), columns());
        output::print(&format!("{head}\n{}", told(&trial, Paint::of_output())))?;
        if trial.verdict == Verdict::Safe {
            output::print(&fitted(&format!("\n{}\n", meaning(&trial, size)), columns()))?;
        }
    }
    verdict
}

/// The size that was asked for.
fn resized(arguments: &Find, lesson: Size) -> Result<Size, String> {
    let servers = arguments.n.unwrap_or(lesson.servers);
    let liars = arguments.f.unwrap_or(lesson.liars);
    if liars >= servers {
        return Err(format!("--faults {liars}: of {servers} replicas, at least one has to be correct"));
    }
    let is_lesson = (servers, liars) == (lesson.servers, lesson.liars);
    let size = if is_lesson { lesson } else { Size::new(servers, liars) };
    let quorum = arguments.quorum.unwrap_or(size.quorum.min(servers));
    if !(1..=servers).contains(&quorum) {
        return Err(format!("--quorum {quorum}: there are {servers} replicas"));
    }
    Ok(size.waiting_for(quorum))
}
