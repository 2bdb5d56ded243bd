//! A load like that of Kubernetes' API servers: conditional updates, paged lists, watches and compactions.
//!
//! Each connection stands for one API server, and watches every resource, so four connections make a hundred watchers.
//! Each object has one writer, so no update may fail. The load ends with an error unless every watcher has had exactly
//! the events of the acknowledged updates, in their order.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use prost::bytes::Bytes;
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval, sleep, timeout};
use tonic::Streaming;

use crate::api::etcdserverpb::{self as pb, compare, request_op};
use crate::api::mvccpb::KeyValue;
use crate::store::Store;
use crate::workload::Workload;
use crate::{Options, Problem, RANGE, Shared, microseconds, with};

/// Kinds of objects, each with a prefix of its own.
const RESOURCES: usize = 25;
/// Objects in one page of a list.
const PAGE: i64 = 100;
const LIST_EVERY: Duration = Duration::from_millis(250);
/// Kubernetes compacts every five minutes, which a short measurement would never meet.
const COMPACT_EVERY: Duration = Duration::from_secs(2);
/// How long the last calls may take, and after them the last events.
const END_MAX: Duration = Duration::from_secs(30);

/// The name of an object.
pub(crate) fn key(number: usize) -> Bytes {
    format!("/registry/resource-{:02}/default/object-{number:08}", number % RESOURCES).into()
}

/// The load while it runs.
pub(crate) struct Load {
    context: Arc<Context>,
    callers: JoinSet<Result<(), Problem>>,
    watchers: JoinSet<Result<(), Problem>>,
}

impl Load {
    /// Begins the load on a store that has been filled.
    pub(crate) async fn start(options: &Options, measured: &Shared) -> Result<Self, Problem> {
        let mut stores = Vec::new();
        for endpoint in options.endpoints.iter().cycle().take(options.clients.into()) {
            stores.push(Store::connect(endpoint).await?);
        }
        let objects = options.keys as usize;
        let writers = stores.len() * usize::from(options.outstanding);
        if objects < writers.max(RESOURCES) || options.value_size < 8 {
            return Err("each outstanding call and each resource needs a key, and a value needs 8 bytes".into());
        }
        let revisions = revisions(&stores[0], objects).await?;
        let book = Mutex::new(Book::new(stores.len()));
        let context = Arc::new(Context { begun: Instant::now(), measured: measured.clone(), book });
        let mut callers = JoinSet::new();
        let mut watchers = JoinSet::new();
        for watcher in 0..stores.len() * RESOURCES {
            let (key, range_end) = range(watcher % RESOURCES);
            let start_revision = revisions.iter().max().map_or(0, |latest| latest + 1);
            let request =
                pb::WatchCreateRequest { key, range_end, start_revision, prev_kv: true, ..Default::default() };
            watchers.spawn(context.clone().watch(watcher, stores[watcher / RESOURCES].watch(request).await?));
        }
        for (writer, store) in (0..writers).zip(stores.iter().cycle()) {
            let own = revisions.iter().copied().enumerate().skip(writer).step_by(writers).collect::<Vec<_>>();
            let workload = Workload::new(writer as u64, own.len().try_into()?, options.value_size);
            callers.spawn(context.clone().write(store.clone(), own, workload));
        }
        callers.spawn(context.clone().list_and_compact(stores, objects));
        Ok(Self { context, callers, watchers })
    }

    /// Ends the load. It is an error if a call has failed, or if a watcher has not had exactly its events.
    pub(crate) async fn finish(mut self) -> Result<(), Problem> {
        with(&self.context.book, |book| book.is_ending = true);
        let ended = timeout(END_MAX, self.callers.join_all()).await.map_err(|_| "a call was never answered")?;
        ended.into_iter().collect::<Result<(), Problem>>()?;
        let begun = Instant::now();
        while let Some(difference) = with(&self.context.book, Book::difference) {
            if let Some(ended) = self.watchers.try_join_next() {
                ended??;
            }
            if begun.elapsed() > END_MAX {
                return Err(difference.into());
            }
            sleep(Duration::from_millis(20)).await;
        }
        Ok(())
    }
}

/// The revisions that were written and seen. The lists grow with each update for as long as the load lasts.
struct Book {
    /// By resource.
    written: Vec<Vec<i64>>,
    /// By watcher. The watchers of each connection are in the order of the resources.
    seen: Vec<Vec<i64>>,
    is_ending: bool,
}

impl Book {
    fn new(connections: usize) -> Self {
        Self { written: vec![vec![]; RESOURCES], seen: vec![vec![]; connections * RESOURCES], is_ending: false }
    }

    /// The latest revision that every watcher has reached, or 0.
    fn reached(&self) -> i64 {
        self.seen.iter().map(|seen| seen.last().copied().unwrap_or(0)).min().unwrap_or(0)
    }

    /// Describes the first event that is missing, repeated or out of order.
    fn difference(&mut self) -> Option<String> {
        // Writers note their revisions as the answers arrive, which may be in any order.
        for written in &mut self.written {
            written.sort_unstable();
        }
        self.seen.iter().zip(self.written.iter().cycle()).enumerate().find_map(|(watcher, (seen, written))| {
            let equal = seen.iter().zip(written).take_while(|(seen, written)| seen == written).count();
            match written.get(equal) {
                Some(due) => Some(format!("watcher {watcher} did not get the event of revision {due} in its turn")),
                None => {
                    seen.get(equal).map(|extra| format!("watcher {watcher} got an extra event of revision {extra}"))
                }
            }
        })
    }
}

/// What the tasks share.
struct Context {
    begun: Instant,
    measured: Shared,
    book: Mutex<Book>,
}

