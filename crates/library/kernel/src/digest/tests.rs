//! What is hashed in one piece and what is hashed bit by bit.

use super::{Digest, Hasher, SHORT_BYTES};

#[test]
fn bytes_have_one_digest_wherever_they_stand_and_however_many_there_are() {
    let bytes = [7; 2 * SHORT_BYTES];
    for length in [0, 1, 64, SHORT_BYTES - 12, SHORT_BYTES - 11, SHORT_BYTES - 10, bytes.len()] {
        let whole = Hasher::new("abc").update(&bytes[..length]).finish();
        let (one, other) = bytes[..length].split_at(length / 3);
        assert_eq!(Digest::of("abc", &bytes[..length]), whole, "{length}");
        assert_eq!(Digest::of_parts("abc", &[one, &[], other]), whole, "{length}");
    }
}
