//! Properties of the encoder and the decoder of deltas, for any input.

use crate::verdict::Verdict;
use synod_etcd::delta::{decode, encode};

/// The value against which every delta of the corpus is made.
pub(crate) const SUCCESSOR: &[u8] = b"kind: Lease, holder: node-17, renewed: 2027-01-06T10:00:00Z, transitions: 3, end";

/// Checks the input as a value, which has to come back from its delta, and then as a delta.
pub(crate) fn delta(input: &[u8]) -> Verdict {
    let (first_half, second_half) = input.split_at(input.len() / 2);
    for (value, successor) in [(input, SUCCESSOR), (SUCCESSOR, input), (first_half, second_half)] {
        if let Some(delta) = encode(value, successor) {
            assert_eq!(decode(&delta, successor).as_deref(), Ok(value), "a delta gives its value");
        }
    }
    if decode(input, SUCCESSOR).is_ok() { Verdict::Valid } else { Verdict::Malformed }
}
