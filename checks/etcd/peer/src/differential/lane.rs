//! A task that asks both servers one thing after the other.

use std::collections::BTreeMap;
use std::fmt::Debug;

use crate::Problem;
use crate::answer::Answer;
use crate::api::etcdserverpb as pb;
use crate::draw::Draw;
use crate::known::{is_since_3_7, known, known_of_watch};
use crate::request::Request;
use crate::side::Side;
use crate::store::Store;

/// One in so many steps is a watch.
const WATCH: u64 = 100;
/// One in so many steps is a streamed range, if etcd has that call.
const STREAM: u64 = 10;

/// What came of the requests so far.
#[derive(Default)]
pub(crate) struct Tally {
    /// Answers that were equal, by their kind or the reason that there is none.
    pub(crate) answers: BTreeMap<String, u64>,
    /// Differences that are known, by what the manual says.
    pub(crate) known: BTreeMap<&'static str, u64>,
    /// All others.
    pub(crate) differences: Vec<String>,
}

impl Tally {
    /// Adds those of another task.
    pub(crate) fn add(&mut self, other: &Self) {
        for (name, count) in &other.answers {
            *self.answers.entry(name.clone()).or_default() += count;
        }
        for (name, count) in &other.known {
            *self.known.entry(name).or_default() += count;
        }
        self.differences.extend(other.differences.iter().cloned());
    }
}

pub(crate) struct Lane {
    draw: Draw,
    etcd: Side,
    gateway: Side,
    /// That of etcd.
    release: String,
    pub(crate) tally: Tally,
}

impl Lane {
    pub(crate) fn new(etcd: &Store, gateway: &Store, release: &str, draw: Draw) -> Self {
        let etcd = Side::new(etcd, draw.scope);
        let gateway = Side::new(gateway, draw.scope);
        Self { draw, etcd, gateway, release: release.to_owned(), tally: Tally::default() }
    }

    /// Speaks to both servers over other connections.
    pub(crate) fn reconnect(&mut self, etcd: &Store, gateway: &Store) {
        self.etcd.store = etcd.clone();
        self.gateway.store = gateway.clone();
    }

    /// Makes so many requests, unless there is a difference before: what comes after it would differ as well.
    pub(crate) async fn play(mut self, requests: u64) -> Result<Self, Problem> {
        for _ in 0..requests {
            if !self.tally.differences.is_empty() {
                break;
            }
            self.draw.latest = self.etcd.latest();
            if self.draw.is_one_in(WATCH) {
                self.watch().await?;
                continue;
            }
            let is_streamed = is_since_3_7(&self.release) && self.draw.is_one_in(STREAM);
            let request = if is_streamed { self.draw.stream() } else { self.draw.request() };
            let lease = match &request {
                Request::TimeToLive(it) => Some(it.id),
                _ => None,
            };
            self.ask(request).await?;
            // Its keys are known now.
            if let Some(id) = lease
                && self.draw.is_one_in(2)
            {
                self.ask(Request::Revoke(pb::LeaseRevokeRequest { id })).await?;
            }
        }
        Ok(self)
    }

    /// Asks both servers.
    async fn ask(&mut self, request: Request) -> Result<(), Problem> {
        let (etcd, gateway) = tokio::join!(self.etcd.ask(request.clone()), self.gateway.ask(request.clone()));
        let etcd = etcd.map_err(|status| format!("etcd has not answered {request:?}: {status}"))?;
        let gateway = gateway.map_err(|status| format!("the gateway has not answered {request:?}: {status}"))?;
        self.compare_answers(&request, known(&self.release, &request, &etcd, &gateway), &etcd, &gateway);
        Ok(())
    }

    /// Counts answers that are equal, or whose difference is known. Keeps others.
    fn compare_answers(&mut self, request: &dyn Debug, known: Option<&'static str>, etcd: &Answer, gateway: &Answer) {
        if etcd == gateway {
            *self.tally.answers.entry(etcd.name().to_owned()).or_default() += 1;
        } else if let Some(row) = known {
            *self.tally.known.entry(row).or_default() += 1;
        } else {
            self.tally.differences.push(format!("{request:?}\netcd:    {etcd:?}\ngateway: {gateway:?}"));
        }
    }

    /// Watches from some revision on, up to a write of our own.
    async fn watch(&mut self) -> Result<(), Problem> {
        let request = self.draw.watch();
        let (etcd, gateway) = tokio::try_join!(self.etcd.watch(request.clone()), self.gateway.watch(request.clone()))?;
        self.ask(self.draw.mark()).await?;
        let (etcd, gateway) = tokio::try_join!(self.etcd.events(etcd), self.gateway.events(gateway))?;
        self.compare_answers(&request, known_of_watch(&request, &etcd, &gateway), &etcd, &gateway);
        Ok(())
    }

    /// Deletes and forgets all that there is, while nobody else asks, so that both stores are equal again.
    pub(crate) async fn clear(&mut self) -> Result<(), Problem> {
        let (key, range_end) = self.draw.everything();
        self.ask(Request::DeleteRange(pb::DeleteRangeRequest { key, range_end, prev_kv: false })).await?;
        self.ask(self.draw.mark()).await?;
        self.ask(Request::Compact(pb::CompactionRequest { revision: self.etcd.latest(), physical: true })).await
    }
}
