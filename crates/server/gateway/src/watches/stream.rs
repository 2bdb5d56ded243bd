//! The watches of one stream of a client.

mod catch_up;

use super::batch::{Batch, Wanted};
use super::delivery::Delivery;
use super::feed::{Head, Registration};
use crate::api::etcdserverpb as pb;
use crate::calls::framing::Encoded;
use crate::gateway::Gateway;
use crate::limits::beyond;
use crate::responses::refused;
use bytes::Bytes;
use pb::watch_request::RequestUnion;
use std::collections::BTreeMap;
use std::future::ready;
use std::sync::Arc;
use std::time::Duration;
use synod_etcd::{Caller, Error, EventKind, KeyRange, MAX_TXN_OPERATIONS, Revision};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior, interval_at, sleep};
use tokio_stream::Stream;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Code, Status, Streaming};

/// Answers that wait for the client to take them, at most. What follows waits in the store.
const ANSWERS_MAX: usize = 4;
/// Bytes of the bounds of a watch, at most. Keys are shorter.
const BOUNDS_BYTES_MAX: usize = 4096;
/// How often it is asked whether a client may read keys, until there is an answer.
const ASK_AGAIN: Duration = Duration::from_secs(1);
/// The id in answers about no watch or all of them.
const NO_WATCH: i64 = -1;

/// Answers the requests of one stream, until its client is gone.
pub(crate) fn watch(
    gateway: Arc<Gateway>,
    requests: Streaming<pb::WatchRequest>,
) -> impl Stream<Item = Result<Encoded, Status>> {
    let (answers, stream) = mpsc::channel(ANSWERS_MAX);
    let watches = Watches {
        gateway,
        answers: answers.clone(),
        watches: BTreeMap::new(),
        next_id: 0,
        creating: None,
        progress: None,
        turn: NO_WATCH,
    };
    tokio::spawn(async move {
        let status = tokio::select! {
            status = watches.run(requests) => status,
            () = answers.closed() => return,
        };
        // The client may be gone by now.
        let _ = answers.send(Err(status)).await;
    });
    ReceiverStream::new(stream)
}

struct Watches {
    gateway: Arc<Gateway>,
    answers: mpsc::Sender<Result<Encoded, Status>>,
    watches: BTreeMap<i64, Watch>,
    next_id: i64,
    /// A watch that is to begin at the present, or later, once the present is known. Later requests wait for it.
    creating: Option<Creating>,
    /// The client wants to know how far all watches have come after this question.
    progress: Option<u64>,
    /// The latest watch that asked the store itself.
    turn: i64,
}

struct Creating {
    request: pb::WatchCreateRequest,
    wanted: Wanted,
    registration: Registration,
    /// Finds out whether the client may read these keys.
    right: JoinSet<Result<(), Status>>,
}

struct Watch {
    wanted: Wanted,
    /// The client has all events before this revision.
    next: Revision,
    /// Whether the watch begins in the past and has had no batch yet. The feed's batches may be older than a
    /// compaction, so only the store can say whether those events may still be shown.
    needs_store: bool,
    progress_notify: bool,
    /// Whether there were no events since the last progress notification.
    is_quiet: bool,
    _registration: Registration,
}

impl Watches {
    /// Returns why the stream ends.
    async fn run(mut self, mut requests: Streaming<pb::WatchRequest>) -> Status {
        match self.serve(&mut requests).await {
            Ok(never) => match never {},
            Err(status) => status,
        }
    }

    async fn serve(&mut self, requests: &mut Streaming<pb::WatchRequest>) -> Result<std::convert::Infallible, Status> {
        let mut heads = self.gateway.feed.head();
        let interval = self.gateway.options.progress_interval;
        let mut notifications = interval_at(Instant::now() + interval, interval);
        notifications.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut changes = self.gateway.rights.subscribe();
        let mut has_more = true;
        loop {
            let head = *heads.borrow_and_update();
            let is_behind = self.advance(head).await?;
            let begins = self.creating.as_ref().map(|it| it.registration.question);
            let awaited = begins.into_iter().chain(self.progress).filter(|question| *question > head.question).min();
            let feed = self.gateway.feed.clone();
            tokio::select! {
                request = requests.message(), if has_more && self.creating.is_none() => match request? {
                    Some(request) => self.on_request(request, head).await?,
                    None => has_more = false,
                },
                _ = heads.changed() => {}
                () = feed.answered(awaited.unwrap_or_default()), if awaited.is_some() => {}
                () = ready(()), if is_behind => {}
                _ = notifications.tick() => self.notify_progress(head).await?,
                _ = changes.changed() => {
                    if !self.check_rights(head).await? {
                        sleep(ASK_AGAIN).await;
                        changes.mark_changed();
                    }
                }
            }
        }
    }

    async fn send(&self, revision: Revision, answer: pb::WatchResponse) -> Result<(), Status> {
        let header = Some(self.gateway.header(revision));
        self.send_encoded(pb::WatchResponse { header, ..answer }.into()).await
    }

