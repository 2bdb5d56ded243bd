//! Undoes changes by writing new revisions, in bounded steps.
//!
//! * `coverage` says which changes an undo takes back.
//! * `plan` works out what to write for that. The preview and the undo share it, and differ only in whether they write.

mod coverage;
mod plan;

use super::Store;
use super::authors::Occasion;
use super::history::{PAGE_BYTES, READ_BYTES};
use crate::history::MAX_HISTORY_ITEMS;
use crate::history::{Effect, HistoryAnswer, HistoryError, HistoryRequest, Place, Planned, Progress, Undo};
use crate::tables::{self, UNDO};
use alloc::format;
use alloc::vec::Vec;
use bytes::Bytes;
use plan::{Plan, PlanLine, WriteBack};
use synod_governance::audit::Log;
use synod_kernel::{Encode, wire};

/// Keys and changes that a page of a preview looks at, at most, and that a step does.
const PREVIEW_VISITS: usize = MAX_HISTORY_ITEMS;
pub(super) const STEP_VISITS: usize = 5000;

/// The last undo.
pub(super) struct LastUndo {
    pub(super) progress: Progress,
    /// Where the undo goes on, unless it has just begun or has ended.
    next: Option<Place>,
}

wire!(struct LastUndo { progress, next });

impl Undo {
    /// What the audit log says of the undo.
    fn subject(&self, log: Log<'_>) -> Vec<u8> {
        let (to, until) = (self.to, self.until.unwrap_or(self.to));
        let name = |client| log.account(client).map_or_else(|| format!("{client}"), |account| account.client.name);
        let client = self.client.map(|client| format!(" of client {}", name(client))).unwrap_or_default();
        let overwrites = if self.overwrites { " overwriting" } else { "" };
        let leases = if self.drops_leases { " without leases" } else { "" };
        let below = if self.prefix.is_empty() { "" } else { " below " };
        [format!("after {to} until {until}{client}{overwrites}{leases}{below}").as_bytes(), &self.prefix].concat()
    }
}

impl Store<'_, '_> {
    pub(super) fn last_undo(&self) -> Option<LastUndo> {
        self.tables.get(&[UNDO]).map(tables::read)
    }

    pub(super) fn is_undoing(&self) -> bool {
        self.last_undo().is_some_and(|last| !last.progress.is_finished)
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
        let planned = plan.lines.into_iter().map(|line| line.planned).collect();
        Ok(HistoryAnswer::Preview { revision: self.revision(), planned, next })
    }

    pub(super) fn begin_undo(&mut self, undo: Undo, visits: usize) -> Result<Progress, HistoryError> {
        if self.is_undoing() {
            return Err(HistoryError::UndoRunning);
        }
        self.check_retained(&undo)?;
        let begun = self.revision();
        let undo = Undo { until: undo.until.or(Some(begun)), ..undo };
        self.note_setting(None, "begin-undo", undo.subject(self.tables.space().audit_log()));
        self.remember(&undo);
        let released = undo.target().filter(|_| self.edition().is_some());
        released.zip(self.tables.recorder()).into_iter().for_each(|(client, recorder)| recorder.release(client));
        let progress = Progress { undo, begun, counts: Vec::new(), is_finished: false };
        Ok(self.go_on(LastUndo { progress, next: None }, visits))
    }

    /// Takes one step, whose writes are one revision.
    pub(super) fn go_on(&mut self, LastUndo { mut progress, next }: LastUndo, visits: usize) -> Progress {
        if progress.is_finished {
            return progress;
        }
        progress.counts.resize(if self.edition().is_some() { Effect::ALL.len() } else { Effect::EndLease as usize }, 0);
        let mut plan = Plan { lines: Vec::new(), visits, read_bytes: 2 * READ_BYTES, line_bytes: usize::MAX };
        let next = self.plan(&progress.undo, next, &mut plan);
        for PlanLine { planned: Planned { subject, effect, .. }, work } in plan.lines {
            let effect = self.write_back(&subject, work).unwrap_or(effect);
            progress.counts[effect as usize] += 1;
        }
        progress.is_finished = next.is_none();
        if progress.is_finished {
            self.note_setting(None, "end-undo", Vec::new());
        }
        let task = next.as_ref().map(|_| HistoryRequest::Step.to_bytes().into());
        self.tables.recorder().expect("only a retention has an undo").set_task(task);
        self.tables.set(&[UNDO], &LastUndo { progress: progress.clone(), next }.to_bytes());
        progress
    }

    /// Carries out one line of the plan. Returns the effect if it differs from the planned effect.
    fn write_back(&mut self, key: &Bytes, work: WriteBack) -> Option<Effect> {
        match work {
            WriteBack::Nothing => None,
            // This fails only if the lease has all the keys that it can have, and changes nothing then.
            WriteBack::Write { value: Some((value, lease)), restored } => self
                .write(key, value, lease, self.current(key), Occasion::Undo(restored))
                .err()
                .map(|_| Effect::Conflict),
            WriteBack::Write { value: None, restored } => {
                self.current(key).iter().for_each(|current| self.delete(current, Occasion::Undo(restored)));
                None
            }
            // A key may have stayed after all, for instance because its earlier value was erased.
            WriteBack::EndLease(id) => match self.lease(id) {
                Some(lease) if lease.keys == 0 => self.revoke(id).err().map(|_| Effect::KeepLease),
                Some(_) | None => Some(Effect::KeepLease),
            },
            WriteBack::Reverse(setting) => Some(self.reverse_setting(setting)),
        }
    }
}
