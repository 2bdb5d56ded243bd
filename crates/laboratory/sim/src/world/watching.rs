//! What a world shows to a recorder beyond its transcript. Watching changes neither the run nor its fingerprint.

use super::{Action, World};
use crate::panics;
use crate::scenario::Scenario;
use std::collections::BTreeMap;
use synod_kernel::process::{Message, Process};
use synod_kernel::{Digest, Effect, Input, Outbox, ReplicaId, Seq};

/// The event in which a replica executes a batch on a copy of its state.
pub(crate) const TRIES: &str = "TRIES";
/// The event in which the adversary takes a replica over.
pub(crate) const LIES: &str = "LIES";

/// Something that only a recorder is told.
pub(crate) enum Sighting<P: Process> {
    /// The action with this number was performed.
    Performed(u64),
    /// The action with the first number was planned again under the second.
    Postponed((u64, u64)),
    /// An honest replica has decided to say this. It leaves when the log is durable.
    Decided(ReplicaId, Message<P>),
    /// A service executes or tries this batch.
    Works(Seq, Digest),
    /// The client with this number has accepted the result of a request in this batch.
    Accepted(usize, Seq),
    /// What a corrupted replica would have done with its input, if it were honest.
    Owed(ReplicaId, Vec<Effect<P>>),
}

impl<S: Scenario> World<S> {
    /// What was sighted since the last call. Nothing is sighted before the first call.
    pub(crate) fn take_sightings(&mut self) -> Vec<Sighting<S::Process>> {
        self.sightings.replace(Vec::new()).unwrap_or_default()
    }

    /// Everything pending, by its number.
    pub(crate) fn numbered_actions(&self) -> BTreeMap<u64, &Action<S::Process>> {
        self.schedule.numbered()
    }

    pub(super) fn sight(&mut self, what: impl FnOnce(&Self) -> Sighting<S::Process>) {
        if self.sightings.is_some() {
            let sighting = what(self);
            self.sightings.get_or_insert_default().push(sighting);
        }
    }

    /// Gives the input of a corrupted replica to a copy of its honest core.
    pub(super) fn sight_truth(&mut self, at: ReplicaId, input: &Input<S::Process>) {
        if self.sightings.is_some() {
            let mut core = self.byzantine.fork(at);
            let mut out = Outbox::default();
            // An attack may have confused its core, which then owes nothing.
            let owed = panics::caught(|| {
                core.step(input.clone(), &mut out);
                Ok(out.take().into_iter().collect())
            });
            self.sight(|_| Sighting::Owed(at, owed.unwrap_or_default()));
        }
    }
}
