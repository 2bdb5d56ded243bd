//! What counts as a large batch.

use super::*;

#[test]
fn half_a_batch_is_large_in_number_or_in_bytes() {
    let half = MAX_BATCH_REQUESTS / 2;
    assert!(is_large(half, 0, 1_000) && is_large(1, 500, 1_000));
    assert!(!is_large(half - 1, 499, 1_000));
}
