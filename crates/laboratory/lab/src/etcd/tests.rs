//! Leases while the primary is faulty.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_clusters::{Attack, NamedService, Setup};
use synod_etcd::{Answer, LeaseId, Seconds};
use synod_kernel::{Faults, Protocol, ReplicaId};
use synod_sim::agent::Step;
use synod_testkit::chooser::Seeded;

const LEASE: LeaseId = LeaseId::new(7);
const SECOND_OF_LEASES: u64 = 50 * MILLISECOND;

/// Renews a lease, or grants it. Then it rests.
struct Holder {
    /// What it asks, and when.
    next: Option<(u64, Operation)>,
}

impl Agent for Holder {
    fn next(&mut self, now: u64, _: &mut dyn Chooser) -> Step {
        match &self.next {
            Some((at, _)) if now < *at => Step::Pause(at - now),
            Some((_, operation)) => Step::Ask(vec![Bytes::from(operation.to_bytes())]),
            None => Step::Pause(SECOND),
        }
    }

    fn hear(&mut self, now: u64, results: &[Bytes]) -> Result<(), String> {
        let answer = Answer::parse(&results[0]).map_err(|error| format!("{error:?}"))?;
        self.next = None;
        match answer {
            Answer::LeaseGrant { .. } => Ok(()),
            Answer::LeaseRenew { leases, .. } if leases.iter().any(|lease| lease.ttl.get() > 0) => Ok(()),
            other => Err(format!("asked for a renewal in time, and is told {other:?} after {now} us")),
        }
    }
}

/// The store with a clock for each replica, one client that renews a lease, and another that grants it.
struct Leased(Options);

impl Leased {
    /// The clients of the clocks. The primary ignores the first client that it hears.
    fn clocks() -> impl Iterator<Item = ClientId> {
        (2..6).map(agent_id)
    }
}

impl ServiceUnderTest for Leased {
    fn machine(&self) -> Box<dyn StateMachine> {
        Box::new(EtcdStore::new(Self::clocks(), 2, QUOTA))
    }

    fn operation(&self, _: usize, _: u64, _: &mut dyn Chooser) -> Bytes {
        Bytes::from(Operation::Status.to_bytes())
    }

    fn agents(&self) -> Vec<Box<dyn Agent>> {
        let renewal = Operation::LeaseRenew { ids: vec![LEASE] };
        let grant = Operation::LeaseGrant { id: LEASE, ttl: Seconds::new(2) };
        let holders = [(0, renewal), (MILLISECOND, grant)].map(|next| Holder { next: Some(next) });
        let clocks = Clocks { encoding: &Leases, second: SECOND_OF_LEASES, is_excused: |_| false };
        let holders = holders.into_iter().map(|holder| Box::new(holder) as Box<dyn Agent>);
        // With an even seed, the clock of replica 0 is fast.
        holders.chain(clocks.agents(&self.0)).collect()
    }
}

#[test]
fn a_primary_that_holds_a_renewal_back_does_not_end_the_lease() {
    let members = Membership::new(4, Faults::Byzantine(1)).unwrap();
    let service = NamedService { name: "leased", make: |options| Arc::new(Leased(options.clone())) };
    let mut setup = Setup::calm(Protocol::Pbft, members).serving(service);
    setup.attack = Attack::named("censor", Protocol::Pbft).unwrap();
    setup.options.corrupt = vec![ReplicaId::new(0)];
    // Much longer than the lease lasts.
    setup.sizes.parameters.view_timeout_ms = 1000;
    setup.options.heal_at = 3 * SECOND;
    let report = setup.run(setup.owed(), &mut Seeded::new(0));
    assert!(report.is_good(), "{report}");
}
