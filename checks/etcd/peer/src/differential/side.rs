//! One of the two servers, as one task sees it.
//!
//! It translates revisions, and masks what is a server's own: ids of members, terms, ids of leases that it has chosen,
//! and how long a lease still lasts.

use std::time::Duration;

use tokio::time::timeout;
use tonic::{Code, Status, Streaming};

use crate::answer::Answer;
use crate::api::etcdserverpb as pb;
use crate::api::mvccpb::Event;
use crate::draw::Scope;
use crate::request::Request;
use crate::store::Store;

/// How long to wait for an event.
const EVENT_MAX: Duration = Duration::from_secs(60);
/// Ids of leases that are asked for are below this, and those that servers choose above.
const CHOSEN: i64 = 1 << 31;

pub(crate) struct Side {
    pub(crate) store: Store,
    /// The revisions of the task's own writes, if others write as well. A revision is then named by its position in
    /// this list, counted from 1.
    own: Option<Vec<i64>>,
    /// The latest revision that was seen.
    now: i64,
    /// Whether the lease that was looked at last had keys.
    lease_has_keys: bool,
}

/// A watch that has begun, or was refused.
pub(crate) struct Watch {
    answers: Streaming<pb::WatchResponse>,
    all: pb::WatchResponse,
}

impl Side {
    pub(crate) fn new(store: &Store, scope: Scope) -> Self {
        let own = matches!(scope, Scope::Lane(_)).then(Vec::new);
        Self { store: store.clone(), own, now: 1, lease_has_keys: false }
    }

    /// The name of the latest revision.
    pub(crate) fn latest(&self) -> i64 {
        self.own.as_ref().map_or(self.now, |own| number(own.len()))
    }

    /// What the server calls a revision. Names that no revision has stay as they are.
    fn own_name(&self, revision: i64) -> i64 {
        let Some(own) = &self.own else { return revision };
        let position = usize::try_from(revision).ok().and_then(|position| position.checked_sub(1));
        position.and_then(|position| own.get(position)).copied().unwrap_or(revision)
    }

    pub(crate) async fn ask(&mut self, mut request: Request) -> Result<Answer, Status> {
        request.change_revisions(&|revision| *revision = self.own_name(*revision));
        let mut answer = match request.ask(&self.store).await {
            Ok(answer) => answer,
            // It is not known what these have done.
            Err(status) if [Code::Unavailable, Code::DeadlineExceeded].contains(&status.code()) => return Err(status),
            Err(status) => Answer::Refused(status.code(), status.message().to_owned()),
        };
        self.mask(&mut answer);
        Ok(answer)
    }

    /// Begins a watch.
    pub(crate) async fn watch(&self, mut request: pb::WatchCreateRequest) -> Result<Watch, Status> {
        request.start_revision = self.own_name(request.start_revision);
        let mut answers = self.store.watch(request).await?;
        let all = next(&mut answers).await?;
        Ok(Watch { answers, all })
    }

    /// Reads the events of a watch up to the latest write of this task, which the watch must be about.
    pub(crate) async fn events(&mut self, watch: Watch) -> Result<Answer, Status> {
        let Watch { mut answers, mut all } = watch;
        let last = self.now;
        let is_last = |event: &Event| event.kv.as_ref().is_some_and(|kv| kv.mod_revision >= last);
        while !all.canceled && !all.events.last().is_some_and(is_last) {
            let more = next(&mut answers).await?;
            all.events.extend(more.events);
            all = pb::WatchResponse { events: all.events, ..more };
        }
        // Where events are parted is up to the server.
        let mut answer = Answer::Watch(pb::WatchResponse { header: None, created: false, fragment: false, ..all });
        self.mask(&mut answer);
        Ok(answer)
    }

    fn mask(&mut self, answer: &mut Answer) {
        let is_revocation = matches!(answer, Answer::Revoke(_)) && self.lease_has_keys;
        let has_written = answer.has_written() || is_revocation;
        let before = self.now;
        let mut headers = answer.headers();
        if let Some(header) = headers.first() {
            self.now = header.revision;
            if has_written && let Some(own) = &mut self.own {
                own.push(self.now);
            }
        }
        let now = self.now;
        let latest = self.latest();
        for (position, header) in headers.iter_mut().enumerate() {
            let revision = match &self.own {
                None => header.revision,
                Some(_) if position > 0 && header.revision > 0 => 1 + now - header.revision,
                Some(_) if has_written => latest,
                // That of a read is only not to go back.
                Some(_) => i64::from(now < before),
            };
            **header = pb::ResponseHeader { revision, ..pb::ResponseHeader::default() };
        }
        if let Some(own) = &self.own {
            for kv in answer.key_values() {
                for revision in [&mut kv.create_revision, &mut kv.mod_revision] {
                    // One that no write of this task has made shows as negative.
                    *revision = own.binary_search(revision).map_or(-*revision, |position| number(position + 1));
                }
            }
        }
        self.mask_choices(answer);
    }

    fn mask_choices(&mut self, answer: &mut Answer) {
        match answer {
            Answer::Grant(it) => it.id = it.id.min(CHOSEN),
            Answer::TimeToLive(it) => {
                it.ttl = it.ttl.signum();
                it.keys.sort();
                self.lease_has_keys = !it.keys.is_empty();
            }
            Answer::Leases(it) => {
                it.leases.retain(|lease| lease.id < CHOSEN);
                it.leases.sort_by_key(|lease| lease.id);
            }
            // Older servers don't tell it.
            Answer::Hash(it) => it.hash_revision = 0,
            Answer::Watch(it) if self.own.is_some() => it.compact_revision = it.compact_revision.signum(),
            Answer::Refused(..) | Answer::Range(_) | Answer::Put(_) | Answer::DeleteRange(_) | Answer::Txn(_) => {}
            Answer::RangeStream(_) | Answer::Compact(_) | Answer::Revoke(_) | Answer::Watch(_) => {}
        }
    }
}

async fn next(answers: &mut Streaming<pb::WatchResponse>) -> Result<pb::WatchResponse, Status> {
    let late = |_| Status::deadline_exceeded("a watch has missed an event");
    let answer = timeout(EVENT_MAX, answers.message()).await.map_err(late)??;
    answer.ok_or_else(|| Status::unavailable("a watch has ended"))
}

/// Converts a position to the type of revisions.
fn number(position: usize) -> i64 {
    i64::try_from(position).unwrap_or(i64::MAX)
}
