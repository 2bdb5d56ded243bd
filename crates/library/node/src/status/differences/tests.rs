//! Each checkpoint with a difference is counted once, and forgotten after enough checkpoints without one.

use super::*;

const OWN: Digest = Digest([1; 32]);
const OTHERS: Digest = Digest([2; 32]);

/// The state that a replica reports after these checkpoints (`false` means that the state differed), and the total
/// number of differences.
fn after(checkpoints: &[bool]) -> (ReplicaState, u64) {
    let (mut differences, metrics) = (Differences::default(), Metrics::default());
    for (seq, is_right) in (1..).map(Seq::new).zip(checkpoints) {
        if !is_right {
            for _ in 0..2 {
                differences.note(&Task::BeginTransfer { seq, root: OTHERS }, |_| Some(OWN), &metrics);
            }
        }
        // Once the right state is installed, the checkpoint is stable like any other.
        differences.note(&Task::Discard { before: seq }, |_| Some(OTHERS), &metrics);
    }
    let recent = u64::try_from(metrics.recent_state_differences.get()).expect("a count");
    (taking_part(recent), metrics.state_differences.get())
}

#[test]
fn one_difference_is_counted_and_two_are_a_state() {
    assert_eq!(after(&[true; 3]), (ReplicaState::Normal, 0));
    assert_eq!(after(&[true, false, true]), (ReplicaState::Normal, 1));
    assert_eq!(after(&[false; 3]), (ReplicaState::Diverging { differing: 3, checkpoints: 8 }, 3));
    assert_eq!(after(&[false; 20]), (ReplicaState::Diverging { differing: 8, checkpoints: 8 }, 20));
    let mended = [[false; 8], [true; 8]].concat();
    assert_eq!(after(&mended[..14]), (ReplicaState::Diverging { differing: 2, checkpoints: 8 }, 8));
    assert_eq!(after(&mended), (ReplicaState::Normal, 8));
}

#[test]
fn whoever_is_only_behind_does_not_differ() {
    let (mut differences, metrics) = (Differences::default(), Metrics::default());
    let task = Task::BeginTransfer { seq: Seq::new(9), root: OTHERS };
    differences.note(&task, |_| None, &metrics);
    differences.note(&task, |_| Some(OTHERS), &metrics);
    assert_eq!((metrics.state_differences.get(), metrics.recent_state_differences.get()), (0, 0));
}
