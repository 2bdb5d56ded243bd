//! Lists the changes of keys for watches.

use super::Store;
use super::restricted::Restricted;
use crate::MAX_VISITED;
use crate::answer::{Answer, Event, EventKind, EventsResponse};
use crate::error::Error;
use crate::number::Revision;
use crate::operation::{EventsRequest, Position};
use crate::tables::Change;
use alloc::vec::Vec;

/// Bytes of an encoded list of events without events.
const EVENTS_BYTES: usize = 1 + 8 + 4 + 12;

/// How far back a request for events may read.
#[derive(Clone, Copy)]
pub(super) struct Horizon {
    /// The oldest revision whose events are shown.
    events: Revision,
    /// The oldest revision whose values are shown as what a key had before.
    values: Revision,
}

impl Store<'_, '_> {
    /// What compactions have left to be read, as in etcd.
    pub(super) fn uncompacted(&self) -> Horizon {
        Horizon { events: self.oldest_events(), values: self.tables.totals.compacted }
    }

    /// The same, and what is compacted but neither removed nor erased.
    ///
    /// The sweep of a change removes only that change and what it has replaced. So a revision that the sweep has not
    /// entered has all its events, and all the values that they have replaced.
    pub(super) fn retained(&self) -> Horizon {
        let swept = self.tables.totals.swept;
        let unswept = if swept.index == 0 { swept.revision } else { swept.revision.next() };
        let before_unswept = Revision::new(unswept.get() - 1);
        let unerased = self.erased_before();
        let uncompacted = self.uncompacted();
        Horizon {
            events: uncompacted.events.min(unswept.max(unerased)),
            values: uncompacted.values.min(before_unswept.max(unerased)),
        }
    }

    /// Answers a request for events. If a client is given, the keys that it may not read are passed over.
    pub(super) fn events(
        &mut self,
        request: &EventsRequest,
        horizon: Horizon,
        client: Option<&Restricted<'_>>,
    ) -> Result<Answer, Error> {
        let Some(client) = client else { return self.events_where(request, horizon, |_| true) };
        let prefixes = client.rights.read.clone();
        let prefixes_bytes = 4 + prefixes.iter().map(|prefix| 4 + prefix.len()).sum::<usize>();
        // The answer also names the readable prefixes, so the events must leave room for them.
        self.bytes_left = self.bytes_left.saturating_sub(prefixes_bytes);
        Ok(match self.events_where(request, horizon, |key| client.keys.read.end_at(key).is_some())? {
            Answer::Events(response) => Answer::ReadableEvents { response, prefixes },
            compacted => compacted,
        })
    }

    /// The events from a position on, as many as fit into an answer and into the work of one operation.
    fn events_where(
        &self,
        request: &EventsRequest,
        horizon: Horizon,
        is_shown: impl Fn(&[u8]) -> bool,
    ) -> Result<Answer, Error> {
        let revision = self.revision();
        let from = request.from;
        if from.revision < horizon.events {
            // The client is told where a new watch can begin, however much is retained before that.
            return Ok(Answer::EventsCompacted { revision, compact_revision: self.oldest_events() });
        }

        let mut bytes_left = self.bytes_left.saturating_sub(EVENTS_BYTES);
        let mut visited = 0;
        let mut events = Vec::new();
        // A request for a future revision must not be sent back to an earlier one.
        let mut next = Position::first(revision.next()).max(from);
        // Where the revision that is being read begins, among the changes and among the events.
        let mut revision_begin = from;
        let mut events_before_revision = 0;
        for (position, change) in self.events_from(from) {
            if position.revision > revision_begin.revision {
                revision_begin = Position::first(position.revision);
                events_before_revision = events.len();
            }
            let is_wanted = request.range.contains(&change.kv.key) && is_shown(&change.kv.key);
            let weight = self.weight_of(change.kv.value.stored());
            let event = if is_wanted { Some(self.event(position, change, request.prev_kv, horizon)) } else { None };
            let bytes = event.as_ref().map_or(0, Event::size);
            if bytes > bytes_left || visited >= MAX_VISITED {
                // An answer ends with a whole revision, unless not even the first one fits.
                if revision_begin > from {
                    next = revision_begin;
                    events.truncate(events_before_revision);
                } else {
                    next = position;
                }
                break;
            }
            bytes_left -= bytes;
            // Changes of other keys count, too, or a watch of a quiet key could have the whole history read at once.
            visited += 1 + weight + self.take_rebuilding();
            if let Some(event) = event {
                events.push(event);
            }
        }

        // Not even one event has fitted, so the client would ask the same again for ever.
        if next == from && from.revision <= revision {
            return Err(Error::AnswerTooLarge);
        }
        Ok(Answer::Events(EventsResponse { revision, events, next }))
    }

    /// The event of a change. What the key had before is what it had at the revision before, if that can be read.
    fn event(&self, at: Position, Change { kind, kv, previous, .. }: Change, prev_kv: bool, horizon: Horizon) -> Event {
        let before = Revision::new(kv.mod_revision.get() - 1);
        let is_new = kind == EventKind::Put && kv.create_revision == kv.mod_revision;
        let is_shown = prev_kv && !is_new && before >= horizon.values;
        let position = match previous {
            Some(previous) if is_shown && previous.revision <= before => Some(previous),
            // A key that was written twice at one revision had something else before.
            Some(previous) if is_shown => self.written_at(&kv.key, previous, before),
            Some(_) | None => None,
        };
        // The later value comes first, because the earlier one may be a delta against it.
        let kv = self.with_whole_value(at, kv);
        Event { kind, kv, prev_kv: position.map(|position| self.key_value_at(position)) }
    }
}
