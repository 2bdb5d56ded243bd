//! Timers of a service, which the [clocks](synod_state::clock) of the replicas fire as they end etcd's leases.

pub(crate) mod lost;
pub(crate) mod remaining;

use crate::Space;
use crate::collections::shapes::{self, Family};
use crate::collections::{Collection, Item, Key, Map, Name, OwnedKey};
use crate::request::Envelope;
use crate::service::{Failure, decode};
use bytes::Bytes;
use remaining::Remaining;
use serde::{Deserialize, Serialize};
use std::borrow::Borrow;
use std::marker::PhantomData;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use synod_kernel::ClientId;
use synod_state::clock::{Encoding, Listed, Page, Renewal, TimerId, Vote, Voters};

/// Timers of a service that are set at a time, at most.
pub(crate) const MAX_TIMERS: u64 = 1_000_000;
/// The longest time that clocks measure at once. A replica that restarts measures anew, so a longer timer counts down
/// in the state by this step. Otherwise a timer for a year would never fire.
pub(crate) const STEP: Duration = Duration::from_secs(3600);
/// Timers in a page, at most, and the bytes of one of them in a page.
const PAGE_MAX: usize = 2000;
const LISTED_BYTES: usize = 3 * 10;

const TOTALS: Item<Totals> = Item::reserved("\0synod\0timer-totals");
/// The id of each timer, by the name of its collection and its key. It is the number of its first renewal.
const IDS: Map<Vec<u8>, u64> = Map::reserved("\0synod\0timer-ids");
const RUNNING: Map<u64, Running> = Map::reserved("\0synod\0timers");
/// The id of each timer, by its latest renewal.
const RENEWALS: Map<u64, u64> = Map::reserved("\0synod\0timer-renewals");

/// A collection of timers, one for each key. When a timer fires, synod calls [`Service::on_timer`].
///
/// A timer fires when f+1 replicas have said that its time has passed on their own clocks. So no faulty replica can
/// fire it early or hold it back. It fires late while the cluster stalls, and timers need not fire in order.
///
/// ```
/// use std::time::Duration;
/// use synod::{Context, Map, Service, Space, Timer, Timers};
///
/// const GUESTS: Map<String, ()> = Map::new("guests");
/// const STAYS: Timers<String> = Timers::new("stays");
///
/// struct Lobby;
///
/// impl Service for Lobby {
///     const NAME: &'static str = "lobby/1";
///     type Operation = String;
///     type Answer = ();
///
///     fn apply(&self, space: &mut Space<'_>, _: &Context, guest: String) {
///         GUESTS.insert(space, &guest, &());
///         STAYS.set(space, &guest, Duration::from_secs(60));
///     }
///
///     fn on_timer(&self, space: &mut Space<'_>, timer: &Timer) {
///         if let Some(guest) = STAYS.key(timer) {
///             GUESTS.remove(space, &guest);
///         }
///     }
/// }
/// ```
///
/// [`Service::on_timer`]: crate::Service::on_timer
#[derive(Debug)]
pub struct Timers<K> {
    name: Name,
    key: PhantomData<fn() -> K>,
}

/// A timer that has fired. [`Timers::key`] says which.
#[derive(Clone, Debug)]
pub struct Timer {
    pub(crate) key: Vec<u8>,
    /// The encoded types that its collection has stored.
    types: Option<Bytes>,
    batch: u64,
    notice: Arc<Notice>,
}

/// What a service has shown of whether it knows a timer. It can show both, or neither.
#[derive(Debug, Default)]
struct Notice {
    /// The service has taken the key of the timer.
    is_recognised: AtomicBool,
    /// The service has tried another collection, or has no `on_timer` at all.
    is_passed_over: AtomicBool,
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Totals {
    /// The last renewal of any timer.
    pub(crate) renewal: u64,
    pub(crate) timers: u64,
}

#[derive(Serialize, Deserialize)]
struct Running {
    key: Vec<u8>,
    renewal: u64,
    milliseconds: u64,
    votes: Vec<[u8; 32]>,
}

impl<K: Key> Timers<K> {
    /// The timers of this name. Names are not empty and contain no zero byte.
    pub const fn new(name: &'static str) -> Self {
        Self { name: Name::new(name), key: PhantomData }
    }

