//! A gateway whose key is restricted, or refused altogether.

use super::Served;
use super::cluster::soon;
use super::store::Memory;
use super::watches::{Watching, prefix};
use crate::api::etcdserverpb as pb;
use crate::api::mvccpb::event::EventType::Put;
use crate::leases::Leases;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use synod_etcd::{Caller, LeaseId, Operation, PutRequest, Seconds};
use synod_kernel::ClientId;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tonic::Code;

/// A gateway that may read and write these prefixes, and another way to its store with all rights.
async fn restricted_to(prefixes: &[&'static str]) -> (Served, Memory) {
    let store = Memory::default();
    let other = store.as_client(ClientId::new([2; 32]));
    store.restrict(prefixes);
    (Served::with(Arc::new(store)).await, other)
}

fn write(store: &Memory, key: &'static str, lease: i64) {
    let request = PutRequest { key: key.into(), lease: LeaseId::new(lease), ..PutRequest::default() };
    assert!(store.execute(&Operation::Put(request).into()).unwrap().revision().is_some());
}

async fn is_green(gateway: &Served, path: &str) -> bool {
    let (mut stream, mut page) = (TcpStream::connect(gateway.address).await.unwrap(), String::new());
    let request = format!("GET {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await.unwrap();
    stream.read_to_string(&mut page).await.unwrap();
    page.starts_with("HTTP/1.1 200")
}

#[tokio::test]
async fn it_is_ready_and_serves_its_prefixes_only() {
    let (gateway, _) = restricted_to(&["a/"]).await;
    assert!(is_green(&gateway, "/health").await && is_green(&gateway, "/readyz").await);
    assert_eq!(gateway.put("a/1", "").await, 2);
    let other = pb::PutRequest { key: "b".into(), ..pb::PutRequest::default() };
    assert_eq!(gateway.call::<pb::PutResponse>("KV/Put", other).await.unwrap_err().code(), Code::PermissionDenied);
}

#[tokio::test]
async fn watches_of_separate_prefixes_see_their_past_and_present() {
    let (gateway, other) = restricted_to(&["a/", "c/"]).await;
    write(&other, "c/old", 0);
    let mut watching = Watching::start(&gateway).await;
    watching.create(prefix("a/", "a0")).await;
    assert!(watching.create(prefix("a/", "c0")).await.canceled);
    watching.create(pb::WatchCreateRequest { start_revision: 1, ..prefix("c/", "c0") }).await;
    assert_eq!(soon(watching.events()).await, (1, vec![(Put, "c/old".to_owned(), 2)]));
    write(&other, "b", 0);
    write(&other, "a/1", 0);
    assert_eq!(soon(watching.events()).await, (0, vec![(Put, "a/1".to_owned(), 4)]));
}

#[tokio::test]
async fn when_rights_change_the_stream_ends_and_the_watches_within_them_resume_without_a_gap() {
    let (gateway, other) = restricted_to(&[""]).await;
    let mut watching = Watching::start(&gateway).await;
    watching.create(prefix("a/", "a0")).await;
    watching.create(prefix("c/", "c0")).await;

    gateway.store.restrict(&["a/"]);
    watching.ends_with_denial().await;
    write(&other, "c/1", 0);
    write(&other, "a/1", 0);
    // This is how etcd's clients resume.
    let mut watching = Watching::start(&gateway).await;
    let refused = watching.create(pb::WatchCreateRequest { start_revision: 1, ..prefix("c/", "c0") }).await;
    assert!(refused.canceled && refused.cancel_reason.contains("permission denied"), "{refused:?}");
    watching.create(pb::WatchCreateRequest { start_revision: 1, ..prefix("a/", "a0") }).await;
    assert_eq!(soon(watching.events()).await, (0, vec![(Put, "a/1".to_owned(), 3)]));

    for (widened, id) in [(&["a/", "c/"][..], 1), (&[""], 2)] {
        gateway.store.restrict(widened);
        watching.create(pb::WatchCreateRequest { start_revision: 2, ..prefix("c/", "c0") }).await;
        assert_eq!(soon(watching.events()).await, (id, vec![(Put, "c/1".to_owned(), 2)]));
    }
}

#[tokio::test]
async fn a_quiet_watch_learns_how_far_it_has_come_before_another_one_ends_its_stream() {
    let (gateway, other) = restricted_to(&[""]).await;
    let mut watching = Watching::start(&gateway).await;
    let quiet = watching.create(prefix("a/", "a0")).await.watch_id;
    watching.create(prefix("c/", "c0")).await;
    write(&other, "c/1", 0);
    let (_, events) = soon(watching.events()).await;

    gateway.store.restrict(&["a/"]);
    assert!(watching.ends_with_denial().await.contains(&(quiet, events[0].2)));
}

#[tokio::test]
async fn a_watch_beyond_new_rights_ends_although_the_first_question_about_them_gets_no_answer() {
    let (gateway, _) = restricted_to(&[""]).await;
    let mut watching = Watching::start(&gateway).await;
    watching.create(prefix("c/", "c0")).await;
    gateway.store.loses_transaction.store(true, Ordering::Relaxed);
    gateway.store.restrict(&["a/"]);
    watching.ends_with_denial().await;
}

#[tokio::test]
async fn a_watch_ends_rather_than_miss_what_was_written_while_it_could_not_be_read() {
    let (gateway, other) = restricted_to(&["a/", "c/"]).await;
    let mut watching = Watching::start(&gateway).await;
    watching.create(prefix("c/", "c0")).await;
    gateway.store.restrict(&["a/"]);
    write(&other, "c/1", 0);
    watching.ends_with_denial().await;
}

#[tokio::test]
async fn a_lease_that_may_not_be_renewed_does_not_harm_those_that_are_renewed_with_it() {
    let (gateway, other) = restricted_to(&["a/"]).await;
    for (store, key, id) in [(&*gateway.store, "a/1", 1), (&other, "b", 2)] {
        store.execute(&Operation::LeaseGrant { id: LeaseId::new(id), ttl: Seconds::new(9) }.into()).unwrap();
        write(store, key, id);
    }
    let leases = Arc::new(Leases::new(gateway.store.clone().into()));
    let own = leases.renew(Some(Caller::Anonymous), LeaseId::new(1)).await;
    let foreign = leases.renew(Some(Caller::Anonymous), LeaseId::new(2)).await;
    let (own, foreign) = tokio::select! {
        () = leases.run() => unreachable!("it runs for ever"),
        both = async { (own.await.unwrap(), foreign.await.unwrap()) } => both,
    };
    assert_eq!((own.unwrap().1, foreign.unwrap_err().code()), (Seconds::new(9), Code::PermissionDenied));
}

#[tokio::test]
async fn when_its_key_is_shut_out_calls_and_watches_fail_and_it_is_not_healthy() {
    let gateway = Served::start().await;
    let mut watching = Watching::start(&gateway).await;
    watching.create(prefix("a/", "a0")).await;

    gateway.store.is_shut_out.send_replace(true);
    assert_eq!(soon(watching.answers.message()).await.unwrap_err().code(), Code::PermissionDenied);
    let put = pb::PutRequest { key: "a".into(), ..pb::PutRequest::default() };
    assert_eq!(gateway.call::<pb::PutResponse>("KV/Put", put).await.unwrap_err().code(), Code::PermissionDenied);
    let read = pb::RangeRequest { key: "a".into(), serializable: true, ..pb::RangeRequest::default() };
    assert_eq!(gateway.call::<pb::RangeResponse>("KV/Range", read).await.unwrap_err().code(), Code::PermissionDenied);
    for path in ["/health", "/health?serializable=true", "/readyz", "/readyz/serializable_read"] {
        assert!(!is_green(&gateway, path).await, "{path}");
    }

    gateway.store.is_shut_out.send_replace(false);
    Watching::start(&gateway).await.create(prefix("a/", "a0")).await;
    assert!(is_green(&gateway, "/readyz").await, "a key may be registered after the start");
}
