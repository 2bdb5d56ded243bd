//! A model of programs that take one lock, or campaign in one election, through several gateways.
//!
//! The gateways and the store are the real ones. A seed decides the order in which their requests are executed and
//! answered, when programs abandon calls and call again, when a gateway freezes, and which requests time out and are
//! executed later. `SYNOD_SEEDS` or `SYNOD_SECONDS` makes the search longer, and `SYNOD_SEED` names the first seed.
//!
//! * `link` is the way from a gateway to the store, on which every request waits for the model.
//! * `world` has the programs, the steps and what is checked.
//! * `mutants` weakens the gateway's rule, to show that the model notices.

mod link;
mod mutants;
mod world;

use mutants::Mutant;
use std::env;
use std::time::{Duration, Instant};
use world::{Finding, Queue, Step, World};

/// The seeds that are searched unless the environment asks for more.
const SEEDS: u64 = 200;
/// The seeds within which each mutant has to be noticed.
const SEEDS_PER_MUTANT: u64 = 2000;

fn variable(name: &str) -> Option<u64> {
    let value = env::var(name).ok()?;
    Some(value.parse().unwrap_or_else(|_| panic!("{name}={value}: this takes a number")))
}

/// Runs a story on a clock of its own, which moves only while all gateways are idle.
fn on_paused_clock<T>(story: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap().block_on(story)
}

/// Runs one seed. Returns how often the lock was granted, or else what is wrong and the steps that have led to it.
fn search(seed: u64, mutant: Option<Mutant>) -> Result<u64, (Finding, String)> {
    let queue = if seed.is_multiple_of(2) { Queue::Lock } else { Queue::Election };
    on_paused_clock(async {
        let mut world = World::new(queue, mutant);
        world.run(seed).await.map_err(|finding| (finding, world.transcript()))
    })
}

#[test]
fn a_lock_has_one_holder_and_abandoned_calls_leave_the_queue() {
    let first = variable("SYNOD_SEED").unwrap_or(0);
    let duration = variable("SYNOD_SECONDS").map(Duration::from_secs);
    let seeds = variable("SYNOD_SEEDS").unwrap_or(if duration.is_some() { u64::MAX } else { SEEDS });
    let begun = Instant::now();
    let mut searched = 0;
    let mut grants = 0;
    while searched < seeds && duration.is_none_or(|duration| begun.elapsed() < duration) {
        let seed = first + searched;
        match search(seed, None) {
            Ok(granted) => grants += granted,
            Err((finding, transcript)) => panic!("{transcript}\n{finding:?}; SYNOD_SEED={seed} begins with this run"),
        }
        searched += 1;
    }
    println!("{searched} seeds with {grants} grants in {:?}: nothing found", begun.elapsed());
    assert!(searched < SEEDS || grants > searched, "the runs hardly ever get as far as a grant");
}

#[test]
fn the_model_notices_each_mutant() {
    for (mutant, expected) in [
        (Mutant::RetryDoesNotWrite, Finding::HolderLosesKey),
        (Mutant::IgnoresLaterCalls, Finding::HolderLosesKey),
        (Mutant::IgnoresEarlierCalls, Finding::HolderLosesKey),
        (Mutant::OverlooksPredecessor, Finding::HolderIsNotOldest),
        (Mutant::OnlyCreatorWithdraws, Finding::AbandonedKeyStays),
        (Mutant::NeverWithdraws, Finding::AbandonedKeyStays),
    ] {
        let is_noticed = |seed: &u64| search(*seed, Some(mutant)).is_err_and(|(finding, _)| finding == expected);
        let seed = (0..SEEDS_PER_MUTANT).find(is_noticed).unwrap_or_else(|| panic!("{mutant:?} survives"));
        println!("{mutant:?} is noticed at seed {seed}");
    }
}

/// Plays these steps for a lock and for an election. Returns the programs that hold it in the end, and the number of
/// keys in its queue.
fn play(steps: &[Step]) -> (Vec<usize>, usize) {
    let outcomes = [Queue::Lock, Queue::Election].map(|queue| {
        on_paused_clock(async {
            let mut world = World::new(queue, None);
            for step in steps {
                let outcome = world.play(*step).await;
                assert_eq!(outcome, Ok(()), "{queue:?}\n{}", world.transcript());
            }
            (world.holders(), world.queue().len())
        })
    });
    assert_eq!(outcomes[0], outcomes[1]);
    outcomes[0].clone()
}

const fn call(program: usize, gateway: usize) -> Step {
    Step::Call { program, gateway }
}

#[test]
fn a_holder_keeps_its_key_when_it_abandons_a_second_call() {
    let holds = [call(0, 0), Step::Drain];
    let joins_again = [call(0, 0), Step::Advance { message: 0 }, Step::Advance { message: 0 }];
    let abandons = [Step::Abandon { call: 1 }, Step::Notice { call: 1 }, Step::Drain];
    assert_eq!(play(&[&holds[..], &joins_again, &abandons].concat()), (vec![0], 1));
}

#[test]
fn a_gateway_that_thaws_leaves_the_key_that_another_gateway_has_granted() {
    let waits = [call(0, 0), Step::Drain, call(1, 1), Step::Drain];
    let retries = [Step::Freeze { gateway: 1 }, Step::Abandon { call: 1 }, call(1, 0), Step::Drain];
    let is_granted = [Step::Release { program: 0, gateway: 0 }, Step::Drain];
    let thaws = [Step::Thaw { gateway: 1 }, Step::Notice { call: 1 }, Step::Drain];
    assert_eq!(play(&[&waits[..], &retries, &is_granted, &thaws].concat()), (vec![1], 1));
}

#[test]
fn a_retry_keeps_the_place_of_the_call_that_was_abandoned() {
    let wait = [call(0, 0), Step::Drain, call(1, 1), Step::Drain, call(2, 0), Step::Drain];
    let retries = [call(1, 0), Step::Drain, Step::Abandon { call: 1 }, Step::Notice { call: 1 }, Step::Drain];
    let releases = [Step::Release { program: 0, gateway: 0 }, Step::Drain];
    assert_eq!(play(&[&wait[..], &retries, &releases].concat()), (vec![1], 2));
}

#[test]
fn a_call_that_is_abandoned_before_its_key_is_written_leaves_no_key() {
    let steps = [call(0, 0), Step::Abandon { call: 0 }, Step::Notice { call: 0 }, Step::Drain];
    assert_eq!(play(&steps), (vec![], 0));
}

#[test]
fn a_waiter_goes_on_waiting_for_the_holder_when_the_waiter_before_it_gives_up() {
    let wait = [call(0, 0), Step::Drain, call(1, 1), Step::Drain, call(2, 0), Step::Drain];
    let gives_up = [Step::Abandon { call: 1 }, Step::Notice { call: 1 }, Step::Drain];
    assert_eq!(play(&[&wait[..], &gives_up].concat()), (vec![0], 2));
}
