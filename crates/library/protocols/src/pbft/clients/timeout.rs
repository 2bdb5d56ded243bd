//! The timer that a backup runs for each request, and how it reminds the primary of requests. [PBFT-OSDI99 §4.4]
//!
//! The timer does not decide about the primary. It makes the backup ask its service whether the request still has to be
//! executed, and then report to the [monitor](crate::pbft::view_change::monitor).

use crate::clients::{Purpose, Stage};
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::{Rule, Timer};
use crate::pbft::view_change::monitor::Observation;
use core::time::Duration;
use synod_kernel::{RequestKey, View};

/// What a backup notes about a request that the primary has to have executed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum RequestTimer {
    /// The timer runs. It is never started again while it runs, or a client that repeats itself would keep it from
    /// firing.
    Running,
    /// The timer has fired, and the service is asked once more, with the question of this number.
    Confirming(u64),
}

impl Replica {
    /// A backup gives the primary time to have the request executed.
    pub(crate) fn start_timer(&mut self, key: RequestKey, out: &mut Out) {
        let is_new_wait = self.requests.backlog.wait(&key, RequestTimer::Running);
        if is_new_wait {
            // The monitor needs the round trips among the replicas to tell whether this wait is late.
            self.ping(out);
            self.arm_timer(key, self.view_timeout(), out);
        }
    }

    fn arm_timer(&mut self, key: RequestKey, duration: Duration, out: &mut Out) {
        self.monitor.observe(Observation::TimerStarted(key));
        out.arm(Timer::Request(key, self.view()), duration);
    }

    /// A status interval has passed: forwards requests that wait to the primary again.
    pub(crate) fn remind_primary(&mut self, out: &mut Out) {
        let primary = self.config.primary(self.view());
        let waits_for_primary = |stage| matches!(stage, Stage::Waiting(_));
        self.requests.reminded = self.requests.backlog.remind(primary, waits_for_primary, self.requests.reminded, out);
    }

    /// The primary gets the requests that wait here, the oldest first.
    pub(crate) fn forward_requests(&self, out: &mut Out) {
        self.requests.backlog.forward_all(self.config.primary(self.view()), out);
    }

    /// The timer of a request has fired. [PBFT-OSDI99 §4.4]
    pub(crate) fn on_request_timeout(&mut self, key: RequestKey, view: View, out: &mut Out) {
        let is_current = view == self.view() && self.is_active();
        if !is_current || self.requests.backlog.stage(&key) != Some(Stage::Waiting(RequestTimer::Running)) {
            out.applied(Rule::IgnoreStaleTimer);
            return;
        }
        // A client may have ended its session meanwhile, and the primary need not order a request that is over.
        let question = self.requests.backlog.recall(key, Purpose::Blame, out);
        self.requests.backlog.enter(&key, Stage::Waiting(RequestTimer::Confirming(question)));
    }

    /// The timer of a request has fired, and the service confirms that the request is still to be executed.
    pub(super) fn on_timeout_confirmed(&mut self, key: RequestKey, out: &mut Out) {
        let view_timeout = self.view_timeout();
        // The monitor has to know of peers that are ahead before it judges. Otherwise a backup that merely lags would
        // suspect a primary that works.
        self.observe_lag();
        self.monitor.observe(Observation::RequestTimedOut(key, view_timeout));
        // The timer runs again in any case, because the request can still come to an end without being executed.
        self.requests.backlog.enter(&key, Stage::Waiting(RequestTimer::Running));
        self.arm_timer(key, self.monitor.timer_for(key, view_timeout), out);
        match self.monitor.verdict(view_timeout) {
            Some(_) => self.suspect_if_due(out),
            None => out.applied(Rule::GrantTime),
        }
    }
}
