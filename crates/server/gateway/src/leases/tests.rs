//! When a renewal waits for others.
#![allow(clippy::unwrap_used)]

use super::{Leases, PACE};
use crate::tests::store::Memory;
use std::sync::Arc;
use std::time::Duration;
use synod_etcd::{Caller, LeaseId};
use tokio::time::Instant;

#[tokio::test(start_paused = true)]
async fn only_a_lease_that_was_not_in_the_last_operation_waits() {
    let leases = Arc::new(Leases::new(Arc::new(Memory::default())));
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
