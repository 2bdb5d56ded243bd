//! Agents: honest clients that go by a clock and by what they are answered, as a watch does. What other clients ask is
//! drawn beforehand.

use bytes::Bytes;
use std::collections::BTreeSet;
use synod_kernel::{ClientId, Digest, ReplicaId, RequestKey};
use synod_testkit::chooser::Chooser;

/// A client that decides by the time and by the answers that it got what it asks next.
pub trait Agent {
    /// The replica on whose machine it runs, if it runs on one. It goes by the clock of that machine, and begins anew
    /// whenever the replica does.
    fn host(&self) -> Option<ReplicaId> {
        None
    }

    /// Forgets everything, because its process has ended.
    fn restart(&mut self) {}

    /// Learns which requests wait at the replica on whose machine it runs, each time before it is asked what it does
    /// next.
    fn look(&mut self, _waiting: &BTreeSet<RequestKey>) {}

    /// What it does next, when its clock shows `now` in microseconds. It is asked again after a pause or an answer.
    fn next(&mut self, now: u64, choose: &mut dyn Chooser) -> Step;

    /// Learns the results of what it asked last.
    ///
    /// # Errors
    /// What is wrong with them, as the end of a sentence.
    fn hear(&mut self, now: u64, results: &[Bytes]) -> Result<(), String>;
}

/// What an agent does next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// It sends a request with these operations.
    Ask(Vec<Bytes>),
    /// It waits for so many microseconds by its clock.
    Pause(u64),
}

/// The id of the agent with this number, in every world.
pub fn agent_id(number: usize) -> ClientId {
    ClientId::new(Digest::of("synod simulated agent", &(number as u64).to_le_bytes()).0)
}
