//! Reads and writes trace files.

use crate::failure::{Cause, Failure};
use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use synod_folders::text;
use synod_lab::summary::Subject;
use synod_lab::trace::BYTES_MAX;
use synod_lab::{Attack, NamedService, Outcome, Protocol, Report, Rule, Series, Trace, Trial, Workload};

/// Failures of one simulation whose traces are kept. The others can be run again by their seeds.
const KEPT_MAX: u64 = 20;

/// The folder for the traces of failures.
pub(super) struct Folder {
    path: PathBuf,
    kept: AtomicU64,
}

impl Folder {
    /// The folder is created when the first trace is written.
    pub(super) fn new(path: &Path) -> Self {
        Self { path: path.to_owned(), kept: AtomicU64::new(0) }
    }

    /// Repeats a failed run to record its choices, and writes the trace. Returns its path, or `None` if enough traces
    /// are kept already.
    pub(super) fn keep(&self, series: &impl Series, trial: &Trial) -> Result<Option<PathBuf>, Failure> {
        let Some((rule, _)) = trial.broken() else { return Ok(None) };
        if self.kept.fetch_add(1, Ordering::Relaxed) >= KEPT_MAX {
            return Ok(None);
        }
        let seed = trial.seed();
        let mut trace = Trace::record(series.setup(seed), Some(rule), series.chooser(seed));
        trace.notes.extend(notes(&trial.report));
        let path = self.path.join(name(&series.summary().subject, trace.setup.protocol, trial, rule));
        write(&path, &trace)?;
        Ok(Some(path))
    }
}

/// The file name of a trace: the run, and all options that are not the defaults.
fn name(subject: &Subject, protocol: Protocol, trial: &Trial, rule: Rule) -> String {
    let Subject { replicas, faults, load, service, family, .. } = subject;
    let is_usual = *replicas == protocol.usual_replicas() && *faults == protocol.most_faults(*replicas);
    let parts = [
        Some(protocol.to_string()),
        (!is_usual).then(|| format!("n{replicas}f{faults}")),
        (*service != NamedService::DEFAULT.name).then(|| service.clone()),
        family.map(|family| format!("rounds{}", family.rounds)),
        Some(trial.attack.to_string()),
        (trial.clients != Attack::NONE).then(|| trial.clients.to_string()),
        (*load != Workload::Dense.to_string()).then(|| load.clone()),
    ];
    let parts: Vec<String> = parts.into_iter().flatten().collect();
    format!("{}-{rule}-{}.trace", parts.join("-"), trial.seed())
}

/// The notes about a failure at the head of its trace.
pub(super) fn notes(report: &Report) -> Vec<String> {
    let (outcome, sentence) = Outcome::of(report);
    let sentence = sentence.unwrap_or("as it should be").replace(char::is_control, " ");
    vec![format!("{outcome}: {sentence}")]
}

/// Writes a trace, and creates its folder if necessary.
pub(crate) fn write(path: &Path, trace: &Trace) -> Result<(), Failure> {
    let failed = |error| Failure::new(Cause::Disk, format_args!("cannot write {}: {error}", path.display()));
    if let Some(folder) = path.parent() {
        fs::create_dir_all(folder).map_err(failed)?;
    }
    crate::results::write(path, &trace.to_string(), |earlier| Trace::parse(earlier).is_ok())
}

/// Reads a trace.
pub(super) fn read(path: &Path) -> Result<Trace, Failure> {
    Trace::parse(&text(path, BYTES_MAX)?).map_err(|error| refused(path, &error))
}

/// Reads a text file in any encoding that editors use. If it is longer than `limit`, slightly more than `limit` bytes
/// are returned, so that the parser reports that the text is too long.
pub(super) fn text(path: &Path, limit: usize) -> Result<String, Failure> {
    let file = File::open(path).map_err(|error| refused(path, &error))?;
    let mut bytes = Vec::new();
    // UTF-16 takes two bytes for an ASCII character.
    let most = 2 * (limit as u64 + 2);
    file.take(most).read_to_end(&mut bytes).map_err(|error| refused(path, &error))?;
    text::decode(&bytes).map_err(|error| refused(path, &error))
}

/// The failure for a file that cannot be used.
pub(super) fn refused(path: &Path, why: &dyn std::fmt::Display) -> Failure {
    Failure::new(Cause::Usage, format_args!("{}: {why}", path.display()))
}

/// Describes an outcome.
pub(super) fn told(outcome: Outcome) -> String {
    match outcome {
        Outcome::Holds => "no rule was broken".to_owned(),
        Outcome::Breaks(rule) => format!("{rule} was broken"),
    }
}
