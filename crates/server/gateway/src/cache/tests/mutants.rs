//! Weaker rules. Each changes what the real cache asks, or what it is told.

use synod_etcd::{Answer, EventKind, Operation, Position, Request, Revision};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mutant {
    /// A read is answered by a round that has begun before it.
    SharesEarlierRound,
    /// A round is made in the name of the gateway, so the caller's rights are as good as remembered.
    RemembersRights,
    /// A round of a restricted key passes over the keys that it may not read, instead of being refused.
    SkipsForbiddenKeys,
    /// A new range is read at the current revision, and not at that of the table.
    FillsFromPresent,
    /// A round begins one revision too late.
    SkipsFirstRevision,
    /// Deletions are not applied.
    KeepsDeletedKeys,
    /// An answer that ends before the current revision is taken for complete.
    BelievesShortAnswer,
    /// The table outlasts a rollback.
    IgnoresEra,
}

impl Mutant {
    pub(super) const ALL: [Self; 8] = [
        Self::SharesEarlierRound,
        Self::RemembersRights,
        Self::SkipsForbiddenKeys,
        Self::FillsFromPresent,
        Self::SkipsFirstRevision,
        Self::KeepsDeletedKeys,
        Self::BelievesShortAnswer,
        Self::IgnoresEra,
    ];

    /// The callers name no revision, so only the cache's own questions are changed.
    pub(super) fn change_request(self, request: &mut Request) {
        match (self, &mut request.operation) {
            (Self::RemembersRights, Operation::Events(_)) => request.caller = None,
            (Self::SkipsForbiddenKeys, Operation::Events(events)) => {
                request.operation = Operation::RetainedEvents(events.clone());
            }
            (Self::FillsFromPresent, Operation::Range(fill)) => fill.revision = Revision::default(),
            (Self::SkipsFirstRevision, Operation::Events(events)) => {
                events.from = Position::first(events.from.revision.next());
            }
            _ => {}
        }
    }

    pub(super) fn change_answer(self, answer: Answer) -> Answer {
        match (self, answer) {
            (Self::SkipsForbiddenKeys, Answer::ReadableEvents { response, .. }) => Answer::Events(response),
            (Self::KeepsDeletedKeys, Answer::Events(mut changes)) => {
                changes.events.retain(|event| event.kind != EventKind::Delete);
                Answer::Events(changes)
            }
            (Self::BelievesShortAnswer, Answer::Events(mut changes)) => {
                changes.next = Position::first(changes.revision.next());
                Answer::Events(changes)
            }
            (_, answer) => answer,
        }
    }
}
