//! Works out what an undo gives back to each key.
//!
//! For each key the undo *walks* back through the retained changes: past those that it does not undo, and then past
//! those that it does. What the key had before these is what it gets back. The key is in *conflict* if the walk has
//! passed a change that is not undone. That is decided when the key is written, so an undo overwrites nothing unasked
//! that was written while it ran.
//!
//! A full undo then walks on, as far back as it covers anything. If it finds a further covered change, somebody else
//! has built on that change, and the key is in conflict, too. Overwriting gives it what it had before the first of
//! them all.

use super::coverage::Coverage;
use super::plan::{Plan, PlanLine, WriteBack};
use crate::answer::EventKind;
use crate::history::{Earlier, Effect, Place, Planned, Reach, Undo};
use crate::number::{LeaseId, Revision};
use crate::operation::Position;
use crate::store::read::KnownKey;
use crate::store::{Store, legacy};
use crate::tables::{self, Cause, Change, StoredKeyValue};
use bytes::Bytes;
use synod_governance::audit::OPERATORS;
use synod_kernel::rulebook::Undoing;

/// How far the walk through the changes of one key has come.
#[derive(Clone, Copy)]
pub(in crate::store) struct Walk {
    /// The next change to look at.
    pub(in crate::store) next: Option<Position>,
    /// Whether the walk has passed a change that is undone.
    pub(in crate::store) has_undone: bool,
    /// Whether the walk has passed a change that is not undone.
    pub(in crate::store) is_blocked: bool,
    /// The latest change of the key when the walk began, if that is known.
    pub(in crate::store) latest: Option<Position>,
    /// What a full undo has found since it has passed the newest consecutive changes that are undone.
    pub(in crate::store) earlier: Option<Earlier>,
}

/// A change of a key, and where it is.
struct Located {
    position: Position,
    change: Change,
}

impl Walk {
    fn from_latest(latest: Position) -> Self {
        Self { next: Some(latest), has_undone: false, is_blocked: false, latest: Some(latest), earlier: None }
    }

    /// Passes a change that is undone.
    fn pass_undone(&mut self) {
        self.has_undone = true;
        if let Some(earlier) = &mut self.earlier {
            earlier.has_undone = true;
            // This is now the first undone change, and the walk has yet to come to the one before it.
            earlier.before_first = None;
        }
    }

    /// In a full undo, passes a change that is not undone and is older than one that is.
    fn pass_before_undone(&mut self, position: Position) {
        let first_found = Earlier { before_newest: position, has_undone: false, before_first: None };
        let earlier = self.earlier.get_or_insert(first_found);
        // Of several such changes in a row, the newest has the value to go back to.
        if earlier.before_first.is_none() {
            earlier.before_first = Some(position);
        }
    }

    /// Once the walk has ended, the change before the newest consecutive ones that are undone.
    fn before_newest(&self) -> Option<Position> {
        match self.earlier {
            Some(earlier) => Some(earlier.before_newest),
            // The walk has not gone past that change, so it has stopped there.
            None => self.next,
        }
    }

    /// The next change, unless it is too old to be undone.
    fn ahead(&self, coverage: &Coverage<'_>) -> Option<Position> {
        // Once something is undone, the walk also passes what earlier undos have covered, which may lie further back.
        let end = if self.has_undone { coverage.lowest_revision() } else { coverage.undo.to };
        self.next.filter(|next| next.revision > end)
    }
}

impl Located {
    /// The change whose result this one has: its own, unless an undo has written it.
    fn stands_for(&self) -> Option<Position> {
        match self.change.cause() {
            Cause::Undo(restored) => restored,
            Cause::Request | Cause::KeptLease(_) | Cause::LeaseEnd { .. } | Cause::LegacyExpiry => Some(self.position),
        }
    }
}

impl Store<'_, '_> {
    /// Plans the keys from a given key on, whose walk may have begun. Returns where the plan goes on, unless all keys
    /// are done.
    pub(super) fn plan_keys(
        &self,
        coverage: &Coverage<'_>,
        from: &[u8],
        mut begun: Option<Walk>,
        plan: &mut Plan,
    ) -> Option<Place> {
        // These include the deleted keys, which the undo may have to bring back.
        let keys = self.latest_changes(from, None).take_while(|known| known.key.starts_with(&coverage.undo.prefix));
        for KnownKey { key, latest, .. } in keys {
            let key = Bytes::from(key.into_owned());
            let latest: Position = tables::read(latest);
            if plan.is_full() {
                return Some(Place::Keys { key, change: None, has_undone: false });
            }
            // A key counts even if nothing of it is undone, or one step could go through the whole store.
            plan.visit(0);
            // Only the first key can have a walk from the step before.
            let mut walk = match begun.take() {
                Some(walk) if key == from && !self.must_begin_again(coverage, &walk, latest) => walk,
                Some(_) | None => Walk::from_latest(latest),
            };
            let unfinished_at = self.walk(coverage, &key, &mut walk, plan);
            if let Some(change) = unfinished_at {
                return Some(self.place_within_key(key, change, walk));
            }
            if walk.has_undone {
                self.plan_key(coverage.undo, key, latest, walk, plan);
            }
        }
        None
    }

