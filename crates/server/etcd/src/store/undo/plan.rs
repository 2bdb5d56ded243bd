//! Works out what an undo does, for its preview and for its steps alike.
//!
//! An undo goes through the [keys](super::keys) in order. An undo for a client begins with the prefixes that it has
//! declared to be encrypted, and ends with its leases and its changes of users and roles. Each step plans a bounded
//! part, and returns the [`Place`] at which the next one goes on.

use super::coverage::Coverage;
use super::keys::Walk;
use crate::MAX_KEY_BYTES;
use crate::encryption::RuleState;
use crate::history::{Effect, Place, Planned, Reach, Undo};
use crate::number::LeaseId;
use crate::operation::Position;
use crate::store::{Store, legacy};
use crate::tables::{self, Act, OWNERS, Owner, Setting};
use alloc::format;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::rulebook::Undoing;

/// Bytes of an encoded line of a preview besides its subject.
const LINE_BYTES: usize = 6;

/// What an undo has to write for a line of its preview. A write stands for the change `restored`.
pub(super) enum WriteBack {
    Nothing,
    Put { value: Bytes, lease: LeaseId, restored: Option<Position> },
    Delete { restored: Option<Position> },
    EndLease(LeaseId),
    Reverse(Setting),
    EndEncryption(Bytes),
}

/// A line of an undo's preview, and what the undo writes for that line.
pub(super) struct PlanLine {
    pub(super) planned: Planned,
    pub(super) work: WriteBack,
}

/// A part of an undo, and what it may still cost.
pub(super) struct Plan {
    pub(super) lines: Vec<PlanLine>,
    pub(super) lines_max: usize,
    pub(super) visits: usize,
    pub(super) read_bytes: usize,
    /// Bytes that the plan's lines may still take in an answer.
    pub(super) line_bytes: usize,
}

/// What an undo finds when it looks through the keys of a lease.
enum LeaseKeys {
    /// The undo takes all of them back, so the lease can end.
    AllUndone,
    /// A key that stays depends on the lease.
    OneStays,
    /// The plan is full, and the next one goes on at this key.
    Unfinished(Bytes),
}

impl Plan {
    pub(super) fn is_full(&self) -> bool {
        self.visits == 0 || self.read_bytes == 0 || self.line_bytes == 0 || self.lines.len() >= self.lines_max
    }

    /// Counts that a key or a change was looked at, and so many bytes were read for it.
    pub(super) fn visit(&mut self, bytes: usize) {
        self.visits = self.visits.saturating_sub(1);
        self.read_bytes = self.read_bytes.saturating_sub(bytes);
    }

    pub(super) fn add(&mut self, planned: Planned, work: WriteBack) {
        self.line_bytes = self.line_bytes.saturating_sub(planned.subject.len() + LINE_BYTES);
        self.lines.push(PlanLine { planned, work });
    }
}

impl Store<'_, '_> {
    /// Adds what an undo does from a place on, and returns where it goes on.
    pub(super) fn plan(&self, undo: &Undo, reach: Reach, from: Option<Place>, plan: &mut Plan) -> Option<Place> {
        let coverage = self.coverage(undo, reach);
        let (key, begun) = match from {
            None => {
                self.plan_declarations(undo, plan);
                (undo.prefix.clone(), None)
            }
            Some(Place::Keys { key, change: None, .. }) => (key, None),
            Some(Place::Keys { key, change: Some(change), has_undone }) => {
                (key, Some(legacy::resumed_walk(change, has_undone)))
            }
            Some(Place::Changes { key, change, has_undone, is_blocked, latest }) => {
                (key, Some(Walk { next: Some(change), has_undone, is_blocked, latest, earlier: None }))
            }
            Some(Place::EarlierChanges { key, change, is_blocked, latest, earlier }) => {
                (key, Some(Walk { next: Some(change), has_undone: true, is_blocked, latest, earlier: Some(earlier) }))
            }
            Some(Place::Leases { lease, key }) => return Some(self.plan_leases(&coverage, lease, &key, plan)),
            Some(Place::Settings { before }) => return self.plan_settings(undo, before, plan),
        };
        match self.plan_keys(&coverage, &key, begun, plan) {
            Some(unfinished) => Some(unfinished),
            None => self.place_after_keys(undo),
        }
    }

