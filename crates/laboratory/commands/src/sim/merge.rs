//! `synod sim merge`: merges the results of several machines into one.

use super::arguments::Merge;
use super::report::{self, Form};
use crate::failure::{Cause, Failure};
use crate::output;
use std::fs::File;
use std::io::Read;
use std::path::Path;
use synod_folders::text;
use synod_lab::Summary;
use synod_lab::coverage::Coverage;

/// Bytes of one result file, at most; a real one has some kilobytes.
const FILE_MAX: u64 = 16 << 20;
/// Missing shards that are listed individually.
const MISSING_SHOWN: usize = 10;

/// Merges the results, prints the report, and ends as a single run would have.
pub(super) fn run(arguments: &Merge) -> Result<(), Failure> {
    let mut sum: Option<Summary> = None;
    for path in &arguments.files {
        let summary = read(path)?;
        match &mut sum {
            None => sum = Some(summary),
            Some(sum) => sum.merge(&summary).map_err(|error| refused(path, error))?,
        }
    }
    let Some(sum) = sum else { return Err(Failure::new(Cause::Usage, "nothing to merge")) };
    if let Some(path) = &arguments.coverage {
        let coverage = Coverage::of(&text_of(path)?, &sum);
        if coverage.is_empty() {
            return Err(refused(path, "it has no table of faults with ids like L-01 in the first column"));
        }
        output::print(&coverage.to_string())?;
    }
    report::tell(&sum, Form::of(arguments.json, arguments.counts))?;
    super::verdict(&sum)?;
    check_whole(&sum)?;
    if arguments.complete { super::check_complete(&sum) } else { Ok(()) }
}

/// Fails if shards are missing, because they may have broken a rule.
fn check_whole(sum: &Summary) -> Result<(), Failure> {
    let of = sum.shard.of;
    let missing: Vec<String> = sum.shard.missing().take(MISSING_SHOWN).map(|part| format!("{part}/{of}")).collect();
    if missing.is_empty() {
        return Ok(());
    }
    let more = sum.shard.missing().count() - missing.len();
    let more = if more == 0 { String::new() } else { format!(" and {more} more") };
    let sentence = format!("not all shards are there, and nobody knows what happened in {}{more}", missing.join(", "));
    Err(Failure::new(Cause::Inconclusive, sentence))
}

fn read(path: &Path) -> Result<Summary, Failure> {
    serde_json::from_str(&text_of(path)?)
        .map_err(|error| refused(path, format_args!("not what `synod sim --json` writes: {error}")))
}

fn text_of(path: &Path) -> Result<String, Failure> {
    let mut bytes = Vec::new();
    let file = File::open(path).map_err(|error| refused(path, error))?;
    file.take(FILE_MAX + 1).read_to_end(&mut bytes).map_err(|error| refused(path, error))?;
    if bytes.len() as u64 > FILE_MAX {
        return Err(refused(path, format_args!("longer than the {FILE_MAX} bytes that a result has at most")));
    }
    text::decode(&bytes).map_err(|error| refused(path, error))
}

fn refused(path: &Path, why: impl std::fmt::Display) -> Failure {
    Failure::new(Cause::Usage, format_args!("{}: {why}", path.display()))
}
