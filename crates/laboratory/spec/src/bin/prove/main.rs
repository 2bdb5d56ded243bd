//! Proves the specification with a solver, and shows that the proof is not empty. `cargo xtask prove` runs this.

mod example;
mod solver;

use clap::Parser;
use example::Search;
use solver::{Answer, Solver, in_parallel, narrowed};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Instant;
use std::{fs, io};
use synod_spec::smt::{self, Obligation};
use synod_spec::syntax::Action;
use synod_spec::{Specification, fragment};

/// The maximum number of failed obligations for which a counterexample is shown.
const EXAMPLES_MAX: usize = 3;

/// Proves the promises of the specification for every number of replicas.
#[derive(Debug, Parser)]
#[command(bin_name = "cargo xtask prove")]
struct Arguments {
    /// Show that every guard is needed: without it the proof fails.
    #[arg(long)]
    guards: bool,
    /// Show how the proof fails without this guard.
    #[arg(long, value_name = "ACTION.GUARD", conflicts_with = "guards")]
    without: Option<String>,
    /// The solver, which has to be in the PATH.
    #[arg(long, value_enum, default_value_t = Solver::Z3)]
    solver: Solver,
    /// The longest that the solver may work on one obligation in one go.
    #[arg(long, value_name = "N", default_value_t = 256, value_parser = clap::value_parser!(u32).range(1..=86_400))]
    seconds: u32,
    /// Only write each obligation to a file in this folder, for other solvers.
    #[arg(long, value_name = "DIR", conflicts_with_all = ["guards", "without"])]
    write: Option<PathBuf>,
    /// The folder with synod.ivy.
    #[arg(long, value_name = "DIR", default_value = "spec")]
    folder: PathBuf,
}

fn main() -> ExitCode {
    match Arguments::parse().run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(sentence) => {
            eprintln!("error: {sentence}");
            ExitCode::FAILURE
        }
    }
}

impl Arguments {
    fn run(&self) -> Result<(), String> {
        let file = |name: &str| fs::read_to_string(self.folder.join(format!("{name}.ivy"))).ok();
        file("synod").ok_or_else(|| format!("cannot read synod.ivy in the folder {}", self.folder.display()))?;
        let specification = Specification::read("synod", &file).map_err(|error| error.to_string())?;
        fragment::check(&specification)?;
        if let Some(folder) = &self.write {
            return write(&specification, folder)
                .map_err(|error| format!("cannot write {}: {error}", folder.display()));
        }
        let program = self.solver.program();
        let missing = |error| {
            format!(
                "nothing is proved, because {program} is not in the PATH or does not run:
  {error}"
            )
        };
        println!("{}", self.solver.version().map_err(missing)?);
        if let Some(guard) = &self.without {
            return self.show_without(&specification, guard);
        }
        if self.guards {
            return self.need_guards(&specification);
        }
        self.prove(&specification)?;
        self.prove_quorums()?;
        self.allow_actions(&specification)
    }

    fn ask(&self, assertions: &str) -> Answer {
        let assertions =
            if self.solver == Solver::Z3 { assertions.to_owned() } else { narrowed(assertions, self.seconds) };
        self.solver.ask(&format!("{assertions}(check-sat)\n"), self.seconds)
    }

    fn prove(&self, specification: &Specification) -> Result<(), String> {
        let obligations = smt::obligations(specification);
        let begun = Instant::now();
        let answers = in_parallel(&obligations, |obligation| {
            let begun = Instant::now();
            (self.ask(&obligation.assertions(specification)), begun.elapsed())
        });
        let mut failed = 0;
        for (&obligation, (answer, _)) in obligations.iter().zip(&answers) {
            let action = &obligation.action.name;
            let invariant = &obligation.invariant.label;
            match answer {
                Answer::Unsatisfiable(_) => continue,
                Answer::Unknown(why) => println!("UNKNOWN whether {action} keeps {invariant}\n  {}", why.trim_end()),
                Answer::Satisfiable(_) => println!("FAILED: {action} does not keep {invariant}"),
            }
            failed += 1;
            if failed <= EXAMPLES_MAX && self.solver == Solver::Z3 {
                let Obligation { action, invariant } = obligation;
                let search = Search { specification, solver: self.solver, action, broken: Some(invariant) };
                print!("{}", search.find().and_then(|sizes| search.describe(sizes, obligation)).unwrap_or_default());
            }
        }
        if failed > 0 {
            return Err(format!("{failed} of {} obligations are not proved", obligations.len()));
        }
        let invariants = specification.invariants.len();
        let actions = specification.actions.len();
        println!("proved: all {actions} actions keep all {invariants} invariants");
        println!("  {} obligations in {:.1?}", obligations.len(), begun.elapsed());
        if let Some((slowest, (_, time))) = obligations.iter().zip(&answers).max_by_key(|(_, (_, time))| time) {
            println!("  the slowest in {time:.1?}: {} keeps {}", slowest.action.name, slowest.invariant.label);
        }
        Ok(())
    }

