//! Works out what an undo does, for its preview and for its steps alike.
//!
//! An undo goes through the keys in order. For each key it walks back through the retained changes: past those that it
//! does not undo, and then past those that it does. What the key had before these is what it gets back. The key is in
//! *conflict* if the walk has passed a change that is not undone. That is decided when the key is written, so an undo
//! overwrites nothing unasked that was written while it ran. An undo for a client then goes through the leases, and
//! through the changes of users and roles.

use super::coverage::Coverage;
use crate::answer::{EventKind, KeyValue};
use crate::history::{Effect, Place, Planned, Undo};
use crate::number::{LeaseId, Revision};
use crate::operation::Position;
use crate::store::Store;
use crate::store::read::KnownKey;
use crate::tables::{self, Act, Cause, Change, OWNERS, Owner, Setting};
use alloc::format;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_governance::audit::OPERATORS;

/// What an undo has to write for a line of its preview.
pub(super) enum WriteBack {
    Nothing,
    /// Puts a value, or else deletes the key. The write stands for the change `restored`.
    Write {
        value: Option<(Bytes, LeaseId)>,
        restored: Option<Position>,
    },
    EndLease(LeaseId),
    Reverse(Setting),
}

/// A line of an undo's preview, and what the undo writes for that line.
pub(super) struct PlanLine {
    pub(super) planned: Planned,
    pub(super) work: WriteBack,
}

/// A part of an undo, and what it may still cost.
pub(super) struct Plan {
    pub(super) lines: Vec<PlanLine>,
    pub(super) visits: usize,
    pub(super) read_bytes: usize,
    /// Bytes that the plan's lines may still take in an answer.
    pub(super) line_bytes: usize,
}

/// How far the walk through the changes of one key has come.
#[derive(Clone, Copy)]
struct Walk {
    /// The next change to look at. Once the walk has ended, the key gets back what it had after this change.
    next: Option<Position>,
    /// Whether the walk has passed a change that is undone, and one that is not.
    has_undone: bool,
    is_blocked: bool,
    /// The latest change of the key when the walk began, if that is known.
    latest: Option<Position>,
}

impl Plan {
    fn is_full(&self) -> bool {
        self.visits == 0 || self.read_bytes == 0 || self.line_bytes == 0
    }

    fn visit(&mut self, bytes: usize) {
        (self.visits, self.read_bytes) = (self.visits.saturating_sub(1), self.read_bytes.saturating_sub(bytes));
    }

    fn add(&mut self, planned: Planned, work: WriteBack) {
        self.line_bytes = self.line_bytes.saturating_sub(planned.subject.len() + 6);
        self.lines.push(PlanLine { planned, work });
    }
}

impl Store<'_, '_> {
    /// Adds what an undo does from a place on, and returns where it goes on.
    pub(super) fn plan(&self, undo: &Undo, from: Option<Place>, plan: &mut Plan) -> Option<Place> {
        let coverage = self.coverage(undo);
        let (key, walk) = match from {
            Some(Place::Settings { before }) => return self.plan_settings(undo, before, plan),
            Some(Place::Leases { lease, key }) => return Some(self.plan_leases(&coverage, lease, &key, plan)),
            Some(Place::Keys { key, change: next, has_undone }) => {
                (key, next.map(|_| Walk { next, has_undone, is_blocked: false, latest: None }))
            }
            Some(Place::Changes { key, change, has_undone, is_blocked, latest }) => {
                (key, Some(Walk { next: Some(change), has_undone, is_blocked, latest }))
            }
            None => (undo.prefix.clone(), None),
        };
        self.plan_keys(&coverage, &key, walk, plan).or(self.place_after_keys(undo))
    }

    /// Where an undo goes on when all keys are done. Only the undo of all changes of a client has more to do.
    fn place_after_keys(&self, undo: &Undo) -> Option<Place> {
        match undo.client.filter(|_| undo.prefix.is_empty()) {
            Some(_) if self.edition().is_some() => Some(Place::Leases { lease: LeaseId::NONE, key: Bytes::new() }),
            Some(_) => Some(Place::Settings { before: u64::MAX }),
            None => None,
        }
    }

