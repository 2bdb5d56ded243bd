//! When a clock votes that leases have expired, in front of a store in which its vote is enough.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::{EtcdStore, Seconds};
use core::ops::Range;
use std::collections::{BTreeMap, BTreeSet};
use synod_kernel::request::MAX_RESULT_BYTES;
use synod_kernel::{ClientId, RequestId, RequestKey, Seq, SessionId};
use synod_state::clock::Step;
use synod_state::map::MerkleMap;
use synod_state::{Context, Space, StateMachine};

const CLIENT: ClientId = ClientId::new([1; 32]);

/// A clock and its store. Times are in milliseconds.
struct Bench {
    clock: Clock,
    map: MerkleMap,
    now: u64,
    /// What waits at the replica.
    waiting: BTreeSet<RequestKey>,
    /// How long a read takes, and a request with votes.
    read_takes: u64,
    vote_takes: u64,
    /// Whether they fail.
    is_down: bool,
    /// When each lease got its vote.
    voted: BTreeMap<i64, u64>,
    requests: usize,
}

fn at(milliseconds: u64) -> Duration {
    Duration::from_millis(milliseconds)
}

impl Bench {
    /// One whose clock has had its first answer, at time 0.
    fn started() -> Self {
        let (map, now, waiting, read_takes, vote_takes, is_down, voted, requests) = Default::default();
        let mut bench =
            Self { clock: Clock::new(&Leases), map, now, waiting, read_takes, vote_takes, is_down, voted, requests };
        bench.run(1);
        Self { now: 0, ..bench }
    }

    fn apply(&mut self, operation: &Operation) -> Answer {
        let context = Context { client: CLIENT, seq: Seq::new(1), index: 0, room: MAX_RESULT_BYTES };
        let (store, operation) = (EtcdStore::new([CLIENT], 1, 1 << 30), Bytes::from(operation.to_bytes()));
        Answer::parse(&store.apply(&mut Space::new(&mut self.map), &context, &operation)).unwrap()
    }

    fn grant(&mut self, ids: Range<i64>, ttl: i64) {
        for id in ids {
            self.apply(&Operation::LeaseGrant { id: LeaseId::new(id), ttl: Seconds::new(ttl) });
        }
        self.clock.hear_of_news();
    }

    fn renew(&mut self, id: i64) {
        self.apply(&Operation::LeaseRenew { ids: vec![LeaseId::new(id)] });
        self.clock.hear_of_news();
    }

    fn wait_for(&mut self, ids: Range<u64>) {
        let key = |id| RequestKey { client: CLIENT, session: SessionId::new(1), id: RequestId::new(id) };
        self.waiting = ids.map(key).collect();
    }

    fn step(&mut self, until: u64) {
        let (operations, takes) = match self.clock.next(&self.waiting, at(self.now)) {
            Step::Read(operation) => (vec![operation], self.read_takes),
            Step::Vote(votes) => (votes, self.vote_takes),
            Step::Wait(time) => {
                assert!(time > at(self.now), "it does not spin");
                self.now = until.min(time.as_millis().try_into().unwrap());
                return;
            }
        };
        self.now += takes;
        let operations = operations.iter().filter(|_| !self.is_down);
        let operations: Vec<Operation> = operations.map(|it| crate::Request::parse(it).unwrap().operation).collect();
        self.requests += usize::from(matches!(operations.first(), Some(Operation::LeaseExpired { .. })));
        for operation in &operations {
            if let Operation::LeaseExpired { id, .. } = operation {
                assert_eq!(self.voted.insert(id.get(), self.now), None, "one vote for each lease");
            }
        }
        let answers: Vec<Bytes> = operations.iter().map(|operation| self.apply(operation).to_bytes().into()).collect();
        assert_eq!(self.clock.hear(&answers, at(self.now)).is_none(), self.is_down);
    }

    fn run(&mut self, until: u64) {
        while self.now < until {
            self.step(until);
        }
    }

    fn time_left(&self, id: i64, renewal: i64) -> Option<Duration> {
        Leases::time_left(&self.clock, LeaseId::new(id), Renewal::new(renewal), at(self.now))
    }
}

#[test]
fn a_lease_gets_its_vote_a_second_after_its_time_since_the_latest_renewal() {
    let mut bench = Bench::started();
    bench.grant(1..3, 5);
    bench.run(3500);
    bench.renew(2);
    bench.run(60_000);
    assert_eq!(bench.voted, [(1, 6100), (2, 9500)].into());
}

#[test]
fn a_renewal_without_news_is_found_before_the_vote() {
    let mut bench = Bench::started();
    bench.grant(1..2, 5);
    bench.run(6099);
    bench.apply(&Operation::LeaseRenew { ids: vec![LeaseId::new(1)] });
    bench.run(60_000);
    assert_eq!(bench.voted, [(1, 12_100)].into());
}

#[test]
fn a_grant_is_found_although_its_news_came_before_it_was_committed() {
    let mut bench = Bench::started();
    bench.clock.hear_of_news();
    bench.run(200);
    bench.apply(&Operation::LeaseGrant { id: LeaseId::new(1), ttl: Seconds::new(5) });
    bench.run(60_000);
    assert_eq!(bench.voted, [(1, 7100)].into());
}

#[test]
fn leases_that_are_due_together_share_requests_and_one_hold() {
    let mut bench = Bench { vote_takes: 100, ..Bench::started() };
    bench.grant(1..10_001, 5);
    // Some request always waits, and each for a moment.
    for moment in 1..200 {
        bench.wait_for(moment..moment + 1);
        bench.run(50 * moment);
    }
    assert_eq!((bench.voted.len(), bench.requests), (10_000, 10));
    assert_eq!(bench.voted.values().max(), Some(&(6100 + 50 + 500 + 10 * 100)));
}