    async fn send_encoded(&self, answer: Encoded) -> Result<(), Status> {
        self.answers.send(Ok(answer)).await.map_err(|_| Status::cancelled("etcdserver: watch canceled"))
    }

    async fn on_request(&mut self, request: pb::WatchRequest, head: Head) -> Result<(), Status> {
        match request.request_union {
            Some(RequestUnion::CreateRequest(request)) => self.on_create(request, head).await?,
            Some(RequestUnion::CancelRequest(pb::WatchCancelRequest { watch_id })) => {
                let is_there = self.watches.contains_key(&watch_id);
                return if is_there {
                    self.cancel(watch_id, head.revision, pb::WatchResponse::default()).await
                } else {
                    Ok(())
                };
            }
            Some(RequestUnion::ProgressRequest(_)) => self.progress = Some(self.gateway.feed.next_question()),
            None => {}
        }
        Ok(())
    }

    async fn on_create(&mut self, mut request: pb::WatchCreateRequest, head: Head) -> Result<(), Status> {
        if request.key.len() + request.range_end.len() > BOUNDS_BYTES_MAX {
            let limit = format!("the bounds of a watch have at most {BOUNDS_BYTES_MAX} bytes");
            return self.refuse(head, beyond(Error::RequestTooLarge, &limit).message()).await;
        }
        if request.key.is_empty() {
            request.key = Bytes::from_static(b"\0");
        }
        let range = KeyRange { key: request.key.clone(), range_end: request.range_end.clone() };
        let without = request.filters.iter().filter_map(|filter| {
            Some(match pb::watch_create_request::FilterType::try_from(*filter).ok()? {
                pb::watch_create_request::FilterType::Noput => EventKind::Put,
                pb::watch_create_request::FilterType::Nodelete => EventKind::Delete,
            })
        });
        let wanted = Wanted { range, prev_kv: request.prev_kv, without: without.collect(), fragment: request.fragment };
        match self.gateway.feed.register(wanted.clone()) {
            Some(registration) => {
                let (gateway, range, mut right) = (self.gateway.clone(), wanted.range.clone(), JoinSet::new());
                right.spawn(async move {
                    loop {
                        match gateway.may_read([range.clone()]).await {
                            Err(status) if !is_refusal(&status) => sleep(ASK_AGAIN).await,
                            known => return known,
                        }
                    }
                });
                self.creating = Some(Creating { request, wanted, registration, right });
            }
            None => self.refuse(head, super::too_many().message()).await?,
        }
        Ok(())
    }

    async fn refuse(&self, head: Head, reason: &str) -> Result<(), Status> {
        let answer = pb::WatchResponse {
            watch_id: NO_WATCH,
            created: true,
            canceled: true,
            cancel_reason: reason.to_owned(),
            ..pb::WatchResponse::default()
        };
        self.send(head.revision, answer).await
    }

    /// Begins a watch.
    async fn create(&mut self, creating: Creating, head: Head) -> Result<(), Status> {
        let Creating { request, wanted, registration, mut right } = creating;
        let right =
            right.join_next().await.and_then(Result::ok).unwrap_or_else(|| Err(refused(Error::PermissionDenied)));
        if let Err(status) = right {
            return self.refuse(head, &reason(&status)).await;
        }
        let range = &wanted.range;
        if request.start_revision < 0 {
            return self.refuse(head, Error::Compacted.text()).await;
        }
        if !range.is_one() && range.range_end != b"\0"[..] && range.key >= range.range_end {
            return self.refuse(head, "mvcc: watcher range is empty").await;
        }
        let watch_id = match request.watch_id {
            0 => {
                while self.watches.contains_key(&self.next_id) {
                    self.next_id += 1;
                }
                self.next_id += 1;
                self.next_id - 1
            }
            id if self.watches.contains_key(&id) => {
                return self.refuse(head, "mvcc: duplicate watch ID provided on the WatchStream").await;
            }
            id => id,
        };
        let next =
            if request.start_revision == 0 { head.revision.next() } else { Revision::new(request.start_revision) };
        let watch = Watch {
            wanted,
            next,
            needs_store: next <= head.revision,
            progress_notify: request.progress_notify,
            is_quiet: true,
            _registration: registration,
        };
        self.watches.insert(watch_id, watch);
        let answer = pb::WatchResponse { watch_id, created: true, ..pb::WatchResponse::default() };
        self.send(head.revision, answer).await
    }

    /// Sends all that the feed has. Returns whether a watch needs older events.
    async fn advance(&mut self, head: Head) -> Result<bool, Status> {
        if let Some(creating) = self.creating.take_if(|it| it.registration.question <= head.question) {
            self.create(creating, head).await?;
        }
        let mut behind = Vec::new();
        for id in self.watches.keys().copied().collect::<Vec<i64>>() {
            while let Some(watch) = self.watches.get(&id).filter(|watch| watch.next < head.next) {
                let Some(batch) = self.gateway.feed.batch(watch.next, &watch.wanted).filter(|_| !watch.needs_store)
                else {
                    behind.push(id);
                    break;
                };
                self.deliver(id, &batch).await?;
            }
        }
        if !behind.is_empty() {
            self.catch_up(&behind).await?;
        } else if self.progress.is_some_and(|question| question <= head.question) && head.next > head.revision {
            // As in etcd, watches that begin in the future have come nowhere, and without watches there is no progress.
            if self.watches.values().all(|watch| watch.next == head.next) {
                self.progress = None;
                if !self.watches.is_empty() {
                    self.send_progress(NO_WATCH, head).await?;
                }
            }
        }
        Ok(!behind.is_empty())
    }