    fn prove_quorums(&self) -> Result<(), String> {
        let script = fs::read_to_string(self.folder.join("quorums.smt2"));
        match self.solver.ask(&script.map_err(|error| format!("cannot read quorums.smt2: {error}"))?, self.seconds) {
            Answer::Unsatisfiable(_) => println!("proved: the axioms about quorums hold for every n >= 3f+1"),
            Answer::Satisfiable(_) | Answer::Unknown(_) => return Err("quorums.smt2 is not proved".to_owned()),
        }
        Ok(())
    }

    /// Checks that each action can happen, because contradictory axioms or guards would prove everything.
    fn allow_actions(&self, specification: &Specification) -> Result<(), String> {
        let impossible = in_parallel(&specification.actions, |action| {
            Search { specification, solver: self.solver, action, broken: None }
                .find()
                .is_none()
                .then(|| action.name.clone())
        });
        if let Some(name) = impossible.into_iter().flatten().next() {
            return Err(format!("no state is found in which {name} can happen"));
        }
        println!("possible: each action can happen in a state with all axioms and invariants");
        Ok(())
    }

    fn need_guards(&self, specification: &Specification) -> Result<(), String> {
        let guards = guards(specification);
        let needless = in_parallel(&guards, |(name, action, index)| {
            let broken =
                self.first_broken(specification, &without(action, *index), |_, _, it| it.invariant.label.clone());
            println!("{name:<46} {}", broken.as_deref().unwrap_or("NOT NEEDED"));
            broken.is_none()
        });
        match needless.into_iter().filter(|is_needless| *is_needless).count() {
            0 => println!("needed: without any one of the {} guards, the invariant beside it breaks", guards.len()),
            count => return Err(format!("no counterexample is found for {count} of {} guards", guards.len())),
        }
        Ok(())
    }

    fn show_without(&self, specification: &Specification, guard: &str) -> Result<(), String> {
        let Some((_, action, index)) = guards(specification).into_iter().find(|(name, ..)| name == guard) else {
            return Err(format!(
                "there is no guard {guard}; name an action and one of its labels,\n  as in commit.holds"
            ));
        };
        println!("Without {guard}: {}", action.guards[index].description());
        let text = self.first_broken(specification, &without(action, index), |search, sizes, obligation| {
            // The relations of the missing guard belong to the picture.
            search.describe(sizes, Obligation { action, ..obligation })
        });
        print!("{}", text.flatten().ok_or_else(|| format!("no counterexample is found without {guard}"))?);
        Ok(())
    }

    /// Finds an invariant that the weakened action breaks in a state with all invariants, and passes that to `found`.
    fn first_broken<'a, T>(
        &self,
        specification: &'a Specification,
        weakened: &'a Action,
        found: impl Fn(&Search<'a>, example::Sizes<'a>, Obligation<'_>) -> T,
    ) -> Option<T> {
        let obligations = smt::obligations(specification).into_iter().filter(|it| it.action.name == weakened.name);
        let is_in_doubt = |it: &Obligation<'_>| !self.solver.refutes_at_once(&it.assertions(specification));
        let in_doubt: Vec<_> =
            obligations.map(|it| Obligation { action: weakened, ..it }).filter(is_in_doubt).collect();
        (2..=example::SIZE_MAX).flat_map(|size| in_doubt.iter().map(move |it| (size, *it))).find_map(|(size, it)| {
            let search = Search { specification, solver: self.solver, action: weakened, broken: Some(it.invariant) };
            search.find_of_size(size).map(|sizes| found(&search, sizes, it))
        })
    }
}

fn write(specification: &Specification, folder: &Path) -> io::Result<()> {
    fs::create_dir_all(folder)?;
    for obligation in smt::obligations(specification) {
        let name = format!("{}.{}.smt2", obligation.action.name, obligation.invariant.label);
        fs::write(folder.join(name), obligation.assertions(specification) + "(check-sat)\n")?;
    }
    Ok(())
}

/// Every guard, as its full name, its action and its position there.
fn guards(specification: &Specification) -> Vec<(String, &Action, usize)> {
    let mut guards = Vec::new();
    for action in &specification.actions {
        let name = |index: usize| format!("{}.{}", action.name, action.guards[index].label);
        guards.extend((0..action.guards.len()).map(|index| (name(index), action, index)));
    }
    guards
}

fn without(action: &Action, guard: usize) -> Action {
    let mut weakened = action.clone();
    weakened.guards.remove(guard);
    weakened
}
