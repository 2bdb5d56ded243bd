//! A comparison of encrypted values has the result that it would have had in the store, with the rights of its caller.
//!
//! The clock stands still, so a gateway that has written once does not ask for the rules again.

use super::{Keyed, Owner, Spied, if_value, put};
use crate::tests::store::user;
use crate::{BackendError, Store};
use bytes::Bytes;
use futures_util::future::join;
use std::sync::atomic::Ordering;
use synod_etcd::{
    Answer, Compare, CompareResult, CompareTarget, DeleteRangeRequest, Error, KeyRange, Operation, Request, RequestOp,
    TxnRequest, Version,
};
use tokio::task::yield_now;

const DENIED: Result<Answer, BackendError> = Ok(Answer::Refused(Error::PermissionDenied));

async fn write(gateway: &Keyed<Spied>, key: &'static str, value: impl Into<Bytes>) {
    let answer = gateway.call(Operation::Put(put(key, value)).into()).await;
    assert!(matches!(answer, Ok(Answer::Put(_))), "{answer:?}");
}

/// Has another client write after so many further requests of the gateway.
fn interrupt_after(gateway: &Keyed<Spied>, requests: usize, write: Operation) {
    let mut interruptions = vec![Some(write)];
    interruptions.resize(1 + requests, None);
    *gateway.store().interruptions.lock().unwrap() = interruptions;
}

fn compare(range: KeyRange, result: CompareResult, operand: &'static str) -> Compare {
    Compare { range, result, target: CompareTarget::Value(operand.into()) }
}

async fn holds(gateway: &Keyed<Spied>, compare: Vec<Compare>) -> bool {
    succeeded(gateway.call(Operation::Txn(TxnRequest { compare, ..TxnRequest::default() }).into()).await)
}

fn succeeded(answer: Result<Answer, BackendError>) -> bool {
    let Ok(Answer::Txn(response)) = answer else { panic!("{answer:?}") };
    response.succeeded
}

fn transactions(gateway: &Keyed<Spied>) -> u64 {
    gateway.store().store.transactions.load(Ordering::Relaxed)
}

fn by(name: &str, request: Request) -> Request {
    Request { caller: Some(user(name)), ..request }
}

fn all_keys() -> KeyRange {
    KeyRange::with_prefix(&"s/".into())
}

#[tokio::test(start_paused = true)]
async fn a_comparison_that_was_false_starts_over_if_its_key_is_created_or_changed_before_the_write() {
    for range in [KeyRange::one("s/a"), all_keys()] {
        for before in [("open", "public"), ("s/a", "theirs")] {
            let owner = Owner::declared();
            let gateway = owner.gateway();
            write(&gateway, before.0, before.1).await;
            interrupt_after(&gateway, 1, owner.encrypted_put("s/a", "mine").await);
            let is_mine = compare(range.clone(), CompareResult::Equal, "mine");
            assert!(holds(&gateway, vec![is_mine]).await, "{range:?} after {before:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_comparison_starts_over_if_the_only_key_of_its_range_is_deleted_before_the_write() {
    let gateway = Owner::declared().gateway();
    write(&gateway, "s/a", "mine").await;
    interrupt_after(&gateway, 1, Operation::DeleteRange(DeleteRangeRequest { range: all_keys(), prev_kv: false }));
    assert!(!holds(&gateway, vec![compare(all_keys(), CompareResult::Equal, "mine")]).await);
}

#[tokio::test(start_paused = true)]
async fn each_of_several_compared_keys_is_guarded() {
    let keys = ["s/a", "s/b"];
    for changed in keys {
        let owner = Owner::declared();
        let gateway = owner.gateway();
        for key in keys {
            write(&gateway, key, "mine").await;
        }
        interrupt_after(&gateway, keys.len(), owner.encrypted_put(changed, "theirs").await);
        let are_mine = keys.map(|key| compare(KeyRange::one(key), CompareResult::Equal, "mine"));
        assert!(!holds(&gateway, are_mine.to_vec()).await, "{changed}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_range_in_several_pages_is_compared_to_its_end_and_guarded_from_its_first_page_on() {
    let owner = Owner::declared();
    let gateway = owner.gateway();
    for key in ["s/1", "s/2", "s/3", "s/4", "s/5"] {
        write(&gateway, key, vec![b'x'; 1 << 20]).await;
    }
    write(&gateway, "s/6", "last").await;
    assert!(!holds(&gateway, vec![compare(all_keys(), CompareResult::NotEqual, "last")]).await);

    interrupt_after(&gateway, 1, owner.encrypted_put("s/2", "new").await);
    assert!(!holds(&gateway, vec![compare(all_keys(), CompareResult::NotEqual, "new")]).await);
}

#[tokio::test(start_paused = true)]
async fn a_value_that_was_forecast_and_never_written_decides_no_comparison() {
    let gateway = Owner::declared().gateway();
    write(&gateway, "s/a", "free").await;
    let is_free = compare(KeyRange::one("s/a"), CompareResult::Equal, "free");
    let target = CompareTarget::Version(Version::new(0));
    let exists = Compare { range: KeyRange::one("missing"), result: CompareResult::Greater, target };
    let success = vec![RequestOp::Put(put("s/a", "taken"))];
    let in_vain = Operation::Txn(TxnRequest { compare: vec![is_free, exists], success, failure: Vec::new() });
    let next = if_value("s/a", "taken", put("s/b", "won"));

    let (in_vain, next) = join(gateway.call(in_vain.into()), gateway.call(next)).await;
    assert!(!succeeded(in_vain));
    assert!(!succeeded(next));
}

#[tokio::test(start_paused = true)]
async fn an_attempt_whose_outcome_is_unknown_is_not_repeated() {
    let gateway = Owner::declared().gateway();
    write(&gateway, "s/a", "free").await;
    gateway.store().store.loses_transaction.store(true, Ordering::Relaxed);
    assert_eq!(gateway.call(if_value("s/a", "free", put("s/b", "won"))).await, Err(BackendError::Unknown));
}

#[tokio::test(start_paused = true)]
async fn an_attempt_writes_only_what_its_caller_may_write() {
    let owner = Owner::declared();
    let gateway = owner.gateway();
    write(&gateway, "s/a", "secret").await;
    owner.store.enable_users(&["s/"]);
    assert!(succeeded(gateway.call(by("ann", if_value("s/a", "secret", put("s/b", "hers")))).await));
    assert_eq!(gateway.call(by("ann", if_value("s/a", "secret", put("open", "hers")))).await, DENIED);
}

/// An attempt has the results of its comparisons, so a replica would learn whether the guess is right.
#[tokio::test(start_paused = true)]
async fn no_attempt_is_sent_for_a_caller_who_may_not_read_the_key_although_another_caller_compares_it() {
    let owner = Owner::declared();
    let gateway = owner.gateway();
    write(&gateway, "s/a", "secret").await;
    owner.store.enable_users(&["open"]);
    let guess = if_value("s/a", "secret", put("open", "right"));
    let of_root = gateway.call(by("root", guess.clone()));
    let of_ann = async {
        while transactions(&gateway) == 0 {
            yield_now().await;
        }
        gateway.call(by("ann", guess)).await
    };

    let (of_root, of_ann) = join(of_root, of_ann).await;
    assert!(succeeded(of_root));
    assert_eq!(of_ann, DENIED);
    assert_eq!(transactions(&gateway), 1);
}
