//! Runs the killer of each mutant twice: it has to fail with the mutant, and to pass with the unchanged sources.
//!
//! Nothing is searched for. Only a failed test or the named rule kills, and never a time-out, a crash, or a script with
//! another transcript.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read};
use std::num::NonZero;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Mutex, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;

use super::copy::{Program, Woven};
use super::mutant::{Killer, Mutant, Target};
use super::weave::{ACTIVE, REPORT_REACHED};

/// How long a killer may run. The slowest takes some seconds on an idle machine.
const TIME_MAX: Duration = Duration::from_secs(180);
/// The value of [`ACTIVE`] that names no mutant.
const UNCHANGED: &str = "";

/// Builds what the killers of these mutants need, and runs them. Returns whether all mutants were killed.
pub(super) fn run(root: &Path, woven: &Woven, mutants: &[&Mutant], jobs: NonZero<usize>) -> io::Result<bool> {
    let start = Instant::now();
    let mut victims: BTreeMap<&Killer, Vec<&str>> = BTreeMap::new();
    for mutant in mutants {
        victims.entry(&mutant.killer).or_default().push(&mutant.id);
    }
    let programs = Programs::build(root, woven, victims.keys().copied())?;
    let build_seconds = start.elapsed().as_secs();
    let left = Mutex::new(victims.iter());
    let next = || left.lock().expect("no thread has panicked").next();
    let work = || {
        let mut killed = 0;
        while let Some((killer, ids)) = next() {
            let began = Instant::now();
            let verdicts = judge(ids, |active| programs.run(killer, active))?;
            let seconds = began.elapsed().as_secs_f64();
            for (id, verdict) in ids.iter().zip(verdicts) {
                match verdict {
                    Ok(()) => {
                        killed += 1;
                        println!("killed   {seconds:5.1} s  {id}");
                    }
                    Err(why) => println!("NO KILL  {seconds:5.1} s  {id}\n    Its killer is {killer}.\n    {why}"),
                }
            }
        }
        io::Result::Ok(killed)
    };
    let killed: usize = thread::scope(|scope| {
        let workers: Vec<_> = (0..jobs.get()).map(|_| scope.spawn(work)).collect();
        workers.into_iter().map(|worker| worker.join().expect("no thread has panicked")).sum::<io::Result<_>>()
    })?;
    let seconds = start.elapsed().as_secs();
    println!("{killed} of {} killed in {seconds} s, of which the build took {build_seconds} s", mutants.len());
    Ok(killed == mutants.len())
}

/// How one run of a killer has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Ending {
    Passed,
    /// The test has failed, or the named rule is broken.
    Failed,
    /// Neither, for this reason.
    Void(String),
}

/// One run of a killer.
struct Run {
    ending: Ending,
    printed: String,
}

/// Says for each of the mutants that share a killer why it is not killed. `run` takes the value of [`ACTIVE`].
fn judge(ids: &[&str], run: impl Fn(&str) -> io::Result<Run>) -> io::Result<Vec<Result<(), String>>> {
    let control = run(UNCHANGED)?;
    let verdict = |id: &&str| {
        let unsound = |how: &str| format!("With the unchanged sources {how}:\n{}", control.printed);
        Ok(match &control.ending {
            Ending::Failed => Err(unsound("it fails")),
            Ending::Void(why) => Err(unsound(why)),
            Ending::Passed => match run(id)? {
                Run { ending: Ending::Failed, .. } => Ok(()),
                Run { ending: Ending::Void(why), printed } => Err(format!("With the mutant {why}:\n{printed}")),
                // Such reports would disturb a control that reads what the programs print.
                _ if run(REPORT_REACHED)?.printed.contains(&format!("{id:?}")) => {
                    Err("The mutant survives it.".to_owned())
                }
                _ => Err("The mutant survives it, because it never calls the changed function.".to_owned()),
            },
        })
    };
    ids.iter().map(verdict).collect()
}

/// The woven programs that some killers need.
struct Programs<'a> {
    root: &'a Path,
    tests: BTreeMap<Target, Program>,
    hunt: Option<PathBuf>,
}

