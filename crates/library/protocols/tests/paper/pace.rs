//! A primary is judged by how soon it has forwarded requests executed. [PRIME-11]

use crate::support::{Cluster, hint};
use std::time::Duration;
use synod_kernel::allowance::Rationed;
use synod_kernel::{Message, Process, View};
use synod_protocols::pbft::{Hint, Inquiry, Suspect};

/// The milliseconds of a status interval.
const INTERVAL: u64 = 250;

/// A cluster with one client, which sends each request to all backups.
struct Load {
    cluster: Cluster,
    request: u64,
    /// The milliseconds that a round trip takes.
    round_trip: u64,
    /// The milliseconds since the last status interval has ended.
    passed: u64,
}

impl Load {
    fn new(round_trip: u64) -> Self {
        Self::on(Cluster::new(4, 1), round_trip)
    }

    fn on(mut cluster: Cluster, round_trip: u64) -> Self {
        cluster.lose_forwards(true);
        cluster.elapse(1);
        Self { cluster, request: 0, round_trip, passed: 0 }
    }

    fn view(&self) -> u64 {
        self.cluster.status(3).view.get()
    }

    fn wait(&mut self, milliseconds: u64) {
        self.cluster.elapse(milliseconds);
        self.passed += milliseconds;
        self.cluster.tick(usize::try_from(self.passed / INTERVAL).unwrap());
        self.passed %= INTERVAL;
    }

    /// The primary takes so many milliseconds for a request, of which the backups' pings take a round trip.
    fn serve(&mut self, took: u64) {
        let primary = u16::try_from(self.view() % 4).unwrap();
        self.request += 1;
        (0..4).filter(|at| *at != primary).for_each(|at| self.cluster.submit(at, self.request));
        self.cluster.elapse(self.round_trip);
        self.cluster.deliver_all();
        self.passed += self.round_trip;
        self.wait(took - self.round_trip);
        self.cluster.submit(primary, self.request);
        self.cluster.deliver_all();
    }

    /// After how many milliseconds the view ends, if within so many seconds, while requests take these times in turn.
    fn tenure(&mut self, seconds: u64, times: &[u64]) -> Option<u128> {
        let (view, began) = (self.view(), self.cluster.time.now);
        for took in times.iter().cycle() {
            self.serve(*took);
            let passed = self.cluster.time.now - began;
            if self.view() != view || passed.as_secs() >= seconds {
                return (self.view() != view).then_some(passed.as_millis());
            }
        }
        None
    }

    /// Replica 0 tells one replica that it has lost its log and needs the next view, and suspects the primary.
    fn ask_for_view(&mut self) -> u64 {
        let view = View::new(self.view());
        let ask = Message::Hint(Hint::Inquiry(Inquiry::Ask { nonce: 0, view, wanted: view.next() }));
        self.cluster.deliver_now(0, 1 + u16::try_from(view.get() % 3).unwrap(), &ask);
        let suspicion = Message::Hint(Hint::Suspect(self.cluster.sign(0, Suspect { view })));
        (1..4).for_each(|at| self.cluster.deliver_now(0, at, &suspicion));
        self.cluster.deliver_all();
        self.view()
    }
}

#[test]
fn the_first_primary_is_replaced_within_seconds_if_it_is_much_slower_than_the_network() {
    for took in [150, 400, 900] {
        let tenure = Load::new(10).tenure(20, &[took]);
        assert!(tenure.is_some_and(|tenure| (5000..=12_000).contains(&tenure)), "{tenure:?} at {took} ms");
    }
}

#[test]
fn a_primary_keeps_its_view_if_round_trips_and_syncs_explain_its_pace() {
    assert_eq!(Load::new(10).tenure(30, &[38]), None);
    assert_eq!(Load::new(100).tenure(30, &[350]), None);
    let mut slow_disks = Load::new(10);
    slow_disks.cluster.time.sync = Duration::from_millis(45);
    assert_eq!(slow_disks.tenure(30, &[260]), None);
}

#[test]
fn a_primary_may_be_late_for_an_eighth_of_the_time_and_no_more() {
    let with_a_pause = |prompt: usize| Load::new(10).tenure(60, &[vec![30; prompt], vec![900]].concat());
    assert_eq!(with_a_pause(220), None);
    assert!(with_a_pause(80).is_some());
}