    /// Plans to end the rules for the prefixes that the client has declared first, and still owns. They are few enough
    /// for one step. No undo takes back a later declaration of a prefix, because that could reverse a rotation.
    fn plan_declarations(&self, undo: &Undo, plan: &mut Plan) {
        for rule in self.all_rules() {
            let is_undone = undo.covers_grant(Act { client: rule.declared_by, revision: rule.declared_at })
                && rule.owner.client == rule.declared_by
                && rule.prefix.starts_with(&undo.prefix);
            if is_undone && rule.state != RuleState::Ended {
                plan.visit(0);
                let mut subject = [b"end-encryption:", &rule.prefix[..]].concat();
                // A longer subject could not be decoded from the preview. The work has the whole prefix.
                subject.truncate(MAX_KEY_BYTES);
                let planned = Planned { subject: subject.into(), effect: Effect::Setting, overwrites: false };
                plan.add(planned, WriteBack::EndEncryption(rule.prefix));
            }
        }
    }

    /// Where an undo goes on when all keys are done. Only the undo of all changes of a client has more to do.
    fn place_after_keys(&self, undo: &Undo) -> Option<Place> {
        if undo.client.is_none() || !undo.prefix.is_empty() {
            return None;
        }
        Some(match self.rules.undoing {
            Undoing::KeysAndLeases => Place::Leases { lease: LeaseId::NONE, key: Bytes::new() },
            Undoing::Legacy => Place::Settings { before: u64::MAX },
        })
    }

    /// Plans to end the leases that the client has granted, unless a key that the undo leaves depends on them. It
    /// begins at one key of one lease, and returns where it goes on.
    fn plan_leases(&self, coverage: &Coverage<'_>, first: LeaseId, first_key: &[u8], plan: &mut Plan) -> Place {
        for (entry, owner) in self.tables.range(&tables::owner(first), &[OWNERS + 1]) {
            let lease = tables::lease_in(&entry);
            if plan.is_full() {
                return Place::Leases { lease, key: Bytes::new() };
            }
            plan.visit(0);
            let Owner { client, granted, .. } = tables::read(owner);
            if !coverage.undo.covers_grant(Act { client, revision: granted }) {
                continue;
            }
            // The key from the last step is one of the lease at which that step has stopped.
            let from = if lease == first { first_key } else { &[] };
            let (effect, work) = match self.look_through_lease(coverage, lease, from, plan) {
                LeaseKeys::AllUndone => (Effect::EndLease, WriteBack::EndLease(lease)),
                LeaseKeys::OneStays => (Effect::KeepLease, WriteBack::Nothing),
                LeaseKeys::Unfinished(key) => return Place::Leases { lease, key },
            };
            plan.add(Planned { subject: format!("{:016x}", lease.get()).into(), effect, overwrites: false }, work);
        }
        Place::Settings { before: u64::MAX }
    }

    /// Looks through the keys of a lease from one on. In a preview they include those that the undo has yet to change.
    fn look_through_lease(&self, coverage: &Coverage<'_>, lease: LeaseId, from: &[u8], plan: &mut Plan) -> LeaseKeys {
        for (looked_at, key) in self.keys_of(lease, from).enumerate() {
            // Each step looks at one key at least, or an undo with small steps would never get on.
            if plan.is_full() && looked_at > 0 {
                return LeaseKeys::Unfinished(key.into_owned().into());
            }
            let current = self.current(&key).expect("a key of a lease exists");
            plan.visit(current.change.kv.value.stored().len());
            let origin = self.origin(coverage, current.position, current.change);
            let is_undone = origin.is_some_and(|(position, change)| self.undoes(coverage.undo, position, &change));
            if !is_undone {
                return LeaseKeys::OneStays;
            }
        }
        LeaseKeys::AllUndone
    }

    /// Plans to reverse the client's changes of users and roles, the newest first. They have no revisions of their own,
    /// so those changes count that were made while the store was at the revision to go back to, or later.
    fn plan_settings(&self, undo: &Undo, mut before: u64, plan: &mut Plan) -> Option<Place> {
        while !plan.is_full() {
            let (number, setting) = self.setting_before(before)?;
            if setting.revision < undo.to {
                return None;
            }
            before = number;
            plan.visit([&setting.before, &setting.after].into_iter().flatten().map(Bytes::len).sum());
            if let Some(planned) = Self::plan_setting(undo, &setting) {
                plan.add(planned, WriteBack::Reverse(setting));
            }
        }
        Some(Place::Settings { before })
    }
}
