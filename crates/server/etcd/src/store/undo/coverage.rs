//! Says which changes an undo takes back.
//!
//! An undo for one client looks through the work of earlier undos. A change that an undo has written stands for the
//! change whose result it has restored. And a change that an earlier undo has covered is passed over, even if a
//! conflict kept that undo from writing. So several undos have the same result in any order.

use crate::history::{Reach, Undo};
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
    pub(super) reach: Reach,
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
    pub(in crate::store) fn covers(&self, client: Option<ClientId>, revision: Revision) -> bool {
        revision > self.to && self.reaches(client, revision)
    }

    /// Whether the undo would take back a change if it could go back arbitrarily far.
    pub(in crate::store) fn reaches(&self, client: Option<ClientId>, revision: Revision) -> bool {
        self.until.is_none_or(|last| revision <= last) && (self.client.is_none() || self.client == client)
    }

    /// Whether the undo takes back the grant of a lease, or the declaration of a prefix. Neither makes a revision, so
    /// those count that were made while the store was at the revision to go back to, or later.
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
    pub(super) fn coverage<'u>(&self, undo: &'u Undo, reach: Reach) -> Coverage<'u> {
        let earlier = if undo.target().is_some() { self.remembered().undos } else { Vec::new() };
        Coverage { undo, reach, earlier, floor: self.floor().unwrap_or_default() }
    }

    /// The change that `change` stands for; none if that is no longer retained.
    pub(super) fn origin(&self, coverage: &Coverage<'_>, at: Position, change: Change) -> Option<(Position, Change)> {
        // An undo of everything, or of the operators' changes, takes back the writes of earlier undos themselves.
        let looks_through_undos = coverage.undo.target().is_some();
        if looks_through_undos && let Cause::Undo(restored) = change.cause() {
            let restored = restored.filter(|position| position.revision > coverage.floor)?;
            return Some((restored, self.find(restored)?.change));
        }
        Some((at, change))
    }

    /// Whether an undo takes a change back. The end of a lease goes with any of its causes, however late it has come.
    pub(super) fn undoes(&self, undo: &Undo, position: Position, change: &Change) -> bool {
        if undo.covers(self.client_of(change), position.revision) {
            return true;
        }
        match change.cause() {
            Cause::Request | Cause::KeptLease(_) | Cause::Undo(_) => false,
            Cause::LeaseEnd { granted, attached, revoked_by } => {
                // The lease has ended among the covered revisions, and the client had granted it or has revoked it.
                let covers_end = undo.covers(granted.map(|grant| grant.client), position.revision)
                    || undo.covers(revoked_by, position.revision);
                // Or the end has come later, of something that the client has done among those revisions.
                let covers_attachment = attached.is_some_and(|put| undo.covers(Some(put.client), put.revision));
                let covers_grant = granted.is_some_and(|grant| undo.covers_grant(grant)) && position.revision > undo.to;
                covers_end || covers_attachment || covers_grant
            }
            Cause::LegacyExpiry => self.undoes_expired_put(undo, change),
        }
    }

    /// Whether an earlier undo has covered a change.
    pub(super) fn was_undone(&self, coverage: &Coverage<'_>, position: Position, change: &Change) -> bool {
        // The earlier undo may have had another prefix, and `undoes` does not look at keys.
        let has_covered = |undo: &Undo| change.kv.key.starts_with(&undo.prefix) && self.undoes(undo, position, change);
        position.revision > coverage.floor && coverage.earlier.iter().any(|earlier| has_covered(&earlier.undo))
    }

    /// Remembers an undo that begins now. Forgets the undos whose work it takes back.
    pub(super) fn remember(&mut self, undo: &Undo) {
        let revision = self.revision();
        // An undo for one client looks through the writes of earlier undos, and so takes none of them back.
        let covers_undos = undo.target().is_none();
        // An undo writes after the revision at which it begins, so one that began at `to` is included.
        let revisions = undo.to..=undo.until.unwrap_or(revision);
        let is_taken_back = |earlier: &Begun| {
            let covers_its_keys = earlier.undo.prefix.starts_with(&undo.prefix);
            covers_undos && revisions.contains(&earlier.revision) && covers_its_keys
        };
        // The revisions that such an undo has covered are no longer retained.
        let has_expired = |earlier: &Begun| self.floor().is_some_and(|floor| earlier.revision <= floor);
        let mut undos = self.remembered().undos;
        undos.retain(|earlier| !is_taken_back(earlier) && !has_expired(earlier));
        // An undo of the operators' changes is how earlier undos are taken back, and is not remembered itself.
        if undo.client != Some(OPERATORS) {
            undos.push(Begun { undo: undo.clone(), revision });
        }
        let surplus = undos.len().saturating_sub(REMEMBERED_MAX);
        undos.drain(..surplus);
        self.tables.set(&[UNDONE], &Remembered { undos }.to_bytes());
    }

    fn remembered(&self) -> Remembered {
        self.tables.get(&[UNDONE]).map(tables::read).unwrap_or_default()
    }
}
