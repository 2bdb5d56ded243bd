//! What an undo would change, before anybody votes for it.

use super::words;
use crate::audit::auditor::Auditor;
use crate::ceremony::connection::unexpected_answer;
use crate::ceremony::text::{quoted, say};
use crate::failure::Failure;
use crate::files::Spool;
use crate::output::{self, Text};
use crate::reporting::warn;
use serde::{Serialize, Serializer};
use serde_json::json;
use std::collections::BTreeMap;
use synod_etcd::history::{Effect, HistoryAnswer, HistoryRequest, Planned, Undo};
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
    pub(super) undo: Undo,
    groups: BTreeMap<Effect, Group>,
    /// The keys whose later changes are overwritten. These keys are in one of the other groups, too.
    overwritten: Group,
    /// Whether the undo is for one client under an edition. Such an undo frees budgets even if it writes nothing.
    releases: bool,
}

impl Preview {
    pub(super) async fn read(auditor: &Auditor, undo: Undo, lists_all: bool) -> Result<Self, Failure> {
        let releases =
            auditor.cluster().contents().edition().is_some() && undo.client.is_some_and(|client| client != OPERATORS);
        let mut preview = Self { undo, groups: BTreeMap::new(), overwritten: Group::default(), releases };
        let mut from = None;
        loop {
            let answer = auditor.ask_store(&HistoryRequest::Preview { undo: preview.undo.clone(), from }).await?;
            let HistoryAnswer::Preview { revision, planned, next } = answer else { return Err(unexpected_answer()) };
            preview.undo.until = preview.undo.until.or(preview.undo.client.is_none().then_some(revision));
            for Planned { subject, effect, overwrites } in planned {
                let group = preview.groups.entry(effect).or_default();
                for group in [group].into_iter().chain(overwrites.then_some(&mut preview.overwritten)) {
                    group.count += 1;
                    if lists_all || group.count <= LISTED {
                        group.subjects.push(&subject)?;
                    }
                }
            }
            from = next;
            if from.is_none() {
                return Ok(preview);
            }
        }
    }

    pub(super) fn is_needless(&self) -> bool {
        self.changes_nothing() && !self.releases
    }

    fn changes_nothing(&self) -> bool {
        let stays = [Effect::Conflict, Effect::Erased, Effect::KeepLease, Effect::KeepAttachment];
        self.groups.keys().all(|effect| stays.contains(effect))
    }

    pub(super) fn print(&self) -> Result<(), Failure> {
        say(match (self.changes_nothing(), self.releases) {
            (true, true) => "This undo would change no key.",
            (true, false) => "This undo would change nothing.",
            (false, _) => "This undo would do the following.",
        })?;
        let overwritten = Some(("later changes of others that are OVERWRITTEN", &self.overwritten));
        let groups = self.groups.iter().map(|(effect, group)| (words::effect(*effect).1, group));
        for (meaning, Group { count, subjects }) in groups.chain(overwritten.filter(|(_, group)| group.count > 0)) {
            let lines =
                (0..LISTED).zip(subjects.items()).map(|(_, subject)| Ok(format!("    {}\n", quoted(&subject?))));
            let listed = lines.collect::<Result<String, Failure>>()?;
            let more = if *count > LISTED { "    and more, which --dry-run --json lists\n" } else { "" };
            output::print(&format!("  {meaning}: {count}\n{listed}{more}"))?;
        }
        self.advice().try_for_each(warn)?;
        if self.releases {
            say(
                "The other clients no longer pay for the values that this client has deleted or overwritten, and later \
                 undos pass over its changes.",
            )?;
        }
        say("No undo brings back a lease that has ended, or the events that a compaction has taken from watches.")
    }

    /// What the operators have to decide or to do about leases.
    fn advice(&self) -> impl Iterator<Item = &'static str> {
        let has = |effect| self.groups.contains_key(&effect);
        let advice = [
            (has(Effect::LeaseEnded), "With --without-leases, the keys whose lease has ended come back for good."),
            (
                has(Effect::Restore) && self.undo.drops_leases,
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

impl Serialize for Preview {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let empty = Group::default();
        let groups = Effect::ALL.map(|it| (words::effect(it).0, self.groups.get(&it).unwrap_or(&empty)));
        let groups = groups.into_iter().chain([("overwritten", &self.overwritten)]);
        let lists = groups.map(|(name, group)| (name, group.subjects.listed(|it| Some(json!(Text(&it))))));
        lists.collect::<BTreeMap<_, _>>().serialize(serializer)
    }
}