impl<'a> Programs<'a> {
    fn build<'k>(root: &'a Path, woven: &Woven, killers: impl Iterator<Item = &'k Killer>) -> io::Result<Self> {
        let mut targets = BTreeSet::new();
        let mut needs_hunt = false;
        for killer in killers {
            match killer {
                Killer::Test { target, .. } => targets.extend([target]),
                Killer::Script { .. } | Killer::Seed { .. } => needs_hunt = true,
            }
        }
        let hunt = if needs_hunt { Some(woven.build_hunt()?) } else { None };
        Ok(Self { root, tests: woven.build_tests(&targets)?, hunt })
    }

    fn run(&self, killer: &Killer, active: &str) -> io::Result<Run> {
        let Some(printed) = output_within(self.command(killer)?, active, TIME_MAX)? else {
            let why = format!("it has not ended within {} s", TIME_MAX.as_secs());
            return Ok(Run { ending: Ending::Void(why), printed: String::new() });
        };
        let ending = match killer {
            Killer::Test { .. } => ending_of_test(&printed),
            Killer::Script { rule, .. } | Killer::Seed { rule, .. } => ending_of_hunt(&printed, rule),
        };
        Ok(Run { ending, printed })
    }

    fn command(&self, killer: &Killer) -> io::Result<Command> {
        let hunt = || Command::new(self.hunt.as_ref().expect("it was built for this killer"));
        let mut command;
        match killer {
            Killer::Test { target, name } => {
                let missing = || io::Error::other(format!("{} has no test target {}", target.package, target.name));
                let program = self.tests.get(target).ok_or_else(missing)?;
                command = Command::new(&program.path);
                command.args(["--exact", name, "--no-capture", "--color", "never"]);
                command.current_dir(&program.package).env("CARGO_MANIFEST_DIR", &program.package);
            }
            Killer::Script { path, .. } => {
                command = hunt();
                command.arg("--script").arg(self.root.join(path));
            }
            Killer::Seed { simulator, seed, .. } => {
                command = hunt();
                command.args(simulator.split(' ')).args(["--first", &seed.to_string(), "--seeds", "1"]);
            }
        }
        Ok(command)
    }
}

/// All that a woven program prints with this value of [`ACTIVE`], or nothing if it had to be ended.
fn output_within(mut command: Command, active: &str, limit: Duration) -> io::Result<Option<String>> {
    let (mut reader, writer) = io::pipe()?;
    command.env(ACTIVE, active).env("RUST_BACKTRACE", "0");
    let mut child = command.stdin(Stdio::null()).stdout(writer.try_clone()?).stderr(writer).spawn()?;
    // The command holds the pipe open.
    drop(command);
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || {
        let mut bytes = Vec::new();
        sender.send(reader.read_to_end(&mut bytes).map(|_| String::from_utf8_lossy(&bytes).into_owned()))
    });
    let printed = receiver.recv_timeout(limit).ok();
    child.kill()?;
    child.wait()?;
    printed.transpose()
}

/// Goes by the summary of the harness, because its exit status is a success also when it has found no test.
fn ending_of_test(printed: &str) -> Ending {
    match printed.lines().rev().find_map(|line| line.strip_prefix("test result: ")) {
        Some(summary) if summary.starts_with("ok. 1 passed; 0 failed;") => Ending::Passed,
        Some(summary) if summary.starts_with("FAILED. 0 passed; 1 failed;") => Ending::Failed,
        Some(_) => Ending::Void("no test has this full name, or it is ignored".to_owned()),
        None => Ending::Void("its program has crashed".to_owned()),
    }
}

fn ending_of_hunt(printed: &str, rule: &str) -> Ending {
    let Some(report) = printed.lines().last().and_then(|line| serde_json::from_str::<Value>(line).ok()) else {
        return Ending::Void("it cannot be played to its end".to_owned());
    };
    let broken = report["broken"].as_array().cloned().unwrap_or_else(|| vec![report["failure"]["rule"].clone()]);
    if broken.iter().any(|broken| broken == rule) {
        return Ending::Failed;
    }
    match broken.iter().find_map(Value::as_str) {
        Some(other) => Ending::Void(format!("it breaks the rule {other} instead")),
        None if report["defect"].is_null() => Ending::Passed,
        None => Ending::Void("the simulator has a defect".to_owned()),
    }
}

#[cfg(test)]
mod tests;