    /// Plans the keys from a given key on, whose walk may have begun. Returns where the plan goes on, unless all keys
    /// are done.
    fn plan_keys(
        &self,
        coverage: &Coverage<'_>,
        from: &[u8],
        mut begun: Option<Walk>,
        plan: &mut Plan,
    ) -> Option<Place> {
        let keys = self.latest_changes(from, None).take_while(|known| known.key.starts_with(&coverage.undo.prefix));
        for KnownKey { key, latest, .. } in keys {
            let (key, latest) = (Bytes::from(key.into_owned()), tables::read::<Position>(latest));
            if plan.is_full() {
                return Some(Place::Keys { key, change: None, has_undone: false });
            }
            let fresh = Walk { next: Some(latest), has_undone: false, is_blocked: false, latest: Some(latest) };
            let goes_on = |walk: &Walk| key == from && !self.is_overtaken(coverage, walk, latest);
            let mut walk = begun.take().filter(goes_on).unwrap_or(fresh);
            plan.visit(0);
            if let Some(change) = self.walk(coverage, &key, &mut walk, plan) {
                let Walk { has_undone, is_blocked, latest, .. } = walk;
                return Some(match self.edition() {
                    Some(_) => Place::Changes { key, change, has_undone, is_blocked, latest },
                    None => Place::Keys { key, change: Some(change), has_undone },
                });
            }
            if walk.has_undone {
                self.plan_key(coverage, key, latest, walk, plan);
            }
        }
        None
    }

    /// Whether a walk has to begin again, because the key has since gone with a lease whose end the undo covers. That
    /// deletion could hide a put that the undo must not overwrite. A walk that meets such a put ends there, so nobody
    /// can keep an undo at one key in this way.
    fn is_overtaken(&self, coverage: &Coverage<'_>, walk: &Walk, latest: Position) -> bool {
        let is_covered_end = |change: Change| {
            matches!(change.cause(), Cause::Expiry | Cause::LeaseEnd { .. })
                && self.undoes(coverage.undo, latest, &change)
        };
        self.edition().is_some() && walk.latest != Some(latest) && is_covered_end(self.change(latest))
    }

    /// Walks back through the changes of a key. Returns the next change if the plan is full before the walk has ended.
    fn walk(&self, coverage: &Coverage<'_>, key: &[u8], walk: &mut Walk, plan: &mut Plan) -> Option<Position> {
        let lowest = coverage.lowest_revision();
        let ahead =
            |walk: &Walk| walk.next.filter(|it| it.revision > if walk.has_undone { lowest } else { coverage.undo.to });
        while let Some(position) = ahead(walk) {
            let (position, change) = self.origin(coverage, position, self.change_of(key, position)?)?;
            if self.undoes(coverage.undo, position, &change) {
                walk.has_undone = true;
            } else if !self.was_undone(coverage, position, &change) {
                if walk.has_undone {
                    return None;
                }
                walk.is_blocked = true;
            }
            walk.next = change.predecessor();
            plan.visit(change.kv.value.len());
            if plan.is_full() {
                return ahead(walk);
            }
        }
        None
    }

