//! However a peer times its questions, it gets no more than the burst, the rate and one answer.

use super::*;

const RATE: Rate = Rate { burst: 1000, per_second: 100 };

/// What a peer gets that asks for answers of this size without end, in so many steps of this length.
fn gets(allowance: &mut Allowance, answer: usize, steps: u32, step: Duration) -> usize {
    let mut got = 0;
    for _ in 0..steps {
        allowance.pass_time(step);
        while allowance.is_left(RATE) {
            allowance.charge(RATE, answer);
            got += answer;
        }
    }
    got
}

#[test]
fn neither_large_answers_nor_short_steps_nor_long_pauses_bring_more() {
    for answer in [1, 7, 999, 5000] {
        for (steps, step_ms) in [(100_000, 1), (400, 250), (20, 5000)] {
            let mut allowance = Allowance::default();
            allowance.pass_time(Duration::from_secs(3600));
            let got = gets(&mut allowance, answer, steps, Duration::from_millis(step_ms));
            assert!((10_000..=11_000 + answer).contains(&got), "{got} in answers of {answer}, every {step_ms} ms");
        }
    }
}

#[test]
fn a_peer_waits_only_for_what_exceeds_the_burst() {
    let mut allowance = Allowance::default();
    allowance.charge(RATE, 1000);
    assert_eq!((allowance.is_left(RATE), allowance.wait(RATE)), (false, Duration::ZERO));
    allowance.charge(RATE, 200);
    assert_eq!(allowance.wait(RATE), Duration::from_secs(2));
    allowance.pass_time(Duration::from_secs(12));
    assert!(allowance.is_whole());
}

#[test]
fn a_state_may_be_fetched_three_times_at_once_and_three_times_an_hour() {
    let rate = Rate::of_state(3600 << 20);
    assert_eq!(rate, Rate { burst: (8 + 3 * 3600) << 20, per_second: (256 << 10) + (3 << 20) });
}
