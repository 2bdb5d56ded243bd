//! `synod erase`: the operators erase a value that has leaked, and the earlier values of its key.
//!
//! A program that applies its settings again writes the same secret at many revisions. Operators may not compare
//! values, so all earlier ones go. The store erases one value with each operation, and a proposal has up to
//! [`MAX_VOTED_OPERATIONS`] of them. Whoever casts the last vote looks again, so no erasure that has left an earlier
//! value is reported as complete.

mod values;

use super::auditor_of;
use crate::audit::auditor::Auditor;
use crate::ceremony::connection::unexpected_answer;
use crate::ceremony::text::{command, misuse, quoted, say};
use crate::failure::{Cause, Failure};
use crate::output::{self, Text};
use crate::reporting::warn;
use crate::snapshot::summary::counted;
use crate::vote::{self, Decision, Outcome, Voter};
use bytes::Bytes;
use clap::Args;
use serde_json::{Value, json};
use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::OsStrExt;
use synod_client::Client;
use synod_etcd::MAX_KEY_BYTES;
use synod_etcd::Revision;
use synod_etcd::history::{HistoryAnswer, HistoryError, HistoryRequest};
use synod_governance::{Action, Item, MAX_PROPOSAL_BYTES, MAX_VOTED_OPERATIONS, voted_bytes_max};
use synod_kernel::Encode;
use synod_kernel::Rulebook;
use values::Values;

/// What becomes of the other copies of an erased value, under an edition and without one.
const PURGED: &str = "The replicas now remove it from their sessions and files, and `synod status` names those that \
                      have not finished.";
const NOT_PURGED: &str = "Without the edition, the replicas' sessions and files may keep it for any time.";

/// Propose to erase a value of a key, and its earlier values
///
/// The cluster needs a retention. The records of the changes stay.
///
/// Overwrite or delete the key first. The store is compacted up to that later change, and no undo brings the values
/// back. One proposal erases up to 64 values. If the key has more, the operators repeat the command until it is done.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  synod erase /shop/password --revision 4150 --dry-run --dir alice
  synod erase /shop/password --revision 4150 --dir alice")]
pub struct Erase {
    /// The key
    key: OsString,
    /// The last revision at which the key got the value; `synod audit log --key` shows it
    #[arg(long, value_name = "REVISION", value_parser = clap::value_parser!(i64).range(1..))]
    revision: i64,
    #[command(flatten)]
    by: Voter,
}

/// The values of one key that one proposal erases.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Erasure {
    key: Bytes,
    /// The revisions at which the key got the values, the newest first. There is at least one.
    revisions: Vec<Revision>,
}

/// Proposes to erase a value and the earlier values of its key.
pub fn erase(Erase { key, revision, by }: &Erase) -> Result<(), Failure> {
    by.run(async {
        let key = Bytes::copy_from_slice(key.as_encoded_bytes());
        let last = Revision::new(*revision);
        if key.is_empty() {
            return Err(misuse("the key is empty"));
        }
        if key.len() > MAX_KEY_BYTES {
            return Err(misuse(format_args!("a key has at most {MAX_KEY_BYTES} bytes")));
        }
        let voter = by.administrator.connect().await?;
        let request_bytes = HistoryRequest::Erase { key: key.clone(), revision: last }.to_bytes().len();
        let most = voted_bytes_max(Rulebook::of(voter.cluster().contents()));
        if let Some(excess @ 1..) = request_bytes.checked_sub(most) {
            let longest = key.len() - excess;
            return Err(misuse(format_args!(
                "before the edition 2028, a proposal names a key of at most {longest} bytes"
            )));
        }
        let auditor = auditor_of(&voter)?;
        let values = Values::read(&auditor, &key, last).await?;
        let mut revisions = values.to_erase(&auditor).await?;
        refuse_to_hide_unlisted(&auditor, &values, &key).await?;
        show_what_stays(&values)?;
        let mut erased = Erased::default();
        // Each round erases a value or fails, and no value is ever added before the last revision.
        loop {
            // A proposal has room for fewer values of a long key.
            revisions.truncate(MAX_PROPOSAL_BYTES / request_bytes);
            let erasure = Erasure { key: key.clone(), revisions }.or_waiting(&voter, last).await?;
            let decision = vote::decide(&voter, by, erasure.action()).await?;
            if decision.outcome != Outcome::Done {
                return Ok(decision);
            }
            erased.add(&erasure, &decision.answers)?;
            let left = Values::read(&auditor, &key, last).await?;
            if left.count == 0 {
                return Ok(Decision { result: Some(erased.conclude(&voter, &key, &left)?), ..decision });
            }
            say(format_args!("{}, so there is a further proposal.\n", still_retained(&left)))?;
            revisions = left.newest;
        }
    })
}

