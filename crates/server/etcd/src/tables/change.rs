//! A change of a key, as the store keeps it.
//!
//! Each stored change names its [`Layout`] by its first byte, because a cluster that adopts an edition keeps the
//! changes that it has. `encoding` has today's layout, and `legacy` the earlier ones.

mod encoding;
mod legacy;

use super::StoredKeyValue;
use crate::answer::{EventKind, KeyValue};
use crate::number::Revision;
use crate::operation::Position;
use alloc::string::String;
use synod_governance::audit::{LeaseEnd, OPERATORS, Salt};
use synod_kernel::{ClientId, wire};

pub(crate) use legacy::LegacyLayout;

/// A change of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Change {
    pub(crate) kind: EventKind,
    pub(crate) kv: StoredKeyValue,
    /// Where the key was written before, if it existed.
    pub(crate) previous: Option<Position>,
    /// Where the key was deleted before, if this change has created it again. A change without a link has that
    /// only with an author.
    pub(crate) deleted_at: Option<Position>,
    pub(crate) layout: Layout,
    /// The author; `None` for a change without a retention.
    pub(crate) author: Option<Author>,
}

/// How a change is stored. That also tells by which rules it was charged, and so how it is refunded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Layout {
    /// It links to earlier changes of its key, and its value can become a delta.
    Compact(SkipLink),
    /// It was written before the edition 2028, or was imported.
    Legacy(LegacyLayout),
}

/// Leads far back in the changes of a key, as in a skip list.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct SkipLink {
    /// How many changes of the key come before this one, counted from the first that is known or has no link.
    pub(crate) depth: u64,
    /// The change at the [target](SkipLink::target) depth, unless it had been removed.
    pub(crate) skip: Option<Position>,
}

/// Who has made a change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Author {
    /// The client that has made the change, or for the end of a lease the client that had attached the key.
    pub(crate) signer: Signer,
    pub(crate) user: Option<String>,
    /// The first record of the change's request in the audit log.
    pub(crate) record: u64,
    /// The salt of the value's digest; `None` for a deletion, and after the value was erased.
    pub(crate) salt: Option<Salt>,
    pub(crate) cause: Cause,
    /// Whether this is the first put of its request, which pays for the header of the request's record.
    pub(crate) is_first_put: bool,
    /// In a change without a link, the history that the client gets back when the change is swept.
    pub(crate) charged: u32,
}

/// How a change names its client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Signer {
    /// By the number of a [`Party`](super::Party), from 1 on.
    Numbered(u64),
    /// By its key. Its own account has paid.
    Named(ClientId),
}

/// What has brought a change about, besides its author.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Cause {
    /// The author's request is the only cause.
    #[default]
    Request,
    /// In a change without a link, the key's lease has expired or was revoked by its owner.
    LegacyExpiry,
    /// A put has kept the lease to which another client had attached the key.
    KeptLease(Act),
    /// The key's lease has ended.
    LeaseEnd { granted: Option<Act>, attached: Option<Act>, revoked_by: Option<ClientId> },
    /// An undo has given the key what it had after this change, or before its first change.
    Undo(Option<Position>),
}

/// Something that a client has done, and the revision of the store after it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Act {
    pub(crate) client: ClientId,
    pub(crate) revision: Revision,
}

wire!(struct Act { client, revision });
wire!(enum Cause("cause of a change") {
    0 => Request,
    1 => LegacyExpiry,
    2 => KeptLease(attached),
    3 => LeaseEnd { granted, attached, revoked_by },
    4 => Undo(restored),
});

impl SkipLink {
    /// The depth to which a change at this depth skips: `depth` with its last octal digit that is not 0 cleared. So
    /// only one put in eight reads an earlier change to make its link.
    pub(crate) fn target(depth: u64) -> u64 {
        depth & u64::MAX.checked_shl(depth.trailing_zeros() / 3 * 3 + 3).unwrap_or(0)
    }
}

impl Author {
    /// Marks a value as erased that is older than the retention.
    pub(crate) const UNKNOWN: Self = Self {
        signer: Signer::Named(OPERATORS),
        user: None,
        record: u64::MAX,
        salt: None,
        cause: Cause::Request,
        is_first_put: false,
        charged: 0,
    };
}

impl Cause {
    /// The clients that have ended a lease, if that is the cause.
    pub(crate) fn lease_end(self) -> Option<LeaseEnd> {
        let Self::LeaseEnd { granted, attached, revoked_by } = self else { return None };
        let client_of = |act: Act| act.client;
        Some(LeaseEnd { granted_by: granted.map(client_of), attached_by: attached.map(client_of), revoked_by })
    }
}

impl Change {
    /// A put that no other change of its key comes before, as far as the store knows.
    pub(crate) fn first(kv: KeyValue) -> Self {
        let layout = Layout::Legacy(LegacyLayout::Unlinked);
        Self { kind: EventKind::Put, kv: kv.into(), previous: None, deleted_at: None, layout, author: None }
    }

    /// The author, if the change was made under the retention.
    pub(crate) fn recorded_author(&self) -> Option<&Author> {
        self.author.as_ref().filter(|author| author.record != Author::UNKNOWN.record)
    }

    /// Whether the change was made under the retention.
    pub(crate) fn is_recorded(&self) -> bool {
        self.recorded_author().is_some()
    }

    /// The cause of the change.
    pub(crate) fn cause(&self) -> Cause {
        self.author.as_ref().map(|author| author.cause).unwrap_or_default()
    }

    /// The position of the previous change of the same key, if it is known.
    pub(crate) fn predecessor(&self) -> Option<Position> {
        self.previous.or(self.deleted_at)
    }

    /// The link to earlier changes, unless the layout has none.
    pub(crate) fn link(&self) -> Option<SkipLink> {
        match self.layout {
            Layout::Compact(link) | Layout::Legacy(LegacyLayout::Linked(link)) => Some(link),
            Layout::Legacy(LegacyLayout::Unlinked) => None,
        }
    }
}
