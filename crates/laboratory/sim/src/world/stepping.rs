//! Manual stepping: a caller, such as a script, picks the next event of a world and passes it to [`World::perform`].
//!
//! Actions that are void, such as timers that were stopped or anything from before a crash, are not offered, so the
//! caller sees only what would make a difference.

use super::clients::Caller;
use super::node::{Body, Node, Running};
use super::replica::Survival;
use super::{Action, World};
use crate::checkers::Violation;
use crate::scenario::Scenario;
use crate::transcript::{Event, Location};
use bytes::Bytes;
use std::collections::BTreeSet;
use std::sync::Arc;
use synod_client_logic::Destination;
use synod_kernel::ReplicaId;
use synod_kernel::process::Status;
use synod_kernel::signature::Author;
use synod_testkit::chooser::Chooser;
use synod_testkit::disk::MemoryDisk;

/// The condition of a replica.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Condition {
    /// It follows the protocol, and reports this status.
    Up(Status),
    /// It is down.
    Down,
    /// The adversary controls it.
    Corrupted,
}

/// What an honest replica loses when it goes down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outage {
    /// Only the process: what it wrote stays, synced or not.
    Process,
    /// The power: what was not synced is lost.
    Power,
}

impl<S: Scenario> World<S> {
    /// Every pending action that would make a difference, in the order of virtual time.
    pub fn live_actions(&self) -> Vec<&Action<S::Process>> {
        let live = |(_, action): &(u64, &Action<S::Process>)| is_live(&self.nodes, &self.callers, action);
        self.schedule.in_order().into_iter().filter(live).map(|(_, action)| action).collect()
    }

    /// Removes the earliest action that `is_meant`, and returns it with its time. It happens only if the caller
    /// performs it.
    pub fn take(&mut self, is_meant: impl Fn(u64, &Action<S::Process>) -> bool) -> Option<(u64, Action<S::Process>)> {
        self.schedule.take_first(|at, action| is_live(&self.nodes, &self.callers, action) && is_meant(at, action))
    }

    /// Moves virtual time forward to `until`, without any event.
    pub fn pass(&mut self, until: u64) {
        self.now = self.now.max(until);
    }

    /// A client submits these operations in one request.
    ///
    /// # Errors
    /// The violation that ends the run.
    ///
    /// # Panics
    /// If there is no client with this number.
    pub fn submit(&mut self, client: usize, operations: Vec<Bytes>, choose: &mut dyn Chooser) -> Result<(), Violation> {
        self.ask_for(client, operations, Destination::Primary, choose).map(drop)
    }

    /// An honest replica goes down, if it is up, and stays down until its [`Action::Reboot`].
    pub fn take_down(&mut self, at: ReplicaId, outage: Outage, choose: &mut dyn Chooser) {
        let (survival, how) = match outage {
            Outage::Process => (Survival::Everything, "its process ended"),
            Outage::Power => (Survival::Nothing, "its power failed"),
        };
        if matches!(self.condition(at), Condition::Up(_)) {
            self.go_down(at, survival, 1, how, choose);
        }
    }

    /// The adversary takes over an honest replica that is up, with all that it knows. Returns whether it has.
    ///
    /// # Errors
    /// The violation that ends the run.
    pub fn take_over(&mut self, at: ReplicaId, choose: &mut dyn Chooser) -> Result<bool, Violation> {
        let life = self.nodes[at.index()].life();
        // A corrupted replica has no log for its effects to wait for.
        self.on_sync(at, life, choose)?;
        let Node::Honest(honest) = &mut self.nodes[at.index()] else { return Ok(false) };
        let Some(Running { driver, body, .. }) = honest.running.take() else { return Ok(false) };
        self.byzantine.corrupt(at, driver.process().clone(), Arc::new(self.referee.signer(Author::Replica(at))));
        self.nodes[at.index()] = Node::Byzantine(Body { life, ..body });
        self.setting.options.corrupt.push(at);
        // The specification has one set of faulty replicas for the whole run.
        self.checkers.specification = None;
        self.note(Location::Replica(at), Event::World(super::LIES, "from now on".to_owned()));
        Ok(true)
    }

    /// An honest replica that is up writes parity for its log, as a real one does within a second. Returns whether it
    /// has.
    pub fn protect_log(&mut self, at: ReplicaId) -> bool {
        let Node::Honest(honest) = &mut self.nodes[at.index()] else { return false };
        honest.running.as_mut().is_some_and(|running| running.log.protect().is_ok())
    }

    /// The disk of an honest replica, for the caller to damage.
    pub fn disk(&self, at: ReplicaId) -> Option<&MemoryDisk> {
        let Node::Honest(honest) = &self.nodes[at.index()] else { return None };
        Some(&honest.disk)
    }

    /// The condition of a replica.
    pub fn condition(&self, at: ReplicaId) -> Condition {
        match &self.nodes[at.index()] {
            Node::Byzantine(_) => Condition::Corrupted,
            Node::Honest(honest) => {
                honest.running.as_ref().map_or(Condition::Down, |running| Condition::Up(running.driver.status()))
            }
        }
    }

    /// The replicas that honest replicas which are up can prove to be faulty.
    pub fn accused(&self) -> BTreeSet<ReplicaId> {
        let replicas = self.setting().options.membership.replicas();
        let accused = replicas.filter_map(|at| match self.condition(at) {
            Condition::Up(status) => Some(status.accused),
            Condition::Down | Condition::Corrupted => None,
        });
        accused.flatten().collect()
    }

    /// The scenario that this world was built from.
    pub fn scenario(&self) -> &S {
        &self.scenario
    }
}

/// Whether an action is not void.
fn is_live<S: Scenario>(nodes: &[Node<S>], callers: &[Caller], action: &Action<S::Process>) -> bool {
    let is_life = |at: &ReplicaId, life: &u64| nodes[at.index()].life() == *life;
    match action {
        Action::Fire { at, life, timer, ticket } => {
            let body = match &nodes[at.index()] {
                Node::Byzantine(body) => Some(body),
                Node::Honest(honest) => honest.running.as_ref().map(|running| &running.body),
            };
            is_life(at, life) && body.is_some_and(|body| body.timers.get(timer) == Some(ticket))
        }
        Action::Sync { at, life }
        | Action::Work { at, life }
        | Action::Save { at, life }
        | Action::Reboot { at, life } => is_life(at, life),
        Action::Wake { client, timer, ticket } => callers[*client].expects(timer, *ticket),
        Action::Deliver { .. }
        | Action::Request { .. }
        | Action::Reply { .. }
        | Action::Submit { .. }
        | Action::Query { .. }
        | Action::Ask { .. }
        | Action::Told { .. }
        | Action::Expire { .. }
        | Action::Lie { .. }
        | Action::Nudge
        | Action::Crash
        | Action::PowerCut
        | Action::Partition
        | Action::Round
        | Action::Pause
        | Action::Churn
        | Action::ClockJump
        | Action::SlowDisk
        | Action::DiskFailure
        | Action::MeasureDisks
        | Action::Flip
        | Action::Heal => true,
    }
}
