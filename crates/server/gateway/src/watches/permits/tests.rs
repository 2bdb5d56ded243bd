//! What a shared permission does not stand for. The clock stands still, so no verdict grows old by itself.

use super::*;
use crate::Options;
use crate::tests::store::{Memory, user};
use synod_net::http::Stop;

/// A gateway whose key may read what begins with `a`, and which has just been allowed to watch the key `a`.
async fn permitted(stop: &Stop) -> (Gateway, Arc<Memory>) {
    let store = Arc::new(Memory::default());
    store.restrict(&["a"]);
    let gateway = Gateway::new(store.clone(), &[], Options::default(), stop.signal());
    assert_eq!(verdict(&gateway, "a").await, Ok(()));
    (gateway, store)
}

async fn verdict(gateway: &Gateway, key: &'static str) -> Result<(), Code> {
    gateway.permit_watch(&KeyRange::one(key)).await.map(drop).map_err(|status| status.code())
}

#[tokio::test(start_paused = true)]
async fn a_permission_does_not_stand_for_other_keys() {
    let stop = Stop::default();
    let (gateway, _) = permitted(&stop).await;
    assert_eq!(verdict(&gateway, "b").await, Err(Code::PermissionDenied));
}

#[tokio::test(start_paused = true)]
async fn a_permission_does_not_outlast_a_change_of_rights() {
    let stop = Stop::default();
    let (gateway, store) = permitted(&stop).await;
    store.restrict(&["b"]);
    gateway.rights.send_replace(());
    assert_eq!(verdict(&gateway, "a").await, Err(Code::PermissionDenied));
}

/// A change of rights through another gateway is not told at once.
#[tokio::test(start_paused = true)]
async fn a_permission_stands_only_for_a_moment() {
    let stop = Stop::default();
    let (gateway, store) = permitted(&stop).await;
    store.restrict(&["b"]);
    tokio::time::advance(FRESH_FOR).await;
    assert_eq!(verdict(&gateway, "a").await, Err(Code::PermissionDenied));
}

#[tokio::test(start_paused = true)]
async fn a_permission_does_not_stand_for_another_user() {
    let stop = Stop::default();
    let store = Arc::new(Memory::default());
    store.enable_users(&["b"]);
    let gateway = Gateway::new(store, &[], Options::default(), stop.signal());
    assert_eq!(verdict(&gateway.on_behalf_of(user("root")), "a").await, Ok(()));
    assert_eq!(verdict(&gateway.on_behalf_of(user("ann")), "a").await, Err(Code::PermissionDenied));
}
