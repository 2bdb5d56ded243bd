//! What a search found, in words and as an exit code.

use super::paint::Paint;
use crate::failure::{Cause, Failure};
use crate::output::{columns, fitted};
use crate::sim::report::count;
use synod_lessons::diagram::{self, Ink};
use synod_lessons::{Finding, Size, Verdict};

/// The counterexample, if there is one, and the verdict with its reason.
pub(super) fn told(found: &Finding, paint: Paint) -> String {
    let mut text = String::new();
    let columns = columns();
    if let Some(run) = &found.story {
        text += &diagram::lines(run, columns).iter().map(|line| paint.line(line)).collect::<String>();
        text += "\n";
    }
    let (ink, word) = match found.verdict {
        Verdict::Safe => (Ink::Say, "SAFE"),
        Verdict::Violated => (Ink::Lie, "VIOLATED"),
        Verdict::Stuck => (Ink::Lie, "STUCK"),
        Verdict::Open => (Ink::Act, "OPEN"),
    };
    text + &fitted(&format!("{word}: {}\n", reason(found)), columns).replacen(word, &paint.text(ink, word), 1)
}

fn reason(found: &Finding) -> String {
    let states = count(found.states as u64);
    match (&found.story, found.verdict) {
        (Some(run), _) => run.sentence.clone(),
        (None, Verdict::Open) => {
            format!("no counterexample has {} steps or fewer; there are more than {states} states", found.depth)
        }
        (None, _) => format!("all {states} states of this model were visited, and nothing is wrong in any of them"),
    }
}

/// What it means that nothing is wrong in a model, and what it does not mean.
pub(super) fn meaning(found: &Finding, Size { servers, liars, quorum }: Size) -> String {
    let model = if found.lying.is_empty() {
        "Nobody lies in this model, and no replica crashes; messages may be late. "
    } else {
        "Messages may be late in this model, and a faulty replica may also send nothing. "
    };
    let answering = servers - liars;
    let live = if quorum > answering {
        format!(
            "Safe is not live: if {liars} of {servers} replicas are faulty, only {answering} are sure to answer, and \
             whoever needs {quorum} answers may wait for ever. \
             `synod lab quorums --replicas {servers} --faults {liars}` compares quorums."
        )
    } else {
        format!("Quorums of {quorum} are available even if {liars} of {servers} replicas are faulty.")
    };
    model.to_owned() + &live
}

/// The exit code: whether the verdict is the expected one, or unknown.
pub(super) fn check_verdict(verdict: Verdict, expected: Verdict) -> Result<(), Failure> {
    match verdict {
        _ if verdict == expected => Ok(()),
        Verdict::Open => Err(Failure::told(Cause::Inconclusive)),
        Verdict::Safe | Verdict::Violated | Verdict::Stuck => Err(Failure::told(Cause::Failed)),
    }
}
