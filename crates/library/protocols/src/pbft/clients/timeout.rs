//! How long a backup waits for a request to be executed, and how it reminds the primary of it. [PBFT-OSDI99 §4.4]

use crate::clients::{Purpose, Stage};
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::{Rule, Timer};
use core::time::Duration;
use synod_kernel::{RequestKey, View};

/// How often a backup that lags gives the primary more time for one request: others may have executed it.
const GRANTS_MAX: u8 = 8;
/// A primary is given more time for a request if it has earned `1 / EARNED_PARTS` of the view timeout.
const EARNED_PARTS: u32 = 8;

/// What a backup notes about a request that the primary has to have executed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum RequestTimer {
    /// A timer runs. It is never started again while it runs, or a client that repeats itself would keep it from
    /// firing.
    Timed {
        /// The time that primaries had earned when the timer was armed.
        earned: Duration,
        /// How often the primary was given more time because this replica lags.
        granted: u8,
    },
    /// The timer has fired, and the service is asked once more, with the question of this number.
    Confirming(u64),
    /// The service does not know it: the primary of this view is suspected.
    Overdue,
}

const OVERDUE: Stage<RequestTimer> = Stage::Waiting(RequestTimer::Overdue);

impl Replica {
    /// A backup gives the primary time to have the request executed.
    pub(crate) fn start_timer(&mut self, key: RequestKey, out: &mut Out) {
        let timed = RequestTimer::Timed { earned: self.work.earned(), granted: 0 };
        if self.requests.backlog.wait(&key, timed) {
            self.watch(key, out);
            out.arm(Timer::Request(key, self.view()), self.view_timeout());
        }
    }

    /// A status interval has passed: forwards requests that wait to the primary again.
    pub(crate) fn remind_primary(&mut self, out: &mut Out) {
        let (primary, reminded) = (self.config.primary(self.view()), self.requests.reminded);
        let is_up_to_it = |stage| matches!(stage, Stage::Waiting(_));
        self.requests.reminded = self.requests.backlog.remind(primary, is_up_to_it, reminded, out);
        self.recall_overdue(out);
    }

    /// This replica is about to end: the primary gets what waits.
    pub(crate) fn forward_requests(&self, out: &mut Out) {
        self.requests.backlog.forward_all(self.config.primary(self.view()), out);
    }

    /// Whether a request waits in vain.
    pub(crate) fn has_overdue(&self) -> bool {
        self.requests.backlog.stages().any(|(_, stage)| stage == OVERDUE)
    }

    /// What the primary is suspected for may be over by now: asks about the first such request. If that one is, the
    /// next one is asked about after another interval, and so on; if it is not, the suspicion stands anyway.
    fn recall_overdue(&mut self, out: &mut Out) {
        let overdue = self.requests.backlog.stages().find(|(_, stage)| *stage == OVERDUE);
        if let Some((key, _)) = overdue {
            self.requests.backlog.recall(key, Purpose::Blame, out);
        }
    }

    /// A request has waited too long: this primary does not do its duty. [PBFT-OSDI99 §4.4]
    pub(crate) fn on_request_timeout(&mut self, key: RequestKey, view: View, out: &mut Out) {
        self.note_lag();
        let is_current = view == self.view() && self.is_active();
        let Some(Stage::Waiting(RequestTimer::Timed { earned, granted })) =
            self.requests.backlog.stage(&key).filter(|_| is_current)
        else {
            return out.applied(Rule::IgnoreStaleTimer);
        };
        if self.peers.is_recovering() {
            // It may have been executed long ago, and this replica cannot know before it is there.
            self.requests.backlog.enter(&key, Stage::Idle);
            return self.start_timer(key, out);
        }
        // Only work that rightly comes before the request earns time, and that work is bounded (decision 0005).
        let earned = self.work.earned().saturating_sub(earned);
        let has_worked = earned >= self.view_timeout() / EARNED_PARTS;
        if has_worked || (granted < GRANTS_MAX && self.lag() > 0) {
            let timed = RequestTimer::Timed { earned: self.work.earned(), granted: granted + u8::from(!has_worked) };
            self.requests.backlog.enter(&key, Stage::Waiting(timed));
            out.arm(Timer::Request(key, self.view()), self.view_timeout().max(earned));
            return out.applied(Rule::GrantTime);
        }
        // A client may have ended its session meanwhile, and what is over the primary need not order.
        let question = self.requests.backlog.recall(key, Purpose::Blame, out);
        self.requests.backlog.enter(&key, Stage::Waiting(RequestTimer::Confirming(question)));
    }
}
