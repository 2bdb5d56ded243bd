//! Answers questions about the retained history, and erases values.
//!
//! The changes of a key are linked: each names the put that it has replaced, or the deletion that it has followed. So
//! the history of one key costs only as much as that key has changed.

use super::Store;
use super::allowance::{Allowance, VISIT};
use super::deltas::value_length;
use super::versions::{Stored, Superseded};
use crate::MAX_VISITED;
use crate::answer::EventKind;
use crate::error::Error;
use crate::history::{
    Authorship, Damage, Deed, HistoryAnswer, HistoryError, HistoryRequest, Progress, Reach, Revised, Salted,
};
use crate::number::Revision;
use crate::operation::Position;
use crate::range::KeyRange;
use crate::rights::KeyRights;
use crate::tables::{self, Author, Cause, Change, ERASED, StoredValue};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_governance::Rights;
use synod_kernel::Encode;
use synod_kernel::descriptor::ClientEntry;
use synod_kernel::rulebook::{Expiry, Rulebook};
use synod_state::Space;

/// The approximate number of bytes of a page before its last item. Sessions remember a result of that size, unless it
/// has a long value.
pub(super) const PAGE_BYTES: usize = 48 << 10;
/// The approximate number of bytes of values that one question reads.
pub(super) const READ_BYTES: usize = 4 << 20;
/// What a question counts for the client's share of a batch: about as much as it may read.
const QUESTION_WORK: usize = 10_000 * VISIT;

/// Applies a request under a retention. `rights` is none for a client that may read and write everything. A step
/// of an undo looks at no more than `step` keys and changes.
pub(super) fn apply(
    space: &mut Space<'_>,
    rules: Rulebook,
    room: usize,
    rights: Option<&Rights>,
    request: HistoryRequest,
    step: usize,
) -> Bytes {
    let is_voted = space.recorder().is_some_and(|recorder| recorder.is_for_operators());
    let is_allowed = is_allowed(space, rights, &request);
    // The work is counted for whoever has sent the last vote or the report, and must not keep a decision from being
    // carried out.
    let is_spent = !is_voted && Allowance::after(space.work()) == Allowance::Spent;
    let refusal = match &request {
        HistoryRequest::Undo(_) | HistoryRequest::FullUndo(_) => Some("refuse-undo"),
        HistoryRequest::Erase { .. } => Some("refuse-erasure"),
        _ => None,
    };
    // No quota and no alarm stops what the operators have decided.
    let mut store = Store::open(space, rules, room, u64::MAX, Allowance::Large);
    let answer = if !is_allowed {
        Err(HistoryError::NotAllowed)
    } else if is_spent {
        Err(HistoryError::TooLarge)
    } else {
        store.answer_history(request, step)
    };
    if answer.is_err()
        && let Some(action) = refusal
    {
        store.note_refused_vote(action, "");
    }
    // A question changes nothing and so costs no budget. Without this charge, a request full of them could hold up a
    // batch.
    store.tables.count_work(QUESTION_WORK);
    store.close();
    if let Ok(HistoryAnswer::Erased { .. }) = answer {
        space.note_erasure();
    }
    let answer = answer.unwrap_or_else(HistoryAnswer::Refused).to_bytes();
    if answer.len() > room {
        return HistoryAnswer::Refused(HistoryError::TooLarge).to_bytes().into();
    }
    answer.into()
}

/// Values need the right to read their keys, a preview that to the audit log, and a change the operators' votes.
fn is_allowed(space: &Space<'_>, rights: Option<&Rights>, request: &HistoryRequest) -> bool {
    let Some(recorder) = space.recorder() else { return false };
    let may_read = |key: &Bytes| rights.is_none_or(|it| KeyRights::of(it).may_read(&KeyRange::one(key.clone())));
    match request {
        HistoryRequest::Key { key, with_values: true, .. } | HistoryRequest::Author { key } => may_read(key),
        HistoryRequest::Key { key, with_values: false, .. } => may_read(key) || recorder.may_audit(),
        HistoryRequest::Values { .. } => rights.is_none_or(Rights::may_read_all),
        HistoryRequest::Preview { .. } | HistoryRequest::FullPreview { .. } | HistoryRequest::Progress => {
            recorder.may_audit()
        }
        HistoryRequest::Undo(_) | HistoryRequest::FullUndo(_) | HistoryRequest::Step | HistoryRequest::Erase { .. } => {
            recorder.is_for_operators()
        }
    }
}

