//! What a store under a [retention](synod_kernel::descriptor::Retention) does besides: it names the authors of its
//! values, undoes changes, and erases values. Without a retention these bytes are no operations.

use crate::MAX_KEY_BYTES;
use crate::answer::KeyValue;
use crate::number::{LeaseId, Revision};
use crate::operation::Position;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use core::fmt;
use synod_governance::MAX_PREFIX_BYTES;
use synod_governance::audit::{LeaseEnd, Salt, read_user, write_user};
use synod_kernel::descriptor::ClientEntry;
use synod_kernel::request::MAX_REQUEST_BYTES;
use synod_kernel::{ClientId, plain, wire};

/// The maximum number of items in a question or an answer about the history.
pub const MAX_HISTORY_ITEMS: usize = 2000;
/// The lowest first byte of a question about the history.
const FIRST_TAG: u8 = 48;

/// A question about the retained history, or a decision of the operators.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HistoryRequest {
    /// The changes of a key, the newest first. For auditors, and for whoever may read the key.
    Key {
        /// The key.
        key: Bytes,
        /// Where the page before has ended.
        from: Option<Position>,
        /// Whether the values are wanted, which needs the right to read the key.
        with_values: bool,
    },
    /// The value of a key with its author. It needs the right to read the key.
    Author {
        /// The key.
        key: Bytes,
    },
    /// The values that were written at these positions. It needs the right to read everything.
    Values {
        /// The positions.
        positions: Vec<Position>,
    },
    /// A page of what an undo would do now. For auditors.
    Preview {
        /// The undo.
        undo: Undo,
        /// Where the page before has ended.
        from: Option<Place>,
    },
    /// How far the last undo is. For auditors.
    Progress,
    /// Begins an undo. Only by a vote.
    Undo(Undo),
    /// Goes on with the undo that is running, or else removes history that has expired. The replicas have this applied
    /// in the name of the operators.
    Step,
    /// Erases a value that was overwritten or deleted, and compacts the store beyond it. Only by a vote.
    Erase {
        /// The key.
        key: Bytes,
        /// The revision at which the key got the value to erase.
        revision: Revision,
    },
    /// Like [`HistoryRequest::Preview`], for an undo with [`Reach::Full`].
    FullPreview {
        /// The undo.
        undo: Undo,
        /// Where the page before has ended.
        from: Option<Place>,
    },
    /// Like [`HistoryRequest::Undo`], with [`Reach::Full`].
    FullUndo(Undo),
}

/// How far back an undo looks in the changes of each key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reach {
    /// It takes back the newest consecutive changes that it covers, and looks no further.
    Newest,
    /// It also looks for earlier changes that it covers, which somebody else has built on. Such a key is a conflict. If
    /// the undo overwrites, the key gets what it had before the first covered change. This needs level 3 and the
    /// edition.
    Full,
}

/// Which changes to undo.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Undo {
    /// The changes after this revision are undone.
    pub to: Revision,
    /// The changes up to this revision are undone; none for all before the undo begins.
    pub until: Option<Revision>,
    /// Only changes of keys with this prefix are undone.
    pub prefix: Bytes,
    /// Only the changes of this client are undone. Without a prefix, they include its changes of users and roles, and
    /// its grants of leases.
    pub client: Option<ClientId>,
    /// Whether a key is reset although another change has come after the undone changes. Users and roles never are.
    pub overwrites: bool,
    /// Whether a key whose lease has ended comes back without a lease. Otherwise it is absent.
    pub drops_leases: bool,
}

/// How far an undo or its preview has come.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Place {
    /// At a key.
    Keys {
        /// The next key to look at.
        key: Bytes,
        /// The next change of `key` to look at, if its newer changes were looked at.
        change: Option<Position>,
        /// Whether one of the key's newer changes is undone.
        has_undone: bool,
    },
    /// At the changes of users and roles with lower numbers than `before`.
    Settings {
        /// The changes with lower numbers than this are still to be looked at.
        before: u64,
    },
    /// Amid the changes of a key.
    Changes {
        /// The key.
        key: Bytes,
        /// The next change of the key to look at.
        change: Position,
        /// Whether one of the key's newer changes is undone.
        has_undone: bool,
        /// Whether one of the key's newer changes is not undone.
        is_blocked: bool,
        /// The key's newest change when the walk through its changes began, if that is known.
        latest: Option<Position>,
    },
    /// At a lease.
    Leases {
        /// The next lease to look at.
        lease: LeaseId,
        /// The next of the lease's keys to look at.
        key: Bytes,
    },
    /// Amid the changes of a key, before the newest consecutive ones that are undone. Only a full undo gets there.
    EarlierChanges {
        /// The key.
        key: Bytes,
        /// The next change of the key to look at.
        change: Position,
        /// Whether the key has a change that is newer than all those that are undone.
        is_blocked: bool,
        /// The key's newest change when the walk through its changes began.
        latest: Option<Position>,
        /// What the walk has found so far.
        earlier: Earlier,
    },
}

