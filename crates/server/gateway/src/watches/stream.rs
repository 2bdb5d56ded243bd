//! The watches of one stream of a client.
//!
//! etcd cancels a running watch only on request or for a compaction, and its clients drop the reason of any other
//! cancellation. So a watch that cannot go on for another reason ends its stream with an error.

mod catch_up;
mod create;
mod progress;
mod rights;

use super::batch::Batch;
use super::delivery::Delivery;
use super::feed::{Head, Registration};
use super::past::Hindrance;
use super::reader::Reach;
use super::sleepers::{Inbox, Sleeper, Woken};
use super::wanted::Wanted;
use crate::api::etcdserverpb as pb;
use crate::backend::BackendError;
use crate::calls::framing::Encoded;
use crate::calls::outlet::Outlet;
use crate::encryption::is_unreadable;
use crate::gateway::Gateway;
use crate::long::{READING_TIME, SHORT_BYTES_MAX};
use crate::responses::unanswered;
use create::Creation;
use pb::watch_request::RequestUnion;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use synod_etcd::Revision;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, MissedTickBehavior, interval_at, sleep, timeout_at};
use tokio_stream::Stream;
use tonic::{Status, Streaming};

/// How often it is asked whether a client may read keys, until there is an answer.
const ASK_AGAIN: Duration = Duration::from_secs(1);
/// Bytes of a key that an error names, at most. Clients limit the size of the header that carries the error.
const NAMED_KEY_BYTES_MAX: usize = 200;
/// The id in answers about no watch or all of them.
const NO_WATCH: i64 = -1;

/// Answers the requests of one stream, until its client is gone.
pub(crate) fn watch(
    gateway: Arc<Gateway>,
    mut requests: Streaming<pb::WatchRequest>,
) -> impl Stream<Item = Result<Encoded, Status>> {
    let (answers, stream) = Outlet::open(gateway.stream_answers.clone());
    let mut watches = Watches {
        gateway,
        answers: answers.clone(),
        watches: BTreeMap::new(),
        awake: BTreeSet::new(),
        inbox: Arc::default(),
        next_id: 0,
        head: Head::default(),
        creation: JoinSet::new(),
        catch_ups: JoinSet::new(),
        progress_requests: VecDeque::new(),
    };
    // The watches end at once, although the client may take its time to read why.
    tokio::spawn(async move { answers.serve(watches.serve(&mut requests)).await });
    stream
}

struct Watches {
    gateway: Arc<Gateway>,
    /// Events that get no room here wait in the store.
    answers: Outlet,
    watches: BTreeMap<i64, Watch>,
    /// The watches that do not [sleep](super::sleepers).
    awake: BTreeSet<i64>,
    inbox: Arc<Inbox>,
    next_id: i64,
    /// How far the feed had come when the stream last looked. Each watch has come so far, or is catching up.
    head: Head,
    /// The one task that finds out whether and where a new watch may begin. Later requests wait for it.
    creation: JoinSet<Creation>,
    /// A task for each watch that waits for older events. It returns the id of its watch, too.
    catch_ups: JoinSet<(i64, Result<(), Hindrance>)>,
    /// For each request for progress that has no answer yet, the read of the feed that it waits for.
    progress_requests: VecDeque<u64>,
}

struct Watch {
    wanted: Wanted,
    /// The client has all events before this revision. While the watch sleeps, that also holds for the stream's head.
    next: Revision,
    /// [`Reach::Uncompacted`] while the watch begins in the past and has had no batch yet. The feed's batches may be
    /// older than a compaction, so only the store can say whether those events may still be shown.
    reach: Reach,
    /// The task that waits for its next batch, if the feed does not have that.
    catch_up: Option<AbortHandle>,
    progress_notify: bool,
    /// Whether there were no events since the last progress notification.
    is_quiet: bool,
    registration: Registration,
}

