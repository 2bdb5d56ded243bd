//! Which promises can have been made.
#![allow(clippy::unwrap_used)]

use super::*;
use alloc::vec;
use synod_kernel::{Domain, Epoch, Faults, Membership, Scope, Unverified};

fn scope() -> Scope {
    let domain = Domain { cluster: Digest::of("test", b"paxos"), epoch: Epoch::new(0) };
    Scope { domain, membership: Membership::new(3, Faults::Crash(1)).unwrap(), window: 8 }
}

#[test]
fn nobody_is_further_than_one_can_count_on_from() {
    let decodes = |learned: u64, checkpoint: u64| {
        let (learned, checkpoint) = (Seq::new(learned), Seq::new(checkpoint));
        let (leads, misses) = (false, false);
        let progress = Progress { ballot: None, leads, misses, learned, checkpoint, state: Digest::ZERO };
        Unverified::<Progress>::decode(progress.to_bytes().into(), &scope()).is_ok()
    };
    assert!(decodes(0, 0) && decodes(7, 4));
    assert!(!decodes(u64::MAX, u64::MAX) && !decodes(u64::MAX - 1, 0) && !decodes(7, 8));
}

#[test]
fn a_promise_tells_of_lower_ballots_within_two_windows_and_of_nothing_else() {
    let decodes = |accepted_in: u64, at: u64| {
        let accepted = Accepted { ballot: Ballot::new(accepted_in), seq: Seq::new(at), value: Digest::ZERO };
        let promise = Promise { ballot: Ballot::new(5), checkpoint: Seq::new(100), accepted: vec![accepted] };
        Unverified::<Promise>::decode(promise.to_bytes().into(), &scope()).is_ok()
    };
    assert!(decodes(4, 101) && decodes(0, 116));
    assert!(!decodes(5, 101) && !decodes(u64::MAX, 101), "accepted after it was promised");
    assert!(!decodes(4, 100) && !decodes(4, 117) && !decodes(4, u64::MAX), "a slot that it does not keep");
}
