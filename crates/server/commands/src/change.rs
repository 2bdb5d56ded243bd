//! `synod change`: proposes, approves and applies the successor of a cluster's descriptor.
//!
//! The file of a change holds the whole chain and the proposal, so that an operator can review it without a network.

mod apply;
mod arguments;
mod consents;
mod edits;
mod later_votes;
mod plan;
mod propose;
mod proposed;
mod registry;

pub(crate) use apply::carry_out;
pub use arguments::{Apply, Approve, ChangeCommand, Propose};
pub(crate) use propose::{succession, successor_with};
pub(crate) use proposed::Proposed;
pub(crate) use registry::needs_registry;

use crate::ceremony::card::{Card, Retired};
use crate::ceremony::folders::{self, OPERATOR_KEY, Role};
use crate::ceremony::signed;
use crate::ceremony::text::{next, now_ms, say, unusable};
use crate::failure::Failure;
use crate::output::typed;
use crate::reporting::path_json;
use crate::session::block_on;
use plan::Plan;
use serde_json::{Value, json};
use std::path::Path;
use std::time::Duration;
use synod_folders::{NEXT_FOLDER, VOTING_KEY};
use synod_kernel::descriptor::{Descriptor, OperatorEntry};

/// How long a change can be approved and applied, unless its proposer chooses another time.
pub(crate) const USUAL_VALIDITY: Duration = Duration::from_hours(14 * 24);

/// Runs one step of a change.
pub fn run(command: &ChangeCommand) -> Result<(), Failure> {
    match command {
        ChangeCommand::Propose(arguments) => arguments.reporting.run(|| block_on(propose::run(arguments))),
        ChangeCommand::Approve(arguments) => arguments.reporting.run(|| approve(arguments)),
        ChangeCommand::Apply(arguments) => arguments.reporting.run(|| block_on(apply::run(arguments))),
    }
}

fn approve(Approve { file, dir, review, consent, unsigned: excused, reporting }: &Approve) -> Result<Value, Failure> {
    let folder = Role::Operator.folder(dir)?;
    let mut proposed = Proposed::read(file)?;
    proposed.chain = folders::longer_chain(&folder, &proposed.chain)?;
    let digest = proposed.successor.draft.digest();
    let plan = proposed.plan().map_err(|why| unusable(file, why))?;
    plan.show()?;
    let typed_file = typed(file);
    consent.check(&digest, &typed_file)?;
    // Nobody is asked about a change that must not be approved.
    proposed.check(file, dir, excused)?;
    if *review {
        let excuses: String = excused.iter().map(|name| format!(" --unsigned {}", typed(name))).collect();
        let digits = hex::encode(digest.0);
        let approve = format_args!("change approve {typed_file}{excuses} --dir {} --digest {digits}", typed(dir));
        next("Nothing was signed. To approve what you have seen, run:", approve)?;
        return Ok(plan.report("reviewed", file));
    }
    consent.require(
        &digest,
        &typed_file,
        reporting,
        "An approval cannot be taken back. Do you approve this change?",
    )?;
    let path = proposed.approve(file, dir, excused)?;
    let sentence = format!("Wrote {}. An operator who has collected enough approvals runs:", typed(&path));
    let approvals = signed::all_beside(file, "approval");
    next(sentence, format_args!("change apply {typed_file} {approvals} --dir FOLDER"))?;
    let mut report = plan.report("done", file);
    report["approval"] = json!(path_json(&path));
    Ok(report)
}

/// Waits until the date of a change has come, which the plan has found to be ten minutes away at most.
///
/// An approved change supersedes all changes with an earlier date. If its date lay ahead, its proposer could hold off
/// the changes that others propose until then, and so its own removal.
fn await_date(plan: &Plan<'_>) -> Result<(), Failure> {
    let wait = plan.time_until_date(now_ms());
    if wait >= Duration::from_secs(1) {
        let seconds = wait.as_secs();
        say(format_args!("The change is dated {seconds} s ahead of this machine's clock. Waiting until its date."))?;
    }
    std::thread::sleep(wait);
    Ok(())
}

/// The key of this operator that a change replaces by another one than the next key in `dir`.
fn exchanged_key(
    dir: &Path,
    own: &OperatorEntry,
    after: &Descriptor,
    cards: &[Card],
) -> Result<Option<&'static str>, Failure> {
    let waiting = |role: Role, name| {
        let path = role.find(dir).map(|folder| folder.join(NEXT_FOLDER).join(name)).filter(|path| path.exists());
        path.map(|path| folders::public_key(&path)).transpose()
    };
    let next = waiting(Role::Operator, OPERATOR_KEY)?;
    if after.operators.iter().any(|new| new.name == own.name && new.key != own.key && Some(new.key) != next) {
        return Ok(Some("your operator's key"));
    }
    // Whoever has stolen the replica's key can sign a rotation, too. Only a replica's folder that is at hand can tell.
    let Some(replica) = Role::Replica.find(dir) else { return Ok(None) };
    let key = Retired(folders::public_key(&replica.join(VOTING_KEY))?);
    let next = waiting(Role::Replica, VOTING_KEY)?;
    let mut rotations = cards.iter().filter(|card| card.replaces == Some(key)).filter_map(|card| card.replica.as_ref());
    Ok(rotations.any(|new| Some(new.keys.signing.key) != next).then_some("your replica's voting key"))
}

#[cfg(test)]
pub(crate) mod tests;
