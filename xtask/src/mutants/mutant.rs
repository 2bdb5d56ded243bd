//! A mutant as it is written down: what it weakens, what kills it, and its changes. `mutants/README.md` has the format.

use std::collections::BTreeMap;
use std::path::Path;
use std::{fmt, fs, io};

use toml::{Table, Value};

/// The simulator of the mutants that weaken a change of the cluster.
pub(super) const EPOCHS: &str = "epochs";
/// The simulator of the mutants that weaken the bound on waits.
pub(super) const SEARCH: &str = "search --protocol speculative-pbft";

/// The folders in `mutants/` whose code is simulated, each with the arguments of `synod sim` that do so.
const SIMULATORS: [(&str, &str); 8] = [
    ("pbft", "--protocol pbft"),
    ("speculative-pbft", "--protocol speculative-pbft"),
    ("linear-pbft", "--protocol linear-pbft"),
    ("byzantine-paxos", "--protocol byzantine-paxos"),
    ("paxos", "--protocol paxos"),
    ("etcd", "--protocol pbft --service etcd"),
    ("epochs", EPOCHS),
    ("stalls", SEARCH),
];

/// One weakened rule.
#[derive(Clone, Debug)]
pub(super) struct Mutant {
    /// The path of its file below `mutants/`, without `.toml`.
    pub(super) id: String,
    /// What is weakened, in one line.
    pub(super) weakens: String,
    pub(super) killer: Killer,
    /// At least one.
    pub(super) changes: Vec<Change>,
}

/// Some tokens in the body of a function, and the text that takes their place.
#[derive(Clone, Debug)]
pub(super) struct Change {
    /// A path from the root of the repository.
    pub(super) file: String,
    /// `name`, or `Type::name` for a function in an `impl` or a trait.
    pub(super) function: String,
    pub(super) replace: String,
    pub(super) with: String,
}

/// What passes with the unchanged sources and fails with the mutant.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Killer {
    Test { target: Target, name: String },
    Script { path: String, rule: String },
    Seed { simulator: &'static str, seed: u64, rule: String },
}

/// A program with tests.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Target {
    pub(super) package: String,
    /// The name of an integration test, or [`Target::LIB`].
    pub(super) name: String,
}

impl Target {
    /// The name of the target that has the unit tests of a library.
    pub(super) const LIB: &str = "lib";
}

/// Every mutant of the repository at `root`, by id.
pub(super) fn read_all(root: &Path) -> io::Result<BTreeMap<String, Mutant>> {
    let top = root.join("mutants");
    let mut all = BTreeMap::new();
    let mut folders = vec![top.clone()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder)? {
            let path = entry?.path();
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|extension| extension == "toml") {
                let id = path.strip_prefix(&top).map_err(io::Error::other)?.with_extension("");
                let id = id.to_string_lossy();
                let mutant = Mutant::parse(&id, &fs::read_to_string(&path)?).map_err(|why| fault_of(&id, &why))?;
                all.insert(mutant.id.clone(), mutant);
            }
        }
    }
    Ok(all)
}

/// An error that names the file of a mutant.
pub(super) fn fault_of(id: &str, why: &str) -> io::Error {
    io::Error::other(format!("mutants/{id}.toml: {why}"))
}

impl Mutant {
    /// Reads the text of its file. The error is a sentence.
    pub(super) fn parse(id: &str, text: &str) -> Result<Self, String> {
        let mut fields = Fields(text.parse::<Table>().map_err(|error| error.to_string())?);
        let weakens = fields.text("weakens")?;
        // The harm is for whoever reads the file.
        fields.0.remove("harm");
        let killer = Killer::parse(Fields::of(fields.take("killer")?)?, simulator_of(id))?;
        let changes = match fields.take("change")? {
            Value::Array(changes) if !changes.is_empty() => changes,
            _ => return Err("write each change below `[[change]]`".to_owned()),
        };
        let changes = changes.into_iter().map(Change::parse).collect::<Result<_, _>>()?;
        fields.finish(Self { id: id.to_owned(), weakens, killer, changes })
    }

    /// The arguments of `synod sim` that simulate the code that it weakens, if any do.
    pub(super) fn simulator(&self) -> Option<&'static str> {
        simulator_of(&self.id)
    }
}

fn simulator_of(id: &str) -> Option<&'static str> {
    SIMULATORS.into_iter().find(|(folder, _)| Path::new(id).starts_with(folder)).map(|(_, simulator)| simulator)
}

impl Change {
    fn parse(value: Value) -> Result<Self, String> {
        let mut fields = Fields::of(value)?;
        let change = Self {
            file: fields.text("file")?,
            function: fields.text("function")?,
            replace: fields.text("replace")?,
            with: fields.text("with")?,
        };
        fields.finish(change)
    }
}

impl Killer {
    fn parse(mut fields: Fields, simulator: Option<&'static str>) -> Result<Self, String> {
        let killer = if let Some(seed) = fields.0.remove("seed") {
            let seed = seed.as_integer().and_then(|seed| u64::try_from(seed).ok()).ok_or("`seed` is no seed")?;
            let simulator = simulator.ok_or("this folder has no simulator, so name a test instead of a seed")?;
            Self::Seed { simulator, seed, rule: fields.text("rule")? }
        } else if fields.0.contains_key("script") {
            Self::Script { path: fields.text("script")?, rule: fields.text("rule")? }
        } else {
            let name = fields.text("test")?;
            Self::Test { target: Target { package: fields.text("package")?, name: fields.text("target")? }, name }
        };
        fields.finish(killer)
    }
}

impl fmt::Display for Killer {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Test { target, name } => write!(formatter, "the test {name} of {}", target.package),
            Self::Script { path, rule } => write!(formatter, "the rule {rule} in the script {path}"),
            Self::Seed { simulator, seed, rule } => {
                write!(formatter, "the rule {rule} in seed {seed} of `synod sim {simulator}`")
            }
        }
    }
}

/// The keys of a table that have not been read yet. Deriving this with serde would lengthen the build of every task.
struct Fields(Table);

impl Fields {
    fn of(value: Value) -> Result<Self, String> {
        match value {
            Value::Table(table) => Ok(Self(table)),
            other => Err(format!("a table has to stand in place of this {}", other.type_str())),
        }
    }

    fn take(&mut self, key: &str) -> Result<Value, String> {
        self.0.remove(key).ok_or_else(|| format!("`{key}` is missing"))
    }

    fn text(&mut self, key: &str) -> Result<String, String> {
        self.take(key)?.as_str().map(str::to_owned).ok_or_else(|| format!("`{key}` has to be a string"))
    }

    /// Returns what was read, unless a key is left.
    fn finish<T>(self, read: T) -> Result<T, String> {
        self.0.keys().next().map_or(Ok(read), |key| Err(format!("`{key}` does not belong there")))
    }
}

#[cfg(test)]
mod tests;
