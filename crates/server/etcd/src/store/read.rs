//! Ranges, and the reading of keys and changes that other operations share.

use super::Store;
use super::allowance::{RANKED_BYTES, VISIT};
use super::recent::DeletedSince;
use crate::MAX_KEY_BYTES;
use crate::answer::RangeResponse;
use crate::error::Error;
use crate::number::Revision;
use crate::operation::{Position, RangeRequest, SortTarget};
use crate::pages::{Absent, Page, Source};
use crate::range::KeyRange;
use crate::tables::{self, Change, DELETED, KEYS, entry};
use alloc::borrow::Cow;
use alloc::boxed::Box;
use bytes::Bytes;
use synod_state::map::{Entries, Entry};

/// Bytes of an encoded range without keys.
const RANGE_BYTES: usize = 1 + 8 + 4 + 1 + 8 + 1;

/// Where a key was written: read only when it is needed, because many keys are only counted.
pub(super) enum Written<'k> {
    Latest(Cow<'k, Bytes>),
    Replaced(Position),
}

/// A key, and where it was written if it has existed.
pub(super) type Found<'k> = (Cow<'k, [u8]>, Option<Written<'k>>);

impl Written<'_> {
    pub(super) fn position(&self) -> Position {
        match self {
            Self::Latest(position) => tables::read(&**position),
            Self::Replaced(position) => *position,
        }
    }
}

/// A key that exists, or whose deletion is still known.
pub(super) struct KnownKey<'k> {
    pub(super) key: Cow<'k, [u8]>,
    /// The encoded position of the key's latest change.
    pub(super) latest: Cow<'k, Bytes>,
    /// Whether the latest change has deleted the key.
    is_deleted: bool,
}

/// Merges existing and deleted keys, which are both in order.
fn merge<'k>(
    existing: impl Iterator<Item = Entry<'k>>,
    deleted: impl Iterator<Item = Entry<'k>>,
) -> impl Iterator<Item = KnownKey<'k>> {
    let mut existing = existing.peekable();
    let mut deleted = deleted.peekable();
    core::iter::from_fn(move || {
        let is_deleted = match (existing.peek(), deleted.peek()) {
            (Some((existing, _)), Some((deleted, _))) => deleted < existing,
            (existing, _) => existing.is_none(),
        };
        let (key, latest) = if is_deleted { deleted.next() } else { existing.next() }?;
        Some(KnownKey { key, latest, is_deleted })
    })
}

impl<'s, 'a> Store<'s, 'a> {
    pub(super) fn range(&mut self, request: &RangeRequest) -> Result<RangeResponse, Error> {
        self.range_at(self.readable(request.revision)?, request)
    }

    /// The same at any revision of which nothing was removed, compacted or not.
    pub(super) fn held_range(&mut self, request: &RangeRequest) -> Result<RangeResponse, Error> {
        match self.readable(request.revision) {
            Err(Error::Compacted) if self.tables.totals.swept <= Position::first(request.revision.next()) => {
                self.check_unerased(request.revision)?;
                self.range_at(Some(request.revision), request)
            }
            at => self.range_at(at?, request),
        }
    }

    /// Reads a range at a revision, or in the current state. If the operation runs out of work or of space, the answer
    /// names the key at which to continue.
    fn range_at(&mut self, at: Option<Revision>, request: &RangeRequest) -> Result<RangeResponse, Error> {
        let deleted_since = at.and_then(|at| self.deleted_since(&request.range, at));
        if let Some(since) = &deleted_since {
            // The keys that were found are paid for below. So no range costs more than it would without the list.
            let passed = since.looked_at - since.keys.len();
            let is_affordable = passed <= self.visits;
            self.leave_visits(self.visits.saturating_sub(passed));
            // A range without keys would not notice below that the work of its transaction is used up.
            if !is_affordable {
                return Err(Error::AnswerTooLarge);
            }
        }

        let capacity = self.bytes_left.saturating_sub(RANGE_BYTES);
        // The key to continue from needs some space, too.
        let reserved = (4 + MAX_KEY_BYTES).min(capacity / 4);
        let mut page = Page::new(request, capacity - reserved);
        // A hundred thousand tiny keys could each keep a whole record in memory.
        page.detaches = self.may_visit_many;
        let pays_for_sorting = self.may_visit_many && request.sort_target == SortTarget::Value;
        // A page that is sorted by values which it does not keep reads some of them again.
        let read = |position| {
            let value = self.single_value(position, &self.change(position).kv.value);
            self.note_searched(&value);
            value
        };

        let mut visits = self.visits;
        let mut count = 0;
        let mut next = None;
        let keys = match at {
            Some(at) => self.keys_at(&request.range, at, deleted_since),
            None => self.keys(&request.range),
        };
        for (key, written) in keys {
            // It costs less to count a key, because none of its changes is read.
            let is_only_counted = !page.is_open() && matches!(written, Some(Written::Latest(_)));
            let work = if is_only_counted { 1 } else { VISIT };
            if visits < work {
                next = Some(Bytes::copy_from_slice(&key));
                break;
            }
            let mut weight = 0;
            if page.is_open()
                && let Some(written) = &written
            {
                let position = written.position();
                let (fits, length) = self.offer(&mut page, request, Source { position, read: &read });
                weight = if pays_for_sorting { length / RANKED_BYTES } else { self.weight_of_length(length) };
                if !fits {
                    next = Some(Bytes::copy_from_slice(&key));
                    break;
                }
            }
            // What the value and the searches have cost is known only now, so it stops the range at the next key.
            let further_work = (weight + self.searched.take() + self.take_rebuilding()) * VISIT;
            visits = (visits - work).saturating_sub(further_work);
            if written.is_some() {
                count += 1;
            }
        }

        let has_not_begun = visits == self.visits;
        let (kvs, more) = page.finish_with(|position| self.paid_value(position));
        self.leave_visits(visits);
        // A piece without any progress is of no use. Neither are pieces without the values by which they are sorted.
        if next.is_some() && (has_not_begun || request.sorts_by_hidden_values()) {
            return Err(Error::AnswerTooLarge);
        }
        for kv in &kvs {
            self.show(kv)?;
        }
        Ok(RangeResponse { revision: self.revision(), kvs, more, count, next })
    }

