//! Which trials of a migration count.

use super::*;
use synod_kernel::Seq;

fn counted(trials: [(u64, u8); 4], is_store: bool) -> usize {
    let trials = trials.map(|(seq, root)| Trial { seq: Seq::new(seq), root: Digest([root; 32]) });
    trials.iter().filter(|trial| doubt(**trial, &trials, is_store).is_none()).count()
}

#[test]
fn only_trials_that_agree_on_one_state_count_for_a_service_on_the_library() {
    assert_eq!(counted([(5, 1), (5, 1), (5, 2), (5, 1)], false), 3);
    assert_eq!(counted([(5, 1), (6, 2), (5, 1), (5, 1)], false), 3);
    assert_eq!(counted([(5, 1), (6, 2), (7, 3), (8, 4)], false), 1);
    assert_eq!(counted([(5, 1), (6, 2), (7, 3), (8, 4)], true), 4);
}
