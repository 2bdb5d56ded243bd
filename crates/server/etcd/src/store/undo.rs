//! Undoes changes by writing new revisions, in bounded steps.
//!
//! An undo goes through the keys in order. For each key it walks back through the retained changes: past those that it
//! does not undo, and then past those that it does. What the key had before these is what it gets back. The key is in
//! *conflict* if its latest change is not among those that are undone. That is decided when the key is written, so an
//! undo overwrites nothing unasked that was written while it ran.
//!
//! The preview and the undo share [`Store::plan`], and differ only in whether they write.

use super::Store;
use super::history::{PAGE_BYTES, READ_BYTES};
use crate::answer::{EventKind, KeyValue};
use crate::history::MAX_HISTORY_ITEMS;
use crate::history::{Effect, HistoryAnswer, HistoryError, HistoryRequest, Place, Planned, Progress, Undo};
use crate::number::{LeaseId, Revision};
use crate::operation::Position;
use crate::tables::{self, Change, Setting, UNDO};
use alloc::vec::Vec;
use alloc::{format, vec};
use bytes::Bytes;
use synod_governance::audit::Log;
use synod_kernel::{Encode, wire};

/// Keys and changes that a page of a preview looks at, at most, and that a step does.
const PREVIEW_VISITS: usize = MAX_HISTORY_ITEMS;
pub(super) const STEP_VISITS: usize = 5000;

/// The last undo.
pub(super) struct Running {
    pub(super) progress: Progress,
    /// Where it goes on, unless it has just begun or has ended.
    next: Option<Place>,
}

wire!(struct Running { progress, next });

/// What an undo has to write for a line of its preview.
enum Work {
    Nothing,
    Put { value: Bytes, lease: LeaseId },
    Delete,
    Reverse(Setting),
}

/// A part of an undo, and what it may still cost.
struct Plan {
    lines: Vec<(Planned, Work)>,
    visits: usize,
    read_bytes: usize,
    /// Bytes that its lines may still take in an answer.
    line_bytes: usize,
}

impl Plan {
    fn is_full(&self) -> bool {
        self.visits == 0 || self.read_bytes == 0 || self.line_bytes == 0
    }

    fn visit(&mut self, bytes: usize) {
        (self.visits, self.read_bytes) = (self.visits.saturating_sub(1), self.read_bytes.saturating_sub(bytes));
    }

    fn add(&mut self, planned: Planned, work: Work) {
        self.line_bytes = self.line_bytes.saturating_sub(planned.subject.len() + 6);
        self.lines.push((planned, work));
    }
}

impl Undo {
    /// What the audit log says of it.
    fn subject(&self, log: Log<'_>) -> Vec<u8> {
        let (to, until) = (self.to, self.until.unwrap_or(self.to));
        let name = |client| log.account(client).map_or_else(|| format!("{client}"), |account| account.client.name);
        let client = self.client.map(|client| format!(" of client {}", name(client))).unwrap_or_default();
        let overwrites = if self.overwrites { " overwriting" } else { "" };
        let leases = if self.drops_leases { " without leases" } else { "" };
        let below = if self.prefix.is_empty() { "" } else { " below " };
        [format!("after {to} until {until}{client}{overwrites}{leases}{below}").as_bytes(), &self.prefix].concat()
    }

    /// Whether it names this change, which lies after the revision to go back to.
    fn covers(&self, position: Position, change: &Change) -> bool {
        self.until.is_none_or(|last| position.revision <= last)
            && self.client.is_none_or(|client| change.author.as_ref().is_some_and(|author| author.client == client))
    }
}

impl Store<'_, '_> {
    pub(super) fn last_undo(&self) -> Option<Running> {
        self.tables.get(&[UNDO]).map(tables::read)
    }

    /// Whether a change is undone. The end of a lease is undone with the put that has attached the key, however late.
    fn undoes(&self, undo: &Undo, position: Position, change: &Change) -> bool {
        let attached = change.previous.filter(|_| change.author.as_ref().is_some_and(|author| author.is_expiry));
        undo.covers(position, change)
            || attached.is_some_and(|put| put.revision > undo.to && undo.covers(put, &self.change(put)))
    }