impl Erasure {
    /// The erasure that the operations of a proposal make up. `None` if they do anything else, too.
    pub(crate) fn of(operations: &[Bytes]) -> Option<Self> {
        let HistoryRequest::Erase { key, .. } = HistoryRequest::parse(operations.first()?)? else { return None };
        let mut revisions = Vec::new();
        for operation in operations {
            match HistoryRequest::parse(operation)? {
                HistoryRequest::Erase { key: named, revision } if named == key => revisions.push(revision),
                _ => return None,
            }
        }
        // A program that decides on its vote by the first revision must not be led to erase a later value.
        revisions.is_sorted_by(|newer, older| newer > older).then_some(Self { key, revisions })
    }

    /// The erasure that an action is, if it is one.
    pub(crate) fn in_action(action: &Action) -> Option<Self> {
        let Action::Execute { operations } = action else { return None };
        Self::of(operations)
    }

    /// All that the erasure does.
    pub(crate) fn phrase(&self) -> String {
        let values = if self.revisions.len() == 1 { "value" } else { "values" };
        format!(
            "erase for good the {values} that the key {} got at {}, and compact the store beyond that",
            quoted(&self.key),
            listed(&self.revisions)
        )
    }

    /// The erasure for a program that decides on its vote.
    pub(crate) fn to_json(&self) -> Value {
        let revisions = numbers(&self.revisions);
        json!({ "kind": "erase", "key": Text(&self.key), "revision": self.last().get(), "revisions": revisions })
    }

    /// Shows an operator that is about to vote which values of the key would stay. Fails if one has to be erased first.
    pub(crate) async fn review(&self, client: &Client) -> Result<(), Failure> {
        let auditor = auditor_of(client)?;
        let values = Values::read(&auditor, &self.key, self.last()).await?;
        refuse_to_hide_unlisted(&auditor, &values, &self.key).await?;
        show_what_stays(&values)
    }

    /// Says what has come of an erasure that has got its last vote, and returns the result for JSON. Fails if an
    /// earlier value is left.
    pub(crate) async fn report(&self, client: &Client, answers: &[Bytes]) -> Result<Value, Failure> {
        let mut erased = Erased::default();
        erased.add(self, answers)?;
        let left = Values::read(&auditor_of(client)?, &self.key, self.last()).await?;
        if left.count > 0 {
            let key = output::shell_word(OsStr::from_bytes(&self.key));
            say("To erase the rest, the operators run:")?;
            let arguments = format!("erase --revision {} --dir FOLDER -- {key}", self.last());
            output::print(&format!("{}\n", command(arguments)))?;
            return Err(Failure::new(
                Cause::Failed,
                format_args!("the erasure is NOT FINISHED. {}", still_retained(&left)),
            ));
        }
        erased.conclude(client, &self.key, &left)
    }

    fn last(&self) -> Revision {
        self.revisions[0]
    }

    fn action(&self) -> Action {
        let request = |revision: &Revision| HistoryRequest::Erase { key: self.key.clone(), revision: *revision };
        Action::Execute { operations: self.revisions.iter().map(|it| request(it).to_bytes().into()).collect() }
    }

    /// The oldest values expire while a proposal waits, so the same command lists fewer of them later. It then votes
    /// for the oldest proposal that erases all of its own values, and none that the key got after `last`.
    async fn or_waiting(self, client: &Client, last: Revision) -> Result<Self, Failure> {
        let mut waiting = Vec::new();
        for item in vote::agenda(client).await? {
            if let Item::Proposal { proposal, .. } = item
                && let Some(theirs) = Self::in_action(&proposal.action)
                && theirs.covers(&self)
                && theirs.last() <= last
            {
                waiting.push((proposal.number, theirs));
            }
        }
        Ok(waiting.into_iter().min_by_key(|(number, _)| *number).map_or(self, |(_, theirs)| theirs))
    }

    fn covers(&self, other: &Self) -> bool {
        self.key == other.key && other.revisions.iter().all(|revision| self.revisions.contains(revision))
    }
}

/// What the store has erased during one command.
#[derive(Default)]
struct Erased {
    revisions: Vec<Revision>,
    compacted: Revision,
}

