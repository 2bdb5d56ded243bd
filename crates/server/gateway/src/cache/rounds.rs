//! The rounds of one partition, one after the other.
//!
//! A round either brings the table to a state that the store had during the round, or it drops the table.

use super::Source;
use super::balance::Balance;
use super::partitions::{Partitions, Place, Verdict, WAITING_MAX};
use super::table::Table;
use crate::gateway::reading;
use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::future::join;
use futures_util::stream::FuturesUnordered;
use prometheus_client::metrics::counter::Counter;
use std::collections::{HashMap, HashSet};
use std::sync::{Arc, Weak};
use std::time::Duration;
use synod_etcd::{
    Answer, Error, EventsRequest, EventsResponse, KeyRange, KeyValue, MAX_COUNTED, MAX_VISITED, Operation, Position,
    RangeRequest, RangeResponse, Ranges, Request, Revision,
};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout, timeout_at};

/// A partition that has no round for so long ends, lest values linger that were deleted or erased since.
const IDLE_MAX: Duration = Duration::from_secs(60);
/// How long a round may take. Its reads then go to the replicas.
const ROUND_MAX: Duration = Duration::from_secs(1);
/// A round that takes longer keeps the reads of the next one waiting for longer than the replicas would.
const SLOW_ROUND: Duration = Duration::from_millis(100);
/// A round waits for further reads for as long as the last one has taken, but at least and at most for so long.
const LINGER: (Duration, Duration) = (Duration::from_millis(1), Duration::from_millis(5));
/// Ranges of several keys that one round adds, at most. Each may have some megabytes.
const NEW_RANGES_MAX: usize = 4;
/// A round adds no further ranges once it has added so many bytes. The bound on the whole cache holds between rounds.
const NEW_BYTES_MAX: usize = 16 << 20;
/// The answers in which the keys of one range are read if their values are not needed, at most.
const PIECES_MAX: usize = MAX_COUNTED / MAX_VISITED + 1;

/// A read that waits for a round. If it is dropped, its caller asks the replicas.
pub(super) struct Ask {
    pub(super) read: RangeRequest,
    /// It gets `None` if the range is too large.
    pub(super) answer: oneshot::Sender<Option<RangeResponse>>,
}

pub(super) struct Rounds {
    place: Place,
    source: Arc<dyn Source>,
    /// The keys, and the era of the source in which they were read.
    table: Option<(Table, u64)>,
    balance: Balance,
    hits: Counter,
}

/// Why a round has answered nobody.
enum Setback {
    /// The caller may not read all of the hull.
    Denied,
    /// The changes are compacted or too many, the store may be another one, or it has not answered.
    Other,
}

/// How long the next round waits for further reads.
///
/// A round costs the replicas far more than a read in it, and a caller that has just got its answer often asks again.
struct Linger {
    wanted: usize,
    until: Instant,
}

impl Linger {
    /// A round of this length has served so many reads, while others wait. A lone caller then waits for nobody.
    fn after(served: usize, waiting: usize, length: Duration) -> Self {
        let wanted = (waiting + served * 3 / 4).min(WAITING_MAX);
        Self { wanted, until: Instant::now() + length.clamp(LINGER.0, LINGER.1) }
    }

    /// The reads of the next round. There are none if the partition is idle or evicted.
    async fn gather(&self, asked: &mut mpsc::Receiver<Ask>) -> Vec<Ask> {
        let mut asks = Vec::new();
        let mut received = timeout(IDLE_MAX, asked.recv_many(&mut asks, WAITING_MAX)).await;
        while matches!(received, Ok(1..)) && asks.len() < self.wanted && Instant::now() < self.until {
            let room = WAITING_MAX - asks.len();
            received = timeout_at(self.until, asked.recv_many(&mut asks, room)).await;
        }
        asks
    }
}

impl Rounds {
    pub(super) fn new(place: Place, source: Arc<dyn Source>, hits: Counter) -> Self {
        Self { place, source, table: None, balance: Balance::default(), hits }
    }

    /// Makes rounds until the partition is idle or evicted, or the cache is gone.
    pub(super) async fn run(mut self, mut asked: mpsc::Receiver<Ask>, partitions: Weak<Partitions>) {
        let mut linger = Linger { wanted: 0, until: Instant::now() };
        loop {
            // The reads are taken before anything is asked. One that comes later must not share this round, whose
            // answer could be older than a write that has ended before that read began.
            let asks = linger.gather(&mut asked).await;
            let Some(partitions) = partitions.upgrade() else { return };
            if asks.is_empty() {
                return partitions.end(&self.place);
            }
            let served = asks.len();
            let begun = Instant::now();
            self.serve(asks, &partitions).await;
            linger = Linger::after(served, asked.len(), begun.elapsed());
            if self.report(&partitions) == Verdict::Evicted {
                return;
            }
        }
    }