    fn check_retained(&self, undo: &Undo) -> Result<(), HistoryError> {
        let (oldest, newest) = (self.floor().unwrap_or(self.revision()), self.revision());
        if undo.to < oldest {
            return Err(HistoryError::NotRetained { oldest });
        }
        // Otherwise the operators would vote on changes that nobody has made yet.
        if undo.until.unwrap_or(undo.to).max(undo.to) > newest {
            return Err(HistoryError::FutureRevision { newest });
        }
        Ok(())
    }

    pub(super) fn preview(&self, undo: &Undo, from: Option<Place>) -> Result<HistoryAnswer, HistoryError> {
        self.check_retained(undo)?;
        let mut plan =
            Plan { lines: Vec::new(), visits: PREVIEW_VISITS, read_bytes: READ_BYTES, line_bytes: PAGE_BYTES };
        let next = self.plan(undo, from, &mut plan);
        let planned = plan.lines.into_iter().map(|(planned, _)| planned).collect();
        Ok(HistoryAnswer::Preview { revision: self.revision(), planned, next })
    }

    pub(super) fn begin_undo(&mut self, undo: Undo, visits: usize) -> Result<Progress, HistoryError> {
        if self.last_undo().is_some_and(|last| !last.progress.is_finished) {
            return Err(HistoryError::UndoRunning);
        }
        self.check_retained(&undo)?;
        let begun = self.revision();
        let undo = Undo { until: undo.until.or(Some(begun)), ..undo };
        self.note_setting(None, "begin-undo", undo.subject(self.tables.space().audit_log()));
        let progress = Progress { undo, begun, counts: vec![0; Effect::ALL.len()], is_finished: false };
        Ok(self.go_on(Running { progress, next: None }, visits))
    }

    /// Takes one step, whose writes are one revision.
    pub(super) fn go_on(&mut self, Running { mut progress, next }: Running, visits: usize) -> Progress {
        if progress.is_finished {
            return progress;
        }
        let mut plan = Plan { lines: Vec::new(), visits, read_bytes: 2 * READ_BYTES, line_bytes: usize::MAX };
        let next = self.plan(&progress.undo, next, &mut plan);
        for (Planned { subject, effect, .. }, work) in plan.lines {
            let effect = self.write_back(&subject, work).unwrap_or(effect);
            progress.counts[effect as usize] += 1;
        }
        progress.is_finished = next.is_none();
        if progress.is_finished {
            self.note_setting(None, "end-undo", Vec::new());
        }
        let task = next.as_ref().map(|_| HistoryRequest::Step.to_bytes().into());
        self.tables.recorder().expect("only a retention has an undo").set_task(task);
        self.tables.set(&[UNDO], &Running { progress: progress.clone(), next }.to_bytes());
        progress
    }

    /// Returns the effect if it is another than the planned one.
    fn write_back(&mut self, key: &Bytes, work: Work) -> Option<Effect> {
        match work {
            Work::Nothing => None,
            // This fails only if the lease has all the keys that it can have, and changes nothing then.
            Work::Put { value, lease } => {
                self.write(key, value, lease, self.latest(key)).err().map(|_| Effect::Conflict)
            }
            Work::Delete => {
                self.latest(key).into_iter().for_each(|(position, kv)| self.delete(position, &kv));
                None
            }
            Work::Reverse(setting) => Some(self.reverse_setting(setting)),
        }
    }

