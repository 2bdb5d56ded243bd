//! The clocks with which correct replicas measure leases. As in a node, each has a client and ends with its epoch.

use super::clients::User;
use super::{Event, MILLISECOND, World};
use crate::checker::{Rule, Verdict};
use crate::plan::CLIENTS;
use crate::service::store::LEASE_SECOND;
use synod_client_logic::{Outcome, Path};
use synod_etcd::{Answer, Error, Leases};
use synod_kernel::Encode;
use synod_sim::Agent;
use synod_sim::agent::Step;
use synod_sim::clocks::Clocks;

/// The clock of a running replica.
pub(super) struct LeaseClock {
    agent: Box<dyn Agent>,
    /// When it has its next turn, unless it waits for an answer.
    wakes_at: Option<u64>,
}

impl World {
    pub(super) fn clock_of(&mut self, host: usize) -> Option<&mut LeaseClock> {
        self.hosts[host].running_mut()?.clock.as_mut()
    }

    /// Gives a clock to a replica that has just started, if its service has leases.
    pub(super) fn start_clock(&mut self, host: usize) {
        let Some(running) = self.hosts[host].running_mut() else { return };
        let shape = &self.plan.shapes[running.epoch];
        if !self.plan.service.has_leases(shape.service) {
            return;
        }
        // A request from before a restart may have stood before the clock's own in the batch.
        let is_excused = |results: &[_]| results == [Answer::Refused(Error::TooManyRequests).to_bytes()];
        let agent = Clocks { encoding: &Leases, second: LEASE_SECOND, is_excused }.agent(running.id);
        running.clock = Some(LeaseClock { agent, wakes_at: None });
        let id = shape.members[running.id.index()].clock();
        let session = self.new_session(id);
        self.users[CLIENTS + host] = User::new(id, session, self.hosts[host].chain.clone(), &self.referee);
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

    pub(super) fn on_clock_outcome(&mut self, host: usize, outcome: Outcome) -> Verdict {
        let now = self.now;
        let Some(clock) = self.clock_of(host) else { return Ok(()) };
        if let Outcome::Committed { seq, results, certificate } = outcome {
            clock.agent.hear(now, &results).map_err(|sentence| (Rule::Leases, format!("host {host} {sentence}")))?;
            self.checker.acknowledged(certificate.answer().request, seq, results.first())?;
        } else {
            // Its session was evicted by those in which the replica reports ballots. So it asks again.
            drop(clock.agent.hear(now, &[]));
        }
        self.wake_clock(host, 1);
        Ok(())
    }
}
