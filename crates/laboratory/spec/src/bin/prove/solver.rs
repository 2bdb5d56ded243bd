//! Runs a solver as a program of its own, once for each question.

use std::io::{self, Read, Write};
use std::num::NonZero;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

/// The time of each strategy at first, in seconds.
const FIRST_TURN: u32 = 4;

/// A solver in the `PATH`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Solver {
    Z3,
    Cvc5,
}

/// What a solver says about some assertions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    /// The assertions are unsatisfiable. The text is what the solver has printed after its verdict.
    Unsatisfiable(String),
    /// The assertions are satisfiable. The text is what the solver has printed after its verdict.
    Satisfiable(String),
    /// The solver has given up, or has complained. With all that it has printed.
    Unknown(String),
}

impl Solver {
    pub(crate) fn program(self) -> &'static str {
        match self {
            Self::Z3 => "z3",
            Self::Cvc5 => "cvc5",
        }
    }

    /// The first line of what the solver says about its version.
    pub(crate) fn version(self) -> io::Result<String> {
        let output = Command::new(self.program()).arg("--version").output()?;
        Ok(String::from_utf8_lossy(&output.stdout).lines().next().unwrap_or_default().to_owned())
    }

    /// Ways to search. Each finds some proofs in a second for which another needs minutes.
    fn strategies(self) -> &'static [&'static str] {
        match self {
            Self::Z3 => &["smt.random_seed=0", "smt.ematching=false", "smt.random_seed=1"],
            Self::Cvc5 => &["--mbqi --no-e-matching", "--finite-model-find", "--full-saturate-quant", "--mbqi"],
        }
    }

    /// Runs a script with one `check-sat`. The strategies take turns with ever more time, up to `seconds_max` seconds
    /// each.
    pub(crate) fn ask(self, script: &str, seconds_max: u32) -> Answer {
        let mut printed = String::new();
        let turns = std::iter::successors(Some(FIRST_TURN.min(seconds_max)), |&seconds| {
            (seconds < seconds_max).then(|| seconds.saturating_mul(4).min(seconds_max))
        });
        for (seconds, strategy) in turns.flat_map(|seconds| self.strategies().iter().map(move |it| (seconds, it))) {
            printed =
                self.run(script, strategy, seconds).unwrap_or_else(|error| format!("{}: {error}", self.program()));
            // A complaint about an assertion comes first, so it is never taken for an answer.
            match printed.split_once('\n').map(|(first, rest)| (first.trim_end(), rest)) {
                Some(("unsat", rest)) => return Answer::Unsatisfiable(rest.to_owned()),
                Some(("sat", rest)) => return Answer::Satisfiable(rest.to_owned()),
                Some(_) | None => {}
            }
        }
        Answer::Unknown(printed)
    }

    /// Whether the first strategy finds the assertions unsatisfiable within a second.
    pub(crate) fn refutes_at_once(self, assertions: &str) -> bool {
        let printed = self.run(&format!("{assertions}(check-sat)\n"), self.strategies()[0], 1);
        printed.is_ok_and(|printed| printed.starts_with("unsat"))
    }

    fn run(self, script: &str, strategy: &str, seconds: u32) -> io::Result<String> {
        let arguments = match self {
            Self::Z3 => format!("-smt2 -in -T:{seconds} {strategy}"),
            Self::Cvc5 => format!("--lang=smt2 --tlimit={seconds}000 --produce-models {strategy}"),
        };
        let mut command = Command::new(self.program());
        command.args(arguments.split(' ')).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut child = command.spawn()?;
        let mut printed = String::new();
        let (Some(mut input), Some(mut output)) = (child.stdin.take(), child.stdout.take()) else {
            return Err(io::Error::other("there are no pipes to it"));
        };
        let read = thread::scope(|scope| {
            // A solver that stops reading has printed why.
            scope.spawn(move || drop(input.write_all(script.as_bytes())));
            output.read_to_string(&mut printed)
        });
        child.wait().and(read).map(|_| printed)
    }
}

/// Leaves out the assertions that Z3 has not needed to find these unsatisfiable. That helps another solver, and lends
/// Z3 no trust: if some of the assertions are unsatisfiable, all of them are.
pub(crate) fn narrowed(assertions: &str, seconds: u32) -> String {
    let asserted = |line: &'_ str| Some(line.strip_prefix("(assert ")?.strip_suffix(')')?.to_owned());
    let named = assertions.lines().enumerate().map(|(index, line)| match asserted(line) {
        Some(formula) => format!("(assert (! {formula} :named line{index}))\n"),
        None => format!("{line}\n"),
    });
    let script =
        format!("(set-option :produce-unsat-cores true)\n{}(check-sat)\n(get-unsat-core)\n", named.collect::<String>());
    let Answer::Unsatisfiable(core) = Solver::Z3.ask(&script, seconds) else { return assertions.to_owned() };
    let is_needed = |index: usize| core.split([' ', '\n', '(', ')']).any(|name| name == format!("line{index}"));
    let kept = assertions.lines().enumerate().filter(|(index, line)| asserted(line).is_none() || is_needed(*index));
    kept.map(|(_, line)| format!("{line}\n")).collect()
}

/// Does some work for each item, on all processors. The results have the order of the items.
pub(crate) fn in_parallel<T: Sync, R: Send>(items: &[T], work: impl Fn(&T) -> R + Sync) -> Vec<R> {
    let next = AtomicUsize::new(0);
    let share = || {
        let taken = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
        taken.map_while(|index| Some((index, work(items.get(index)?)))).collect::<Vec<_>>()
    };
    let mut results: Vec<(usize, R)> = thread::scope(|scope| {
        let count = thread::available_parallelism().map_or(1, NonZero::get);
        let threads: Vec<_> = (0..count).map(|_| scope.spawn(share)).collect();
        threads.into_iter().flat_map(|thread| thread.join().expect("the work does not panic")).collect()
    });
    results.sort_by_key(|(index, _)| *index);
    results.into_iter().map(|(_, result)| result).collect()
}