impl Store<'_, '_> {
    /// Goes on with the undo that is running, or else removes some of the history that has expired.
    fn step(&mut self, visits: usize) -> Option<Progress> {
        match self.rules.expiry {
            Expiry::Compacts if !self.is_undoing() => {
                self.remove_expired();
                None
            }
            Expiry::Compacts | Expiry::Legacy => {
                let last = self.last_undo()?;
                Some(self.continue_undo(last, visits))
            }
        }
    }

    fn answer_history(&mut self, request: HistoryRequest, step: usize) -> Result<HistoryAnswer, HistoryError> {
        Ok(match request {
            HistoryRequest::Key { key, from, with_values } => self.changes_of(&key, from, with_values)?,
            HistoryRequest::Author { key } => {
                let change = self.current(&key).map(|current| current.change);
                let by = change.as_ref().and_then(|change| Some(self.authorship(change.author.as_ref()?)));
                HistoryAnswer::Author {
                    revision: self.revision(),
                    kv: change.map(|change| change.kv.into_current()),
                    by,
                }
            }
            HistoryRequest::Values { positions } => HistoryAnswer::Values(self.values(&positions)?),
            HistoryRequest::Preview { undo, from } => self.preview(&undo, Reach::Newest, from)?,
            HistoryRequest::FullPreview { undo, from } => self.preview(&undo, Reach::Full, from)?,
            HistoryRequest::Progress => HistoryAnswer::Progress(self.last_undo().map(|last| last.progress)),
            HistoryRequest::Undo(undo) => HistoryAnswer::Progress(Some(self.begin_undo(undo, Reach::Newest, step)?)),
            HistoryRequest::FullUndo(undo) => {
                HistoryAnswer::Progress(Some(self.begin_undo(undo, Reach::Full, step)?))
            }
            HistoryRequest::Step => HistoryAnswer::Progress(self.step(step)),
            HistoryRequest::Erase { key, revision } => self.erase(&key, revision)?,
        })
    }

    /// The change of a key at a position that anybody may have named.
    pub(super) fn change_of(&self, key: &[u8], position: Position) -> Option<Change> {
        // Rights are checked by the key, so a position must not lead to the value of another key.
        self.tables.get(&tables::change(position)).map(tables::read::<Change>).filter(|change| change.kv.key == key)
    }

    fn authorship(&self, author: &Author) -> Authorship {
        let Author { user, record, .. } = author;
        let client = self.party_of(author).client;
        let log = self.tables.space().audit_log();
        let unnamed = || ClientEntry { name: String::new(), key: *client.as_bytes(), transport_key: [0; 32] };
        let client = log.client(client).unwrap_or_else(unnamed);
        Authorship { client, user: user.clone(), time_ms: log.date_of(*record) }
    }

    fn changes_of(&self, key: &[u8], from: Option<Position>, with_values: bool) -> Result<HistoryAnswer, Damage> {
        let mut next = from.or_else(|| self.latest_change(key));
        let mut changes = Vec::new();
        let mut bytes = 0;
        let mut read_bytes = 0;
        let mut rebuilding = 0;
        while bytes < PAGE_BYTES
            && read_bytes < READ_BYTES
            && rebuilding < MAX_VISITED
            && let Some(position) = next.take()
        {
            // The history of the key ends at a change that was removed, or that is older than the retention.
            let Some(change) = self.change_of(key, position) else { break };
            let Some(author) = change.recorded_author() else { break };
            let value = &change.kv.value;
            let deed = match (change.kind, author.salt) {
                (EventKind::Delete, _) if author.cause == Cause::LegacyExpiry => Deed::Expire,
                (EventKind::Delete, _) => author.cause.lease_end().map_or(Deed::Delete, Deed::LeaseEnd),
                (EventKind::Put, None) => Deed::Erased,
                (EventKind::Put, Some(_)) => {
                    let bytes = value_length(position, value)? as u64;
                    let value = if with_values { Some(self.rebuild(position, value)?) } else { None };
                    Deed::Put { bytes, value }
                }
            };
            let revised = Revised { revision: position.revision, by: self.authorship(author), deed };
            bytes += revised.to_bytes().len();
            read_bytes += value.stored().len();
            rebuilding += self.take_rebuilding();
            changes.push(revised);
            next = change.predecessor();
        }
        Ok(HistoryAnswer::Key { changes, next })
    }