/// What a full undo has found before the newest consecutive changes of a key that it takes back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Earlier {
    /// The change right before those consecutive ones.
    pub before_newest: Position,
    /// Whether the undo covers a change before that one.
    pub has_undone: bool,
    /// The change right before the earliest covered change so far, if the walk has come to it.
    pub before_first: Option<Position>,
}

/// What an undo does with a key, a lease, a user or a role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Effect {
    /// The key gets its earlier value back.
    Restore,
    /// The key is deleted, because it did not exist.
    Delete,
    /// The key is absent afterwards, because the lease of its earlier value has ended.
    LeaseEnded,
    /// The key stays as it is, because its earlier value was erased.
    Erased,
    /// Another change has come after one that is undone, so the key does not get the value from before all of them.
    Conflict,
    /// One change of a user or a role is reversed, or the rule for an encrypted prefix ends.
    Setting,
    /// A lease that the client has granted ends.
    EndLease,
    /// A lease that the client has granted stays, because a key that the undo leaves is attached to it.
    KeepLease,
    /// A conflict whose key is still on the lease to which an undone change has attached it.
    KeepAttachment,
}

/// One line of a preview.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Planned {
    /// The key, the id of a lease in hexadecimal digits, or a word such as `restore-user:root`.
    pub subject: Bytes,
    /// What the undo does with the subject.
    pub effect: Effect,
    /// Whether the undo overwrites a change which is not among those that are undone.
    pub overwrites: bool,
}

/// How far an undo is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Progress {
    /// The undo, with the revision up to which it undoes.
    pub undo: Undo,
    /// The revision of the store when the undo began.
    pub begun: Revision,
    /// How often the undo has had each [`Effect`], in their order.
    pub counts: Vec<u64>,
    /// Whether the undo has ended.
    pub is_finished: bool,
}

/// Who has made a change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Authorship {
    /// The client whose signature was verified. If a lease has expired, the client that had attached the key.
    pub client: ClientEntry,
    /// The user for whom the client claims to have acted.
    pub user: Option<String>,
    /// A time at which the change had been made, in milliseconds since 1970; none in the first seconds.
    pub time_ms: Option<u64>,
}

/// One change of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Revised {
    /// The revision of the change.
    pub revision: Revision,
    /// Who has made the change.
    pub by: Authorship,
    /// What the change has done to the key.
    pub deed: Deed,
}

/// What a change has done to its key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Deed {
    /// The change has written a value.
    Put {
        /// The length of the value.
        bytes: u64,
        /// The value, if it was asked for.
        value: Option<Bytes>,
    },
    /// The change has written a value that was erased since.
    Erased,
    /// The change has deleted the key.
    Delete,
    /// Without an edition, the lease of the key has expired, or was revoked by its owner, which is another client.
    Expire,
    /// The lease of the key has ended.
    LeaseEnd(LeaseEnd),
}

/// A value with what makes its [digest](synod_governance::audit::value_digest).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Salted {
    /// The salt.
    pub salt: Salt,
    /// The value.
    pub value: Bytes,
}

/// The answer to a [`HistoryRequest`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "each variant explains its fields")]
pub enum HistoryAnswer {
    /// Nothing was done.
    Refused(HistoryError),
    /// Changes of a key, and where the next page begins.
    Key { changes: Vec<Revised>, next: Option<Position> },
    /// What a key has at a revision of the store. It has no author if it is older than the retention or a restore.
    Author { revision: Revision, kv: Option<KeyValue>, by: Option<Authorship> },
    /// The first of the values, as many as fit. A value that was erased or has expired is none.
    Values(Vec<Option<Salted>>),
    /// A page of a preview at a revision of the store, and where the next page begins.
    Preview { revision: Revision, planned: Vec<Planned>, next: Option<Place> },
    /// The last undo, if there was one.
    Progress(Option<Progress>),
    /// The value is erased, and the store is compacted up to this revision.
    Erased { compacted: Revision },
}

/// Why a [`HistoryRequest`] was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "each has its sentence")]
pub enum HistoryError {
    NotAllowed,
    NotRetained { oldest: Revision },
    FutureRevision { newest: Revision },
    UndoRunning,
    NoSuchValue,
    CurrentValue,
    TooLarge,
    Damaged(Damage),
}

/// A delta in the state does not give its value. Only a state that no correct replica has made can have that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Damage {
    /// The change that has the delta.
    pub position: Position,
}

impl HistoryRequest {
    /// Decodes untrusted bytes. None if they are no such request.
    pub fn parse(bytes: &Bytes) -> Option<Self> {
        if *bytes.first()? < FIRST_TAG {
            return None;
        }
        plain::decode(bytes.clone()).ok()
    }

    /// The request that begins an undo.
    pub fn to_begin(undo: Undo, reach: Reach) -> Self {
        match reach {
            Reach::Newest => Self::Undo(undo),
            Reach::Full => Self::FullUndo(undo),
        }
    }

    /// The request for a page of the preview of an undo.
    pub fn to_preview(undo: Undo, reach: Reach, from: Option<Place>) -> Self {
        match reach {
            Reach::Newest => Self::Preview { undo, from },
            Reach::Full => Self::FullPreview { undo, from },
        }
    }

