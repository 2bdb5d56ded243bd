//! For how long a peer bypasses the collector.

use super::*;

const PEER: ReplicaId = ReplicaId::new(1);

/// Has the peer ask, and returns for how many intervals it gets the votes.
fn bypass(collector: &mut Collector) -> usize {
    collector.bypass_for(PEER);
    core::iter::from_fn(|| collector.is_bypassed_by(PEER).then(|| collector.pass_interval())).count()
}

#[test]
fn a_bypass_grows_while_it_is_needed_again_soon() {
    let mut collector = Collector::default();
    assert_eq!([(); 5].map(|()| bypass(&mut collector)), [2, 8, 32, 80, 80]);
    (0..AGAIN).for_each(|_| collector.pass_interval());
    assert_eq!(bypass(&mut collector), 2);
}

#[test]
fn a_single_long_stall_makes_no_long_bypass() {
    let mut collector = Collector::default();
    for _ in 0..10 {
        collector.bypass_for(PEER);
        collector.pass_interval();
    }
    assert_eq!(bypass(&mut collector), 2);
}
