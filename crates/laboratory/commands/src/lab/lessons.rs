//! `synod lab lessons`: the list of lessons, the list of attacks, and whether both are right.

use super::paint::Paint;
use super::progress::{STATES_MAX, search};
use super::verdict::check_verdict;
use crate::failure::Failure;
use crate::output::{self, columns, fitted, hanging};
use crate::sim;
use clap::Args;
use indicatif::MultiProgress;
use serde::Serialize;
use std::num::NonZero;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc;
use std::thread;
use synod_lessons::diagram::Ink;
use synod_lessons::{CHAPTERS, Lesson, PARTS, Part, Verdict, attacks, lesson, lessons, part};

/// List the lessons
///
/// Most are designs that look right and are not, and three show how PBFT works, with simulated replicas.
/// They build on each other: what repairs one is often what is wrong with the next.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  synod lab lessons
  synod lab lessons --attacks    # what comes of every known attack, and the run that shows it
  synod lab lessons --check")]
pub(super) struct Lessons {
    /// List every known attack instead, with its verdict on each protocol and the run or lesson that shows it
    #[arg(long, conflicts_with_all = ["check", "json"])]
    attacks: bool,
    /// Search every design and every repair, and compare the verdicts with those of the lessons; takes a minute or two
    #[arg(long)]
    check: bool,
    /// Report as JSON
    #[arg(long)]
    json: bool,
}

#[derive(Serialize)]
struct Line {
    id: &'static str,
    title: &'static str,
    expected: Verdict,
    /// What the search found, if it was asked for.
    #[serde(skip_serializing_if = "Option::is_none")]
    found: Option<Verdict>,
    #[serde(skip_serializing_if = "Option::is_none")]
    repaired: Option<Verdict>,
}

pub(super) fn run(arguments: &Lessons) -> Result<(), Failure> {
    if arguments.attacks {
        return output::print(&fitted(&attacks(), columns()));
    }
    if arguments.check {
        crate::unoptimised::mention();
        return check(arguments.json);
    }
    let line = |lesson: &Lesson| {
        let Lesson { id, title, design, .. } = *lesson;
        Line { id, title, expected: design.expected, found: None, repaired: None }
    };
    if arguments.json {
        let parts = PARTS.map(|Part { id, title, .. }| played(id, title, None));
        return output::print_json(&lessons().map(line).chain(parts).collect::<Vec<_>>());
    }
    let paint = Paint::of_output();
    let width = lessons().map(|lesson| lesson.id.len()).max().unwrap_or_default();
    let line = |id: &str, title: &str| {
        let name = format!("{id:width$}");
        hanging(&format!("  {name}  "), title, columns()).replacen(&name, &paint.text(Ink::Act, &name), 1)
    };
    let title = |id: &str| part(id).map(|it| it.title).or(lesson(id).ok().map(|it| it.title)).unwrap_or_default();
    let mut text = String::new();
    for (number, chapter) in (1..).zip(&*CHAPTERS) {
        let lines: String = chapter.units.iter().map(|unit| line(&unit.id, title(&unit.id))).collect();
        text += &format!("{number}. {}\n\n{lines}\n", chapter.title);
    }
    let program = output::program();
    let first = &CHAPTERS[0].units[0].id;
    output::print(&format!("{text}To see one: {program} lab lesson {first}\nWith pictures: {program} lab serve\n"))
}

/// A lesson with simulated replicas, in which nothing may go wrong.
fn played(id: &'static str, title: &'static str, found: Option<Verdict>) -> Line {
    Line { id, title, expected: Verdict::Safe, found, repaired: None }
}

/// Lets simulated replicas play all parts of the protocol.
fn check_parts(is_json: bool) -> Result<Vec<Line>, Failure> {
    let mut lines = Vec::new();
    for part in &PARTS {
        let (script, performance) = part.play();
        let is_safe = super::part::verdict(&script, &performance) == Some(synod_lab::Verdict::Safe);
        let found = if is_safe { Verdict::Safe } else { Verdict::Violated };
        if !is_json {
            output::print(&format!("{}: {found}", part.id))?;
        }
        lines.push(played(part.id, part.title, Some(found)));
    }
    Ok(lines)
}

/// Searches as many lessons at once as there are cores, and reports them in their order.
fn check(is_json: bool) -> Result<(), Failure> {
    let interrupted = sim::interruption("ending with what was found by now")?;
    let bars = MultiProgress::new();
    let look = |lesson: &Lesson| {
        let verdict = |design| search(design, STATES_MAX, &bars, &interrupted).verdict;
        (verdict(&lesson.design), lesson.repair.as_ref().map(|repair| verdict(&repair.design)))
    };
    let next = AtomicUsize::new(0);
    let threads = thread::available_parallelism().map_or(1, NonZero::get);
    let (tell, told): (Vec<_>, Vec<_>) = lessons().map(|_| mpsc::channel()).unzip();
    let work = || {
        while let Some((lesson, tell)) = lessons().zip(&tell).nth(next.fetch_add(1, Ordering::Relaxed)) {
            tell.send(look(lesson)).expect("all that is found is waited for");
        }
    };
    let mut lines = Vec::new();
    let parts = check_parts(is_json)?;
    let mut outcome = Ok(());
    for found in parts.iter().filter_map(|line| line.found) {
        outcome = outcome.and(check_verdict(found, Verdict::Safe));
    }
    thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(work);
        }
        for (lesson, told) in lessons().zip(&told) {
            let (found, repaired) = told.recv().expect("every lesson is looked at");
            if let (Some(found), Some(repair)) = (repaired, &lesson.repair) {
                outcome = outcome.clone().and(check_verdict(found, repair.design.expected));
            }
            let Lesson { id, title, design, .. } = *lesson;
            outcome = outcome.clone().and(check_verdict(found, design.expected));
            if !is_json {
                let repaired = repaired.map_or(String::new(), |verdict| format!(", repaired: {verdict}"));
                let printed = bars.suspend(|| output::print(&format!("{id}: {found}{repaired}")));
                // Nobody reads what the others would find.
                printed.inspect_err(|_| interrupted.store(true, Ordering::Relaxed))?;
            }
            lines.push(Line { id, title, expected: design.expected, found: Some(found), repaired });
        }
        Ok::<(), Failure>(())
    })?;
    lines.extend(parts);
    if is_json {
        output::print_json(&lines)?;
    } else {
        output::print(if outcome.is_ok() {
            "GOOD: all verdicts are as the lessons say"
        } else {
            "NOT AS THE LESSONS SAY"
        })?;
    }
    outcome
}
