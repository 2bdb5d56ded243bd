//! Lets all clients keep the cluster busy for a time, and measures how they are served.

use super::World;
use crate::checkers::Violation;
use crate::scenario::Scenario;
use synod_kernel::View;
use synod_testkit::chooser::Chooser;

/// The events of one load, at most. The load ends early if it has more.
const EVENTS_MAX: u64 = 2_000_000;

/// How the clients were served during a load.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Service {
    /// For how many microseconds the load has lasted.
    pub duration: u64,
    /// The requests whose outcome the clients have learned.
    pub answered: u64,
    /// For how many microseconds such a request has waited on average; the whole duration if there is none.
    pub mean_wait: u64,
    /// The longest time in the run that a client has waited for an answer or a commit, in microseconds.
    pub longest_wait: u64,
    /// The highest view of an honest replica.
    pub view: View,
    /// The bytes that honest replicas have sent in the run to a corrupted one alone, if the bandwidth is limited.
    pub sent_to_liars: u64,
}

impl<S: Scenario> World<S> {
    /// Each client sends request after request for `duration` microseconds, in a timely network. Requests that are open
    /// at the end stay open.
    ///
    /// # Errors
    /// The violation that ends the run.
    #[inline(never)]
    pub fn run_load(&mut self, duration: u64, choose: &mut dyn Chooser) -> Result<Service, Violation> {
        let begun = self.now;
        let end = begun + duration;
        let answered_before = self.answered();
        let waited_before = self.checkers.waits.total();
        if !self.healed {
            self.on_heal(choose)?;
        }
        self.set_remaining(u64::MAX, choose);
        for _ in 0..EVENTS_MAX {
            let Some((at, action)) = self.schedule.take_next() else { break };
            if at > end {
                self.schedule.plan(at, action);
                self.now = end;
                break;
            }
            self.now = self.now.max(at);
            self.perform(action, choose)?;
        }
        self.set_remaining(0, choose);
        self.check_waits()?;
        let duration = self.now - begun;
        let answered = self.answered() - answered_before;
        let waited = self.checkers.waits.total() - waited_before;
        Ok(Service {
            duration,
            answered,
            mean_wait: waited.checked_div(answered).unwrap_or(duration),
            longest_wait: self.checkers.waits.longest(self.now),
            view: self.checkers.views.highest(),
            sent_to_liars: self.checkers.help.total(),
        })
    }
}
