//! Counts where a retention meets the faults of a protocol and the state on disk. The test of the campaign fails if
//! they stop meeting.

use super::World;
use super::host::Process;
use synod_kernel::{Protocol, Seq};
use synod_state::map::stored::InStore;

impl World {
    /// Counts an event if an undo has begun and has not ended.
    pub(super) fn count_during_undo(&mut self, what: &'static str) {
        if self.checker.is_undoing() {
            self.count(what);
        }
    }

    /// A correct replica has durably executed a batch.
    pub(super) fn count_meetings(&mut self, host: usize, seq: Seq) {
        let Some(history) = &self.checker.history else { return };
        let Some(Process { executor, running: Some(running), .. }) = &mut self.hosts[host].process else { return };
        let is_on_disk = executor.service().seal().map().is_stored();
        let is_step = history.steps.contains(&seq);
        let is_speculative = self.plan.shapes[running.epoch].protocol == Protocol::SpeculativePbft;
        let view = history.is_undoing().then(|| running.instance.status().view);
        let has_new_view = std::mem::replace(&mut running.view_of_undo, view).is_some_and(|old| Some(old) < view);
        let meetings = [
            (has_new_view, "view changes during an undo"),
            (is_on_disk && history.expiries.contains(&seq), "expiries of seals on a state on disk"),
            (is_on_disk && is_step, "steps of an undo on a state on disk"),
            (is_on_disk && is_step && is_speculative, "steps of an undo on a state on disk, with speculation"),
        ];
        for (is_so, what) in meetings {
            if is_so {
                self.count(what);
            }
        }
    }
}