impl Erased {
    /// Reads and prints the store's answers to an erasure. Fails if it has erased nothing.
    fn add(&mut self, erasure: &Erasure, answers: &[Bytes]) -> Result<(), Failure> {
        let mut revisions = Vec::new();
        let mut refusal = HistoryError::NoSuchValue;
        for (revision, answer) in erasure.revisions.iter().zip(answers) {
            match HistoryAnswer::parse(answer) {
                Some(HistoryAnswer::Erased { compacted }) => {
                    revisions.push(*revision);
                    self.compacted = self.compacted.max(compacted);
                }
                // The value has expired while the proposal waited.
                Some(HistoryAnswer::Refused(HistoryError::NoSuchValue)) => {}
                Some(HistoryAnswer::Refused(why)) => refusal = why,
                Some(_) | None => return Err(unexpected_answer()),
            }
        }
        if revisions.is_empty() {
            return Err(Failure::new(Cause::Failed, format_args!("the proposal has erased nothing: {refusal}")));
        }
        say(format_args!("Erased what the key {} got at {}.", quoted(&erasure.key), listed(&revisions)))?;
        self.revisions.extend(revisions);
        Ok(())
    }

    /// Reports the end of an erasure that has left none of the listed values, and returns the result for JSON.
    fn conclude(&self, client: &Client, key: &Bytes, left: &Values) -> Result<Value, Failure> {
        if let Some(first) = left.unlisted_before {
            let why = format_args!(
                "the listed values are erased, but the key {} STILL HAS its value from before revision {first} in the \
                 history. It goes when that change expires, or with an erasure that names its revision",
                quoted(key)
            );
            return Err(Failure::new(Cause::Failed, why));
        }
        let rest = if client.cluster().contents().edition().is_some() { PURGED } else { NOT_PURGED };
        say(format_args!(
            "The value is erased with all earlier ones, and the store is compacted up to revision {}. {rest} Earlier \
             snapshots still have it.",
            self.compacted
        ))?;
        Ok(json!({ "compacted": self.compacted.get(), "revisions": numbers(&self.revisions) }))
    }
}

/// Refuses an erasure while a reader can still look up the revision of an earlier value that the audit log lacks. The
/// erasure would compact the store beyond that value, and so take that chance away.
///
/// If the store is compacted that far already, a refusal would only keep the listed values readable, too.
async fn refuse_to_hide_unlisted(auditor: &Auditor, values: &Values, key: &Bytes) -> Result<(), Failure> {
    let Some(first) = values.unlisted_before else { return Ok(()) };
    if auditor.compacted().await? >= first {
        return Ok(());
    }
    say(format_args!(
        "The key had a value before revision {first}. It is older than the audit log, which therefore lacks its \
         revision. A reader of the key gets that revision as the ModRevision of:"
    ))?;
    let word = output::shell_word(OsStr::from_bytes(key));
    output::print(&format!("  etcdctl get --rev {} --keys-only -w fields -- {word}\n", first.get() - 1))?;
    say("To erase that value, the operators run:")?;
    output::print(&format!("{}\n", command(format!("erase --revision MODREVISION --dir FOLDER -- {word}"))))?;
    let why = "this erasure would leave the earlier value, and nobody could look up its revision afterwards; erase \
               that value first, and then repeat this command";
    Err(Failure::new(Cause::Failed, why))
}

/// Prints the values of a key that a proposal does not erase.
fn show_what_stays(values: &Values) -> Result<(), Failure> {
    if let Some(newest) = values.newest_later {
        let later = counted(values.later, "later value STAYS", "later values STAY");
        warn(format_args!(
            "Besides what the key has now, {later} in its history. To erase all of them, too, name the revision \
             {newest}.\n"
        ))?;
    }
    if let Some(first) = values.unlisted_before {
        warn(format_args!(
            "The value that the key had before revision {first} would STAY. It is older than the audit log, and the \
             store is compacted beyond it, so this cluster cannot tell its revision. If the etcd or the cluster from \
             which the key has come still shows its ModRevision, erase that revision, too.\n"
        ))?;
    }
    if values.count > values.newest.len() as u64 {
        say(format_args!(
            "The key has {} values to erase, and one proposal takes {MAX_VOTED_OPERATIONS} of them.\n",
            values.count
        ))?;
    }
    Ok(())
}

fn still_retained(left: &Values) -> String {
    format!("The history still has {} of the key", counted(left.count, "value", "values"))
}

fn listed(revisions: &[Revision]) -> String {
    let numbers: Vec<String> = revisions.iter().map(Revision::to_string).collect();
    match numbers.split_last() {
        Some((last, others @ [_, ..])) => format!("revisions {} and {last}", others.join(", ")),
        Some(_) | None => format!("revision {}", numbers.concat()),
    }
}

fn numbers(revisions: &[Revision]) -> Vec<i64> {
    revisions.iter().map(|revision| revision.get()).collect()
}

#[cfg(test)]
mod tests;
