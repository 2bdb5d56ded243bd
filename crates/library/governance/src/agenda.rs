//! What the operators have to decide under joint governance: proposals with their ballots, and suspensions.

use super::Rights;
use super::audit::budget_of;
use super::operation::{read_keys, write_keys};
use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::change::Possession;
use synod_kernel::descriptor::{
    Budget, ClientEntry, Cluster, MAX_BUDGET_BYTES, MAX_ENTRIES, Retention, read_text, write_text,
};
use synod_kernel::membership::MAX_REPLICAS;
use synod_kernel::rulebook::{Rulebook, ShortProposals, VotedOperations};
use synod_kernel::{ClientId, Digest, Encode, Malformed, Reader, Writer, wire};

/// The maximum number of long open proposals for which one operator has voted. Its own proposals are among them.
pub const MAX_BALLOTS: usize = 16;
/// The same for short proposals. Together they take no more room than the long ones.
pub const MAX_SHORT_BALLOTS: usize = 512;
/// The maximum size in bytes of the action of a short proposal.
pub const MAX_SHORT_ACTION_BYTES: usize = 1 << 10;
/// The maximum number of operations of the service in one proposal.
pub const MAX_VOTED_OPERATIONS: usize = 64;
/// The maximum size in bytes of each operation in a proposal.
pub const MAX_VOTED_BYTES: usize = 2048;
/// The maximum size in bytes of the result of each such operation.
pub const MAX_VOTED_RESULT_BYTES: usize = 512;
/// The maximum size in bytes of all operations of a proposal together. An answer has room for that.
pub const MAX_PROPOSAL_BYTES: usize = MAX_VOTED_OPERATIONS * MAX_VOTED_RESULT_BYTES;

/// What administrators decide: each alone, or together under joint governance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Adds a client.
    Register {
        /// What people call it.
        name: String,
        /// The key that signs its requests, and its transport key.
        keys: Box<[Possession; 2]>,
        /// What it may do.
        rights: Rights,
    },
    /// Replaces the rights of a client.
    Grant {
        /// The client.
        client: ClientId,
        /// What it may do from now on.
        rights: Rights,
    },
    /// Removes a client for good.
    Revoke {
        /// The client.
        client: ClientId,
    },
    /// Gives a suspended client its rights back.
    Resume {
        /// The client.
        client: ClientId,
    },
    /// Lets an operator that has used its suspension suspend one more client.
    Renew {
        /// The name of the operator.
        operator: String,
    },
    /// Has the service execute operations one after another, with all rights and nothing in between.
    Execute {
        /// The operations.
        operations: Vec<Bytes>,
    },
    /// Under a retention, sets budgets of a client and of all that share its account, and leaves other rights alone.
    Budget {
        /// The client.
        client: ClientId,
        /// The new budgets.
        change: BudgetChange,
    },
}

/// New budgets for a client. A budget that is none stays as it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BudgetChange {
    /// The budget of live bytes.
    pub live_bytes: Option<u64>,
    /// The budget of history.
    pub history_bytes: Option<u64>,
}

/// An action that waits for votes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proposal {
    /// Counts the proposals of the cluster from 1 on, through all epochs.
    pub number: u64,
    /// The position of the operator that has made the proposal.
    pub proposer: u16,
    /// What is to be done.
    pub action: Action,
    /// The votes for the proposal: at least one, and at most one of each operator.
    pub ballots: Vec<Ballot>,
}

/// The vote of one operator for a proposal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ballot {
    /// The position of the operator.
    pub operator: u16,
    /// When the ballot expires, in milliseconds since 1970.
    pub expires_ms: u64,
    /// The clients of the replicas that have said that the ballot has expired. At f+1 of them the ballot is removed.
    pub expired_for: Vec<ClientId>,
}

/// The suspensions of one client.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Suspension {
    /// How often the client was suspended or resumed. It is suspended while this is odd.
    pub turns: u64,
    /// The names of the operators that have suspended the client, in that order. Empty while it is not suspended.
    pub by: Vec<String>,
}

/// One entry of the agenda.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Item {
    /// A proposal waits for votes.
    Proposal {
        /// The proposal.
        proposal: Proposal,
        /// The registered client that the proposal's action concerns, if there is one.
        client: Option<ClientEntry>,
    },
    /// A client is suspended.
    Suspended {
        /// The client.
        client: ClientEntry,
        /// The name of the first of the operators that have suspended the client.
        by: String,
    },
    /// The operator of this name has used its suspension.
    Spent(String),
}

impl Action {
    /// For how many open proposals of this one's kind, short or long, an operator may have voted.
    pub fn ballots_max(&self, rules: Rulebook) -> usize {
        match rules.short_proposals {
            ShortProposals::Many if self.to_bytes().len() <= MAX_SHORT_ACTION_BYTES => MAX_SHORT_BALLOTS,
            ShortProposals::Many | ShortProposals::Legacy => MAX_BALLOTS,
        }
    }

