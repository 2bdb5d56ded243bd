//! Agents take turns: each asks something, and goes on when it is answered.
//!
//! They do so as long as anybody waits for anything, and then rest, so that replicas can converge at the end.

use super::clients::Caller;
use super::{Action, World};
use crate::agent::{Agent, Step};
use crate::checkers::{Rule, Violation};
use crate::options::MILLISECOND;
use crate::scenario::Scenario;
use bytes::Bytes;
use synod_client_logic::Destination;
use synod_kernel::{Process as _, ReplicaId};
use synod_testkit::chooser::Chooser;

/// How long an agent pauses when it cannot send a request, or has no need to.
const REST: u64 = 10 * MILLISECOND;
/// The skew of a clock is given in parts per million.
const MILLION: u64 = 1_000_000;

/// An agent, and the life of its machine in which it has begun.
pub(super) struct Process {
    agent: Box<dyn Agent>,
    life: u64,
}

impl Process {
    pub(super) fn new(agent: Box<dyn Agent>) -> Self {
        Self { agent, life: 0 }
    }
}

impl<S: Scenario> World<S> {
    /// Plans the next turn of an agent.
    pub(super) fn plan_turn(&mut self, client: usize, pause: u64) {
        self.callers[client].is_planned = true;
        self.schedule.plan(self.now.saturating_add(pause.max(1)), Action::Submit { client });
    }

    /// An agent has its turn, unless it still waits for an answer.
    pub(super) fn on_turn(&mut self, client: usize, choose: &mut dyn Chooser) -> Result<(), Violation> {
        let caller = &self.callers[client];
        let Some(host) = caller.host() else { return Ok(()) };
        if !caller.is_idle() {
            return Ok(());
        }
        let is_over = self.healed && self.is_served() && self.checkers.reference.unfinished().is_none();
        let is_paused = host.is_some_and(|at| self.machine_faults.paused_until(at, self.now).is_some());
        let time = self.clock(host);
        let pace = self.pace(host);
        let life = if is_over || is_paused { None } else { self.life(host) };
        let waiting =
            host.and_then(|at| Some(self.nodes[at.index()].running()?.driver.process().waiting())).unwrap_or_default();
        let (Some(life), Some(process)) = (life, self.callers[client].agent.as_mut()) else {
            self.plan_turn(client, REST);
            return Ok(());
        };
        // An agent loses its memory when its machine restarts.
        if process.life != life {
            process.life = life;
            process.agent.restart();
        }
        process.agent.look(&waiting);
        match process.agent.next(time, choose) {
            Step::Pause(pause) => self.plan_turn(client, pause.saturating_mul(pace) / MILLION),
            Step::Ask(operations) => {
                if self.ask_for(client, operations, Destination::Primary, choose)?.is_none() {
                    self.plan_turn(client, REST);
                }
            }
        }
        Ok(())
    }

    /// An agent learns the results of what it asked, unless its process has ended since.
    pub(super) fn tell_agent(&mut self, client: usize, results: &[Bytes]) -> Result<(), Violation> {
        let Some(host) = self.callers[client].host() else { return Ok(()) };
        let time = self.clock(host);
        let life = self.life(host);
        let Some(process) = self.callers[client].agent.as_mut().filter(|process| Some(process.life) == life) else {
            return Ok(());
        };
        let heard = process.agent.hear(time, results);
        let violation = |sentence| Violation::of(Rule::Results, format!("client {client} {sentence}"));
        self.violations.record(heard.map_err(violation))
    }

    /// The life of a machine, unless it is down. What runs on none of the replicas' machines never ends.
    fn life(&mut self, host: Option<ReplicaId>) -> Option<u64> {
        let Some(at) = host else { return Some(0) };
        let node = &mut self.nodes[at.index()];
        node.body().is_some().then(|| node.life())
    }

    /// What the clock of a machine shows, in microseconds. It deviates as the timers there do, and never jumps.
    fn clock(&self, host: Option<ReplicaId>) -> u64 {
        self.now.saturating_mul(MILLION) / self.pace(host)
    }

    /// How many microseconds pass until a clock has gone on by a second.
    fn pace(&self, host: Option<ReplicaId>) -> u64 {
        host.map_or(MILLION, |at| MILLION.saturating_add_signed(self.skews[at.index()]).max(1))
    }
}

impl Caller {
    /// The replica on whose machine the client runs, if it is an agent.
    fn host(&self) -> Option<Option<ReplicaId>> {
        self.agent.as_ref().map(|process| process.agent.host())
    }
}
