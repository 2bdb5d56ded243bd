//! Batching: the primary waits a moment for clients that are about to ask again, and for nobody else.

use crate::support::{CLIENT, Cluster, id};
use bytes::Bytes;
use std::time::Duration;
use synod_kernel::descriptor::Parameters;
use synod_kernel::signature::Author;
use synod_kernel::{Address, Input, Request, RequestId, SessionId};
use synod_protocols::pbft::{Rule, Timer};

/// Processes with one key that send their requests to the primary of view 0.
struct Crowd {
    cluster: Cluster,
    asked: u64,
    /// So many of the clients ask for speculative answers.
    speculating: u64,
}

impl Crowd {
    fn new() -> Self {
        Self { cluster: Cluster::new(4, 1), asked: 0, speculating: 0 }
    }

    /// Four clients that have asked at once so often that they share their batches.
    fn gathered() -> Self {
        let mut crowd = Self::new();
        assert_eq!(crowd.round(0..4), 2, "one by itself, the rest together");
        (0..5).for_each(|_| _ = crowd.round(0..4));
        crowd
    }

    fn ask_with(&mut self, client: u64, operation: &'static [u8]) {
        self.asked += 1;
        let (session, number) = (SessionId::new(1 + client), RequestId::new(self.asked));
        let (signer, operations) = (self.cluster.signer(Author::Client(CLIENT)), vec![Bytes::from_static(operation)]);
        let domain = &self.cluster.scope.domain;
        let request = match client < self.speculating {
            true => Request::sign_speculative(id(0), session, number, operations, domain, &signer).unwrap(),
            false => Request::sign(session, number, operations, domain, &signer).unwrap(),
        };
        self.cluster.step(0, Input::Request { from: Address::Client(CLIENT), request });
    }

    /// These clients ask, and the network does its work. Returns how many batches were proposed.
    fn round(&mut self, clients: impl IntoIterator<Item = u64>) -> usize {
        let before = self.cluster.applied(0, Rule::Propose);
        clients.into_iter().for_each(|client| self.ask_with(client, b"operation"));
        self.cluster.deliver_all();
        self.cluster.applied(0, Rule::Propose) - before
    }

    fn timer(&self) -> Option<Duration> {
        self.cluster.nodes[0].timers.get(&Timer::Gather).copied()
    }

    fn time_out(&mut self) {
        self.cluster.fire(0, Timer::Gather);
        self.cluster.deliver_all();
    }

    fn unanswered(&self) -> usize {
        usize::try_from(self.asked).unwrap() - self.cluster.executed(3).len()
    }
}

#[test]
fn pbft_tocs_batching_a_batch_waits_for_those_who_ask_again_at_once() {
    let mut crowd = Crowd::gathered();
    for _ in 0..20 {
        assert_eq!(crowd.round(0..4), 1);
    }
}

#[test]
fn pbft_tocs_batching_clients_that_stay_away_cost_one_short_wait() {
    let mut crowd = Crowd::gathered();
    crowd.round([]);
    assert_eq!(crowd.timer(), Some(Duration::from_millis(8)), "it runs before anybody is held up");
    assert_eq!(crowd.round([4]), 0);
    crowd.time_out();
    assert_eq!((crowd.unanswered(), crowd.timer()), (0, None));
    assert_eq!(crowd.round([0]), 1);
}

#[test]
fn pbft_tocs_batching_waits_in_vain_become_ever_rarer() {
    let mut crowd = Crowd::gathered();
    let mut waits = 0;
    for _ in 0..300 {
        crowd.round(0..4);
        waits += usize::from(crowd.timer().is_some());
        crowd.time_out();
        assert_eq!(crowd.unanswered(), 0);
    }
    assert_eq!(waits, 7, "after 8, 16, ... 256 of some 600 batches");
}

#[test]
fn pbft_tocs_batching_nobody_waits_for_a_client_that_is_alone_or_seldom_there() {
    let mut crowd = Crowd::new();
    for _ in 0..10 {
        (0..5).for_each(|_| assert_eq!((crowd.round([0]), crowd.timer()), (1, None)));
        crowd.round([0, 1]);
        // The second may wait for the first, who is regular.
        crowd.round([0]);
        assert_eq!((crowd.unanswered(), crowd.timer()), (0, None));
    }
}

#[test]
fn pbft_tocs_batching_a_slower_client_does_not_set_the_pace_for_long() {
    let mut crowd = Crowd::new();
    (0..10).for_each(|_| _ = crowd.round(0..2));
    // In each millisecond the first asks if it has its answer. The second asks in every seventh, before a timer fires.
    let mut last = 1;
    let mut run = |milliseconds| {
        let step = |now: &u32| {
            let is_answered = crowd.cluster.executed(3).contains(&last);
            last = if is_answered { crowd.asked + 1 } else { last };
            crowd.round([is_answered.then_some(0), now.is_multiple_of(7).then_some(1)].into_iter().flatten());
            is_answered
        };
        (0..milliseconds).filter(step).count()
    };
    assert!(run(70) <= 20, "at first it is waited for");
    run(7 * 64);
    assert_eq!(run(70), 70);
}

#[test]
fn pbft_tocs_batching_what_is_worth_its_votes_does_not_wait() {
    static LARGE: [u8; 64 << 10] = [0; 64 << 10];
    let mut crowd = Crowd::gathered();
    assert_eq!(crowd.round(vec![4; 31 - crowd.unanswered()]), 0);
    assert_eq!(crowd.round([4]), 1);

    let mut crowd = Crowd::gathered();
    crowd.ask_with(4, &LARGE);
    crowd.cluster.deliver_all();
    assert_eq!(crowd.unanswered(), 0);
}

#[test]
fn the_wait_after_speculative_answers_is_longer_and_begins_when_all_clients_are_answered() {
    let mut crowd = Crowd { cluster: Cluster::speculative(Parameters::default()), ..Crowd::new() };
    (0..6).for_each(|_| _ = crowd.round(0..4));
    let missing = 4 - crowd.unanswered() as u64;
    assert_eq!((crowd.round(0..missing), crowd.unanswered()), (1, 0), "the next batch begins with the first client");
    // The timer after the primary has offered the next batch, and after the votes.
    let mut timers = |speculating| {
        crowd.speculating = speculating;
        (0..4).for_each(|client| crowd.ask_with(client, b"operation"));
        let before_votes = crowd.timer();
        crowd.cluster.deliver_all();
        [before_votes, crowd.timer()].map(|timer| timer.map(|timer| timer.as_millis()))
    };
    assert_eq!(timers(0), [None, Some(8)]);
    assert_eq!(timers(2), [None, Some(16)]);
    assert_eq!(timers(4), [Some(16), Some(16)]);
}

#[test]
fn pbft_tocs_batching_nobody_waits_for_the_client_of_a_replica() {
    let mut crowd = Crowd { cluster: Cluster::with_replica_client(), ..Crowd::new() };
    for _ in 0..20 {
        assert_eq!((crowd.round(0..4), crowd.timer(), crowd.unanswered()), (2, None, 0));
    }
}