    fn values(&self, positions: &[Position]) -> Result<Vec<Option<Salted>>, Damage> {
        let mut values = Vec::new();
        let mut bytes = 0;
        let mut rebuilding = 0;
        for &position in positions {
            let mut salted = None;
            bytes += 21;
            if let Some(Stored { change, .. }) = self.find(position) {
                let value = self.rebuild(position, &change.kv.value)?;
                bytes += value.len();
                rebuilding += self.take_rebuilding();
                salted = change.author.and_then(|author| author.salt).map(|salt| Salted { salt, value });
            }
            values.push(salted);
            if bytes >= PAGE_BYTES || rebuilding >= MAX_VISITED {
                break;
            }
        }
        Ok(values)
    }

    /// Erases a value and its salt. The revisions at which it could be read are compacted, so that no read and no watch
    /// shows an empty value in its place.
    fn erase(&mut self, key: &Bytes, revision: Revision) -> Result<HistoryAnswer, HistoryError> {
        if self.is_undoing() {
            return Err(HistoryError::UndoRunning);
        }
        if self.current(key).is_some_and(|current| current.position.revision == revision) {
            return Err(HistoryError::CurrentValue);
        }
        let changes = self.changes_from(Position::first(revision)).take_while(|(it, _)| it.revision == revision);
        let puts = changes.filter(|(_, change)| change.kind == EventKind::Put && change.kv.key == key);
        let (position, mut put) = puts.last().ok_or(HistoryError::NoSuchValue)?;
        let latest = self.latest_change(key).ok_or(HistoryError::NoSuchValue)?;
        let Superseded { replaced_at, by, .. } =
            self.superseded(key, latest, position).ok_or(HistoryError::NoSuchValue)?;

        // An author without a salt is the mark of an erased value.
        match &mut put.author {
            Some(Author { salt: None, .. }) => return Err(HistoryError::NoSuchValue),
            Some(author) => author.salt = None,
            None => put.author = Some(Author::UNKNOWN),
        }
        self.release_predecessor(&put)?;
        if let Some(by) = &by {
            self.refund_value(&put, by);
        }
        put.kv.value = StoredValue::Whole(Bytes::new());
        // The value counts as history only if it was replaced under the retention.
        let replacing = self.changes_from(Position::first(replaced_at)).next();
        if replacing.is_some_and(|(_, change)| change.is_recorded()) {
            self.as_history(|store| store.tables.set(&tables::change(position), &put.to_bytes()));
        } else {
            self.tables.set(&tables::change(position), &put.to_bytes());
        }

        let compacted = self.tables.totals.compacted.max(replaced_at);
        self.tables.totals.compacted = compacted;
        // Held ranges and running watches read beyond a compaction, so they need a bound of their own.
        self.tables.set(&[ERASED], &self.erased_before().max(replaced_at).to_bytes());
        self.note_setting(None, "erase", [format!("{revision} ").as_bytes(), key].concat());
        Ok(HistoryAnswer::Erased { compacted })
    }

    /// The revision before which a key may have had a value that was erased.
    pub(super) fn erased_before(&self) -> Revision {
        self.tables.get(&[ERASED]).map(tables::read).unwrap_or_default()
    }

    /// Refuses a compacted revision at which a key may have had a value that was erased.
    pub(super) fn check_unerased(&self, revision: Revision) -> Result<(), Error> {
        if revision < self.erased_before() && self.floor().is_some() { Err(Error::Compacted) } else { Ok(()) }
    }
}
