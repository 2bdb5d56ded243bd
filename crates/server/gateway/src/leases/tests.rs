//! When a renewal waits for others, and what it is told.
#![allow(clippy::unwrap_used)]

use super::{Leases, PACE};
use crate::tests::fake::Fake;
use crate::tests::store::Memory;
use std::sync::Arc;
use std::time::Duration;
use synod_etcd::{Caller, LeaseId, Operation, Seconds};
use tokio::time::Instant;

#[tokio::test(start_paused = true)]
async fn only_a_lease_that_was_not_in_the_last_operation_waits() {
    let leases = Arc::new(Leases::new(Arc::new(Memory::default()).into()));
    let time_of = async |id| {
        let begun = Instant::now();
        leases.renew(Some(Caller::Anonymous), LeaseId::new(id)).await.await.unwrap().unwrap();
        begun.elapsed()
    };
    let times = tokio::select! {
        () = leases.run() => unreachable!("it runs for ever"),
        times = async { [time_of(1).await, time_of(1).await, time_of(1).await, time_of(2).await] } => times,
    };
    assert_eq!(times, [Duration::ZERO, Duration::ZERO, Duration::ZERO, PACE]);
}

#[tokio::test(start_paused = true)]
async fn each_renewal_of_one_operation_is_told_the_time_of_its_own_lease() {
    let store = Arc::new(Memory::default());
    store.call(Operation::LeaseGrant { id: LeaseId::new(1), ttl: Seconds::new(60) }.into()).await.unwrap();
    let leases = Arc::new(Leases::new(store.into()));
    let running = leases.renew(Some(Caller::Anonymous), LeaseId::new(1)).await;
    let ended = leases.renew(Some(Caller::Anonymous), LeaseId::new(2)).await;
    let told = tokio::select! {
        () = leases.run() => unreachable!("it runs for ever"),
        told = async { [running.await, ended.await] } => told,
    };
    assert_eq!(told.map(|renewed| renewed.unwrap().unwrap().1.get()), [60, 0]);
}