    /// Adds what an undo does from a place on, and returns where it goes on.
    fn plan(&self, undo: &Undo, from: Option<Place>, plan: &mut Plan) -> Option<Place> {
        let (from, mut walk) = match from {
            Some(Place::Settings { before }) => return self.plan_settings(undo, before, plan),
            Some(Place::Keys { key, change, has_undone }) => (key, change.map(|change| (change, has_undone))),
            None => (undo.prefix.clone(), None),
        };
        let keys = self.latest_changes(&from, None).take_while(|((key, _), _)| key.starts_with(&undo.prefix));
        for ((key, latest), _) in keys {
            let (key, latest) = (Bytes::from(key.into_owned()), tables::read::<Position>(latest));
            if plan.is_full() {
                return Some(Place::Keys { key, change: None, has_undone: false });
            }
            let (mut next, mut has_undone) =
                walk.take().filter(|_| key == from).map_or((Some(latest), false), |(at, it)| (Some(at), it));
            plan.visit(0);
            while let Some(position) = next.filter(|position| position.revision > undo.to) {
                let Some(change) = self.change_of(&key, position) else { break };
                let is_undone = self.undoes(undo, position, &change);
                if has_undone && !is_undone {
                    break;
                }
                (next, has_undone) = (change.predecessor(), is_undone);
                plan.visit(change.kv.value.len());
                if plan.is_full() && next.is_some_and(|next| next.revision > undo.to) {
                    return Some(Place::Keys { key, change: next, has_undone });
                }
            }
            if has_undone {
                self.plan_key(undo, key, (latest, next), plan);
            }
        }
        (undo.client.is_some() && undo.prefix.is_empty()).then_some(Place::Settings { before: u64::MAX })
    }

    /// Plans to give a key back what it had after the change `earlier`.
    fn plan_key(&self, undo: &Undo, key: Bytes, (latest, earlier): (Position, Option<Position>), plan: &mut Plan) {
        let current = self.change(latest);
        let earlier = earlier.and_then(|at| self.change_of(&key, at)).filter(|change| change.kind == EventKind::Put);
        plan.visit(current.kv.value.len() + earlier.as_ref().map_or(0, |change| change.kv.value.len()));
        let is_conflict = !self.undoes(undo, latest, &current);
        let (effect, work) = match earlier {
            None => (Effect::Delete, Work::Delete),
            Some(Change { author: Some(author), .. }) if author.salt.is_none() => (Effect::Erased, Work::Nothing),
            Some(Change { kv, .. }) if self.has_its_lease(&kv) => {
                (Effect::Restore, Work::Put { value: kv.value, lease: kv.lease })
            }
            Some(Change { kv, .. }) if undo.drops_leases => {
                (Effect::Restore, Work::Put { value: kv.value, lease: LeaseId::NONE })
            }
            Some(_) => (Effect::LeaseEnded, Work::Delete),
        };
        let exists = current.kind == EventKind::Put;
        let is_as_it_was = match &work {
            Work::Put { value, lease } => exists && (&current.kv.value, &current.kv.lease) == (value, lease),
            Work::Nothing | Work::Delete | Work::Reverse(_) => effect == Effect::Delete && !exists,
        };
        match (is_as_it_was, is_conflict && !undo.overwrites) {
            (true, _) => {}
            (_, true) => plan.add(Planned { subject: key, effect: Effect::Conflict, overwrites: false }, Work::Nothing),
            (_, false) => plan.add(Planned { subject: key, effect, overwrites: is_conflict }, work),
        }
    }

    /// Whether the lease of an earlier value still runs. A later lease with the same id is another one.
    fn has_its_lease(&self, KeyValue { lease, mod_revision, .. }: &KeyValue) -> bool {
        let granted = self.owner(*lease).map_or(Revision::default(), |owner| owner.granted);
        *lease == LeaseId::NONE || self.lease(*lease).is_some() && granted < *mod_revision
    }

    /// Plans to reverse the client's changes of users and roles, the newest first. They have no revisions of their own,
    /// so those count that were made while the store was at the revision to go back to, or later.
    fn plan_settings(&self, undo: &Undo, mut before: u64, plan: &mut Plan) -> Option<Place> {
        while !plan.is_full() {
            let setting;
            (before, setting) = self.setting_before(before).filter(|(_, setting)| setting.revision >= undo.to)?;
            plan.visit([&setting.before, &setting.after].into_iter().flatten().map(Bytes::len).sum());
            if let Some(planned) = Self::plan_setting(undo, &setting) {
                plan.add(planned, Work::Reverse(setting));
            }
        }
        Some(Place::Settings { before })
    }
}
