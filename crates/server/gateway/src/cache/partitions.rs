//! Finds the partition for a read, and holds all partitions to the bound on memory.
//!
//! A round asks for the changes of one range around all its keys, and its caller has to be allowed that range. A caller
//! with rights to several prefixes therefore needs several partitions. They are found by dividing a partition whose
//! round is refused.

use super::Source;
use super::rounds::{Ask, Rounds};
use bytes::Bytes;
use prometheus_client::metrics::counter::Counter;
use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use synod_etcd::{Caller, RangeRequest, RangeResponse};
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

/// Partitions of all callers, at most. The reads of further callers go to the replicas.
pub(super) const PARTITIONS_MAX: usize = 256;
/// Reads that wait for the next round of one partition, at most. Further ones go to the replicas.
pub(super) const WAITING_MAX: usize = 1024;

/// Whose reads, and of which kind.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Subject {
    pub(super) caller: Option<Caller>,
    /// Counts and lists of keys are kept apart from the reads of values, because they need far less memory.
    pub(super) has_values: bool,
}

/// Names a partition.
pub(super) struct Place {
    pub(super) subject: Subject,
    /// It has the reads that begin at this key or later, and before the next partition of its subject.
    first_key: Bytes,
    /// Tells it from a later partition at the same place.
    number: u64,
}

pub(super) struct Partitions {
    source: Arc<dyn Source>,
    bytes_max: usize,
    hits: Counter,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    by_subject: HashMap<Subject, BTreeMap<Bytes, Partition>>,
    count: usize,
    bytes: usize,
    next_number: u64,
}

/// The way to the task that has a partition's keys. The task ends when this is dropped.
struct Partition {
    number: u64,
    asks: mpsc::Sender<Ask>,
    bytes: usize,
    pauses_until: Option<Instant>,
}

/// What becomes of a partition after a round.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Stays,
    /// The memory is used up, and no other partition has more of it.
    TooLarge,
    /// It had to make room for a smaller one.
    Evicted,
}

impl Partitions {
    pub(super) fn new(source: Arc<dyn Source>, bytes_max: usize, hits: Counter) -> Self {
        Self { source, bytes_max, hits, state: Mutex::default() }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn bytes(&self) -> usize {
        self.state().bytes
    }

    /// Has a read wait for the next round. If that gives no [answer](Ask::answer), the replicas have to be asked.
    pub(super) fn ask(
        self: &Arc<Self>,
        subject: Subject,
        read: &RangeRequest,
    ) -> Option<oneshot::Receiver<Option<RangeResponse>>> {
        let mut state = self.state();
        if state.find(&subject, &read.range.key).is_none() {
            self.begin(&mut state, subject.clone(), Bytes::new());
        }
        let partition = state.find(&subject, &read.range.key)?;
        if partition.pauses_until.is_some_and(|until| Instant::now() < until) {
            return None;
        }
        let (answer, answered) = oneshot::channel();
        partition.asks.try_send(Ask { read: read.clone(), answer }).ok()?;
        Some(answered)
    }

    /// Gives the reads that begin at this key or later a partition of their own.
    pub(super) fn divide(self: &Arc<Self>, subject: Subject, first_key: Bytes) {
        let mut state = self.state();
        let exists = state.by_subject.get(&subject).is_some_and(|all| all.contains_key(&first_key));
        if !exists {
            self.begin(&mut state, subject, first_key);
        }
    }

    /// Notes how large a partition is, and until when it takes no reads. Evicts larger ones while memory is short.
    pub(super) fn report(&self, place: &Place, bytes: usize, pauses_until: Option<Instant>) -> Verdict {
        let mut state = self.state();
        let Some(partition) = state.at(place) else { return Verdict::Evicted };
        let bytes_before = partition.bytes;
        partition.bytes = bytes;
        partition.pauses_until = pauses_until.or(partition.pauses_until);
        state.bytes = state.bytes - bytes_before + bytes;
        while state.bytes > self.bytes_max {
            match state.largest() {
                Some(largest) if largest.number != place.number => state.remove(&largest),
                Some(_) | None => return Verdict::TooLarge,
            }
        }
        Verdict::Stays
    }

    /// Forgets a partition whose task ends.
    pub(super) fn end(&self, place: &Place) {
        self.state().remove(place);
    }

    fn begin(self: &Arc<Self>, state: &mut State, subject: Subject, first_key: Bytes) {
        if state.count == PARTITIONS_MAX {
            return;
        }
        let number = state.next_number;
        state.next_number += 1;
        state.count += 1;
        let (asks, asked) = mpsc::channel(WAITING_MAX);
        let partition = Partition { number, asks, bytes: 0, pauses_until: None };
        state.by_subject.entry(subject.clone()).or_default().insert(first_key.clone(), partition);
        let rounds = Rounds::new(Place { subject, first_key, number }, self.source.clone(), self.hits.clone());
        // The reference is weak, so that the task ends with the cache.
        tokio::spawn(rounds.run(asked, Arc::downgrade(self)));
    }
}

impl State {
    /// The partition for the reads that begin at a key.
    fn find(&self, subject: &Subject, key: &Bytes) -> Option<&Partition> {
        let (_, partition) = self.by_subject.get(subject)?.range::<Bytes, _>(..=key).next_back()?;
        Some(partition)
    }

    fn at(&mut self, place: &Place) -> Option<&mut Partition> {
        let partition = self.by_subject.get_mut(&place.subject)?.get_mut(&place.first_key)?;
        (partition.number == place.number).then_some(partition)
    }

    fn largest(&self) -> Option<Place> {
        let all = self.by_subject.iter().flat_map(|(subject, all)| all.iter().map(move |entry| (subject, entry)));
        let (subject, (first_key, partition)) = all.max_by_key(|(_, (_, partition))| partition.bytes)?;
        Some(Place { subject: subject.clone(), first_key: first_key.clone(), number: partition.number })
    }

    fn remove(&mut self, place: &Place) {
        let Some(bytes) = self.at(place).map(|partition| partition.bytes) else { return };
        self.bytes -= bytes;
        self.count -= 1;
        let all = self.by_subject.get_mut(&place.subject).expect("the partition was found");
        all.remove(&place.first_key);
        if all.is_empty() {
            self.by_subject.remove(&place.subject);
        }
    }
}
