//! `cargo xtask mutants`: weakens the protocols in one way after the other and looks whether the simulator notices.
//!
//! Each file under `mutants/` is a patch with a description. The default campaign has to find a violation in what comes
//! of it; a mutant that survives is a gap in the tester. One that only a script notices is reported as such.
//! As a control, the unchanged sources then have to pass each seed in which a mutant was noticed. Building takes longer
//! than most trials, so one program holds all mutants that only change function bodies, and `SYNOD_MUTANT` says which
//! of them is active.

mod bodies;
mod copy;
mod patch;
mod seeds;

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZero;
use std::path::Path;
use std::process::{Command, Stdio};
use std::{fs, io, thread};

use clap::Args;
use serde_json::{Value, json};

use bodies::Woven;
use patch::Patch;
use seeds::Seeds;

/// What can be chosen.
#[derive(Clone, Debug, Args)]
pub(crate) struct Options {
    /// The mutants to try, or folders of them, with commas between; all by default.
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    only: Vec<String>,
    /// Only list the mutants, with what each weakens.
    #[arg(long)]
    list: bool,
    /// Processor time that a mutant may survive before it counts as unnoticed, in seconds.
    #[arg(long, value_name = "N", default_value_t = 600, value_parser = clap::value_parser!(u64).range(1..=36_000))]
    seconds: u64,
    /// Go by these rules of the simulator alone, such as Specification.
    #[arg(long, value_name = "RULE", value_delimiter = ',')]
    rules: Vec<String>,
    /// How many seeds run at once; one for each core by default.
    #[arg(long, value_name = "N")]
    jobs: Option<NonZero<usize>>,
    /// Report as JSON on standard output.
    #[arg(long)]
    json: bool,
}

/// Runs it on the repository at `root`. Returns whether every mutant was noticed, and nothing
/// in the unchanged sources.
pub(crate) fn run(root: &Path, options: &Options) -> io::Result<bool> {
    let all = patch::read_all(root)?;
    let chosen = choose(&all, &options.only)?;
    if options.list {
        for patch in chosen {
            println!("{}\n    {}", patch.id, patch.title);
        }
        return Ok(true);
    }
    let woven = Woven::weave(root, all.values())?;
    eprintln!("building {} of {} mutants at once; this takes some minutes at first", woven.numbers.len(), all.len());
    for patch in all.values().filter(|patch| !woven.numbers.contains_key(&patch.id)) {
        eprintln!("{} needs a build of its own", patch.id);
    }
    // Another build replaces the program.
    let together = root.join("target/mutants/together");
    fs::copy(copy::build(root, &woven.texts(), HUNT)?, &together)?;
    let jobs = options.jobs.or_else(|| thread::available_parallelism().ok()).map_or(1, NonZero::get);
    let trial = |program: &Path, active: usize, subject: &str, bound: &[&str]| {
        let mut command = Command::new(program);
        command.env("SYNOD_MUTANT", active.to_string()).args(subject.split(' ')).args(["--jobs", &jobs.to_string()]);
        command.args(options.rules.iter().flat_map(|rule| ["--rules", rule]));
        let output = command.args(bound).stdin(Stdio::null()).stderr(Stdio::inherit()).output()?;
        let report: Value = serde_json::from_slice(&output.stdout)?;
        Ok::<Value, io::Error>(outcome(&report))
    };

    let try_seed = |program: &Path, active: usize, subject: &str, seed: u64| {
        trial(program, active, subject, &["--first", &seed.to_string(), "--seeds", "1"])
    };
    let mut rows = Vec::new();
    let mut known = Seeds::read(root)?;
    let mut controls: BTreeMap<&str, BTreeSet<u64>> = BTreeMap::new();
    for patch in chosen {
        let hunt = |program: &Path, active: usize| {
            // The scripts get their turn after any seed that breaks no rule.
            let needs_script = known.needs_script(&patch.id);
            let seed = known.of(&patch.id).or(needs_script.then_some(0));
            let again = seed.map(|seed| try_seed(program, active, patch.subject(), seed)).transpose()?;
            let again = again.filter(|row| row["noticed"] == true && (needs_script || !row["seed"].is_null()));
            again.map_or_else(
                || trial(program, active, patch.subject(), &["--seconds", &options.seconds.to_string()]),
                Ok,
            )
        };
        let mut row = match woven.numbers.get(&patch.id) {
            Some(&number) => hunt(&together, number)?,
            None => match copy::build(root, &patch.apply(root)?, HUNT) {
                Ok(program) => hunt(&program, 0)?,
                // The compiler noticed, which is no merit of the tester.
                Err(_) => json!({ "noticed": false, "builds": false }),
            },
        };
        if row["noticed"] == true && options.rules.is_empty() {
            known.note(root, &patch.id, row["seed"].as_u64())?;
        }
        controls.entry(patch.subject()).or_default().insert(row["seed"].as_u64().unwrap_or(0));
        row["id"] = json!(patch.id);
        row["weakening"] = json!(patch.title);
        eprintln!("{}", line(&row));
        rows.push((patch.subject(), row));
    }
    let mut sound = BTreeMap::new();
    for (subject, seeds) in controls {
        eprintln!("the unchanged sources with {subject}, in {} seeds", seeds.len());
        let mut trials = seeds.iter().map(|seed| try_seed(&together, 0, subject, *seed));
        let bad = trials.find(|trial| !trial.as_ref().is_ok_and(is_good)).transpose()?;
        sound.insert(subject, bad.unwrap_or_else(|| json!({ "noticed": false, "seeds": seeds.len() })));
    }
    let rows: Vec<Value> = rows.into_iter().map(|(subject, row)| beside(row, &sound[subject])).collect();
    tell(&rows, &sound, options.json);
    Ok(rows.iter().all(|row| row["noticed"] == true) && sound.values().all(is_good))
}

