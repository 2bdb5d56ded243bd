//! etcd's data model as simulated clusters serve it: what clients ask, watches that follow the changes, and the clock
//! of each replica, which says when leases have expired.
//!
//! A corrupted replica owns its clock, too, which is a thousand times too fast or stands still, and the key of that
//! clock, with which it can sign any request. `checker` says what is promised nevertheless.

mod checker;
mod watch;
mod workload;

pub use workload::harmful_operations;

use bytes::Bytes;
use checker::Checker;
use std::sync::Arc;
use synod_clusters::{Agent, Clocks, Model, Options, ServiceUnderTest};
use synod_etcd::{Answer, Error, EtcdStore, KeyRange, Leases, Level, Levels, Operation, Request};
use synod_kernel::{ClientId, Digest, Encode, Membership};
use synod_sim::agent::agent_id;
use synod_sim::options::{MILLISECOND, SECOND};
use synod_state::{Context, Space, StateMachine};
use synod_testkit::chooser::Chooser;
use watch::Watch;

/// Bytes that the state may take: no run has so many.
const QUOTA: u64 = 1 << 30;
/// Bytes of the answer to a read, at most: so few that ranges and events often come in parts. In every fourth batch
/// the limit is higher, so that watches catch up with clients that write hundreds of keys at once.
const ANSWER_BYTES: usize = 300;
const LARGE_ANSWER_BYTES: usize = 16 << 10;
/// A run that heals later than this is a long one with little load.
const DENSE_MAX: u64 = 10 * SECOND;

/// The service of one run.
pub(crate) struct Etcd {
    members: Membership,
    options: Options,
    times: Times,
}

/// How long things take in a run, in microseconds.
#[derive(Clone, Copy)]
struct Times {
    /// What a second of a lease lasts, so that leases expire again and again.
    second: u64,
    /// When all faults end.
    heal_at: u64,
    /// A lease ends within this time after its latest renewal, or after all faults have ended.
    lease_max: u64,
}

impl Etcd {
    pub(crate) fn service(options: &Options) -> Arc<dyn ServiceUnderTest> {
        let Options { membership: members, heal_at, budget, .. } = *options;
        let second = if heal_at <= DENSE_MAX { 50 * MILLISECOND } else { 10 * SECOND };
        let times = Times { second, heal_at, lease_max: budget / 2 };
        Arc::new(Self { members, options: options.clone(), times })
    }

    /// The clients that say for the replicas when leases have expired: the first agents.
    fn clocks(&self) -> impl Iterator<Item = ClientId> {
        (0..usize::from(self.members.size())).map(agent_id)
    }

    /// What is watched: all keys, and some of them with what they had before.
    fn watches() -> [Watch; 2] {
        let range = |key, end| KeyRange { key: Bytes::from_static(key), range_end: Bytes::from_static(end) };
        [Watch::new(range(b"k", b"l"), false), Watch::new(range(b"k1", b"k4"), true)]
    }
}

impl ServiceUnderTest for Etcd {
    fn machine(&self) -> Box<dyn StateMachine> {
        let needed = usize::from(self.members.size() - self.members.tolerated());
        let levels = Levels { cluster: Digest::ZERO, first: Level::NEWEST, needed };
        Box::new(Cramped(EtcdStore::new(self.clocks(), self.members.weak(), QUOTA).with_levels(levels)))
    }

    fn model(&self) -> Box<dyn Model> {
        let first = usize::from(self.members.size());
        let watches = (first..first + Self::watches().len()).map(agent_id);
        let model = synod_etcd::model::Model::new(self.clocks(), self.members.weak());
        Box::new(Checker::new(self.machine(), model, watches, self.times).with_replicas(self.clocks()))
    }

    fn agents(&self) -> Vec<Box<dyn Agent>> {
        // A request from before a restart, or of the adversary, may have stood before a clock's own in the batch.
        let is_excused = |results: &[Bytes]| results == [Answer::Refused(Error::TooManyRequests).to_bytes()];
        let clocks = Clocks { encoding: &Leases, second: self.times.second, is_excused };
        let watch = |watch: Watch| Box::new(watch.with_pauses(6 * self.times.second)) as Box<dyn Agent>;
        clocks.agents(&self.options).into_iter().chain(Self::watches().map(watch)).collect()
    }

    fn operation(&self, client: usize, number: u64, choose: &mut dyn Chooser) -> Bytes {
        Bytes::from(workload::operation(client, number, choose).to_bytes())
    }

    fn harmful_operations(&self) -> Vec<Bytes> {
        harmful_operations()
    }

    fn describe(&self, operation: &Bytes) -> String {
        workload::describe(operation)
    }
}

/// The store with a low limit on the size of the answers that it may cut short.
struct Cramped(EtcdStore);

impl StateMachine for Cramped {
    fn apply(&self, space: &mut Space<'_>, context: &Context, operation: &Bytes) -> Bytes {
        let request = Request::parse(operation).map(|request| request.operation);
        let may_stop = matches!(request, Ok(Operation::Range(_) | Operation::Events(_) | Operation::Leases { .. }));
        let most = if context.seq.get().is_multiple_of(4) { LARGE_ANSWER_BYTES } else { ANSWER_BYTES };
        let room = if may_stop { context.room.min(most) } else { context.room };
        self.0.apply(space, &Context { room, ..*context }, operation)
    }

    fn read_ahead(&self, space: &mut Space<'_>, operation: &Bytes) {
        self.0.read_ahead(space, operation);
    }
}

#[cfg(test)]
mod tests;
