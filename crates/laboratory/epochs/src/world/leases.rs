//! The clocks with which correct replicas measure leases. As in a node, each ends with its epoch.

use super::{Event, MILLISECOND, World};
use crate::checker::{Rule, Verdict};
use crate::plan::CLIENTS;
use crate::time::CLOCK_SECOND;
use bytes::Bytes;
use synod_client_logic::Path;
use synod_etcd::{Answer, Error, Leases};
use synod_kernel::Encode;
use synod_sim::Agent;
use synod_sim::agent::Step;
use synod_sim::clocks::Clocks;

/// The clock of a running replica.
pub(super) struct LeaseClock {
    agent: Box<dyn Agent>,
    /// When the clock has its next turn, unless it waits for an answer.
    wakes_at: Option<u64>,
}

impl World {
    fn clock_of(&mut self, host: usize) -> Option<&mut LeaseClock> {
        self.hosts[host].running_mut()?.clock.as_mut()
    }

    /// Gives a clock to a replica that has just started, if its service has leases.
    pub(super) fn start_clock(&mut self, host: usize) {
        let Some(running) = self.hosts[host].running_mut() else { return };
        let shape = &self.plan.shapes[running.epoch];
        if !self.plan.service.is_etcd(shape.service) {
            return;
        }
        // A request from before a restart may have stood before the clock's own in the batch.
        let is_excused = |results: &[_]| results == [Answer::Refused(Error::TooManyRequests).to_bytes()];
        let agent = Clocks { encoding: &Leases, second: CLOCK_SECOND, is_excused }.agent(running.id);
        running.clock = Some(LeaseClock { agent, wakes_at: None });
        self.wake_clock(host, MILLISECOND);
    }

    fn wake_clock(&mut self, host: usize, pause: u64) {
        let wakes_at = self.now + pause;
        if let Some(clock) = self.clock_of(host) {
            clock.wakes_at = Some(wakes_at);
            self.after(pause, Event::Turn(CLIENTS + host));
        }
    }

    pub(super) fn on_clock_turn(&mut self, host: usize) -> Verdict {
        let Some(running) = self.hosts[host].running_mut() else { return Ok(()) };
        let Some(clock) = running.clock.as_mut().filter(|clock| clock.wakes_at == Some(self.now)) else {
            return Ok(());
        };
        clock.wakes_at = None;
        clock.agent.look(&running.instance.waiting());
        match clock.agent.next(self.now, self.dice.chooser()) {
            Step::Pause(pause) => self.wake_clock(host, pause),
            Step::Ask(operations) => self.submit_with(CLIENTS + host, operations, Path::Signed)?,
        }
        Ok(())
    }

    /// A request of a clock has ended. It has no results if it has failed.
    pub(super) fn on_clock_results(&mut self, host: usize, results: &[Bytes]) -> Verdict {
        let now = self.now;
        let Some(clock) = self.clock_of(host) else { return Ok(()) };
        // A failure is no wrong answer, and the clock asks again.
        if let Err(sentence) = clock.agent.hear(now, results)
            && !results.is_empty()
        {
            return Err((Rule::Leases, format!("host {host} {sentence}")));
        }
        self.wake_clock(host, 1);
        Ok(())
    }
}