    /// The registered client that the item concerns.
    pub fn client(&self) -> Option<ClientId> {
        match self {
            Self::Grant { client, .. } | Self::Budget { client, .. } => Some(*client),
            Self::Revoke { client } | Self::Resume { client } => Some(*client),
            Self::Register { .. } | Self::Renew { .. } | Self::Execute { .. } => None,
        }
    }
}

impl BudgetChange {
    /// Returns `rights` with the new budgets. A client without budgets of its own has had those of the retention.
    pub fn applied_to(self, rights: Rights, retention: Retention) -> Rights {
        let before = budget_of(&rights, retention);
        let live_bytes = self.live_bytes.unwrap_or(before.live_bytes);
        let history_bytes = self.history_bytes.unwrap_or(before.history_bytes);
        Rights { budget: Some(Budget { live_bytes, history_bytes }), ..rights }
    }

    fn check(live_bytes: Option<u64>, history_bytes: Option<u64>) -> Result<(), Malformed> {
        let is_valid = live_bytes.max(history_bytes).is_some_and(|bytes| bytes <= MAX_BUDGET_BYTES);
        if is_valid { Ok(()) } else { Err(Malformed::Inconsistent("no budget, or one beyond 2^62 bytes")) }
    }
}

impl Proposal {
    /// What a vote names: the cluster, its epoch, the number of the proposal, its proposer and the whole action.
    pub fn digest(&self, cluster: &Cluster) -> Digest {
        let number = self.number.to_le_bytes();
        let proposer = self.proposer.to_le_bytes();
        let parts = [&cluster.digest().0[..], &number, &proposer, &self.action.to_bytes()];
        Digest::of_parts("synod proposal v1", &parts)
    }

    /// Whether the operator at this position has voted for the proposal.
    pub fn has_ballot_of(&self, operator: u16) -> bool {
        self.ballots.iter().any(|ballot| ballot.operator == operator)
    }
}

impl Suspension {
    /// Whether the client is suspended now.
    pub fn is_active(&self) -> bool {
        self.turns % 2 == 1
    }
}

wire!(enum Action("action") {
    0 => Register { name: with(write_text, read_text), keys: with(write_keys, read_keys), rights },
    1 => Grant { client, rights },
    2 => Revoke { client },
    3 => Resume { client },
    4 => Renew { operator: with(write_text, read_text) },
    5 => Execute { operations: with(write_voted, read_voted) },
    6 => Budget { client, change },
});
wire!(struct BudgetChange { live_bytes, history_bytes => BudgetChange::check(live_bytes, history_bytes) });
wire!(struct Proposal { number, proposer, action, ballots: list("ballots", MAX_ENTRIES) });
wire!(struct Ballot { operator, expires_ms, expired_for: list("replicas", usize::from(MAX_REPLICAS)) });
wire!(struct Suspension { turns, by: with(write_names, read_names) });
wire!(enum Item("item of the agenda") {
    0 => Proposal { proposal, client },
    1 => Suspended { client, by: with(write_text, read_text) },
    2 => Spent(operator: with(write_text, read_text)),
});

fn write_names(names: &[String], writer: &mut Writer) {
    writer.count(names.len());
    for name in names {
        write_text(name, writer);
    }
}

fn read_names(reader: &mut Reader<'_>) -> Result<Vec<String>, Malformed> {
    (0..reader.count("operators", MAX_ENTRIES)?).map(|_| read_text(reader)).collect()
}

/// Writes the operations of a proposal, or their results.
pub(super) fn write_voted(all: &[Bytes], writer: &mut Writer) {
    writer.count(all.len());
    for bytes in all {
        writer.bytes(bytes);
    }
}

/// The maximum size in bytes of each operation in a proposal, under these rules.
pub fn voted_bytes_max(rules: Rulebook) -> usize {
    match rules.voted_operations {
        VotedOperations::Long => MAX_VOTED_BYTES,
        VotedOperations::Legacy => crate::legacy::VOTED_BYTES_MAX,
    }
}

pub(super) fn read_voted(reader: &mut Reader<'_>) -> Result<Vec<Bytes>, Malformed> {
    let count = reader.count("operations of a proposal", MAX_VOTED_OPERATIONS)?;
    let all: Vec<Bytes> =
        (0..count).map(|_| reader.bytes("operation of a proposal", MAX_VOTED_BYTES)).collect::<Result<_, _>>()?;
    if all.iter().map(Bytes::len).sum::<usize>() > MAX_PROPOSAL_BYTES {
        return Err(Malformed::Inconsistent("the operations of a proposal have more than 32 KiB"));
    }
    Ok(all)
}