    /// Makes one round, and answers the reads that it can answer.
    async fn serve(&mut self, mut asks: Vec<Ask>, partitions: &Arc<Partitions>) {
        let begun = Instant::now();
        let era = self.source.era();
        // The table is put back only after a good round, so no failure can leave it half changed.
        let table = self.table.take().filter(|(_, of_era)| *of_era == era).map(|(table, _)| table);
        let missing = missing_ranges(table.as_ref(), &mut asks);
        let known = table.as_ref().and_then(Table::hull);
        let wanted = hull_of(known.iter().chain(&missing));

        let outcome = timeout(ROUND_MAX, self.round(table, &wanted, &missing)).await;
        match outcome.unwrap_or(Err(Setback::Other)) {
            // The answers of a store that was put back may belong to another history with the same revisions.
            Ok((table, left_out)) if self.source.era() == era => {
                asks.retain(|ask| !left_out.contains(&ask.read.range));
                self.answer(&table, asks, &missing);
                self.table = Some((table, era));
            }
            Err(Setback::Denied) => {
                let last_first_key = known.iter().chain(&missing).map(|range| &range.key).max();
                if let Some(first_key) = last_first_key.and_then(|last| dividing_key(&wanted.key, last)) {
                    partitions.divide(self.place.subject.clone(), first_key);
                }
            }
            Ok(_) | Err(Setback::Other) => {}
        }
        if self.table.is_none() || begun.elapsed() > SLOW_ROUND {
            self.balance.note_setback();
        }
    }

