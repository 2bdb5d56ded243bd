//! The actions that can be pending in a world.
//!
//! Actions are values that can be looked at: a scheduler that follows virtual time takes the earliest, another one may
//! take any.

use super::queries::Question;
use std::sync::Arc;
use synod_client_logic::ClientTimer;
use synod_kernel::process::{Message, Process};
use synod_kernel::{Address, ReplicaId, Reply, Request};
use synod_state::query::Seen;

/// Something that can happen in a world. An action that names a `life` of a replica is void once that replica crashed.
#[derive(Clone, Debug)]
pub enum Action<P: Process> {
    /// A message arrives.
    Deliver {
        /// The sender.
        from: ReplicaId,
        /// The receiver.
        to: ReplicaId,
        /// The message.
        message: Arc<Message<P>>,
    },
    /// A request arrives at a replica.
    Request {
        /// Who passes it on.
        from: Address,
        /// The receiver.
        to: ReplicaId,
        /// The request.
        request: Request,
    },
    /// A reply arrives at a client.
    Reply {
        /// The sender.
        from: ReplicaId,
        /// The number of the client.
        to: usize,
        /// The reply.
        reply: Reply,
    },
    /// A timer fires.
    Fire {
        /// The replica.
        at: ReplicaId,
        /// Its life.
        life: u64,
        /// The timer.
        timer: P::Timer,
        /// The arming that this belongs to: if the timer was armed or stopped since, this is void.
        ticket: u64,
    },
    /// The log is synced.
    Sync {
        /// The replica.
        at: ReplicaId,
        /// Its life.
        life: u64,
    },
    /// The service performs its next task.
    Work {
        /// The replica.
        at: ReplicaId,
        /// Its life.
        life: u64,
    },
    /// A state has become durable, and the task that asked for it is done.
    Save {
        /// The replica.
        at: ReplicaId,
        /// Its life.
        life: u64,
    },
    /// A replica restarts.
    Reboot {
        /// The replica.
        at: ReplicaId,
        /// The life that ended.
        life: u64,
    },
    /// A client submits its next request.
    Submit {
        /// The number of the client.
        client: usize,
    },
    /// A lying client has its turn.
    Lie {
        /// The number of the client.
        client: usize,
    },
    /// A timer of a client fires.
    Wake {
        /// The number of the client.
        client: usize,
        /// The timer.
        timer: ClientTimer,
        /// The arming that this belongs to.
        ticket: u64,
    },
    /// A client begins a read that is not ordered.
    Query {
        /// The number of the client.
        client: usize,
    },
    /// The query of an unordered read arrives at a replica.
    Ask {
        /// The receiver.
        to: ReplicaId,
        /// The question.
        question: Question,
    },
    /// The answer to a query arrives at the client.
    Told {
        /// The sender.
        from: ReplicaId,
        /// What was asked.
        to: Question,
        /// What the replica sees, if it can tell.
        seen: Option<Seen>,
    },
    /// The time for which a replica may hold a read is over.
    Expire {
        /// The replica.
        at: ReplicaId,
    },
    /// A client sends one more request, if honest replicas have not converged otherwise.
    Nudge,
    /// A replica crashes.
    Crash,
    /// All replicas crash at once.
    PowerCut,
    /// The network is partitioned for a while.
    Partition,
    /// The next round begins, with its own partition.
    Round,
    /// A replica is paused for a while.
    Pause,
    /// A period of repeated view changes begins, in which almost all votes are lost.
    Churn,
    /// A clock jumps.
    ClockJump,
    /// A disk becomes slow for a while.
    SlowDisk,
    /// A disk is set to fail an operation soon.
    DiskFailure,
    /// The replicas measure their small disks.
    MeasureDisks,
    /// A bit is set to flip in the memory of a replica.
    Flip,
    /// All faults end.
    Heal,
}

impl<P: Process> Action<P> {
    /// The replica that has to be running for this to happen.
    pub(crate) fn runs(&self) -> Option<ReplicaId> {
        match self {
            Self::Deliver { to, .. } | Self::Request { to, .. } | Self::Ask { to, .. } => Some(*to),
            Self::Fire { at, .. } | Self::Sync { at, .. } | Self::Work { at, .. } | Self::Save { at, .. } => Some(*at),
            Self::Reply { .. }
            | Self::Reboot { .. }
            | Self::Submit { .. }
            | Self::Lie { .. }
            | Self::Wake { .. }
            | Self::Query { .. }
            | Self::Told { .. }
            | Self::Expire { .. }
            | Self::Nudge
            | Self::Crash
            | Self::PowerCut
            | Self::Partition
            | Self::Round
            | Self::Pause
            | Self::Churn
            | Self::ClockJump
            | Self::SlowDisk
            | Self::DiskFailure
            | Self::MeasureDisks
            | Self::Flip
            | Self::Heal => None,
        }
    }
}
