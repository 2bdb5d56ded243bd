//! What early answers gain, and what they can lose.

use super::{Path, Paths, Route};
use crate::{Destination, Ticket};
use core::time::Duration;
use synod_kernel::Protocol;
use synod_testkit::chooser::{Chooser, Seeded};

const SIGNED: Duration = Duration::from_millis(10);
const PREPARED: Duration = Duration::from_millis(8);
const FAST: Duration = Duration::from_millis(6);
const REQUESTS: u32 = 10_000;

/// A client that sends one group of requests after the other.
struct Caller {
    paths: Paths,
    now: Duration,
    ticket: Ticket,
}

impl Caller {
    fn new(protocol: Protocol) -> Self {
        Self { paths: Paths::new(protocol, false, 0), now: Duration::ZERO, ticket: Ticket::default() }
    }

    /// Sends so many requests at once. `answer` says how long they take by the route of the first, which is returned.
    fn call(&mut self, count: usize, are_all_connected: bool, answer: impl FnOnce(Route) -> Duration) -> Route {
        let mut submit = || {
            let route = self.paths.choose(100, are_all_connected, self.now);
            self.ticket = self.ticket.next();
            self.paths.note_submitted(self.ticket, route);
            self.paths.note_sent(self.ticket, self.now);
            (self.ticket, route)
        };
        let sent: Vec<(Ticket, Route)> = (0..count).map(|_| submit()).collect();
        let took = answer(sent[0].1);
        let was_early = sent[0].1.path.patience().is_some_and(|patience| took <= patience);
        self.now += took;
        sent.iter().for_each(|(ticket, _)| self.paths.note_executed(*ticket, was_early, self.now));
        sent[0].1
    }
}

/// The time that all requests take, as a fraction of what they would with signed answers. `answer` gets the number of a
/// request and its path, and says how long it takes.
fn cost(are_all_connected: bool, mut answer: impl FnMut(u32, Path) -> Duration) -> f64 {
    let mut caller = Caller::new(Protocol::SpeculativePbft);
    for number in 0..REQUESTS {
        let signed = |path| if let Path::SignedWithin(_) = path { Path::Signed } else { path };
        caller.call(1, are_all_connected, |route| answer(number, signed(route.path)));
    }
    caller.now.div_duration_f64(SIGNED * REQUESTS)
}

/// The same if answers when prepared work, and `answer` says how long a speculative request with this patience takes.
fn cost_of_speculation(mut answer: impl FnMut(u32, Duration) -> Duration) -> f64 {
    cost(true, |number, path| match path {
        Path::Signed | Path::SignedWithin(_) => SIGNED,
        Path::Prepared(_) => PREPARED,
        Path::Speculative(patience) => answer(number, patience),
    })
}

#[test]
fn nearly_all_requests_take_a_fast_path_that_works() {
    assert!(cost_of_speculation(|_, _| FAST) < 0.61);
}

#[test]
fn a_rare_failure_does_not_end_speculation() {
    assert!(cost_of_speculation(|number, patience| if number % 100 == 0 { patience + SIGNED } else { FAST }) < 0.64);
}

#[test]
fn without_one_replica_requests_are_answered_when_prepared() {
    assert!(cost_of_speculation(|_, patience| patience + SIGNED) < 0.85);
    let down = cost(false, |_, path| match path {
        Path::Signed | Path::SignedWithin(_) => SIGNED,
        Path::Prepared(_) => PREPARED,
        Path::Speculative(_) => panic!("a replica is missing"),
    });
    assert!(down < 0.81);
}

#[test]
fn no_replica_makes_early_answers_cost_more_than_a_sixteenth() {
    let spoiled = |answer: fn(u32, Duration) -> Duration| {
        let mut caller = Caller::new(Protocol::SpeculativePbft);
        for number in 0..REQUESTS {
            caller.call(1, true, |route| match (route.path, route.destination) {
                (Path::Signed | Path::SignedWithin(_), _) | (Path::Prepared(_), Destination::All) => SIGNED,
                (Path::Prepared(patience) | Path::Speculative(patience), _) => answer(number, patience),
            });
        }
        caller.now.div_duration_f64(SIGNED * REQUESTS)
    };
    let silent = spoiled(|_, patience| patience + SIGNED);
    let just_in_time = spoiled(|_, patience| patience);
    let fickle = spoiled(|number, patience| if number % 50 < 25 { FAST } else { patience + SIGNED });
    for cost in [silent, just_in_time, fickle] {
        assert!(cost < 1.0 + 1.0 / 16.0, "{cost}");
    }
    // A primary may use what sending to it alone is allowed to take longer.
    assert!(spoiled(|_, _| SIGNED + SIGNED / 10) < 1.0 + 1.0 / 8.0);
}

#[test]
fn slow_plain_requests_at_the_start_and_after_speculation_do_not_make_it_seem_to_pay() {
    let mut waits = true;
    let cost = cost(true, |_, path| {
        let is_speculative = matches!(path, Path::Speculative(_));
        match (is_speculative, core::mem::replace(&mut waits, is_speculative)) {
            (true, _) => SIGNED * 3 / 2,
            (false, true) => SIGNED * 2,
            (false, false) => SIGNED,
        }
    });
    assert!(cost < 1.07, "{cost}");
}

