//! `cargo xtask mutants`: weakens one rule after the other, and looks whether our checks notice.
//!
//! Each file under `mutants/` names a change of the sources and what kills it. Building takes longer than killing, so
//! one copy of the sources holds all mutants, and a variable says which of them is active.

mod copy;
mod kill;
mod mutant;
mod search;
mod weave;

use std::collections::BTreeMap;
use std::num::NonZero;
use std::path::Path;
use std::{io, thread};

use clap::Args;

use copy::Woven;
use mutant::Mutant;
use weave::Loom;

/// What can be chosen.
#[derive(Clone, Debug, Args)]
pub(crate) struct Options {
    /// The mutants to try, or folders of them, with commas between; all by default.
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    only: Vec<String>,
    /// Only check that the mutants fit the sources, and list them with what each weakens and what kills it.
    #[arg(long, conflicts_with = "search")]
    list: bool,
    /// Leave the killers aside, and let the simulator find the mutants unaided. Not part of ci.
    #[arg(long)]
    search: bool,
    /// Processor time that the search may take for one mutant, in seconds.
    #[arg(long, value_name = "N", requires = "search", default_value_t = 600)]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=36_000))]
    seconds: u64,
    /// Search by these rules of the simulator alone, such as Specification.
    #[arg(long, value_name = "RULE", requires = "search", value_delimiter = ',')]
    rules: Vec<String>,
    /// How many killers or seeds run at once; one for each core by default.
    #[arg(long, value_name = "N")]
    jobs: Option<NonZero<usize>>,
}

impl Options {
    fn jobs(&self) -> NonZero<usize> {
        self.jobs.or_else(|| thread::available_parallelism().ok()).unwrap_or(NonZero::<usize>::MIN)
    }
}

/// Runs it on the repository at `root`. Returns whether every mutant was noticed, and nothing in the unchanged sources.
pub(crate) fn run(root: &Path, options: &Options) -> io::Result<bool> {
    let all = mutant::read_all(root)?;
    let chosen = choose(&all, &options.only)?;
    // All are woven, so that another choice needs no other build.
    let loom = Loom::of(root, all.values())?;
    if options.list {
        for mutant in chosen {
            println!("{}\n    {}\n    killed by {}", mutant.id, mutant.weakens, mutant.killer);
        }
        return Ok(true);
    }
    // The killers are short, so optimising them would take longer than it saves.
    let profile = if options.search { "test" } else { "dev" };
    let woven = Woven::new(root, &loom.woven(), profile)?;
    if options.search {
        search::run(root, &woven, &chosen, options)
    } else {
        kill::run(root, &woven, &chosen, options.jobs())
    }
}

fn choose<'a>(all: &'a BTreeMap<String, Mutant>, only: &[String]) -> io::Result<Vec<&'a Mutant>> {
    let names = |name: &String, id: &String| Path::new(id).starts_with(name);
    if let Some(name) = only.iter().find(|name| !all.keys().any(|id| names(name, id))) {
        return Err(unknown(name));
    }
    Ok(all.values().filter(|mutant| only.is_empty() || only.iter().any(|name| names(name, &mutant.id))).collect())
}

fn unknown(name: &str) -> io::Error {
    io::Error::other(format!("there is no mutant {name}; `cargo xtask mutants --list` lists them"))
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
    let all = mutant::read_all(root)?;
    let mutant = all.get(id).ok_or_else(|| unknown(id))?;
    let texts = Loom::of(root, [mutant])?.planted();
    eprintln!("building a synod with a mistake in it; the first time this takes as long as building synod did");
    copy::plant(root, &texts)?;
    println!("{id} is planted. Find out what is wrong:\n");
    match mutant.simulator() {
        Some(simulator @ (mutant::EPOCHS | mutant::SEARCH)) => println!("    target/planted/synod sim {simulator}\n"),
        Some(simulator) => println!("    target/planted/synod sim {simulator} --attack any --shrink\n"),
        None => println!("    target/planted/synod demo\n\nNo simulator finds it, so it takes a real cluster."),
    }
    println!("What it was stands in mutants/{id}.toml.");
    Ok(true)
}

#[cfg(test)]
mod tests;