    /// The place from which the next step resumes an unfinished walk, at `change`.
    fn place_within_key(&self, key: Bytes, change: Position, walk: Walk) -> Place {
        let Walk { has_undone, is_blocked, latest, earlier, .. } = walk;
        if let Some(earlier) = earlier {
            return Place::EarlierChanges { key, change, is_blocked, latest, earlier };
        }
        match self.rules.undoing {
            Undoing::KeysAndLeases => Place::Changes { key, change, has_undone, is_blocked, latest },
            Undoing::Legacy => Place::Keys { key, change: Some(change), has_undone },
        }
    }

    /// Whether a walk has to begin again, because the key has since gone with a lease whose end the undo covers. That
    /// deletion could hide a put that the undo must not overwrite. A walk that meets such a put ends there, so nobody
    /// can keep an undo at one key in this way. The walk of a full undo goes on, but each covered lease ends only once.
    fn must_begin_again(&self, coverage: &Coverage<'_>, walk: &Walk, latest: Position) -> bool {
        match self.rules.undoing {
            Undoing::KeysAndLeases if walk.latest != Some(latest) => {
                let change = self.change(latest);
                let is_end_of_lease = matches!(change.cause(), Cause::LeaseEnd { .. } | Cause::LegacyExpiry);
                is_end_of_lease && self.undoes(coverage.undo, latest, &change)
            }
            Undoing::KeysAndLeases | Undoing::Legacy => false,
        }
    }

    /// Walks back through the changes of a key. Returns the next change if the plan is full before the walk has ended.
    fn walk(&self, coverage: &Coverage<'_>, key: &[u8], walk: &mut Walk, plan: &mut Plan) -> Option<Position> {
        while let Some(reached) = walk.ahead(coverage) {
            // The walk also ends where the history of the key does.
            let stored = self.change_of(key, reached)?;
            // The write of an earlier undo may stand for the change that it has restored. The walk then jumps there.
            let (position, change) = self.origin(coverage, reached, stored)?;
            if self.undoes(coverage.undo, position, &change) {
                walk.pass_undone();
            } else if self.was_undone(coverage, position, &change) {
                // An earlier undo has covered this change, so it is neither a conflict nor a value to go back to.
            } else if walk.has_undone {
                // The key can go back to this change. Only a full undo looks for covered changes before it.
                let looks_further = coverage.reach == Reach::Full && position.revision > coverage.undo.to;
                if !looks_further {
                    return None;
                }
                walk.pass_before_undone(reached);
            } else {
                // This change is newer than all that are undone, so going back would overwrite it.
                walk.is_blocked = true;
            }
            walk.next = change.predecessor();
            plan.visit(change.kv.value.stored().len());
            // This comes after the change is passed, so each step gets on, however little it may do.
            if plan.is_full() {
                return walk.ahead(coverage);
            }
        }
        None
    }

    /// Plans what a key gets once its walk has ended.
    fn plan_key(&self, undo: &Undo, key: Bytes, latest: Position, walk: Walk, plan: &mut Plan) {
        let current = Located { position: latest, change: self.change(latest) };
        let has_later_change = self.is_conflict(undo, &current, &walk);
        let Some(earlier) = walk.earlier.filter(|earlier| earlier.has_undone) else {
            // The undone changes are consecutive, so there is only one value to go back to.
            let Some(line) = self.line_for(undo, &key, &current, walk.before_newest(), plan) else { return };
            if has_later_change {
                add_conflict(undo, line, &current, plan);
            } else {
                plan.add(line.planned, line.work);
            }
            return;
        };

        // Somebody else has built on a change that is undone. If the walk has passed no change before the first undone
        // one, it has stopped at the change to go back to.
        let before_first = earlier.before_first.or(walk.next);
        let full = self.line_for(undo, &key, &current, before_first, plan);
        if !undo.overwrites && !has_later_change {
            // The newest changes are taken back without asking, and the key remains a conflict. That also holds if they
            // have put the first value back, because they have still replaced what somebody else has written.
            let newest = self.line_for(undo, &key, &current, Some(earlier.before_newest), plan);
            if let Some(line) = newest {
                plan.add(line.planned, line.work);
                let effect = kind_of_conflict(undo, &current.change);
                plan.add(Planned { subject: key, effect, overwrites: false }, WriteBack::Nothing);
                return;
            }
        }
        // A key that already has its value from before the first undone change is no conflict.
        if let Some(line) = full {
            add_conflict(undo, line, &current, plan);
        }
    }

