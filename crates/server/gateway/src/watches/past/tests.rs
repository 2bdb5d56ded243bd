//! A compaction stops new watches, and a running one only when its own events are gone.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::long::Share;
use synod_etcd::KeyRange;
use tokio::time::advance;

type Told = oneshot::Receiver<Result<(), Hindrance>>;

fn wanted() -> Wanted {
    Wanted::all(KeyRange::one("a"))
}

fn wait(state: &mut State, next: i64, reach: Reach) -> Told {
    let (outcome, told) = oneshot::channel();
    state.waiting.push(Waiting { next: Revision::new(next), wanted: wanted(), reach, is_alone: false, outcome });
    told
}

/// The read for the watch that is furthest behind finds no events before this revision.
fn find_compacted(state: &mut State, oldest: i64) {
    let plan = state.plan(Turn::FurthestBehind).unwrap();
    state.fail(&plan, NoBatch::Compacted(Revision::new(oldest)));
}

fn is_cancelled(told: &mut Told) -> bool {
    matches!(told.try_recv(), Ok(Err(Hindrance::NoBatch(NoBatch::Compacted(_)))))
}

/// A state that has just read the revisions from 3 to 7.
fn with_batch() -> State {
    let mut state = State::default();
    let _told = wait(&mut state, 3, Reach::Retained);
    let plan = state.plan(Turn::FurthestBehind).unwrap();
    state.serve(&plan, Batch::new(wanted(), Revision::new(3)..Revision::new(8), Vec::new(), Share::default()));
    state
}

fn serves(state: &State, next: i64, reach: Reach) -> bool {
    state.batch(Revision::new(next), &wanted(), reach).is_some()
}

#[test]
fn a_read_that_meets_a_compaction_cancels_only_the_watches_whose_events_it_proves_to_be_out_of_reach() {
    let mut state = State::default();
    let watches = [(3, Reach::Uncompacted), (5, Reach::Uncompacted), (3, Reach::Retained), (4, Reach::Retained)];
    let mut told = watches.map(|(next, reach)| wait(&mut state, next, reach));
    find_compacted(&mut state, 5);
    assert_eq!(told.each_mut().map(is_cancelled), [true, false, false, false]);
    // This read is for the first running watch. The store names its compaction, and may well retain revision 4.
    find_compacted(&mut state, 5);
    assert_eq!(told.each_mut().map(is_cancelled), [false, false, true, false]);
}

#[test]
fn only_a_running_watch_reads_what_is_retained_and_it_does_so_at_the_compacted_revision_too() {
    for (next, own, expected) in [
        (4, Reach::Uncompacted, Reach::Uncompacted),
        (4, Reach::Retained, Reach::Retained),
        (5, Reach::Retained, Reach::Retained),
        (6, Reach::Retained, Reach::Uncompacted),
    ] {
        let mut state = State::default();
        state.note_compaction(Revision::new(5));
        let _told = wait(&mut state, next, own);
        assert_eq!(state.plan(Turn::FurthestBehind).unwrap().reach, expected, "{next} {own:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_kept_batch_serves_no_new_watch_from_before_the_latest_known_compaction() {
    let mut state = with_batch();
    // The answers to two compactions have overtaken each other.
    state.note_compaction(Revision::new(5));
    state.note_compaction(Revision::new(4));
    assert!(!serves(&state, 4, Reach::Uncompacted));
    assert!(serves(&state, 5, Reach::Uncompacted));
    assert!(serves(&state, 4, Reach::Retained));
}

/// A compaction or an erasure through another gateway would otherwise go unnoticed.
#[tokio::test(start_paused = true)]
async fn a_kept_batch_serves_nobody_after_a_moment() {
    let state = with_batch();
    assert!(serves(&state, 3, Reach::Uncompacted));
    advance(KEPT_FOR).await;
    assert!(!serves(&state, 3, Reach::Uncompacted));
}
