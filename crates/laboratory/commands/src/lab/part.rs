//! `synod lab lesson` for a part of PBFT: simulated replicas play it, and the search breaks a design that lacks it.

use super::lesson::{exercise, introduction};
use super::paint::Paint;
use super::progress::{STATES_MAX, search};
use super::verdict::{check_verdict, told};
use crate::failure::{Cause, Failure};
use crate::output::{self, columns, fitted};
use crate::sim;
use indicatif::MultiProgress;
use serde::Serialize;
use synod_lab::Verdict;
use synod_lab::script::{Performance, Script};
use synod_lessons::{Finding, Part, Size};

#[derive(Serialize)]
struct Told {
    id: &'static str,
    title: &'static str,
    text: [&'static str; 2],
    servers: u8,
    liars: u8,
    quorum: u8,
    expected: Verdict,
    found: Played,
    /// What is left out of the design that is broken.
    without: &'static str,
    /// Its lesson.
    lesson: &'static str,
    broken: Finding,
}

#[derive(Serialize)]
struct Played {
    verdict: Option<Verdict>,
    script: &'static str,
    play: Vec<String>,
}

/// The verdict on what replicas did, if it is over.
pub(super) fn verdict(script: &Script, performance: &Performance) -> Option<Verdict> {
    let verdict = performance.ending.verdict()?;
    if script.difference(performance).is_some() { None } else { Some(verdict) }
}

pub(super) fn run(part: &'static Part, is_json: bool) -> Result<(), Failure> {
    let interrupted = sim::interruption("ending with what was found by now")?;
    let (script, performance) = part.play();
    let verdict = verdict(&script, &performance);
    let paint = Paint::of_output();
    if !is_json {
        let names = "Four simulated replicas, r0 to r3, of which one may be faulty, and a client, c0. In brackets are \
                     the rules of the protocol that were applied.\n\n";
        let play = fitted(&(names.to_owned() + &script.told(&performance)), columns());
        output::print(&(introduction(part.title, part.text, paint) + &play))?;
    }
    let lesson = part.broken();
    let broken = search(&lesson.design, STATES_MAX, &MultiProgress::new(), &interrupted);
    let of_broken = check_verdict(broken.verdict, lesson.design.expected);
    if is_json {
        let Size { servers, liars, quorum } = lesson.design.size;
        let Part { id, title, text, without, .. } = *part;
        let play = performance.lines().map(str::to_owned).collect();
        output::print_json(&Told {
            id,
            title,
            text,
            servers,
            liars,
            quorum,
            expected: Verdict::Safe,
            found: Played { verdict, script: part.script, play },
            without,
            lesson: lesson.id,
            broken,
        })?;
    } else {
        output::print(&rest(part, &broken, paint))?;
    }
    if verdict == Some(Verdict::Safe) { of_broken } else { Err(Failure::told(Cause::Failed)) }
}

/// What goes wrong without something of it, and what to do next.
fn rest(part: &Part, broken: &Finding, paint: Paint) -> String {
    let lesson = part.broken();
    let model = broken.model(lesson.design.size);
    let without = format!("Without {} (lesson `{}`): {model}.\n\n", part.without, lesson.id);
    let text = fitted(&without, columns()) + &told(broken, paint) + &exercise(part.question, part.command);
    text + &format!(
        "\nTo direct the replicas yourself, change this script:\n    crates/laboratory/lab/scripts/{}\n",
        part.script
    )
}
