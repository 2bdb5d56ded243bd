//! The moves of which patterns are made.

use alloc::vec::Vec;
use synod_kernel::ReplicaId;
use synod_kernel::request::MAX_OPERATIONS;

/// One thing that a faulty replica does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Move {
    /// Lets this many milliseconds pass before the next move.
    Wait(u32),
    /// From now on, the replica orders the requests of these senders while it leads, and holds all others back.
    Serve(Senders),
    /// Proposes requests that no correct client has asked for, if the replica leads.
    Propose(Requests),
    /// Sends such requests to other replicas.
    Send(Requests, Peers),
    /// Relays the requests that it holds back.
    Relay(Peers),
    /// Fills this many checkpoint intervals with null requests, if the replica leads.
    Fill(u32),
    /// Offers these peers a batch for the next sequence number, and then proposes another batch, if the replica leads.
    Offer(Peers),
    /// The same with a signed proposal, which can become evidence.
    Equivocate(Peers),
    /// Signs a proposal for these peers that leaves the next sequence number out, if the replica leads.
    Skip(Peers),
    /// From now on, treats these messages to these peers in this way. That replaces the last such move for the same
    /// content.
    Withhold(Treatment, Content, Peers),
    /// Stops withholding these messages, and sends those that were delayed.
    Pass(Content),
    /// Sends each of these peers the next decision that it lacks, whatever the replica withholds otherwise.
    Prove(Peers),
    /// From now on, makes this claim about itself.
    Claim(Claim),
    /// Suspects the primary.
    Suspect,
    /// Claims to have lost its log, and asks for the next view.
    AskForView,
    /// Asks each correct replica so many times for this kind of help.
    AskForHelp(u32, Need),
    /// Follows the protocol for a minute, if the pattern's waits have taken this many milliseconds since it last did.
    LieLow(u32),
}

/// What a faulty replica pretends to need.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Need {
    /// The latest decisions.
    Decisions,
    /// The latest batch.
    Batches,
    /// The state at the stable checkpoint.
    Pieces,
    /// Its own votes, as after a start.
    Votes,
}

impl Word for Need {
    const ALL: &'static [(Self, &'static str)] =
        &[(Self::Decisions, "decisions"), (Self::Batches, "batches"), (Self::Pieces, "pieces"), (Self::Votes, "votes")];
}

/// A part of a move that is one of a few words.
pub trait Word: Copy + PartialEq + 'static {
    /// Every value, and how scripts write it.
    const ALL: &'static [(Self, &'static str)];
}

/// Whose requests a faulty primary orders.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Senders {
    /// No requests at all.
    Nobody,
    /// The requests that backups forward.
    Backups,
    /// All requests except those of the first client that it has heard of.
    Others,
    /// All requests.
    Everybody,
}

impl Word for Senders {
    const ALL: &'static [(Self, &'static str)] =
        &[(Self::Nobody, "nobody"), (Self::Backups, "backups"), (Self::Others, "most"), (Self::Everybody, "everybody")];
}

/// Requests that a faulty replica makes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Requests {
    /// How many there are.
    pub count: u32,
    /// What each of them holds.
    pub size: Size,
    /// Who has signed them.
    pub signatory: Signatory,
}

/// What a request holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Size {
    /// One short operation.
    Small,
    /// One operation of a megabyte.
    Large,
    /// As many short operations as a request may have.
    Costly,
}

impl Size {
    /// The number of operations, and the bytes of each.
    pub fn operations(self) -> (usize, usize) {
        match self {
            Self::Small => (1, 1),
            Self::Large => (1, 1_000_000),
            Self::Costly => (MAX_OPERATIONS, 1),
        }
    }
}

impl Word for Size {
    const ALL: &'static [(Self, &'static str)] =
        &[(Self::Small, "small"), (Self::Large, "large"), (Self::Costly, "costly")];
}

/// Who has signed a request that a faulty replica brings up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Signatory {
    /// A new key that the replica has invented. Such a request is refused, but not for good.
    Invented,
    /// A client that colludes with the replica. Such a request is executed.
    Accomplice,
    /// A correct client. The replica repeats the oldest requests that it has seen, whatever their size.
    Replayed,
}

impl Word for Signatory {
    const ALL: &'static [(Self, &'static str)] =
        &[(Self::Invented, "invented"), (Self::Accomplice, "colluding"), (Self::Replayed, "replayed")];
}

/// Some of the correct replicas.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Peers {
    /// Bit i stands for the correct replica with the i-th lowest number.
    pub positions: u64,
    /// Whether only one of them is meant, and the next one in each repetition of the pattern.
    pub in_turn: bool,
}

impl Peers {
    /// All correct replicas.
    pub const ALL: Self = Self { positions: u64::MAX, in_turn: false };

    /// Those of the `correct` replicas that are meant in this repetition of the pattern.
    pub(super) fn among(self, correct: &[ReplicaId], repetition: usize) -> Vec<ReplicaId> {
        let is_named = |position: &usize| self == Self::ALL || *position < 64 && self.positions >> position & 1 == 1;
        let named: Vec<ReplicaId> = (0..correct.len()).filter(is_named).map(|position| correct[position]).collect();
        if self.in_turn && !named.is_empty() { Vec::from([named[repetition % named.len()]]) } else { named }
    }
}

/// What becomes of a message that is withheld.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Treatment {
    /// It is never sent.
    Drop,
    /// It is sent when the replica stops withholding it.
    Delay,
}

impl Word for Treatment {
    const ALL: &'static [(Self, &'static str)] = &[(Self::Drop, "drop"), (Self::Delay, "delay")];
}

/// The content of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Content {
    /// Any message between replicas.
    Everything,
    /// Offers, signed proposals and batches.
    Proposals,
    /// The proposals of rounds.
    Rounds,
    /// PREPARE messages, and a collector's certificates of them.
    Prepares,
    /// COMMIT messages, and certificates of them.
    Commits,
    /// CHECKPOINT messages, certificates of them, and pieces of states.
    Checkpoints,
    /// Suspicions, and VIEW-CHANGE and NEW-VIEW messages.
    Views,
    /// Progress reports, answers to pings, and all other messages between replicas.
    Reports,
    /// Answers to clients. These are withheld from all clients.
    Answers,
}

impl Word for Content {
    const ALL: &'static [(Self, &'static str)] = &[
        (Self::Everything, "everything"),
        (Self::Proposals, "proposals"),
        (Self::Rounds, "rounds"),
        (Self::Prepares, "prepares"),
        (Self::Commits, "commits"),
        (Self::Checkpoints, "checkpoints"),
        (Self::Views, "views"),
        (Self::Reports, "reports"),
        (Self::Answers, "answers"),
    ];
}

/// What a faulty replica says about itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Claim {
    /// How far it really is.
    Truth,
    /// That it is far ahead.
    Ahead,
    /// That it has ordered nothing, and needs help.
    Behind,
    /// That its disk takes an hour for a sync.
    Slow,
    /// In its VIEW-CHANGE messages, that it has no checkpoint and has prepared nothing.
    Ignorance,
}

impl Word for Claim {
    const ALL: &'static [(Self, &'static str)] = &[
        (Self::Truth, "truth"),
        (Self::Ahead, "ahead"),
        (Self::Behind, "behind"),
        (Self::Slow, "slow"),
        (Self::Ignorance, "ignorance"),
    ];
}
