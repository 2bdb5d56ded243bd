//! Prints the findings of an exploration, as text or as JSON.

use crate::failure::Failure;
use crate::output::{self, Layout, columns, fitted};
use crate::sim::report::{count, emphasized};
use synod_lab::explore::{Bounds, Findings, Looked, Step, Violation};
use synod_lab::in_words;
use synod_lab::summary::Verdict;

/// Prints the findings on standard output.
pub(super) fn tell(findings: &Findings, is_json: bool) -> Result<(), Failure> {
    if is_json {
        return output::print_json(findings);
    }
    let text = fitted(&output::escaped(text(findings).as_bytes(), Layout::Lines), columns());
    output::print(&emphasized(&text, &verdict(findings), findings.verdict()))
}

/// The report as text.
pub(super) fn text(findings: &Findings) -> String {
    let Findings { protocol, replicas, faults, corrupt, .. } = findings;
    let mut text = format!("{protocol}: {replicas} replicas, {faults} may lie, {corrupt} do, in any way\n");
    text += &bounds(&findings.bounds);
    text += "\nExplored:\n";
    for looked in &findings.looked {
        text += &line(looked);
    }
    let left = findings.choices - findings.looked.len();
    if left > 0 {
        text += &format!("  and not {left} other choices of lying replicas\n");
    }
    text += &format!(
        "{} states and {} steps in {:.1} s\n",
        count(findings.states),
        count(findings.steps),
        findings.seconds
    );
    if let Some(violation) = &findings.violation {
        text += &counterexample(violation);
    }
    text + "\n" + &verdict(findings)
}

/// Describes which replicas lie.
pub(super) fn who(liars: &[u16]) -> String {
    let names: Vec<String> = liars.iter().map(|id| format!("r{id}")).collect();
    match names.len() {
        0 => "nobody lies".to_owned(),
        1 => format!("{} lies", names[0]),
        _ => format!("{} lie", names.join(" and ")),
    }
}

fn bounds(bounds: &Bounds) -> String {
    let Bounds { views, places, crashes, states } = bounds;
    let crashes = match crashes {
        0 => "no crash".to_owned(),
        1 => "at most 1 crash".to_owned(),
        _ => format!("at most {crashes} crashes"),
    };
    format!(
        "Bounds: {}, {}, {crashes}; at most {} for each choice of lying replicas\n",
        several((*views).into(), "view"),
        several((*places).into(), "sequence number"),
        several(*states as u64, "state")
    )
}

/// A number and its noun, in the plural if necessary.
fn several(number: u64, one: &str) -> String {
    if number == 1 { format!("1 {one}") } else { format!("{} {one}s", count(number)) }
}

fn line(looked: &Looked) -> String {
    let Looked { liars, like, states, depth, complete, .. } = looked;
    let like: Vec<String> = like.iter().map(|liars| who(liars)).collect();
    let like = if like.is_empty() { String::new() } else { format!(" (the same as if {})", like.join(", or ")) };
    let rest = if *complete { "complete" } else { "incomplete" };
    format!("  {}{like}: {} states, {} deep, {rest}\n", who(liars), count(*states), several(*depth as u64, "step"))
}

fn counterexample(violation: &Violation) -> String {
    let Violation { liars, sentence, steps } = violation;
    let mut text = format!(
        "\nA shortest way to break a rule, if {}. In brackets: the protocol's rules that were applied.\n",
        who(liars)
    );
    for (number, Step { replica, what, rules, said }) in steps.iter().enumerate() {
        let rules = if rules.is_empty() {
            String::new()
        } else {
            format!("   [{}]", rules.iter().map(|rule| in_words(rule)).collect::<Vec<_>>().join(", "))
        };
        text += &format!("{:>3}. r{replica} {what}{rules}\n", number + 1);
        for said in said {
            text += &format!("        and says {said}\n");
        }
    }
    text + "\n" + sentence + "\n"
}

fn verdict(findings: &Findings) -> String {
    let Findings { depth, corrupt, faults, .. } = findings;
    let steps = several(*depth as u64, "step");
    let sentence = match (findings.verdict(), findings.beyond_f) {
        (Verdict::AsExpected, false) => "GOOD: no rule is broken in any state within the bounds".to_owned(),
        (Verdict::AsExpected, true) => {
            format!("AS EXPECTED: {corrupt} replicas lie where {faults} may, and a rule is broken after {steps}")
        }
        (Verdict::Violated, false) => format!("VIOLATED: a rule is broken after {steps}"),
        (Verdict::Violated, true) => {
            "NOT AS EXPECTED: more replicas lie than may, and no rule is broken within the bounds".to_owned()
        }
        (Verdict::Inconclusive, _) if findings.interrupted => {
            format!("INCONCLUSIVE: interrupted; no rule is broken within {steps}, for the choices explored so far")
        }
        (Verdict::Inconclusive, _) => {
            format!("INCONCLUSIVE: no rule is broken within {steps}; then the limit on states (--states) was reached")
        }
        (Verdict::TesterFailed, _) => "NO VERDICT: the explorer itself failed".to_owned(),
    };
    sentence + "\n"
}
