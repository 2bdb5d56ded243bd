//! Compares an undo with the proposals that wait, which may end at an earlier revision.
//!
//! An undo of all clients ends at the revision that its proposer has seen. So two operators who run the same command
//! seldom ask for the same undo. The second command votes for the waiting proposal only if that has the same effect,
//! or else one operator could choose where the undo of another ends.

use super::{Preview, Task, task_in};
use crate::audit::auditor::Auditor;
use crate::ceremony::text::{command, next, say};
use crate::failure::Failure;
use crate::output::{self, typed};
use crate::reporting::warn;
use crate::vote::{self, Voter};
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use synod_client::Client;
use synod_etcd::Revision;
use synod_etcd::history::Undo;
use synod_governance::{Action, Item};

/// The undo to propose: that of a waiting proposal with the same effect as `own`, or else that of `own`.
pub(super) async fn choose(client: &Client, auditor: &Auditor, by: &Voter, own: &Preview) -> Result<Task, Failure> {
    let items = vote::agenda(client).await?;
    let waiting = items.iter().filter_map(|item| match item {
        Item::Proposal { proposal, .. } => Some((end_if_alike(&proposal.action, &own.task)?, proposal.number)),
        Item::Suspended { .. } | Item::Spent(_) => None,
    });
    // The proposal that ends latest leaves the least of what this command asks for.
    let Some((until, number)) = waiting.max() else { return Ok(own.task.clone()) };
    let theirs = Task { undo: Undo { until: Some(until), ..own.task.undo.clone() }, ..own.task };
    if theirs == own.task || has_same_effect(auditor, &theirs, own).await? {
        let verb = if by.dry_run { "would vote" } else { "votes" };
        say(format_args!("Proposal {number} has this undo up to revision {until}, so this command {verb} for it.\n"))?;
        return Ok(theirs);
    }
    warn(format_args!(
        "Proposal {number} ends at revision {until}, so it takes back less than you have asked for. This command is NO \
         VOTE for it, but a proposal of its own."
    ))?;
    let look = format_args!("vote {number} --dry-run --dir {}", typed(&by.administrator.dir));
    next("To see what that proposal would leave, run:", look)?;
    say("")?;
    Ok(own.task.clone())
}

/// Shows a voter what an undo leaves because it ends before the present, and how to undo that, too.
pub(super) async fn show_rest(auditor: &Auditor, by: &Voter, proposed: &Task) -> Result<(), Failure> {
    let newest = auditor.revision().await?;
    let Some(until) = proposed.undo.until.filter(|until| *until < newest) else { return Ok(()) };
    let whole = Task { undo: Undo { until: Some(newest), ..proposed.undo.clone() }, ..*proposed };
    let later = changes_after(auditor, until, &whole).await?;
    if later.print_keys(&format!("These keys have changed after revision {until}, and that would STAY:"))? {
        warn("To undo these changes, too, run afterwards:")?;
        output::print(&format!("{}\n", command(arguments_for(&whole.undo, by))))?;
    }
    Ok(())
}

/// The revision at which the undo of a proposal ends, if it differs from `own` at most by ending earlier.
fn end_if_alike(action: &Action, own: &Task) -> Option<Revision> {
    let until = task_in(action)?.undo.until.filter(|until| own.undo.to <= *until && Some(*until) <= own.undo.until)?;
    let shortened = Task { undo: Undo { until: Some(until), ..own.undo.clone() }, ..*own };
    // The whole action is compared, because a proposal may have further operations behind its undo.
    (shortened.action() == *action).then_some(until)
}

/// Whether an undo that ends earlier than `own` leaves the same keys and values.
async fn has_same_effect(auditor: &Auditor, theirs: &Task, own: &Preview) -> Result<bool, Failure> {
    let until = theirs.undo.until.expect("an undo that ends earlier has an end");
    if !changes_after(auditor, until, &own.task).await?.counts().0.is_empty() {
        return Ok(false);
    }
    // A key that was changed and changed back afterwards is a conflict for the earlier undo.
    Ok(Preview::read(auditor, theirs.clone(), false).await?.counts() == own.counts())
}

/// What an undo would take back of the changes after a revision.
async fn changes_after(auditor: &Auditor, revision: Revision, whole: &Task) -> Result<Preview, Failure> {
    Preview::read(auditor, Task { undo: Undo { to: revision, ..whole.undo.clone() }, ..*whole }, false).await
}

/// The arguments of the command that proposes an undo.
fn arguments_for(undo: &Undo, by: &Voter) -> String {
    let mut arguments = format!("undo --to {}", undo.to);
    if let Some(until) = undo.until {
        arguments += &format!(" --until {until}");
    }
    if !undo.prefix.is_empty() {
        arguments += &format!(" --prefix={}", output::shell_word(OsStr::from_bytes(&undo.prefix)));
    }
    if let Some(client) = undo.client {
        arguments += &format!(" --client {}", hex::encode(client.as_bytes()));
    }
    arguments += &format!(" --dir {}", typed(&by.administrator.dir));
    for (is_given, option) in [(undo.overwrites, " --overwrite"), (undo.drops_leases, " --without-leases")] {
        if is_given {
            arguments += option;
        }
    }
    arguments
}

#[cfg(test)]
mod tests;
