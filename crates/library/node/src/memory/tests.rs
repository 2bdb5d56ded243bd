//! The bound for the default cluster, to the byte, and its parts.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_kernel::Faults;
use synod_protocols::pbft;

fn of(replicas: u16, faults: u16, clients: usize) -> MemoryMax {
    let members = Membership::new(replicas, Faults::Byzantine(faults)).unwrap();
    let parameters = Parameters::suited_to(synod_kernel::Protocol::Pbft, &members);
    let protocol = pbft::memory_max(&parameters, &members);
    memory_max(&parameters, &Limits::default(), &members, clients, protocol)
}

/// The number that docs/auditing/bounds.md states.
#[test]
fn four_replicas_with_default_limits() {
    let max = of(4, 1, 1);
    let MemoryMax { replica_channels, client_channels, signatures, protocol, log, results, sessions } = max;
    let parts = [replica_channels, client_channels, signatures, protocol, log, results, sessions];
    assert_eq!(parts.map(|bytes| bytes >> 20), [196, 480, 4, 5027, 128, 328, 92]);
    assert_eq!(max.total() >> 20, 6256);
}

#[test]
fn every_client_costs_its_sessions_and_nothing_else() {
    let (one, hundred) = (of(4, 1, 1), of(4, 1, 100));
    assert_eq!(hundred.total() - one.total(), 99 * one.sessions);
}

#[test]
fn connections_of_clients_are_cheap() {
    let members = Membership::new(4, Faults::Byzantine(1)).unwrap();
    let parameters = Parameters::default();
    let with = |client_connections_max| {
        let limits = Limits { client_connections_max, ..Limits::default() };
        memory_max(&parameters, &limits, &members, 1, 0).total()
    };
    // Frames that wait have a bound for all clients together.
    assert!(with(2000) - with(1000) < 1000 * (256 << 10));
}

const MIB: u64 = 1 << 20;

#[test]
fn the_least_limit_counts_and_is_named() {
    let plan = |limits: [Option<u64>; 3]| {
        let [setting, group, machine] = limits.map(|limit| limit.map(|mebibytes| mebibytes * MIB));
        MemoryPlan::within(setting, group, machine, None)
    };
    for (limits, said, state) in [
        ([Some(400), Some(800), Some(1600)], "`memory_limit` is 400 MiB", 100),
        ([Some(1600), Some(800), Some(1600)], "this container or service is allowed 800 MiB", 200),
        ([None, Some(3200), Some(1600)], "this machine has 1600 MiB", 400),
        ([None, None, None], "the system tells of no limit", 1024),
    ] {
        assert_eq!((plan(limits).to_string().as_str(), plan(limits).state_bytes()), (said, state * MIB));
    }
}

#[test]
fn queues_shrink_with_what_the_state_leaves_but_keep_an_eighth() {
    let share = |limit: u64, budget: Option<u64>| {
        MemoryPlan::within(Some(limit * MIB), None, None, budget.map(|mebibytes| mebibytes * MIB)).share(1024)
    };
    assert_eq!([256, 1024, 2048, 4096, 1 << 20].map(|limit| share(limit, None)), [128, 256, 512, 1024, 1024]);
    assert_eq!([1024, 2560, 8192].map(|budget| share(4096, Some(budget))), [1024, 512, 128]);
    assert_eq!(MemoryPlan::within(Some(256 * MIB), None, None, None).share_for_clients(1024), 256);
}
