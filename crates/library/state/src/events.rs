//! The events that a service emits, as they are stored in its space and read by followers.
//!
//! Each stream has a name, and numbers its events from 1 on without gaps. It keeps the newest ones, so a follower that
//! does not read costs the replicas nothing, and is told what it has missed when it comes back.
//!
//! A restored cluster does not know which events the old cluster emitted after its backup. So its streams go on from
//! the number of its first batch, which is beyond those events, and every follower is told that it has missed some.
//!
//! | key, after `\0synod\0events\0`, the name and a zero byte | value |
//! |---|---|
//! | | the number of the last event that was dropped, that of the last event, and the bytes of the events between |
//! | a number, big-endian | the event |

use crate::Space;
use alloc::borrow::Cow;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::plain;
use synod_kernel::{Encode, wire};

/// No collection has this prefix, because their names contain no zero byte.
const PREFIX: &[u8] = b"\0synod\0events\0";

/// Bytes of the events that a stream keeps, at most.
pub const MAX_STREAM_BYTES: u64 = 64 << 20;
/// Bytes of the events in one page, at most, unless the first event alone has more.
const PAGE_BYTES: usize = 48 << 10;
/// What each event counts besides its own bytes, in a page.
const EVENT_BYTES: usize = 4;

/// What a follower is told of the events after some number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Page {
    /// The next events; none if there are none yet.
    Events(Vec<Bytes>),
    /// The events up to this number are no longer kept.
    Dropped(u64),
    /// The stream has not reached that number: this is its last.
    Ahead(u64),
}

#[derive(Clone, Copy, Debug, Default)]
struct Head {
    dropped: u64,
    last: u64,
    bytes: u64,
}

wire!(struct Head { dropped, last, bytes });

/// The stream with this name, which contains no zero byte.
#[derive(Clone, Copy, Debug)]
pub struct Stream<'a>(pub &'a str);

impl Stream<'_> {
    /// The number of the last event; 0 if there was none.
    pub fn last(self, space: &Space<'_>) -> u64 {
        self.head(space).last
    }

    /// Appends an event and returns its number. Drops the oldest events beyond `kept` and [`MAX_STREAM_BYTES`].
    pub fn emit(self, space: &mut Space<'_>, event: &[u8], kept: u64) -> u64 {
        let Head { mut dropped, mut last, mut bytes } = self.head(space);
        if last == dropped {
            // The events of a backup are removed with the first new event.
            space.remove_range(&self.key(&[0]), Some(&self.key(&[0xff; 9])));
        }
        last += 1;
        bytes += event.len() as u64;
        space.set(&self.key(&last.to_be_bytes()), event);
        while dropped < last && (last - dropped > kept || bytes > MAX_STREAM_BYTES) {
            dropped += 1;
            if let Some(event) = space.remove(&self.key(&dropped.to_be_bytes())) {
                bytes -= event.len() as u64;
            }
        }
        space.set(&self.key(&[]), &Head { dropped, last, bytes }.to_bytes());
        last
    }

    /// The events after a number that are kept, with their numbers.
    pub fn after<'s>(self, space: &'s Space<'_>, number: u64) -> impl Iterator<Item = (u64, Cow<'s, Bytes>)> + use<'s> {
        let Head { dropped, last, .. } = self.head(space);
        let first = number.max(dropped).saturating_add(1);
        let from = self.key(&first.to_be_bytes());
        let to = self.key(&last.saturating_add(1).to_be_bytes());
        let space: &'s Space<'s> = space;
        (first..=last).zip(space.scan(&from, Some(&to)).map(|(_, event)| event))
    }

    /// The events after a number, with at most `room` bytes unless the first event alone has more.
    pub fn page(self, space: &Space<'_>, after: u64, room: usize) -> Page {
        match self.head(space) {
            Head { dropped, .. } if after < dropped => Page::Dropped(dropped),
            Head { last, .. } if after > last => Page::Ahead(last),
            Head { .. } => {
                let mut events = Vec::new();
                let mut bytes = 0;
                for (_, event) in self.after(space, after) {
                    bytes += EVENT_BYTES + event.len();
                    if bytes > room.min(PAGE_BYTES) && !events.is_empty() {
                        break;
                    }
                    events.push(event.into_owned());
                }
                Page::Events(events)
            }
        }
    }

    fn head(self, space: &Space<'_>) -> Head {
        let stored: Head =
            space.value(&self.key(&[])).and_then(|head| plain::decode(head.into_owned()).ok()).unwrap_or_default();
        let first = space.past().restored_at;
        if stored.dropped < first { Head { dropped: first, last: first, bytes: 0 } } else { stored }
    }

    fn key(self, rest: &[u8]) -> Vec<u8> {
        [PREFIX, self.0.as_bytes(), &[0], rest].concat()
    }
}

#[cfg(test)]
mod tests;