    /// Plans to give a key back what it had where its walk has ended.
    fn plan_key(&self, coverage: &Coverage<'_>, key: Bytes, latest: Position, walk: Walk, plan: &mut Plan) {
        let (undo, current) = (coverage.undo, self.change(latest));
        let earlier = walk.next.and_then(|at| self.change_of(&key, at));
        let stands_for =
            |at, change: &Change| if let Cause::Undo(restored) = change.cause() { restored } else { Some(at) };
        let restored = walk.next.zip(earlier.as_ref()).and_then(|(at, change)| stands_for(at, change));
        let earlier = earlier.filter(|change| change.kind == EventKind::Put);
        plan.visit(current.kv.value.len() + earlier.as_ref().map_or(0, |change| change.kv.value.len()));
        // A preview can begin at any place. In release 0.8.0, a change from before the undo's start was no conflict.
        let author = current.author.as_ref().map(|author| author.client);
        let is_covered =
            self.undoes(undo, latest, &current) || self.edition().is_none() && undo.reaches(author, latest.revision);
        let is_written_since = walk.latest != Some(latest) && !is_covered;
        let is_conflict = is_written_since || walk.is_blocked && walk.latest.is_some();
        let put = |value, lease| (Effect::Restore, WriteBack::Write { value: Some((value, lease)), restored });
        let (effect, work) = match earlier {
            None => (Effect::Delete, WriteBack::Write { value: None, restored }),
            Some(Change { author: Some(author), .. }) if author.salt.is_none() => (Effect::Erased, WriteBack::Nothing),
            Some(Change { kv, .. }) if self.has_its_lease(&kv) => put(kv.value, kv.lease),
            Some(Change { kv, .. }) if undo.drops_leases => put(kv.value, LeaseId::NONE),
            // An undo that is taken back gives the key to the changes that it had covered, for the next undo to find.
            Some(_) if undo.client == Some(OPERATORS) => {
                (Effect::LeaseEnded, WriteBack::Write { value: None, restored })
            }
            // This deletion restores nothing, so a later undo can still bring the key back without its lease.
            Some(_) => (Effect::LeaseEnded, WriteBack::Write { value: None, restored: stands_for(latest, &current) }),
        };
        let exists = current.kind == EventKind::Put;
        let is_as_it_was = match &work {
            WriteBack::Write { value: Some((value, lease)), .. } => {
                exists && (&current.kv.value, &current.kv.lease) == (value, lease)
            }
            _ => effect == Effect::Delete && !exists,
        };
        let conflict = match current.cause() {
            Cause::KeptLease(attached) if undo.covers(Some(attached.client), attached.revision) => {
                Effect::KeepAttachment
            }
            _ => Effect::Conflict,
        };
        match (is_as_it_was, is_conflict && !undo.overwrites) {
            (true, _) => {}
            (_, true) => plan.add(Planned { subject: key, effect: conflict, overwrites: false }, WriteBack::Nothing),
            (_, false) => plan.add(Planned { subject: key, effect, overwrites: is_conflict }, work),
        }
    }

    /// Whether the lease of an earlier value still runs. A later lease with the same id is a different lease.
    fn has_its_lease(&self, KeyValue { lease, mod_revision, .. }: &KeyValue) -> bool {
        let granted = self.owner(*lease).map_or(Revision::default(), |owner| owner.granted);
        *lease == LeaseId::NONE || self.lease(*lease).is_some() && granted < *mod_revision
    }

    /// Plans to end the leases that the client has granted, unless a key that the undo leaves depends on them. It
    /// begins at one key of one lease, and returns where it goes on.
    fn plan_leases(&self, coverage: &Coverage<'_>, first: LeaseId, first_key: &[u8], plan: &mut Plan) -> Place {
        for (entry, owner) in self.tables.range(&tables::owner(first), &[OWNERS + 1]) {
            let (lease, Owner { client, granted }) = (tables::lease_in(&entry), tables::read(owner));
            if plan.is_full() {
                return Place::Leases { lease, key: Bytes::new() };
            }
            plan.visit(0);
            if !coverage.undo.covers_grant(Act { client, revision: granted }) {
                continue;
            }
            let (mut effect, mut work) = (Effect::EndLease, WriteBack::EndLease(lease));
            for (looked_at, key) in self.keys_of(lease, if lease == first { first_key } else { &[] }).enumerate() {
                if plan.is_full() && looked_at > 0 {
                    return Place::Leases { lease, key: key.into_owned().into() };
                }
                let current = self.current(&key).expect("a key of a lease exists");
                plan.visit(current.change.kv.value.len());
                let origin = self.origin(coverage, current.position, current.change);
                if !origin.is_some_and(|(position, change)| self.undoes(coverage.undo, position, &change)) {
                    (effect, work) = (Effect::KeepLease, WriteBack::Nothing);
                    break;
                }
            }
            plan.add(Planned { subject: format!("{:016x}", lease.get()).into(), effect, overwrites: false }, work);
        }
        Place::Settings { before: u64::MAX }
    }

    /// Plans to reverse the client's changes of users and roles, the newest first. They have no revisions of their own,
    /// so those changes count that were made while the store was at the revision to go back to, or later.
    fn plan_settings(&self, undo: &Undo, mut before: u64, plan: &mut Plan) -> Option<Place> {
        while !plan.is_full() {
            let setting;
            (before, setting) = self.setting_before(before).filter(|(_, setting)| setting.revision >= undo.to)?;
            plan.visit([&setting.before, &setting.after].into_iter().flatten().map(Bytes::len).sum());
            if let Some(planned) = Self::plan_setting(undo, &setting) {
                plan.add(planned, WriteBack::Reverse(setting));
            }
        }
        Some(Place::Settings { before })
    }
}