    /// These timers with the type of their keys, for [`Service::collections`](crate::Service::collections).
    pub fn listed(&self) -> Collection {
        Collection::new::<K, ()>(self.name, Family::Timers)
    }

    /// Has the timer of a key fire once, when this time has passed from now. If it is set already, it starts anew.
    #[track_caller]
    pub fn set<Q: Key + ?Sized>(&self, space: &mut Space<'_>, key: &Q, after: Duration)
    where
        K: Borrow<Q>,
    {
        self.listed().check_write(space);
        let key = self.name.of(key);
        let earlier = IDS.get(space, &key).inspect(|id| drop(remove(space, *id)));
        start(space, earlier, key, after);
    }

    /// Keeps the timer of a key from firing. Returns whether it was set.
    pub fn cancel<Q: Key + ?Sized>(&self, space: &mut Space<'_>, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.listed().check_read(space);
        IDS.get(space, &self.name.of(key)).and_then(|id| remove(space, id)).is_some()
    }

    /// Whether the timer of a key is set and has not fired.
    pub fn is_set<Q: Key + ?Sized>(&self, space: &Space<'_>, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.listed().check_read(space);
        IDS.contains(space, &self.name.of(key))
    }

    /// How long the timer of a key still runs, as far as the state knows; none if it is not set.
    pub fn remaining<Q: Key + ?Sized>(&self, space: &Space<'_>, key: &Q) -> Option<Remaining>
    where
        K: Borrow<Q>,
    {
        self.listed().check_read(space);
        let timer = IDS.get(space, &self.name.of(key))?;
        let Running { renewal, milliseconds, .. } = RUNNING.get(space, &timer)?;
        Some(Remaining { at_most_ms: milliseconds, timer, renewal })
    }

    /// The key of a timer that has fired, if it is one of this collection.
    #[track_caller]
    pub fn key(&self, timer: &Timer) -> Option<K>
    where
        K: OwnedKey,
    {
        let Some(key) = timer.key.strip_prefix(&self.name.prefix()[..]) else {
            timer.pass_over();
            return None;
        };
        timer.notice.is_recognised.store(true, Ordering::Relaxed);
        if let Some(why) = timer.types.as_ref().and_then(|types| self.listed().misreading(types)) {
            panic!("{why}");
        }
        Some(self.name.read_key(key))
    }
}

impl Timer {
    pub(crate) fn new(key: Vec<u8>, batch: u64) -> Self {
        Self { key, types: None, batch, notice: Arc::default() }
    }

    /// The same with the types that the state has for its collection.
    pub(crate) fn typed_by(self, space: &Space<'_>) -> Self {
        Self { types: shapes::of_timer(space, &self.key), ..self }
    }

    /// Notes that the service has looked at this timer without finding it to be one of its own.
    pub(crate) fn pass_over(&self) {
        self.notice.is_passed_over.store(true, Ordering::Relaxed);
    }

    /// The number of the batch in which it has fired, like [`Context::batch`](crate::Context::batch).
    pub fn batch(&self) -> u64 {
        self.batch
    }
}

/// Whether the collection of this name has a timer.
pub(crate) fn is_any_set(space: &Space<'_>, name: Name) -> bool {
    IDS.iter_from(space, &name.prefix()).next().is_some_and(|(key, _)| key.starts_with(&name.prefix()))
}

pub(crate) fn totals(space: &Space<'_>) -> Totals {
    TOTALS.get(space).unwrap_or_default()
}

/// Starts a timer that is not set, with its earlier id if it had one.
fn start(space: &mut Space<'_>, id: Option<u64>, key: Vec<u8>, lasts: Duration) {
    let Totals { renewal, timers } = totals(space);
    let renewal = renewal + 1;
    let milliseconds = lasts.as_nanos().div_ceil(1_000_000).try_into().unwrap_or(u64::MAX);
    let id = id.unwrap_or(renewal);
    TOTALS.set(space, &Totals { renewal, timers: timers + 1 });
    IDS.insert(space, &key, &id);
    RENEWALS.insert(space, &renewal, &id);
    RUNNING.insert(space, &id, &Running { key, renewal, milliseconds, votes: Vec::new() });
}

/// Removes a timer, and returns the name of its collection with its key.
fn remove(space: &mut Space<'_>, id: u64) -> Option<Vec<u8>> {
    let Running { key, renewal, .. } = RUNNING.remove(space, &id)?;
    let before = totals(space);
    TOTALS.set(space, &Totals { timers: before.timers - 1, ..before });
    IDS.remove(space, &key);
    RENEWALS.remove(space, &renewal);
    Some(key)
}

/// The timers whose latest renewal comes after this one, in the order of their renewals.
pub(crate) fn after<'s>(space: &'s Space<'_>, renewal: u64) -> impl Iterator<Item = Listed> + 's {
    RENEWALS.iter_from(space, &renewal.saturating_add(1)).filter_map(|(renewal, id)| {
        let lasts = Duration::from_millis(RUNNING.get(space, &id)?.milliseconds);
        Some(Listed { id: TimerId(id), renewal: Renewal(renewal), lasts })
    })
}

/// The answer to [`Envelope::Timers`]: id, renewal and milliseconds of each timer, and whether more follow.
type EncodedPage = (Vec<(u64, u64, u128)>, bool);

/// The first of these timers, each with its next step, in at most `room` bytes.
pub(crate) fn page(space: &Space<'_>, renewal: u64, room: usize, step: Duration) -> EncodedPage {
    let mut timers =
        after(space, renewal).map(|timer| (timer.id.0, timer.renewal.0, timer.lasts.min(step).as_millis()));
    let first = timers.by_ref().take((room / LISTED_BYTES).saturating_sub(1).min(PAGE_MAX)).collect();
    (first, timers.next().is_some())
}

/// A replica's vote that a step of the timer `id` has passed.
#[derive(Clone, Copy)]
pub(crate) struct TimerVote {
    pub(crate) id: u64,
    /// The renewal of the timer that the vote is about.
    pub(crate) voted: Renewal,
    pub(crate) voter: ClientId,
}

/// Counts the vote of a replica on a step. If that fires the timer, removes it and returns its collection's name with
/// its key.
pub(crate) fn count(space: &mut Space<'_>, vote: TimerVote, voters: &Voters, step: Duration) -> Option<Vec<u8>> {
    let TimerVote { id, voted, voter } = vote;
    let running = RUNNING.get(space, &id)?;
    let mut votes = running.votes.iter().copied().map(ClientId::new).collect();
    match voters.count(Renewal(running.renewal), &mut votes, voter, voted) {
        Vote::Void | Vote::Repeated => None,
        Vote::Counted => {
            RUNNING.insert(space, &id, &Running { votes: votes.iter().map(|it| *it.as_bytes()).collect(), ..running });
            None
        }
        Vote::Fired => {
            let key = remove(space, id)?;
            let left = Duration::from_millis(running.milliseconds).saturating_sub(step);
            if left.is_zero() {
                return Some(key);
            }
            start(space, Some(id), key, left);
            None
        }
    }
}

/// The operations with which a clock lists the timers of a service and votes on them.
#[derive(Debug)]
pub(crate) struct OfService;

impl Encoding for OfService {
    fn list(&self, after: Renewal) -> Bytes {
        Envelope::Timers { after: after.0 }.to_vec().into()
    }

    fn page(&self, result: &Bytes) -> Option<Page> {
        let (timers, more) = decode::<Result<EncodedPage, Failure>>(result)?.ok()?;
        let listed = |(id, renewal, milliseconds): (u64, u64, u128)| {
            let lasts = Duration::from_millis(milliseconds.try_into().unwrap_or(u64::MAX));
            Listed { id: TimerId(id), renewal: Renewal(renewal), lasts }
        };
        Some(Page { timers: timers.into_iter().map(listed).collect(), more })
    }

    fn vote(&self, id: TimerId, renewal: Renewal) -> Bytes {
        Envelope::Expired { id: id.0, renewal: renewal.0 }.to_vec().into()
    }

    fn is_vote(&self, result: &Bytes) -> bool {
        has_fired(result).is_some()
    }
}

/// Whether the vote with this result has fired its timer; none if it is no result of a vote.
pub(crate) fn has_fired(result: &[u8]) -> Option<bool> {
    decode::<Result<bool, Failure>>(result)?.ok()
}
