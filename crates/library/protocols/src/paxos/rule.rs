//! The rules of the paper by name, and the timer. A driver reports rules as they are applied; transcripts, counters and
//! coverage are made of them.

use crate::clients::client_rules;
use crate::rules::rules;

rules! {
    /// A rule that was applied. `Ignore…` is normal asynchrony; nothing was changed by it.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum Rule {
        /// A client's request is new and waits to be executed.
        AcceptRequest,
        /// A request was answered before: the answer is repeated.
        RepeatReply,
        /// A client that is given an answer again has used up its share: it gets it later, or when it asks again.
        DeferReply,
        /// A request that was answered before came from somebody other than its client.
        IgnoreSettled,
        /// A client has more requests waiting than it may, or all clients together have.
        IgnoreFlood,
        /// A request has the key of another one that waits.
        IgnoreDifferentBody,
        /// A replica that does not lead was forwarded a request. The replica that forwarded it keeps it.
        IgnoreNotLeader,
        /// Nobody hears the leader: a replica asks for promises in a ballot of its own. [PAXOS-01 §2.2] Phase 1(a)
        Prepare,
        /// An acceptor promises to accept nothing in lower ballots. [PAXOS-01 §2.2] Phase 1(b)
        Promise,
        /// A majority promised: the value of the highest ballot is proposed again in each slot. [PAXOS-01 §2.2]
        /// Phase 2(a)
        Lead,
        /// The leader proposes a value. [PAXOS-01 §2.2] Phase 2(a)
        Propose,
        /// Nothing was accepted in a slot below others where something was: the leader proposes a no-op. [PAXOS-01 §3]
        ProposeNoOp,
        /// An acceptor accepts a value. [PAXOS-01 §2.2] Phase 2(b)
        Accept,
        /// A majority accepted a value in one ballot: it is chosen. [PAXOS-01 §2.2]
        Choose,
        /// A peer told what was chosen. [PAXOS-01 §2.3]
        Learn,
        /// A batch was executed, in order. [PAXOS-01 §3]
        Execute,
        /// A no-op was executed: it changed nothing. [PAXOS-01 §3]
        ExecuteNoOp,
        /// The state at a checkpoint is durable here: what came before is forgotten.
        StableCheckpoint,
        /// A leader or candidate that hears no majority, gets nowhere, or hears of a higher ballot gives up.
        Resign,
        /// Asked for something in a lower ballot than was promised. [PAXOS-01 §2.2]
        IgnoreOldBallot,
        /// Somebody proposes in a ballot of another replica.
        IgnoreNotOwner,
        /// Another value than the one that was accepted in this ballot.
        IgnoreConflict,
        /// Something about a slot that is forgotten here, or too far ahead.
        IgnoreOutsideWindow,
        /// State is fetched from a peer.
        StartTransfer,
        /// A peer has no state to give any more, or does not answer: ask another.
        LeavePeer,
        /// Fetched state was installed.
        FinishTransfer,
        /// Something that this replica did not ask for, does not have, or does not need any more.
        IgnoreUnwanted,
    }
}

client_rules!(Rule);

/// What can wake a replica: time to say how far it is, and to look whether the leader does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// A status interval has passed.
    Status,
}
