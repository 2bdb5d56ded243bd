//! What an undo would change, before anybody votes for it.

use super::{Task, words};
use crate::audit::auditor::Auditor;
use crate::ceremony::connection::unexpected_answer;
use crate::ceremony::text::{quoted, say};
use crate::failure::Failure;
use crate::files::Spool;
use crate::output::{self, Text};
use crate::progress::ProgressLines;
use crate::reporting::warn;
use serde::{Serialize, Serializer};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use synod_etcd::history::{Effect, HistoryAnswer, HistoryRequest, Planned, Undo};
use synod_governance::Action;
use synod_governance::audit::OPERATORS;

/// How many keys of each kind the text lists.
const LISTED: u64 = 10;

/// The keys on which an undo has one effect.
#[derive(Default)]
struct Group {
    count: u64,
    /// All of these keys for JSON, and otherwise those that the text lists.
    subjects: Spool,
}

/// The keys that an undo would touch, by its effect on them.
pub(crate) struct Preview {
    /// The undo. Unless it is for one client, it ends at the revision that this preview has seen first.
    pub(super) task: Task,
    groups: BTreeMap<Effect, Group>,
    /// The keys whose later changes are overwritten. These keys are in one of the other groups, too.
    overwritten: Group,
    /// Whether the undo is for one client under an edition, and is new. Such an undo frees budgets even if it writes
    /// nothing.
    releases: bool,
}

impl Group {
    fn add(&mut self, subject: &[u8], lists_all: bool) -> Result<(), Failure> {
        self.count += 1;
        if lists_all || self.count <= LISTED {
            self.subjects.push(subject)?;
        }
        Ok(())
    }

    /// The first keys, each on a line.
    fn lines(&self) -> Result<String, Failure> {
        let mut lines = String::new();
        for (_, subject) in (0..LISTED).zip(self.subjects.items()) {
            lines += &format!("    {}\n", quoted(&subject?));
        }
        if self.count > LISTED {
            lines += "    and more, which --dry-run --json lists\n";
        }
        Ok(lines)
    }
}

impl Preview {
    pub(super) async fn read(auditor: &Auditor, task: Task, lists_all: bool) -> Result<Self, Failure> {
        let is_for_client = task.undo.client.is_some_and(|client| client != OPERATORS);
        let has_edition = auditor.cluster().contents().edition().is_some();
        let releases = has_edition && is_for_client && !repeats_last_undo(auditor, &task.undo).await?;
        let mut preview = Self { task, groups: BTreeMap::new(), overwritten: Group::default(), releases };
        let mut from = None;
        let mut lines = ProgressLines::new();
        let mut pages = 0_u64;
        loop {
            let found: u64 = preview.groups.values().map(|group| group.count).sum();
            let so_far = format!("the preview has read {pages} pages of the history, and has found {found} keys");
            lines.tell(&so_far);
            let Task { undo, reach } = &mut preview.task;
            let answer = auditor.ask_store(&HistoryRequest::to_preview(undo.clone(), *reach, from)).await;
            let answer = answer.map_err(|failure| match pages {
                0 => failure,
                _ => failure.and(format_args!("{so_far}; run the command again, with a longer --timeout if need be")),
            })?;
            pages += 1;
            let HistoryAnswer::Preview { revision, planned, next } = answer else { return Err(unexpected_answer()) };
            // An undo of all clients must not take back what they write while the vote is open. That of one client
            // keeps its open end, so it also covers what a thief writes until then.
            if undo.client.is_none() {
                undo.until.get_or_insert(revision);
            }
            for Planned { subject, effect, overwrites } in planned {
                preview.groups.entry(effect).or_default().add(&subject, lists_all)?;
                if overwrites {
                    preview.overwritten.add(&subject, lists_all)?;
                }
            }
            from = next;
            if from.is_none() {
                return Ok(preview);
            }
        }
    }

    pub(crate) fn undo(&self) -> &Undo {
        &self.task.undo
    }

    /// The action of a proposal for this undo.
    pub(crate) fn action(&self) -> Action {
        self.task.action()
    }

    /// How many keys there are with each effect, under the names that the lists have.
    pub(crate) fn counts_json(&self) -> Value {
        let counts = self.groups.iter().map(|(effect, group)| (words::effect(*effect).0, group.count));
        counts.chain([("overwritten", self.overwritten.count)]).collect()
    }