    /// Adds missing ranges to the table, and brings it to a state that the store has during this call. Also returns the
    /// ranges for which this round had no room.
    async fn round<'m>(
        &mut self,
        table: Option<Table>,
        hull: &KeyRange,
        missing: &'m HashSet<KeyRange>,
    ) -> Result<(Table, HashSet<&'m KeyRange>), Setback> {
        let mut table = match table {
            Some(table) => table,
            None => Table::empty_at(self.present(hull).await?, self.place.subject.has_values),
        };
        let revision = table.revision();
        // New ranges are read at the table's revision, so that the same changes bring all ranges up to date.
        let (changes, filled) = join(self.changes_since(revision, hull), self.fill(&mut table, missing)).await;
        let changes = changes?;
        let mut left_out: HashSet<&KeyRange> = missing.iter().collect();
        for (range, keys) in filled? {
            left_out.remove(range);
            match keys {
                Some(keys) => self.balance.note_fill(keys),
                None => self.balance.note_setback(),
            }
        }
        // The replicas have read these in vain, and will read them again for their callers.
        if !left_out.is_empty() {
            self.balance.note_setback();
        }
        table.advance(&changes);
        self.balance.note_round(changes.revision.get() - revision.get(), &changes.events);
        Ok((table, left_out))
    }

    /// Adds ranges to the table while this round has room. Returns those that it has read, each with the number of its
    /// keys, or with none if they are too many.
    async fn fill<'m>(
        &self,
        table: &mut Table,
        missing: &'m HashSet<KeyRange>,
    ) -> Result<Vec<(&'m KeyRange, Option<usize>)>, Setback> {
        let revision = table.revision();
        let bytes_max = table.bytes() + NEW_BYTES_MAX;
        let read = |range| async move { (range, self.keys_at(revision, range).await) };
        let mut answers: FuturesUnordered<_> = missing.iter().map(read).collect();
        let mut filled = Vec::new();
        while table.bytes() < bytes_max
            && let Some((range, kvs)) = answers.next().await
        {
            let kvs = kvs?;
            if let Some(kvs) = &kvs {
                table.fill(range, kvs);
            }
            filled.push((range, kvs.as_ref().map(Vec::len)));
        }
        Ok(filled)
    }

    /// The current revision.
    async fn present(&self, hull: &KeyRange) -> Result<Revision, Setback> {
        match self.ask(reading([hull.clone()])).await? {
            Answer::Txn(response) => Ok(response.revision),
            _ => Err(Setback::Other),
        }
    }

    /// All changes of a range after a revision, up to the current one.
    async fn changes_since(&self, revision: Revision, range: &KeyRange) -> Result<EventsResponse, Setback> {
        let request = EventsRequest { range: range.clone(), from: Position::first(revision.next()), prev_kv: false };
        match self.ask(Operation::Events(request)).await? {
            // An answer that ends before the store's revision leads to a state which may be older than this round.
            Answer::Events(changes) if changes.next == Position::first(changes.revision.next()) => Ok(changes),
            _ => Err(Setback::Other),
        }
    }

    /// All keys of a range at a revision. None if they are too many.
    async fn keys_at(&self, revision: Revision, range: &KeyRange) -> Result<Option<Vec<KeyValue>>, Setback> {
        let has_values = self.place.subject.has_values;
        let mut read = RangeRequest { range: range.clone(), revision, keys_only: !has_values, ..Default::default() };
        let mut kvs = Vec::new();
        for _ in 0..if has_values { 1 } else { PIECES_MAX } {
            let Answer::Range(piece) = self.ask(Operation::Range(read.clone())).await? else {
                return Err(Setback::Other);
            };
            kvs.extend(piece.kvs);
            match piece.next {
                Some(next) => read.range.key = next,
                None => return Ok(Some(kvs)),
            }
        }
        Ok(None)
    }

    /// Asks in the caller's name. So the store checks the rights of the caller and those of the gateway's key.
    async fn ask(&self, operation: Operation) -> Result<Answer, Setback> {
        match self.source.ask(Request { caller: self.place.subject.caller.clone(), operation }).await {
            Ok(Answer::Refused(Error::PermissionDenied)) => Err(Setback::Denied),
            Ok(answer) => Ok(answer),
            Err(_) => Err(Setback::Other),
        }
    }

    fn answer(&mut self, table: &Table, asks: Vec<Ask>, filled: &HashSet<KeyRange>) {
        // Many callers often make the same list or count, which is then put together once.
        let mut of_ranges: HashMap<RangeRequest, Option<RangeResponse>> = HashMap::new();
        for Ask { read, answer } in asks {
            let is_hit = !filled.contains(&read.range);
            let response = match read.range.is_one() {
                true => table.answer(&read),
                false => of_ranges.entry(read).or_insert_with_key(|read| table.answer(read)).clone(),
            };
            if is_hit && let Some(response) = &response {
                self.hits.inc();
                self.balance.note_hit(response.count, response.kvs.iter().map(|kv| kv.value.len()).sum());
            }
            // The caller may have stopped waiting.
            let _ = answer.send(response);
        }
    }

    /// Tells the other partitions how large this one is, and whether it pauses.
    fn report(&mut self, partitions: &Partitions) -> Verdict {
        let pauses_until = self.balance.settle().map(|pause| Instant::now() + pause);
        if pauses_until.is_some() {
            // The first round after the pause would have to read all changes that were made during it.
            self.table = None;
        }
        let bytes = self.table.as_ref().map_or(0, |(table, _)| table.bytes());
        match partitions.report(&self.place, bytes, pauses_until) {
            Verdict::TooLarge => {
                // To read a key into the cache again costs no more than the read that it answers. So it is not worth
                // while to keep track of which keys are used.
                self.table = None;
                self.balance.note_setback();
                partitions.report(&self.place, 0, None)
            }
            verdict => verdict,
        }
    }
}

/// The ranges that a round has to add. Reads of further ranges are dropped, so that they need not wait for nothing.
fn missing_ranges(table: Option<&Table>, asks: &mut Vec<Ask>) -> HashSet<KeyRange> {
    let mut missing = HashSet::new();
    let mut new_ranges = 0;
    asks.retain(|Ask { read: RangeRequest { range, .. }, .. }| {
        if table.is_some_and(|table| table.covers(range)) || missing.contains(range) {
            return true;
        }
        new_ranges += usize::from(!range.is_one());
        let has_room = range.is_one() || new_ranges <= NEW_RANGES_MAX;
        if has_room {
            missing.insert(range.clone());
        }
        has_room
    });
    missing
}

fn hull_of<'r>(ranges: impl Iterator<Item = &'r KeyRange>) -> KeyRange {
    let mut all = Ranges::default();
    for range in ranges {
        all.add(range);
    }
    all.hull().expect("the first read of a round is covered or missing")
}

/// The shortest key that is greater than `first` and begins `last`. None if they are the same.
fn dividing_key(first: &[u8], last: &[u8]) -> Option<Bytes> {
    let common = first.iter().zip(last).take_while(|(one, other)| one == other).count();
    last.get(..=common).map(Bytes::copy_from_slice)
}