    /// Offers a page the key of a change. Returns whether the key fits, and the length of the value that is paid for.
    fn offer(&self, page: &mut Page<'_>, request: &RangeRequest, source: Source<'_>) -> (bool, usize) {
        let position = source.position;
        let stored = self.change(position).kv;
        let is_sorted_by_value = request.sort_target == SortTarget::Value;
        let kv = if let Some(value) = stored.value.whole().cloned() {
            stored.with_value(value)
        } else if request.keys_only && !is_sorted_by_value {
            stored.with_value(Bytes::new())
        } else if is_sorted_by_value && request.is_met(&stored.clone().with_value(Bytes::new())) {
            let value = self.single_value(position, &stored.value);
            stored.with_value(value)
        } else {
            // The page may drop the key unseen, so its value is built only if the key is still there in the end.
            let length = self.pay_for_value(position, &stored.value);
            let fits = page.offer_without_value(stored.with_value(Bytes::new()), Absent { position, length });
            return (fits, length);
        };
        let length = kv.value.len();
        (page.offer(kv, Some(source)), length)
    }

    /// The revision to read at; `None` for the current state.
    pub(super) fn readable(&self, revision: Revision) -> Result<Option<Revision>, Error> {
        if revision > self.revision() {
            Err(Error::FutureRevision)
        } else if revision.get() <= 0 {
            Ok(None)
        } else if revision < self.tables.totals.compacted {
            Err(Error::Compacted)
        } else {
            Ok(Some(revision))
        }
    }

    /// The keys of a range in order, each with the position where it was written last.
    pub(super) fn keys<'k>(&'k self, range: &'k KeyRange) -> Box<dyn Iterator<Item = Found<'k>> + 'k> {
        if range.is_one() {
            let latest = self.tables.get(&entry(KEYS, &[&range.key]));
            return Box::new(latest.map(|latest| (range.key[..].into(), Some(Written::Latest(latest)))).into_iter());
        }
        Box::new(self.list(KEYS, &range.key, range.end()).map(|(key, latest)| (key, Some(Written::Latest(latest)))))
    }

    /// The same at a revision. Keys that did not exist then may be among them, without a position.
    fn keys_at<'k>(
        &'k self,
        range: &'k KeyRange,
        at: Revision,
        deleted_since: Option<DeletedSince>,
    ) -> Box<dyn Iterator<Item = Found<'k>> + 'k> {
        let after_one = [&range.key[..], &[0]].concat();
        let to = if range.is_one() { Some(&after_one[..]) } else { range.end() };
        let deleted: Box<dyn Iterator<Item = Entry<'k>>> = match deleted_since {
            Some(since) => Box::new(since.keys.into_iter().filter_map(|key| {
                let latest = self.tables.get(&entry(DELETED, &[&key]))?;
                Some((Cow::Owned(key.into()), latest))
            })),
            None => Box::new(self.list(DELETED, &range.key, to)),
        };
        Box::new(merge(self.list(KEYS, &range.key, to), deleted).map(move |KnownKey { key, latest, is_deleted }| {
            let position = tables::read::<Position>(&*latest);
            let written = if position.revision > at {
                self.written_at(&key, position, at).map(Written::Replaced)
            } else if is_deleted {
                None
            } else {
                Some(Written::Latest(latest))
            };
            (key, written)
        }))
    }

    /// The keys in a range that exist or whose deletion is still known, in order. Each comes with the position of its
    /// latest change, and whether that has deleted it.
    pub(super) fn latest_changes<'k>(
        &'k self,
        from: &[u8],
        to: Option<&[u8]>,
    ) -> impl Iterator<Item = KnownKey<'k>> + use<'k> {
        merge(self.list(KEYS, from, to), self.list(DELETED, from, to))
    }

    /// The keys of a table from one on and before another, if there is an end, with the positions of their latest
    /// changes.
    pub(super) fn list(&self, table: u8, from: &[u8], to: Option<&[u8]>) -> Entries<'_> {
        let to = to.map_or_else(|| entry(table + 1, &[]), |to| entry(table, &[to]));
        self.tables.range(&entry(table, &[from]), &to).without_prefix(1)
    }

    /// What was changed at a position.
    pub(super) fn change(&self, position: Position) -> Change {
        tables::read(self.tables.get(&tables::change(position)).expect("what is referred to is there"))
    }

    /// All changes from a position on, in order.
    pub(super) fn changes_from(&self, from: Position) -> impl Iterator<Item = (Position, Change)> + '_ {
        let from = Position { revision: from.revision.max(Revision::new(0)), ..from };
        let changes = self.tables.range(&tables::change(from), &[tables::CHANGES + 1]);
        changes.map(|(entry, change)| (tables::changed_at(&entry), tables::read(change)))
    }
}
