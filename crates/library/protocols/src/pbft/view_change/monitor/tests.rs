//! The monitor keeps its two promises whatever it observes: it suspects at the limit, and not needlessly before it.
#![allow(clippy::unwrap_used)]

use super::*;
use alloc::collections::BTreeMap;
use synod_kernel::{ClientId, RequestId, SessionId};
use synod_testkit::chooser::{Chooser, Seeded};

const TIMEOUT: Duration = Duration::from_secs(1);
const LIMIT: Duration = Duration::from_secs(5);
const TERMS: Terms =
    Terms { view_timeout: TIMEOUT, messages: 5, round_delay: Duration::from_millis(30), replicas: 4, weak_quorum: 2 };
const WINDOW: u64 = 8;

fn key(number: u64) -> RequestKey {
    RequestKey { client: ClientId::new([7; 32]), session: SessionId::new(1), id: RequestId::new(number) }
}

fn replica(number: u64) -> ReplicaId {
    ReplicaId::new(u16::try_from(number).unwrap())
}

/// A monitor in the view of replica 0, which has inherited nothing.
fn watching() -> PrimaryMonitor {
    let mut monitor = PrimaryMonitor::new(TERMS);
    monitor.observe(Observation::Moved(Position { high: Seq::new(WINDOW), ..Position::default() }));
    enter(&mut monitor, 0, Seq::default());
    monitor
}

fn enter(monitor: &mut PrimaryMonitor, primary: u64, inherited: Seq) {
    monitor.observe(Observation::TurnBegan(replica(primary)));
    monitor.observe(Observation::ViewEntered { inherited });
}

/// Makes up observations, and keeps its own account of what waits in the present view.
struct Fuzzer {
    choose: Seeded,
    monitor: PrimaryMonitor,
    position: Position,
    inherited: Seq,
    /// The time in this view, apart from the time spent on inherited batches.
    age: Duration,
    /// Since when each request waits, and each batch.
    requests: BTreeMap<RequestKey, Duration>,
    batches: BTreeMap<Seq, Duration>,
}

impl Fuzzer {
    fn new(seed: u64) -> Self {
        let monitor = watching();
        Self {
            choose: Seeded::new(seed),
            position: monitor.position,
            monitor,
            inherited: Seq::default(),
            age: Duration::ZERO,
            requests: BTreeMap::new(),
            batches: BTreeMap::new(),
        }
    }

    fn below(&mut self, bound: usize) -> u64 {
        self.choose.choose("number", bound) as u64
    }

    /// Anything from a microsecond to a minute.
    fn any_time(&mut self) -> Duration {
        Duration::from_micros(1 << self.below(27))
    }

    fn step(&mut self) {
        let request = key(self.below(6));
        let observation = match self.below(100) {
            0 => return self.change_view(),
            1..30 => return self.pass_time(),
            30..55 => self.move_on(),
            55..65 => {
                self.requests.entry(request).or_insert(self.age);
                Observation::RequestArrived(request)
            }
            65..72 => {
                self.requests.remove(&request);
                Observation::RequestEnded(request)
            }
            72..74 => Observation::TimerStarted(request),
            74..76 => Observation::RequestTimedOut(request, self.any_time()),
            76..78 => Observation::RequestPostponed(request),
            78..84 => Observation::Worked(self.any_time()),
            84..90 => Observation::PeerIsAhead,
            90..94 => Observation::Phase(Some(self.any_time())),
            94 => Observation::Phase(None),
            95 => Observation::ViewWanted(replica(3)),
            96 => Observation::ViewEntered { inherited: Seq::new(u64::MAX) },
            _ => Observation::Interval,
        };
        self.monitor.observe(observation);
    }

    fn pass_time(&mut self) {
        let elapsed = Duration::from_millis(self.below(500));
        let Position { executed, ordered, high, .. } = self.position;
        let executes_inherited = executed < ordered && executed < self.inherited;
        let is_full_of_inherited = ordered == high && high <= self.inherited;
        if !executes_inherited && !is_full_of_inherited {
            self.age += elapsed;
        }
        self.monitor.pass_time(elapsed);
    }

    fn move_on(&mut self) -> Observation {
        let mut position = self.position;
        match self.below(6) {
            5 => {
                position.awaited =
                    position.ordered.max(position.awaited.minus(self.below(3).min(position.awaited.get())))
            }
            0 => position.awaited = position.high.min(position.awaited.plus(self.below(4))),
            1 => position.ordered = position.awaited.min(position.ordered.next()),
            2 => position.executed = position.ordered,
            3 => position.high = position.executed.plus(WINDOW),
            _ => position.is_executing = !position.is_executing,
        }
        self.position = position;
        for seq in 1..=position.awaited.get() {
            self.batches.entry(Seq::new(seq)).or_insert(self.age);
        }
        self.batches.retain(|seq, _| position.ordered < *seq && *seq <= position.awaited);
        Observation::Moved(position)
    }

