//! Which changes an undo takes back, and what it gives a key in their place.

use super::changes::{Act, Cause, Change, Held};
use synod_etcd::history::{Reach, Undo};
use synod_etcd::{LeaseId, Revision};
use synod_governance::audit::OPERATORS;
use synod_kernel::ClientId;

/// An undo that has begun.
#[derive(Clone)]
pub(super) struct Begun {
    /// The undo, which names the last revision that it undoes.
    pub(super) undo: Undo,
    /// The revision of the store when the undo began.
    pub(super) revision: Revision,
}

/// An undo, as it sees the history at one of its steps.
pub(super) struct Coverage<'a> {
    pub(super) undo: &'a Undo,
    pub(super) reach: Reach,
    /// Under the edition, the undos that still hold.
    pub(super) earlier: &'a [Begun],
    /// The changes after this revision are retained.
    pub(super) floor: Revision,
}

/// What a key gets from an undo.
#[derive(Debug)]
pub(super) struct Write {
    /// What the key gets; `None` for a deletion.
    pub(super) held: Option<Held>,
    /// The index of the change that the write stands for.
    pub(super) restored: Option<usize>,
    /// Whether a later change is in the way, which the undo does not take back.
    pub(super) is_conflict: bool,
}

/// The runs of consecutive changes of a key that an undo takes back.
struct Runs {
    /// For each run, the newest first, the index of the change before it.
    before: Vec<Option<usize>>,
    /// Whether another change has come after the newest run.
    is_blocked: bool,
}

impl Coverage<'_> {
    /// What the undo gives the key with these changes; none if the key stays as it is.
    pub(super) fn write(&self, changes: &[Change]) -> Option<Write> {
        let runs = self.runs(changes);
        let before_newest = *runs.before.first()?;
        let before_first = *runs.before.last()?;
        // If somebody has built on an earlier change, the undo takes that one back only when it is asked to.
        if self.reach == Reach::Full && runs.before.len() > 1 && self.undo.overwrites {
            return self.write_back(changes, before_first, true);
        }
        self.write_back(changes, before_newest, runs.is_blocked)
    }

    /// Goes back through the changes of a key, and finds the runs of consecutive ones that the undo takes back.
    fn runs(&self, changes: &[Change]) -> Runs {
        let mut runs = Runs { before: Vec::new(), is_blocked: false };
        let mut is_in_run = false;
        let mut reached = changes.len().checked_sub(1);
        while let Some(index) = reached.and_then(|index| self.origin(changes, index)) {
            if undoes(self.undo, &changes[index]) {
                is_in_run = true;
            } else if !self.was_undone(&changes[index]) {
                runs.is_blocked |= !is_in_run && runs.before.is_empty();
                if is_in_run {
                    runs.before.push(reached);
                }
                is_in_run = false;
            }
            reached = index.checked_sub(1);
        }
        if is_in_run {
            runs.before.push(reached);
        }
        runs
    }

    /// The write that gives a key what it had after the change `kept`; none if it has that, or if that is erased.
    fn write_back(&self, changes: &[Change], kept: Option<usize>, is_conflict: bool) -> Option<Write> {
        let latest = changes.len() - 1;
        let stands_for = |index: usize| if let Cause::Undo(it) = changes[index].cause { it } else { Some(index) };
        let (held, restored) = match kept.map(|index| &changes[index]) {
            Some(earlier) if earlier.is_erased => return None,
            Some(earlier) if earlier.has_lost_its_lease && !self.undo.drops_leases => {
                (None, if self.undo.client == Some(OPERATORS) { kept } else { Some(latest) }.and_then(stands_for))
            }
            Some(earlier) if earlier.has_lost_its_lease => {
                (earlier.held.clone().map(|held| Held { lease: LeaseId::NONE, ..held }), kept.and_then(stands_for))
            }
            earlier => (earlier.and_then(|earlier| earlier.held.clone()), kept.and_then(stands_for)),
        };
        (held != changes[latest].held).then_some(Write { held, restored, is_conflict })
    }

    /// The change that the change with this index stands for; none if that is no longer retained.
    fn origin(&self, changes: &[Change], index: usize) -> Option<usize> {
        match changes[index].cause {
            Cause::Undo(restored) if target(self.undo).is_some() => {
                restored.filter(|restored| changes[*restored].revision > self.floor)
            }
            _ => Some(index),
        }
    }

    fn was_undone(&self, change: &Change) -> bool {
        let has_covered = |Begun { undo, .. }: &Begun| change.key.starts_with(&undo.prefix) && undoes(undo, change);
        target(self.undo).is_some() && change.revision > self.floor && self.earlier.iter().any(has_covered)
    }
}

/// The one client whose deeds an undo takes back.
pub(super) fn target(undo: &Undo) -> Option<ClientId> {
    undo.client.filter(|client| *client != OPERATORS)
}

/// Whether an undo takes a change back. The end of a lease goes with each of its causes.
pub(super) fn undoes(undo: &Undo, change: &Change) -> bool {
    let covers = |client: Option<ClientId>, revision: Revision| {
        revision > undo.to && Some(revision) <= undo.until && undo.client.is_none_or(|it| client == Some(it))
    };
    covers(change.client(), change.revision)
        || match change.cause {
            Cause::Request | Cause::Undo(_) => false,
            Cause::Expiry { attached } => covers(change.client(), attached),
            Cause::LeaseEnd { granted, attached, revoked_by } => {
                covers(revoked_by, change.revision)
                    || attached.is_some_and(|it| covers(Some(it.client), it.revision))
                    || granted.is_some_and(|it| covers(Some(it.client), change.revision))
                    || granted.is_some_and(|it| undoes_grant(undo, it) && change.revision > undo.to)
            }
        }
}

/// Whether an undo takes the grant of a lease back. A grant makes no revision of its own.
pub(super) fn undoes_grant(undo: &Undo, Act { client, revision }: Act) -> bool {
    revision >= undo.to && Some(revision) <= undo.until && target(undo) == Some(client)
}

/// Adds an undo to those that hold, and removes the undos that it takes back or whose history has expired.
pub(super) fn remember(earlier: &mut Vec<Begun>, begun: &Begun, floor: Revision) {
    let undo = &begun.undo;
    let is_taken_back = |it: &Begun| {
        let is_between = it.revision >= undo.to && Some(it.revision) <= undo.until;
        target(undo).is_none() && is_between && it.undo.prefix.starts_with(&undo.prefix)
    };
    earlier.retain(|it| !is_taken_back(it) && it.revision > floor);
    earlier.extend((undo.client != Some(OPERATORS)).then(|| begun.clone()));
}
