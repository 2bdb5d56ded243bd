//! Who needs a login when the replicas do not answer, or when they know more than the gateway.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::tests::fake::Fake;
use crate::tests::store::{Memory, user};
use crate::{Answered, BackendError, Options};
use std::sync::Arc;
use synod_etcd::{AuthRevision, KeyRange, RangeRequest, Request};
use synod_net::http::Stop;
use tokio::time::advance;
use tonic::Code;

/// A store that still answers stale reads when it is stopped.
#[derive(Default)]
struct Replicas {
    store: Memory,
    /// Whether the gateway has yet to notice that the store is stopped.
    seems_up: bool,
}

impl Fake for Replicas {
    fn call(&self, request: Request) -> Answered<'_, Result<Answer, BackendError>> {
        self.store.call(request)
    }

    fn call_stale(&self, request: Request) -> Answered<'_, Option<Answer>> {
        let running = self.store.as_client(self.client());
        Box::pin(async move { running.call(request).await.ok() })
    }

    fn has_quorum(&self) -> bool {
        self.seems_up || self.store.has_quorum()
    }
}

/// A gateway that has not heard from the replicas yet.
fn gateway_of(replicas: &Arc<Replicas>) -> Gateway {
    Gateway::new(replicas.clone(), &[], Options::default(), Stop::default().signal())
}

fn for_stranger(gateway: &Gateway, caller: Caller) -> Gateway {
    Gateway { caller: Some(caller), is_for_stranger: true, ..gateway.clone() }
}

async fn reads_stale(gateway: &Gateway) -> bool {
    let read = RangeRequest { range: KeyRange::one("a"), ..RangeRequest::default() };
    gateway.call_serializable(Operation::Range(read)).await.is_ok()
}

async fn verdict_on_status(gateway: &Gateway) -> Result<(), Code> {
    gateway.check_login_for_status().await.map_err(|status| status.code())
}

#[tokio::test(start_paused = true)]
async fn without_a_quorum_and_without_authentication_no_stranger_reads_what_is_stale() {
    let replicas = Arc::<Replicas>::default();
    let gateway = gateway_of(&replicas);
    gateway.auth_status().await.unwrap();
    replicas.store.stop();
    assert!(reads_stale(&gateway.on_behalf_of(Caller::Anonymous)).await);
    for caller in [Caller::Anonymous, Caller::Unproven, user("ann")] {
        assert!(!reads_stale(&for_stranger(&gateway, caller.clone())).await, "{caller:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_stranger_with_a_login_reads_what_is_stale_for_as_long_as_there_is_no_quorum() {
    let replicas = Arc::<Replicas>::default();
    replicas.store.enable_users(&["a"]);
    let gateway = gateway_of(&replicas);
    gateway.auth_status().await.unwrap();
    replicas.store.stop();
    advance(2 * FRESH_FOR).await;
    assert!(reads_stale(&for_stranger(&gateway, user("ann"))).await);
}

#[tokio::test(start_paused = true)]
async fn a_gateway_that_has_never_heard_the_replicas_tells_its_status_to_no_stranger() {
    let replicas = Arc::<Replicas>::default();
    replicas.store.stop();
    let gateway = gateway_of(&replicas);
    assert_eq!(verdict_on_status(&gateway.on_behalf_of(Caller::Anonymous)).await, Ok(()));
    assert_eq!(verdict_on_status(&for_stranger(&gateway, Caller::Anonymous)).await, Err(Code::Unavailable));
}

#[tokio::test(start_paused = true)]
async fn a_lost_answer_of_replicas_that_seem_up_does_not_stand_for_a_login() {
    let replicas = Arc::new(Replicas { seems_up: true, ..Replicas::default() });
    replicas.store.enable_users(&[]);
    replicas.store.stop();
    let anonymous = gateway_of(&replicas).on_behalf_of(Caller::Anonymous);
    assert_eq!(verdict_on_status(&anonymous).await, Err(Code::Unavailable));
}

#[tokio::test(start_paused = true)]
async fn whom_the_replicas_refuse_gets_no_status_whatever_the_gateway_has_heard_before() {
    let replicas = Arc::<Replicas>::default();
    let gateway = gateway_of(&replicas);
    gateway.auth_status().await.unwrap();
    replicas.store.enable_users(&[]);
    let outdated = Caller::User { name: "ann".to_owned(), login: Some(AuthRevision::new(0)) };
    for (caller, expected) in [
        (user("ann"), Ok(())),
        (Caller::Anonymous, Err(Code::InvalidArgument)),
        (outdated, Err(Code::Unauthenticated)),
        (user("deleted"), Err(Code::PermissionDenied)),
    ] {
        assert_eq!(verdict_on_status(&gateway.on_behalf_of(caller.clone())).await, expected, "{caller:?}");
    }
}

#[test]
fn the_answer_to_an_earlier_question_does_not_replace_that_to_a_later_one() {
    let earlier = Instant::now();
    let later = earlier + Duration::from_millis(1);
    let last = LastAuthentication::default();
    last.note(Authentication::Disabled, later);
    last.note(Authentication::Enabled, earlier);
    assert_eq!(last.get(), Some((Authentication::Disabled, later)));
}
