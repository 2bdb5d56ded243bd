//! The driver saves a closed state without the protocol's knowledge.

use super::*;
use synod_kernel::Digest;

#[test]
fn a_closed_state_is_saved_once_and_the_protocol_does_not_hear_of_it() {
    let (mut numbering, seq) = (Numbering::new(Seq::new(10)), Seq::new(13));
    assert_eq!(numbering.close(None), None);
    assert_eq!(numbering.close(Some(seq)), Some(Task::Checkpoint { seq }));
    assert_eq!(numbering.close(Some(seq)), None);
    assert_eq!(numbering.completion(Completion::CheckpointTaken { seq, state: Digest::ZERO }), None);
}
