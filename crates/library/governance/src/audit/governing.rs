//! What the audit log records of governance.

use super::{Event, Recorder, VoteOutcome};
use crate::{Action, Authority, Proposal, SystemAnswer, SystemOperation, SystemTables};
use bytes::Bytes;
use synod_kernel::{Request, Seq};
use synod_map::MerkleMap;

/// The maximum number of bytes of the operations in a proposal that the record of a vote keeps.
const NOTED_OPERATIONS_BYTES: usize = 4 << 10;

/// A system operation that is recorded if it changes something.
pub(crate) struct Deed {
    event: Event,
    recorder: Recorder,
    /// The version of the records of governance before the operation.
    version: u64,
}

impl Authority {
    /// Describes an operation before it is executed. None without a retention, and if the operation is not recorded.
    pub(crate) fn deed(&self, map: &MerkleMap, request: &Request, operation: &SystemOperation) -> Option<Deed> {
        let (recorder, tables) = (self.recorder(map, request.key().client, request.digest())?, SystemTables::of(map));
        let find = |digest| tables.proposals().find(|proposal| proposal.digest(&self.cluster) == digest);
        let event = match operation {
            SystemOperation::Propose { action, .. } => {
                let open = tables.proposals().find(|proposal| proposal.action == *action);
                self.vote_event(open.map_or(tables.proposed() + 1, |open| open.number), action.clone())
            }
            SystemOperation::Vote { proposal, .. } => {
                find(*proposal).map(|Proposal { number, action, .. }| self.vote_event(number, action))?
            }
            SystemOperation::Withdraw { proposal } => Event::Withdraw { proposal: find(*proposal)?.number },
            SystemOperation::Suspend { client } => Event::Suspend { client: *client },
            SystemOperation::Announce(successor) => Event::Announce { successor: successor.draft.digest() },
            SystemOperation::Switch { successor, .. } => Event::Switch { successor: *successor },
            SystemOperation::Register { .. }
            | SystemOperation::Grant { .. }
            | SystemOperation::Revoke { .. }
            | SystemOperation::Scrub { .. }
            | SystemOperation::Clients { .. }
            | SystemOperation::Expire { .. }
            | SystemOperation::Agenda { .. }
            | SystemOperation::Names { .. }
            | SystemOperation::Report { .. }
            | SystemOperation::Tick(_)
            | SystemOperation::Seal
            | SystemOperation::Audit(_) => return None,
        };
        Some(Deed { event, recorder, version: tables.version() })
    }

    fn vote_event(&self, proposal: u64, mut action: Action) -> Event {
        if let Action::Execute { operations } = &mut action {
            let is_short = operations.iter().map(Bytes::len).sum::<usize>() <= NOTED_OPERATIONS_BYTES;
            operations.retain(|_| is_short && self.cluster.contents().edition().is_some());
        }
        Event::Vote { proposal, action, verdict: VoteOutcome::Pending }
    }
}

impl Deed {
    /// Whether the operation's client has used up its budget. Only ballots can be repeated without end, so only they
    /// are refused.
    pub(crate) fn is_beyond_budget(&self) -> bool {
        matches!(self.event, Event::Vote { .. } | Event::Withdraw { .. }) && !self.recorder.may_change()
    }

    /// Records the operation, which has ended with this answer, if it has changed something.
    pub(crate) fn record(mut self, map: &mut MerkleMap, seq: Seq, request: &Request, answer: &SystemAnswer) {
        let is_denied = matches!(answer, SystemAnswer::Denied(_));
        match &mut self.event {
            _ if SystemTables::of(map).version() == self.version => return,
            Event::Vote { verdict, .. } if is_denied => *verdict = VoteOutcome::Denied,
            Event::Vote { verdict, .. } if *answer == SystemAnswer::Done => *verdict = VoteOutcome::Done,
            _ if is_denied => return,
            _ => {}
        }
        self.recorder.note(0, None, self.event);
        self.recorder.keep(&Bytes::new(), false);
        self.recorder.finish(map, seq, request);
    }
}