#[test]
fn speculation_begins_again_when_the_replica_is_back() {
    let cost = cost_of_speculation(|number, patience| if number < REQUESTS / 2 { patience + SIGNED } else { FAST });
    assert!(cost < 0.74, "{cost}");
}

#[test]
fn a_loss_under_heavy_load_does_not_keep_a_client_from_speculating_for_long_afterwards() {
    let mut speculative = 0;
    cost(true, |number, path| {
        let is_speculative = matches!(path, Path::Speculative(_));
        speculative += u32::from(is_speculative);
        match (number < 10, is_speculative) {
            (true, true) => 300 * SIGNED,
            (true, false) => 100 * SIGNED,
            (false, true) => FAST,
            (false, false) => SIGNED,
        }
    });
    assert!(speculative > REQUESTS * 9 / 10, "{speculative}");
}

fn time_of(path: Path) -> Duration {
    match path {
        Path::Signed | Path::SignedWithin(_) => SIGNED,
        Path::Prepared(_) => PREPARED,
        Path::Speculative(_) => FAST,
    }
}

#[test]
fn one_pause_changes_the_route_of_no_later_request_however_many_it_holds_up() {
    let routes = |paused: Option<u32>, count: usize| {
        let mut caller = Caller::new(Protocol::SpeculativePbft);
        let mut call = |number| {
            let pause = if paused == Some(number) { Duration::from_millis(200) } else { Duration::ZERO };
            caller.call(count, true, |route| time_of(route.path) + pause)
        };
        let routes: Vec<Route> = (0..400).map(&mut call).collect();
        let slow = routes.iter().filter(|route| !matches!(route.path, Path::Speculative(_))).count();
        (slow, routes.iter().filter(|route| route.destination == Destination::All).count())
    };
    for (paused, count) in [(4, 1), (4, 32), (100, 1), (100, 32)] {
        let ((slow, watched), calm) = (routes(Some(paused), count), routes(None, count));
        assert!(slow == calm.0 && watched <= calm.1 + 2, "{slow} and {watched}, beside {calm:?}");
    }
}

#[test]
fn noise_on_both_paths_does_not_hide_a_gain_of_a_quarter() {
    let (mut dice, mut speculative) = (Seeded::new(1), 0);
    cost(true, |_, path| {
        speculative += u32::from(matches!(path, Path::Speculative(_)));
        time_of(path) * [2, 3, 4, 4, 5, 6, 8, 12][dice.choose("noise", 8)] / 4
    });
    assert!(speculative > REQUESTS * 3 / 4, "{speculative}");
}

#[test]
fn a_prompt_primary_gets_nearly_all_requests_alone_and_the_backups_see_one_every_few_seconds() {
    for (took, most) in [(1, 20), (30, 100), (300, 400)] {
        let (mut caller, took) = (Caller::new(Protocol::Pbft), Duration::from_millis(took));
        let watched = (0..2000).filter(|_| caller.call(1, true, |_| took).destination == Destination::All).count();
        assert!((caller.now.as_secs() / 3..=most).contains(&(watched as u64)), "{watched} at {took:?}");
    }
}

#[test]
fn a_primary_that_is_slow_where_no_backup_sees_it_costs_less_than_a_sixth() {
    let delays: [fn(u32, Duration) -> Duration; 4] = [
        |_, patience| patience + SIGNED,
        |_, patience| patience,
        |_, _| SIGNED * 9 / 8,
        |number, patience| if number % 8 == 0 { patience + SIGNED } else { SIGNED },
    ];
    for delay in delays {
        let mut caller = Caller::new(Protocol::Pbft);
        for number in 0..REQUESTS {
            caller.call(1, true, |route| match route.destination {
                Destination::All => SIGNED,
                Destination::Primary => delay(number, route.path.patience().expect("a small request has a patience")),
            });
        }
        assert!(caller.now < SIGNED * REQUESTS * 7 / 6, "{:?}", caller.now);
    }
}

#[test]
fn large_requests_and_those_for_paxos_go_to_the_primary_alone() {
    let destination = |protocol, bytes| Paths::new(protocol, false, 0).choose(bytes, true, Duration::ZERO).destination;
    assert_eq!(destination(Protocol::Pbft, 64 << 10), Destination::All);
    assert_eq!(destination(Protocol::Pbft, (64 << 10) + 1), Destination::Primary);
    assert_eq!(destination(Protocol::Paxos, 1), Destination::Primary);
}

#[test]
fn a_large_request_that_does_not_speculate_asks_for_signed_answers() {
    let mut caller = Caller::new(Protocol::SpeculativePbft);
    caller.call(1, false, |_| SIGNED);
    assert!(matches!(caller.paths.choose(100, false, caller.now).path, Path::Prepared(_)));
    assert_eq!(caller.paths.choose(1 << 20, false, caller.now).path, Path::Signed);
}
