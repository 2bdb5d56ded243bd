//! Tells a client how far its watches have come.

use super::{NO_WATCH, Watch, Watches};
use crate::api::etcdserverpb as pb;
use crate::watches::reader::Reach;
use synod_etcd::Revision;

/// Requests for progress that each get an answer of their own while they wait, at most.
const REQUESTS_MAX: usize = 1024;

impl Watches {
    /// Each request waits for the first read that begins after it. Kubernetes asks every 100 ms, so it would never get
    /// an answer from distant replicas if a request replaced the one before.
    pub(super) fn note_progress_request(&mut self) {
        if self.progress_requests.len() == REQUESTS_MAX {
            // The answer to the new request is also one to the last of those that wait.
            self.progress_requests.pop_back();
        }
        self.progress_requests.push_back(self.gateway.feed.next_read());
    }

    /// Answers the requests whose reads have ended, once all watches have had the events of these reads.
    pub(super) async fn answer_progress_requests(&mut self) {
        if self.watches.is_empty() {
            // As in etcd, there is no progress without watches.
            self.progress_requests.clear();
        }
        let due = self.progress_requests.iter().take_while(|read| **read <= self.head.read).count();
        let are_at_head = || self.watches.iter().all(|(id, watch)| self.is_at_head(*id, watch));
        if due == 0 || !self.catch_ups.is_empty() || !are_at_head() {
            return;
        }
        for _ in 0..due {
            self.progress_requests.pop_front();
            self.send_progress(NO_WATCH).await;
        }
    }

    /// Tells quiet watches how far they have come.
    pub(super) async fn notify_progress(&mut self) {
        for (id, watch) in &self.watches {
            if watch.progress_notify && watch.is_quiet && self.is_at_head(*id, watch) {
                self.send_progress(*id).await;
            }
        }
        for watch in self.watches.values_mut() {
            watch.is_quiet = true;
        }
    }

    /// Tells each running watch how far it has come, before its client resumes it. A quiet watch would otherwise resume
    /// at its last event, which may be compacted by now.
    pub(super) async fn tell_positions(&self) {
        for (watch_id, watch) in &self.watches {
            let next = self.next_of(*watch_id, watch);
            let last = Revision::new(next.get() - 1);
            if watch.reach == Reach::Retained && next <= self.head.next && last > Revision::default() {
                self.send(last, pb::WatchResponse { watch_id: *watch_id, ..pb::WatchResponse::default() }).await;
            }
        }
    }

    /// Whether a watch has had all events up to the revision that the feed has last read, and none after it. As in
    /// etcd, a watch that begins in the future has come nowhere.
    fn is_at_head(&self, watch_id: i64, watch: &Watch) -> bool {
        self.head.is_current() && self.next_of(watch_id, watch) == self.head.next
    }

    async fn send_progress(&self, watch_id: i64) {
        self.send(self.head.revision, pb::WatchResponse { watch_id, ..pb::WatchResponse::default() }).await;
    }
}
