//! The rules of the store for clusters below the newest edition or level, and for the changes that they have left.
//!
//! * `charges` says what such changes cost, and who pays for them.
//! * `replaced` finds earlier values through a table of the replaced values.

pub(super) mod charges;
pub(super) mod replaced;

use super::Store;
use super::authors::{Attributed, Ending, Occasion};
use super::steps::StepSize;
use super::undo::keys::Walk;
use crate::history::{Effect, HistoryRequest, Place, Undo};
use crate::operation::{Operation, Position};
use crate::tables::{Cause, Change, Layout, LegacyLayout, SkipLink};
use synod_kernel::{ClientId, rulebook};

/// How many kinds of effects an undo counts. It has none that concern leases.
pub(super) const EFFECTS: usize = Effect::EndLease as usize;

/// The size of a step before the edition 2028.
pub(super) const STEP: StepSize = StepSize { visits: 5000, lines: usize::MAX, swept: 5000, bytes: 8 << 20 };

/// The layout of a new change before the edition 2028. `link` makes its link, if it gets one.
pub(super) fn layout(rule: rulebook::Layout, link: impl FnOnce() -> SkipLink) -> Layout {
    Layout::Legacy(match rule {
        rulebook::Layout::Linked => LegacyLayout::Linked(link()),
        rulebook::Layout::Legacy => LegacyLayout::Unlinked,
    })
}

/// Whether a store below level 2 knows an operation.
pub(super) fn knows_operation(operation: &Operation) -> bool {
    operation.level() < crate::Level::LARGE_OPERATIONS
}

/// Whether release 0.8.0 could decode a request. Any other has to get the result that it got there.
pub(super) fn knows_request(request: &HistoryRequest) -> bool {
    let has_later_place =
        matches!(request, HistoryRequest::Preview { from: Some(Place::Changes { .. } | Place::Leases { .. }), .. });
    !has_later_place && !is_about_full_undo(request)
}

/// Whether a request is one that no release before 1.1 could decode.
pub(super) fn is_about_full_undo(request: &HistoryRequest) -> bool {
    matches!(request, HistoryRequest::FullPreview { .. } | HistoryRequest::FullUndo(_))
}

/// Who answers for a change that `sender` has asked for. The keys of a lease that expires or that its owner revokes are
/// deleted in the name of the clients that have written them, and any other revocation in the name of its sender.
pub(super) fn attribute(occasion: Occasion, writer: Option<ClientId>, sender: ClientId) -> Attributed {
    let in_name_of = match occasion {
        Occasion::LeaseEnd(Ending { owner, revoked_by: None, .. }) => writer.or(owner),
        Occasion::LeaseEnd(Ending { owner, .. }) if owner == Some(sender) => writer.filter(|writer| *writer != sender),
        Occasion::LeaseEnd(_) | Occasion::Request | Occasion::KeepingLease | Occasion::Undo(_) => None,
    };
    let cause = if in_name_of.is_some() { Cause::LegacyExpiry } else { Cause::Request };
    Attributed { cause, in_name_of }
}

/// A walk through the changes of a key that an earlier step has begun. Its place did not say which changes it had
/// passed, nor which change was the latest.
pub(super) fn resumed_walk(next: Position, has_undone: bool) -> Walk {
    Walk { next: Some(next), has_undone, is_blocked: false, latest: None, earlier: None }
}

/// Whether the latest change of a key is no conflict, although it is from before the changes that an undo covers. That
/// can only come up in a preview that its sender lets begin at a place of its own choice.
pub(super) fn overlooks(undo: &Undo, latest: Position, client: Option<ClientId>) -> bool {
    undo.reaches(client, latest.revision)
}

impl Store<'_, '_> {
    /// Whether an undo covers the put whose key a lease has taken with it. That deletion then goes with the put.
    pub(super) fn undoes_expired_put(&self, undo: &Undo, deletion: &Change) -> bool {
        let Some(put) = deletion.previous.filter(|put| put.revision > undo.to) else { return false };
        self.find(put).is_some_and(|stored| undo.covers(self.client_of(&stored.change), put.revision))
    }
}
