//! `synod lab run`: an attack on a protocol in the simulator, with the run that shows its effect and a verdict.

use super::paint::Paint;
use crate::classroom;
use crate::failure::Failure;
use crate::output::{self, Layout, columns, fitted};
use crate::sim::{arguments::membership, replay::opening, report::count, traces};
use crate::stderr::tell;
use clap::Args;
use indicatif::{ProgressBar, ProgressStyle};
use serde::Serialize;
use std::path::{Path, PathBuf};
use synod_kernel::Protocol;
use synod_lab::demonstration::Shown;
use synod_lab::{Demonstration, Detail, Verdict, protocol};
use synod_lessons::diagram::Ink;

/// The folder for traces of runs, which `synod sim replay` repeats.
const RUNS: &str = "synod-lab-runs";
const BAR: &str = "[{bar:20}] {pos}/{len} runs, {eta} left";
/// How many lines of a run are shown, from its beginning and from its end.
const LINES: (usize, usize) = (30, 12);

/// Attack a protocol in the simulator, and show the worst that comes of it
///
/// The replicas are those of `synod start`. First each replica in turn is the faulty one, and nothing else goes wrong.
/// If that violates no rule, messages are lost and replicas crash as well, in another way with each seed. The worst run
/// is shown, as short as possible.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  The leader of Paxos proposes two values, without and with a guard:
      synod lab run --attack two-values
      synod lab run --attack two-values --guard

  An acceptor hides its votes, among three and among five replicas:
      synod lab run --attack hide-votes --guard
      synod lab run --attack hide-votes --guard --replicas 5

  PBFT withstands that:
      synod lab run --protocol pbft --attack equivocate

`synod attacks` lists them all.

Exit codes:
  0   safe, or detected: the faulty replica was proved to be faulty
  1   stuck, or violated
  64  the command line makes no sense")]
pub(super) struct Run {
    /// The protocol
    #[arg(long, value_name = "NAME", default_value_t = Protocol::Paxos, value_parser = protocol::parse)]
    protocol: Protocol,
    /// The attack: one of `synod attacks`, SAFETY, LIVENESS or IGNORE_PREPARED
    #[arg(long, value_name = "NAME")]
    attack: String,
    /// Put a guard before each replica, if the protocol is Paxos
    #[arg(long, alias = "enable-middleware")]
    guard: bool,
    /// How many replicas [default: as few as tolerate a faulty one]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=100))]
    replicas: Option<u16>,
    /// The first seed with lost messages and crashes
    #[arg(long, value_name = "S", default_value_t = 0)]
    seed: u64,
    /// How many such seeds are tried
    #[arg(long, value_name = "N", default_value_t = 1000, value_parser = clap::value_parser!(u64).range(0..=1_000_000))]
    seeds: u64,
    /// Report as JSON
    #[arg(long)]
    json: bool,
}

#[derive(Serialize)]
struct ScriptReport<'a> {
    protocol: &'static str,
    replicas: u16,
    attack: &'static str,
    guard: bool,
    /// The faulty replicas.
    liars: Vec<u16>,
    verdict: Verdict,
    /// The replicas that are proved to be faulty.
    accused: Vec<u16>,
    /// The rule that is broken, if one is.
    rule: Option<String>,
    reason: String,
    /// How many runs were tried.
    runs: u64,
    story: &'a [String],
    /// The file for `synod sim replay`.
    trace: &'a Path,
}

pub(super) fn run(arguments: &Run) -> Result<(), Failure> {
    let Run { protocol, guard, .. } = *arguments;
    let protocol = if guard { classroom::guarded(protocol)? } else { protocol };
    let attack = classroom::attack(protocol, Some(&arguments.attack))?;
    let replicas = arguments.replicas.unwrap_or(protocol.usual_replicas());
    let demonstration = Demonstration { protocol, membership: membership(protocol, replicas, None)?, attack };
    let tolerated = demonstration.membership.tolerated();
    classroom::check_victims(protocol, tolerated, attack, format_args!("--replicas {replicas}"))?;
    let mut shown = search(&demonstration, arguments);
    let reason = reason(&shown);
    let path = PathBuf::from(RUNS).join(format!("{protocol}-{attack}-{replicas}.trace"));
    // The verdict stands at the end of the text, and at the beginning of the trace.
    let text = told(&demonstration, &shown, &path);
    shown.trace.notes = vec![format!("{}: {}", shown.verdict, reason.replace(char::is_control, " "))];
    traces::write(&path, &shown.trace)?;
    if arguments.json {
        let liars = shown.trace.setup.options.corrupt.iter().map(|id| id.get()).collect();
        output::print_json(&ScriptReport {
            protocol: protocol.name(),
            replicas,
            attack: attack.name(),
            guard: protocol == Protocol::GuardedPaxos,
            liars,
            verdict: shown.verdict,
            accused: shown.accused.iter().map(|id| id.get()).collect(),
            rule: shown.broken.as_ref().map(|(rule, _)| rule.to_string()),
            reason,
            runs: shown.runs,
            story: &shown.transcript,
            trace: &path,
        })?;
    } else {
        output::print(&text)?;
    }
    classroom::outcome(shown.verdict)
}

