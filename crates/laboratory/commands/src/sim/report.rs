//! The report of a simulation, as text or as JSON.

use super::program;
use crate::failure::Failure;
use crate::lab::paint::Paint;
use crate::output::{self, columns, fitted};
use indicatif::HumanCount;
use synod_lab::summary::{Finding, Verdict};
use synod_lab::{NamedService, Summary, in_words};
use synod_lessons::diagram::Ink;

/// Failures that the text lists.
const FAILURES_SHOWN: usize = 10;

/// Converts simulated seconds per second to simulated years per hour.
const HOURS_A_YEAR: f64 = 24.0 * 365.25;

/// The format of the report.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Form {
    /// Text: what was run, what went wrong, and the verdict.
    Short,
    /// Text that also says how often each event has happened.
    Counted,
    /// JSON.
    Json,
}

impl Form {
    /// The format for these options.
    pub(super) fn of(json: bool, counts: bool) -> Self {
        match (json, counts) {
            (true, _) => Self::Json,
            (false, true) => Self::Counted,
            (false, false) => Self::Short,
        }
    }
}

/// Prints the report on standard output.
pub(super) fn tell(summary: &Summary, form: Form) -> Result<(), Failure> {
    if form == Form::Json {
        return output::print_json(summary);
    }
    let text = text(summary, &program(), form, columns());
    output::print(&emphasized(&text, &verdict(summary), summary.verdict()))
}

/// The text, with the first word of the verdict, which is its last paragraph, in colour.
pub(super) fn emphasized(text: &str, verdict: &str, kind: Verdict) -> String {
    let ink = match kind {
        Verdict::AsExpected => Ink::Say,
        Verdict::Inconclusive => Ink::Act,
        Verdict::Violated | Verdict::TesterFailed => Ink::Lie,
    };
    let word = verdict.split(':').next().unwrap_or_default();
    match text.rsplit_once(word) {
        Some((before, after)) => format!("{before}{}{after}", Paint::of_output().text(ink, word)),
        None => text.to_owned(),
    }
}

/// The report as text. The verdict comes last.
pub(super) fn text(summary: &Summary, program: &str, form: Form, columns: usize) -> String {
    let mut text = sums(summary);
    if form == Form::Counted {
        text += &speed(summary);
        text += &happened(summary);
    }
    text += &unseen(summary, form);
    if !summary.shard.is_whole() {
        let parts: Vec<String> = summary.shard.parts.iter().map(u64::to_string).collect();
        text += &format!("\nThis is only shard {} of {}.\n", parts.join(", "), summary.shard.of);
    }
    fitted(&text, columns) + &failures(summary, program, columns) + "\n" + &fitted(&verdict(summary), columns)
}

/// Lists expected events that never happened. A single run cannot have all of them, so it gets no such list.
fn unseen(summary: &Summary, form: Form) -> String {
    let never: Vec<String> = summary.never_happened().map(called).collect();
    if never.is_empty() || summary.seeds < 2 {
        return String::new();
    }
    if form == Form::Counted {
        return format!("\nWARNING: expected events that never happened in a run: {}\n", never.join(", "));
    }
    format!(
        "\n{} of {} expected events never happened in this test: --counts names them\n",
        never.len(),
        summary.sometimes.keys().filter(|name| !summary.never.contains(*name)).count()
    )
}

/// The printed name of a counted event; names of rules become words.
fn called(name: &str) -> String {
    name.strip_prefix("rule ").map_or_else(|| name.to_owned(), |rule| format!("rule `{}`", in_words(rule)))
}

/// How often each event happened and each rule of the protocol was applied. Those that never did are listed elsewhere.
fn happened(summary: &Summary) -> String {
    let mut events = String::new();
    let mut rules = String::new();
    for (name, &times) in summary.sometimes.iter().filter(|(_, times)| **times > 0) {
        let rule = name.strip_prefix("rule ").map(in_words);
        let (text, name) = rule.map_or((&mut events, name.clone()), |rule| (&mut rules, rule));
        *text += &format!("{:>16}  {name}\n", count(times));
    }
    let scope = if summary.seeds == 1 { "" } else { ", in all runs together" };
    let title =
        |title: &str, lines: &str| if lines.is_empty() { String::new() } else { format!("\n{title}{scope}:\n{lines}") };
    title("What happened", &events) + &title("Rules of the protocol that replicas applied", &rules)
}

