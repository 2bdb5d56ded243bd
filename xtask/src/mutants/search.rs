//! `cargo xtask mutants --search`: looks whether the simulator finds each mutant unaided, like a real bug.
//!
//! The default campaign has to break a rule; a mutant that it misses is a gap in the simulator. As a control, the
//! unchanged sources have to pass the same seed.

use std::collections::BTreeMap;
use std::num::NonZero;
use std::path::Path;
use std::process::{Command, Stdio};
use std::{fs, io};

use serde_json::Value;

use super::Options;
use super::copy::Woven;
use super::mutant::Mutant;
use super::weave::ACTIVE;

/// The seed in which each mutant was last found. It takes a second, and a search can take minutes. These seeds prove
/// nothing: a mutant that passes its seed is searched for as if it had none.
const COMMITTED: &str = "mutants/seeds.json";
/// The committed seeds together with those that runs have found since. It can be copied over the committed file.
const FOUND: &str = "target/mutants/seeds.json";

/// The processor time that the last seeds of a hunt may take. A round of the search for stalls can take minutes.
const SEED_SECONDS_MAX: u64 = 900;

/// Characters of the simulator's sentence that are shown.
const SENTENCE_MAX: usize = 200;

/// Searches for those of the mutants whose code is simulated. Returns whether all were found.
pub(super) fn run(root: &Path, woven: &Woven, mutants: &[&Mutant], options: &Options) -> io::Result<bool> {
    let simulated: Vec<_> = mutants.iter().filter_map(|mutant| Some((&mutant.id, mutant.simulator()?))).collect();
    if simulated.is_empty() {
        return Err(io::Error::other("no simulator of the search runs the code of these mutants; leave out --search"));
    }
    let program = woven.build_hunt()?;
    let mut seeds = read_seeds(root)?;
    let mut found = 0;
    for &(id, simulator) in &simulated {
        let hunt = |active: &str, bound: Bound| {
            let mut command = within_processor_time(&program, bound.seconds_max());
            command.env(ACTIVE, active).args(simulator.split(' ')).args(bound.arguments());
            command.args(options.rules.iter().flat_map(|rule| ["--rules", rule]));
            let output = command.stdin(Stdio::null()).stderr(Stdio::inherit()).output()?;
            // A mutant that crashes the simulator is not found, and the search goes on with the next.
            Ok(serde_json::from_slice(&output.stdout).unwrap_or_default())
        };
        let whole = Bound::Search { seconds: options.seconds, jobs: options.jobs() };
        match search(id, seeds.get(id).copied(), whole, hunt)? {
            Ok(Finding { seed, line }) => {
                found += 1;
                println!("found      {id}: {line}");
                if options.rules.is_empty() {
                    // It is stored at once, so that an interrupted run loses nothing.
                    seeds.insert(id.clone(), seed);
                    fs::write(root.join(FOUND), serde_json::to_string_pretty(&seeds)? + "\n")?;
                }
            }
            Err(why) => println!("NOT FOUND  {id}: {why}"),
        }
    }
    println!("{found} of {} found", simulated.len());
    Ok(found == simulated.len())
}

/// The program looks at its time only between seeds, and a mutant can keep a seed from ending.
fn within_processor_time(program: &Path, seconds: u64) -> Command {
    let mut command = Command::new("sh");
    command.args(["-c", &format!("ulimit -c 0; ulimit -t {seconds}; exec \"$0\" \"$@\"")]).arg(program);
    command
}

fn read_seeds(root: &Path) -> io::Result<BTreeMap<String, u64>> {
    let read =
        |name: &str| -> io::Result<BTreeMap<String, u64>> { Ok(serde_json::from_slice(&fs::read(root.join(name))?)?) };
    let mut seeds = read(COMMITTED).map_err(|error| io::Error::other(format!("{COMMITTED}: {error}")))?;
    // Seeds that were committed since the last run are the newer ones.
    let written = |name: &str| fs::metadata(root.join(name)).and_then(|file| file.modified()).ok();
    if written(FOUND) > written(COMMITTED) {
        seeds.extend(read(FOUND).unwrap_or_default());
    }
    Ok(seeds)
}

/// Which seeds a hunt runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Bound {
    Seed(u64),
    /// All from the first on, for this much processor time.
    Search {
        seconds: u64,
        jobs: NonZero<usize>,
    },
}

impl Bound {
    /// The processor time after which the hunt is ended.
    fn seconds_max(self) -> u64 {
        match self {
            Self::Seed(_) => SEED_SECONDS_MAX,
            Self::Search { seconds, .. } => seconds + SEED_SECONDS_MAX,
        }
    }

    fn arguments(self) -> [String; 2] {
        match self {
            Self::Seed(seed) => [format!("--first={seed}"), "--seeds=1".to_owned()],
            Self::Search { seconds, jobs } => [format!("--seconds={seconds}"), format!("--jobs={jobs}")],
        }
    }
}

/// A seed that breaks a rule with the mutant only.
#[derive(Debug)]
struct Finding {
    seed: u64,
    /// For people.
    line: String,
}

/// Tries the known seed and then the whole search. `hunt` takes the id of the active mutant, and returns the report.
fn search(
    id: &str,
    known: Option<u64>,
    whole: Bound,
    hunt: impl Fn(&str, Bound) -> io::Result<Value>,
) -> io::Result<Result<Finding, String>> {
    let again = known.map(|seed| hunt(id, Bound::Seed(seed))).transpose()?;
    let report = match again {
        Some(report) if !report["failure"].is_null() => report,
        Some(_) | None => hunt(id, whole)?,
    };
    let Some(seconds) = report["cpu_seconds"].as_f64() else {
        return Ok(Err("the simulator has crashed, or a seed has not ended".to_owned()));
    };
    let Some(seed) = report["failure"]["seed"].as_u64() else {
        return Ok(Err(format!("no rule is broken in {} seeds and {seconds:.0} s", report["seeds"])));
    };
    let control = hunt("", Bound::Seed(seed))?;
    // A defect is a failure of the simulator itself: a seed gave two runs, or too little happened to mean anything.
    if control.is_null() || !control["failure"].is_null() || !control["defect"].is_null() {
        return Ok(Err(format!("the unchanged sources are BAD in seed {seed}: {control}")));
    }
    let text = |key: &str| report["failure"][key].as_str().unwrap_or_default();
    let sentence: String = text("sentence").chars().take(SENTENCE_MAX).collect();
    Ok(Ok(Finding { seed, line: format!("seed {seed} after {seconds:.1} s, {}: {sentence}", text("rule")) }))
}

#[cfg(test)]
mod tests;