impl Watches {
    /// Returns why the stream ends.
    async fn serve(&mut self, requests: &mut Streaming<pb::WatchRequest>) -> Result<(), Status> {
        let feed = self.gateway.feed.clone();
        let mut heads = feed.head();
        let interval = self.gateway.options.progress_interval;
        let mut notifications = interval_at(Instant::now() + interval, interval);
        notifications.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut rights = self.gateway.rights.subscribe();
        let mut has_more_requests = true;
        loop {
            let head = *heads.borrow_and_update();
            self.follow(head).await?;
            self.answer_progress_requests().await;
            let awaited_read = self.progress_requests.front().copied().filter(|read| *read > head.read);
            // The feed rings for a watch that sleeps, so a stream with only such watches need not hear of each batch.
            let needs_head = !self.awake.is_empty() || !self.progress_requests.is_empty();
            let is_creating = !self.creation.is_empty();
            // No progress is told while a watch catches up, so new watches of the past could postpone it for ever.
            let owes_progress = !self.progress_requests.is_empty() && !self.catch_ups.is_empty();
            tokio::select! {
                request = requests.message(), if has_more_requests && !is_creating && !owes_progress => match request? {
                    Some(request) => self.on_request(request).await,
                    None => has_more_requests = false,
                },
                Some(creation) = self.creation.join_next() => {
                    let creation = creation.map_err(|_| Status::internal("synod: a watch could not begin"))?;
                    self.finish_creation(creation).await?;
                }
                Some(ended) = self.catch_ups.join_next_with_id() => {
                    // A task fails only when its watch has ended.
                    if let Ok((task, (watch_id, outcome))) = ended {
                        self.on_catch_up(watch_id, task, outcome).await?;
                    }
                }
                _ = heads.changed(), if needs_head => {}
                () = self.inbox.rings() => {}
                () = feed.has_ended(awaited_read.unwrap_or_default()), if awaited_read.is_some() => {}
                _ = notifications.tick() => {
                    let head = *heads.borrow_and_update();
                    self.follow(head).await?;
                    self.notify_progress().await;
                }
                // A watch that is about to begin may have been allowed before the change, so the check waits for it.
                _ = rights.changed(), if !is_creating => {
                    // A stream that ends tells its watches how far they have come, which should be recent.
                    let head = *heads.borrow_and_update();
                    self.follow(head).await?;
                    if !self.check_rights().await? {
                        sleep(ASK_AGAIN).await;
                        // The replicas have not decided, and no further change may come to have the check repeated.
                        rights.mark_changed();
                    }
                }
            }
        }
    }

    async fn on_request(&mut self, request: pb::WatchRequest) {
        match request.request_union {
            Some(RequestUnion::CreateRequest(request)) => self.begin_creation(request).await,
            Some(RequestUnion::CancelRequest(request)) if self.watches.contains_key(&request.watch_id) => {
                let revision = self.gateway.feed.latest_revision();
                self.cancel(request.watch_id, revision, pb::WatchResponse::default()).await;
            }
            Some(RequestUnion::ProgressRequest(_)) => self.note_progress_request(),
            // As in etcd, the cancellation of a watch that does not exist gets no answer.
            Some(RequestUnion::CancelRequest(_)) | None => {}
        }
    }

    /// Brings all watches up to the feed.
    async fn follow(&mut self, head: Head) -> Result<(), Status> {
        // The inbox is emptied after the head was read. So it has every watch with an event before that head.
        let has_woken = self.take_woken();
        let has_moved = head.next != self.head.next;
        self.head = head;
        if has_moved || has_woken {
            for id in self.awake.clone() {
                self.advance(id).await?;
            }
        }
        Ok(())
    }

    /// Counts the watches as awake that the feed has woken. Returns whether there were any.
    fn take_woken(&mut self) -> bool {
        let woken = self.inbox.take();
        for Woken { watch_id, number, next } in &woken {
            if let Some(watch) = self.watches.get_mut(watch_id).filter(|watch| watch.registration.number == *number) {
                watch.next = watch.next.max(*next);
                self.awake.insert(*watch_id);
            }
        }
        !woken.is_empty()
    }

    /// The revision before which the client has all events of a watch.
    fn next_of(&self, watch_id: i64, watch: &Watch) -> Revision {
        if self.awake.contains(&watch_id) { watch.next } else { watch.next.max(self.head.next) }
    }

    /// Lets a watch sleep if it has had all that the feed has.
    fn put_to_sleep(&mut self, watch_id: i64) {
        let Some(watch) = self.watches.get(&watch_id) else { return };
        if watch.reach != Reach::Retained || watch.catch_up.is_some() || !self.awake.contains(&watch_id) {
            return;
        }
        let sleeps = watch.registration.sleep(watch.next, Sleeper { inbox: self.inbox.clone(), watch_id });
        if sleeps {
            self.awake.remove(&watch_id);
        }
    }

    /// Sends what the gateway has for one watch, and has the rest read.
    async fn advance(&mut self, watch_id: i64) -> Result<(), Status> {
        while let Some(watch) = self.watches.get(&watch_id)
            && watch.next < self.head.next
            && watch.catch_up.is_none()
        {
            let newest = match watch.reach {
                Reach::Uncompacted => None,
                Reach::Retained => self.gateway.feed.batch(watch.next, &watch.wanted),
            };
            match newest.or_else(|| self.gateway.past.batch(watch.next, &watch.wanted, watch.reach)) {
                Some(batch) => self.deliver(watch_id, batch).await?,
                None => self.begin_catch_up(watch_id),
            }
        }
        self.put_to_sleep(watch_id);
        Ok(())
    }