/// Looks for the worst run, with a progress bar.
fn search(demonstration: &Demonstration, arguments: &Run) -> Shown {
    let runs = u64::from(demonstration.membership.size()) + arguments.seeds;
    tell!("looking for the worst effect of `{}`, in {} runs at most", demonstration.attack, count(runs));
    let bar = ProgressBar::new(runs);
    bar.set_style(ProgressStyle::with_template(BAR).expect("the template is right").progress_chars("=> "));
    let shown = demonstration
        .show(arguments.seed..arguments.seed.saturating_add(arguments.seeds), |tried| bar.set_position(tried));
    bar.finish_and_clear();
    shown
}

/// The reason for the verdict.
fn reason(shown: &Shown) -> String {
    match (&shown.broken, shown.verdict) {
        (Some((rule, sentence)), _) => format!("{rule}: {sentence}"),
        (None, Verdict::Detected) => {
            format!("no rule was broken in {} runs, and the faulty replica is proved to be faulty", shown.runs)
        }
        (None, _) => format!("no rule was broken in {} runs", shown.runs),
    }
}

/// The run, the verdict, and what to do next.
fn told(demonstration: &Demonstration, shown: &Shown, path: &Path) -> String {
    let Demonstration { protocol, attack, .. } = *demonstration;
    let mut text = opening(&shown.trace, Detail::Summary);
    let (first, last) = LINES;
    let left_out = shown.transcript.len().saturating_sub(first + last);
    let head = if left_out > 0 { first } else { shown.transcript.len() };
    for line in &shown.transcript[..head] {
        text += &format!("{line}\n");
    }
    if left_out > 0 {
        text += &format!("... {left_out} more lines ...\n");
        for line in &shown.transcript[head + left_out..] {
            text += &format!("{line}\n");
        }
    }
    let text = output::escaped(text.as_bytes(), Layout::Lines);
    let mut text = fitted(&text, columns()) + "\n" + &verdict(shown);
    if shown.verdict >= Verdict::Stuck && attack.breaks(protocol) {
        let sentence =
            format!("{protocol} tolerates replicas that crash. One that lies is one too many, and here one does.");
        text += &fitted(&format!("  {sentence}\n"), columns());
    }
    let program = output::program();
    text += &format!("  to see it again: {program} sim replay {}\n", output::typed(path));
    if protocol == Protocol::Paxos && attack.breaks(protocol) {
        let replicas = demonstration.membership.size();
        let size =
            if replicas == protocol.usual_replicas() { String::new() } else { format!(" --replicas {replicas}") };
        text += &format!("  and with a guard: {program} lab run --attack {attack}{size} --guard\n");
    }
    text
}

/// The verdict, its reason, and the replicas that are proved to be faulty.
fn verdict(shown: &Shown) -> String {
    let word = shown.verdict.to_string();
    let mut text = match &shown.broken {
        // The message of a panic may contain anything.
        Some((rule, sentence)) => {
            format!("{word}: {rule} is broken: {}\n", output::escaped(sentence.as_bytes(), Layout::Cell))
        }
        None => format!("{word}: {}\n", reason(shown)),
    };
    if !shown.accused.is_empty() {
        let accused: Vec<String> = shown.accused.iter().map(|id| format!("r{id}")).collect();
        text += &format!("  proved to have lied: {}\n", accused.join(", "));
    }
    let ink = if shown.verdict < Verdict::Stuck { Ink::Say } else { Ink::Lie };
    fitted(&text, columns()).replacen(&word, &Paint::of_output().text(ink, &word), 1)
}
