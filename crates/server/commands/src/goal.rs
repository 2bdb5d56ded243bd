//! `synod export`, `plan` and `apply`: a cluster is kept in one file, which says what it should be.
//!
//! This is a front end to drafts, votes and changes, with their thresholds. It trusts neither the file nor the folder
//! beside it, because whoever can push to their repository can write both. A party signs only a plan whose digest it
//! has given, or which it has confirmed at a terminal.
//!
//! * `document` is the file as it is written, and `file` what it means.
//! * `clients` and `members` compare it with a running cluster, and `plan` puts both together.
//! * `founding` applies the file to a cluster that does not exist yet, `running` to one that does, and `offline` with a
//!   folder that cannot ask the cluster.
//! * `signed` is the folder beside the file, through which the parties exchange their signatures.

mod arguments;
mod clients;
mod document;
mod export;
mod file;
mod founding;
mod members;
mod offline;
mod plan;
mod running;
mod signed;
mod terms;

pub use arguments::{Apply, Export, ShowPlan};
pub use export::export;
pub(crate) use file::normalized;

use crate::ceremony::folders::{self, Role};
use crate::ceremony::text::{misuse, next, say, unusable};
use crate::failure::{Cause, Failure};
use crate::output::typed;
use crate::session::block_on;
use crate::snapshot::kept;
use crate::vote::Outcome;
use arguments::Source;
use file::Goal;
use serde_json::{Value, json};
use signed::SignedFolder;
use std::path::Path;
use synod_folders::DESCRIPTOR_FILE;
use synod_kernel::Digest;
use synod_kernel::change::Chain;
use synod_terminal::question;

/// Shows what the file would change. Fails with [`Cause::Drift`] if that is anything.
pub fn plan(arguments: &ShowPlan) -> Result<(), Failure> {
    let mut is_unchanged = false;
    arguments.reporting.run(|| {
        let report = show_plan(arguments)?;
        is_unchanged = report["outcome"] == json!(Outcome::Unchanged);
        Ok(report)
    })?;
    if is_unchanged { Ok(()) } else { Err(Failure::told(Cause::Drift)) }
}

fn show_plan(ShowPlan { source, dir, timeout, .. }: &ShowPlan) -> Result<Value, Failure> {
    let goal = Goal::read(&source.file)?;
    let signed = SignedFolder::beside(&source.file);
    if let Some(dir) = dir.as_deref().filter(|dir| has_joined(dir)) {
        check_restored(&goal, dir)?;
        return block_on(running::show_plan(&goal, &signed, dir, *timeout));
    }
    if signed.descriptor_of(&goal)?.is_some() {
        return Err(misuse("this cluster exists; give the folder of one of its operators as --dir"));
    }
    founding::show_plan(&goal, source)
}

/// Does what the party of a folder can do next.
pub fn apply(arguments: &Apply) -> Result<(), Failure> {
    let replica = if arguments.start { Some(Role::Replica.folder(&arguments.dir)?) } else { None };
    arguments.reporting.run(|| take_turn(arguments))?;
    match replica {
        Some(replica) if has_joined(&replica) => Err(crate::join::start(replica)),
        Some(_) => say("The replica was not started, because it has no cluster yet."),
        None => Ok(()),
    }
}

fn take_turn(arguments: &Apply) -> Result<Value, Failure> {
    let Apply { source: Source { file, .. }, dir, .. } = arguments;
    if Role::ALL.iter().all(|role| role.find(dir).is_none()) {
        return Err(unusable(dir, "there are no keys here; make them with `synod init` or `synod client init`"));
    }
    let goal = Goal::read(file)?;
    let signed = SignedFolder::beside(file);
    if !has_joined(dir) {
        return founding::enter(&goal, &signed, arguments);
    }
    let is_client = Role::Operator.find(dir).or(Role::Replica.find(dir)).is_none();
    if is_client && !goal.is_about(&newest_chain(dir)?) {
        return founding::move_client(&goal, &signed, arguments);
    }
    check_restored(&goal, dir)?;
    remove_kept_state(dir)?;
    // Neither case asks the cluster, which may be waiting for this very replica.
    if arguments.start || arguments.expect == Some(newest_chain(dir)?.clusters()[0].digest()) {
        say("This folder has joined the cluster, so there is nothing to do.")?;
        return Ok(json!({ "outcome": Outcome::Unchanged }));
    }
    match Role::Client.find(dir) {
        Some(_) => block_on(running::apply(&goal, &signed, arguments)),
        None => offline::apply(&signed, arguments),
    }
}

/// Whether all folders with keys in `dir` belong to a cluster. A kill may have come between two of them.
fn has_joined(dir: &Path) -> bool {
    let mut found = Role::ALL.into_iter().filter_map(|role| role.find(dir)).peekable();
    found.peek().is_some() && found.all(|folder| folder.join(DESCRIPTOR_FILE).exists())
}

/// A kill during a join can leave the first state with the operator, although its replica has it.
fn remove_kept_state(dir: &Path) -> Result<(), Failure> {
    match Role::Operator.find(dir).zip(Role::Replica.find(dir)) {
        Some((operator, replica)) if crate::join::has_state(&replica) => kept::remove_all(&operator),
        _ => Ok(()),
    }
}

/// The newest descriptors that the folders in `dir` have.
fn newest_chain(dir: &Path) -> Result<Chain, Failure> {
    crate::trust::Trust { descriptor: dir.to_owned() }.chain()
}

/// Refuses a folder of the cluster that the file wants to replace by a restore.
fn check_restored(goal: &Goal, dir: &Path) -> Result<(), Failure> {
    if goal.is_about(&newest_chain(dir)?) {
        return Ok(());
    }
    let why = "the file restores a backup, and this folder belongs to another cluster; to take part, rename it and \
               make new keys with `synod init`";
    Err(unusable(dir, why))
}

/// Brings an operator's folder in `dir` up to date, which ends a rotation of its key.
fn update_operator(dir: &Path, chain: &Chain) -> Result<(), Failure> {
    let Some(operator) = Role::Operator.find(dir) else { return Ok(()) };
    let chain = folders::longer_chain(&operator, chain)?;
    folders::store_chain(&operator, &chain)?;
    folders::finish_rotation(&operator, &chain)
}

impl Apply {
    /// Goes on only if `--expect` names the plan that was just shown, or if a person confirms it.
    fn confirm(&self, digest: &Digest) -> Result<(), Failure> {
        match self.expect {
            Some(expected) if expected == *digest => return Ok(()),
            Some(_) => return Err(stale()),
            None => {}
        }
        let question = "Have you compared the digest with the others, and do you agree?";
        match if self.reporting.json { None } else { question::ask_on_terminal(question)? } {
            Some(true) => Ok(()),
            Some(false) => Err(Failure::new(Cause::Failed, "nothing was signed")),
            None => Err(misuse("nothing was signed; if you agree with this plan, add --expect with its digest")),
        }
    }
}

fn stale() -> Failure {
    let why = "nothing was signed, because this is another plan than --expect names: the file or the cluster has \
               changed since; review the plan again, and compare its digest with the others";
    Failure::new(Cause::Failed, why)
}

/// Prints a sentence, and the command that applies the plan with this digest.
fn advise_to_apply(sentence: &str, file: &Path, digest: &Digest) -> Result<(), Failure> {
    next(sentence, format_args!("apply {} --dir FOLDER --expect {}", typed(file), hex::encode(digest.0)))
}

#[cfg(test)]
mod tests;
