//! Runs steps, and says how long each has taken.
//!
//! Steps run in their order until one fails. From the first step outside the foreground on, each lane is such a
//! sequence, and the lanes run side by side. What the other lanes print is held back until the foreground has ended.

use std::io::{self, Write};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;
use std::{iter, thread};

use super::{Lane, Step};

/// What becomes of a step whose tool is missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Missing {
    /// It is left out, and said so.
    IsSkipped,
    /// It fails.
    Fails,
}

/// Prints what each step runs.
pub(crate) fn list(steps: &[Step], output: &mut dyn Write) -> io::Result<()> {
    for step in steps {
        for (name, line) in iter::once(step.name).chain(iter::repeat("")).zip(&step.lines) {
            writeln!(output, "{name:<11} {line}")?;
        }
        if let Some(reason) = step.missing() {
            writeln!(output, "{:<11} (skipped: {reason})", "")?;
        }
    }
    Ok(())
}

/// Runs the steps until one fails, then sums up. Returns whether none failed.
pub(crate) fn run(root: &Path, steps: &[Step], missing: Missing, output: &mut dyn Write) -> io::Result<bool> {
    let start = Instant::now();
    // Nobody should wait an hour to learn that a tool of the last step is missing.
    if missing == Missing::Fails {
        let lacking: Vec<_> = steps.iter().filter_map(|step| Some((step.name, step.missing()?))).collect();
        for (name, reason) in &lacking {
            writeln!(output, "{name} cannot be done here: {reason}")?;
        }
        if !lacking.is_empty() {
            return Ok(false);
        }
    }
    let (alone, rest) = steps.split_at(steps.iter().take_while(|step| step.lane == Lane::Foreground).count());
    let mut all = Sequence::new(root, missing);
    for step in alone {
        all.take(step, output)?;
    }
    let failure = all.failure.clone();
    let run_lane = |lane: Lane, output: &mut dyn Write| {
        let mut sequence = Sequence { failure: failure.clone(), ..Sequence::new(root, missing) };
        for step in rest.iter().filter(|step| step.lane == lane) {
            sequence.take(step, output)?;
        }
        io::Result::Ok(sequence)
    };
    let held_back = |lane: Lane| {
        let mut printed = Vec::new();
        run_lane(lane, &mut printed).map(|sequence| (sequence, printed))
    };
    thread::scope(|scope| {
        let others = [Lane::Beside, Lane::Background].map(|lane| scope.spawn(move || held_back(lane)));
        all.append(run_lane(Lane::Foreground, output)?);
        for other in others {
            let (sequence, printed) = other.join().expect("running steps does not panic")?;
            all.append(sequence);
            output.write_all(&printed)?;
        }
        io::Result::Ok(())
    })?;
    let seconds = start.elapsed().as_secs_f64();
    let verdict = match all.skipped.join(", ") {
        skipped if skipped.is_empty() => format!("passed in {seconds:.1} s"),
        skipped => format!("passed in {seconds:.1} s, but skipped {skipped}"),
    };
    writeln!(output, "{}{}", all.summary, all.failure.as_ref().unwrap_or(&verdict))?;
    Ok(all.failure.is_none())
}

/// Runs one step that was asked for by name, in the foreground. Returns whether it was done and passed.
pub(crate) fn run_one(root: &Path, step: &Step, output: &mut dyn Write) -> io::Result<bool> {
    if let Some(reason) = step.missing() {
        writeln!(output, "{}: cannot run: {reason}", step.name)?;
        return Ok(false);
    }
    let mut sequence = Sequence::new(root, Missing::IsSkipped);
    sequence.run(&Step { lane: Lane::Foreground, ..step.clone() }, output)?;
    Ok(sequence.failure.is_none())
}

/// Steps that run one after the other, and what has become of them so far.
struct Sequence<'a> {
    root: &'a Path,
    missing: Missing,
    /// A line for each step.
    summary: String,
    skipped: Vec<&'static str>,
    /// Why no further step runs.
    failure: Option<String>,
}

impl<'a> Sequence<'a> {
    fn new(root: &'a Path, missing: Missing) -> Self {
        Self { root, missing, summary: String::new(), skipped: Vec::new(), failure: None }
    }

    /// Adds the results of another lane. The first failure stays.
    fn append(&mut self, other: Self) {
        self.summary += &other.summary;
        self.skipped.extend(other.skipped);
        self.failure = self.failure.take().or(other.failure);
    }

    /// Runs the next step, unless one has failed or its tool is missing.
    fn take(&mut self, step: &Step, output: &mut dyn Write) -> io::Result<()> {
        let name = step.name;
        if self.failure.is_some() {
            self.summary += &format!("not run {name}\n");
            return Ok(());
        }
        // A strict run has looked for all tools before its first step.
        if self.missing == Missing::IsSkipped
            && let Some(reason) = step.missing()
        {
            self.summary += &format!("skipped {name:<11} {reason}\n");
            self.skipped.push(name);
            return Ok(());
        }
        self.run(step, output)
    }

    fn run(&mut self, step: &Step, output: &mut dyn Write) -> io::Result<()> {
        let name = step.name;
        let began = Instant::now();
        writeln!(output, "==> {name}")?;
        for line in &step.lines {
            writeln!(output, "$ {line}")?;
            output.flush()?;
            if !self.run_line(step, line, output)? {
                self.failure = Some(format!("{name} failed; to run it again: {line}"));
                break;
            }
        }
        let word = if self.failure.is_some() { "FAILED" } else { "ok" };
        let place = match step.lane {
            Lane::Foreground => "",
            Lane::Beside => ", beside the tests",
            Lane::Background => ", in the background",
        };
        let took = began.elapsed().as_secs_f64();
        self.summary += &format!("{word:<7} {name:<11} {took:7.1} s{place}\n");
        writeln!(output, "<== {name}: {word} after {took:.1} s\n")
    }

    /// Returns whether the line has succeeded. In the foreground it has our terminal.
    fn run_line(&self, step: &Step, line: &str, output: &mut dyn Write) -> io::Result<bool> {
        let strict = (self.missing == Missing::Fails).then_some(("SYNOD_STRICT", "1"));
        if step.lane == Lane::Foreground {
            return Ok(shell(line).current_dir(self.root).envs(strict).status()?.success());
        }
        let niceness = if step.lane == Lane::Background { 19 } else { 0 };
        let mut quiet = shell(&format!("exec nice -n {niceness} sh -c \"$0\" 2>&1"));
        let ended = quiet.arg(line).current_dir(self.root).envs(strict).output()?;
        output.write_all(&ended.stdout)?;
        Ok(ended.status.success())
    }
}

impl Step {
    /// Why it cannot be done on this machine, if it cannot.
    fn missing(&self) -> Option<&'static str> {
        self.needs.filter(|tool| !succeeds(tool.probe)).map(|tool| tool.missing)
    }
}

fn shell(line: &str) -> Command {
    let mut command = Command::new("sh");
    command.args(["-c", line]);
    command
}

/// Whether a probe succeeds, whatever it prints.
pub(super) fn succeeds(line: &str) -> bool {
    let status = shell(line).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).status();
    status.is_ok_and(|status| status.success())
}