    async fn send_progress(&self, watch_id: i64, head: Head) -> Result<(), Status> {
        self.send(head.revision, pb::WatchResponse { watch_id, ..pb::WatchResponse::default() }).await
    }

    /// Tells quiet watches how far they have come.
    async fn notify_progress(&mut self, head: Head) -> Result<(), Status> {
        for (id, watch) in &self.watches {
            if watch.progress_notify && watch.is_quiet && watch.next == head.next && head.next > head.revision {
                self.send_progress(*id, head).await?;
            }
        }
        self.watches.values_mut().for_each(|watch| watch.is_quiet = true);
        Ok(())
    }

    /// Cancels watches of keys that the client may not read any more. Returns false if a question got no answer.
    async fn check_rights(&mut self, head: Head) -> Result<bool, Status> {
        // The login was good when each watch began. As in etcd, a new password ends no watch: clients do not renew
        // them.
        let gateway = match &self.gateway.caller {
            Some(Caller::User { name, .. }) => {
                self.gateway.on_behalf_of(Caller::User { name: name.clone(), login: None })
            }
            Some(Caller::Anonymous | Caller::Unproven) | None => self.gateway.clone(),
        };
        let all: Vec<(i64, KeyRange)> = self.watches.iter().map(|(id, it)| (*id, it.wanted.range.clone())).collect();
        for some in all.chunks(MAX_TXN_OPERATIONS) {
            match gateway.may_read(some.iter().map(|(_, range)| range.clone())).await {
                Ok(()) => continue,
                Err(status) if is_refusal(&status) => {}
                Err(_) => return Ok(false),
            }
            for (id, range) in some {
                match gateway.may_read([range.clone()]).await {
                    Ok(()) => {}
                    Err(status) if is_refusal(&status) => self.deny(*id, head.revision, &status).await?,
                    Err(_) => return Ok(false),
                }
            }
        }
        Ok(true)
    }

    async fn cancel(&mut self, watch_id: i64, revision: Revision, why: pb::WatchResponse) -> Result<(), Status> {
        self.watches.remove(&watch_id);
        self.send(revision, pb::WatchResponse { watch_id, canceled: true, ..why }).await
    }

    /// Cancels a watch of keys that may not be read.
    async fn deny(&mut self, watch_id: i64, revision: Revision, why: &Status) -> Result<(), Status> {
        let why = pb::WatchResponse { cancel_reason: reason(why), ..pb::WatchResponse::default() };
        self.cancel(watch_id, revision, why).await
    }

    /// Cancels a watch whose next events are too many.
    async fn give_up(&mut self, watch_id: i64, why: &Status) -> Result<(), Status> {
        let why = pb::WatchResponse { cancel_reason: why.message().to_owned(), ..pb::WatchResponse::default() };
        self.cancel(watch_id, Revision::default(), why).await
    }

    /// Sends what a watch has not had of a batch.
    async fn deliver(&mut self, watch_id: i64, batch: &Batch) -> Result<(), Status> {
        let Some(watch) = self.watches.get_mut(&watch_id) else { return Ok(()) };
        let mut events = batch.events_of(&watch.wanted.range, watch.next);
        events.retain(|event| !watch.wanted.without.contains(&event.kind));
        (watch.next, watch.needs_store) = (batch.next, false);
        if events.is_empty() {
            return Ok(());
        }
        watch.is_quiet = false;
        let delivery = Delivery { events, prev_kv: watch.wanted.prev_kv };
        let header = Some(self.gateway.header(Revision::new(batch.next.get() - 1)));
        let answer = pb::WatchResponse { header, watch_id, ..pb::WatchResponse::default() };
        if watch.wanted.fragment {
            for fragment in delivery.fragments(answer, self.gateway.options.request_bytes_max) {
                self.send_encoded(fragment.into()).await?;
            }
            return Ok(());
        }
        match delivery.whole(answer, &self.gateway.long_answers).await {
            Ok(answer) => self.send_encoded(answer).await,
            Err(why) => self.give_up(watch_id, &why).await,
        }
    }
}

/// Whether the replicas have decided that somebody may not do something. Otherwise they may still allow it.
fn is_refusal(status: &Status) -> bool {
    [Code::PermissionDenied, Code::Unauthenticated, Code::InvalidArgument].contains(&status.code())
}

/// A refusal as etcd words it in a watch. By the whole of it clients know that they have to log in again.
fn reason(status: &Status) -> String {
    format!("rpc error: code = {:?} desc = {}", status.code(), status.message())
}
