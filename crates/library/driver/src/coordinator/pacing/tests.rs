//! A member fetches three states without waiting, and after that only slowly.

use super::*;

const CHUNK: Work = Work::Chunk { bytes: 512 << 10, state_bytes: 100 << 20 };
const SURVEY: Work = Work::Other { bytes: QUESTION_BYTES };

/// How often a member gets this work done at once.
fn at_once(used: &mut Used, work: Work, now: Duration) -> usize {
    (0..).take_while(|_| used.charge(work, now).is_zero()).count()
}

#[test]
fn three_states_come_at_once_and_each_further_chunk_waits_for_its_bytes() {
    let mut used = Used::default();
    assert!((616..=617).contains(&at_once(&mut used, CHUNK, Duration::ZERO)));
    let first = used.charge(CHUNK, Duration::ZERO);
    assert_eq!(used.charge(CHUNK, Duration::ZERO), first, "to ask again adds no debt");
    assert_eq!(used.charge(CHUNK, first), Duration::ZERO);
    assert_eq!(used.charge(CHUNK, first).as_millis(), 1500);
    assert!(at_once(&mut used, CHUNK, Duration::from_secs(3600)) >= 615);
}

#[test]
fn surveys_without_end_do_not_hold_chunks_up() {
    let mut used = Used::default();
    assert_eq!(at_once(&mut used, SURVEY, Duration::ZERO), 8193);
    assert_eq!(used.charge(CHUNK, Duration::ZERO), Duration::ZERO);
}