fn sums(summary: &Summary) -> String {
    let subject = &summary.subject;
    let is_usual = subject.service == NamedService::DEFAULT.name;
    let service = if is_usual { String::new() } else { format!(" with {}", subject.service) };
    let larger = subject.larger.map(|larger| format!(" or {larger}")).unwrap_or_default();
    let mut text = format!(
        "{}{service}: {}{larger} replicas, {} may be faulty; attack {}, {} corrupted\n",
        subject.protocol, subject.replicas, subject.faults, subject.attack, subject.corrupt
    );
    if let Some(family) = &subject.family {
        text += &format!(
            "{} rounds, at most {} blocks: {} scenarios, {} up to symmetry (primaries of {} views told apart)\n",
            family.rounds,
            family.blocks,
            count(family.before_symmetry),
            count(family.scenarios),
            family.views
        );
    }
    let attacks: Vec<String> =
        summary.attacks.iter().map(|(name, seeds)| format!("{} {}", count(*seeds), attacked(name))).collect();
    text += &format!(
        "{} {} ({}) in {:.1} s, {} of them run twice; simulated {}, {} messages\n",
        count(summary.seeds),
        subject.units(),
        attacks.join(", "),
        summary.seconds,
        count(summary.repeated),
        time(summary.simulated_microseconds),
        count(summary.messages)
    );
    if !summary.lying_clients.is_empty() {
        let lies: Vec<String> =
            summary.lying_clients.iter().map(|(name, seeds)| format!("{} {name}", count(*seeds))).collect();
        text += &format!("clients lied, too, in some of them ({})\n", lies.join(", "));
    }
    text
}

/// Describes the attack.
fn attacked(name: &str) -> &str {
    if name == "none" { "without an attack" } else { name }
}

/// What was simulated per second of processor time.
#[expect(clippy::cast_precision_loss, reason = "rates are rounded anyway")]
fn speed(summary: &Summary) -> String {
    if summary.processor_seconds <= 0.0 {
        return String::new();
    }
    let rate = |amount: u64| amount as f64 / summary.processor_seconds;
    let simulated = rate(summary.simulated_microseconds) / 1e6;
    format!(
        "each second of processor time: {:.1} {}, {simulated:.0} simulated seconds, {:.0} messages delivered ({:.3} \
         simulated years an hour)\n",
        rate(summary.seeds),
        summary.subject.units(),
        rate(summary.delivered),
        simulated / HOURS_A_YEAR,
    )
}

fn failures(summary: &Summary, program: &str, columns: usize) -> String {
    let units = summary.subject.units();
    let mut text = String::new();
    if !summary.broken.is_empty() {
        text += "\nRules that were broken:\n";
        for (rule, seeds) in &summary.broken {
            text += &format!("{:>16}  {units} broke {rule}\n", count(*seeds));
        }
    }
    if !summary.failures.is_empty() {
        text += &format!("\nThe first {units} that broke one:\n");
    }
    for Finding { seed, rule, sentence, replay } in summary.failures.iter().take(FAILURES_SHOWN) {
        let replay = replay.replacen("synod", program, 1);
        text += &fitted(&format!("  {} {seed}: {rule}: {sentence}\n", summary.subject.unit()), columns);
        // A command to type stays on one line, however long it is.
        text += &format!("    to see it again: {replay}\n");
    }
    let more = summary.failures.len().saturating_sub(FAILURES_SHOWN);
    if more > 0 {
        text += &format!("  and {more} more; --json has them\n");
    }
    if !summary.failures.is_empty() {
        text += "Add --shrink to such a command to shorten the run and see what happened.\n";
    }
    text
}

fn verdict(summary: &Summary) -> String {
    let units = summary.subject.units();
    let seeds = count(summary.seeds);
    let violations = count(summary.violations);
    let sentence = match (summary.verdict(), summary.subject.beyond_f) {
        (Verdict::AsExpected, false) if !summary.shard.is_whole() => {
            format!("GOOD SO FAR: no rule was broken in {seeds} {units}, and other shards have the rest")
        }
        (Verdict::AsExpected, false) => format!("GOOD: no rule was broken in {seeds} {units}"),
        (Verdict::AsExpected, true) if summary.subject.is_guarded() => {
            format!(
                "AS EXPECTED: guards faced more liars than are tolerated; {violations} of {seeds} {units} broke a rule"
            )
        }
        (Verdict::AsExpected, true) => {
            format!("AS EXPECTED: with more liars than are tolerated, {violations} of {seeds} {units} broke a rule")
        }
        (Verdict::Violated, false) => format!("VIOLATED: {violations} of {seeds} {units} broke a rule"),
        (Verdict::Violated, true) => {
            format!("NOT AS EXPECTED: more replicas lied than are tolerated, and no rule was broken in {seeds} {units}")
        }
        (Verdict::Inconclusive, _) => format!("INCONCLUSIVE: ended after {seeds} {units}, in which no rule was broken"),
        (Verdict::TesterFailed, _) => "NO VERDICT: the simulator itself failed".to_owned(),
    };
    sentence + "\n"
}

/// A number with separators between groups of digits.
pub(crate) fn count(number: u64) -> String {
    HumanCount(number).to_string()
}

/// A virtual time in a suitable unit.
pub(super) fn time(microseconds: u64) -> String {
    let seconds = microseconds / 1_000_000;
    match seconds {
        0..600 => format!("{}.{} s", seconds, microseconds / 100_000 % 10),
        600..36_000 => format!("{} min", seconds / 60),
        36_000..864_000 => format!("{} h", seconds / 3600),
        _ => format!("{} days", seconds / 86_400),
    }
}

#[cfg(test)]
mod tests;
