//! What an answer in etcd's form means to `synod kv`.

use super::*;

#[test]
fn an_unfinished_read_does_not_pass_for_the_absence_of_its_key() {
    let answer = |read: RangeResponse| parse(&synod_etcd::Answer::Range(read).to_bytes().into());
    assert!(matches!(answer(RangeResponse::default()), Some(Answer::Value { entry: None, .. })));
    assert_eq!(answer(RangeResponse { next: Some("key".into()), ..RangeResponse::default() }), None);
}
