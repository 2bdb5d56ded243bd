//! The bounds for the batches in memory and in the log, to the batch.

use super::*;

/// With batches of 100 bytes, H is 150 and the memory may hold 2 × (400 + 150) + 8 × 150 = 2,300 bytes.
const BOUNDS: IntervalBounds = IntervalBounds { batches: 2, window: 2, bytes: 400, reach: 100 };

#[test]
fn one_batch_too_many_is_found_in_memory_and_in_the_log() {
    let (mut held, at) = (HeldBatches::new(Some(BOUNDS), 4), ReplicaId::new(1));
    assert_eq!(held.replaced(at, &[100; 24]).map_err(|it| it.rule), Err(Rule::BoundedMemory));
    assert_eq!(held.replaced(at, &[100; 23]), Ok(()));
    assert_eq!(held.written(at, &[100; 4]), Ok(()));
    assert_eq!(held.written(at, &[100]).map_err(|it| it.rule), Err(Rule::BoundedDisk));
}
