//! Says which changes an undo takes back.
//!
//! Under an edition, an undo for one client looks through the work of earlier undos. A change that an undo has written
//! stands for the change whose result it has restored. And a change that an earlier undo has covered is passed over,
//! even if a conflict kept that undo from writing. So several undos have the same result in any order.

use crate::history::Undo;
use crate::number::Revision;
use crate::operation::Position;
use crate::store::Store;
use crate::tables::{self, Act, Cause, Change, UNDONE};
use alloc::vec::Vec;
use synod_governance::audit::OPERATORS;
use synod_kernel::{ClientId, Encode, wire};

/// The maximum number of earlier undos that are remembered.
const REMEMBERED_MAX: usize = 64;

/// An undo, with the earlier undos whose work it looks through.
pub(super) struct Coverage<'u> {
    pub(super) undo: &'u Undo,
    earlier: Vec<Begun>,
    /// The changes after this revision are retained.
    floor: Revision,
}

/// An undo, and the revision of the store when it began.
struct Begun {
    undo: Undo,
    revision: Revision,
}

/// The undos that still hold, the oldest first.
#[derive(Default)]
struct Remembered {
    undos: Vec<Begun>,
}

wire!(struct Begun { undo, revision });
wire!(struct Remembered { undos: list("undos", REMEMBERED_MAX) });

impl Undo {
    /// The client whose changes the undo takes back, unless it also takes back what undos have written.
    pub(super) fn target(&self) -> Option<ClientId> {
        self.client.filter(|client| *client != OPERATORS)
    }

    /// Whether the undo takes back the change that `client` has made at `revision`.
    pub(super) fn covers(&self, client: Option<ClientId>, revision: Revision) -> bool {
        revision > self.to && self.reaches(client, revision)
    }

    /// Whether the undo would take back a change if it could go back arbitrarily far.
    pub(super) fn reaches(&self, client: Option<ClientId>, revision: Revision) -> bool {
        self.until.is_none_or(|last| revision <= last) && (self.client.is_none() || self.client == client)
    }

    /// Whether the undo takes back the grant of a lease. A grant makes no revision, so those grants count that were
    /// made while the store was at the revision to go back to, or later.
    pub(super) fn covers_grant(&self, Act { client, revision }: Act) -> bool {
        revision >= self.to && self.until.is_none_or(|last| revision <= last) && self.target() == Some(client)
    }
}

impl Coverage<'_> {
    /// The changes up to this revision stay as they are, unless an earlier undo has covered them.
    pub(super) fn lowest_revision(&self) -> Revision {
        self.earlier.iter().map(|it| it.undo.to.max(self.floor)).fold(self.undo.to, Revision::min)
    }
}

impl Store<'_, '_> {
    pub(super) fn coverage<'u>(&self, undo: &'u Undo) -> Coverage<'u> {
        let earlier = if undo.target().is_some() { self.remembered().undos } else { Vec::new() };
        Coverage { undo, earlier, floor: self.floor().unwrap_or_default() }
    }

    /// The change that `change` stands for; none if that is no longer retained.
    pub(super) fn origin(&self, coverage: &Coverage<'_>, at: Position, change: Change) -> Option<(Position, Change)> {
        match change.cause() {
            Cause::Undo(restored) if coverage.undo.target().is_some() => {
                let restored = restored.filter(|position| position.revision > coverage.floor)?;
                Some((restored, self.find(restored)?.change))
            }
            _ => Some((at, change)),
        }
    }

    /// Whether an undo takes a change back. The end of a lease goes with any of its causes, however late it has come.
    pub(super) fn undoes(&self, undo: &Undo, position: Position, change: &Change) -> bool {
        let covers = |client| undo.covers(client, position.revision);
        let author_of = |change: &Change| change.author.as_ref().map(|author| author.client);
        covers(author_of(change))
            || match change.cause() {
                Cause::Expiry => change.previous.is_some_and(|put| {
                    put.revision > undo.to
                        && self.find(put).is_some_and(|it| undo.covers(author_of(&it.change), put.revision))
                }),
                Cause::LeaseEnd { granted, attached, revoked_by } => {
                    [granted.map(|it| it.client), revoked_by].into_iter().any(covers)
                        || attached.is_some_and(|it| undo.covers(Some(it.client), it.revision))
                        || granted.is_some_and(|it| undo.covers_grant(it) && position.revision > undo.to)
                }
                Cause::Request | Cause::KeptLease(_) | Cause::Undo(_) => false,
            }
    }

    /// Whether an earlier undo has covered a change.
    pub(super) fn was_undone(&self, coverage: &Coverage<'_>, position: Position, change: &Change) -> bool {
        let has_covered = |undo: &Undo| change.kv.key.starts_with(&undo.prefix) && self.undoes(undo, position, change);
        position.revision > coverage.floor && coverage.earlier.iter().any(|earlier| has_covered(&earlier.undo))
    }

    /// Under an edition, remembers an undo that begins now. Forgets the undos whose work it takes back.
    pub(super) fn remember(&mut self, undo: &Undo) {
        let (Some(_), revision, floor) = (self.edition(), self.revision(), self.floor()) else { return };
        let is_taken_back = |earlier: &Begun| {
            undo.target().is_none()
                && (undo.to..=undo.until.unwrap_or(revision)).contains(&earlier.revision)
                && earlier.undo.prefix.starts_with(&undo.prefix)
        };
        let mut undos = self.remembered().undos;
        undos.retain(|earlier| !is_taken_back(earlier) && Some(earlier.revision) > floor);
        undos.extend((undo.client != Some(OPERATORS)).then(|| Begun { undo: undo.clone(), revision }));
        undos.drain(..undos.len().saturating_sub(REMEMBERED_MAX));
        self.tables.set(&[UNDONE], &Remembered { undos }.to_bytes());
    }

    fn remembered(&self) -> Remembered {
        self.tables.get(&[UNDONE]).map(tables::read).unwrap_or_default()
    }
}
