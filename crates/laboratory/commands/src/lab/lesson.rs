//! `synod lab lesson`: a design, what is wrong with it, and what repairs it.

use super::paint::Paint;
use super::progress::{STATES_MAX, search};
use super::verdict::{check_verdict, told};
use crate::failure::{Cause, Failure};
use crate::output::{self, columns, fitted};
use crate::sim;
use clap::Args;
use indicatif::MultiProgress;
use serde::Serialize;
use synod_lessons::diagram::Ink;
use synod_lessons::{Finding, Lesson, Size, Verdict, lesson, part};

/// Show one lesson
///
/// The search for the shortest counterexample runs while you wait. In the diagram time flows down; a dot marks the
/// participant that acts, and an arrow comes from each sender of the messages that it acts on. The parts of PBFT itself
/// are shown by simulated replicas.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  synod lab lesson normal-case
  synod lab lesson no-commit

Exit codes:
  0   the design and its repair are what the lesson says
  1   they are not
  64  there is no such lesson")]
pub(super) struct Show {
    /// Which one: `synod lab lessons` lists them
    #[arg(value_name = "ID")]
    id: String,
    /// Report as JSON
    #[arg(long)]
    json: bool,
}

#[derive(Serialize)]
struct Told {
    id: &'static str,
    title: &'static str,
    text: [&'static str; 2],
    servers: u8,
    liars: u8,
    quorum: u8,
    expected: Verdict,
    found: Finding,
    repair: Option<&'static str>,
    repaired: Option<Finding>,
}

pub(super) fn run(arguments: &Show) -> Result<(), Failure> {
    if let Some(part) = part(&arguments.id) {
        return super::part::run(part, arguments.json);
    }
    let lesson = lesson(&arguments.id).map_err(|error| Failure::new(Cause::Usage, error))?;
    let interrupted = sim::interruption("ending with what was found by now")?;
    let bars = MultiProgress::new();
    let found = search(&lesson.design, STATES_MAX, &bars, &interrupted);
    if !arguments.json {
        output::print(&design(lesson, &found, Paint::of_output()))?;
    }
    let repaired = lesson.repair.map(|repair| search(&repair.design, STATES_MAX, &bars, &interrupted));
    let verdict = check_verdict(found.verdict, lesson.design.expected);
    let of_repair = match (&repaired, &lesson.repair) {
        (Some(repaired), Some(repair)) => check_verdict(repaired.verdict, repair.design.expected),
        _ => Ok(()),
    };
    if arguments.json {
        let Lesson { id, title, text, design, repair, .. } = *lesson;
        let Size { servers, liars, quorum } = design.size;
        let expected = design.expected;
        let repair = repair.map(|repair| repair.what);
        output::print_json(&Told { id, title, text, servers, liars, quorum, expected, found, repair, repaired })?;
    } else {
        output::print(&rest(lesson, repaired.as_ref(), Paint::of_output()))?;
    }
    verdict.and(of_repair)
}

/// The title and the text of a lesson.
pub(super) fn introduction(title: &str, text: [&str; 2], paint: Paint) -> String {
    format!("{}\n\n{}", paint.text(Ink::Act, title), fitted(&format!("{}\n\n{}\n\n", text[0], text[1]), columns()))
}

/// A question, and the command that answers it.
pub(super) fn exercise(question: &str, command: &str) -> String {
    fitted(&format!("\nTry it: {question}\n"), columns()) + &format!("    {} lab {command}\n", output::program())
}

/// The design, and what is wrong with it.
fn design(lesson: &Lesson, found: &Finding, paint: Paint) -> String {
    let model = format!("{}. What the search found:\n\n", found.model(lesson.design.size));
    introduction(lesson.title, lesson.text, paint) + &fitted(&model, columns()) + &told(found, paint)
}

/// What repairs it, and what to do next.
fn rest(lesson: &Lesson, repaired: Option<&Finding>, paint: Paint) -> String {
    let mut text = String::new();
    if let (Some(repair), Some(found)) = (&lesson.repair, repaired) {
        let verdict = match found.verdict {
            Verdict::Safe => told(found, paint),
            Verdict::Violated | Verdict::Stuck | Verdict::Open => format!("{}\n", found.verdict),
        };
        let what = format!("\nRepaired: {}. {}:\n", repair.what, found.model(repair.design.size));
        text += &(fitted(&what, columns()) + &verdict);
    }
    text + &exercise(lesson.question, lesson.command)
}