    fn change_view(&mut self) {
        let was_suspected = self.below(2) == 0;
        self.monitor.observe(Observation::ViewLeft { was_suspected });
        self.inherited = self.position.awaited;
        // The same primary again and again, so that the limit has no reason to double.
        enter(&mut self.monitor, 0, self.inherited);
        self.age = Duration::ZERO;
        self.requests.clear();
        self.batches.clear();
    }

    fn longest_wait(&self) -> Duration {
        let earliest = self.requests.values().chain(self.batches.values()).min();
        earliest.map_or(Duration::ZERO, |since| self.age - *since)
    }
}

/// Calls `check` with the verdict after each of many arbitrary observations. Returns how often `check` has returned
/// true, which shows that the interesting case has come up.
fn fuzz(check: impl Fn(&Fuzzer, Option<Reason>) -> bool) -> usize {
    let mut cases = 0;
    for seed in 0..300 {
        let mut fuzzer = Fuzzer::new(seed);
        for _ in 0..1000 {
            fuzzer.step();
            // The view timeout may have doubled any number of times.
            let view_timeout = TIMEOUT * (1 << fuzzer.below(11));
            cases += usize::from(check(&fuzzer, fuzzer.monitor.verdict(view_timeout)));
        }
    }
    cases
}

#[test]
fn the_primary_is_suspected_whenever_anything_has_waited_for_the_limit_whatever_was_observed() {
    let cases = fuzz(|fuzzer, verdict| {
        let is_overdue = fuzzer.longest_wait() >= LIMIT;
        assert_eq!(matches!(verdict, Some(Reason::Overdue(_, LIMIT))), is_overdue, "{verdict:?}");
        is_overdue
    });
    assert!(cases > 10_000, "{cases}");
}

#[test]
fn only_a_standstill_ends_a_view_before_the_limit_could() {
    let cases = fuzz(|fuzzer, verdict| {
        let is_young = fuzzer.age < LIMIT;
        assert!(!is_young || matches!(verdict, None | Some(Reason::Standstill(_))), "{verdict:?}");
        is_young
    });
    assert!(cases > 10_000, "{cases}");
}

/// The primary lets a request wait for the whole limit, and orders nothing.
fn fail(monitor: &mut PrimaryMonitor, primary: u64) {
    enter(monitor, primary, Seq::default());
    monitor.observe(Observation::RequestArrived(key(1)));
    monitor.pass_time(monitor.limit());
    monitor.observe(Observation::ViewLeft { was_suspected: true });
}

fn order(monitor: &mut PrimaryMonitor, seq: u64) {
    let seq = Seq::new(seq);
    monitor.observe(Observation::Moved(Position {
        awaited: seq,
        ordered: seq,
        executed: seq,
        is_executing: false,
        ..monitor.position
    }));
}

#[test]
fn the_limit_doubles_only_when_more_primaries_than_can_be_faulty_have_ordered_nothing() {
    let mut monitor = watching();
    for _ in 0..5 {
        fail(&mut monitor, 0);
    }
    assert_eq!(monitor.limit(), LIMIT);
    fail(&mut monitor, 1);
    assert_eq!(monitor.limit(), 2 * LIMIT);
    order(&mut monitor, 1);
    assert_eq!(monitor.limit(), LIMIT);
}

#[test]
fn an_overloaded_primary_does_not_help_to_double_the_limit() {
    let mut monitor = watching();
    monitor.observe(Observation::RequestArrived(key(1)));
    order(&mut monitor, 1);
    monitor.pass_time(LIMIT);
    fail(&mut monitor, 1);
    assert_eq!(monitor.limit(), LIMIT);
}

/// For a minute, each request takes 200 ms, in which the service reports `batches` that each take `work_ms`. Returns
/// whether the primary was found slow.
fn is_found_slow(batches: u64, work_ms: u64) -> bool {
    let mut monitor = watching();
    monitor.observe(Observation::Phase(Some(Duration::from_millis(2))));
    (0..300).any(|number| {
        monitor.observe(Observation::RequestArrived(key(number)));
        monitor.pass_time(Duration::from_millis(200));
        for _ in 0..batches {
            monitor.observe(Observation::Worked(Duration::from_millis(work_ms)));
        }
        monitor.observe(Observation::RequestEnded(key(number)));
        monitor.verdict(TIMEOUT) == Some(Reason::Slow)
    })
}

#[test]
fn the_work_of_a_few_batches_excuses_a_wait_and_that_of_many_does_not() {
    assert!(is_found_slow(0, 0));
    assert!(!is_found_slow(1, 130));
    assert!(!is_found_slow(4, 33));
    assert!(is_found_slow(20, 10));
}

#[test]
fn a_primary_that_commits_late_is_slow_and_stays_suspected_until_it_has_made_up_for_that() {
    let mut monitor = watching();
    monitor.observe(Observation::Phase(Some(Duration::from_millis(2))));
    for seq in 1..=7 {
        assert_eq!(monitor.verdict(10 * TIMEOUT), None);
        monitor.observe(Observation::Moved(Position { awaited: Seq::new(seq), ..monitor.position }));
        monitor.pass_time(Duration::from_millis(850));
        order(&mut monitor, seq);
    }
    monitor.pass_time(Duration::from_secs(39));
    assert_eq!(monitor.verdict(TIMEOUT), Some(Reason::Slow));
    monitor.pass_time(Duration::from_secs(1));
    assert_eq!(monitor.verdict(TIMEOUT), None);
}

