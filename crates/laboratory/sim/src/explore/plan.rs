//! Which world is explored, and how far.

use std::collections::BTreeSet;
use synod_kernel::process::{Message, Process, Question, Status};
use synod_kernel::{Membership, ReplicaId, Request};

/// A small world: its replicas, what can happen, and where it ends.
///
/// By default nothing is left out. A plan that leaves something out, such as a message that never arrives or a timer
/// that never fires, makes the world smaller and the result weaker, so its documentation says why that is acceptable.
pub trait Plan {
    /// The protocol.
    type Process: Process;

    /// The members of the cluster.
    fn membership(&self) -> Membership;

    /// The corrupted replicas.
    fn corrupt(&self) -> BTreeSet<ReplicaId>;

    /// An honest replica that has not started.
    fn process(&self, id: ReplicaId) -> Self::Process;

    /// Makes equivalent states of a replica equal, after every step. Two states may only be made equal if each can do
    /// whatever the other can do next, at once or after other steps.
    fn normalize(&self, _process: &mut Self::Process) {}

    /// The requests that clients send, at any time, to any replica.
    fn requests(&self) -> Vec<Request>;

    /// Whether a message ever arrives, or is always lost.
    fn carries(&self, _message: &Message<Self::Process>) -> bool {
        true
    }

    /// Whether a timer ever fires.
    fn may_fire(&self, _timer: <Self::Process as Process>::Timer) -> bool {
        true
    }

    /// Whether a replica may reach this status. The exploration stops where it may not.
    fn is_within(&self, status: &Status) -> bool;

    /// A message in the words of the protocol's paper.
    fn describe(&self, message: &Message<Self::Process>) -> String {
        match message {
            Message::Vow(vow) => format!("{vow:?}"),
            Message::Hint(hint) => format!("{hint:?}"),
        }
    }

    /// A timer as text: what takes too long, or what is due.
    fn describe_timer(&self, timer: <Self::Process as Process>::Timer) -> String {
        format!("{timer:?}")
    }

    /// A question as text.
    fn describe_question(&self, question: Question) -> String {
        format!("{question:?}")
    }

    /// Short names, as pairs of text and name, for long texts without meaning such as digests.
    fn names(&self) -> Vec<(String, String)> {
        Vec::new()
    }

    /// Passes everything that corrupted replicas can send, after receiving all that honest replicas have sent, to
    /// `say`: the sender and the message. Every replica may receive each of these messages at any time.
    fn lies(
        &self,
        heard: &mut dyn Iterator<Item = (ReplicaId, &Message<Self::Process>)>,
        say: &mut dyn FnMut(ReplicaId, Message<Self::Process>),
    );
}

/// How far an exploration may go.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Distinct states, at most. Each takes about 300 bytes.
    pub states: usize,
    /// Crashes on one path, at most.
    pub crashes: u8,
}

impl Default for Limits {
    fn default() -> Self {
        Self { states: 10_000_000, crashes: 0 }
    }
}