#[test]
fn a_lease_waits_neither_for_a_crowd_before_it_nor_for_one_after_it() {
    let mut bench = Bench { vote_takes: 1000, ..Bench::started() };
    bench.grant(20_000..20_001, 2);
    bench.run(200);
    bench.grant(1..10_001, 2);
    bench.run(4000);
    bench.grant(5_000_000..5_000_001, 2);
    bench.run(20_000);
    assert_eq!(bench.voted[&20_000], 4100);
    assert_eq!(bench.voted[&5_000_000], 8100, "granted while the crowd was voted on");
    assert!(bench.voted.values().max() > Some(&14_000));
}

#[test]
fn no_vote_is_sent_while_a_request_waits_that_was_there_when_the_lease_was_due() {
    let mut bench = Bench::started();
    bench.grant(1..3, 5);
    bench.wait_for(1..3);
    bench.run(7000);
    bench.wait_for(2..4);
    bench.run(8000);
    bench.wait_for(3..5);
    bench.run(8400);
    assert!(bench.voted.is_empty(), "the client of these requests may have a renewal behind them");
    bench.renew(2);
    bench.run(9000);
    assert_eq!(bench.voted, [(1, 8500)].into(), "the requests that came later do not count");
}

#[test]
fn a_lease_that_is_due_during_a_hold_has_a_look_of_its_own() {
    let mut bench = Bench::started();
    bench.grant(1..2, 5);
    bench.grant(2..3, 6);
    bench.wait_for(1..2);
    bench.run(8000);
    bench.wait_for(2..3);
    bench.run(20_000);
    assert_eq!(bench.voted, [(1, 8500)].into());
}

#[test]
fn a_request_that_is_never_executed_keeps_no_lease() {
    let mut bench = Bench::started();
    bench.grant(1..2, 5);
    bench.wait_for(1..2);
    bench.run(100_000);
    assert_eq!(bench.voted, [(1, 6100 + 60_000 + 500)].into());
}

#[test]
fn after_an_outage_of_any_kind_leases_have_five_seconds() {
    let fail = |bench: &mut Bench| {
        bench.is_down = true;
        bench.run(12_100);
    };
    let answer_late = |bench: &mut Bench| {
        bench.read_takes = 10_000;
        bench.run(12_100);
    };
    let sleep = |bench: &mut Bench| bench.now = 12_100;
    let restart = |bench: &mut Bench| (bench.clock, bench.now) = (Clock::new(&Leases), 12_100);
    for outage in [fail, answer_late, sleep, restart] {
        let mut bench = Bench::started();
        bench.grant(1..2, 2);
        bench.run(2000);
        outage(&mut bench);
        (bench.is_down, bench.read_takes) = (false, 0);
        bench.run(13_000);
        bench.grant(2..3, 2);
        bench.run(30_000);
        assert_eq!(bench.voted, [(1, 17_100), (2, 16_000)].into());
    }
}

#[test]
fn an_outage_that_ends_just_before_a_lease_is_noticed_too() {
    let mut bench = Bench::started();
    bench.grant(1..2, 10);
    bench.run(1000);
    bench.is_down = true;
    bench.run(11_000);
    bench.is_down = false;
    bench.run(30_000);
    assert_eq!(bench.voted, [(1, 16_000)].into());
}

#[test]
fn leases_end_in_a_cluster_that_is_always_slow() {
    let mut bench = Bench { read_takes: 3000, ..Bench::started() };
    bench.grant(1..2, 2);
    bench.run(30_000);
    assert_eq!(bench.voted.len(), 1);
}

#[test]
fn a_vote_that_fails_is_sent_again_and_other_answers_are_noticed() {
    let mut bench = Bench::started();
    bench.grant(1..2, 2);
    bench.run(3100);
    bench.step(3100);
    assert!(matches!(bench.clock.next(&bench.waiting, at(3100)), Step::Vote(_)));
    assert_eq!(bench.clock.hear(&[Answer::Refused(crate::Error::PermissionDenied).to_bytes().into()], at(3100)), None);
    bench.run(10_000);
    assert_eq!(bench.voted, [(1, 3200)].into());
}

#[test]
fn revoked_leases_are_forgotten_and_no_others() {
    let mut bench = Bench::started();
    bench.grant(1..2501, 30);
    for round in 1..=20 {
        let ids = round * 10_000..round * 10_000 + 500;
        bench.grant(ids.clone(), 30);
        bench.renew(round);
        bench.run(bench.now + 200);
        ids.for_each(|id| drop(bench.apply(&Operation::LeaseRevoke { id: LeaseId::new(id) })));
    }
    bench.run(60_000);
    assert_eq!(bench.voted.range(..2501).count(), 2500);
    assert_eq!(bench.voted[&2500], 31_100, "a sweep does not measure anew");
    assert!(bench.voted.len() <= 2 * 3000 + 500, "{} of 12,500 were known in the end", bench.voted.len());
}

#[test]
fn the_time_left_is_that_of_the_latest_renewal() {
    let mut bench = Bench::started();
    bench.grant(1..2, 5);
    assert_eq!(bench.time_left(1, 1), None, "it has not read yet");
    bench.run(3600);
    assert_eq!(bench.time_left(1, 1), Some(at(1500)));
    bench.renew(1);
    assert_eq!(bench.time_left(1, 2), None);
    bench.run(4600);
    assert_eq!([bench.time_left(1, 1), bench.time_left(1, 2)], [Some(at(4000)); 2]);
    bench.run(60_000);
    assert_eq!(bench.time_left(1, 2), Some(Duration::ZERO), "it has voted");
}
