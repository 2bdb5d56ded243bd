//! What the audit log records of governance.

use super::{Event, Recorder, VoteOutcome};
use crate::{Action, Authority, Proposal, SystemAnswer, SystemOperation, SystemTables};
use bytes::Bytes;
use synod_kernel::rulebook::RecordedVotes;
use synod_kernel::{Request, Seq};
use synod_map::MerkleMap;

/// The maximum number of bytes of the operations in a proposal that the record of a vote keeps.
const NOTED_OPERATIONS_BYTES: usize = 4 << 10;

/// A system operation that is recorded if it changes something.
pub(crate) struct PreparedRecord {
    event: Event,
    recorder: Recorder,
    /// The version of the records of governance before the operation.
    version: u64,
}

impl Authority {
    /// Describes an operation before it is executed. None without a retention, and if the operation is not recorded.
    pub(crate) fn prepare_record(
        &self,
        map: &MerkleMap,
        request: &Request,
        operation: &SystemOperation,
    ) -> Option<PreparedRecord> {
        let recorder = self.recorder(map, request.key().client, request.digest())?;
        let tables = SystemTables::of(map);
        let find = |digest| tables.proposals().find(|proposal| proposal.digest(&self.cluster) == digest);
        let event = match operation {
            SystemOperation::Propose { action, .. } => {
                let open = tables.proposals().find(|proposal| proposal.action == *action);
                self.vote_event(open.map_or(tables.proposed() + 1, |open| open.number), action.clone())
            }
            SystemOperation::Vote { proposal, .. } => {
                let Proposal { number, action, .. } = find(*proposal)?;
                self.vote_event(number, action)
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
        Some(PreparedRecord { event, recorder, version: tables.version() })
    }

    fn vote_event(&self, proposal: u64, mut action: Action) -> Event {
        if let Action::Execute { operations } = &mut action {
            let bytes: usize = operations.iter().map(Bytes::len).sum();
            let are_recorded = match self.rules.recorded_votes {
                RecordedVotes::WithOperations => bytes <= NOTED_OPERATIONS_BYTES,
                RecordedVotes::Legacy => false,
            };
            if !are_recorded {
                operations.clear();
            }
        }
        Event::Vote { proposal, action, verdict: VoteOutcome::Pending }
    }
}

impl PreparedRecord {
    /// Whether the operation's client has used up its budget. Only ballots can be repeated without end, so only they
    /// are refused.
    pub(crate) fn is_beyond_budget(&self) -> bool {
        matches!(self.event, Event::Vote { .. } | Event::Withdraw { .. }) && !self.recorder.may_change()
    }

    /// Records the operation, which has ended with this answer, if it has changed something.
    pub(crate) fn write(mut self, map: &mut MerkleMap, seq: Seq, request: &Request, answer: &SystemAnswer) {
        // Every write to the tables advances their version. A request without effect must not make the log grow.
        if SystemTables::of(map).version() == self.version {
            return;
        }
        let is_denied = matches!(answer, SystemAnswer::Denied(_));
        if let Event::Vote { verdict, .. } = &mut self.event {
            // The last vote closes its proposal even if the action can no longer be carried out.
            if is_denied {
                *verdict = VoteOutcome::Denied;
            } else if *answer == SystemAnswer::Done {
                *verdict = VoteOutcome::Done;
            }
        } else if is_denied {
            return;
        }
        self.recorder.note(0, None, self.event);
        self.recorder.keep(&Bytes::new(), false);
        self.recorder.finish(map, seq, request);
    }
}