    /// How many keys there are with each effect, and how many are overwritten.
    pub(super) fn counts(&self) -> (Vec<(Effect, u64)>, u64) {
        (self.groups.iter().map(|(effect, group)| (*effect, group.count)).collect(), self.overwritten.count)
    }

    /// Prints the keys below a heading, whatever becomes of them. Returns false, and prints nothing, if there are none.
    pub(super) fn print_keys(&self, heading: &str) -> Result<bool, Failure> {
        if self.groups.is_empty() {
            return Ok(false);
        }
        say(heading)?;
        for group in self.groups.values() {
            output::print(&group.lines()?)?;
        }
        Ok(true)
    }

    pub(super) fn is_needless(&self) -> bool {
        self.changes_nothing() && !self.releases
    }

    pub(super) fn changes_nothing(&self) -> bool {
        let stays = [Effect::Conflict, Effect::Erased, Effect::KeepLease, Effect::KeepAttachment];
        self.groups.keys().all(|effect| stays.contains(effect))
    }

    pub(crate) fn print(&self) -> Result<(), Failure> {
        say(match (self.changes_nothing(), self.releases) {
            (true, true) => "This undo would change no key.",
            (true, false) => "This undo would change nothing.",
            (false, _) => "This undo would do the following.",
        })?;
        let mut groups: Vec<_> = self.groups.iter().map(|(effect, group)| (words::effect(*effect).1, group)).collect();
        if self.overwritten.count > 0 {
            groups.push(("later changes of others that are OVERWRITTEN", &self.overwritten));
        }
        for (meaning, group) in groups {
            output::print(&format!("  {meaning}: {}\n{}", group.count, group.lines()?))?;
        }
        for advice in self.advice() {
            warn(advice)?;
        }
        if self.releases {
            say("Other accounts no longer pay for the values that this client has deleted or overwritten, and later \
                 undos pass over its changes.")?;
        }
        say("No undo brings back a lease that has ended, or the events that a compaction has taken from watches.")
    }

    /// What the operators have to decide or to do about conflicts and leases.
    fn advice(&self) -> impl Iterator<Item = &'static str> {
        let has = |effect| self.groups.contains_key(&effect);
        let advice = [
            (
                has(Effect::Conflict) && self.task.undo.client.is_some(),
                "A conflict may still hold what this client has written, if the other client has read it and written \
                 it back. Look at each one, or reset them all with --overwrite.",
            ),
            (
                self.releases,
                "This covers only the keys that this client has written. It may also have kept another client's lease \
                 alive or made it end, and others may have acted on its values. An undo without --client takes back \
                 all changes. Look at the leases of locks and leaders with `etcdctl lease timetolive --keys`.",
            ),
            (has(Effect::LeaseEnded), "With --without-leases, the keys whose lease has ended come back for good."),
            (
                has(Effect::Restore) && self.task.undo.drops_leases,
                "A key whose lease has ended comes back FOR GOOD. If it is a lock or names a leader, delete it.",
            ),
            (
                has(Effect::KeepLease),
                "A lease that stays has the time that this client has chosen, so a lock on it may never end. Look at \
                 it with `etcdctl lease timetolive --keys`, and revoke it.",
            ),
            (
                has(Effect::KeepAttachment),
                "A key that stays on a lease goes with that lease. To keep it, write it again.",
            ),
        ];
        advice.into_iter().filter_map(|(applies, sentence)| applies.then_some(sentence))
    }
}

/// Whether the same command has made the last undo. A vote for it would wait for the client's next writes.
async fn repeats_last_undo(auditor: &Auditor, undo: &Undo) -> Result<bool, Failure> {
    let Some(last) = auditor.last_undo().await? else { return Ok(false) };
    Ok(last.undo == Undo { until: undo.until.or(Some(last.begun)), ..undo.clone() })
}

impl Serialize for Preview {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let empty = Group::default();
        let groups = Effect::ALL.map(|it| (words::effect(it).0, self.groups.get(&it).unwrap_or(&empty)));
        let groups = groups.into_iter().chain([("overwritten", &self.overwritten)]);
        let lists = groups.map(|(name, group)| (name, group.subjects.listed(|it| Some(json!(Text(&it))))));
        lists.collect::<BTreeMap<_, _>>().serialize(serializer)
    }
}

#[cfg(test)]
mod tests;