    /// The line that gives a key what it had after the change `target`. `None` if the key has that already.
    fn line_for(
        &self,
        undo: &Undo,
        key: &Bytes,
        current: &Located,
        target: Option<Position>,
        plan: &mut Plan,
    ) -> Option<PlanLine> {
        let target = target.and_then(|position| Some(Located { position, change: self.change_of(key, position)? }));
        let value = target.as_ref().map(|it| self.whole_value(it.position, &it.change.kv.value)).unwrap_or_default();
        plan.visit(current.change.kv.value.stored().len() + value.len());
        plan.visits = plan.visits.saturating_sub(self.take_rebuilding());

        let (effect, work) = self.restoration(undo, current, target, value);
        if changes_nothing(&current.change, effect, &work) {
            return None;
        }
        Some(PlanLine { planned: Planned { subject: key.clone(), effect, overwrites: false }, work })
    }

    /// What it takes to give a key the result of the change `target`, which has written `value`, or to remove the key
    /// if there is no such change.
    fn restoration(
        &self,
        undo: &Undo,
        current: &Located,
        target: Option<Located>,
        value: Bytes,
    ) -> (Effect, WriteBack) {
        let restored = target.as_ref().and_then(Located::stands_for);
        let put = match target {
            Some(Located { change, .. }) if change.kind == EventKind::Put => change,
            Some(_) | None => return (Effect::Delete, WriteBack::Delete { restored }),
        };
        // An erased put has an empty value and no salt. Restoring it would write a value that the key never had.
        let is_erased = put.author.as_ref().is_some_and(|author| author.salt.is_none());
        if is_erased {
            (Effect::Erased, WriteBack::Nothing)
        } else if self.has_its_lease(&put.kv) {
            (Effect::Restore, WriteBack::Put { value, lease: put.kv.lease, restored })
        } else if undo.drops_leases {
            (Effect::Restore, WriteBack::Put { value, lease: LeaseId::NONE, restored })
        } else if undo.client == Some(OPERATORS) {
            // An undo that is taken back gives the key to the changes that it had covered, for the next undo to find.
            (Effect::LeaseEnded, WriteBack::Delete { restored })
        } else {
            // This deletion restores nothing, so a later undo can still bring the key back without its lease.
            (Effect::LeaseEnded, WriteBack::Delete { restored: current.stands_for() })
        }
    }

    /// Whether the key has a later change that the undo does not cover.
    fn is_conflict(&self, undo: &Undo, current: &Located, walk: &Walk) -> bool {
        // The walk has passed such a change. A walk that was resumed from a `Place::Keys` does not know where it has
        // begun, so it may have missed a part of the changes, and the key's current change decides below.
        let knows_its_beginning = walk.latest.is_some();
        if walk.is_blocked && knows_its_beginning {
            return true;
        }
        // Or the key was changed between two steps of the walk, which has therefore not seen that change.
        if walk.latest == Some(current.position) || self.undoes(undo, current.position, &current.change) {
            return false;
        }
        match self.rules.undoing {
            Undoing::KeysAndLeases => true,
            Undoing::Legacy => !legacy::overlooks(undo, current.position, self.client_of(&current.change)),
        }
    }

    /// Whether the lease of an earlier value still runs. A later lease with the same id is a different lease.
    fn has_its_lease(&self, StoredKeyValue { lease, mod_revision, .. }: &StoredKeyValue) -> bool {
        if *lease == LeaseId::NONE {
            return true;
        }
        // A lease without an owner was granted before the retention, and counts as older than every value.
        let granted = self.owner(*lease).map_or(Revision::default(), |owner| owner.granted);
        self.lease(*lease).is_some() && granted < *mod_revision
    }
}

/// Adds the line for a key that is in conflict. Unless the undo overwrites, the line only names the key.
fn add_conflict(undo: &Undo, line: PlanLine, current: &Located, plan: &mut Plan) {
    let PlanLine { planned, work } = line;
    if undo.overwrites {
        plan.add(Planned { overwrites: true, ..planned }, work);
    } else {
        let effect = kind_of_conflict(undo, &current.change);
        plan.add(Planned { effect, ..planned }, WriteBack::Nothing);
    }
}

/// Whether the key is already as the undo would leave it. An erased value and an ended lease are listed all the same.
fn changes_nothing(current: &Change, effect: Effect, work: &WriteBack) -> bool {
    let exists = current.kind == EventKind::Put;
    if let WriteBack::Put { value, lease, .. } = work {
        exists && current.kv.value.current() == value && current.kv.lease == *lease
    } else {
        !exists && effect == Effect::Delete
    }
}

/// The operators have to learn if the value that stays still hangs on a lease to which the undone client attached it.
fn kind_of_conflict(undo: &Undo, current: &Change) -> Effect {
    if let Cause::KeptLease(attached) = current.cause()
        && undo.covers(Some(attached.client), attached.revision)
    {
        return Effect::KeepAttachment;
    }
    Effect::Conflict
}