    /// Sends what a watch has not had of a batch.
    async fn deliver(&mut self, watch_id: i64, batch: Arc<Batch>) -> Result<(), Status> {
        let Some(watch) = self.watches.get_mut(&watch_id) else { return Ok(()) };
        let mut events = batch.events_of(&watch.wanted.range, watch.next);
        events.retain(|event| !watch.wanted.without.contains(&event.kind));
        // The watch is running now, so it may go on with events that are compacted but still retained.
        watch.reach = Reach::Retained;
        // The revisions before an unreadable value are delivered. The watch then comes to that one, and ends.
        let unreadable = events.iter().find(|event| is_unreadable(event)).map(|event| event.kv.mod_revision);
        if unreadable == Some(watch.next) {
            return Err(hopeless(&watch.wanted, &unanswered(BackendError::Unreadable)));
        }
        let next = unreadable.unwrap_or(batch.next);
        events.retain(|event| event.kv.mod_revision < next);
        if events.is_empty() {
            watch.next = next;
            return Ok(());
        }
        let delivery = Delivery { events, prev_kv: watch.wanted.prev_kv };
        let bytes = delivery.bytes();
        let is_long = bytes > SHORT_BYTES_MAX;
        // A long answer gets its memory elsewhere.
        let needed = if is_long { 0 } else { bytes };
        let Some(room) = self.answers.try_reserve(needed) else {
            // A client that does not read must not keep the batch. The watch looks for one again when there is room.
            drop(batch);
            self.answers.reserve(needed).await;
            return Ok(());
        };
        watch.next = next;
        watch.is_quiet = false;
        // The header has the revision that this watch has come to. The store's would claim events that are still to
        // come.
        let header = Some(self.gateway.header(Revision::new(next.get() - 1)));
        let answer = pb::WatchResponse { header, watch_id, ..pb::WatchResponse::default() };
        if !watch.wanted.fragment {
            let encoded = delivery.whole(answer, &self.gateway.long_answers).await;
            self.answers.send_in(room, encoded.map_err(|why| hopeless(&watch.wanted, &why))?);
            return Ok(());
        }
        let fragments = delivery.fragments(answer, self.gateway.options.request_bytes_max);
        if is_long {
            return self.send_long(fragments).await;
        }
        self.answers.send_in(room, Encoded::all(fragments));
        Ok(())
    }

    /// The later fragments still need their batch. So a client that has not read a long batch by the deadline loses its
    /// stream. All fragments of a batch have the same deadline, or a slow client could renew it without end.
    async fn send_long(&self, fragments: impl Iterator<Item = pb::WatchResponse>) -> Result<(), Status> {
        let deadline = Instant::now() + READING_TIME;
        for fragment in fragments {
            let late = |_| Status::unavailable("synod: a long revision was not read in time; watch again");
            timeout_at(deadline, self.answers.send(fragment)).await.map_err(late)?;
        }
        Ok(())
    }

    async fn cancel(&mut self, watch_id: i64, revision: Revision, why: pb::WatchResponse) {
        self.awake.remove(&watch_id);
        if let Some(task) = self.watches.remove(&watch_id).and_then(|watch| watch.catch_up) {
            task.abort();
        }
        self.send(revision, pb::WatchResponse { watch_id, canceled: true, ..why }).await;
    }

    async fn send(&self, revision: Revision, answer: pb::WatchResponse) {
        let header = Some(self.gateway.header(revision));
        self.answers.send(pb::WatchResponse { header, ..answer }).await;
    }
}

/// Ends a stream because the next events of one watch are too many, or cannot be read. Unless that passes, the code is
/// one after which clients do not resume, or they would come to the same events again.
fn hopeless(wanted: &Wanted, why: &Status) -> Status {
    Status::new(why.code(), ending(wanted, why))
}

/// Ends a stream because the keys of one watch may not be read any more. The code has clients resume their watches.
/// That one is then refused with etcd's own words, and the others miss nothing.
fn denied(wanted: &Wanted, why: &Status) -> Status {
    Status::unavailable(ending(wanted, why))
}

fn ending(wanted: &Wanted, why: &Status) -> String {
    let key = wanted.range.key[..wanted.range.key.len().min(NAMED_KEY_BYTES_MAX)].escape_ascii();
    format!("{} (this ends the watch of `{key}`, and the stream with it)", why.message())
}
