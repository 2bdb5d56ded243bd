//! A batch has all events of the keys that it claims to be about.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::Answered;
use crate::tests::fake::Fake;
use crate::tests::store::Memory;
use std::sync::Arc;
use synod_etcd::{DeleteRangeRequest, KeyRange, PutRequest, Request};

/// A store in which the gateway's key may read `a` and `b` after its first request.
struct Widening(Memory);

impl Fake for Widening {
    fn call(&self, request: Request) -> Answered<'_, Result<Answer, BackendError>> {
        Box::pin(async move {
            let answer = self.0.call(request).await;
            self.0.restrict(&["a", "b"]);
            answer
        })
    }
}

#[tokio::test]
async fn a_revision_is_read_anew_if_the_rights_of_the_gateway_change_between_its_pieces() {
    let store = Memory::default();
    let keys = ["a", "b1", "b2", "b3", "b4", "b5"];
    for key in keys {
        let put = PutRequest { key: key.into(), value: vec![7; 1 << 20].into(), ..PutRequest::default() };
        store.call(Operation::Put(put).into()).await.unwrap();
    }
    let range = KeyRange { key: "a".into(), range_end: "c".into() };
    let deletion = DeleteRangeRequest { range: range.clone(), prev_kv: false };
    let revision = store.call(Operation::DeleteRange(deletion).into()).await.unwrap().revision().unwrap();
    store.restrict(&["b"]);

    let reader = Reader::new(Arc::new(Widening(store)).into(), Pool::new(1 << 30));
    let wanted = Wanted { prev_kv: true, ..Wanted::all(range) };
    let fetched = reader.fetch(revision, wanted, Reach::Retained, || None).await.unwrap();
    assert_eq!(Vec::from_iter(fetched.batch.keys().cloned()), keys);
}