/// What runs the campaign.
const HUNT: &[&str] = &["--package", "synod-lab", "--example", "hunt"];

/// Characters of a line about a mutant; the rest is in the JSON.
const DESCRIPTION_MAX: usize = 200;

fn choose<'a>(all: &'a BTreeMap<String, Patch>, only: &[String]) -> io::Result<Vec<&'a Patch>> {
    if only.is_empty() {
        return Ok(all.values().collect());
    }
    let mut chosen = Vec::new();
    for name in only {
        let before = chosen.len();
        chosen.extend(all.values().filter(|patch| Path::new(&patch.id).starts_with(name)));
        if chosen.len() == before {
            return Err(io::Error::other(format!(
                "there is no mutant {name}; `cargo xtask mutants --list` lists them"
            )));
        }
    }
    Ok(chosen)
}

/// What came of a trial: whether a checker found a violation, in which seed, and after how much processor time. A
/// defect is a failure of the tester itself: a seed gave two runs, or too little happened to mean anything.
fn outcome(report: &Value) -> Value {
    let finding = ["failure", "defect"].into_iter().map(|kind| &report[kind]).find(|finding| !finding.is_null());
    let mut outcome = finding.cloned().unwrap_or_else(|| json!({}));
    outcome["noticed"] = json!(!report["failure"].is_null() || !report["script"].is_null());
    if let Some(script) = report["script"].as_str() {
        outcome["script"] = json!(true);
        outcome["sentence"] = json!(script);
    }
    outcome["seeds"] = report["seeds"].clone();
    outcome["seconds"] = report["cpu_seconds"].clone();
    outcome
}

fn is_good(sound: &Value) -> bool {
    sound["seed"].is_null() && sound["script"].is_null()
}

/// A mutant was not noticed if the unchanged sources fail in the same seed or an earlier one.
fn beside(mut row: Value, sound: &Value) -> Value {
    if row["noticed"] == true && sound["seed"].as_u64().is_some_and(|first| row["seed"].as_u64() >= Some(first)) {
        row["noticed"] = json!(false);
        row["sentence"] = json!("the unchanged sources fail in the same seeds");
    }
    row
}

/// One mutant, for people.
fn line(row: &Value) -> String {
    let text = |key: &str| row[key].as_str().unwrap_or_default().to_owned();
    let verdict = match row["noticed"] == true {
        true if row["script"] == true => "by script",
        true => "noticed",
        false => "UNNOTICED",
    };
    let after = format!("{:.1} s, seed {}", row["seconds"].as_f64().unwrap_or_default(), row["seed"]);
    let description = ["rule", "sentence"].map(text);
    let description: Vec<String> = description.into_iter().filter(|part| !part.is_empty()).collect();
    let description: String = description.join(": ").chars().take(DESCRIPTION_MAX).collect();
    format!("{verdict:<9} {after:<20} {}: {description}", text("id"))
}

fn tell(rows: &[Value], sound: &BTreeMap<&str, Value>, is_json: bool) {
    if is_json {
        println!("{}", json!({ "mutants": rows, "sound": sound }));
        return;
    }
    for row in rows {
        println!("{}", line(row));
    }
    for (subject, sound) in sound {
        println!("{}", control_line(subject, sound));
    }
    let count = |key: &str| rows.iter().filter(|row| row[key] == true).count();
    println!("{} of {} noticed, {} of them only by a script", count("noticed"), rows.len(), count("script"));
}

/// The result of a control run, for people.
fn control_line(subject: &str, sound: &Value) -> String {
    if is_good(sound) {
        return format!("the unchanged sources are good in the same {} seeds with {subject}", sound["seeds"]);
    }
    let place = sound["seed"].as_u64().map_or_else(|| "a script".to_owned(), |seed| format!("seed {seed}"));
    let sentence = sound["sentence"].as_str().unwrap_or_default();
    format!("the unchanged sources are BAD in {place} with {subject}: {sentence}")
}

/// What can be chosen of `cargo xtask plant`.
#[derive(Clone, Debug, Args)]
pub(crate) struct Plant {
    /// Which mistake, by its name: `cargo xtask mutants --list`.
    #[arg(default_value = "pbft/agreement/execute-when-prepared")]
    id: String,
}

/// Builds a synod with a mistake in it, for whoever wants to find one, and says how to go on.
pub(crate) fn plant(root: &Path, Plant { id }: &Plant) -> io::Result<bool> {
    let all = patch::read_all(root)?;
    let patch = choose(&all, std::slice::from_ref(id))?[0];
    let id = &patch.id;
    eprintln!("building a synod with a mistake in it; the first time this takes as long as building synod did");
    let program = copy::build(root, &patch.apply(root)?, &["--package", "synod"])?;
    fs::create_dir_all(root.join("target/planted"))?;
    fs::copy(program, root.join("target/planted/synod"))?;
    println!("{id} is planted. Find out what is wrong:\n");
    let options = match patch.subject() {
        patch::EPOCHS | patch::SEARCH => "",
        _ => " --attack any --shrink",
    };
    println!("    target/planted/synod sim {}{options}\n", patch.subject());
    println!("What it was stands in mutants/{id}.patch.");
    Ok(true)
}

#[cfg(test)]
mod tests;
