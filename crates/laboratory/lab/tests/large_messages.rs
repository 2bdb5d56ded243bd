//! Floods of large requests, and large results. The checkers count the bytes that replicas keep of both.

use bytes::Bytes;
use std::sync::Arc;
use synod_clusters::ServiceUnderTest;
use synod_lab::{Attack, Protocol, Setup};
use synod_sim::{Count, Counters, Rule};
use synod_state::{Context, Space, StateMachine};
use synod_testkit::chooser::{Chooser, Seeded};

/// A service that stores nothing. The clients from `first_liar` on send long operations, and all get long results.
#[derive(Clone, Copy)]
struct Bulk {
    first_liar: usize,
    operation_bytes: usize,
    result_bytes: usize,
}

impl StateMachine for Bulk {
    fn apply(&self, _: &mut Space<'_>, context: &Context, _: &Bytes) -> Bytes {
        vec![0; self.result_bytes.min(context.room)].into()
    }
}

impl ServiceUnderTest for Bulk {
    fn machine(&self) -> Box<dyn StateMachine> {
        Box::new(*self)
    }

    fn operation(&self, client: usize, _: u64, _: &mut dyn Chooser) -> Bytes {
        vec![0; if client < self.first_liar { 1 } else { self.operation_bytes }].into()
    }
}

/// A run without faults of machines, in which one more client floods.
fn flooded(protocol: Protocol, operation_bytes: usize, result_bytes: usize) -> Counters {
    let setup = Setup::calm(protocol, protocol.membership(protocol.usual_replicas(), 1).unwrap());
    let mut setup = setup.with_lying_clients(Attack::named_by_clients("flood").unwrap(), 1);
    (setup.options.heal_at, setup.options.audit_every) = (500_000, 0);
    (setup.options.load.requests, setup.options.load.pause_max) = (20, 20_000);
    setup.sizes.reply_bytes = 256 << 10;
    let service: Arc<dyn ServiceUnderTest> =
        Arc::new(Bulk { first_liar: setup.options.load.clients, operation_bytes, result_bytes });
    let report = setup.run_on(&service, &Rule::ALL, &mut Seeded::new(1));
    assert!(report.is_good(), "{protocol}: {report}");
    report.counters
}

#[test]
fn the_requests_that_wait_stay_within_the_bytes_of_their_client() {
    let counters = flooded(Protocol::Pbft, 100 << 10, 1);
    assert!(counters.rule("IgnoreFlood") > 0, "{counters}");
}

#[test]
fn the_replies_that_are_kept_stay_within_their_cache() {
    for protocol in [Protocol::Pbft, Protocol::SpeculativePbft, Protocol::Paxos] {
        let counters = flooded(protocol, 1, 40 << 10);
        assert!(counters.get(Count::LiesExecuted) > 100, "{protocol}: {counters}");
    }
}
