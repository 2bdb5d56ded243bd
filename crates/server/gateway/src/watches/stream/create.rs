//! Begins the watches of a stream, in the order of their requests.

use super::{ASK_AGAIN, NO_WATCH, Watch, Watches};
use crate::api::etcdserverpb as pb;
use crate::gateway::Gateway;
use crate::limits::beyond;
use crate::watches::feed::Registration;
use crate::watches::permits::is_denial;
use crate::watches::reader::Reach;
use crate::watches::too_many;
use crate::watches::wanted::Wanted;
use bytes::Bytes;
use pb::watch_create_request::FilterType;
use synod_etcd::{Error, EventKind, KeyRange, Revision};
use tokio::time::sleep;
use tonic::Status;

/// Bytes of the bounds of a watch, at most. Keys are shorter.
const BOUNDS_BYTES_MAX: usize = 4096;

/// A watch that is about to begin.
pub(super) struct Creation {
    request: pb::WatchCreateRequest,
    wanted: Wanted,
    registration: Registration,
    /// The revision of the store if the client may read these keys.
    permit: Result<Revision, Status>,
}

impl Watches {
    /// Starts the task that finds out whether and where a watch may begin.
    pub(super) async fn begin_creation(&mut self, request: pb::WatchCreateRequest) {
        if request.start_revision < 0 {
            return self.refuse(Error::Compacted.text()).await;
        }
        if request.key.len() + request.range_end.len() > BOUNDS_BYTES_MAX {
            let limit = format!("the bounds of a watch have at most {BOUNDS_BYTES_MAX} bytes");
            return self.refuse(beyond(Error::RequestTooLarge, &limit).message()).await;
        }
        let wanted = wanted_by(&request);
        let Some(registration) = self.gateway.feed.register(wanted.clone()) else {
            return self.refuse(too_many().message()).await;
        };
        let gateway = self.gateway.clone();
        let awaits_progress = !self.progress_requests.is_empty();
        // In a task of its own, because other streams may share its read while this one waits for a slow client.
        self.creation.spawn(async move {
            let mut permit = insist_on_permit(&gateway, &wanted.range).await;
            if let Ok(present) = &mut permit {
                // Once a read has covered the watch, the feed has its events from the present on, and it need not catch
                // up.
                gateway.feed.has_ended(registration.read).await;
                // A shared permit may be older than a write that this gateway has acknowledged, which the watch must
                // not show.
                *present = gateway.feed.latest_revision().max(*present);
                // No progress is told while a watch is ahead of the feed, so new watches could postpone it for ever.
                if awaits_progress {
                    gateway.feed.has_passed(*present).await;
                }
            }
            Creation { request, wanted, registration, permit }
        });
    }

    /// Begins a watch or refuses it. Of several faults it names the one that etcd names.
    pub(super) async fn finish_creation(&mut self, creation: Creation) -> Result<(), Status> {
        let Creation { request, wanted, registration, permit } = creation;
        let present = match permit {
            Ok(revision) => revision,
            Err(status) => {
                self.refuse(&reason(&status)).await;
                return Ok(());
            }
        };
        if wanted.range.is_inverted() {
            self.refuse("mvcc: watcher range is empty").await;
            return Ok(());
        }
        let watch_id = match request.watch_id {
            0 => self.take_unused_id(),
            id if self.watches.contains_key(&id) => {
                self.refuse("mvcc: duplicate watch ID provided on the WatchStream").await;
                return Ok(());
            }
            id => id,
        };
        let next = match Revision::new(request.start_revision) {
            start if start.get() == 0 => present.next(),
            // No key has changed at the revision of an empty store.
            start if start.get() == 1 && start == present => start.next(),
            // The store would refuse this revision, although it is the current one until the first write.
            start if Some(start) == self.gateway.backend.administration.restored_at() => start.next(),
            start => start,
        };
        let watch = Watch {
            wanted,
            next,
            reach: if next <= present { Reach::Uncompacted } else { Reach::Retained },
            catch_up: None,
            progress_notify: request.progress_notify,
            is_quiet: true,
            registration,
        };
        self.watches.insert(watch_id, watch);
        self.awake.insert(watch_id);
        let answer = pb::WatchResponse { watch_id, created: true, ..pb::WatchResponse::default() };
        // A client learns the id of its watch from this answer, so no event may come before it.
        self.send(present, answer).await;
        self.advance(watch_id).await
    }

    fn take_unused_id(&mut self) -> i64 {
        while self.watches.contains_key(&self.next_id) {
            self.next_id += 1;
        }
        let id = self.next_id;
        self.next_id += 1;
        id
    }

    async fn refuse(&self, reason: &str) {
        let answer = pb::WatchResponse {
            watch_id: NO_WATCH,
            created: true,
            canceled: true,
            cancel_reason: reason.to_owned(),
            ..pb::WatchResponse::default()
        };
        self.send(self.gateway.feed.latest_revision(), answer).await;
    }
}

fn wanted_by(request: &pb::WatchCreateRequest) -> Wanted {
    // As in etcd, an empty key stands for the least one, and unknown filters are passed over.
    let key = if request.key.is_empty() { Bytes::from_static(b"\0") } else { request.key.clone() };
    let without = request.filters().map(|filter| match filter {
        FilterType::Noput => EventKind::Put,
        FilterType::Nodelete => EventKind::Delete,
    });
    Wanted {
        range: KeyRange { key, range_end: request.range_end.clone() },
        prev_kv: request.prev_kv,
        without: without.collect(),
        fragment: request.fragment,
    }
}

/// Asks until the replicas have decided whether the client may read a range.
async fn insist_on_permit(gateway: &Gateway, range: &KeyRange) -> Result<Revision, Status> {
    loop {
        match gateway.permit_watch(range).await {
            Err(status) if !is_denial(&status) => sleep(ASK_AGAIN).await,
            decided => return decided,
        }
    }
}

/// A refusal as etcd words it in a watch. By the whole of it clients know that they have to log in again.
fn reason(status: &Status) -> String {
    format!("rpc error: code = {:?} desc = {}", status.code(), status.message())
}