    /// The undo that this request begins, if it begins one.
    pub fn begins(&self) -> Option<(&Undo, Reach)> {
        match self {
            Self::Undo(undo) => Some((undo, Reach::Newest)),
            Self::FullUndo(undo) => Some((undo, Reach::Full)),
            _ => None,
        }
    }
}

impl HistoryAnswer {
    /// Decodes a result. None if it is another kind of answer.
    pub fn parse(bytes: &Bytes) -> Option<Self> {
        plain::decode(bytes.clone()).ok()
    }
}

impl Effect {
    /// All of them, in order.
    pub const ALL: [Self; 9] = [
        Self::Restore,
        Self::Delete,
        Self::LeaseEnded,
        Self::Erased,
        Self::Conflict,
        Self::Setting,
        Self::EndLease,
        Self::KeepLease,
        Self::KeepAttachment,
    ];
}

impl fmt::Display for HistoryError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotAllowed => f.write_str(
                "this client lacks the right to that; values and their authors need the right to read their keys, \
                 and an undo needs the operators",
            ),
            Self::NotRetained { oldest } => write!(
                f,
                "that revision is not retained: its time has passed, or it lies before a restore or before the \
                 retention began. The oldest revision to go back to is {oldest}"
            ),
            Self::FutureRevision { newest } => write!(f, "the store has only reached revision {newest}"),
            Self::UndoRunning => f.write_str("another undo is running; propose this again when that one has ended"),
            Self::NoSuchValue => f.write_str("the key got no value at that revision, or that value is gone already"),
            Self::CurrentValue => f.write_str("the key still has that value; overwrite or delete the key first"),
            Self::TooLarge => f.write_str("the answer is too large for this batch; try again"),
            Self::Damaged(damage) => damage.fmt(f),
        }
    }
}

impl core::error::Error for HistoryError {}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Position { revision, index } = self.position;
        write!(f, "the delta of change {index} at revision {revision} is damaged")
    }
}

impl From<Damage> for HistoryError {
    fn from(damage: Damage) -> Self {
        Self::Damaged(damage)
    }
}

wire!(enum HistoryRequest("request about the history") {
    48 => Key { key: bytes("key", MAX_KEY_BYTES), from, with_values },
    49 => Author { key: bytes("key", MAX_KEY_BYTES) },
    50 => Values { positions: list("positions", MAX_HISTORY_ITEMS) },
    51 => Preview { undo, from },
    52 => Progress,
    53 => Undo(undo),
    54 => Step,
    55 => Erase { key: bytes("key", MAX_KEY_BYTES), revision },
    56 => FullPreview { undo, from },
    57 => FullUndo(undo),
});
wire!(struct Undo { to, until, prefix: bytes("prefix", MAX_PREFIX_BYTES), client, overwrites, drops_leases });
wire!(enum Place("place of an undo") {
    0 => Keys { key: bytes("key", MAX_KEY_BYTES), change, has_undone },
    1 => Settings { before },
    2 => Changes { key: bytes("key", MAX_KEY_BYTES), change, has_undone, is_blocked, latest },
    3 => Leases { lease, key: bytes("key", MAX_KEY_BYTES) },
    4 => EarlierChanges { key: bytes("key", MAX_KEY_BYTES), change, is_blocked, latest, earlier },
});
wire!(struct Earlier { before_newest, has_undone, before_first });
wire!(enum Effect("effect") {
    0 => Restore,
    1 => Delete,
    2 => LeaseEnded,
    3 => Erased,
    4 => Conflict,
    5 => Setting,
    6 => EndLease,
    7 => KeepLease,
    8 => KeepAttachment,
});
wire!(struct Planned { subject: bytes("subject", MAX_KEY_BYTES), effect, overwrites });
wire!(struct Progress { undo, begun, counts: list("counts", Effect::ALL.len()), is_finished });
wire!(struct Authorship { client, user: with(write_user, read_user), time_ms });
wire!(struct Revised { revision, by, deed });
wire!(enum Deed("change") {
    0 => Put { bytes, value: optional_bytes("value", MAX_REQUEST_BYTES) },
    1 => Erased,
    2 => Delete,
    3 => Expire,
    4 => LeaseEnd(causes),
});
wire!(struct Salted { salt, value: bytes("value", MAX_REQUEST_BYTES) });
wire!(enum HistoryAnswer("answer about the history") {
    200 => Refused(why),
    201 => Key { changes: list("changes", MAX_HISTORY_ITEMS), next },
    202 => Author { revision, kv, by },
    203 => Values(values: list("values", MAX_HISTORY_ITEMS)),
    204 => Preview { revision, planned: list("planned changes", MAX_HISTORY_ITEMS), next },
    205 => Progress(progress),
    206 => Erased { compacted },
});
wire!(enum HistoryError("refusal") {
    0 => NotAllowed,
    1 => NotRetained { oldest },
    2 => FutureRevision { newest },
    3 => UndoRunning,
    4 => NoSuchValue,
    5 => CurrentValue,
    6 => TooLarge,
    7 => Damaged(damage),
});
wire!(struct Damage { position });
