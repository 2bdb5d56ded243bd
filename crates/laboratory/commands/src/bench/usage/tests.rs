//! Differences between two snapshots, and what stays unknown.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_net::status::Messages;

fn usage(cpu: u64, log: u64, batches: u64, requests: u64) -> Option<Usage> {
    let mut usage = Usage { cpu_microseconds: Some(cpu), uptime_microseconds: cpu, ..Usage::default() };
    usage.syncs.log = log;
    (usage.executed.batches, usage.executed.requests) = (batches, requests);
    usage.messages = Messages { to_replicas: 3 * batches, to_clients: requests, from_clients: 2 * requests };
    usage.signatures = Signatures { made: 4 * batches, checked: 5 * batches };
    Some(usage)
}

fn snapshot(own: u64, replicas: [Option<Usage>; 2]) -> Snapshot {
    let own_signatures = Signatures { made: 2 * own, checked: 3 * own };
    Snapshot { own_cpu_us: own, own_signatures, replicas: replicas.to_vec() }
}

#[test]
fn what_all_replicas_used_is_added_up() {
    let before = snapshot(7, [usage(100, 1, 10, 100), usage(200, 2, 10, 100)]);
    let after = snapshot(10, [usage(150, 4, 20, 140), usage(260, 6, 30, 180)]);
    let expected = Used {
        own_cpu_us: 3,
        cpu_us: Some(110),
        syncs: Some(7),
        messages_among_replicas: Some(90),
        messages_with_clients: Some(360),
        signatures_made: Some(120 + 6),
        signatures_checked: Some(150 + 9),
        batches: 30,
        requests: 120,
        silent: vec![],
    };
    assert_eq!(between(&before, &after), expected);
}

#[test]
fn a_replica_that_is_silent_or_started_anew_leaves_the_sums_open() {
    let before = snapshot(0, [usage(100, 1, 10, 100), usage(200, 2, 10, 100)]);
    for last in [None, usage(20, 1, 5, 9)] {
        let used = between(&before, &snapshot(0, [usage(150, 4, 20, 140), last]));
        assert_eq!((used.cpu_us, used.syncs, used.silent), (None, None, vec![1]));
        assert_eq!((used.messages_among_replicas, used.signatures_made), (None, None));
        assert_eq!((used.batches, used.requests), (10, 40), "means are those of the others");
    }
    let mut mute = usage(300, 3, 11, 101);
    mute.iter_mut().for_each(|usage| usage.cpu_microseconds = None);
    let used = between(&before, &snapshot(0, [usage(150, 4, 20, 140), mute]));
    assert_eq!((used.cpu_us, used.syncs), (None, Some(4)), "what it does not know is open, the rest is not");
}

#[test]
fn counts_of_liars_that_go_back_or_overflow_are_no_sums() {
    let mut largest = usage(300, u64::MAX, 10, 100).unwrap();
    largest.messages.to_clients = u64::MAX;
    let before = snapshot(0, [usage(100, 1, 10, 100), usage(200, 0, 10, 100)]);
    let used = between(&before, &snapshot(0, [usage(150, 4, 9, 100), Some(largest)]));
    assert_eq!((used.syncs, used.signatures_made, used.messages_with_clients), (None, None, None));
    assert_eq!(used.cpu_us, Some(150));
}