#[test]
fn the_end_of_inherited_work_is_no_standstill() {
    let mut monitor = watching();
    let inherited = Seq::new(1);
    enter(&mut monitor, 1, inherited);
    monitor.observe(Observation::Moved(Position {
        awaited: inherited,
        ordered: inherited,
        is_executing: true,
        ..monitor.position
    }));
    monitor.observe(Observation::RequestArrived(key(1)));
    monitor.observe(Observation::TimerStarted(key(1)));
    monitor.pass_time(Duration::from_secs(60));
    order(&mut monitor, 1);
    monitor.observe(Observation::RequestTimedOut(key(1), TIMEOUT));
    assert_eq!(monitor.verdict(TIMEOUT), None);

    assert_eq!(monitor.timer_for(key(1), TIMEOUT), TIMEOUT);
    monitor.observe(Observation::TimerStarted(key(1)));
    monitor.observe(Observation::RequestTimedOut(key(1), TIMEOUT));
    assert_eq!(monitor.verdict(TIMEOUT), Some(Reason::Standstill(Awaited::Request(key(1)))));
}

#[test]
fn the_clock_runs_once_the_inherited_batches_are_executed_however_busy_the_replica_is() {
    let mut monitor = watching();
    enter(&mut monitor, 1, Seq::new(2));
    monitor.observe(Observation::RequestArrived(key(1)));
    let full = Seq::new(WINDOW);
    for (executed, is_overdue) in [(0, false), (1, false), (2, true)] {
        let executed = Seq::new(executed);
        monitor.observe(Observation::Moved(Position {
            awaited: full,
            ordered: full,
            executed,
            high: full,
            is_executing: true,
        }));
        monitor.pass_time(LIMIT);
        assert_eq!(monitor.verdict(TIMEOUT).is_some(), is_overdue);
    }
}

#[test]
fn the_time_until_a_client_repeats_a_postponed_request_does_not_make_the_primary_late() {
    let mut monitor = watching();
    monitor.observe(Observation::Phase(Some(Duration::from_millis(2))));
    for number in 0..10 {
        monitor.observe(Observation::RequestArrived(key(number)));
        monitor.observe(Observation::RequestPostponed(key(number)));
        monitor.pass_time(Duration::from_secs(3));
        monitor.observe(Observation::RequestEnded(key(number)));
        assert_eq!(monitor.verdict(TIMEOUT), None);
    }
}

#[test]
fn one_wait_that_is_late_by_a_view_timeout_ends_the_view_once_the_primary_has_had_its_turn() {
    for (late_ms, verdict) in [(999, None), (1000, Some(Reason::Slow))] {
        let mut monitor = watching();
        // The allowance is 9 ms.
        monitor.observe(Observation::Phase(Some(Duration::from_millis(2))));
        monitor.observe(Observation::RequestArrived(key(1)));
        monitor.observe(Observation::RequestArrived(key(2)));
        // The end of the older wait must not cut the longer one into two harmless pieces.
        monitor.pass_time(Duration::from_millis(500));
        monitor.observe(Observation::RequestEnded(key(1)));
        monitor.pass_time(Duration::from_millis(late_ms + 9 - 500));
        monitor.observe(Observation::RequestEnded(key(2)));
        assert_eq!(monitor.verdict(TIMEOUT), None);
        monitor.pass_time(LIMIT);
        assert_eq!(monitor.verdict(TIMEOUT), verdict);
    }
}

/// A view as old as the limit, in which request 1 arrives like this and is executed after `wait`. An older request of a
/// client that has given up is never judged.
fn after_one_wait(arrival: Observation, wait: Duration) -> Option<Reason> {
    let mut monitor = watching();
    monitor.observe(Observation::Phase(Some(Duration::from_millis(10))));
    monitor.pass_time(LIMIT);
    monitor.observe(Observation::RequestArrived(key(0)));
    monitor.observe(arrival);
    monitor.pass_time(wait);
    monitor.observe(Observation::RequestEnded(key(1)));
    monitor.verdict(TIMEOUT)
}

#[test]
fn a_stop_is_not_hidden_by_an_older_wait_and_an_untimed_request_is_never_late() {
    assert_eq!(after_one_wait(Observation::RequestArrived(key(1)), 2 * TIMEOUT), Some(Reason::Slow));
    assert_eq!(after_one_wait(Observation::UntimedRequestArrived(key(1)), 2 * TIMEOUT), None);
}

#[test]
fn an_untimed_request_counts_for_the_limit() {
    let mut monitor = watching();
    monitor.observe(Observation::UntimedRequestArrived(key(1)));
    monitor.pass_time(LIMIT);
    assert_eq!(monitor.verdict(TIMEOUT), Some(Reason::Overdue(Awaited::Request(key(1)), LIMIT)));
}
