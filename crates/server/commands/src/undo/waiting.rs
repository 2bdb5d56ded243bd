//! Finds the proposal that another operator has made with the same command, so that this command votes for it.
//!
//! That proposal can take back less than this command would: it ends at the revision that its proposer has seen or has
//! chosen, and it may not be a full undo. The operator is shown what would stay, and on a terminal is asked.

use super::{Preview, Task, task_in};
use crate::audit::auditor::Auditor;
use crate::ceremony::text::{command, say};
use crate::failure::Failure;
use crate::output::{self, typed};
use crate::reporting::warn;
use crate::vote::{self, Voter};
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use synod_client::Client;
use synod_etcd::Revision;
use synod_etcd::history::{Reach, Undo};
use synod_governance::{Action, Item};
use synod_terminal::question;

/// The undo to propose: that of a waiting proposal which the same command has made, or else `own`.
pub(super) async fn choose(client: &Client, auditor: &Auditor, by: &Voter, own: Task) -> Result<Task, Failure> {
    let items = vote::agenda(client).await?;
    let newest = auditor.revision().await?;
    let waiting = items.iter().filter_map(|item| match item {
        Item::Proposal { proposal, .. } => Some((proposal.number, of_same_command(&proposal.action, &own, newest)?)),
        Item::Suspended { .. } | Item::Spent(_) => None,
    });
    let widest = waiting.max_by_key(|(number, task)| (task.undo.until, task.reach == Reach::Full, *number));
    let Some((number, theirs)) = widest.filter(|(_, theirs)| *theirs != own) else { return Ok(own) };

    // With its end named, this command's undo is another proposal than the one that waits.
    let own = match theirs.undo.until {
        Some(_) if own.undo.until.is_none() => Task { undo: Undo { until: Some(newest), ..own.undo }, ..own },
        Some(_) | None => own,
    };
    // Otherwise one operator could turn every undo of a script into nothing, with a proposal that ends where it begins.
    if Preview::read(auditor, theirs.clone(), false).await?.is_needless() {
        return Ok(own);
    }
    let end = theirs.undo.until.map(|until| format!(" up to revision {until}")).unwrap_or_default();
    say(format_args!("Proposal {number} has this undo{end}, so this command votes for that proposal.\n"))?;
    if !show_what_stays(auditor, &theirs, &own).await? {
        return Ok(theirs);
    }
    warn(format_args!("Proposal {number} takes back less than you have asked for. To undo the rest afterwards, run:"))?;
    output::print(&format!("{}\n\n", command(arguments_for(&own.undo, by))))?;
    if by.wants_json() {
        return Ok(theirs);
    }
    match question::ask_on_terminal(&format!("Vote for proposal {number}, instead of proposing the whole undo?"))? {
        Some(false) => Ok(own),
        Some(true) | None => Ok(theirs),
    }
}

/// Shows a voter what an undo leaves because it ends before the present, and how to undo that, too.
pub(super) async fn show_rest(auditor: &Auditor, by: &Voter, proposed: &Task) -> Result<(), Failure> {
    let newest = auditor.revision().await?;
    let whole = Task { undo: Undo { until: Some(newest), ..proposed.undo.clone() }, ..*proposed };
    if show_what_stays(auditor, proposed, &whole).await? {
        warn("To undo these changes, too, run afterwards:")?;
        output::print(&format!("{}\n", command(arguments_for(&whole.undo, by))))?;
    }
    Ok(())
}

/// The undo of a proposal, if the command that asks for `own` could have made that proposal.
fn of_same_command(action: &Action, own: &Task, newest: Revision) -> Option<Task> {
    let theirs = task_in(action).filter(|theirs| theirs.action() == *action)?;
    // An undo of all clients ends at the revision that its proposer has seen, which is seldom the newest one by now.
    let may_end_anywhere = own.undo.until.is_none() && own.undo.client.is_none();
    let is_same_end = match theirs.undo.until {
        Some(until) if may_end_anywhere => (own.undo.to..=newest).contains(&until),
        until => until == own.undo.until,
    };
    let is_same_otherwise = Undo { until: own.undo.until, ..theirs.undo.clone() } == own.undo;
    let is_within_reach = theirs.reach == own.reach || theirs.reach == Reach::Newest;
    (is_same_end && is_same_otherwise && is_within_reach).then_some(theirs)
}

/// Shows the keys that `own` would take back and `theirs` does not. Returns whether there are any.
async fn show_what_stays(auditor: &Auditor, theirs: &Task, own: &Task) -> Result<bool, Failure> {
    if let Some(until) = theirs.undo.until.filter(|until| Some(*until) < own.undo.until) {
        let later = Task { undo: Undo { to: until, ..own.undo.clone() }, ..*own };
        let later = Preview::read(auditor, later, false).await?;
        return later.print_keys(&format!("These keys have changed after revision {until}, and that would STAY:"));
    }
    if theirs.reach == own.reach {
        return Ok(false);
    }
    let shallow = Preview::read(auditor, theirs.clone(), false).await?;
    let full = Preview::read(auditor, own.clone(), false).await?;
    if full.counts() == shallow.counts() {
        return Ok(false);
    }
    say("It takes back only the newest consecutive changes of each key. Your own undo is a full one.")?;
    full.print()?;
    Ok(true)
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