#[test]
fn a_load_that_falls_ends_or_begins_again_is_no_reason_to_blame_a_primary() {
    let mut load = Load::new(10);
    for pause in [0, 100, 3000, 0, 300] {
        for _ in 0..40 {
            load.serve(30);
            load.wait(pause);
        }
    }
    assert_eq!(load.view(), 0);
}

#[test]
fn a_few_requests_are_enough_to_judge_a_primary() {
    let mut load = Load::new(10);
    for _ in 0..8 {
        load.serve(if load.view() == 0 { 200 } else { 30 });
        load.wait(2000);
    }
    assert_eq!(load.view(), 1);
}

#[test]
fn a_primary_gains_nothing_by_leaving_pings_unanswered() {
    let mut load = Load::new(10);
    load.cluster.lose(|from, _, message| from == 0 && matches!(hint(message), Some(Hint::Pong { .. })));
    assert!(load.tenure(15, &[150]).is_some());
}

#[test]
fn among_replicas_that_answer_no_pings_only_the_timeouts_count() {
    let mut load = Load::new(10);
    load.cluster.lose(|_, _, message| matches!(hint(message), Some(Hint::Ping(_))));
    assert_eq!(load.tenure(30, &[400]), None);
}

#[test]
fn a_cluster_that_is_slow_everywhere_tries_its_primaries_in_turn() {
    let mut load = Load::new(50);
    for view in 0..8 {
        let tenure = load.tenure(60, &[600]);
        assert!(tenure.is_some_and(|tenure| (5000..=15_000).contains(&tenure)), "{tenure:?} in view {view}");
    }
    assert_eq!(load.tenure(60, &[150]), None, "a prompt primary stays");
}

#[test]
fn a_primary_that_is_found_slow_again_and_again_does_not_raise_the_allowance() {
    let mut load = Load::new(10);
    for turn in 0..2 {
        assert!(load.tenure(30, &[80]).is_some(), "turn {turn}");
        for _ in 0..3 {
            let view = load.view();
            load.wait(600 * INTERVAL);
            assert_eq!(load.ask_for_view(), view + 1);
        }
    }
}

#[test]
fn a_view_is_not_left_on_request_before_the_limit_could_end_it() {
    let mut load = Load::new(10);
    assert_eq!(load.ask_for_view(), 1, "a primary may always resign");
    load.wait(19 * INTERVAL);
    assert_eq!(load.ask_for_view(), 1);
    load.wait(INTERVAL);
    assert_eq!(load.ask_for_view(), 2);
}

#[test]
fn a_primary_that_was_replaced_cannot_ask_its_way_back_for_two_and_a_half_minutes() {
    let mut load = Load::new(10);
    assert_eq!(load.ask_for_view(), 1);
    for view in [2, 3, 3] {
        load.wait(20 * INTERVAL);
        assert_eq!(load.ask_for_view(), view);
    }
    load.wait(559 * INTERVAL);
    assert_eq!(load.ask_for_view(), 3);
    load.wait(INTERVAL);
    assert_eq!(load.ask_for_view(), 4);
}

#[test]
fn a_replica_tells_how_long_the_next_view_on_request_has_to_wait() {
    let mut load = Load::new(10);
    for _ in 0..3 {
        load.ask_for_view();
        load.wait(20 * INTERVAL);
    }
    let mut used_up = load.cluster.node(2).core.used_up();
    used_up.retain(|it| it.what == Rationed::Views);
    let waits: Vec<u32> = used_up.iter().map(|it| it.wait_seconds).collect();
    assert_eq!(waits, [140; 3], "two views were granted, the first of them ten seconds ago");
    load.wait(140_000);
    assert_eq!(load.cluster.node(2).core.used_up(), []);
}

/// A faulty replica can use up the allowance of its client at the primary, and must not get the primary blamed for it.
#[test]
fn a_primary_is_not_called_slow_for_the_requests_of_a_replica() {
    assert_eq!(Load::on(Cluster::with_replica_client(), 10).tenure(20, &[400]), None);
}

#[test]
fn a_stop_counts_even_if_it_is_the_first_wait_that_the_backups_see() {
    let mut load = Load::new(10);
    load.serve(2000);
    load.wait(10_000);
    assert_eq!(load.view(), 1);
}
