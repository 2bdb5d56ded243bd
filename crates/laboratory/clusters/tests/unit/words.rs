//! Lists in sentences. Whole messages are shown in the scripts.

use synod_clusters::words::{all, replicas};
use synod_kernel::ReplicaId;

#[test]
fn lists_are_read_as_sentences() {
    let some = |count: u16| replicas((0..count).map(ReplicaId::new));
    assert_eq!([0, 1, 2, 3].map(some), ["nobody", "r0", "r0 and r1", "r0, r1 and r2"]);
    assert_eq!((all([1, 2], "nothing"), all::<u8>([], "nothing")), ("1; 2".to_owned(), "nothing".to_owned()));
}
