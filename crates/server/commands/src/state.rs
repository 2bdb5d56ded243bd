//! `synod state diff`: finds out where two states differ.

pub(crate) mod differences;

use crate::ceremony::folders::Role;
use crate::ceremony::text::{say, unusable};
use crate::failure::{Cause, Failure};
use crate::files::scratch::with_empty_map;
use crate::files::{input, is_standard};
use crate::output;
use crate::progress::during;
use crate::snapshot;
use clap::{Args, Subcommand};
use differences::{Differences, USUAL_LIMIT};
use serde_json::json;
use std::path::{Path, PathBuf};
use synod_folders::ReplicaFolder;
use synod_kernel::Seq;
use synod_kernel::descriptor::ServiceName;
use synod_node::StoredStates;
use synod_state::map::{MerkleMap, Snapshot};
use synod_stores::name::Store;

/// Compare the states in snapshots or of stopped replicas
#[derive(Debug, Subcommand)]
pub enum StateCommand {
    /// Name the first keys in which two states differ, with both values
    Diff(Diff),
}

/// The arguments of `synod state diff`.
#[derive(Args, Debug)]
#[command(after_help = "\
A folder holds several checkpoints. The newest one that both sides have is
compared, or else the newest of each. The exit code is 1 if the states differ.
No signature is verified; `synod snapshot verify` does that. The command reads
both states completely, and changes nothing in a folder.

Examples:
  synod state diff cluster/replica-0 cluster/replica-2
  synod state diff monday.snapshot tuesday.snapshot --limit 50")]
pub struct Diff {
    /// A snapshot, - for one on standard input, or the folder of a replica that is stopped
    left: PathBuf,
    /// Another one
    right: PathBuf,
    /// How many differences to show
    #[arg(long, value_name = "N", default_value_t = USUAL_LIMIT)]
    limit: usize,
    /// Report as JSON, with whole values
    #[arg(long)]
    json: bool,
}

/// The states on one side of the comparison. Each side has at least one state.
enum States {
    Snapshot(Seq, Snapshot),
    Folder(Box<StoredStates>),
}

/// One side of the comparison.
struct Side {
    states: States,
    service: Option<ServiceName>,
}

impl Side {
    fn seqs(&self) -> Vec<Seq> {
        match &self.states {
            States::Snapshot(seq, _) => vec![*seq],
            States::Folder(states) => states.seqs(),
        }
    }

    /// The state with this number, or else the newest, when it was read completely.
    fn read(&self, seq: Option<Seq>) -> Result<(u64, Snapshot), Failure> {
        let seq = seq.or(self.seqs().pop()).expect("each side has a state");
        let state = match &self.states {
            States::Snapshot(_, state) => state.clone(),
            States::Folder(states) => during("reading a replica's state", || states.read(seq))
                .map_err(|error| Failure::new(Cause::Disk, error))?,
        };
        Ok((seq.get(), state))
    }
}

/// Runs the command.
pub fn run(StateCommand::Diff(arguments): &StateCommand) -> Result<(), Failure> {
    with_empty_map(|empty| compare(arguments, &[open(&arguments.left, empty)?, open(&arguments.right, empty)?]))
}

fn compare(Diff { left, right, limit, json }: &Diff, sides: &[Side; 2]) -> Result<(), Failure> {
    let common = sides[0].seqs().into_iter().rfind(|seq| sides[1].seqs().contains(seq));
    let chosen = [sides[0].read(common)?, sides[1].read(common)?];
    let seqs = chosen.each_ref().map(|(seq, _)| *seq);
    let states = chosen.each_ref().map(|(_, state)| state);
    let [left_store, right_store] = sides.each_ref().map(|side| Store::of_service(side.service.as_ref()));
    // The entries can be read as clients' keys only if both sides have the same data model.
    let store = if left_store == right_store { left_store } else { None };
    let differences = during("comparing the states", || Differences::between(store, states, *limit));
    let is_same = states[0] == states[1];
    if *json {
        let side = |at: usize| json!({ "seq": seqs[at], "state": hex::encode(states[at].root().as_bytes()) });
        let mut report = json!({ "same": is_same, "left": side(0), "right": side(1) });
        differences.add_to(&mut report);
        output::print_json(&report)?;
    } else {
        for (at, (side, path)) in [("left: ", left), ("right:", right)].into_iter().enumerate() {
            output::print(&format!(
                "{side} {}, state {} after batch {}",
                input::name(path),
                states[at].root(),
                seqs[at]
            ))?;
        }
        output::show(&differences.text(["left", "right"]))?;
        say(match (is_same, common) {
            (true, _) => "\nThe states are the same.",
            (false, None) => "The states are from different batches, so requests or a restore lie between them.",
            (false, Some(_)) => {
                "Correct replicas of one cluster have the same state after the same batch. The usual causes are a \
                 service that is not deterministic, different versions of the service, bad memory, or a hacked replica."
            }
        })?;
        if left.is_dir() || right.is_dir() {
            say("Of a folder only a checkpoint was compared. Its log may hold later writes.")?;
        }
    }
    if is_same { Ok(()) } else { Err(Failure::told(Cause::Failed)) }
}

fn open(path: &Path, empty: &MerkleMap) -> Result<Side, Failure> {
    if is_standard(path) || !path.is_dir() {
        let reader = snapshot::open(path)?;
        let seq = reader.header().name().seq;
        let service = reader.header().service().cloned();
        let state = reader.load_into(empty.clone()).map_err(snapshot::refusal(path))?;
        return Ok(Side { states: States::Snapshot(seq, state), service });
    }
    let why = "it is no folder of a replica; give such a folder, or a snapshot";
    let folder = ReplicaFolder::open(&Role::Replica.find(path).ok_or_else(|| unusable(path, why))?)?;
    if !folder.data().is_dir() {
        return Err(unusable(path, "this replica has no data"));
    }
    if folder.is_running() {
        return Err(unusable(path, "this replica runs; stop it, or save a snapshot of the cluster instead"));
    }
    let states = StoredStates::open(&folder).map_err(|error| Failure::new(Cause::Disk, error))?;
    if states.seqs() == [Seq::default()] {
        return Err(unusable(path, "this replica has no checkpoint, so there is no state to compare"));
    }
    Ok(Side { states: States::Folder(Box::new(states)), service: folder.cluster().service().cloned() })
}
