//! `synod lab quorums`: why n is at least 3f+1, computed and drawn for any n and f.

use super::paint::Paint;
use crate::failure::{Cause, Failure};
use crate::output::{self, columns, fitted};
use clap::Args;
use serde::Serialize;
use synod_lessons::diagram::Ink;

/// Replicas that fit into a line.
const DRAWN_MAX: u16 = 30;

/// Show which quorums are right, and why
///
/// A quorum is right if so many replicas always answer, and if any two quorums share a correct replica. Both is
/// possible from n = 3f+1 on.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  synod lab quorums --replicas 4 --faults 1
  synod lab quorums --replicas 5 --faults 1

Exit codes:
  0   there is a quorum that is right
  1   there is none: n is less than 3f+1
  64  the command line makes no sense")]
pub(super) struct Quorums {
    /// How many replicas
    #[arg(long = "replicas", value_name = "N", value_parser = clap::value_parser!(u16).range(1..=100))]
    n: u16,
    /// How many of them may be faulty
    #[arg(long = "faults", value_name = "F")]
    f: u16,
    /// Report as JSON
    #[arg(long)]
    json: bool,
}

/// Quorums of one size.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
struct Quorum {
    size: u16,
    /// How many replicas any two of them share, at least.
    shared: u16,
    /// How many of those are correct, at least.
    honest: u16,
    /// Whether so many always answer, even if f replicas send nothing.
    answers: bool,
}

impl Quorum {
    fn new(size: u16, n: u16, f: u16) -> Self {
        let shared = (2 * size).saturating_sub(n);
        Self { size, shared, honest: shared.saturating_sub(f), answers: size <= n - f }
    }

    fn is_right(self) -> bool {
        self.answers && self.honest > 0
    }
}

#[derive(Serialize)]
struct Told {
    n: u16,
    f: u16,
    quorums: Vec<Quorum>,
    /// The smallest that is right.
    smallest: Option<u16>,
}

pub(super) fn run(arguments: &Quorums) -> Result<(), Failure> {
    let Quorums { n, f, json } = *arguments;
    if f >= n {
        return Err(Failure::new(
            Cause::Usage,
            format!("--faults {f}: of {n} replicas, at least one has to be correct"),
        ));
    }
    let quorums: Vec<Quorum> = (1..=n).map(|size| Quorum::new(size, n, f)).collect();
    let right = quorums.iter().copied().find(|quorum| quorum.is_right());
    if json {
        output::print_json(&Told { n, f, quorums, smallest: right.map(|quorum| quorum.size) })?;
    } else {
        output::print(&text(n, f, &quorums, right, Paint::of_output()))?;
    }
    right.map(drop).ok_or(Failure::told(Cause::Failed))
}

fn text(n: u16, f: u16, quorums: &[Quorum], right: Option<Quorum>, paint: Paint) -> String {
    let mut text = format!("{n} replicas, of which {f} may be faulty\n\n");
    text += "  quorum   two share       correct   always answer\n";
    // Smaller ones share nobody.
    for quorum in quorums.iter().filter(|quorum| quorum.shared > 0 || 2 * quorum.size == n) {
        let Quorum { size, shared, honest, answers } = *quorum;
        let (ink, word) = match (honest > 0, answers) {
            (true, true) => (Ink::Say, "right"),
            (false, _) => (Ink::Lie, "two decisions are possible"),
            (true, false) => (Ink::Lie, "faulty replicas can stop everything"),
        };
        let answers = if answers { "yes" } else { "no" };
        let word = paint.text(ink, word);
        text += &format!("  {size:>6}   {shared:>9}   {honest:>11}   {answers:>13}   {word}\n");
    }
    // Where none is right, the largest that always answers shows why.
    let shown = right.unwrap_or_else(|| Quorum::new(n - f, n, f));
    text += &format!("\nTwo quorums of {} that share as few as possible:\n\n", shown.size);
    text += &drawn(n, f, shown, paint);
    text + "\n" + &fitted(&reason(n, f, shown, right.is_some()), columns())
}

/// Two quorums, one at each end of the row, and the faulty replicas where they do most harm.
fn drawn(n: u16, f: u16, quorum: Quorum, paint: Paint) -> String {
    if n > DRAWN_MAX {
        return format!("  (too many to draw: they share {} of {n})\n", quorum.shared);
    }
    let begins = n - quorum.size;
    let ends = quorum.size;
    let is_shared = |server: u16| (begins..ends).contains(&server);
    let lies = |server: u16| is_shared(server) && server - begins < f;
    let row = |name: &str, is_in: &dyn Fn(u16) -> bool| {
        let mark = |server| match (is_in(server), lies(server)) {
            (true, true) => paint.text(Ink::Lie, "  ✗"),
            (true, false) => paint.text(Ink::Say, "  ■"),
            (false, _) => paint.text(Ink::Faint, "  ·"),
        };
        format!("  {name:<12}{}\n", (0..n).map(mark).collect::<String>())
    };
    row("one", &|server| server < ends) + &row("the other", &|server| server >= begins) + &row("both", &is_shared)
}

fn reason(n: u16, f: u16, Quorum { size, shared, honest, .. }: Quorum, is_right: bool) -> String {
    let least = 3 * u32::from(f) + 1;
    if is_right && f == 0 {
        return format!(
            "They share 2*{size} - {n} = {shared}, and no replica is faulty: what one quorum decided, the other one \
             learns. And {size} always answer.\n"
        );
    }
    if is_right {
        return format!(
            "They share 2*{size} - {n} = {shared}. Even if {f} of those are faulty (✗), {honest} correct (■) will tell \
             the other quorum what this one decided. And {size} always answer, since no more than {f} of {n} are \
             faulty.\n"
        );
    }
    format!(
        "Only n - f = {size} always answer, and two quorums of {size} share {shared}: all of them may be faulty \
         (✗).\nA quorum q has to satisfy q <= n - f and 2q - n > f, which is possible from n = 3f+1 = {least} \
         on.\n"
    )
}

#[cfg(test)]
mod tests;