impl Context {
    /// Updates objects, which are given by number and revision. Each value begins with the time at which it was sent.
    async fn write(
        self: Arc<Self>,
        store: Store,
        mut own: Vec<(usize, i64)>,
        mut workload: Workload,
    ) -> Result<(), Problem> {
        while !with(&self.book, |book| book.is_ending) {
            let (position, mut value) = workload.next();
            let (number, revision) = &mut own[position];
            let sent = microseconds(self.begun);
            value[..8].copy_from_slice(&sent.to_le_bytes());
            let answer: pb::TxnResponse =
                store.call("/etcdserverpb.KV/Txn", update(key(*number), *revision, value)).await?;
            match answer.header {
                Some(header) if answer.succeeded => *revision = header.revision,
                _ => return Err("an update has met another revision".into()),
            }
            with(&self.measured, |measured| measured.latencies.saturating_record(microseconds(self.begun) - sent));
            with(&self.book, |book| book.written[*number % RESOURCES].push(*revision));
        }
        Ok(())
    }

    /// Notes the events of a watch, until the task is aborted.
    async fn watch(self: Arc<Self>, watcher: usize, mut answers: Streaming<pb::WatchResponse>) -> Result<(), Problem> {
        while let Some(answer) = answers.message().await?.filter(|answer| !answer.canceled) {
            for object in answer.events.into_iter().filter_map(|event| event.kv) {
                let sent = u64::from_le_bytes(*object.value.first_chunk().ok_or("an event has no value")?);
                let took = microseconds(self.begun).saturating_sub(sent);
                with(&self.measured, |measured| measured.events.saturating_record(took));
                with(&self.book, |book| book.seen[watcher].push(object.mod_revision));
            }
        }
        Err(format!("the server has ended the watch of watcher {watcher}").into())
    }

    /// Lists one resource after the other. Between two lists it compacts up to where the watchers were a period ago,
    /// so no compaction overtakes a list or a watcher.
    async fn list_and_compact(self: Arc<Self>, stores: Vec<Store>, objects: usize) -> Result<(), Problem> {
        let mut ticks = interval(LIST_EVERY);
        let mut period = Instant::now();
        let mut compacted = 0;
        let mut revision = 0;
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        for (resource, store) in (0..RESOURCES).cycle().zip(stores.iter().cycle()) {
            ticks.tick().await;
            if with(&self.book, |book| book.is_ending) {
                break;
            }
            let begun = Instant::now();
            if list(store, resource).await?.len() != (resource..objects).step_by(RESOURCES).len() {
                return Err(format!("a list of resource {resource} has too few or too many objects").into());
            }
            with(&self.measured, |measured| measured.lists.saturating_record(microseconds(begun)));
            if period.elapsed() >= COMPACT_EVERY || revision == 0 {
                if revision > compacted {
                    let request = pb::CompactionRequest { revision, physical: false };
                    let _: pb::CompactionResponse = store.call("/etcdserverpb.KV/Compact", request).await?;
                    with(&self.measured, |measured| measured.compactions += 1);
                }
                period = Instant::now();
                compacted = revision;
                revision = with(&self.book, |book| book.reached());
            }
        }
        Ok(())
    }
}

/// The first key of a resource, and the first key after it.
fn range(resource: usize) -> (Bytes, Bytes) {
    (format!("/registry/resource-{resource:02}/").into(), format!("/registry/resource-{resource:02}0").into())
}

/// The revision of each object, by its number.
async fn revisions(store: &Store, objects: usize) -> Result<Vec<i64>, Problem> {
    let first = range(0).0;
    let range_end = range(RESOURCES - 1).1;
    let request = pb::RangeRequest { key: first, range_end, keys_only: true, ..Default::default() };
    let all: pb::RangeResponse = store.call(RANGE, request).await?;
    let find = |key: Bytes| all.kvs.binary_search_by(|object| object.key.cmp(&key)).map(|at| all.kvs[at].mod_revision);
    (0..objects).map(|number| find(key(number)).map_err(|_| "an object is missing; begin with --fill".into())).collect()
}

/// Reads a resource in pages, all at the revision of the first page.
async fn list(store: &Store, resource: usize) -> Result<Vec<KeyValue>, Problem> {
    let (key, range_end) = range(resource);
    let mut request = pb::RangeRequest { key, range_end, limit: PAGE, ..Default::default() };
    let mut objects = vec![];
    loop {
        let page: pb::RangeResponse = store.call(RANGE, request.clone()).await?;
        objects.extend(page.kvs);
        if !page.more {
            return Ok(objects);
        }
        let Some(last) = objects.last() else { return Ok(objects) };
        // A zero byte at its end makes the least key that comes after the last one.
        request.key = [&last.key[..], &[0]].concat().into();
        if request.revision == 0 {
            request.revision = page.header.ok_or("a page has no header")?.revision;
        }
    }
}

/// Replaces an object if it still has this revision, and otherwise reads it.
fn update(key: Bytes, revision: i64, value: Vec<u8>) -> pb::TxnRequest {
    let target = compare::CompareTarget::Mod.into();
    let target_union = Some(compare::TargetUnion::ModRevision(revision));
    let put = pb::PutRequest { key: key.clone(), value: value.into(), ..Default::default() };
    let get = pb::RangeRequest { key: key.clone(), ..Default::default() };
    pb::TxnRequest {
        compare: vec![pb::Compare { key, target, target_union, ..Default::default() }],
        success: vec![pb::RequestOp { request: Some(request_op::Request::RequestPut(put)) }],
        failure: vec![pb::RequestOp { request: Some(request_op::Request::RequestRange(get)) }],
    }
}

#[cfg(test)]
mod tests;
