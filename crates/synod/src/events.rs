//! Events that a service emits, and clients that follow them.

use crate::Space;
use crate::client::{CallError, Client};
use crate::collections::shapes::{Family, NoKey};
use crate::collections::{Collection, Name};
use crate::error::debug_as_display;
use crate::request::Envelope;
use crate::service::{Service, decode};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::fmt;
use std::marker::PhantomData;
use std::panic::Location;
use std::time::Duration;
use synod_kernel::Seq;
use synod_state::events::{self, Stream};
use tokio::time::timeout;

/// Events that a stream keeps unless its service says otherwise.
const KEPT: u64 = 100_000;
/// How long a follower relies on the replicas to tell it of a change, before it asks them.
const SILENCE_MAX: Duration = Duration::from_secs(10);

/// A stream of events, numbered from 1 on. Clients [follow](Client::follow) it.
///
/// The stream keeps its last 100,000 events, and at most 64 MiB of them. An event is emitted only if its operation
/// takes effect.
#[derive(Debug)]
pub struct Events<E> {
    name: Name,
    kept: u64,
    event: PhantomData<fn() -> E>,
}

/// Follows a stream of events: it gets each event once and in order, and only what f+1 replicas agree on.
///
/// Replicas keep nothing for a follower, so it may read as slowly as it likes while the stream has its events.
pub struct Follower<S, E> {
    client: Client<S>,
    stream: &'static str,
    /// The number of the last event that was returned.
    seen: u64,
    /// The events after that one.
    unread: VecDeque<Vec<u8>>,
    /// The batch up to which there is known to be no further event.
    quiet_until: Option<Seq>,
    event: PhantomData<fn() -> E>,
}

/// Why a follower has no next event.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum FollowError {
    /// The stream no longer has the next events, because the follower was too slow or the cluster was restored from a
    /// backup. Read the state anew; the follower goes on after the missed events.
    #[error("the events up to number {until} are no longer kept; read the state anew")]
    Missed {
        /// The number of the last event that is gone.
        until: u64,
    },
    /// The follower was to begin after a number that the stream has not reached.
    #[error("the stream has only reached event {last}; is this number of another stream or cluster?")]
    Ahead {
        /// The number of the stream's last event.
        last: u64,
    },
    /// The event is not of the stream's type. The follower goes on after it.
    #[error("this program cannot decode event {number}; another version of the service has emitted it")]
    NotUnderstood {
        /// Its number.
        number: u64,
    },
    /// The replicas did not answer, or refused. No event is lost, and the follower can ask again.
    #[error(transparent)]
    Call(#[from] CallError),
}

debug_as_display!(FollowError);

/// The answer to [`Envelope::Events`].
#[derive(Serialize, Deserialize)]
pub(crate) enum Page {
    Events(Vec<Vec<u8>>),
    Dropped(u64),
    Ahead(u64),
}

impl<E: Serialize + DeserializeOwned> Events<E> {
    /// The stream of this name. Names are not empty and contain no zero byte.
    pub const fn new(name: &'static str) -> Self {
        Self { name: Name::new(name), kept: KEPT, event: PhantomData }
    }

    /// The same stream, if it keeps so many of its last events.
    #[must_use]
    pub const fn keeping(self, events: u64) -> Self {
        Self { kept: events, ..self }
    }

    #[cfg(feature = "gateway")]
    pub(crate) fn name(&self) -> &'static str {
        self.name.as_str()
    }

    /// This stream with its type, for [`Service::collections`].
    pub fn listed(&self) -> Collection {
        Collection::new::<NoKey, E>(self.name, Family::Events)
    }

    /// Appends an event, and returns its number.
    #[track_caller]
    pub fn emit(&self, space: &mut Space<'_>, event: &E) -> u64 {
        self.listed().check_write(space);
        let event = self.name.written(space, event);
        Stream(self.name.as_str()).emit(&mut space.0, &event, self.kept)
    }

    /// The number of the last event; 0 if there was none. An operation that lists the state can return this number, so
    /// that its client follows from exactly that state on.
    pub fn last(&self, space: &Space<'_>) -> u64 {
        Stream(self.name.as_str()).last(&space.0)
    }

    /// The events after a number that the stream still keeps, with their numbers.
    #[track_caller]
    pub fn after<'s>(&self, space: &'s Space<'_>, number: u64) -> impl Iterator<Item = (u64, E)> + use<'s, '_, E> {
        self.listed().check_read(space);
        let name = self.name;
        let begun = Location::caller();
        Stream(name.as_str())
            .after(&space.0, number)
            .map(move |(number, event)| (number, decode(&event).unwrap_or_else(|| name.fail_in(begun))))
    }
}

impl Page {
    /// The events of a stream after a number, with at most `room` bytes unless the first event alone has more.
    pub(crate) fn of(space: &Space<'_>, stream: &str, after: u64, room: usize) -> Self {
        // The variants and the length of the list take some bytes, too.
        match Stream(stream).page(&space.0, after, room.saturating_sub(8)) {
            events::Page::Events(events) => Self::Events(events.into_iter().map(Vec::from).collect()),
            events::Page::Dropped(until) => Self::Dropped(until),
            events::Page::Ahead(last) => Self::Ahead(last),
        }
    }
}

impl<S: Service> Client<S> {
    /// Follows a stream from the event after this number on; with 0, from its first event. To resume after a restart,
    /// store the number of the last event that you have handled.
    pub fn follow<E>(&self, events: &Events<E>, after: u64) -> Follower<S, E> {
        Follower {
            client: self.clone(),
            stream: events.name.as_str(),
            seen: after,
            unread: VecDeque::new(),
            quiet_until: None,
            event: PhantomData,
        }
    }
}

impl<S: Service, E: DeserializeOwned> Follower<S, E> {
    /// Waits for the next event, and returns it with its number. Dropping the future loses no event.
    ///
    /// # Errors
    /// [`FollowError`]. The follower can be used after each of them.
    pub async fn next(&mut self) -> Result<(u64, E), FollowError> {
        loop {
            if let Some(event) = self.unread.pop_front() {
                self.seen += 1;
                return decode(&event)
                    .map(|event| (self.seen, event))
                    .ok_or(FollowError::NotUnderstood { number: self.seen });
            }
            if let Some(seq) = self.quiet_until {
                // What replicas tell of changes proves nothing, and neither does their silence.
                let _ = timeout(SILENCE_MAX, self.client.client.changed(seq.next())).await;
                self.quiet_until = None;
            }
            let envelope = Envelope::Events { service: S::NAME, stream: self.stream, after: self.seen };
            match self.client.read_enveloped(envelope).await? {
                (seq, Page::Events(events)) if events.is_empty() => self.quiet_until = Some(seq),
                (_, Page::Events(events)) => self.unread = events.into(),
                (_, Page::Ahead(last)) => return Err(FollowError::Ahead { last }),
                (_, Page::Dropped(until)) => {
                    self.seen = until;
                    return Err(FollowError::Missed { until });
                }
            }
        }
    }
}

impl<S, E> fmt::Debug for Follower<S, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Follower").field("stream", &self.stream).field("seen", &self.seen).finish_non_exhaustive()
    }
}
