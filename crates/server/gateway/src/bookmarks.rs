//! Makes a list in pages cost as much as its keys, and not as much as their square.
//!
//! Each page says how many keys are left, so the replicas would count all of them for every page. But the keys of one
//! revision never change. So the gateway remembers the count where a page has ended, reads the next keys ahead without
//! their values, and asks for the next page as a range that ends with that page.

use crate::gateway::Gateway;
use crate::long::Share;
use crate::ranges::Consistency;
use bytes::Bytes;
use futures_util::future::try_join;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use synod_etcd::{Caller, KeyRange, MAX_VISITED, Operation, RangeRequest, RangeResponse, Revision};
use tokio::time::{Instant, sleep};
use tonic::Status;

/// Lists that are remembered, at most. The one that has waited longest for its next page is forgotten first.
const BOOKMARKS_MAX: usize = 64;
/// How long a list is remembered after a page.
const LIFETIME: Duration = Duration::from_secs(60);
/// The keys of a page that is read in this way, at most. Kubernetes asks for no more.
const PAGE_MAX: usize = 10_000;

/// The lists whose next pages are expected, with the time of their last pages.
#[derive(Default)]
pub(crate) struct Bookmarks(Mutex<VecDeque<(Instant, Bookmark)>>);

/// The rest of a list.
pub(crate) struct Bookmark {
    /// Only the caller who was told the count is told it again.
    caller: Option<Caller>,
    revision: Revision,
    /// It begins just behind the last key that was shown, where clients go on.
    range: KeyRange,
    /// How many keys the range has.
    count: u64,
    /// Its first keys, as far as they were read ahead.
    keys: VecDeque<Bytes>,
    /// Where the keys after these begin. None if there are no more.
    unread: Option<Bytes>,
}

impl Bookmarks {
    /// Remembers the rest of a list after a page for which the replicas have counted.
    pub(crate) fn note(&self, caller: Option<&Caller>, request: &RangeRequest, page: &RangeResponse) {
        if page_size(request).is_none() {
            return;
        }
        let revision = if request.revision.get() > 0 { request.revision } else { page.revision };
        let range = request.range.clone();
        let list = Bookmark {
            caller: caller.cloned(),
            revision,
            range,
            count: page.count,
            keys: VecDeque::new(),
            unread: None,
        };
        if let Some(mut rest) = list.after(page) {
            rest.unread = Some(rest.range.key.clone());
            self.keep(rest);
        }
    }

    /// Takes the bookmark at which a request goes on.
    pub(crate) fn take(&self, caller: Option<&Caller>, request: &RangeRequest) -> Option<Bookmark> {
        if request.revision.get() <= 0 {
            return None;
        }
        let size = page_size(request)?;
        let mut all = self.current();
        let is_its = |it: &Bookmark| (it.revision, &it.range) == (request.revision, &request.range);
        let position = all.iter().rposition(|(_, it)| is_its(it) && it.caller.as_ref() == caller)?;
        let (_, bookmark) = all.remove(position)?;
        (bookmark.count > size as u64).then_some(bookmark)
    }

    /// Gives the memory of lists back that nobody goes on with. Never returns.
    pub(crate) async fn expire(self: Arc<Self>) {
        loop {
            sleep(LIFETIME).await;
            drop(self.current());
        }
    }

    fn keep(&self, bookmark: Bookmark) {
        // So few keys cost less to count than to read ahead.
        if bookmark.count <= MAX_VISITED as u64 {
            return;
        }
        let mut all = self.current();
        if all.len() == BOOKMARKS_MAX {
            all.pop_front();
        }
        all.push_back((Instant::now(), bookmark));
    }

    /// The bookmarks, without those that are too old.
    fn current(&self) -> MutexGuard<'_, VecDeque<(Instant, Bookmark)>> {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|(kept_at, _)| kept_at.elapsed() < LIFETIME);
        all
    }
}

impl Bookmark {
    /// What is left after a page that begins here. None after the last page.
    fn after(mut self, page: &RangeResponse) -> Option<Self> {
        if !page.more {
            return None;
        }
        let last = page.kvs.last()?;
        // The end is copied, because it would keep the client's request in memory.
        let range_end = Bytes::copy_from_slice(&self.range.range_end);
        self.range = KeyRange { key: [&last.key[..], &[0]].concat().into(), range_end };
        self.count = self.count.checked_sub(page.kvs.len() as u64)?;
        self.keys.drain(..page.kvs.len().min(self.keys.len()));
        Some(self)
    }
}

impl Gateway {
    /// Reads the page that begins at a bookmark. None if the keys are not as the bookmark says.
    pub(crate) async fn page_at(
        &self,
        mut bookmark: Bookmark,
        request: &RangeRequest,
    ) -> Result<Option<(RangeResponse, Option<Share>)>, Status> {
        let Some(size) = page_size(request) else { return Ok(None) };
        self.read_ahead(&mut bookmark, size + 1).await?;
        let Some(behind) = bookmark.keys.get(size) else { return Ok(None) };
        let range = KeyRange { key: request.range.key.clone(), range_end: behind.clone() };
        let page = self.whole_range(Consistency::Linearizable, RangeRequest { range, ..request.clone() });
        // The client has asked for more keys than are read, and needs the right to all of them.
        let ((mut page, share), _) = try_join(page, self.may_read([request.range.clone()])).await?;
        if page.kvs.len() != size {
            return Ok(None);
        }
        page.count = bookmark.count;
        page.more = true;
        if let Some(rest) = bookmark.after(&page) {
            self.bookmarks.keep(rest);
        }
        Ok(Some((page, share)))
    }

    /// Reads keys until the bookmark has so many, or all.
    async fn read_ahead(&self, bookmark: &mut Bookmark, keys: usize) -> Result<(), Status> {
        while bookmark.keys.len() < keys
            && let Some(key) = bookmark.unread.take()
        {
            let range = KeyRange { key, range_end: bookmark.range.range_end.clone() };
            // With a limit, the replicas would go on to count the keys behind it.
            let read = RangeRequest { range, revision: bookmark.revision, keys_only: true, ..RangeRequest::default() };
            let piece = self.piece(Consistency::Linearizable, Operation::Range(read)).await?;
            bookmark.keys.extend(piece.kvs.into_iter().map(|kv| kv.key));
            bookmark.unread = piece.next;
        }
        Ok(())
    }
}

/// How many keys a request asks for, if it asks for the first keys of a range and leaves none of them out.
fn page_size(request: &RangeRequest) -> Option<usize> {
    let size = usize::try_from(request.limit).ok().filter(|size| (1..=PAGE_MAX).contains(size))?;
    let bounds =
        [request.min_mod_revision, request.max_mod_revision, request.min_create_revision, request.max_create_revision];
    let is_page = request.is_in_key_order() && !request.count_only && bounds == [Revision::default(); 4];
    is_page.then_some(size)
}

#[cfg(test)]
mod tests;
