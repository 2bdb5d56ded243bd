//! Tells the [monitor](super::monitor) what a replica sees.
//!
//! Only this is decided here: a replica waits for requests and batches only while it is a backup, and for a request
//! only if its own client has sent it. Some requests count for the limit alone.

use super::monitor::{Observation, Position};
use crate::clients::Asked;
use crate::pbft::replica::Replica;
use synod_kernel::process::Time;
use synod_kernel::{Executed, ExecutionOutcome, RequestKey, Seq};

impl Replica {
    /// The clock has moved.
    pub(crate) fn pass_time(&mut self, time: Time) {
        let elapsed = time.now.saturating_sub(self.time.now);
        self.time = time;
        if self.is_executing() {
            self.throttle.note_busy(elapsed);
        }
        self.monitor.pass_time(elapsed);
    }

    fn is_executing(&self) -> bool {
        self.execution.executed() < self.execution.ordered() || self.speculation.is_executing()
    }

    /// A status interval has passed.
    pub(crate) fn observe_interval(&mut self) {
        if self.time.now.is_zero() {
            // The driver does not tell the time, so the timers are the only clock.
            self.monitor.pass_time(self.config.status_interval());
        }
        self.monitor.observe(Observation::Interval);
        self.observe_lag();
    }

    /// Tells the monitor if this replica is behind others.
    pub(crate) fn observe_lag(&mut self) {
        if self.transfer.is_in_progress() || self.lag() > 0 {
            self.monitor.observe(Observation::PeerIsAhead);
        }
    }

    /// Tells the monitor how far this replica is, after each step.
    pub(crate) fn observe_position(&mut self) {
        // The primary does not wait for itself.
        let awaited = if self.config.is_primary(self.view()) { None } else { self.prepared_up_to() };
        self.monitor.observe(Observation::Moved(Position {
            awaited: awaited.unwrap_or_default(),
            ordered: self.execution.ordered(),
            executed: self.execution.executed(),
            high: self.slots.high(),
            is_executing: self.is_executing(),
        }));
    }

    /// A strong quorum has left the previous view, so the primary of this one answers for all that waits.
    pub(crate) fn observe_turn(&mut self) {
        self.monitor.observe(Observation::TurnBegan(self.config.primary(self.view())));
        for key in self.requests.keys() {
            self.observe_request(key);
        }
    }

    /// This replica takes part in its view from now on. The batches up to `inherited` are not the primary's choice.
    pub(crate) fn observe_entry(&mut self, inherited: Seq) {
        // A replica that restarts, or gets the NEW-VIEW message early, has not seen a strong quorum leave.
        if !self.monitor.is_watching() {
            self.observe_turn();
        }
        self.monitor.observe(Observation::ViewEntered { inherited });
    }

    /// This replica is about to leave its view.
    pub(crate) fn observe_leaving(&mut self) {
        // Views are left on request only after they have begun, so a view that never began uses up no grant.
        let was_suspected = self.is_suspecting() || !self.is_active();
        self.monitor.observe(Observation::ViewLeft { was_suspected });
    }

    /// A request waits here. It counts against the primary only if its own client has sent it here, or else a faulty
    /// primary could hide its delays among requests that it relays just before it proposes them.
    pub(crate) fn observe_request(&mut self, key: RequestKey) {
        if self.config.is_primary(self.view()) || self.requests.asked(&key) != Asked::Here {
            return;
        }
        // An inquiry needs no primary. And a faulty replica can use up the allowance that its client has at the
        // primary, which then takes the request only when a backup repeats it.
        if key.is_inquiry() || self.config.replica_clients().contains(&key.client) {
            self.monitor.observe(Observation::UntimedRequestArrived(key));
        } else {
            self.monitor.observe(Observation::RequestArrived(key));
        }
    }

    /// The service has executed a batch for the first time, be it speculatively.
    pub(crate) fn observe_work(&mut self, outcomes: &[Executed]) {
        let took = self.throttle.note_executed(outcomes.len(), self.config.status_interval());
        // A faulty primary can make up any number of requests that are refused, or that were executed before.
        let executed = outcomes.iter().filter(|outcome| outcome.fate == ExecutionOutcome::Executed).count();
        let executed = u32::try_from(executed).unwrap_or(u32::MAX);
        let all = u32::try_from(outcomes.len()).unwrap_or(u32::MAX);
        self.monitor.observe(Observation::Worked(took * executed / all.max(1)));
    }
}
