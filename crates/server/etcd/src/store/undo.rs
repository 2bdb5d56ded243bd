//! Undoes changes by writing new revisions, in bounded steps.
//!
//! * `coverage` says which changes an undo takes back.
//! * `plan` works out what to write for that. The preview and the undo share it, and differ only in whether they write.
//! * `keys` is the part of the plan that concerns keys.

mod coverage;
pub(super) mod keys;
mod plan;

use super::authors::Occasion;
use super::history::{PAGE_BYTES, READ_BYTES};
use super::{Store, legacy};
use crate::history::MAX_HISTORY_ITEMS;
use crate::history::{Effect, HistoryAnswer, HistoryError, HistoryRequest, Place, Planned, Progress, Reach, Undo};
use crate::tables::{self, UNDO};
use alloc::format;
use alloc::vec::Vec;
use plan::{Plan, PlanLine, WriteBack};
use synod_governance::audit::Log;
use synod_kernel::rulebook::Undoing;
use synod_kernel::{Encode, wire};

/// Keys and changes that a page of a preview looks at, at most.
const PREVIEW_VISITS: usize = MAX_HISTORY_ITEMS;

/// The last undo.
pub(super) struct LastUndo {
    pub(super) progress: Progress,
    /// Where the undo goes on, unless it has just begun or has ended.
    next: Option<Place>,
}

wire!(struct LastUndo { progress, next });

/// This entry is there if the last undo is a full one. The stored format of the progress has no place for that.
const IS_FULL: &[u8] = &[UNDO, 0];

impl Undo {
    /// What the audit log says of the undo.
    fn subject(&self, log: Log<'_>) -> Vec<u8> {
        let to = self.to;
        let until = self.until.unwrap_or(to);
        let name = |client| log.client(client).map_or_else(|| format!("{client}"), |entry| entry.name);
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
        let newest = self.revision();
        // Without a floor no change was recorded, so there is nothing earlier to go back to.
        let oldest = self.floor().unwrap_or(newest);
        if undo.to < oldest {
            return Err(HistoryError::NotRetained { oldest });
        }
        // Otherwise the operators would vote on changes that nobody has made yet.
        if undo.until.unwrap_or(undo.to).max(undo.to) > newest {
            return Err(HistoryError::FutureRevision { newest });
        }
        Ok(())
    }

    pub(super) fn preview(
        &self,
        undo: &Undo,
        reach: Reach,
        from: Option<Place>,
    ) -> Result<HistoryAnswer, HistoryError> {
        self.check_retained(undo)?;
        let mut plan = Plan {
            lines: Vec::new(),
            lines_max: usize::MAX,
            visits: PREVIEW_VISITS,
            read_bytes: READ_BYTES,
            line_bytes: PAGE_BYTES,
        };
        let next = self.plan(undo, reach, from, &mut plan);
        let planned = plan.lines.into_iter().map(|line| line.planned).collect();
        Ok(HistoryAnswer::Preview { revision: self.revision(), planned, next })
    }

    pub(super) fn begin_undo(&mut self, undo: Undo, reach: Reach, visits: usize) -> Result<Progress, HistoryError> {
        // The state has room for the progress of one undo, and a second one would leave the first half done.
        if self.is_undoing() {
            return Err(HistoryError::UndoRunning);
        }
        self.check_retained(&undo)?;
        let begun = self.revision();
        // What clients write from now on is not undone.
        let undo = Undo { until: undo.until.or(Some(begun)), ..undo };
        self.note_setting(None, "begin-undo", undo.subject(self.tables.space().audit_log()));
        match self.rules.undoing {
            Undoing::KeysAndLeases => {
                self.remember(&undo);
                // The history that this client has caused for others no longer counts against their budgets.
                if let Some(client) = undo.target()
                    && let Some(recorder) = self.tables.recorder()
                {
                    recorder.release(client);
                }
            }
            Undoing::Legacy => {}
        }
        match reach {
            Reach::Full => self.tables.set(IS_FULL, &[]),
            // The mark of an earlier full undo would make this one a full one, too.
            Reach::Newest if self.tables.get(IS_FULL).is_some() => self.tables.remove(IS_FULL),
            Reach::Newest => {}
        }
        let progress = Progress { undo, begun, counts: Vec::new(), is_finished: false };
        Ok(self.continue_undo(LastUndo { progress, next: None }, visits))
    }

    /// Takes one step, whose writes are one revision.
    pub(super) fn continue_undo(&mut self, LastUndo { mut progress, next }: LastUndo, visits: usize) -> Progress {
        if progress.is_finished {
            return progress;
        }
        let effects = match self.rules.undoing {
            Undoing::KeysAndLeases => Effect::ALL.len(),
            Undoing::Legacy => legacy::EFFECTS,
        };
        progress.counts.resize(effects, 0);

        // The lines of a step go into no answer, so their size needs no bound.
        let size = self.step_size();
        let mut plan = Plan {
            lines: Vec::new(),
            lines_max: size.lines,
            visits: visits.min(size.visits),
            read_bytes: size.bytes,
            line_bytes: usize::MAX,
        };
        let reach = if self.tables.get(IS_FULL).is_some() { Reach::Full } else { Reach::Newest };
        // A step plans and writes in one operation, so no client can write a key between its check and its restoration.
        let next = self.plan(&progress.undo, reach, next, &mut plan);
        for line in plan.lines {
            let effect = self.carry_out_line(line);
            progress.counts[effect as usize] += 1;
        }

        progress.is_finished = next.is_none();
        // While there is a task, each report of a replica has it applied, and no history expires.
        let mut task = None;
        if progress.is_finished {
            self.note_setting(None, "end-undo", Vec::new());
        } else {
            task = Some(HistoryRequest::Step.to_bytes().into());
        }
        self.tables.recorder().expect("only a retention has an undo").set_task(task);
        self.tables.set(&[UNDO], &LastUndo { progress: progress.clone(), next }.to_bytes());
        progress
    }

    /// Carries out one line of the plan. Returns its effect, which can differ from the planned one.
    fn carry_out_line(&mut self, PlanLine { planned, work }: PlanLine) -> Effect {
        let Planned { subject: key, effect, .. } = planned;
        match work {
            WriteBack::Nothing => effect,
            WriteBack::Put { value, lease, restored } => {
                match self.write(&key, value, lease, self.current(&key), Occasion::Undo(restored)) {
                    Ok(()) => effect,
                    // The lease has all the keys that it can have, and nothing was changed.
                    Err(_) => Effect::Conflict,
                }
            }
            WriteBack::Delete { restored } => {
                // A key whose earlier lease has ended is listed even if it is deleted already.
                if let Some(current) = self.current(&key) {
                    self.delete(&current, Occasion::Undo(restored));
                }
                effect
            }
            WriteBack::EndLease(id) => {
                // A key may have stayed after all, for instance because its earlier value was erased.
                let is_empty = self.lease(id).is_some_and(|lease| lease.keys == 0);
                if is_empty && self.revoke(id).is_ok() { effect } else { Effect::KeepLease }
            }
            WriteBack::Reverse(setting) => self.reverse_setting(setting),
            WriteBack::EndEncryption(prefix) => {
                self.end_rule(&prefix);
                effect
            }
        }
    }
}
