//! What `synod kv` is told by a store with etcd's data model.

use super::*;
use synod_kernel::Encode;

#[test]
fn a_full_store_says_so_and_is_not_taken_for_a_faulty_replica() {
    let told = |answer: Answer| refusal(&Bytes::from(answer.to_bytes()));
    let full = told(Answer::Refused(Error::NoSpace)).expect("it is a refusal");
    assert_eq!(full.cause(), Cause::Failed);
    assert!(full.message().is_some_and(|message| message.contains("lack of space")));
    assert_eq!(told(Answer::LeaseRevoke { revision: synod_etcd::Revision::FIRST }), None);
    assert_eq!(refusal(&Bytes::from_static(b"nonsense")), None);
}
