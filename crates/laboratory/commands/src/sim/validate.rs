//! `synod sim validate`: checks the traces of real replicas against the specification.

use crate::failure::{Cause, Failure};
use crate::output::{self, Layout, columns, fitted};
use bytes::Bytes;
use clap::Args;
use serde_json::json;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use synod_conformance::{Checked, check_files};
use synod_kernel::ReplicaId;

/// Bytes of all traces together, at most. They are held in memory.
const BYTES_MAX: u64 = 8 << 30;

/// Check the traces of real replicas against the specification
///
/// A replica writes a trace of each start into the folder that the variable SYNOD_TRACE names. Stop the replicas, and
/// put the traces of all correct replicas since their first start into one folder.
#[derive(Args, Debug)]
#[command(after_help = "\
Example:
  SYNOD_TRACE=traces synod start --dir cluster/replica-0
  synod sim validate traces

Exit codes:
  0   the specification allows all that the replicas have done
  1   the specification refuses a step
  64  the traces cannot be read, or some are missing")]
pub(super) struct Validate {
    /// The folder with the traces
    #[arg(value_name = "DIR")]
    folder: PathBuf,
    /// The replicas whose traces are not checked, because they lie or run twice, such as 2,5
    #[arg(long, value_name = "REPLICAS", value_delimiter = ',')]
    faulty: Vec<u16>,
    /// Print the result as JSON, with the number of steps of each action
    #[arg(long)]
    json: bool,
}

/// Checks the traces, and prints the result.
pub(super) fn run(Validate { folder, faulty, json }: &Validate) -> Result<(), Failure> {
    let faulty = faulty.iter().copied().map(ReplicaId::new).collect();
    let epochs = check_files(&read(folder)?, &faulty).map_err(|why| Failure::new(Cause::Usage, why.to_string()))?;
    if epochs.is_empty() {
        let sentence = format!("{} has no traces; a replica writes them if SYNOD_TRACE is set", folder.display());
        return Err(Failure::new(Cause::Usage, sentence));
    }
    if *json {
        let row = |Checked { epoch, files, steps, refusals, .. }: &Checked| {
            let epoch = epoch.get();
            json!({ "epoch": epoch, "files": files, "steps": steps, "refusals": refusals })
        };
        output::print_json(&json!({ "epochs": epochs.iter().map(row).collect::<Vec<_>>() }))?;
    } else {
        let text: String = epochs.iter().map(describe).collect();
        output::print(&fitted(&output::escaped(text.as_bytes(), Layout::Lines), columns()))?;
    }
    if epochs.iter().all(|epoch| epoch.refusals.is_empty()) { Ok(()) } else { Err(Failure::told(Cause::Failed)) }
}

fn describe(Checked { epoch, files, steps, refusals, ended }: &Checked) -> String {
    let steps: u64 = steps.values().sum();
    if refusals.is_empty() {
        return format!(
            "epoch {epoch}: the specification allows all {steps} steps in {files} traces of correct replicas\n"
        );
    }
    let head = format!(
        "epoch {epoch}: REFUSED after {steps} steps. The next step of each replica below is not allowed. One of them \
         has broken a rule, or a trace ends too early. The other steps may only wait for that replica.\n"
    );
    let ended = ended.iter().map(|id| format!("The traces of replica {id} end before this point."));
    refusals.iter().cloned().chain(ended).fold(head, |text, paragraph| text + "\n" + &paragraph + "\n")
}

/// The traces in a folder, by their names.
fn read(folder: &Path) -> Result<BTreeMap<String, Bytes>, Failure> {
    let refused =
        |path: &Path, why: String| Failure::new(Cause::Usage, format!("cannot read {}: {why}", path.display()));
    let mut files = BTreeMap::new();
    let mut bytes = 0;
    for entry in fs::read_dir(folder).map_err(|why| refused(folder, why.to_string()))? {
        let entry = entry.map_err(|why| refused(folder, why.to_string()))?;
        let path = entry.path();
        if path.extension().is_none_or(|extension| extension != "events") || !path.is_file() {
            continue;
        }
        bytes += fs::metadata(&path).map_or(0, |metadata| metadata.len());
        if bytes > BYTES_MAX {
            return Err(refused(folder, format!("its traces have more than {} GiB", BYTES_MAX >> 30)));
        }
        let contents = fs::read(&path).map_err(|why| refused(&path, why.to_string()))?;
        files.insert(entry.file_name().to_string_lossy().into_owned(), contents.into());
    }
    Ok(files)
}
