//! Whoever has lost its place in the queue of a lock or an election is never told that it is first.

use super::Served;
use crate::api::etcdserverpb as pb;
use crate::api::v3electionpb::{
    CampaignRequest, CampaignResponse, LeaderRequest, LeaderResponse, ProclaimRequest, ProclaimResponse, ResignRequest,
    ResignResponse,
};
use crate::api::v3lockpb::{LockRequest, LockResponse};
use tonic::Status;

#[derive(Clone, Copy, Debug)]
enum Queue {
    Lock,
    Election,
}

impl Served {
    /// Joins the queue `q` with a new lease, and waits to be first.
    async fn queue_up(&self, queue: Queue, lease: i64) -> Result<(), Status> {
        self.grant_lease(lease).await;
        let name = "q".into();
        match queue {
            Queue::Lock => self.call::<LockResponse>("v3lockpb.Lock/Lock", LockRequest { name, lease }).await.map(drop),
            Queue::Election => {
                let request = CampaignRequest { name, lease, value: "me".into() };
                self.call::<CampaignResponse>("v3electionpb.Election/Campaign", request).await.map(drop)
            }
        }
    }

    async fn grant_lease(&self, id: i64) {
        self.call::<pb::LeaseGrantResponse>("Lease/LeaseGrant", pb::LeaseGrantRequest { ttl: 600, id }).await.unwrap();
    }

    async fn end_lease(&self, id: i64) {
        self.call::<pb::LeaseRevokeResponse>("Lease/LeaseRevoke", pb::LeaseRevokeRequest { id }).await.unwrap();
    }

    async fn until_queued(&self, entries: i64) {
        let queue = pb::RangeRequest { key: "q/".into(), range_end: "q0".into(), ..pb::RangeRequest::default() };
        while self.call::<pb::RangeResponse>("KV/Range", queue.clone()).await.unwrap().count != entries {}
    }
}

/// Three queue up. The lease of the second ends, `meanwhile` happens, and the first leaves. The third has to be next,
/// and the second has to be refused.
async fn second_drops_out(queue: Queue, meanwhile: impl AsyncFnOnce(&Served)) {
    let gateway = Served::start().await;
    gateway.queue_up(queue, 1).await.unwrap();
    let third = async {
        gateway.until_queued(2).await;
        gateway.queue_up(queue, 3).await
    };
    let events = async {
        gateway.until_queued(3).await;
        gateway.end_lease(2).await;
        meanwhile(&gateway).await;
        gateway.end_lease(1).await;
    };
    let (second, third, ()) = tokio::join!(gateway.queue_up(queue, 2), third, events);
    third.unwrap();
    assert!(second.as_ref().is_err_and(|why| why.message().ends_with("session is expired")), "{queue:?}: {second:?}");
}

#[tokio::test]
async fn a_waiter_whose_lease_has_ended_is_refused() {
    for queue in [Queue::Lock, Queue::Election] {
        second_drops_out(queue, async |_| {}).await;
    }
}

#[tokio::test]
async fn a_waiter_is_refused_although_its_key_is_back_at_the_end_of_the_queue() {
    for queue in [Queue::Lock, Queue::Election] {
        let comes_back = async |gateway: &Served| {
            gateway.grant_lease(2).await;
            let put = pb::PutRequest { key: "q/2".into(), lease: 2, ..pb::PutRequest::default() };
            gateway.call::<pb::PutResponse>("KV/Put", put).await.unwrap();
        };
        second_drops_out(queue, comes_back).await;
    }
}

#[tokio::test]
async fn an_earlier_term_can_neither_proclaim_nor_resign_for_the_present_one_with_the_same_key() {
    let gateway = Served::start().await;
    gateway.grant_lease(1).await;
    let campaign = async |value: &'static str| {
        let request = CampaignRequest { name: "q".into(), lease: 1, value: value.into() };
        gateway.call::<CampaignResponse>("v3electionpb.Election/Campaign", request).await.unwrap().leader
    };
    let resign = async |leader| {
        gateway.call::<ResignResponse>("v3electionpb.Election/Resign", ResignRequest { leader }).await.unwrap();
    };
    let earlier = campaign("earlier").await;
    resign(earlier.clone()).await;
    campaign("present").await;

    let late = ProclaimRequest { leader: earlier.clone(), value: "late".into() };
    let refusal = gateway.call::<ProclaimResponse>("v3electionpb.Election/Proclaim", late).await.unwrap_err();
    assert_eq!(refusal.message(), "election: not leader");
    resign(earlier).await;
    let leader = gateway.call::<LeaderResponse>("v3electionpb.Election/Leader", LeaderRequest { name: "q".into() });
    assert_eq!(leader.await.unwrap().kv.unwrap().value, "present");
}

#[tokio::test]
async fn a_leader_that_has_proclaimed_still_ends_with_its_lease() {
    let gateway = Served::start().await;
    gateway.grant_lease(1).await;
    let campaign = CampaignRequest { name: "q".into(), lease: 1, value: "first".into() };
    let won: CampaignResponse = gateway.call("v3electionpb.Election/Campaign", campaign).await.unwrap();
    let proclaim = ProclaimRequest { leader: won.leader, value: "second".into() };
    gateway.call::<ProclaimResponse>("v3electionpb.Election/Proclaim", proclaim).await.unwrap();

    gateway.end_lease(1).await;
    let leader = gateway.call::<LeaderResponse>("v3electionpb.Election/Leader", LeaderRequest { name: "q".into() });
    assert_eq!(leader.await.unwrap_err().message(), "election: no leader");
}
